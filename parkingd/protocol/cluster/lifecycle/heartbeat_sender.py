"""Sends this node's heartbeats: four a second, and sooner when there is an update.

Heartbeats are numbered from 1 in each incarnation. They come from the loop that serves the gates,
so a node whose loop hangs sends none. In a large cluster, most heartbeats without an update go to
only a few members: see `heartbeat_thinning`.
"""

from collections import deque
from typing import Final, NamedTuple

from parkingd.core.time.ids import Now, ReplicaId
from parkingd.protocol.cluster.gates.claims import Claims
from parkingd.protocol.cluster.gates.ownership import GateOwnership
from parkingd.protocol.cluster.lifecycle.graceful_shutdown import GracefulShutdown
from parkingd.protocol.cluster.membership.expected_members import ExpectedMembers
from parkingd.protocol.cluster.membership.failure_detector import FailureDetector
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.messages import Heartbeat

UPDATE_REPEATS: Final = 3
"""An update is published in this many heartbeats, because one may be lost."""
NEWCOMER_MS: Final = 1_000
"""After a member is admitted, every heartbeat is published for this long, so that the member soon
learns which gates this node serves."""
CLOCK_MOVED_MS: Final = 500
"""A wall clock step greater than this counts as an update."""
COMMIT_OVERDUE_MS: Final = 1_000
"""Members are told of events that have waited this long for the disk. If halved, a slow memory card
makes them restamp second readings. If doubled, a car can leave and return before they are told."""


class _Uncommitted(NamedTuple):
    """An own event that waits for the disk, and when a heartbeat first found it waiting."""

    origin: ReplicaId
    seq: int
    since_ms: int


class HeartbeatSender:
    """Builds each heartbeat, and publishes it or sends it to the watchers."""

    def __init__(
        self,
        shared: NodeContext,
        failure_detector: FailureDetector,
        expected_members: ExpectedMembers,
        claims: Claims,
        gates: GateOwnership,
        leaving: GracefulShutdown,
        now: Now,
    ) -> None:
        self._shared = shared
        self._failure_detector = failure_detector
        self._expected_members = expected_members
        self._claims = claims
        self._gates = gates
        self._leaving = leaving
        self._beat = 0
        self._next_ms = now.mono_ms
        self._published: Heartbeat | None = None
        """The last heartbeat that was published."""
        self._clock_ms = 0
        """The wall clock minus the monotonic clock when the last heartbeat was published."""
        self._repeats_left = 0
        """The number of upcoming heartbeats that are published regardless of their content."""
        self._uncommitted: deque[_Uncommitted] = deque()
        """The own events that were not committed when a heartbeat was sent, the oldest first."""

    def tick(self, now: Now) -> None:
        """Send a heartbeat if one is due."""
        failure_detector = self._failure_detector
        if now.mono_ms < self._next_ms and not failure_detector.beat_wanted:
            return
        shared, settings = self._shared, self._shared.settings
        jitter = shared.rng.uniform(1 - settings.heartbeat_jitter, 1 + settings.heartbeat_jitter)
        self._next_ms = now.mono_ms + round(settings.heartbeat_ms * jitter)
        self._beat += 1
        thinning = failure_detector.thinning
        thinning.update(now)
        beat = Heartbeat(
            self._beat,
            shared.disk.durable_seq if shared.lot is not None else 0,
            now.wall_ms,
            failure_detector.refutation,
            self._leaving.is_leaving,
            failure_detector.suspicions(now),
            self._gates.named(now),
            self._claims.disputes.to_announce(now),
            shared.clock.is_own_wrong(now),
            thinning.every,
            tuple([member.name for member in thinning.watchers]),
            failure_detector.calls if thinning.every > 1 else 0,
            shared.disk.is_failing,
            failure_detector.sightings.to_report(now),
            self._is_commit_overdue(now),
            round((shared.clock.cluster_time_ms(now) - now.wall_ms) / 1000),
            self._expected_members.asked_about,
        )
        if thinning.every == 1 or self._must_publish(beat, now):
            self._published = beat
            self._clock_ms = now.wall_ms - now.mono_ms
            shared.outbox.publish(beat)
        else:
            for member in thinning.watchers:
                shared.outbox.send(member.link, beat)
        if failure_detector.beat_wanted:
            failure_detector.on_beat_sent()

    def _is_commit_overdue(self, now: Now) -> bool:
        """Whether an own event has waited `COMMIT_OVERDUE_MS` for the disk."""
        replica, waiting = self._shared.replica, self._uncommitted
        if not waiting or (waiting[-1].origin, waiting[-1].seq) != (replica.id, replica.own_seq):
            waiting.append(_Uncommitted(replica.id, replica.own_seq, now.mono_ms))
        while waiting:
            origin, seq, since_ms = waiting[0]
            if origin == replica.id and seq > self._shared.disk.durable_seq:
                return now.mono_ms - since_ms >= COMMIT_OVERDUE_MS
            waiting.popleft()
        return False

    def _must_publish(self, beat: Heartbeat, now: Now) -> bool:
        """Whether to publish this heartbeat: it has an update, or all members expect it."""
        last = self._published
        clock_ms = now.wall_ms - now.mono_ms
        is_moved = abs(clock_ms - self._clock_ms) > CLOCK_MOVED_MS
        is_wanted = self._failure_detector.beat_wanted or is_moved
        if is_wanted or last is None or _content_of(beat) != _content_of(last):
            self._repeats_left = UPDATE_REPEATS
        if self._repeats_left:
            self._repeats_left -= 1
            return True
        if last is None or beat.beat - last.beat >= beat.every:
            return True
        admitted_ms = (member.alive_since_ms for member in self._shared.members.alive())
        return now.mono_ms - max(admitted_ms, default=0) < NEWCOMER_MS

    def next_deadline(self, now_ms: int) -> int:
        """When the next heartbeat is due, in monotonic milliseconds."""
        return now_ms if self._failure_detector.beat_wanted else self._next_ms


def _content_of(beat: Heartbeat) -> Heartbeat:
    """The content of a heartbeat, without its number, its time and its sightings."""
    return beat._replace(beat=0, wall_ms=0, sightings=())
