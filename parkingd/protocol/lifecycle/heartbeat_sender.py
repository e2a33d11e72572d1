"""The own heartbeats: numbered from 1 in each incarnation, four a second, sooner when there is
something to say. The loop that serves the gates also sends the heartbeats: so a node whose loop
hangs, and which cannot serve its gates, sends none.

Among many members most heartbeats that say nothing new are not published, and go to a few members
only: see `heartbeat_thinning`.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.gates.claims import Claims
from parkingd.protocol.gates.serving import Gates
from parkingd.protocol.lifecycle.leaving import Leaving
from parkingd.protocol.membership.failure_detector import FailureDetector
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.wire.messages import Heartbeat

NEWS_BEATS: Final = 3
"""What is new is said in so many heartbeats: one of them may be lost."""
NEWCOMER_MS: Final = 1_000
"""After a member was met, every heartbeat is published for this long, so that the member knows soon
which gates this node serves."""
CLOCK_MOVED_MS: Final = 500
"""A wall clock that was moved by more than this is news."""


class HeartbeatSender:
    """One per node."""

    def __init__(
        self,
        shared: NodeContext,
        failure_detector: FailureDetector,
        claims: Claims,
        gates: Gates,
        leaving: Leaving,
        now: Now,
    ) -> None:
        self._shared = shared
        self._failure_detector = failure_detector
        self._claims = claims
        self._gates = gates
        self._leaving = leaving
        self._beat = 0
        self._next_ms = now.mono_ms
        self._said: Heartbeat | None = None
        """The last heartbeat that was published."""
        self._clock_ms = 0
        """The wall clock minus the monotonic clock at that time."""
        self._news = 0
        """So many of the next heartbeats are published, whatever they say."""

    def tick(self, now: Now) -> None:
        """Say a heartbeat if it is time for one."""
        failure_detector = self._failure_detector
        if now.mono_ms < self._next_ms and not failure_detector.beat_wanted:
            return
        shared, settings = self._shared, self._shared.settings
        jitter = shared.rng.uniform(1 - settings.heartbeat_jitter, 1 + settings.heartbeat_jitter)
        self._next_ms = now.mono_ms + round(settings.heartbeat_ms * jitter)
        self._beat += 1
        thinning = failure_detector.thinning
        thinning.look(now)
        beat = Heartbeat(
            self._beat,
            shared.replica.durable_seq if shared.lot is not None else 0,
            now.wall_ms,
            failure_detector.refutation,
            self._leaving.is_leaving,
            failure_detector.suspicions(now),
            self._gates.named(now),
            self._claims.disputes.to_tell(now),
            shared.clock.is_own_wrong(now),
            thinning.every,
            tuple([member.name for member in thinning.watchers]),
            failure_detector.calls if thinning.every > 1 else 0,
        )
        if thinning.every == 1 or self._is_for_all(beat, now):
            self._said, self._clock_ms = beat, now.wall_ms - now.mono_ms
            shared.outbox.publish(beat)
        else:
            for member in thinning.watchers:
                shared.outbox.send(member.address, beat)
        failure_detector.beat_wanted = False

    def _is_for_all(self, beat: Heartbeat, now: Now) -> bool:
        """Whether this heartbeat says something new, or is the next that everybody expects."""
        said, clock_ms = self._said, now.wall_ms - now.mono_ms
        is_moved = abs(clock_ms - self._clock_ms) > CLOCK_MOVED_MS
        is_wanted = self._failure_detector.beat_wanted or is_moved
        if is_wanted or said is None or _news_of(beat) != _news_of(said):
            self._news = NEWS_BEATS
        if self._news:
            self._news -= 1
            return True
        if said is None or beat.beat - said.beat >= beat.every:
            return True
        met_ms = (member.alive_since_ms for member in self._shared.members.alive())
        return now.mono_ms - max(met_ms, default=0) < NEWCOMER_MS

    def next_deadline(self, now_ms: int) -> int:
        """When the next heartbeat is due, monotonic milliseconds."""
        return now_ms if self._failure_detector.beat_wanted else self._next_ms


def _news_of(beat: Heartbeat) -> tuple[object, ...]:
    """Everything that a heartbeat says, but for its number and the time."""
    return beat[1], beat[3:]
