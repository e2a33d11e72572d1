"""The model: which cars come and go, and what a car park must know of them. It imports nothing of
the product.

Time is counted in quarters of an hour since the first midnight. Within a quarter all exits come
before all entries, so the peak of each day is known exactly. A day has a few *steps*, which end
with a rush. No car passes twice in one step, so its requests may arrive in any order.
"""

from collections import Counter, defaultdict
from dataclasses import dataclass
from random import Random
from string import ascii_uppercase
from typing import Final

DAY: Final = 96
OPEN: Final = range(6 * 4, 22 * 4)
"""The quarters of a day in which cars pass."""
STEP: Final = 16
RUSHES: Final = OPEN[STEP - 1 :: STEP]
"""The last quarter of each step."""

IN_RUSH: Final = 0.85
"""The fraction of passages in the rushes."""
REGULARS: Final = 0.4
"""The fraction of visits by cars that come again and again."""
LONG_STAYS: Final = 0.005
"""The fraction of visits that last up to 90 days."""
RESIDENTS: Final = 3
"""The first cars never leave."""


@dataclass
class Day:
    """The counts of one day."""

    entries: int = 0
    exits: int = 0
    denied: int = 0
    peak: int = 0
    stayed: int = 0
    """The sum of the stays that ended, in quarters."""


class Cars:
    """The cars of one run."""

    def __init__(self, seed: int, cars_a_day: int) -> None:
        self._random = Random(seed)
        self._cars_a_day = cars_a_day
        self._plates = 0
        self._regulars = [self._new_plate() for _ in range(cars_a_day)]
        self._leaving: dict[int, list[str]] = defaultdict(list)
        self.inside: dict[str, int] = {}
        """Plate -> the quarter of its entry."""
        self.left: dict[str, int] = {}
        """Plate -> the quarter of its last exit."""
        self.days: dict[int, Day] = defaultdict(Day)

    def _new_plate(self) -> str:
        self._plates += 1
        return "".join(self._random.choices(ascii_uppercase, k=3)) + str(self._plates)

    def _in_step(self, rush: int) -> int:
        return rush if self._random.random() < IN_RUSH else rush - self._random.randrange(STEP)

    def begin(self, day: int) -> Counter[int]:
        """Begin this day. Returns the number of arrivals in each quarter."""
        self.days[day].peak = len(self.inside)
        rushes = self._random.choices(RUSHES, k=self._cars_a_day)
        return Counter(day * DAY + self._in_step(it) for it in rushes)

    def leave(self, quarter: int) -> list[str]:
        """The cars that leave in this quarter."""
        plates, day = self._leaving.pop(quarter, []), self.days[quarter // DAY]
        for plate in plates:
            day.exits += 1
            day.stayed += quarter - self.inside.pop(plate)
            self.left[plate] = quarter
        return plates

    def arrive(self, quarter: int) -> str:
        """A car that enters in this quarter."""
        random = self._random
        plate = random.choice(self._regulars)
        is_busy = plate in self.inside or self.left.get(plate, -STEP) > quarter - STEP
        if is_busy or random.random() > REGULARS:
            plate = self._new_plate()
        day, place = divmod(quarter, DAY)
        later = [it for it in RUSHES if it >= place + STEP] or [DAY + RUSHES[0]]
        if random.random() < LONG_STAYS:
            day += random.randint(1, 90)
        until = day * DAY + self._in_step(random.choice(later))
        is_resident = quarter < DAY and self.days[0].entries < RESIDENTS
        return self._enter(plate, quarter, None if is_resident else until)

    def visit(self, quarter: int, until: int | None) -> str:
        """A new car that stays until this quarter; None: for ever."""
        return self._enter(self._new_plate(), quarter, until)

    def _enter(self, plate: str, quarter: int, until: int | None) -> str:
        self.inside[plate] = quarter
        if until is not None:
            self._leaving[until].append(plate)
        day = self.days[quarter // DAY]
        day.entries += 1
        day.peak = max(day.peak, len(self.inside))
        return plate

    def passages_since(self, first_day: int) -> int:
        """The number of entries, exits and denials from this day on."""
        days = (it for day, it in self.days.items() if day >= first_day)
        return sum(it.entries + it.exits + it.denied for it in days)

    def plates_left_since(self, first_day: int) -> int:
        """The number of plates that have left on this day or later."""
        return sum(quarter >= first_day * DAY for quarter in self.left.values())
