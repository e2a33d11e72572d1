"""The visits of a public car park and of other sites, and what its cameras report of them.

The traffic is invented. The public car park has commuters on weekdays, residents who stay for up to
two weeks, a fleet with consecutive plates, and visitors who fill the lot on Saturdays. Times are
seconds since a Monday, 00:00. Nothing here depends on the product.
"""

from collections.abc import Iterator
from random import Random
from string import ascii_uppercase, digits
from typing import NamedTuple

HOUR, DAY = 3_600, 86_400
HEADWAY_S = 7
"""The least time between two cars at one barrier."""

_CONFUSED = dict(zip("0O1I2Z5S8B6GD", "O0I1Z2S5B8G60", strict=True))
_ERRORS = {"lost": 38, "wrong": 35, "look-alike": 11, "extra": 11, "other kind": 3, "unknown": 2}
"""The kinds of errors, in percent. A wrong character is a digit for a digit or a letter for a
letter, unless it is of the other kind."""
_ERROR_COUNTS = {1: 79, 2: 12, 3: 9}
"""The errors in one misreading, in percent. Both tables roughly follow the real recognisers that
docs/reference/misreadings.md names."""
_VISITORS_PER_SPACE = (2.1, 2.1, 2.1, 2.2, 2.4, 3.6, 1.2)


class Cameras(NamedTuple):
    """The fraction of passages with each error."""

    misread: float
    unreadable: float
    unseen: float
    twice: float


CAMERAS = {
    "perfect": Cameras(0, 0, 0, 0),
    "good": Cameras(0.014, 0.004, 0.002, 0.01),
    "usual": Cameras(0.035, 0.01, 0.005, 0.02),
    "poor": Cameras(0.07, 0.02, 0.01, 0.04),
}


class Passage(NamedTuple):
    """A car at a gate. Odd gates lead in."""

    time: float
    visit: int
    gate: int
    readings: tuple[str, ...]
    """Empty if the car passes unseen, as behind another car."""


def gates_for(spaces: int) -> int:
    return 2 * max(2, spaces // 150)


def passages(
    seed: int, spaces: int, days: int, cameras: Cameras, site: str = "public"
) -> list[Passage]:
    """All arrivals and departures, in time order."""
    rng = Random(seed)
    wishes = sorted(
        (time, visit, is_exit, plate)
        for visit, (plate, *times) in enumerate(SITES[site](rng, spaces, days))
        for is_exit, time in enumerate(times)
    )
    found, last = [], {}
    for time, visit, is_exit, plate in wishes:
        gate = rng.randrange(1, gates_for(spaces), 2) + is_exit
        last[gate] = max(time, last.get(gate, 0) + HEADWAY_S)
        found.append(Passage(last[gate], visit, gate, readings_of(rng, plate, cameras)))
    return sorted(it for it in found if it.time < days * DAY)


def _public(rng: Random, spaces: int, days: int) -> Iterator[tuple[str, float, float]]:
    numbers = iter(rng.sample(range(26 * 26 * 3_000), spaces * (10 + 4 * days)))

    def new_plate() -> str:
        number, letters = divmod(next(numbers), 26 * 26)
        district = rng.choice(("QA", "QA", "QA", "WN", "YK"))
        return district + "".join(ascii_uppercase[it] for it in divmod(letters, 26)) + str(number)

    def at(day: int, first: float, last: float) -> float:
        return day * DAY + rng.triangular(first, last) * HOUR

    for _ in range(spaces // 10):
        plate, day = new_plate(), 0
        while day < days:
            nights = min(14, int(rng.paretovariate(1.3)))
            yield plate, at(day, 16, 23), at(day + nights, 6, 11)
            day += nights + 3 * (rng.random() < 0.08)
    commuters = [new_plate() for _ in range(spaces // 2)]
    customers = [new_plate() for _ in range(spaces * 7)]
    for day in range(days):
        if day % 7 < 5:
            for plate in rng.sample(commuters, len(commuters) * 4 // 5):
                yield plate, at(day, 6, 10), at(day, 15, 19)
            for van in range(spaces // 15):
                yield f"VAN{400 + van}", at(day, 16, 17), at(day + 1 + 2 * (day % 7 == 4), 7, 7.02)
        count = int(spaces * _VISITORS_PER_SPACE[day % 7] * rng.uniform(0.9, 1.1))
        for customer in rng.sample(customers, count):
            plate, comes = customer if rng.random() < 0.4 else new_plate(), at(day, 6, 20)
            hours = 0.2 + rng.gammavariate(3, 0.55 if day % 7 == 5 else 0.4)
            if plate != customer and rng.random() < 0.003:
                hours = rng.uniform(24, 120)
            yield plate, comes, comes + hours * HOUR


def random_plate(rng: Random) -> str:
    return "".join(rng.choices(ascii_uppercase, k=4)) + str(rng.randrange(10, 9_999))


def _hotel(rng: Random, spaces: int, days: int) -> Iterator[tuple[str, float, float]]:
    """Guests who come once, for up to twelve nights, and more often on Fridays."""
    for day in range(days):
        for _ in range(round(spaces * rng.uniform(0.1, 0.3) * (2 if day % 7 == 4 else 1))):
            leaves = day + min(12, 1 + int(rng.expovariate(1 / 3)))
            comes = day * DAY + rng.triangular(13, 23) * HOUR
            yield random_plate(rng), comes, leaves * DAY + rng.triangular(7, 12) * HOUR


def _staff(rng: Random, spaces: int, days: int) -> Iterator[tuple[str, float, float]]:
    """The same cars on most weekdays."""
    for plate in [random_plate(rng) for _ in range(spaces)]:
        for day in (it for it in range(days) if it % 7 < 5 and rng.random() < 0.85):
            comes = day * DAY + rng.triangular(6, 10) * HOUR
            yield plate, comes, comes + rng.uniform(7, 10) * HOUR


def _residents(rng: Random, spaces: int, days: int) -> Iterator[tuple[str, float, float]]:
    """The same cars for one to three nights. Some are away for days."""
    for plate in [random_plate(rng) for _ in range(spaces)]:
        day = 0
        while day < days:
            comes, day = day * DAY + rng.uniform(15, 18) * HOUR, day + rng.randint(1, 3)
            yield plate, comes, day * DAY + rng.uniform(7, 10) * HOUR
            day += rng.choice((0, 0, 0, 1, 6))


SITES = {"public": _public, "hotel": _hotel, "staff": _staff, "residents": _residents}


def readings_of(rng: Random, plate: str, cameras: Cameras) -> tuple[str, ...]:
    """What a camera reports of one passage of this car."""
    count = 0 if rng.random() < cameras.unseen else 1 + (rng.random() < cameras.twice)
    return tuple(_reading(rng, plate, cameras) for _ in range(count))


def _reading(rng: Random, plate: str, cameras: Cameras) -> str:
    """A plate has a typical misreading."""
    chance = rng.random()
    if chance < cameras.unreadable:
        return "NO_PLATE"
    if chance > cameras.unreadable + cameras.misread:
        return plate
    return misread(Random(plate) if rng.random() < 0.7 else rng, plate)


def misread(rng: Random, plate: str) -> str:
    """A wrong reading of a plate of at least three letters and digits."""
    text, places = list(plate), rng.sample(range(len(plate)), len(plate))
    (count,) = rng.choices(list(_ERROR_COUNTS), list(_ERROR_COUNTS.values()))
    for error in rng.choices(list(_ERRORS), list(_ERRORS.values()), k=count):
        if error == "look-alike":
            places.sort(key=lambda it: plate[it] in _CONFUSED)
        place = places.pop()
        text[place] = _misread_character(rng, plate[place], error)
    reading = "".join(text)
    return misread(rng, plate) if reading == plate else reading  # Two errors can cancel out.


def _misread_character(rng: Random, right: str, error: str) -> str:
    same, other = (digits, ascii_uppercase) if right.isdigit() else (ascii_uppercase, digits)
    wrong = rng.choice(same.replace(right, ""))
    return {
        "lost": "",
        "wrong": wrong,
        "look-alike": _CONFUSED.get(right, wrong),
        "extra": right + wrong,
        "other kind": rng.choice(other),
        "unknown": "?",
    }[error]
