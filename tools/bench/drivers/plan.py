"""The plan of a day: who comes when, what the cameras read, and which part fails.

Times are seconds since the day began. The plan does not depend on the product: a driver leaves at
the planned time, with or without a pulse, so every version meets the same day.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from enum import Enum
from random import Random
from string import ascii_uppercase
from typing import Final, NamedTuple, TypeVar

from tests.sim.month.traffic import misread

ENTRANCE: Final = 1
EXIT: Final = 2
HOLDERS: Final = 500
STAY_S: Final = 8
"""How long a driver stays after the camera's last report. The node retries a pulse for 5 s, so no
pulse falls to the next driver."""
DROPOUT_S: Final = 30
DROPOUT_PERIOD_S: Final = 90
SLOW_RESPONSE_S: Final = (1, 4)
"""The range of a slow relay's response times."""

_IS_HOLDER: Final = {True: 4, False: 1}
_IS_MISREAD: Final = {False: 5, True: 1}
_LATE_S: Final = {0: 6, 5: 2, 10: 1}
"""These three map each value to its weight among the drivers."""

_T = TypeVar("_T")


class Trouble(Enum):
    """A kind of fault, with the gate that it strikes."""

    CAMERA_RESTARTS = "camera restarts", EXIT
    RELAY_IS_SLOW = "relay is slow", ENTRANCE
    BROKER_CLOSES = "broker closes", ENTRANCE
    MACHINE_DIES = "machine dies", None
    RELAY_DROPS_OUT = "relay drops out", EXIT

    def __init__(self, text: str, gate: int | None) -> None:
        self.text = text
        self.gate = gate


class Fault(NamedTuple):
    trouble: Trouble
    begin_s: int
    end_s: int

    def is_active(self, at_s: float) -> bool:
        """Whether the part is broken at this time."""
        if not self.begin_s <= at_s < self.end_s:
            return False
        if self.trouble is Trouble.RELAY_DROPS_OUT:
            return (at_s - self.begin_s) % DROPOUT_PERIOD_S < DROPOUT_S
        return True


class Driver(NamedTuple):
    at_s: int
    """When the camera reads the plate."""
    gate: int
    plate: str
    reading: str
    is_holder: bool = True
    late_s: int = 0
    """How long Frigate's next event takes, if the car stops right after the reading."""

    @property
    def leaves_s(self) -> int:
        return self.at_s + self.late_s + STAY_S


class Schedule(NamedTuple):
    first_driver_s: int
    end_s: int
    faults: tuple[Fault, ...]


WHOLE: Final = Schedule(
    first_driver_s=180,
    end_s=1_140,
    faults=(
        Fault(Trouble.CAMERA_RESTARTS, 45, 165),
        Fault(Trouble.RELAY_IS_SLOW, 240, 390),
        Fault(Trouble.BROKER_CLOSES, 480, 620),
        Fault(Trouble.MACHINE_DIES, 700, 820),
        Fault(Trouble.RELAY_DROPS_OUT, 870, 1_080),
    ),
)
SHORT: Final = Schedule(
    first_driver_s=175,
    end_s=640,
    faults=(
        Fault(Trouble.CAMERA_RESTARTS, 45, 165),
        Fault(Trouble.RELAY_IS_SLOW, 175, 275),
        Fault(Trouble.RELAY_DROPS_OUT, 190, 310),
        Fault(Trouble.BROKER_CLOSES, 330, 440),
        Fault(Trouble.MACHINE_DIES, 480, 580),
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
        return [it.plate for it in self.drivers if it.gate == EXIT]

    def troubles_at(self, at_s: float) -> set[Trouble]:
        return {it.trouble for it in self.faults if it.is_active(at_s)}


def plan(schedule: Schedule, seed: int) -> Day:
    """Draw the drivers for this schedule."""
    rng = Random(seed)
    plates = _plates(rng)
    holders = [next(plates) for _ in range(HOLDERS)]
    unused = iter(holders)
    entering = list(_drivers(rng, schedule, ENTRANCE, unused, plates))
    leaving = list(_drivers(rng, schedule, EXIT, unused, plates))
    faults = [
        _at_next_holder(it, entering) if it.trouble is Trouble.MACHINE_DIES else it
        for it in schedule.faults
    ]
    return Day(holders, sorted(entering + leaving), faults, schedule.end_s)


def _drivers(
    rng: Random, schedule: Schedule, gate: int, holders: Iterator[str], strangers: Iterator[str]
) -> Iterator[Driver]:
    are_holders = _dealt(rng, _IS_HOLDER if gate == ENTRANCE else {True: 1})
    delays_s = _dealt(rng, _LATE_S if gate == ENTRANCE else {0: 1})
    are_misread = _dealt(rng, _IS_MISREAD)
    at_s = schedule.first_driver_s
    while at_s + max(_LATE_S) + STAY_S < schedule.end_s:
        is_holder = next(are_holders)
        plate = next(holders if is_holder else strangers)
        reading = misread(Random(plate), plate) if next(are_misread) else plate
        driver = Driver(at_s, gate, plate, reading, is_holder, next(delays_s))
        yield driver
        at_s = driver.leaves_s + rng.randint(0, 2)


def _at_next_holder(fault: Fault, drivers: list[Driver]) -> Fault:
    """Postpone the fault until a holder comes who would otherwise pass at once."""
    plain = (it for it in drivers if it.is_holder and it.reading == it.plate and not it.late_s)
    begin_s = next(it.at_s for it in plain if it.at_s >= fault.begin_s)
    return Fault(fault.trouble, begin_s, begin_s + fault.end_s - fault.begin_s)


def _dealt(rng: Random, weights: Mapping[_T, int]) -> Iterator[_T]:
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
