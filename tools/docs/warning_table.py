"""The table of warnings in docs/reference/warnings.md."""

from __future__ import annotations

from string import Formatter
from typing import Final

from parkingd.protocol.api.node_warnings import NodeWarning, Value, WarningKind

EXAMPLES: Final[dict[str, Value]] = {
    "change": "stay-hours 96",
    "hours": 24,
    "address": "10.0.0.2:7744",
    "addresses": "10.0.0.2:7744 and 10.0.0.2:7745",
    "are": "is",
    "camera": "camera north at 10.0.0.21",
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
    "name": "joe",
    "names": "joe",
    "nodes": "gary, joe",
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
    "version": "0.1.0",
    "way": "slow",
    "window_s": 60,
}
"""An example value for each placeholder of the templates."""


def placeholders(kind: WarningKind) -> set[str]:
    """The names of the values that the template of this kind shows."""
    return {name for _, name, _, _ in Formatter().parse(kind.template) if name}


def example(kind: WarningKind) -> NodeWarning:
    """A warning of this kind with example values."""
    return kind.of(**{name: EXAMPLES[name] for name in placeholders(kind)})


def table() -> str:
    """One row for each kind, the most severe first."""
    rows = [
        f"| `{kind.code}` | {kind.severity.name.lower()} | {example(kind).text} "
        f"| {kind.remedy.format_map(EXAMPLES).replace('](', '](../')} | {kind.end or '-'} |"
        for kind in sorted(WarningKind, key=lambda kind: -kind.severity)
    ]
    head = "| code | severity | example of the text | what to do | it ends when |"
    return "\n".join([head, "|---|---|---|---|---|", *rows])
