"""Health concerns: what looks wrong, for how long, and what an operator can do. Pure.

Most anomalies are transient: a node restarts, or an event has not reached every replica yet. A
concern therefore has a grace period. Only when it outlasts that period does the dashboard show
DEGRADED and call for an operator.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.cli.text.event_words import ago
from parkingd.client.answers import EqualNodes, LotCounts, Member
from parkingd.protocol.api.node_warnings import SEVERITIES, Severity, WarningKind

GRACE_S: Final = 10.0
"""The default grace period. A restarting daemon is usually back within 5 s."""

ROOTS_GRACE_S: Final = 30.0
"""The grace period for differing roots. Under constant traffic they differ in about every second
poll, so one of 15 consecutive polls finds them equal unless something is wrong.
"""

_COMMANDS: Final = {
    WarningKind.PLATE_CONFLICT.code: "conflicts",
}
"""The command that shows more about a warning, by code."""


class Concern(NamedTuple):
    """One condition that may need attention."""

    key: str
    """A stable identity, independent of the numbers in the text."""
    text: str
    """The description, for the second line of the header."""
    advice: str
    """The advice, for the first line of the header."""
    lasted_s: float | None = None
    """The duration so far; None: measured from when the dashboard first noticed it."""
    grace_s: float = GRACE_S
    """The grace period, after which the concern needs attention."""
    is_routine: bool = False
    """Whether the concern is routine, and is hidden during its grace period."""

    @property
    def is_overdue(self) -> bool:
        """Whether the concern has outlasted its grace period."""
        return (self.lasted_s or 0.0) >= self.grace_s


def of_node(*, ready: bool, synced: bool) -> Iterator[Concern]:
    """Concerns about the connected node."""
    if not ready:
        yield Concern("ready", "the node is not ready yet", "see parkingd-ctl status")
    elif not synced:
        yield Concern("synced", "the node is not in sync yet", "see parkingd-ctl members")


def of_members(members: Sequence[Member]) -> Iterator[Concern]:
    """Concerns about suspect and dead members."""
    for member in members:
        if member.state in ("suspect", "dead"):
            silent_s = member.last_heard_s
            text = f"{member.name} has been silent for {ago(silent_s)}"
            yield Concern(f"member {member.name}", text, f"check {member.name}", silent_s)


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


def of_roots(groups: Sequence[EqualNodes] | None) -> Iterator[Concern]:
    """A concern if the roots of the replicas differ."""
    if groups is not None and len(groups) > 1:
        names = ", ".join(name for group in groups[1:] for name in group.nodes)
        text = f"the replica of {names} differs from the others"
        yield Concern("records", text, "see panel 4", grace_s=ROOTS_GRACE_S, is_routine=True)
