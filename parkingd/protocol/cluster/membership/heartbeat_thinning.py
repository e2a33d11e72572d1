"""Heartbeat thinning: in a large cluster, most heartbeats go to only a few members.

Four heartbeats a second from each of 200 members would take a quarter of a core. So a node with no
updates publishes only some of its heartbeats, and sends the rest to a few *watchers*: its
successors in the ring of names. `failure_detector` describes how the failure of such a node is
still detected in time.
"""

from bisect import bisect
from math import ceil
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import Member
from parkingd.protocol.values.limits import BEATS_EVERY_MAX

WATCHER_EXCLUSION_MS: Final = 30_000
"""How long a watcher that has wrongly suspected this node is replaced: the link to it may work in
one direction only. If halved, such a watcher causes two false suspicions a minute."""


class HeartbeatThinning:
    """Chooses how many of this node's heartbeats go to all members, and the few members (watchers)
    that get every heartbeat."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self.every = 1
        """This node publishes at least one in ``every`` heartbeats."""
        self.watchers: tuple[Member, ...] = ()
        """The members that receive the unpublished heartbeats; empty if all are published."""
        self._excluded_ms: dict[str, int] = {}
        """Watchers that have suspected this node, and when."""

    def update(self, now: Now) -> None:
        """Choose how often heartbeats go to all members, and which members (watchers) get every
        heartbeat. Both depend on the members that are alive now."""
        shared = self._shared
        alive = shared.members.alive()
        fanout = shared.settings.members_a_beat
        self.every, self.watchers = 1, ()
        if len(alive) <= fanout or shared.lot is None:
            return
        if self._excluded_ms:
            self._expire_exclusions(now)
            alive = [member for member in alive if member.name not in self._excluded_ms]
        place = bisect(alive, shared.settings.name, key=_name_of)
        count = min(shared.settings.watchers, len(alive))
        self.watchers = (*alive[place:], *alive[:place])[:count]
        if self.watchers:
            self.every = min(ceil(len(alive) / fanout), BEATS_EVERY_MAX)

    def on_suspected_by(self, member: Member, now: Now) -> None:
        """Record that this member has wrongly suspected this node."""
        if member in self.watchers:
            self._excluded_ms[member.name] = now.mono_ms

    def _expire_exclusions(self, now: Now) -> None:
        for name, at_ms in list(self._excluded_ms.items()):
            if now.mono_ms - at_ms >= WATCHER_EXCLUSION_MS:
                del self._excluded_ms[name]


def _name_of(member: Member) -> str:
    return member.name
