"""Turns a day of real occupancy readings into entries and exits.

The operator's system reports the free spaces every few minutes. The difference between two readings
is the minimum number of cars that entered or left, and those movements are generated here. The data
has no individual cars: plates, and which cars leave or return, are drawn from a seed, so every
replay is identical. The module is pure, except that it reads the one file.
"""

import csv
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from pathlib import Path
from random import Random
from string import ascii_uppercase
from typing import Final, NamedTuple

GATES: Final = 4
LANE_COMPUTERS: Final = 3

STAY_MIN: Final = timedelta(minutes=15)
"""The minimum stay, unless no car inside has stayed that long."""

AWAY_MIN: Final = timedelta(minutes=30)
RETURNING_FRACTION: Final = 0.1
"""The fraction of entering cars that return after being away for at least `AWAY_MIN`."""

LONGEST_PARKED_FRACTION: Final = 0.5
"""The fraction of exits made by the longest-parked car; the others are chosen at random."""

UK_FRACTION: Final = 0.1
UK_LETTERS: Final = ascii_uppercase.replace("I", "").replace("Q", "").replace("Z", "")
DISTRICTS: Final = ("TR", "OL", "UL", "KA", "HB", "WIL", "BIT", "GP", "B", "M")
"""The districts of the three car parks, and some that are further away."""


class OccupancyReading(NamedTuple):
    """One occupancy figure that the operator of the car park reported."""

    at: datetime
    occupied: int
    """Capacity minus free spaces; above the capacity if the reported free count was negative."""


class Movement(NamedTuple):
    """One car at one gate."""

    plate: str
    enters: bool
    gate: int
    lane: int
    """Which lane computer sees it, 0 to `LANE_COMPUTERS` - 1."""
    request: bytes
    """The request id, which makes a retry idempotent."""


class DayStep(NamedTuple):
    """The movements that led to a reading: all entries or all exits, of different cars."""

    reading: OccupancyReading
    movements: tuple[Movement, ...]


def read_day(path: Path, spaces: int) -> list[OccupancyReading]:
    """The readings of a file, in order of time. Raises ValueError for an invalid row."""
    with path.open(newline="", encoding="utf-8") as file:
        return [
            OccupancyReading(
                datetime.fromisoformat(row["timestamp"]), max(0, spaces - int(row["free_spaces"]))
            )
            for row in csv.DictReader(file)
        ]


def steps_of(
    readings: Sequence[OccupancyReading], seed: int, gates: int = GATES
) -> Iterator[DayStep]:
    """A step for each reading; the first one's movements are the cars that were inside already."""
    traffic = _Traffic(seed, gates)
    occupied = 0
    for reading in readings:
        change = reading.occupied - occupied
        occupied = reading.occupied
        move = traffic.enter if change > 0 else traffic.leave
        yield DayStep(reading, tuple(move(reading.at) for _ in range(abs(change))))


def plates(rng: Random) -> Iterator[str]:
    """Generate plates of 7 or 8 letters and digits: mostly German, some British.

    No two are the same when written without their separators.
    """
    given: set[str] = set()
    while True:
        plate = _british(rng) if rng.random() < UK_FRACTION else _german(rng)
        key = plate.replace("-", "").replace(" ", "")
        if key not in given:
            given.add(key)
            yield plate


def _german(rng: Random) -> str:
    """``TR-AB 1234``: a district, one or two letters, up to four digits."""
    district = rng.choice(DISTRICTS)
    letters = "".join(rng.choices(ascii_uppercase, k=2))
    digits = min(4, rng.choice((7, 8)) - len(district) - len(letters))
    return f"{district}-{letters} {rng.randrange(10 ** (digits - 1), 10**digits)}"


def _british(rng: Random) -> str:
    """``AB12 CDE``: an area, the half year of registration, three letters."""
    area, serial = ("".join(rng.choices(UK_LETTERS, k=count)) for count in (2, 3))
    return f"{area}{rng.choice((0, 50)) + rng.randint(10, 25):02d} {serial}"


class _Traffic:
    """The cars that are inside and those that have left, in order of time."""

    def __init__(self, seed: int, gates: int) -> None:
        self._gates = gates
        self._rng = Random(seed)
        self._plates = plates(self._rng)
        self._inside: dict[str, datetime] = {}
        self._away: dict[str, datetime] = {}
        self._count = 0

    def enter(self, at: datetime) -> Movement:
        """A car enters; usually one that has not been here today."""
        back = self._since(self._away, at - AWAY_MIN)
        if back and self._rng.random() < RETURNING_FRACTION:
            plate = self._rng.choice(back)
            del self._away[plate]
        else:
            plate = next(self._plates)
        self._inside[plate] = at
        return self._moved(plate, enters=True)

    def leave(self, at: datetime) -> Movement:
        """A car leaves. One is always inside, because occupancy is never negative."""
        longest_parked = next(iter(self._inside))
        free_to_go = self._since(self._inside, at - STAY_MIN)
        if free_to_go and self._rng.random() >= LONGEST_PARKED_FRACTION:
            plate = self._rng.choice(free_to_go)
        else:
            plate = longest_parked
        del self._inside[plate]
        self._away[plate] = at
        return self._moved(plate, enters=False)

    def _since(self, cars: dict[str, datetime], latest: datetime) -> list[str]:
        return [plate for plate, at in cars.items() if at <= latest]

    def _moved(self, plate: str, *, enters: bool) -> Movement:
        number = self._count
        self._count += 1
        gate, lane = number % self._gates + 1, number % LANE_COMPUTERS
        return Movement(plate, enters, gate, lane, self._rng.randbytes(16))
