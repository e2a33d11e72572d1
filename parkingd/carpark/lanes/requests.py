"""Which requests open a barrier, and their responses.

An `enter` that is admitted, an `exit`, a `let-in` and a `gate pulse` open the barrier of their gate
if they are *live*: less than `LAST_TRY_MS` old. The age of a request counts from the earliest of:

- its arrival, or the start of the pause if the node finds it after a pause of the process;
- the time that the request states;
- the first effect of its request id.

`track` admits nobody, and opens nothing.

The response waits until the relay has confirmed or the opening has failed, and says which.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final, NamedTuple, TypeAlias

from parkingd.carpark.lanes.camera_lanes import CameraLanes
from parkingd.carpark.lanes.pulses import FAILED, LIVE_MS, OPENED, SKIPPED, Duty, Pulses
from parkingd.carpark.lanes.relays import Relays
from parkingd.carpark.readings.car_events.idempotency import WARNING_REPEATED
from parkingd.core.events.records import EFFECT_TIME, RequestEffect, effect_dot
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api import reading_warnings as said
from parkingd.protocol.api.commands import AskToEnter, LetIn, PulseGate, RecordExit
from parkingd.protocol.api.effects import Reply
from parkingd.protocol.api.outcomes import Change, Decision, ErrorCode, Exit, Failure, Outcome
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.messages import Passage

Opener: TypeAlias = AskToEnter | RecordExit | PulseGate | LetIn

PENDING: Final = "pending"

_AGAIN: Final = frozenset(
    {said.WARNING_READ_AGAIN, said.WARNING_CORRECTED, said.WARNING_BESIDE_CAMERA}
)


class Reading(NamedTuple):
    """A request at a gate with a barrier."""

    gate: int
    request: bytes
    read_ms: int
    """When the car was read, by the monotonic clock."""
    passage: Passage | None = None


@dataclass(slots=True)
class _Client:
    reading: Reading
    deadline_ms: int
    was_recorded: bool
    """This node had a record of the id when the request arrived."""
    is_decided: bool = False
    """A decision has asked for the opening. Otherwise the response decides."""
    is_retried_here: bool = False
    """This node has forwarded the request twice, and a member has found its id repeated."""


class LaneRequests:
    """The requests at gates with a barrier, from their arrival to their response."""

    def __init__(
        self, shared: NodeContext, relays: Relays, pulses: Pulses, cameras: CameraLanes
    ) -> None:
        self._shared = shared
        self.has_barrier = relays.exists
        self._pulses = pulses
        self._cameras = cameras
        self._loaded = shared.replica.state.context.copy()
        """The events that were on disk at the start."""
        self._clients: dict[int, _Client] = {}
        """The requests without a decision, by handle."""
        self._decided: list[tuple[Reading, tuple[str, ...]]] = []
        """The requests that have just been granted, with their warnings."""
        self.held: list[tuple[Reply, Duty, int]] = []
        """The responses that wait for an opening, with their deadlines; read only."""

    @property
    def is_busy(self) -> bool:
        """Whether `start_openings` or `screen_replies` may have something to do."""
        return bool(self._clients or self._decided or self.held)

    def watch(
        self, handle: int, command: Opener, deadline_ms: int, arrived_ms: int | None, now: Now
    ) -> None:
        """Note a request, if its gate has a barrier. The arguments are those of `Node.submit`."""
        # While the request is queued, the node may learn of a barrier.
        may_learn = isinstance(command, PulseGate | LetIn) or not self._shared.has_lot
        if may_learn or self.has_barrier(command.gate):
            assert command.request is not None
            passage = command.passage if isinstance(command, AskToEnter | RecordExit) else None
            read_ms = self.read_ms(command, arrived_ms, now)
            reading = Reading(command.gate, command.request, read_ms, passage)
            was_recorded = self._record_of(reading, is_known=False) is not None
            self._clients[handle] = _Client(reading, deadline_ms, was_recorded)

    def unwatch(self, handle: int) -> None:
        """Forget a request whose reply does not pass `screen_replies`."""
        self._clients.pop(handle, None)

    def read_ms(self, command: Opener, arrived_ms: int | None, now: Now) -> int:
        """The monotonic time at which the car of a new request was read. A forwarded `enter`
        carries this time, because the receiving node may know of a barrier that this node does
        not."""
        times_ms = [self._pulses.earliest_arrival_ms(now), arrived_ms]
        if isinstance(command, AskToEnter):
            times_ms.append(command.read_ms)
        elif isinstance(command, RecordExit):
            times_ms.append(command.asked_ms)
            if command.time_ms is not None:
                ahead_ms = command.time_ms - self._shared.clock.cluster_time_ms(now)
                times_ms.append(now.mono_ms + ahead_ms)
        if command.request is not None:
            reading = Reading(command.gate, command.request, now.mono_ms)
            times_ms.append(self._first_effect_ms(reading, now, is_known=False))
        return min(ms for ms in times_ms if ms is not None)

    def on_granted(self, reading: Reading, warnings: tuple[str, ...]) -> None:
        """Open the barrier, if the gate has one and the request is less than `LAST_TRY_MS` old."""
        if self._may_open(reading, warnings):
            self._decided.append((reading, warnings))

    def _may_open(self, reading: Reading, warnings: tuple[str, ...]) -> bool:
        return self.has_barrier(reading.gate) and said.NOT_AT_BARRIER.isdisjoint(warnings)

    def on_outcome(self, handle: int, outcome: Outcome, *, is_repeated: bool = False) -> None:
        """Note the decision on a request, whose response may still wait for the disk.
        ``is_repeated``: its id had an effect before, even if the response does not say so."""
        client = self._clients.get(handle)
        if client is not None and (granted := _granted(outcome)) is not None:
            client.is_decided = self._may_open(client.reading, granted.warnings)
            client.is_retried_here = is_repeated and WARNING_REPEATED not in granted.warnings
            repeated = (WARNING_REPEATED,) if is_repeated else ()
            warnings = granted.warnings + repeated
            if WARNING_REPEATED in warnings and self._cameras.has_opened(handle):
                warnings += (said.WARNING_READ_AGAIN,)  # A copy of a second reading.
            self.on_granted(client.reading, warnings)

    def start_openings(self, now: Now) -> None:
        """Start to open the barrier for each request that was granted since the last call. A
        request that is `LAST_TRY_MS` old or older opens nothing. A retry is as old as the first
        effect of its request id."""
        decided, self._decided = self._decided, []
        for reading, warnings in decided:
            read_ms = reading.read_ms
            if WARNING_REPEATED in warnings:
                first_ms = self._first_effect_ms(reading, now, is_known=True)
                read_ms = now.mono_ms - LIVE_MS if first_ms is None else min(read_ms, first_ms)
            is_again = not _AGAIN.isdisjoint(warnings)
            self._pulses.open(reading.gate, reading.request, read_ms, now, is_again=is_again)

    def _first_effect_ms(self, reading: Reading, now: Now, *, is_known: bool) -> int | None:
        """When the request id first took effect, by the monotonic clock; None if it has not. A
        wrong wall clock must not make an old request look new, so:

        - A time in the future counts as equally far in the past.
        - An event from before the machine booted counts as too old to open the barrier, because the
          wall clock may have resumed where it stopped.
        - An event is at least as old as the monotonic clock proves, because a wrong wall clock may
          show the event's time again.
        """
        effect = self._record_of(reading, is_known=is_known)
        if effect is None:
            return None
        shared = self._shared
        at_ms = physical_ms(effect[EFFECT_TIME])
        age_ms = abs(shared.clock.cluster_time_ms(now) - at_ms)
        was_loaded = self._loaded.contains(*effect_dot(effect))
        is_from_last_boot = was_loaded and at_ms <= shared.clock_offsets.recorded_ms
        if is_from_last_boot or self._pulses.has_long_held(effect, now):
            age_ms = max(age_ms, LIVE_MS)
        if (minted_ms := shared.clock_offsets.minted_by_ms(effect_dot(effect), at_ms)) is not None:
            age_ms = max(age_ms, now.mono_ms - minted_ms)
        return now.mono_ms - age_ms

    def _record_of(self, reading: Reading, *, is_known: bool) -> RequestEffect | None:
        """The recorded effect of the reading's request id. ``is_known``: the request is known to be
        a repeat, so the effect may also be stored under the id of its passage."""
        stays = self._shared.replica.state.stays
        effect = stays.request_effect(reading.request)
        if effect is None and is_known and reading.passage is not None:
            effect = stays.request_effect(reading.passage.id)
        return effect

    # --- responses -----------------------------------------------------------------------

    def screen_replies(self, now: Now) -> None:
        """Hold the replies whose barrier has not confirmed yet."""
        outbox = self._shared.outbox
        passed = []
        for reply in outbox.replies:
            client = self._clients.get(reply.handle)
            if not (client and _granted(reply.outcome) and self.has_barrier(client.reading.gate)):
                passed.append(reply)
            else:
                # A member has performed it, it is a late exit, or the barrier is new.
                if not client.is_decided:
                    self.on_outcome(reply.handle, reply.outcome, is_repeated=client.is_retried_here)
                self.start_openings(now)
                duty = self._pulses.known(client.reading.gate, client.reading.request)
                if duty is None:
                    passed.append(_with_result(reply, self._result_without_opening(client, now)))
                else:
                    self.held.append((reply, duty, client.deadline_ms))
            self._clients.pop(reply.handle, None)
        outbox.replies = passed

    def _result_without_opening(self, client: _Client, now: Now) -> str:
        """The response field ``barrier`` for a granted request for which this node has not tried to
        open the barrier.

        It is `PENDING` if this node has retried the request and a member may have opened the
        barrier. That is possible if the request's event was not here before, or if a wrong clock
        may just have stamped that event. Otherwise it is `SKIPPED`.
        """
        effect = self._record_of(client.reading, is_known=True) if client.was_recorded else None
        at_ms = None if effect is None else physical_ms(effect[EFFECT_TIME])
        may_be_new = at_ms is None or self._pulses.is_new_by_any_clock(at_ms, now)
        return PENDING if client.is_retried_here and may_be_new else SKIPPED

    def release(self, now: Now) -> None:
        """Send the replies for which the attempt to open the barrier has ended, or whose client
        cannot wait any longer."""
        held, self.held = self.held, []
        for reply, duty, deadline_ms in held:
            if duty.result is None and now.mono_ms < deadline_ms:
                self.held.append((reply, duty, deadline_ms))
            else:
                self._shared.outbox.replies.append(_with_result(reply, duty.result or PENDING))


def _granted(outcome: Outcome) -> Decision | Exit | Change | None:
    if isinstance(outcome, Decision):
        return outcome if outcome.decision == "admitted" else None
    return outcome if isinstance(outcome, Exit | Change) else None


def _with_result(reply: Reply, result: str) -> Reply:
    outcome = reply.outcome
    if isinstance(outcome, Decision | Exit):
        return reply._replace(outcome=replace(outcome, barrier=result))
    assert isinstance(outcome, Change)
    if result == OPENED:
        return reply
    if result == SKIPPED:
        what = "the request is more than 5 s old, so no pulse was sent for it now"
        return reply._replace(outcome=replace(outcome, what=what))
    reason = "the barrier has not confirmed the pulse" + ("" if result == FAILED else " yet")
    hint = "`parkingd-ctl devices` shows its state"
    return reply._replace(outcome=Failure(ErrorCode.BARRIER_FAILED, reason, hint))
