"""The report by group on scripted nodes, against a list of stays that the test keeps itself."""

import random
from dataclasses import dataclass

import pytest

from parkingd.carpark.api.commands import (
    BackOut,
    Correct,
    ForgetPlate,
    Remove,
    SetRule,
    Track,
    UnlistPlate,
)
from parkingd.carpark.api.outcomes import Change, Entry
from parkingd.protocol.values.past import ReadGroupUsage
from tests.support.memory_history import MemoryHistory, run_steps
from tests.support.ruled_lots import lot_with, put
from tests.support.scripted import Box

pytestmark = pytest.mark.slow

PLATES = ("AAA111", "CCC333", "KKK444", "MMM777", "XXX999")
SECOND = 1_000


def _nodes(**rules: str | int) -> list[Box]:
    boxes = lot_with("a", "b", **rules)
    for box in boxes:
        box.disk.keeps_lines, box.disk.history = True, MemoryHistory.empty()
    return boxes


def _report(box: Box, since_ms: int, until_ms: int) -> dict[str, tuple[int, ...]]:
    inside = run_steps(box.node.office.cars_inside())
    found = box.disk.history.run(ReadGroupUsage(since_ms, until_ms, inside))
    return {group: tuple(numbers) for group, *numbers in found.groups}


@dataclass
class Visit:
    group: str
    came: int
    left: int | None = None
    is_lost: bool = False


def _expected(visits: list[Visit], since: int, until: int) -> dict[str, tuple[int, ...]]:
    """Count the cars of each second."""
    rows = {}
    for group in {it.group for it in visits}:
        own = [it for it in visits if it.group == group]
        entered = [it for it in own if since <= it.came < until]
        parked = parked_inside = peak = 0
        for second in range(since, until, SECOND):
            there = [it for it in own if not it.is_lost and it.came <= second < (it.left or until)]
            parked += SECOND * len(there)
            parked_inside += SECOND * sum(it.left is None for it in there)
            peak = max(peak, len(there) + sum(it.is_lost and it.came == second for it in own))
        inside = sum(it.left is None and not it.is_lost and it.came < until for it in own)
        lost = sum(it.is_lost for it in entered)
        if peak:
            rows[group] = (len(entered), parked, peak, inside, parked_inside, lost)
    return rows


class Site:
    """Acts at random, and notes what has really happened."""

    def __init__(self, seed: int) -> None:
        self.rng = random.Random(seed)
        self.boxes = _nodes()
        self.visits: list[Visit] = []
        self.inside: dict[str, Visit] = {}
        self.tickets: dict[str, tuple[str, int]] = {}

    def step(self) -> None:
        actions = [self.come, self.leave] * 3 + [self.sell] * 2
        actions += [self.cancel, self.misread, self.remove, self.back_out, self.erase]
        self.rng.choice(actions)(self.rng.choice(self.boxes), self.rng.choice(PLATES))
        self.boxes[0].stage.pass_ms(2 * SECOND)

    def _group(self, plate: str, at_ms: int) -> str:
        group, end = self.tickets.get(plate, ("", 0))
        return group if at_ms < end else ""

    def sell(self, box: Box, plate: str) -> None:
        group, end = self.rng.choice(("acme", "staff")), box.now.wall_ms + 61 * SECOND
        put(box, plate, group=group, until_ms=end)
        self.tickets[plate] = group, end

    def cancel(self, box: Box, plate: str) -> None:
        if self.tickets.pop(plate, None):
            box.ask(UnlistPlate(plate), Change)

    def come(self, box: Box, plate: str, read_as: str = "") -> None:
        box.ask(Track(read_as or plate, 1, self.rng.randbytes(16), by="lane"), Entry)
        if plate in self.inside:
            self.inside[plate].is_lost = True
        self.inside[plate] = Visit(self._group(plate, box.now.wall_ms), box.now.wall_ms)
        self.visits.append(self.inside[plate])

    def leave(self, box: Box, plate: str) -> None:
        box.exit(plate, self.rng.randbytes(16), 2)
        if plate in self.inside:
            self.inside.pop(plate).left = box.now.wall_ms

    def misread(self, box: Box, plate: str) -> None:
        wrong = self.rng.choice(PLATES)
        if wrong != plate and not self.inside.keys() & {plate, wrong}:
            self.come(box, plate, wrong)
            box.stage.pass_ms(4 * SECOND)
            box.ask(Correct(wrong, plate, self.rng.randbytes(16)), Change)

    def remove(self, box: Box, plate: str) -> None:
        if plate in self.inside:
            box.ask(Remove(plate, None, self.rng.randbytes(16)), Change)
            self.inside.pop(plate).is_lost = True

    def back_out(self, box: Box, plate: str) -> None:
        visit = self.inside.get(plate)
        if visit and visit.group != self._group(plate, visit.came):
            return  # A restored stay takes its group from the changed ticket.
        (box.exit if plate in self.inside else box.track)(plate, self.rng.randbytes(16), 3)
        box.stage.pass_ms(2 * SECOND)
        assert box.ask(BackOut(plate, 3, self.rng.randbytes(16)), Change).created

    def erase(self, box: Box, plate: str) -> None:
        if plate not in self.inside:
            self.cancel(box, plate)
            box.ask(ForgetPlate(plate), Change)


@pytest.mark.parametrize("seed", [0, 40])
def test_every_node_reports_the_real_stays_of_any_period(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("parkingd.storage.history.group_lines.PAGE_LINES", 3)
    monkeypatch.setattr("parkingd.storage.history.finished_stays.PAGE_LINES", 3)
    monkeypatch.setattr("parkingd.storage.history.finished_stays.LINES_LEFT", 0)
    site = Site(seed)
    first_ms = site.boxes[0].now.wall_ms
    for _ in range(80):
        site.step()
    times = range(first_ms, site.boxes[0].now.wall_ms, SECOND)
    for period in [(times[0], times[-1]), *(sorted(site.rng.sample(times, 2)) for _ in range(8))]:
        for box in site.boxes:
            assert _report(box, *period) == _expected(site.visits, *period)


def test_a_stay_counts_once_whatever_each_side_of_a_partition_has_seen() -> None:
    a, b = _nodes()
    for plate in PLATES:
        put(a, plate, group="acme")
    a.stage.pass_ms(SECOND)
    a.stage.partition("a")
    since_ms = a.now.wall_ms
    a.track("AAA111", b"1" * 16)
    for box in (a, b):
        box.track("CCC333", b"2" * 16)
    a.stage.pass_ms(10 * SECOND)
    b.exit("AAA111", b"3" * 16)
    for box in (a, b):
        box.exit("CCC333", box.name.encode() * 16)
    a.stage.heal()
    a.stage.pass_ms(30 * SECOND)
    for box in (a, b):
        assert _report(box, since_ms, a.now.wall_ms) == {"acme": (2, 20_000, 2, 0, 0, 0)}
        assert _report(box, since_ms + SECOND, a.now.wall_ms) == {"acme": (0, 18_000, 2, 0, 0, 0)}


def test_a_car_that_is_probably_gone_adds_no_hours() -> None:
    a, _ = _nodes(count="likely")
    put(a, "AAA111", group="acme")
    until_ms = a.now.wall_ms
    since_ms = until_ms - 7_200_000
    a.ask(Track("AAA111", 1, bytes(16), since_ms), Entry)
    assert _report(a, since_ms, until_ms) == {"acme": (1, 7_200_000, 1, 1, 7_200_000, 0)}
    a.ask(SetRule("stayhours", 1, None), Change)
    a.stage.pass_ms(2 * SECOND)
    assert _report(a, since_ms, until_ms) == {"acme": (1, 0, 1, 0, 0, 1)}


def test_a_car_that_leaves_while_the_report_is_made_counts_once() -> None:
    a, _ = _nodes()
    a.track("AAA111")
    a.stage.pass_ms(SECOND)
    query = ReadGroupUsage(0, a.now.wall_ms, run_steps(a.node.office.cars_inside()))
    a.exit("AAA111")
    assert a.disk.history.run(query).groups == [("", 1, SECOND, 1, 0, 0, 0)]


def test_a_stay_that_arrives_after_its_erasure_keeps_its_group() -> None:
    a, b = _nodes()
    put(a, "AAA111", group="acme")
    a.stage.partition("a")
    a.track("AAA111")
    a.stage.pass_ms(10 * SECOND)
    a.exit("AAA111")
    a.ask(ForgetPlate("AAA111"), Change)
    a.stage.pass_ms(10 * SECOND)
    a.stage.heal()
    a.stage.pass_ms(20 * SECOND)
    for box in (a, b):
        assert _report(box, 0, a.now.wall_ms) == {"acme": (1, 10_000, 1, 0, 0, 0)}


def _misread_exit(reading: str = "AAA11", **rules: str | int) -> tuple[list[Box], int]:
    """A car of acme stays for 10 s, and leaves with this reading. Returns when it came."""
    a, b = _nodes(**{"count": "likely", **rules})
    put(a, "AAA111", group="acme")
    came_ms = a.now.wall_ms
    a.track("AAA111")
    a.stage.pass_ms(10 * SECOND)
    b.exit(reading, gate=2)
    a.stage.pass_ms(2 * SECOND)
    return [a, b], came_ms


HAS_HOURS, HAS_NO_EXIT = (1, 10_000, 1, 0, 0, 0), (1, 0, 1, 0, 0, 1)


@pytest.mark.parametrize("sequel", ["none", "return", "removal"])
def test_the_exit_of_a_similar_plate_gives_a_stay_its_hours_in_every_period(sequel: str) -> None:
    (a, b), came_ms = _misread_exit()
    until_ms = a.now.wall_ms
    if sequel == "return":
        a.track("AAA111")
    elif sequel == "removal":
        a.ask(Remove("AAA111", None, bytes(16)), Change)
    a.stage.pass_ms(2 * SECOND)
    middle_ms = came_ms + 4 * SECOND
    for box in (a, b):
        assert _report(box, came_ms, until_ms) == {"acme": HAS_HOURS}
        assert _report(box, came_ms, middle_ms) == {"acme": (1, 4_000, 1, 0, 0, 0)}
        assert _report(box, middle_ms, until_ms) == {"acme": (0, 6_000, 1, 0, 0, 0)}
        assert _report(box, until_ms - SECOND, until_ms) == {}


def test_under_an_exact_count_such_a_stay_lasts_until_it_is_removed() -> None:
    (a, _), came_ms = _misread_exit(count="listed")
    assert _report(a, came_ms, a.now.wall_ms) == {"acme": (1, 12_000, 1, 1, 12_000, 0)}
    a.ask(Remove("AAA111", None, bytes(16)), Change)
    assert _report(a, came_ms, a.now.wall_ms) == {"acme": HAS_HOURS}


@pytest.mark.parametrize("reading", ["NO_PLATE", "AAA1"])
def test_an_unreadable_or_dissimilar_exit_gives_no_hours(reading: str) -> None:
    (a, _), came_ms = _misread_exit(reading)
    a.ask(Remove("AAA111", None, bytes(16)), Change)
    assert _report(a, came_ms, a.now.wall_ms) == {"acme": HAS_NO_EXIT}


def test_a_similar_exit_that_backs_out_gives_no_hours() -> None:
    (a, b), came_ms = _misread_exit()
    assert b.ask(BackOut("AAA11", 2, b"1" * 16), Change).created
    a.stage.pass_ms(2 * SECOND)
    a.ask(Remove("AAA111", None, bytes(16)), Change)
    assert _report(a, came_ms, a.now.wall_ms) == {"acme": HAS_NO_EXIT}


@pytest.mark.parametrize("sequel", ["return", "removal", "withdrawn return"])
def test_a_similar_exit_ends_no_stay_that_was_over(sequel: str) -> None:
    (a, _), came_ms = _misread_exit("NO_PLATE")
    until_ms = a.now.wall_ms
    if sequel == "removal":
        a.ask(Remove("AAA111", None, bytes(16)), Change)
    else:
        a.track("AAA111", b"1" * 16)
        a.stage.pass_ms(2 * SECOND)
    if sequel == "return":
        a.exit("AAA111", gate=2)
    elif sequel == "withdrawn return":
        assert a.ask(BackOut("AAA111", 1, b"2" * 16), Change).created
    a.stage.pass_ms(2 * SECOND)
    a.exit("AAA11", gate=2)
    is_restored = sequel == "withdrawn return"
    expected = (1, 12_000, 1, 0, 0, 0) if is_restored else HAS_NO_EXIT
    assert _report(a, came_ms, until_ms) == {"acme": expected}


def test_one_exit_ends_only_the_most_similar_stay() -> None:
    a, _ = _nodes(count="likely")
    came_ms = a.now.wall_ms
    for plate, group in (("AAA110", "acme"), ("AAA117", "staff")):
        put(a, plate, group=group)
        a.track(plate)
    a.stage.pass_ms(10 * SECOND)
    a.exit("AAA11O", gate=2)
    a.ask(Remove("AAA117", None, bytes(16)), Change)
    a.stage.pass_ms(SECOND)
    assert _report(a, came_ms, a.now.wall_ms) == {"acme": HAS_HOURS, "staff": HAS_NO_EXIT}
