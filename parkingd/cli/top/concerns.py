"""What may not be as it should be: in words, for how long, and what a person can do. Pure.

A car park changes all the time, and most of what looks wrong is over in a moment: a node is started
again, or a car has not reached every record yet. So a concern first has to last. Only then does it
ask for somebody, and the dashboard says DEGRADED.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.cli.text.event_words import ago
from parkingd.client.answers import EqualNodes, LotCounts, Member
from parkingd.protocol.api.node_warnings import SEVERITIES, Severity, WarningKind

LASTS_S: Final = 10.0
"""A daemon that is started again is back earlier, mostly within 5 s."""

DIFFER_S: Final = 30.0
"""Records differ at every other look while cars come all the time. Of 15 looks in a row, one finds
them equal, unless something is wrong."""

_COMMANDS: Final = {
    WarningKind.PLATE_CONFLICT.code: "conflicts",
    WarningKind.LOTS_MERGED.code: "vehicles",
}
"""The command that shows more about a warning, by code."""


class Concern(NamedTuple):
    """One thing that may not be as it should be."""

    key: str
    """The same for the same thing, whatever numbers its text names."""
    text: str
    """What it is, for the second line."""
    todo: str
    """What a person can do about it, for the first line."""
    lasted_s: float | None = None
    """For how long the concern has lasted; None: since it was noticed first."""
    lasts_s: float = LASTS_S
    """After this time somebody should look."""
    is_usual: bool = False
    """Whether it is not worth a word before that."""

    @property
    def has_lasted(self) -> bool:
        """Whether somebody should look."""
        return (self.lasted_s or 0.0) >= self.lasts_s


def of_node(*, ready: bool, synced: bool) -> Iterator[Concern]:
    """The node that is asked."""
    if not ready:
        yield Concern("ready", "the node is not ready yet", "see parkingd-ctl status")
    elif not synced:
        yield Concern("synced", "the node is not in sync yet", "see parkingd-ctl members")


def of_members(members: Sequence[Member]) -> Iterator[Concern]:
    """Nodes that are not heard."""
    for member in members:
        if member.state in ("suspect", "dead"):
            silent_s = member.last_heard_s
            text = f"{member.name} has been silent for {ago(silent_s)}"
            yield Concern(f"member {member.name}", text, f"look after {member.name}", silent_s)


def of_warnings(
    texts: Sequence[str], codes: Sequence[str], lot: LotCounts | None
) -> Iterator[Concern]:
    """The warnings of the node that are faults, the most severe first.

    A daemon before version 0.3.0 sends no codes. Its warnings count as faults, except that the only
    warning of an overbooked lot must be `overbooked`.
    """
    if len(codes) != len(texts):
        is_overbooked = len(texts) == 1 and lot is not None and lot.overbooked > 0
        codes = [WarningKind.OVERBOOKED.code if is_overbooked else ""] * len(texts)
    severities = [SEVERITIES.get(code, Severity.WARNING) for code in codes]
    warnings = zip(severities, codes, texts, strict=True)
    for severity, code, text in sorted(warnings, key=lambda warning: -warning[0]):
        if severity > Severity.INFO:
            where = f"parkingd-ctl {_COMMANDS[code]}" if code in _COMMANDS else "the next line"
            yield Concern(f"warning {code}", text, f"see {where}")


def of_records(groups: Sequence[EqualNodes] | None) -> Iterator[Concern]:
    """Members whose records are not those of the others."""
    if groups is not None and len(groups) > 1:
        names = ", ".join(name for group in groups[1:] for name in group.nodes)
        text = f"the record of {names} differs from the others"
        yield Concern("records", text, "see panel 4", lasts_s=DIFFER_S, is_usual=True)
