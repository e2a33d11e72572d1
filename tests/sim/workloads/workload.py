"""The workload (cars, cloned plates, careless operators, imports) and its ground truth.

A car enters at any node's gate, either by request (see `arrivals`) or merely tracked. It stays,
leaves at any node's gate, and may return. Its gate events are at least `GAP_MS` apart. A client
sends one request id per gate event and, if it gets no reply, retries at the same or another node.
The outcome of every gate event is kept, so that `final` can check the healed cluster against it.

Messy plates receive arbitrary commands, and are checked against the reference function only.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING

from parkingd.carpark.api import outcomes
from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    Correct,
    CorrectToExit,
    ImportRows,
    ReadLot,
    ReadVehicles,
    RecordExit,
    Remove,
    SetGates,
    SetRule,
    Track,
    Where,
)
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.readings.imports import WARNING_TOO_OLD
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.effects import Reply
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from tests.sim.engine.clock import EPOCH_MS
from tests.sim.options import GAP_MS
from tests.sim.promises.admissions import Acknowledged
from tests.sim.promises.excuses import Excuse
from tests.sim.promises.relays import LaneTraffic
from tests.sim.safety.barriers import Barriers
from tests.sim.workloads.access import AccessChanges
from tests.sim.workloads.arrivals import Arrival
from tests.sim.workloads.cameras import Cameras
from tests.sim.workloads.device_settings import DeviceSettings
from tests.sim.workloads.erasures import Erasures
from tests.sim.workloads.hand_counts import HandCounts
from tests.sim.workloads.listings import Listings
from tests.sim.workloads.lists import Lists
from tests.sim.workloads.misreadings import Misreadings
from tests.sim.workloads.old_stays import OldStays
from tests.sim.workloads.passages import Passages
from tests.sim.workloads.permits import Permits
from tests.sim.workloads.timetables import Timetables

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine

ATTEMPTS_MAX = 3
LATE_REQUEST_ATTEMPTS_MAX = 10
"""The attempts of a client that keeps retrying until it finds a node that is not paused."""
IMPORT_ROWS = 12
RUSH_EVERY_MS = 8_000
READY_MS = 4_000
"""Nodes that start together have founded their lot and claimed its gates by then."""
PARKS = 0.12
"""Fraction of the passages after which a car does not move again. The next passage would repair a
wrong record, and so hide it from the final check."""


@dataclass(slots=True)
class GateEvent:
    """One entry or exit of a car, and its acknowledgements."""

    entering: bool
    request: bytes
    time_ms: int
    recorded: bool = True
    """False: the event happened but was reported to no node."""
    happened: bool = True
    """False: the car requested entry but no barrier opened. A record may still exist."""
    is_denied: bool = False
    """The driver has left because the response was a denial."""
    acknowledged: list[Acknowledged] = field(default_factory=list)
    again: bytes | None = None
    """The request id of a second reading. A node restarted between the readings may record it."""


@dataclass(slots=True)
class Car:
    """A plate and its gate events, in order."""

    plate: str
    events: list[GateEvent] = field(default_factory=list)
    rests_since_ms: float = math.inf
    """From this time on the car passes no gate."""


@dataclass(slots=True)
class Imported:
    """One accepted row."""

    plate: str
    request: bytes
    machine: int
    disk_generation: int
    excuse: Excuse | None


class ClientCall:
    """One client request, including its retries."""

    def __init__(
        self,
        workload: Workload,
        command: Command,
        *,
        on_done: Callable[[ClientCall], None],
        home: Machine | None = None,
    ) -> None:
        self.workload = workload
        self.command = command
        self.on_done = on_done
        self.home = home
        self.first_ms = workload.cluster.time_ms
        self.is_http = workload.cluster.options.late_requests and workload.rng.random() < 0.5
        workload.open_calls += 1
        self.attempts = 0
        self.done = False
        self.acknowledged: list[Acknowledged] = []
        self.outcome: Outcome | None = None
        self.by: Machine | None = None

    def attempt(self) -> None:
        """Send the request to a running node. Finding none also counts as an attempt."""
        if self.done:
            return
        workload = self.workload
        cluster = workload.cluster
        if self.attempts == (
            LATE_REQUEST_ATTEMPTS_MAX if cluster.options.late_requests else ATTEMPTS_MAX
        ):
            self.finish()
            return
        self.attempts += 1
        if isinstance(self.command, Track | AskToEnter):
            workload.readings.append((self.command.gate, self.command.plate, cluster.time_ms))
        machine = self.home
        if machine is None or self.attempts > 1:
            machine = workload.pick()
        wait_ms = cluster.options.client_wait_ms
        number = self.attempts
        cluster.at(cluster.time_ms + wait_ms + 1, self._time_out, number)
        if machine is not None:
            answered = partial(self.answered, number)
            cluster.submit(
                machine, self.command, wait_ms, answered, self.first_ms, is_http=self.is_http
            )
            if cluster.time_ms == self.first_ms:
                workload.send_to_others(machine, self.command)

    def answered(self, number: int, machine: Machine, reply: Reply) -> None:
        """Handle the reply to this attempt. The dots that it names count as acknowledged even if it
        is late, but a late failure or denial does not end the next attempt."""
        outcome = reply.outcome
        if isinstance(outcome, outcomes.Entry | outcomes.Exit):
            admissions = self.workload.cluster.checkers.admissions
            self.acknowledged.append(admissions.acknowledgement(machine, outcome.dot))
        if isinstance(outcome, outcomes.Decision) and outcome.request is not None:
            acknowledged_entries = self.workload.cluster.checkers.acknowledged_entries
            self.acknowledged.extend(acknowledged_entries.get(outcome.request, ()))
        is_denial = isinstance(outcome, outcomes.Decision) and outcome.decision == "denied"
        if self.done or not reply.last or (is_denial and number != self.attempts):
            return
        self.outcome, self.by = outcome, machine
        failed = _failed(outcome)
        if failed is not None:
            self.workload.failures[failed] = self.workload.failures.get(failed, 0) + 1
            if failed in RETRIED:
                cluster = self.workload.cluster
                delay_ms = self.workload.rng.randrange(50, 400)
                cluster.at(cluster.time_ms + delay_ms, self._retry, number)
                return
        self.finish()

    def _retry(self, number: int) -> None:
        if number == self.attempts:
            self.attempt()

    def _time_out(self, number: int) -> None:
        if not self.done and number == self.attempts:
            self.workload.late += 1
            self.attempt()

    def finish(self) -> None:
        """Stop retrying and report the outcome."""
        if not self.done:
            self.done = True
            self.workload.open_calls -= 1
            self.on_done(self)


RETRIED = frozenset(
    {
        ErrorCode.NOT_READY,
        ErrorCode.STORAGE_FAILED,
        ErrorCode.TIMED_OUT,
        ErrorCode.OVERLOADED,
        ErrorCode.DRAINING,
        "no_owner",
    }
)


def _failed(outcome: Outcome) -> str | None:
    """The reason why the request failed; None if it did not."""
    if isinstance(outcome, Failure):
        return outcome.code
    if isinstance(outcome, outcomes.Decision) and outcome.reason in RETRIED:
        return outcome.reason
    return None


class Workload:
    """All clients of the cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.rng = cluster.streams.stream("workload")
        self.cars = [Car(f"CAR{number}") for number in range(cluster.options.cars)]
        self.twins = [Car(f"TWIN{number}") for number in range(cluster.options.twins)]
        self.messy = [f"MESSY{number}" for number in range(cluster.options.messy)]
        self.imported: list[Imported] = []
        self.driven_off_ms: dict[bytes, int] = {}
        """The id of an `enter` whose driver has given up -> when that was."""
        self.readings: list[tuple[int, str, int]] = []
        """(gate, plate, time) of each attempt to record an entry."""
        self.barriers = Barriers(cluster)
        self.misreadings = Misreadings(self)
        self.passages = Passages(self)
        self.hand_counts = HandCounts(self)
        self.lists = Lists(self)
        self.erasures = Erasures(self)
        self.cameras = Cameras(self)
        self.device_settings = DeviceSettings(self)
        self.access = AccessChanges(self)
        self.listings = Listings(self)
        self.permits = Permits(self)
        self.timetables = Timetables(self)
        self.failures: dict[str, int] = {}
        self.denials: dict[str, int] = {}
        """Counts of denied entry requests, by reason."""
        self.late = 0
        self.asked = 0
        self.open_calls = 0

    def begin(self) -> None:
        """Schedule the first action of every client."""
        rng, at, options = self.rng, self.cluster.at, self.cluster.options
        first_ms = 500 if options.is_storm else READY_MS
        for car in self.cars:
            at(self._rush_ms(rng.randrange(first_ms, options.busy_ms // 2)), self.enter, car)
        for twin in self.twins:
            at(rng.randrange(5_000, options.busy_ms), self._twins_enter, twin)
        if self.messy:
            at(rng.randrange(first_ms, 8_000), self._send_messy_command)
        for number in range(options.imports):
            at(rng.randrange(3_000, options.busy_ms), self._import, number)
        at(5_000, self._read)
        self.misreadings.begin(options.typed_every_ms)
        self.lists.begin(options.lists_every_ms)
        OldStays(self).begin(options.old_stays_every_ms)
        self.erasures.begin(options.forget_every_ms)
        self.passages.begin(options.passage_every_ms)
        self.cameras.begin(options.camera_every_ms)
        LaneTraffic(self).begin(options.lane_car_every_ms)
        self.device_settings.begin(options.devices_every_ms)
        self.access.begin(options.access_every_ms)
        self.hand_counts.begin(options.count_every_ms)
        self.listings.begin(options.list_every_ms)
        self.permits.begin(options.permit_every_ms)
        self.timetables.begin(options.timetable_every_ms)
        if options.set_gates_every_ms:
            at(rng.randrange(READY_MS, options.set_gates_every_ms), self._set_gates)
        if options.share:
            at(3_000, self.ask, SetRule("apart", "share", self._request()), _ignore)

    @property
    def is_over(self) -> bool:
        """Whether it is too late to start new requests."""
        return self.cluster.time_ms > self.cluster.options.busy_ms

    def pick(self) -> Machine | None:
        """A random running node; None if no node runs."""
        machine = self.rng.choice(self.cluster.machines)
        if machine.node is None:
            running = self.cluster.running()
            machine = self.rng.choice(running) if running else machine
        return machine if machine.node is not None else None

    def ask(
        self, command: Command, on_done: Callable[[ClientCall], None], home: Machine | None = None
    ) -> None:
        """Send a client request, with retries."""
        self.asked += 1
        call = ClientCall(self, command, on_done=on_done, home=home or self.pick())
        call.attempt()

    def _request(self) -> bytes:
        return self.rng.randbytes(16)

    def gate(self) -> int:
        """A random gate among those that the lot began with."""
        return self.rng.randrange(1, self.cluster.options.gates + 1)

    def drivers_delay_ms(self) -> int:
        """A random delay between the reply and the car's arrival at the barrier."""
        return self.rng.choice((0, 5, 20, 300, 4_000))

    def _pause_ms(self, mean_ms: int) -> int:
        return int(self.rng.expovariate(1 / mean_ms))

    # --- cars ------------------------------------------------------------------------------------

    def gate_event(self, car: Car, *, entering: bool) -> GateEvent:
        """Record a gate event of this car at the current time."""
        event = GateEvent(entering, self._request(), self.cluster.time_ms)
        car.events.append(event)
        return event

    def _rush_ms(self, at_ms: int) -> int:
        """In a rush, round the arrival time up so that cars arrive in bursts."""
        if not self.cluster.options.rush:
            return at_ms
        return at_ms - at_ms % RUSH_EVERY_MS + RUSH_EVERY_MS + self.rng.randrange(0, 30)

    def enter(self, car: Car) -> None:
        """The car arrives, and either requests entry or is only tracked."""
        if self.is_over:
            return
        event = self.gate_event(car, entering=True)
        if self.cluster.time_ms < self.cluster.cameras_buffer_until_ms:
            self._buffer(Track(car.plate, self.gate(), event.request), event)
            self.schedule_next(car, self.leave)
            return
        if self.rng.random() < self.cluster.options.request_fraction:
            event.happened = False
            Arrival(self, car, event).ask()
            return
        if self.misreadings.is_misread():
            self.misreadings.enter(car, event)
            return
        self.ask(Track(car.plate, self.gate(), event.request), self.then(car, event, self.leave))

    def leave(self, car: Car) -> None:
        """The car leaves."""
        if self.is_over:
            return
        event = self.gate_event(car, entering=False)
        if self.rng.random() < self.cluster.options.missed_exit:
            event.recorded = False
            self.schedule_next(car, self.enter)
            return
        command = RecordExit(car.plate, self.gate(), event.request)
        if self.cluster.time_ms < self.cluster.cameras_buffer_until_ms:
            self._buffer(command, event)
            self.schedule_next(car, self.enter)
            return
        self.ask(command, self.then(car, event, self.enter))

    def _buffer(self, reading: Track | RecordExit, event: GateEvent) -> None:
        """Deliver a reading after the power cut, with its time or with its age. The car does not
        wait for that. A node whose clock is slow refuses the time, so the camera keeps trying."""
        cluster = self.cluster
        if self.rng.random() < 1 / 2:
            reading = replace(reading, time_ms=EPOCH_MS + event.time_ms)

        def send() -> None:
            cluster.boot_clocks.dated(reading.plate)
            call = ClientCall(self, reading, on_done=done)
            call.first_ms, call.is_http = event.time_ms, False
            call.attempt()

        def done(call: ClientCall) -> None:
            event.acknowledged = call.acknowledged
            if not call.acknowledged and not self.is_over:
                cluster.at(cluster.time_ms + 2_000, send)

        cluster.at(cluster.cameras_buffer_until_ms + self.rng.randrange(10_000), send)

    def send_to_others(self, machine: Machine, command: Command) -> None:
        """Send a reading to the other nodes too, if the cameras do so, and ignore their replies."""
        cluster = self.cluster
        is_reading = isinstance(command, Track | RecordExit | AskToEnter) and command.request
        if cluster.options.to_all_nodes and is_reading:
            for other in cluster.running():
                if other is not machine:
                    cluster.submit(other, command, 1_000, lambda *_: None)

    def then(
        self, car: Car, event: GateEvent, following: Callable[[Car], None]
    ) -> Callable[[ClientCall], None]:
        """The callback that schedules the car's next event when this request ends."""

        def done(call: ClientCall) -> None:
            event.acknowledged = call.acknowledged
            last_read_ms = self.cluster.time_ms + self._read_again(call, event)
            self.cluster.at(last_read_ms, self.schedule_next, car, following)

        return done

    def _read_again(self, call: ClientCall, event: GateEvent) -> int:
        """Sometimes submit a second reading of the car at the same node, and ignore the reply.
        Returns how long the car stays at the camera."""
        command, machine, cluster = call.command, call.by, self.cluster
        if machine is None or not isinstance(command, Track | RecordExit):
            return 0
        if not cluster.options.read_again or self.rng.random() >= cluster.options.read_again:
            return 0
        again = replace(command, request=self._request())
        event.again = again.request

        def read() -> None:
            if machine.node is not None:
                cluster.submit(machine, again, 1_000, lambda *_: None)
                self.send_to_others(machine, again)

        delay_ms = self.rng.randrange(10, 3_000)
        cluster.at(cluster.time_ms + delay_ms, read)
        return delay_ms

    def schedule_next(self, car: Car, following: Callable[[Car], None]) -> None:
        """Schedule the car's next gate event."""
        if self.rng.random() < PARKS:
            car.rests_since_ms = self.cluster.time_ms
            return
        at_ms = self.cluster.time_ms + GAP_MS + self._pause_ms(self.cluster.options.stay_mean_ms)
        if following == self.enter:
            at_ms = self._rush_ms(at_ms)
        self.cluster.at(at_ms, following, car)

    # --- cloned plates ---------------------------------------------------------------------------

    def _twins_enter(self, twin: Car) -> None:
        """Two cars with one plate at two gates, at nearly the same time."""
        running = self.cluster.running()
        if len(running) < 2 or self.cluster.options.gates < 2:
            return
        homes = self.rng.sample(running, 2)
        gates = self.cluster.options.gates
        first = self.gate()  # At the same gate they would count as one car read twice.
        for home, gate in zip(homes, (first, first % gates + 1), strict=True):
            event = GateEvent(True, self._request(), self.cluster.time_ms)
            twin.events.append(event)
            command = Track(twin.plate, gate, event.request)

            def done(call: ClientCall, event: GateEvent = event) -> None:
                event.acknowledged = call.acknowledged

            delay_ms = self.rng.randrange(0, 1_000)
            self.cluster.at(self.cluster.time_ms + delay_ms, self.ask, command, done, home)

    # --- careless operators ----------------------------------------------------------------------

    def _set_gates(self) -> None:
        cluster = self.cluster
        if not self.is_over:
            wanted = max(1, cluster.options.gates + self.rng.randrange(-2, 4))
            self.ask(SetGates(wanted, self._request()), _ignore)
            pause_ms = 1 + self._pause_ms(cluster.options.set_gates_every_ms)
            cluster.at(cluster.time_ms + pause_ms, self._set_gates)

    def _send_messy_command(self) -> None:
        if self.is_over:
            return
        rng = self.rng
        plate = rng.choice(self.messy)
        request = self._request()
        plate = _spelled(plate, request)
        command: Command
        kind = rng.choices(("track", "exit", "correct", "remove"), (5, 3, 2, 1))[0]
        if kind == "track":
            command = Track(plate, self.gate(), request if rng.random() < 0.9 else None)
        elif kind == "exit":
            command = RecordExit(plate, self.gate(), request if rng.random() < 0.9 else None)
        elif kind == "correct":
            command = Correct(plate, rng.choice(self.messy), request)
        else:
            command = Remove(plate, None, request)
        if self.cluster.options.turned and kind != "track" and request[2] % 2:
            command = CorrectToExit(plate, request)
        self.ask(command, _ignore)
        if rng.random() < 0.3:
            delay_ms = rng.randrange(0, 1_500)
            self.cluster.at(self.cluster.time_ms + delay_ms, self.ask, command, _ignore)
        pause_ms = 1 + self._pause_ms(self.cluster.options.messy_every_ms)
        self.cluster.at(self.cluster.time_ms + pause_ms, self._send_messy_command)

    # --- imports and reads -----------------------------------------------------------------------

    def _import(self, number: int) -> None:
        rows = tuple(
            ImportRow(
                line=line + 1,
                plate=f"IMP{number}X{line}",
                gate=self.gate(),
                since_ms=EPOCH_MS - 3_600_000,
                request=self._request(),
            )
            for line in range(IMPORT_ROWS)
        )

        def done(call: ClientCall) -> None:
            outcome = call.outcome
            if not isinstance(outcome, outcomes.ImportResult) or call.by is None:
                return
            # A node whose clock is years ahead reports that it skipped these rows.
            is_skipped = self.cluster.boot_clocks.were_wrong and WARNING_TOO_OLD in outcome.warnings
            excuse = Excuse.WRONG_CLOCK if is_skipped else None
            refused = {failure.line for failure in outcome.failed}
            for row in rows:
                if row.line not in refused:
                    by = call.by
                    self.imported.append(
                        Imported(row.plate, row.request, by.index, by.disk_generation, excuse)
                    )

        self.ask(ImportRows(rows), done)

    def _read(self) -> None:
        if self.is_over:
            return
        command = self.rng.choice(
            (ReadLot(), ReadVehicles(), Where(self.rng.choice(self.cars).plate))
        )
        self.ask(command, _ignore)
        self.cluster.at(self.cluster.time_ms + self.rng.randrange(1_000, 6_000), self._read)


def _spelled(plate: str, request: bytes) -> str:
    """A variant spelling of the plate, as people or cameras produce. Occasionally it is invalid."""
    match request[0] % 8:
        case 0:
            return plate.replace("ME", "\u041c\u0415")  # In Cyrillic letters.
        case 1 | 2:
            return f"{plate}{REGION_MARK}{'CA' if request[1] % 2 else 'NV'}"
        case 3 if request[1] % 4 == 0:
            return "???"
        case _:
            return plate


def _ignore(_: ClientCall) -> None:
    """Ignore the reply."""
