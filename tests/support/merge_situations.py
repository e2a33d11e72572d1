"""Situations in which lots merge, and the settings that each must end with."""

from collections.abc import Callable
from itertools import combinations

from parkingd.carpark.api.commands import SetMode, SetSpaces, SetThreshold
from parkingd.carpark.operator.queries.dropped_settings import DroppedSettings
from parkingd.protocol.api.node_warnings import Value
from tests.support.lanes import DAY_MS, Clock, Lane, exchange, exchange_hellos, record, settle

YEARS_MS = 10 * 365 * DAY_MS
CLOCKS = {"right": 0, "behind": -YEARS_MS, "ahead": YEARS_MS}
type Lanes = list[Lane]
type Situation = Callable[[Clock, int], list[Lanes]]
"""Creates the lots. The number is the clock skew of the less used lot, in milliseconds."""
LANES = ("lane-1", "lane-2", "lane-3")


def closed(gate: int, reason: str = "") -> SetMode:
    return SetMode(gate, "closed", None, reason)


def in_use(clock: Clock, cars: int = 100) -> Lanes:
    """Three lanes, configured for 400 spaces, with gate 2 closed."""
    lanes = record(clock, LANES, 500, spaces=400)
    lanes[0].park(cars)
    lanes[0].type(closed(2, "barrier is broken"))
    settle(lanes)
    return lanes


def tried(clock: Clock, skew_ms: int, cars: int, *typed: SetSpaces | SetMode) -> Lanes:
    """A spare machine that was used for a bench test."""
    spare = record(clock, ["spare"], 10, skew_ms=skew_ms, spaces=100)
    spare[0].park(cars)
    spare[0].type(*typed)
    return spare


def spare_tried_a_month_before(clock: Clock, skew_ms: int) -> list[Lanes]:
    spare = tried(clock, skew_ms, 4, SetSpaces(50, None), closed(1))
    clock.ms += 30 * DAY_MS
    return [in_use(clock), spare]


def spare_tried_last_week(clock: Clock, skew_ms: int) -> list[Lanes]:
    lanes = in_use(clock)
    clock.ms += 30 * DAY_MS
    return [lanes, tried(clock, skew_ms, 4, SetSpaces(50, None))]


def new_machine(clock: Clock, skew_ms: int) -> list[Lanes]:
    lanes = in_use(clock)
    clock.ms += 30 * DAY_MS
    return [lanes, record(clock, ["new"], 10, skew_ms=skew_ms)]


def started_together(clock: Clock, skew_ms: int) -> list[Lanes]:
    first = record(clock, ["a"], 10, skew_ms=skew_ms)
    return [first, record(clock, ["b"], 20, spaces=400), record(clock, ["c"], 30)]


def halves(clock: Clock, skew_ms: int) -> list[Lanes]:
    one = record(clock, ["h1", "h2"], 10, skew_ms=skew_ms, spaces=400)
    one[0].park(40)
    one[0].type(closed(1, "snow"))
    other = record(clock, ["k1", "k2"], 20, spaces=400)
    other[0].park(50)
    other[0].type(closed(3, "barrier is broken"))
    return [one, other]


def wiped_machine(clock: Clock, skew_ms: int) -> list[Lanes]:
    lanes = in_use(clock)
    clock.ms += 30 * DAY_MS
    wiped = record(clock, ["lane-4"], 10, skew_ms=skew_ms)
    wiped[0].park(30)
    return [lanes, wiped]


def opened_this_morning(clock: Clock, skew_ms: int) -> list[Lanes]:
    spare = tried(clock, skew_ms, 10, SetSpaces(50, None), closed(1))
    clock.ms += 30 * DAY_MS
    lanes = record(clock, LANES[:2], 500, spaces=400)
    lanes[0].park(15)
    return [lanes, spare]


def one_lane_for_a_year(clock: Clock, skew_ms: int) -> list[Lanes]:
    lane = record(clock, LANES[:1], 500, spaces=400)
    lane[0].park(200)
    clock.ms += 30 * DAY_MS
    return [lane, record(clock, ["new"], 10, skew_ms=skew_ms, spaces=100)]


def one_lane_and_a_spare(clock: Clock, skew_ms: int) -> list[Lanes]:
    spare = tried(clock, skew_ms, 15, SetSpaces(50, None))
    clock.ms += 30 * DAY_MS
    lane = record(clock, LANES[:1], 500, spaces=400)
    lane[0].park(40)
    lane[0].type(SetSpaces(350, None))
    return [lane, spare]


def changed_in_both_halves(clock: Clock, skew_ms: int) -> list[Lanes]:
    one = record(clock, ["h1", "h2"], 10, skew_ms=skew_ms, spaces=400)
    one[0].park(40)
    one[0].type(SetSpaces(300, None))
    clock.ms += DAY_MS
    other = record(clock, ["k1", "k2"], 20, spaces=400)
    other[0].park(40)
    other[0].type(SetSpaces(320, None))
    return [one, other]


def demonstration(clock: Clock, skew_ms: int) -> list[Lanes]:
    spare = tried(clock, skew_ms, 150, SetSpaces(50, None))
    clock.ms += 30 * DAY_MS
    return [in_use(clock), spare]


def one_lane_and_two_spares(clock: Clock, skew_ms: int) -> list[Lanes]:
    """The car park grows by two machines that were tested together."""
    lane = record(clock, LANES[:1], 500, spaces=400)
    lane[0].park(1_000)
    lane[0].type(SetSpaces(350, None))
    spares = record(clock, ["spare-1", "spare-2"], 10, skew_ms=skew_ms, spaces=100)
    spares[0].park(3)
    spares[0].type(SetSpaces(50, None), closed(1))
    return [lane, spares]


def late_switch(clock: Clock, skew_ms: int) -> list[Lanes]:
    """Three lanes of one car park work from the first morning on and cannot reach each other."""
    lanes = [
        record(clock, [name], 10 * n, skew_ms=skew_ms if n == 3 else 0, spaces=400)
        for n, name in enumerate(LANES, start=1)
    ]
    for (lane,), cars in zip(lanes, (30, 25, 20), strict=True):
        lane.park(cars)
    lanes[2][0].type(closed(2, "barrier is broken"))
    return lanes


def newcomer_configured_otherwise(clock: Clock, skew_ms: int) -> list[Lanes]:
    """A car park runs on the default of 100 spaces; a new machine has another configuration."""
    lanes = record(clock, LANES, 500)
    lanes[0].park(100)
    return [lanes, record(clock, ["new"], 10, skew_ms=skew_ms, spaces=250)]


def configured_lane_was_alone(clock: Clock, skew_ms: int) -> list[Lanes]:
    """Only one lane was configured, and on the first morning only that one was unreachable."""
    lanes = record(clock, LANES, 500)
    lanes[0].park(30)
    lane = record(clock, ["lane-4"], 10, skew_ms=skew_ms, spaces=400, gates=6)
    lane[0].park(5)
    return [lanes, lane]


def thresholds_in_both_halves(clock: Clock, skew_ms: int) -> list[Lanes]:
    """Both numbers of a threshold belong together."""
    one = record(clock, ["h1", "h2"], 10, skew_ms=skew_ms, spaces=400)
    one[0].park(10)
    one[0].type(SetThreshold("almostfull", 95, 90, None))
    other = record(clock, ["k1", "k2"], 20, spaces=400)
    other[0].park(50)
    other[0].type(SetThreshold("almostfull", 80, 60, None))
    return [one, other]


EXPECTED: dict[Situation, dict[str, int | str]] = {
    spare_tried_a_month_before: {"spaces": 400, "gate1": "auto", "gate2": "closed"},
    spare_tried_last_week: {"spaces": 400, "gate2": "closed"},
    new_machine: {"spaces": 400, "gate2": "closed"},
    started_together: {"spaces": 400},
    halves: {"spaces": 400, "gate1": "closed", "gate3": "closed"},
    wiped_machine: {"spaces": 400, "gate2": "closed"},
    opened_this_morning: {"spaces": 400, "gate1": "auto"},
    one_lane_for_a_year: {"spaces": 400},
    one_lane_and_a_spare: {"spaces": 350},
    changed_in_both_halves: {"spaces": 320},
    demonstration: {"spaces": 400, "gate2": "closed"},
    one_lane_and_two_spares: {"spaces": 350, "gate1": "auto"},
    late_switch: {"spaces": 400, "gate2": "closed"},
    newcomer_configured_otherwise: {"spaces": 100},
    configured_lane_was_alone: {"spaces": 400, "gates": 6},
    thresholds_in_both_halves: {"almostfull": 80, "almostfullclear": 60},
}


def merge(records: list[Lanes], order: int | str) -> Lanes:
    """Correct every clock, and merge the lots."""
    for each in records:
        settle(each)
    lanes = [lane for each in records for lane in each]
    for lane in lanes:
        lane.skew_ms = 0
    lanes[0].clock.ms += DAY_MS
    pairs = list(combinations(lanes, 2))
    if isinstance(order, int):
        first = order * len(pairs) // 3
        pairs = pairs[first:] + pairs[:first]
    else:
        for pair in pairs:
            exchange_hellos(*pair)
    for pair in pairs:
        exchange_hellos(*pair)
        exchange(*pair)
    settle(lanes)
    return lanes


def warned(lane: Lane) -> list[dict[str, Value]]:
    """The values of each warning about a dropped setting."""
    return [warning.values for warning in DroppedSettings(lane.shared).warnings(lane.now)]
