"""The warnings of a `Status` as rows, which every screen shows in the same order."""

from collections.abc import Sequence
from typing import NamedTuple

from parkingd.protocol.api.node_warnings import KINDS, Severity


class WarningRow(NamedTuple):
    """One warning."""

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
    """The rows in the node's order, which is the worst first."""
    return list(map(WarningRow, texts, codes, remedies))
