"""The plan of a day: who comes when, what the cameras read, and which part fails.

Times are seconds since the day began. The plan does not depend on the product: a driver has the
lane for a planned time, with or without a pulse, so every version meets the same day. That time is
longer for a driver who has a reason to wait. Only a driver who has had no pulse presents a tag, or
tries again, with the same reading.

A driver has a reason to wait during an outage, and at an entrance also as a stranger, after a
misreading or on a second visit. Misreadings have the errors of the simulated cameras, and strangers
come from the holders' district.

The street entrance has the drivers who are hard to report: those who never try again, those with
unreadable plates, and those between whose tries the camera reads cars on the street. The owner
dismisses each of its drivers who leaves without a pulse.

The timers of the alarm run in real time, so a `Schedule` has only the eventful stretches of a day.
"""

from collections import deque
from collections.abc import Iterator, Mapping
from enum import Enum, auto
from itertools import islice
from random import Random
from string import ascii_uppercase
from typing import Final, NamedTuple

from tests.sim.month.traffic import misread

ENTRANCE: Final = 1
EXIT: Final = 2
SIDE_ENTRANCE: Final = 3
STREET_ENTRANCE: Final = 4
GATES: Final = (ENTRANCE, EXIT, SIDE_ENTRANCE, STREET_ENTRANCE)
UNREADABLE: Final = "noPlate"
"""The reading of a plate that the camera cannot read."""
HOLDERS: Final = 500
STAY_S: Final = 8
"""How long a driver stays after the camera's last report. The node retries a pulse for 5 s, so no
pulse falls to the next driver."""
THROUGH_S: Final = 6
"""Replaces `STAY_S` for a car that drives through."""
TAG_S: Final = 6
"""How long a holder waits before presenting the tag."""
ROLLING_S: Final = 3
"""The time from a tag that has opened the barrier to a reading of the plate of the rolling car."""
PASSING_CARS_S: Final = (6, 18)
"""The times after a driver's arrival at which cars pass on the street."""
RETRIES_S: Final = (12, 24)
"""A waiting driver backs up, and is read again after one of these times."""
NO_RETRY_SHARE: Final = 0.5
"""The share of the street entrance's drivers who never try again."""
AWAY_S: Final = 30
"""The least time between two passages of one car."""
SLOW_RESPONSE_S: Final = (1, 4)
"""The range of a slow relay's response times."""


class _Kind(Enum):
    """The kind of a driver: holder or stranger, and how the camera reads the plate."""

    PLAIN = auto()
    DRIVES_THROUGH = auto()
    MISREAD = auto()
    MISREAD_WITH_CANDIDATE = auto()
    MISREAD_WITH_TAG = auto()
    MISREAD_THEN_READ_AFTER_TAG = auto()
    MISREAD_BESIDE_TRAFFIC = auto()
    UNREADABLE = auto()
    STRANGER = auto()
    UNREADABLE_STRANGER = auto()


_KINDS: Final = {
    ENTRANCE: {_Kind.PLAIN: 6, _Kind.DRIVES_THROUGH: 3, _Kind.MISREAD: 1, _Kind.STRANGER: 2},
    EXIT: {_Kind.PLAIN: 5, _Kind.MISREAD: 1},
    SIDE_ENTRANCE: {
        _Kind.PLAIN: 2,
        _Kind.MISREAD: 1,
        _Kind.MISREAD_WITH_CANDIDATE: 2,
        _Kind.MISREAD_WITH_TAG: 3,
        _Kind.STRANGER: 1,
    },
    STREET_ENTRANCE: {
        _Kind.MISREAD_THEN_READ_AFTER_TAG: 2,
        _Kind.MISREAD_BESIDE_TRAFFIC: 3,
        _Kind.UNREADABLE: 4,
        _Kind.STRANGER: 1,
        _Kind.UNREADABLE_STRANGER: 1,
    },
}
_LATE_S: Final = {0: 3, 5: 2, 10: 1}
"""These two map each value to its weight among the drivers."""
_TAG_KINDS: Final = (_Kind.MISREAD_WITH_TAG, _Kind.MISREAD_THEN_READ_AFTER_TAG)
_MISREAD_KINDS: Final = (
    *(_Kind.MISREAD, _Kind.MISREAD_WITH_CANDIDATE, _Kind.MISREAD_BESIDE_TRAFFIC),
    *_TAG_KINDS,
)


class Trouble(Enum):
    """A kind of fault, with the gate that it strikes; None stands for all gates.

    A slow relay switches at once, and responds late. A relay that drops out refuses connections,
    and one that sticks reports its output as on. The machine that dies is the owner of the
    entrance: it freezes, and is killed and restarted at the end of the fault.
    """

    CAMERA_RESTARTS = "camera restarts", EXIT
    RELAY_IS_SLOW = "relay is slow", ENTRANCE
    BROKER_CLOSES = "broker closes", ENTRANCE
    MACHINE_DIES = "machine dies", None
    RELAY_DROPS_OUT = "relay drops out", EXIT
    RELAY_STICKS = "relay sticks", EXIT
    DISKS_STALL = "disks stall", None

    def __init__(self, text: str, gate: int | None) -> None:
        self.text = text
        self.gate = gate


OUTAGES: Final = (Trouble.BROKER_CLOSES, Trouble.RELAY_DROPS_OUT, Trouble.DISKS_STALL)
"""The troubles during which no program can let a driver through."""
_RHYTHMS_S: Final = {Trouble.RELAY_DROPS_OUT: (30, 90), Trouble.DISKS_STALL: (7, 45)}
"""A trouble that comes and goes -> how long it lasts, and its period."""


class Fault(NamedTuple):
    trouble: Trouble
    begin_s: int
    end_s: int

    @property
    def spells(self) -> list[range]:
        """The seconds in which the part is broken."""
        whole_s = self.end_s - self.begin_s
        length_s, period_s = _RHYTHMS_S.get(self.trouble, (whole_s, whole_s))
        begins_s = range(self.begin_s, self.end_s, period_s)
        return [range(it, min(it + length_s, self.end_s)) for it in begins_s]

    def is_active(self, at_s: int) -> bool:
        """Whether the part is broken at this time."""
        return any(at_s in it for it in self.spells)

    def strikes(self, gate: int) -> bool:
        return self.trouble.gate in (gate, None)


class Driver(NamedTuple):
    at_s: int
    """When the camera reads the plate."""
    gate: int
    plate: str
    reading: str
    is_holder: bool = True
    late_s: int = 0
    """How long Frigate's next event takes, if the car stops right after the reading."""
    drives_through: bool = False
    """The car is out of Frigate's sight before its track ends."""
    candidates: tuple[str, ...] = ()
    """The other plates that the camera considers possible."""
    tag: str = ""
    """The number of the tag that the driver presents after `TAG_S` without a pulse."""
    may_wait: bool = False
    """The plan has a reason why the driver may get no pulse."""
    retry_s: int = 0
    """The time from the camera's last report to the second attempt; 0 if there is none."""
    is_back: bool = False
    """The holder has come with a tag earlier in the day."""
    is_read_after_tag: bool = False
    """The camera reads the plate rightly, `ROLLING_S` after the tag."""
    passing_cars: tuple[str, ...] = ()
    """The plates that the camera reads on the street at `PASSING_CARS_S`, if the driver waits."""

    @property
    def dismissed_s(self) -> int | None:
        """When the owner dismisses the driver, if the barrier has not opened."""
        return self.leaves_s - 1 if self.gate == STREET_ENTRANCE and self.may_wait else None

    @property
    def leaves_s(self) -> int:
        """When the lane is free for the next driver."""
        if self.may_wait:
            return self.at_s + self.late_s + max(RETRIES_S) + STAY_S
        return self.at_s + self.late_s + (THROUGH_S if self.drives_through else STAY_S)


class Schedule(NamedTuple):
    first_driver_s: int
    end_s: int
    faults: tuple[Fault, ...]


WHOLE: Final = Schedule(
    first_driver_s=150,
    end_s=1_200,
    faults=(
        Fault(Trouble.CAMERA_RESTARTS, 20, 140),
        Fault(Trouble.RELAY_IS_SLOW, 200, 350),
        Fault(Trouble.RELAY_STICKS, 180, 360),
        Fault(Trouble.BROKER_CLOSES, 420, 560),
        Fault(Trouble.DISKS_STALL, 620, 717),
        Fault(Trouble.MACHINE_DIES, 780, 900),
        Fault(Trouble.RELAY_DROPS_OUT, 940, 1_150),
    ),
)
SHORT: Final = Schedule(
    first_driver_s=145,
    end_s=680,
    faults=(
        Fault(Trouble.CAMERA_RESTARTS, 20, 140),
        Fault(Trouble.RELAY_IS_SLOW, 145, 245),
        Fault(Trouble.RELAY_STICKS, 145, 295),
        Fault(Trouble.DISKS_STALL, 260, 357),
        Fault(Trouble.BROKER_CLOSES, 400, 510),
        Fault(Trouble.RELAY_DROPS_OUT, 400, 610),
        Fault(Trouble.MACHINE_DIES, 550, 650),
    ),
)


class Day(NamedTuple):
    holders: list[str]
    drivers: list[Driver]
    faults: list[Fault]
    end_s: int

    @property
    def parked(self) -> list[str]:
        """The cars that are inside when the day begins."""
        return [it.plate for it in self.drivers if it.gate == EXIT and not it.is_back]

    @property
    def tags(self) -> dict[str, str]:
        """Plate -> the number of its holder's tag. The two share one permit."""
        return {it.plate: it.tag for it in self.drivers if it.tag}

    def troubles_at(self, at_s: int) -> set[Trouble]:
        return {it.trouble for it in self.faults if it.is_active(at_s)}


def plan(schedule: Schedule, seed: int) -> Day:
    """Draw the drivers for this schedule."""
    rng = Random(seed)
    plates = _plates(rng)
    holders = [next(plates) for _ in range(HOLDERS)]
    unused = iter(holders)
    lanes = {gate: _Lane(rng, schedule, gate, unused, plates) for gate in GATES}
    drivers = []
    while (lane := min(lanes.values(), key=lambda it: it.free_s)).free_s < schedule.end_s:
        driver = lane.next_driver()
        if driver.leaves_s > schedule.end_s:
            continue
        drivers.append(driver)
        if (gate := _next_gate(driver)) and not _meets_outage(schedule, driver):
            at_s = driver.leaves_s + AWAY_S
            again = Driver(at_s, gate, driver.plate, driver.plate, is_back=True)
            lanes[gate].expected.append(again)
    return Day(holders, sorted(drivers), list(schedule.faults), schedule.end_s)


class _Lane:
    """Draws the drivers of one gate, in the order of their arrival.

    A holder who would otherwise pass at once arrives at the very beginning of each outage, and
    when the machine dies. That is the worst time, because no node has noticed the fault yet. This
    holder makes no second attempt, which would hide a lost message after a short outage.
    """

    def __init__(
        self,
        rng: Random,
        schedule: Schedule,
        gate: int,
        holders: Iterator[str],
        strangers: Iterator[str],
    ) -> None:
        self._rng, self._schedule, self._gate = rng, schedule, gate
        self._holders, self._strangers = holders, strangers
        self._kinds = _dealt(rng, _KINDS[gate])
        self._delays_s = _dealt(rng, _LATE_S if gate == ENTRANCE else {0: 1})
        self._onsets_s = sorted(
            spell.start
            for it in schedule.faults
            if it.trouble in (*OUTAGES, Trouble.MACHINE_DIES) and it.strikes(gate)
            for spell in it.spells
        )
        self.free_s = schedule.first_driver_s
        self.expected: deque[Driver] = deque()
        """The drivers who are already drawn, each with the earliest time of arrival."""

    def next_driver(self) -> Driver:
        """The driver who comes when the lane is free, or else the holder of the next onset."""
        is_due = self.expected and self.expected[0].at_s <= self.free_s
        drawn = self.expected.popleft() if is_due else self._draw(next(self._kinds))
        driver = self._arriving(drawn, self.free_s)
        onset_s = next((it for it in self._onsets_s if self.free_s <= it < driver.leaves_s), None)
        if onset_s is not None:
            self.expected.appendleft(drawn)
            plate = next(self._holders)
            driver = self._arriving(Driver(0, self._gate, plate, plate), onset_s)._replace(
                retry_s=0
            )
        self.free_s = driver.leaves_s
        if not any(0 <= it - self.free_s < 2 for it in self._onsets_s):
            self.free_s += self._rng.randint(0, 2)
        return driver

    def _draw(self, kind: _Kind) -> Driver:
        is_holder = kind not in (_Kind.STRANGER, _Kind.UNREADABLE_STRANGER)
        plate = next(self._holders if is_holder else self._strangers)
        rng = Random(plate)
        reading = misread(rng, plate) if kind in _MISREAD_KINDS else plate
        if kind in (_Kind.UNREADABLE, _Kind.UNREADABLE_STRANGER):
            reading = UNREADABLE
        passing_count = len(PASSING_CARS_S) if kind is _Kind.MISREAD_BESIDE_TRAFFIC else 0
        candidates = [misread(rng, plate) for _ in range(2 if self._gate == SIDE_ENTRANCE else 0)]
        if kind is _Kind.MISREAD_WITH_CANDIDATE:
            candidates.insert(rng.randint(0, len(candidates)), plate)
        return Driver(
            at_s=0,
            gate=self._gate,
            plate=plate,
            reading=reading,
            is_holder=is_holder,
            late_s=0 if kind is _Kind.DRIVES_THROUGH else next(self._delays_s),
            drives_through=kind is _Kind.DRIVES_THROUGH,
            candidates=tuple(candidates),
            tag=str(rng.randrange(10**7, 10**8)) if kind in _TAG_KINDS else "",
            is_read_after_tag=kind is _Kind.MISREAD_THEN_READ_AFTER_TAG,
            passing_cars=tuple(islice(self._strangers, passing_count)),
        )

    def _arriving(self, drawn: Driver, at_s: int) -> Driver:
        """The driver at this time, with a second attempt if there is a reason to wait."""
        driver = drawn._replace(at_s=at_s)
        is_doubtful = not driver.is_holder or driver.reading != driver.plate or driver.is_back
        if (is_doubtful and driver.gate != EXIT) or _meets_outage(self._schedule, driver):
            retry_s = self._rng.choice(RETRIES_S)
            if driver.gate == STREET_ENTRANCE and self._rng.random() < NO_RETRY_SHARE:
                retry_s = 0
            return driver._replace(may_wait=True, retry_s=retry_s, drives_through=False)
        return driver


def _next_gate(driver: Driver) -> int | None:
    """Where this car is seen next. A holder with a tag leaves, and comes once more."""
    if driver.tag:
        return EXIT
    return SIDE_ENTRANCE if driver.is_back and driver.gate == EXIT else None


def _meets_outage(schedule: Schedule, driver: Driver) -> bool:
    outages = (it for it in schedule.faults if it.trouble in OUTAGES and it.strikes(driver.gate))
    return any(it.is_active(driver.at_s) for it in outages)


def _dealt[T](rng: Random, weights: Mapping[T, int]) -> Iterator[T]:
    """Values from a shuffled deck, so that even a short day has the given shares."""
    deck = [value for value, count in weights.items() for _ in range(count)]
    while True:
        yield from rng.sample(deck, len(deck))


def _plates(rng: Random) -> Iterator[str]:
    """Distinct plates of one district: its code, two letters, and three or four digits."""
    seen = set()
    while True:
        letters = "".join(rng.choices(ascii_uppercase, k=2))
        plate = f"KA{letters}{rng.randrange(100, 3_000)}"
        if plate not in seen:
            seen.add(plate)
            yield plate
