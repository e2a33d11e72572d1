"""Failure detection for unknown nodes and for incarnations that have ended.

A claim or a sighting may name a node that was never a member here. Such an *unknown node* is
suspected and confirmed by the rules of `failure_detector`. Otherwise the gates of a machine that is
gone for good would never be reassigned.

An incarnation has ended when its node has left or restarted. A member that missed this still
suspects the incarnation, and the nodes that know of the end confirm the suspicion.

Incarnation numbers alone do not show which incarnation is the later one: a node may have lost its
disk, and its clock may have been set back.
"""

from dataclasses import dataclass
from operator import itemgetter
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.members import LEFT, Member, Members
from parkingd.protocol.values.limits import SUSPICIONS_MAX
from parkingd.protocol.wire.messages import Sender, Suspicion

ECHO_MS: Final = 5_000
"""A node echoes a suspicion of an unknown node, or of an ended incarnation, in alternating on and
off periods of this length. Without the gaps, two nodes would keep each other's suspicion alive for
ever."""
HEARD_MS: Final = 5_000
"""An unknown node counts as alive for this long after a message from it. Only its requests arrive
here, not its heartbeats: in a lot of two nodes, up to 2.4 s apart. If halved, the node is declared
dead after one lost request."""
EXPIRY_MS: Final = 15_000
"""An unknown node is dropped when nothing has named it for this long."""

_by_key: Final = itemgetter(0)


@dataclass(slots=True)
class UnknownNode:
    """A node that a claim, a sighting or a suspicion names, but that is not a member here."""

    refutation: int
    since_ms: int
    """When the node was first named."""
    named_ms: int
    """When the node was last named."""
    suspected_until_ms: int | None = None
    """Until when some member is known to suspect the node: the time of its heartbeat, plus the
    interval for which it may skip heartbeats."""
    suspected_since_ms: int = 0
    """Since when at least one member has suspected the node without interruption."""
    heard_ms: int | None = None
    """When a message from the node last arrived. It is still not a member, because the hellos to it
    or its replies are lost."""
    accused_ms: int = 0
    """When the most recent suspicion of the node began."""
    watched_ms: int | None = None
    """When this node last needed to know whether the node runs. Suspicions do not update this."""
    refused: bool = False


class UnknownNodes:
    """The unknown nodes and ended incarnations that one node tracks."""

    def __init__(self, settings: NodeSettings, members: Members) -> None:
        self._settings = settings
        self._members = members
        self._nodes: dict[tuple[str, int], UnknownNode] = {}
        """The unknown nodes, by name and incarnation."""
        self._ended: dict[tuple[str, int], tuple[int, int]] = {}
        """Ended incarnations that a member still suspects: (name, incarnation) -> (refutation,
        until when the member is known to suspect it)."""

    def get(self, name: str, incarnation: int) -> UnknownNode | None:
        """The unknown node with this name and incarnation, or None."""
        return self._nodes.get((name, incarnation))

    # --- incoming messages ---------------------------------------------------------------

    def suspected(
        self, known: Member | None, suspicion: Suspicion, by: Member, accused_ms: int, now: Now
    ) -> None:
        """Record a suspicion that the member ``by`` has reported since ``accused_ms``. ``known`` is
        the local member with the suspect's name."""
        suspected_until_ms = now.mono_ms + by.pause_ms
        if known is not None and _has_ended(known, suspicion.incarnation):
            ended_ms = known.last_heard_ms if known.state is LEFT else known.alive_since_ms
            if _is_echo_period(now.mono_ms - max(accused_ms, ended_ms)):
                key = suspicion.name, suspicion.incarnation
                self._ended[key] = suspicion.refutation, suspected_until_ms
        elif known is None or known.incarnation < suspicion.incarnation:
            self._note(suspicion, accused_ms, suspected_until_ms, now)

    def _note(
        self, suspicion: Suspicion, accused_ms: int, suspected_until_ms: int, now: Now
    ) -> None:
        key = suspicion.name, suspicion.incarnation
        node = self._nodes.get(key)
        if node is None:
            if len(self._nodes) >= SUSPICIONS_MAX:
                return
            node = self._nodes[key] = UnknownNode(0, now.mono_ms, now.mono_ms)
        node.named_ms = now.mono_ms
        if not self._is_suspected(node, now):
            node.suspected_since_ms = now.mono_ms
        node.suspected_until_ms = max(
            suspected_until_ms, node.suspected_until_ms or suspected_until_ms
        )
        node.accused_ms = max(node.accused_ms, accused_ms)
        node.refutation = max(node.refutation, suspicion.refutation)
        node.refused |= suspicion.refused

    def watch(self, name: str, incarnation: int, now: Now) -> UnknownNode:
        """Track a node that a claim or a sighting names, and suspect it while it is silent."""
        node = self._nodes.get((name, incarnation))
        if node is None:
            node = UnknownNode(0, now.mono_ms, now.mono_ms)
            self._nodes[name, incarnation] = node
        node.watched_ms = node.named_ms = now.mono_ms
        return node

    def heard(self, sender: Sender, now: Now) -> None:
        """Record that a message from this sender has arrived."""
        node = self._nodes.get((sender.name, sender.incarnation))
        if node is not None:
            node.heard_ms = now.mono_ms

    def admitted(self, member: Member) -> None:
        """Stop tracking a node that has become a member."""
        self._nodes.pop((member.name, member.incarnation), None)

    def on_pause(self, now: Now) -> None:
        """Restart the silence timers after a pause of this node."""
        for node in self._nodes.values():
            node.since_ms = now.mono_ms

    # --- suspicion -----------------------------------------------------------------------

    def is_silent(self, node: UnknownNode, now: Now) -> bool:
        """Whether the node has been silent for long enough to be declared dead.

        The suspicions of other members count too: a member begins to suspect a node only after
        `suspect_after_ms` of silence.
        """
        settings = self._settings
        is_silent = now.mono_ms - node.since_ms >= settings.dead_after_ms
        if self._is_suspected(node, now):
            more_ms = settings.dead_after_ms - settings.suspect_after_ms
            is_silent |= now.mono_ms - node.suspected_since_ms >= more_ms
        return is_silent and not was_heard(node, now)

    def suspicions(self, now: Now) -> list[Suspicion]:
        """The suspicions for this node's heartbeat: silent unknown nodes, and ended incarnations
        that a member still suspects."""
        if not (self._nodes or self._ended):
            return []
        reported = [
            Suspicion(name, incarnation, each.refutation, each.refused)
            for (name, incarnation), each in sorted(self._nodes.items(), key=_by_key)
            if self._is_echoed(each, now)
        ]
        reported += [
            Suspicion(name, incarnation, refutation, False)
            for (name, incarnation), refutation in self._still_suspected(now)
        ]
        return reported

    def _still_suspected(self, now: Now) -> list[tuple[tuple[str, int], int]]:
        """The ended incarnations that a member still suspects. That member missed the end, and
        needs other nodes to confirm its suspicion."""
        fresh_ms = self._settings.suspicion_fresh_ms
        for key, (_, suspected_until_ms) in list(self._ended.items()):
            name, incarnation = key
            member = self._members.get(name)
            has_ended = member is not None and _has_ended(member, incarnation)
            if now.mono_ms - suspected_until_ms > fresh_ms or not has_ended:
                del self._ended[key]
        return [(key, refutation) for key, (refutation, _) in sorted(self._ended.items())]

    def _is_suspected(self, node: UnknownNode, now: Now) -> bool:
        fresh_ms = self._settings.suspicion_fresh_ms
        return (
            node.suspected_until_ms is not None
            and now.mono_ms - node.suspected_until_ms <= fresh_ms
        )

    def _is_echoed(self, node: UnknownNode, now: Now) -> bool:
        """Whether this node should repeat a member's suspicion of an unknown node in its own
        heartbeats. A member that needs confirmation from all live members needs it from this node
        too, although this node never knew the suspect."""
        if was_heard(node, now):
            return False
        is_watched = node.watched_ms is not None and now.mono_ms - node.watched_ms < ECHO_MS
        if self._is_suspected(node, now):
            return is_watched or _is_echo_period(now.mono_ms - node.accused_ms)
        known_ms = now.mono_ms - node.since_ms
        return is_watched and known_ms >= self._settings.suspect_after_ms

    def forget(self, now: Now) -> None:
        """Drop the unknown nodes that were not named for `EXPIRY_MS`."""
        if not self._nodes:
            return
        for key, node in list(self._nodes.items()):
            if now.mono_ms - node.named_ms >= EXPIRY_MS:
                del self._nodes[key]


def was_heard(node: UnknownNode, now: Now) -> bool:
    """Whether a message from the node has arrived recently, which proves that it is alive."""
    return node.heard_ms is not None and now.mono_ms - node.heard_ms < HEARD_MS


def _has_ended(member: Member, incarnation: int) -> bool:
    """Whether this incarnation of the member has ended: it has left, or a later incarnation or a
    replacement with another disk was admitted here."""
    if member.incarnation == incarnation:
        return member.state is LEFT
    return incarnation < member.incarnation or incarnation in member.replaced


def _is_echo_period(suspected_for_ms: int) -> bool:
    return suspected_for_ms % (2 * ECHO_MS) < ECHO_MS
