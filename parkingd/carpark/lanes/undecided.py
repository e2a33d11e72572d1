"""Gives an outcome to the readings at a barrier whose decision comes too late, or never.

An opening begins only after the decision, and only while its reading is live. So a stalled disk, a
slow owner or a broken link would leave the driver without a pulse and without a failure. The node
that has the client therefore expects an outcome for each live reading. If it knows of none after
`DUE_MS`, the opening has failed, whether or not the client still waits for the response.

The node tells its members once (`Undecided`), so that every office shows the driver. Each node
first checks what it knows of the gate, because a copy of the reading may have succeeded elsewhere.
"""

from dataclasses import dataclass
from typing import Final

from parkingd.carpark.lanes.outcomes import Outcomes
from parkingd.carpark.lanes.pulses import LIVE_MS, REMEMBERED_MAX, REMEMBERED_MS, TURN_MS, Pulses
from parkingd.carpark.lanes.relays import Relays
from parkingd.core.time.ids import Now
from parkingd.protocol.api.event_types import DENIED
from parkingd.protocol.context.gate_cars import SAME_VISIT_MS
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.wire.messages import Sender, Undecided

DUE_MS: Final = LIVE_MS + TURN_MS
"""The time after a reading at which it must have an outcome. A request with the default timeout has
had its denial `no_owner` by then."""


@dataclass(slots=True, eq=False)
class Expected:
    """A live reading that must get an outcome."""

    gate: int
    request: bytes
    read_ms: int
    """When the car was read, by the monotonic clock."""
    plate: str
    """The key of what was read; empty for a `gate pulse`."""
    is_entry: bool


class UndecidedReadings:
    """The readings of this node's clients that have no outcome yet."""

    def __init__(
        self, shared: NodeContext, relays: Relays, pulses: Pulses, outcomes: Outcomes
    ) -> None:
        self._shared = shared
        self._relays = relays
        self._pulses = pulses
        self._outcomes = outcomes
        self.expected: dict[tuple[int, bytes], Expected] = {}
        """The readings by gate and request id; read only."""
        self._failed_ms: dict[tuple[int, bytes], int] = {}
        """When the recent readings have failed, the oldest first."""

    def expect(self, reading: Expected) -> None:
        """Expect an outcome for this reading. A retry shares the outcome of its first attempt."""
        if len(self.expected) < REMEMBERED_MAX:
            self.expected.setdefault((reading.gate, reading.request), reading)

    def settle(self, gate: int, request: bytes) -> None:
        """Note that this reading has an outcome."""
        self.expected.pop((gate, request), None)

    def has_failed(self, gate: int, request: bytes) -> bool:
        """Whether the opening for this request has lately failed for lack of a decision."""
        return (gate, request) in self._failed_ms

    def give_up(self, reading: Expected, now: Now) -> None:
        """Fail the opening for this reading, unless it has got another outcome."""
        gate, request = reading.gate, reading.request
        self.settle(gate, request)
        age_ms = now.mono_ms - reading.read_ms
        message = Undecided(gate, request, now.wall_ms, age_ms, reading.plate, reading.is_entry)
        if self._fail(message, age_ms, now):
            self._relays.send_to_peers(message)

    def receive(self, sender: Sender, message: Undecided, now: Now) -> None:
        """Handle a member's message that one of its readings has got no decision in time."""
        age_ms = message.age_ms + self._shared.transit_ms(sender, message.wall_ms, now)
        if age_ms < REMEMBERED_MS and not self.has_failed(message.gate, message.request):
            self._fail(message, age_ms, now)

    def advance(self, now: Now) -> None:
        """Give up the readings that are due."""
        for reading in [it for it in self.expected.values() if now.mono_ms >= self._due_ms(it)]:
            self.give_up(reading, now)

    def next_deadline(self) -> int | None:
        """When `advance` has something to do, in monotonic milliseconds."""
        return min(map(self._due_ms, self.expected.values()), default=None)

    def forget(self, now: Now) -> None:
        """Forget the failures that are too old for any retry."""
        if self._failed_ms:
            recent = list(self._failed_ms.items())[-REMEMBERED_MAX:]
            self._failed_ms = {key: ms for key, ms in recent if now.mono_ms - ms < REMEMBERED_MS}

    def _due_ms(self, reading: Expected) -> int:
        return max(reading.read_ms + DUE_MS, self._pulses.awake_ms)

    def _fail(self, reading: Undecided, age_ms: int, now: Now) -> bool:
        """Record the failed opening. Returns False if the car needs none, or already has one."""
        gate = reading.gate
        if not self._relays.exists(gate) or self._pulses.known(gate, reading.request):
            return False
        cars = self._shared.journal.gate_cars()
        now_ms = self._shared.clock.cluster_time_ms(now)
        read_ms = now_ms - age_ms
        if cars.has_pulse_since(gate, read_ms, now_ms):
            return False
        line = cars.waiting(gate, now_ms)
        if line is not None and line.request != reading.request and line.plate != reading.plate:
            line = None  # Another driver was waiting.
        if line is not None and line.type == DENIED:
            return False
        self._failed_ms[gate, reading.request] = now.mono_ms
        if line is not None and read_ms - line.at_ms < SAME_VISIT_MS:
            return False  # An earlier reading of this car has failed.
        self._outcomes.note_undecided(reading, age_ms, now)
        return True
