"""A month of a company that fills its limit, in a car park for known plates only.

On each working day, some of its cars come in the morning and leave in the afternoon. The entrance
reads every plate right, and only the exit errs. A denied driver goes away. Delivery vans come in by
a key, which no node learns of, and the exit reads them right.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from parkingd.carpark.api.commands import SetLimit
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.values.past import ReadGroupUsage
from tests.sim.month.nodes import Nodes
from tests.sim.month.traffic import DAY, HOUR, Cameras, random_plate, readings_of
from tests.support.memory_history import MemoryHistory, run_steps
from tests.support.ruled_lots import put

GROUP, PLATES, LIMIT = "acme", 30, 10
DAYS = 31
"""From a Monday on, 23 of them are working days."""
REPORT_DAYS = 28
"""The report covers the last days, because the journal does not keep the whole month."""
_VAN = "a van"


class Scenario(NamedTuple):
    cameras: Cameras
    cars: int = LIMIT
    """The company's cars that come on a working day."""
    residents: int = 0
    """The company's further cars, which stay for the whole month."""
    others: int = 0
    """The cars that come on a working day, of as many further plates with a ticket and no group."""
    vans: int = 0
    """The delivery vans on a working day."""


@dataclass
class Month:
    denied: int = 0
    """The drivers who were denied although fewer cars than the limit were really inside."""
    above: int = 0
    """The cars that came in although the limit was really reached."""
    parked_s: float = 0
    reported_s: float = 0
    """The length of the company's finished stays: really, and by the report."""


class _Passage(NamedTuple):
    time: float
    plate: str
    readings: tuple[str, ...] | None
    """What the exit reads; None for an arrival."""


def play(seed: int, scenario: Scenario, days: int = DAYS) -> Month:
    rng, nodes, month = Random(seed), Nodes("a", ("admit", "known")), Month()
    (box,) = nodes.boxes
    box.disk.keeps_lines, box.disk.history = True, MemoryHistory.empty()
    company = [random_plate(rng) for _ in range(PLATES)]
    others = [random_plate(rng) for _ in range(PLATES if scenario.others else 0)]
    for plate in (*company, *others):
        put(box, plate, group=GROUP if plate in company else "")
    box.ask(SetLimit(GROUP, LIMIT, None), Change)
    inside: dict[str, float] = {}
    report_begins = (days - REPORT_DAYS) * DAY
    passages = [*_passages(rng, scenario, days, company, others), *_vans(rng, scenario, days)]
    for time, plate, readings in sorted(passages):
        nodes.advance(time)
        if readings is None:
            is_admitted = nodes.read(plate, 1) == "ok"
            if plate in company:
                has_place = len(inside.keys() & company) < LIMIT
                month.denied += has_place and not is_admitted
                month.above += is_admitted and not has_place
            if is_admitted:
                inside[plate] = time
        elif plate in inside or plate == _VAN:
            came = inside.pop(plate, time)
            month.parked_s += time - came if plate in company and came > report_begins else 0
            for reading in readings:
                nodes.read(reading, 2)
    nodes.advance(days * DAY)
    period = box.now.wall_ms - REPORT_DAYS * DAY * 1_000, box.now.wall_ms
    query = ReadGroupUsage(*period, run_steps(box.node.office.cars_inside()))
    (row,) = (it for it in box.disk.history.run(query).groups if it.group == GROUP)
    month.reported_s = (row.parked_ms - row.inside_ms) / 1_000
    return month


def _passages(
    rng: Random, scenario: Scenario, days: int, company: list[str], others: list[str]
) -> Iterator[_Passage]:
    """The passages do not depend on the decisions, so that two versions get the same traffic."""
    for number, plate in enumerate(company[: scenario.residents], 1):
        yield _Passage(number * 60, plate, None)
    for day in _working_days(days):
        commuters = rng.sample(company[scenario.residents :], scenario.cars)
        for plate in (*commuters, *rng.sample(others, scenario.others)):
            comes = day * DAY + rng.triangular(6, 10) * HOUR
            yield _Passage(comes, plate, None)
            leaves = comes + rng.uniform(7, 10) * HOUR
            yield _Passage(leaves, plate, readings_of(rng, plate, scenario.cameras))


def _vans(rng: Random, scenario: Scenario, days: int) -> Iterator[_Passage]:
    plates = [random_plate(rng) for _ in range(3 * scenario.vans)]
    for day in _working_days(days):
        for plate in rng.sample(plates, scenario.vans):
            yield _Passage(day * DAY + rng.uniform(7, 17) * HOUR, _VAN, (plate,))


def _working_days(days: int) -> list[int]:
    return [it for it in range(days) if it % 7 < 5]
