"""What the list of known plates adds to a decision, on a scripted node in this process.

Each figure is the processor time for an `enter` and its exit, relative to a list with only that
car's ticket. The lists take turns, so that a change of the machine's speed affects all of them.
"""

import time
from collections.abc import Callable
from itertools import batched
from typing import Final

from parkingd.carpark.api.commands import ListPlate, ListPlates
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change, ImportResult
from parkingd.core.events.terms import Terms
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX, LISTED_MAX
from tests.support.ruled_lots import enter, lot_with
from tests.support.scripted import Box
from tools.bench.figures import BenchError, Figure

PLATE: Final = "KAPI314"
BOOKINGS: Final = 200
CARS: Final = 500
CARS_QUICK: Final = 20
DAY_MS: Final = 86_400_000


def fill_list(box: Box) -> None:
    """Add other plates until the list is full."""
    rows = (ListRow(1, f"X{it * 7919:09}", group="season") for it in range(LISTED_MAX - 1))
    for batch in batched(rows, IMPORT_ROWS_MAX, strict=False):
        box.ask(ListPlates(batch), ImportResult)


def add_bookings(box: Box) -> None:
    """Give the car bookings of three days, each of which overlaps the next. The first has begun."""
    for day in range(-1, BOOKINGS - 1):
        start_ms = box.now.wall_ms + day * DAY_MS
        row = ListRow(1, PLATE, False, start_ms + 3 * DAY_MS, "hotel", terms=Terms(start_ms))
        box.ask(ListPlate(row, only_group="hotel"), Change)


LISTS: Final[dict[str, Callable[[Box], None]]] = {
    f"{LISTED_MAX:,} plates": fill_list,
    f"{BOOKINGS} bookings of the car": add_bookings,
}


def node_with(prepare: Callable[[Box], None]) -> Box:
    """A node that admits only known plates, and has a ticket for `PLATE`."""
    (box,) = lot_with("a", admit="known")
    box.ask(ListPlate(ListRow(1, PLATE, group="season")), Change)
    prepare(box)
    return box


def visit(box: Box) -> None:
    """The car comes in and leaves."""
    if enter(box, PLATE).group != "season":
        raise BenchError("the car was not admitted on its ticket")
    box.exit(PLATE)


def measure(runs: int, *, quick: bool) -> list[Figure]:
    """The ratio of each list to the plain one, in each run."""
    plain, *others = (node_with(it) for it in (lambda _: None, *LISTS.values()))
    ratios: list[list[float]] = [[] for _ in others]
    for _ in range(runs):
        spent = dict.fromkeys((plain, *others), 0.0)
        for _ in range(CARS_QUICK if quick else CARS):
            for box in spent:
                begun_s = time.process_time()
                visit(box)
                spent[box] += time.process_time() - begun_s
        for own, box in zip(ratios, others, strict=True):
            own.append(spent[box] / spent[plain])
    return [
        Figure("decisions", f"A visit with {name}, against one ticket", "times", tuple(own))
        for name, own in zip(LISTS, ratios, strict=True)
    ]
