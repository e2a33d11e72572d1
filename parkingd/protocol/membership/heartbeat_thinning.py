"""Which heartbeats a node may leave out among many members, and which members get all of them.

Heartbeats four times a second from each of 200 members would take a quarter of a core. So a node
that has nothing new to say publishes only some of its heartbeats, and sends the others to a few
*watchers*: the members that follow it in the order of names, in a ring. `failure_detector` says how
the silence of such a node is noticed in time all the same.
"""

from __future__ import annotations

from bisect import bisect
from math import ceil
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.limits import BEATS_EVERY_MAX
from parkingd.protocol.members import ALIVE, SUSPECT, Member
from parkingd.protocol.node_context import NodeContext

LEVEL_OF_SPARING: Final = 2
"""Members of a lower level suspect a node that leaves heartbeats out."""
DOUBTER_MS: Final = 30_000
"""A watcher that has suspected this node is none for this long: perhaps it can be heard, and this
node's messages do not get there. Half: such a watcher causes two false suspicions a minute."""


class HeartbeatThinning:
    """One per node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self.every = 1
        """This node publishes at least one heartbeat in so many."""
        self.watchers: tuple[Member, ...] = ()
        """Those that get the others; none while every heartbeat is published."""
        self._doubted_ms: dict[str, int] = {}
        """Watchers that have suspected this node, and when."""

    def look(self, now: Now) -> None:
        """Choose again, by the members that are alive now."""
        shared = self._shared
        alive = shared.members.alive()
        share = shared.settings.members_a_beat
        self.every, self.watchers = 1, ()
        if len(alive) <= share or shared.lot is None or self._is_any_older():
            return
        if self._doubted_ms:
            self._forget(now)
            alive = [member for member in alive if member.name not in self._doubted_ms]
        place = bisect(alive, shared.settings.name, key=_name_of)
        count = min(shared.settings.watchers, len(alive))
        self.watchers = (*alive[place:], *alive[:place])[:count]
        if self.watchers:
            self.every = min(ceil(len(alive) / share), BEATS_EVERY_MAX)

    def doubted(self, member: Member, now: Now) -> None:
        """This member suspects this node, which lives."""
        if member in self.watchers:
            self._doubted_ms[member.name] = now.mono_ms

    def _is_any_older(self) -> bool:
        return any(
            member.level < LEVEL_OF_SPARING and member.state in (ALIVE, SUSPECT)
            for member in self._shared.members.all()
        )

    def _forget(self, now: Now) -> None:
        for name, at_ms in list(self._doubted_ms.items()):
            if now.mono_ms - at_ms >= DOUBTER_MS:
                del self._doubted_ms[name]


def _name_of(member: Member) -> str:
    return member.name
