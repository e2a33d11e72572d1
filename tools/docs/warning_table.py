"""The table of warnings in docs/reference/warnings.md."""

import re
from collections.abc import Iterable
from itertools import groupby, starmap
from string import Formatter
from typing import Final

from parkingd.protocol.api.node_warnings import KINDS, NodeWarning, Severity, Value, WarningKind

EXAMPLES: Final[dict[str, Value]] = {
    "hours": 24,
    "address": "10.0.0.2:7744",
    "addresses": "10.0.0.2:7744 and 10.0.0.2:7745",
    "are": "is",
    "camera": "camera gate-1",
    "cars": 3,
    "command": "set spaces 50",
    "commit_ms": 240,
    "count": 2,
    "date": "2027-03-01 12:00 UTC",
    "days": 300,
    "effect": "no car gets through",
    "events": "events",
    "file": "/var/lib/parkingd/parkingd.db.corrupt-1",
    "folder": "/var/backups/parkingd",
    "gate": 2,
    "gates": (2,),
    "gates_word": "gate",
    "hint": "...",
    "key": "spaces",
    "lane": "gate 2",
    "mode": "turns",
    "name": "lane-2",
    "names": "lane-2",
    "nodes": "lane-1",
    "note": ": ...",
    "offset_s": 3600,
    "old": 50,
    "own": 420,
    "path": "/etc/parkingd/lane-1.crt",
    "port": 9745,
    "python": "/usr/bin/python3.15",
    "plates_are": "plates are",
    "reason": "...",
    "replica": "00000000000000ab",
    "sender": "10.0.0.31",
    "shared": "10.0.0.100",
    "size_mb": 50,
    "spaces_are": "spaces are",
    "value": 400,
    "version": "X.Y.Z",
    "way": "slow",
    "duration_s": 30,
}
"""An example value for each placeholder of the templates."""

_OWN_EXAMPLES: Final[dict[str, dict[str, Value]]] = {
    "camera_refused": {"name": "lane-2"},
    "camera_port_": {},
    "no_exits": {
        "reason": "gate 2 has recorded no exit for unusually long",
        "hint": "If the exit has no device, set `stay-hours`.",
    },
    "lane_": {"hint": "The remedy is that of the cause, which has a warning of its own."},
    "barrier_": {"hint": "check its power, its cable and its address"},
    "configuration_": {"note": ""},
    "gate_": {"note": ""},
    "camera_": {"name": "gate-1", "count": 90},
    "access_": {"names": "manager"},
    "device_": {"name": "signs.street"},
    "notification_": {"name": "mail"},
    "replica_ids_": {"count": 4032},
}
"""The values that differ for the codes with a prefix. The first matching prefix applies."""

_TIMED: Final = re.compile(r"\b(a minute|an hour|a day|50 cars|30 days)\b")
"""Matches the end of a warning that does not simply end with its repair."""

_ON_SCREENS: Final = "Warnings that stay on the screens"
"""Their reader has the remedy on that screen, so the page does not repeat it."""


def placeholders(kind: WarningKind) -> set[str]:
    """The names of the values that the texts of this kind show."""
    return {name for _, name, _, _ in Formatter().parse(kind.template + kind.remedy) if name}


def example(kind: WarningKind) -> NodeWarning:
    """A warning of this kind with example values."""
    own = (it for prefix, it in _OWN_EXAMPLES.items() if kind.code.startswith(prefix))
    values = EXAMPLES | next(own, {})
    return kind.of(**{name: values[name] for name in placeholders(kind)})


def _end(kind: WarningKind) -> str:
    return f" It ends when {kind.end[0].lower()}{kind.end[1:]}" if _TIMED.search(kind.end) else ""


def _row(kind: WarningKind) -> str:
    remedy = kind.remedy.format_map(example(kind).values).replace("](", "](../")
    return f"| `{kind.code}`: {example(kind).text} | {remedy}{_end(kind)} |"


def _item(kind: WarningKind) -> str:
    return f"- `{kind.code}`: {example(kind).text.removesuffix('.')}.{_end(kind)}"


def _heading(kind: WarningKind) -> str:
    if kind.severity is Severity.WARNING:
        return "Warnings that notify" if kind.notifies else _ON_SCREENS
    return "Critical warnings" if kind.severity is Severity.CRITICAL else "Notices"


def _section(heading: str, kinds: Iterable[WarningKind]) -> str:
    if heading == _ON_SCREENS:
        lines = sorted(map(_item, kinds))
    else:
        lines = ["| code and text | what to do |", "|---|---|", *sorted(map(_row, kinds))]
    return "\n".join((f"## {heading}", "", *lines))


def table() -> str:
    """One section for each degree of urgency, with its rows in the order of the codes."""
    return "\n\n".join(starmap(_section, groupby(KINDS.values(), _heading)))
