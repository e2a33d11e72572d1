"""Ends a driver's wait once the relay has confirmed that the barrier is open.

- `gate pulse` stores in its register which wait it is for. The confirmation of that pulse ends it.
- A hold ends the wait at its gate. If a person has set the hold, the denied car is recorded as let
  in by that person, because a camera need not read a standing car again. A timetable records no
  car: nobody has seen that the driver is still there.

Both rules depend only on the replicated state, so they survive the death of the node that took the
command. One node acts at once: the node of the pulse, or the owner of the held gate. The others act
after `TAKEOVER_MS`. The entry's request id follows from the denial, so the car counts once.
"""

from collections.abc import Callable, Iterable
from functools import partial
from hashlib import blake2b
from typing import Final

from parkingd.carpark.api.commands import LetIn
from parkingd.carpark.lanes.lanes import Lanes
from parkingd.carpark.lanes.pulses import HOLD_MS, OPENED
from parkingd.carpark.operator.waiting_drivers import end_wait
from parkingd.carpark.readings.own_entries import follows_own_entry
from parkingd.carpark.readings.recording import Recording
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import OPEN, pulse_key
from parkingd.core.plates.normalization import UNREADABLE
from parkingd.core.time.hybrid import AHEAD_MS_MAX, physical_ms
from parkingd.core.time.ids import REQUEST_ID_BYTES, Now
from parkingd.protocol.api.event_types import DENIED
from parkingd.protocol.consensus.requests import FixedDeadline, RoundRequest
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.context.gate_cars import has_passed
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.values.lines import Occurrence

TAKEOVER_MS: Final = 2_000
"""How long the other nodes wait for the responsible node to end a wait. If halved, all nodes write
the event when that node's disk is slow. If doubled, a car that has driven in waits on the screens
for two more renewals of the hold."""
ATTEMPT_MS: Final = 1_000
"""Timeout of one attempt to reach the etcd quorum. The next check tries again."""


def held_request(denial: bytes) -> bytes:
    """The request id of the entry that a hold records for the denial with this id."""
    return blake2b(denial, digest_size=REQUEST_ID_BYTES, person=b"held").digest()


class OpenedGates:
    """Ends the waits of drivers whose barrier has opened, and records the cars that a hold lets
    in."""

    def __init__(
        self,
        shared: NodeContext,
        lanes: Lanes,
        recording: Recording,
        consensus: Consensus,
        may_mint: Callable[[Now], bool],
        is_owner: Callable[[int], bool],
    ) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._lanes = lanes
        self._recording = recording
        self._consensus = consensus
        self._may_mint = may_mint
        self._is_owner = is_owner

    def housekeep(self, now: Now) -> None:
        """Check every gate whose barrier has opened. Call this once a second."""
        self.check(self._shared.journal.gate_cars().pulsed_ms, now)

    def check(self, gates: Iterable[int], now: Now) -> None:
        """End the wait of each driver at these gates whose barrier has opened."""
        shared = self._shared
        for gate in gates:
            denied_ms = self._pulsed_wait_ms(gate, now)
            line = self._wait_at_hold(gate, now)
            if not (denied_ms or line) or shared.disk.is_failing or not self._may_mint(now):
                continue
            if line is None:
                end_wait(shared, gate, denied_ms, None, now)
            elif shared.is_strong:
                write = partial(self._let_through, gate)
                until = FixedDeadline(now.mono_ms + ATTEMPT_MS)
                self._consensus.submit(RoundRequest(write, lambda _: None, until), now)
            else:
                self._let_through(gate, now)

    def _pulsed_wait_ms(self, gate: int, now: Now) -> int:
        """The time at which a driver began to wait, if a `gate pulse` has opened the barrier for
        that driver. 0 if there is no such driver, or the wait has already ended."""
        shared = self._shared
        event = self._state.metadata.setting_event(pulse_key(gate))
        if event is None or not isinstance(pulse := event.body, Setting) or not pulse.request:
            return 0
        duty = self._lanes.pulses.known(gate, pulse.request)
        text = pulse.value if isinstance(pulse.value, str) else ""
        if duty is None or duty.result != OPENED or not text.isdecimal():
            return 0
        if event.origin != shared.replica_id and now.mono_ms - duty.known_ms < TAKEOVER_MS:
            return 0
        denied_ms, now_ms = int(text), shared.clock.cluster_time_ms(now)
        is_ended = shared.journal.gate_cars().is_dismissed(gate, denied_ms, now_ms)
        return 0 if is_ended or denied_ms > now_ms + AHEAD_MS_MAX else denied_ms

    def _wait_at_hold(self, gate: int, now: Now) -> Occurrence | None:
        """The denial of the driver who waits at this gate, if its barrier is now held open."""
        shared, cars = self._shared, self._shared.journal.gate_cars()
        now_ms = shared.clock.cluster_time_ms(now)
        line = cars.waiting(gate, now_ms)
        if line is None or line.type != DENIED or shared.gate_mode(gate, now) != OPEN:
            return None
        if line.at_ms > now_ms:
            return None  # Its entry would precede the denial.
        hold = self._state.metadata.mode_event(gate, shared.site_time(now))
        since_ms = max(line.at_ms, physical_ms(hold.time) if hold else now_ms - HOLD_MS)
        if not self._is_owner(gate):
            since_ms += TAKEOVER_MS
        return line if cars.has_pulse_since(gate, since_ms, now_ms) else None

    def _let_through(self, gate: int, now: Now) -> None:
        shared = self._shared
        shared.replies.when_decided(lambda: None)
        if (line := self._wait_at_hold(gate, now)) is None:
            return
        hold = self._state.metadata.mode_event(gate, shared.site_time(now))
        if hold is not None and isinstance(hold.body, Setting) and self._is_outside(line, now):
            request = held_request(line.request or str(line.at_ms).encode())
            entry = LetIn(line.plate or UNREADABLE, gate, request, by=hold.body.by)
            shared.replies.when_decided(partial(self._lanes.cameras.on_let_in, entry, now))
            self._recording.perform(entry, now)
        end_wait(shared, gate, line.at_ms, None, now)

    def _is_outside(self, denial: Occurrence, now: Now) -> bool:
        """Whether the denied car is still outside. It may have come in at another gate, or with its
        holder's tag."""
        state, cars = self._state, self._shared.journal.gate_cars()
        plate, now_ms = denial.plate, self._shared.clock.cluster_time_ms(now)
        return plate is None or not (
            has_passed(state, plate, plate, denial.at_ms, now_ms)
            or follows_own_entry(state, cars, denial.gate or 0, plate, plate, now_ms)
        )
