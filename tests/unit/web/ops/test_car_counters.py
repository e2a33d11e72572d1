"""The counters of cars, summed over the nodes, equal the report. The histograms time the waits."""

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from random import Random

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    ImportRows,
    LetIn,
    PulseGate,
    RecordExit,
    SetMode,
    Track,
)
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.protocol.api.facts import BarrierAnswered
from parkingd.protocol.wire.messages import EnterAsk
from parkingd.web.ops.metrics import families
from tests.sim.engine.disk import FakeDisk, Image
from tests.support.ops_stage import OpsOnStage
from tests.support.scripted import Box, Stage
from tests.unit.carpark.lanes import site
from tests.unit.carpark.lanes.relay import CAR, ID, OTHER_ID, lane

pytestmark = pytest.mark.slow

PLATES = ("KAPI314", "MTX42", "HHZZ987")


class StageWithReports(Stage):
    def box(self, name: str, replica: int, **settings: object) -> Box:
        box = super().box(name, replica, **settings)
        box.disk = FakeDisk(Random(replica), keeps_lines=True)
        box.disk.restore(Image(replica=replica), noticed=False)
        return box


class Scraper:
    """Scrapes every node of a stage."""

    def __init__(self, stage: Stage, stack: ExitStack) -> None:
        self._stage = stage
        self._ports = [stack.enter_context(OpsOnStage(box)) for box in stage.boxes.values()]

    def sum(self, name: str, **labels: str) -> float:
        return sum(
            sample.value
            for port in self._ports
            for family in families(port.scrape())
            for sample in family.samples
            if sample.name == f"parkingd_{name}" and labels.items() <= sample.labels.items()
        )

    def cars(self) -> Counter[str]:
        """The totals of the metrics, which must be those of every node's report."""
        self._stage.pass_ms(25_000)
        came = self.sum("entries_total") + self.sum("admissions_total", decision="admitted")
        came += self.sum("imported_total")
        counted = Counter(
            entries=came - self.sum("withdrawals_total", direction="in"),
            exits=self.sum("exits_total") - self.sum("withdrawals_total", direction="out"),
            denials=self.sum("admissions_total", decision="denied"),
            stays=self.sum("stay_seconds_count"),
        )
        for box in self._stage.boxes.values():
            reported = Counter[str]()
            for _, _, entries, exits, denials, stays, _ in box.disk.history.run_counts(0).gates:
                reported.update(entries=entries, exits=exits, denials=denials, stays=stays)
            assert counted == reported
        return counted


@pytest.fixture
def scrape() -> Iterator[Callable[[Stage], Scraper]]:
    with ExitStack() as stack:
        yield lambda stage: Scraper(stage, stack)


def request(*parts: object) -> bytes:
    return Random(repr(parts)).randbytes(16)


@pytest.mark.parametrize("admission", ["local", "strong"])
@pytest.mark.parametrize("verb", [AskToEnter, Track, LetIn])
def test_repeated_readings_and_retries_at_any_node_count_once(scrape, verb, admission) -> None:
    """Each node owns one gate, so half of the requests to enter are forwarded."""
    stage = StageWithReports()
    boxes = stage.found("a", "b", gates=2, admission=admission)
    scraper = scrape(stage)
    for kind, gate in ((verb, 1), (RecordExit, 2)):
        for plate in PLATES:
            for reading in range(1 if kind is LetIn else 3):
                for box in (*boxes, *boxes):
                    box.submit(kind(plate, gate, request(gate, plate, reading)))
                stage.pass_ms(500)
                boxes.reverse()
        stage.pass_ms(15_000)
    assert scraper.cars() == Counter(entries=3, exits=3, stays=3)


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_denied_car_counts_once_however_often_it_asks(scrape, admission) -> None:
    stage = StageWithReports()
    a, b = stage.found("a", "b", gates=1, admission=admission)
    scraper = scrape(stage)
    a.submit(SetMode(1, "closed", None))
    for reading in (0, 0, 1, 2, 2):
        b.submit(AskToEnter("KAPI314", 1, request(reading)))
    stage.pass_ms(15_000)
    b.submit(AskToEnter("KAPI314", 1, request(0)))
    for _ in range(2):
        b.submit(AskToEnter("MTX42", 7, ID))
    assert scraper.cars() == Counter(denials=2)
    assert scraper.sum("admissions_total", gate="0", reason="unknown_gate") == 1


@pytest.mark.parametrize("hangs", [False, True])
@pytest.mark.parametrize("verb", [AskToEnter, Track, LetIn, RecordExit])
def test_a_delegated_car_counts_once_although_the_disk_stores_it_later(scrape, verb, hangs) -> None:
    stage = StageWithReports()
    a, b = stage.found("a", "b", gates=1)
    scraper = scrape(stage)
    if verb is RecordExit:
        b.track("KAPI314")
        stage.pass_ms(15_000)
    if hangs:
        a.commits = False
    else:
        a.disk.fail("disk full")
    a.submit(verb("KAPI314", 1, ID))
    stage.pass_ms(4_500)
    a.commits = True
    a.disk.recover()
    a.persist()
    assert [line.request for line in a.journal if line.replica == a.replica].count(ID) == 1
    assert [line.request for line in b.journal if line.replica == b.replica].count(ID) == 1
    left = int(verb is RecordExit)
    assert scraper.cars() == Counter(entries=1, exits=left, stays=left)


@pytest.mark.parametrize("names", ["a", "abc"])
def test_a_camera_that_reads_and_misreads_a_car_counts_it_once(scrape, monkeypatch, names) -> None:
    monkeypatch.setattr(site, "Stage", StageWithReports)
    lanes = site.Site(names=names, posts="in turn")
    scraper = scrape(lanes.stage)
    for camera in (site.IN, site.OUT):
        for plate in ("KAPI314", "KAPI31", "KAPI314", "KAPI314"):
            lanes.read(camera, plate, 1)
        lanes.stage.pass_ms(15_000)
    lanes.read(site.IN, "MTX4200")
    for plate, after_s in (("MTX420", 15), ("MTX4200", 1)):
        lanes.read(site.OUT, plate, after_s)
    assert scraper.cars() == Counter(entries=2, exits=2, stays=2)
    assert scraper.sum("withdrawals_total", gate="2", direction="out") == 1


def test_imports_and_cars_that_back_out_count_as_in_the_report(scrape) -> None:
    stage = StageWithReports()
    a, b = stage.found("a", "b")
    scraper = scrape(stage)
    rows = ImportRows(tuple(ImportRow(1, it, 1, None, request(it)) for it in PLATES))
    for box in (a, b):
        box.submit(rows)
    a.track("BACK1")
    b.submit(BackOut("BACK1", 1, None))
    assert scraper.cars() == Counter(entries=3)
    assert scraper.sum("withdrawals_total", gate="1", direction="in") == 1


def test_the_wait_for_a_decision_and_for_the_relay_is_timed_once(scrape) -> None:
    relay, (a, b) = lane("a", "b")
    stage, scraper = relay.stage, scrape(relay.stage)
    relay.stalled["a"], stage.holds = [], (EnterAsk,)
    b.submit(CAR, arrived_ms=stage.mono_ms - 30)
    stage.pass_ms(40)
    stage.release()
    stage.pass_ms(200)
    a.observe(BarrierAnswered(relay.stalled.pop("a")[0].number, None))
    b.track("MTX42")
    assert scraper.sum("decision_seconds_count") == scraper.sum("opening_seconds_count") == 1
    assert scraper.sum("decision_seconds_sum") == pytest.approx(0.07)
    assert scraper.sum("opening_seconds_sum") == pytest.approx(0.27)
    b.submit(replace(CAR, request=OTHER_ID))  # A second reading gets no pulse of its own.
    assert scraper.sum("opening_seconds_count") == 1
    b.submit(PulseGate(1, None))
    assert scraper.sum("decision_seconds_count") == 3
    assert scraper.sum("opening_seconds_count") == 2
