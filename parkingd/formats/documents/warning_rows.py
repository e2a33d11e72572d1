"""The warnings of a `Status` as rows, which every screen shows in the same order."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest
from typing import NamedTuple

from parkingd.protocol.api.node_warnings import KINDS, Severity


class WarningRow(NamedTuple):
    """One warning. A daemon before version 0.3.0 sends neither code nor remedy."""

    text: str
    code: str
    remedy: str

    @property
    def is_critical(self) -> bool:
        """Whether the warning is critical. A code that this version does not know counts as a plain
        warning."""
        return self.code in KINDS and KINDS[self.code].severity is Severity.CRITICAL

    @property
    def severity(self) -> str:
        """``critical`` or ``warning``."""
        return "critical" if self.is_critical else "warning"


def warning_rows(
    texts: Sequence[str], codes: Sequence[str], remedies: Sequence[str]
) -> list[WarningRow]:
    """The rows, the worst first. A daemon before version 0.5.0 does not sort them."""
    rows = map(WarningRow._make, zip_longest(texts, codes, remedies, fillvalue=""))
    return sorted(rows, key=lambda it: not it.is_critical)
