"""Adds the code and the remedy to the warnings of an older daemon.

Versions 0.1.0 and 0.2.0 send only the text of a warning. Their common warnings are recognised by
that text, which can no longer change.
"""

from __future__ import annotations

import re
from typing import Final

from parkingd.client.doctor.findings import (
    UPGRADE,
    WARNING,
    of_row,
)
from parkingd.formats.documents.warning_rows import WarningRow
from parkingd.protocol.api.document_shapes import Finding
from parkingd.protocol.api.node_warnings import WarningKind

_RELEASED_TEXTS: Final = {
    r"clock \S+ [+-]": WarningKind.CLOCK_SKEW,
    "overbooked by": WarningKind.OVERBOOKED,
    r"\d+ plates? \w+ inside more": WarningKind.PLATE_CONFLICT,
    r"gates? [\d, ]+ \w+ unowned": WarningKind.GATES_UNOWNED,
    r"gates? [\d, ]+ \w+ contested": WarningKind.GATES_CONTESTED,
    "storage_failed": WarningKind.STORAGE_FAILED,
    "slow disk": WarningKind.SLOW_DISK,
    "only this node does not hear": WarningKind.ONE_WAY_LINK,
    r"\S+ died \d+ times": WarningKind.MEMBER_FLAPPING,
    r"\S+ runs version": WarningKind.MEMBER_OUTDATED,
    "a second node calls itself": WarningKind.NAME_CONFLICT,
    "another node is known by": WarningKind.NAME_TAKEN,
    "no majority answers": WarningKind.NO_QUORUM,
    "lots_merged": WarningKind.LOTS_MERGED,
    "new replica id": WarningKind.NEW_REPLICA_ID,
}


def of_text(text: str) -> Finding:
    """The finding for a warning without a code."""
    kind = next((it for form, it in _RELEASED_TEXTS.items() if re.match(form, text)), None)
    if kind is None:
        return Finding("node", WARNING, "", text, f"{UPGRADE} It then names a remedy.")
    return of_row(WarningRow(text, kind.code, kind.of().remedy))
