"""Draws a keeper's true list, and how the file and an attendant change it from night to night.

Nothing here comes from the product, so that the truth cannot share a fault with the importer.
"""

from copy import copy
from dataclasses import dataclass, replace
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

from tests.sim.nightly import vocabulary
from tests.sim.nightly.layout import Layout

_FIRST_DAY = date(2027, 1, 1)
"""It is later than the clock of a new scripted node."""
_VISITS = (0, 12, 500)
"""In days from a night: when the cars come, if no further file is imported."""
BLOCKED_BY_HAND = "blocked by hand"


@dataclass(frozen=True)
class Car:
    written_plate: str
    """Empty for a holder without a car."""
    region: str
    holder: str
    group: str
    first_day: date | None = None
    last_day: date | None = None
    is_blocked: bool = False
    """Whether the file blocks it."""
    last_day_blocked_by_hand: date | None = None
    """`date.max` for a block without an end."""
    is_listed: bool = True
    has_row: bool = True
    is_expected: bool = False
    """Whether it has yet to enter the file."""
    history: str = "a car"
    """The last change of its access, for reports."""

    @property
    def plate(self):
        return "".join(filter(str.isalnum, self.written_plate))

    @property
    def may_be_blocked(self):
        """A release that takes a name for a denial would block such a car by accident."""
        return self.holder not in vocabulary.NAMES_LIKE_DENIALS

    def is_blocked_by_hand(self, day):
        return day <= (self.last_day_blocked_by_hand or date.min)

    def obstacle(self, day):
        """Why the car is denied on this day, or None."""
        obstacles = {
            BLOCKED_BY_HAND: self.is_blocked_by_hand(day),
            "not listed": not self.is_listed,
            "blocked": self.is_blocked,
            "expired": self.last_day and self.last_day < day,
            "early": self.first_day and self.first_day > day,
        }
        return next((name for name, applies in obstacles.items() if applies), None)


class Night(NamedTuple):
    day: date
    by_hand: list[list[str]]
    """An attendant's commands since the previous import."""
    rows: list[list[str]]
    cars: list[Car]
    """The truth after the import, with the cars that have left."""

    @property
    def visits(self):
        return [self.day + timedelta(it) for it in _VISITS]


class Keeper:
    def __init__(self, seed):
        self._rng = Random(seed)
        self.layout = Layout(self._rng)
        self._day = _FIRST_DAY + timedelta(self._rng.randrange(365))
        self._plate_form = self._rng.choice(vocabulary.PLATES)
        self._holders = [f"{a} {b}" for a in vocabulary.FIRMS for b in vocabulary.LEGAL_FORMS]
        self._rng.shuffle(self._holders)
        if self._has(0.12):
            self._holders.insert(
                -self._rng.randint(1, 5), self._rng.choice(vocabulary.NAMES_LIKE_DENIALS)
            )
        self._has_attendant = self.layout.kind != "blocks" and self._has(0.5)
        self._has_exodus = self.layout.replaces and self._has(0.2)
        """Whether the list begins long, and loses many cars on the third night."""
        self._cars: list[Car] = []
        self.nights = [self._night(number) for number in range(self._rng.randint(3, 5))]

    def without_blocks_by_hand(self):
        """The same files, with an attendant who neither blocks nor lifts."""
        other = copy(self)
        other.nights = [
            night._replace(
                by_hand=[it for it in night.by_hand if {"--deny", "unblock"}.isdisjoint(it)],
                cars=[replace(it, last_day_blocked_by_hand=None) for it in night.cars],
            )
            for night in self.nights
        ]
        return other

    def _has(self, chance):
        return self._rng.random() < chance

    def _in_days(self, least, most):
        return self._day + timedelta(self._rng.randint(least, most))

    def _night(self, number):
        self._day += timedelta(self._rng.choice((1, 1, 1, 3, 20)))
        self._by_hand = []
        # The first car stays as it is, so that no file is empty or blocks every car.
        leaving = 0.6 if self._has_exodus and number == 2 else 0.1
        cars = [*self._cars[:1], *(self._changed(it, leaving) for it in self._cars[1:])]
        first_count = 12 if self._has_exodus else self._rng.randint(2, 6)
        for _ in range(self._rng.randint(0, 2) if number else first_count):
            cars.append(self._newcomer(is_first=not cars))
        if self._has_attendant:
            cars[1:] = map(self._attended, cars[1:])
            if self._has(0.3):
                car = self._newcomer(is_first=False)
                car = replace(car, has_row=False, is_listed=False, is_expected=True)
                cars.append(self._blocked_by_hand(car) if car.plate and car.may_be_blocked else car)
        self._cars = cars
        rows = self.layout.rows([it for it in cars if it.has_row], self._day)
        return Night(self._day, self._by_hand, rows, [it for it in cars if it.plate])

    def _newcomer(self, is_first):
        layout, rng = self.layout, self._rng
        symbols = {"A": "BCDFGHJKLMNPRSTVWXZ", "0": "0123456789", "1": "123456789"}
        plate = "".join(rng.choice(symbols.get(it, it)) for it in self._plate_form)
        if layout.has_rows_without_car and not is_first and self._has(0.3):
            plate = ""
        group = self._rng.choice(vocabulary.GROUPS) if layout.has("group") else layout.group
        car = Car(plate, self._rng.choice(vocabulary.REGIONS), self._holders.pop(), group)
        if car.holder in vocabulary.NAMES_LIKE_DENIALS:
            car = replace(car, history="a holder whose name is a word of denial")
        if layout.has("from"):
            car = replace(car, first_day=self._in_days(*((-30, 0) if self._has(0.7) else (1, 9))))
        if layout.has("until") and self._has(0.93):
            is_over = self._has(0.15) and not (is_first or car.first_day)
            car = replace(car, last_day=self._in_days(*((-60, -1) if is_over else (9, 90))))
        if layout.kind == "blocks" and plate:
            self._by_hand.append(["list", "add", car.plate])
        is_debtor = (
            layout.kind == "billing" and not is_first and self._has(0.25) and car.may_be_blocked
        )
        return replace(car, is_blocked=is_debtor or layout.kind == "blocks")

    def _changed(self, car, leaving_chance):
        layout = self.layout
        if car.is_expected and self._has(0.6):
            return replace(car, has_row=True, is_listed=True, is_expected=False)
        if not (car.has_row and car.is_listed and car.plate):
            return car
        if self._has(leaving_chance):
            is_cancelled = layout.kind == "bookings" and layout.replaces
            is_listed = not layout.replaces
            return replace(car, has_row=is_cancelled, is_listed=is_listed, history="a leaver")
        if car.last_day and car.last_day < self._day + timedelta(20) and self._has(0.5):
            car = replace(car, last_day=self._in_days(30, 90))
        if (
            layout.kind == "billing"
            and self._has(0.5 if car.is_blocked else 0.15)
            and car.may_be_blocked
        ):
            history = "a debtor who has paid" if car.is_blocked else "a new debtor"
            return replace(car, is_blocked=not car.is_blocked, history=history)
        return car

    def _attended(self, car):
        """The car after the attendant may have blocked it, or lifted that block."""
        if not (
            car.has_row and car.is_listed and car.plate and self._has(0.2) and car.may_be_blocked
        ):
            return car
        if not car.is_blocked_by_hand(self._day):
            return self._blocked_by_hand(car)
        self._by_hand_for(car, "unblock")
        history = "a car whose block the attendant has lifted"
        return replace(car, last_day_blocked_by_hand=None, history=history)

    def _blocked_by_hand(self, car):
        flags, last_day, history = ["--deny"], date.max, "a car with an endless block by hand"
        if self._has(0.4):
            last_day, history = self._in_days(1, 25), "a car with a timed block by hand"
            flags += ["--until", last_day.isoformat()]
        if self._has(0.5):
            flags += ["--reason", "damaged the barrier"]
        if self._has(0.4):
            flags += ["--group", self._rng.choice(("banned", car.group or "banned"))]
        if self._has(0.4):
            flags.append("--merge")
        self._by_hand_for(car, "add", *flags)
        return replace(car, last_day_blocked_by_hand=last_day, history=history)

    def _by_hand_for(self, car, action, *flags):
        region = ["--region", car.region] if self.layout.has("region") else []
        self._by_hand.append(["list", action, car.plate, *region, *flags])
