"""Turns the warnings of `status` into findings, each under the check that it belongs to.

Versions 0.1.0 and 0.2.0 send only the text of a warning. Their common warnings are recognised by
that text, which can no longer change.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.document_shapes import Finding
from parkingd.protocol.api.node_warnings import SEVERITIES, NodeWarning, Severity, WarningKind

OK: Final = "ok"
NOTE: Final = "note"
UNKNOWN: Final = "unknown"
WARNING: Final = "warning"
CRITICAL: Final = "critical"

_STATES: Final = {Severity.INFO: NOTE, Severity.WARNING: WARNING, Severity.CRITICAL: CRITICAL}

_CHECK_OF_CODE: Final = {
    "versions": "outdated|outgrows|^python_|^unknown_",
    "clocks": "^clock_",
    "disk": "disk|storage|damage|^file_",
    "certificates": "^certificate_|^reload_",
    "cameras": "^camera_",
    "barriers": "^barrier_|^device_",
    "address": "^address_",
    "notify": "^notification_",
    "backup": "^backup_",
    "members": "member|isolated|peer|inviter|link|port_|^name_|mismatch|snapshot|tombstones",
    "node": "descriptors|quorum|^engine_",
}
"""Check -> a pattern for the codes of its warnings. The first match counts."""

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

UPGRADE: Final = "Upgrade this node (docs/operate/upgrading.md)."


def of_status(status: Document) -> Iterator[Finding]:
    """One finding for each warning."""
    if "warning_codes" in status:
        columns = (status[it] for it in ("warning_codes", "warnings", "warning_remedies"))
        yield from map(_finding, *columns)
        return
    for text in status["warnings"]:
        kind = next((it for form, it in _RELEASED_TEXTS.items() if re.match(form, text)), None)
        if kind is None:
            yield Finding("node", WARNING, "", text, f"{UPGRADE} It then names a remedy.")
        else:
            yield _finding(kind.code, text, NodeWarning(kind, {}).remedy)


def of_warning(warning: NodeWarning) -> Finding:
    """The finding for a warning that the node has not raised itself."""
    return _finding(warning.kind.code, warning.text, warning.remedy)


def check_of(code: str) -> str:
    """The check to which the warning with this code belongs."""
    return next((it for it, form in _CHECK_OF_CODE.items() if re.search(form, code)), "lot")


def _finding(code: str, text: str, remedy: str) -> Finding:
    state = _STATES[SEVERITIES.get(code, Severity.WARNING)]
    return Finding(check_of(code), state, code, text, remedy)
