"""Store-and-forward of exits while etcd has no quorum: the car leaves, and is recorded later.

An exit barrier opens whatever the state of etcd. So the node stores the exit on disk, with the time
at which it happened, and records it as soon as a quorum responds. Such an exit ends no stay that
began after it: a car that has come back meanwhile stays inside.

A machine that boots without a network may have a wrong wall clock. So until the next reboot, the
time of the exit is derived from the monotonic clock, and the node briefly waits for a member to
confirm its wall clock.
"""

from collections.abc import Iterable, Iterator
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.carpark.api.commands import RecordExit
from parkingd.carpark.api.outcomes import Exit
from parkingd.carpark.readings.car_events.plate_keys import key_of, names_a_car
from parkingd.carpark.readings.recording import Recording, backdating_ms
from parkingd.core.events.kinds import Event
from parkingd.core.events.kinds import Exit as ExitEvent
from parkingd.core.lot.agreed_log import AGREED
from parkingd.core.plates.normalization import unreadable_key
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import REQUEST_ID_BYTES, Now
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.consensus.requests import FixedDeadline, RoundRequest
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.meta_rows import framed, unframed
from parkingd.protocol.replica.saved_cells import Urgency
from parkingd.protocol.values.limits import GATES_MAX
from parkingd.protocol.wire.codec import pack_event, unpack_event_untrusted

META_EXIT_QUEUE: Final = "late_exits"

MATCHED_LATER: Final = "later"
"""The value of ``matched`` for a queued exit. Whether it matches a stay is not known until it is
recorded."""
WARNING_LATER: Final = "recorded_later"

EXITS_MAX: Final = 10_000
"""Capacity of the queue: the exits of a busy day. Further exits are refused."""
ATTEMPT_MS: Final = 60_000
"""Timeout of one attempt to record an exit. The attempt is then retried."""
CLOCK_WAIT_MS: Final = 10_000
"""How long exits wait for a member to confirm the time, once a quorum responds. If halved, the
members may not have reconnected yet. If doubled, the spaces of these cars stay taken for longer."""


class QueuedExit(NamedTuple):
    """An exit that waits for a quorum."""

    key: str
    """The normal form of the plate."""
    raw: str | None
    """The plate as the client gave it."""
    gate: int
    request: bytes | None
    left_ms: int
    """When the car left, as a wall time."""
    left_mono_ms: int | None = None
    """When the car left, by the monotonic clock; None if the client supplied the time."""
    boot: bytes | None = None
    """Identifies the boot of the machine during which ``left_mono_ms`` is valid."""

    def pack(self) -> bytes:
        """The form on disk: an exit event, whose fields ``since`` and ``causes`` carry the
        monotonic time and the boot."""
        causes = () if self.boot is None else (self.boot,)
        body = ExitEvent(
            self.key, self.gate, self.request, causes=causes, since=self.left_mono_ms, raw=self.raw
        )
        return pack_event(Event(AGREED, 1, from_ms(self.left_ms), body))

    @classmethod
    def unpack(cls, packed: bytes) -> QueuedExit:
        """The inverse of `pack`. Raises WireError."""
        event = unpack_event_untrusted(AGREED, 1, packed)
        body = event.body
        assert isinstance(body, ExitEvent)
        return cls(
            key=body.plate,
            raw=body.raw,
            gate=body.gate,
            request=body.request,
            left_ms=physical_ms(event.time),
            left_mono_ms=body.since,
            boot=body.causes[0] if body.causes else None,
        )


class ExitQueue:
    """The durable queue of exits that one node has yet to record."""

    def __init__(self, shared: NodeContext, consensus: Consensus, recording: Recording) -> None:
        self._shared = shared
        self._consensus = consensus
        self._recording = recording
        self._queued: dict[bytes, bytes] = {}
        """Request id -> the `QueuedExit`. It is kept packed, because each change saves them all."""
        self._cell = shared.replica.cells.register(META_EXIT_QUEUE, Urgency.DELAYS_REPLIES)
        for packed in unframed(self._cell.value):
            self._queued[QueuedExit.unpack(packed).request or b""] = packed
        self._submitted: set[bytes] = set()
        boot = shared.settings.boot or str(shared.incarnation)
        self._boot = blake2b(boot.encode(), digest_size=REQUEST_ID_BYTES).digest()
        self._recordable_ms: int | None = None
        """Since when a quorum has been available for the queued exits, in monotonic
        milliseconds."""

    @property
    def count(self) -> int:
        """The number of queued exits."""
        return len(self._queued)

    def enqueue(self, command: RecordExit, now: Now) -> Exit | None:
        """Queue an exit that the quorum has not confirmed. Returns its response, or None if the
        queue is full."""
        request = command.request
        assert request is not None
        plate = key_of(self._shared.replica.state, command.plate)
        stays = self._shared.replica.state.stays
        is_unread = plate is None or not names_a_car(stays, plate, request, is_entry=False)
        if (passage := command.passage) is not None and not stays.request_effect(passage.id):
            request = passage.id  # A later message replaces the queued one, unless it is worse.
            if is_unread and request in self._queued:
                return self._response(unreadable_key(request), command)
        if plate is None or is_unread:
            plate = unreadable_key(request)
        if len(self._queued) >= EXITS_MAX:
            return None
        late_ms = backdating_ms(self._shared, command, now)
        at_ms = command.time_ms or self._shared.event_time_ms(now) - late_ms
        gate = command.gate if command.gate <= GATES_MAX else 0
        queued = QueuedExit(plate, command.plate, gate, request, at_ms)
        if command.time_ms is None:
            queued = queued._replace(left_mono_ms=max(0, now.mono_ms - late_ms), boot=self._boot)
        self._queued[request] = queued.pack()
        self._save()
        return self._response(plate, command)

    def _response(self, plate: str, command: RecordExit) -> Exit:
        dot = (self._shared.replica_id, 0)
        return Exit(plate, command.gate, MATCHED_LATER, None, dot, (WARNING_LATER,))

    def as_events(self, now: Now) -> Iterator[Event]:
        """Convert the queued exits to events with their present times, for the handover of a node
        that must exit."""
        for queued in map(QueuedExit.unpack, self._queued.values()):
            body = ExitEvent(queued.key, queued.gate, queued.request, raw=queued.raw)
            yield Event(AGREED, 1, from_ms(self._left_ms(queued, now)), body)

    def adopt(self, events: Iterable[Event], now: Now) -> bool:
        """Queue the exits among the events of a handover. Returns False if the queue is full."""
        for event in events:
            body = event.body
            if isinstance(body, ExitEvent) and body.request is not None:
                plate = body.raw or body.plate
                left_ms = physical_ms(event.time)
                if self.enqueue(RecordExit(plate, body.gate, body.request, left_ms), now) is None:
                    return False
        return True

    def tick(self, now: Now) -> None:
        """Submit the queued exits as soon as there is a quorum."""
        shared = self._shared
        if not self._queued or self._consensus.refusal() is not None or not shared.has_lot:
            self._recordable_ms = None
            return
        if self._recordable_ms is None:
            self._recordable_ms = now.mono_ms
        is_unconfirmed = shared.address_book.cell.value and not shared.clock.was_agreed
        if is_unconfirmed and now.mono_ms - self._recordable_ms < CLOCK_WAIT_MS:
            return
        for request, packed in self._queued.items():
            if request not in self._submitted:
                self._submitted.add(request)
                self._record(request, QueuedExit.unpack(packed), now)

    def _record(self, request: bytes, queued: QueuedExit, now: Now) -> None:
        def decide(now: Now) -> None:
            left_ms = self._left_ms(queued, now)
            plate = queued.raw or queued.key
            self._recording.perform(RecordExit(plate, queued.gate, request, left_ms), now)
            self._shared.replies.when_decided(done)

        def done() -> None:
            self._submitted.discard(request)
            del self._queued[request]
            self._save()

        def retry_later(_: Failure) -> None:
            self._submitted.discard(request)

        self._consensus.submit(
            RoundRequest(decide, retry_later, FixedDeadline(now.mono_ms + ATTEMPT_MS)), now
        )

    def _left_ms(self, queued: QueuedExit, now: Now) -> int:
        """When the car left, according to the current cluster time."""
        now_ms = self._shared.event_time_ms(now)
        if queued.left_mono_ms is not None and queued.boot == self._boot:
            left_ms = max(0, now_ms - (now.mono_ms - queued.left_mono_ms))
            if abs(left_ms - queued.left_ms) > self._shared.settings.clock_spread_ms_max:
                return left_ms
        return min(queued.left_ms, now_ms)

    def _save(self) -> None:
        self._cell.set(framed(self._queued.values()))
