"""The table of warnings in docs/reference/warnings.md."""

from __future__ import annotations

import re
from string import Formatter
from typing import Final

from parkingd.protocol.api.node_warnings import NodeWarning, Severity, Value, WarningKind

EXAMPLES: Final[dict[str, Value]] = {
    "change": "stay-hours 96",
    "hours": 24,
    "address": "10.0.0.2:7744",
    "addresses": "10.0.0.2:7744 and 10.0.0.2:7745",
    "are": "is",
    "camera": "camera gate-1",
    "cars": 3,
    "command": "set spaces 50",
    "commit_ms": 80,
    "count": 2,
    "date": "2027-03-01 12:00 UTC",
    "days": 300,
    "deaths": 3,
    "events": "events",
    "file": "/var/lib/parkingd/parkingd.db.corrupt-1",
    "folder": "/var/backups/parkingd",
    "gate": 2,
    "gates": (2,),
    "gates_word": "gate",
    "hint": "...",
    "key": "spaces",
    "mode": "turns",
    "name": "lane-2",
    "names": "lane-2",
    "nodes": "lane-1",
    "note": ": ...",
    "offset_s": 3600,
    "old": 50,
    "own": 420,
    "path": "/etc/parkingd/lane-1.crt",
    "penalty_s": 30,
    "python": "/usr/bin/python3.11",
    "plates_are": "plates are",
    "reason": "...",
    "replica": "00000000000000ab",
    "shared": "10.0.0.100",
    "size_mb": 50,
    "spaces_are": "spaces are",
    "value": 400,
    "version": "X.Y.Z",
    "way": "slow",
    "duration_s": 30,
    "window_s": 60,
}
"""An example value for each placeholder of the templates."""

_OWN_EXAMPLES: Final[dict[str, dict[str, Value]]] = {
    "camera_refused": {"name": "lane-2"},
    "camera_": {"name": "gate-1", "count": 90},
    "access_": {"names": "manager"},
    "device_": {"name": "signs.street"},
    "notification_": {"name": "mail"},
    "replica_ids_": {"count": 4032},
}
"""The values that differ for the codes with a prefix. The first matching prefix applies."""

_HEADINGS: Final = {
    Severity.CRITICAL: "Critical warnings",
    Severity.WARNING: "Other warnings",
    Severity.INFO: "Notices",
}

_TAIL: Final = re.compile(r"(?<!\.\.\.)[:;] (?!\.\.\.)[^`]*$")
"""The details or advice at the end of a text, which the page omits unless they name a command."""

_TIMED: Final = re.compile(r"\b(a minute|an hour|a day|50 cars|30 days)\b")
"""Matches the end of a warning that does not simply end with its repair."""


def placeholders(kind: WarningKind) -> set[str]:
    """The names of the values that the template of this kind shows."""
    return {name for _, name, _, _ in Formatter().parse(kind.template) if name}


def example(kind: WarningKind) -> NodeWarning:
    """A warning of this kind with example values."""
    own = (it for prefix, it in _OWN_EXAMPLES.items() if kind.code.startswith(prefix))
    values = EXAMPLES | next(own, {})
    return kind.of(**{name: values[name] for name in placeholders(kind)})


def _row(kind: WarningKind) -> str:
    text = _TAIL.sub("", example(kind).text)
    remedy = kind.remedy.format_map(EXAMPLES).replace("](", "](../")
    if _TIMED.search(kind.end):
        remedy += f" It ends when {kind.end[0].lower()}{kind.end[1:]}"
    return f"| `{kind.code}`: {text} | {remedy} |"


def table() -> str:
    """One section for each severity, with a row for each kind in the order of the codes."""
    kinds = sorted(WarningKind, key=lambda kind: kind.code)
    return "\n\n".join(
        f"## {heading}\n\n| code and beginning of the text | what to do |\n|---|---|\n"
        + "\n".join(_row(kind) for kind in kinds if kind.severity is severity)
        for severity, heading in _HEADINGS.items()
    )
