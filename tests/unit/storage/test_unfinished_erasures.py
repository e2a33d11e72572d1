"""An erasure is carried out in steps after its commit, and no reader sees its plate meanwhile."""

import random
from collections.abc import Callable
from itertools import islice

import pytest

from parkingd.core.events.erased import erased_key
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.values.lines import ErasedLines, LineFilter, MovedLines
from parkingd.protocol.values.past import FindPlates, ReadLatest, ReadPage, ReadPast, WantedQuarter
from parkingd.storage.history import erasures, journal_table, past_search
from parkingd.storage.history.journal_table import LineQuery, greatest_seq
from tests.support.memory_history import MemoryHistory, instructions_of, run_steps
from tests.unit.storage.histories import DAY_MS, MONDAY_MS, all_counts, history_of, line, pull


@pytest.fixture(autouse=True)
def small_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(journal_table, "LINES_HASHED_MAX", 10)
    monkeypatch.setattr(erasures, "LINES_INDEXED_MAX", 10)
    monkeypatch.setattr(erasures, "LINES_REWRITTEN_MAX", 2)


def visits(count: int) -> MemoryHistory:
    """A journal in which the cars GONE1, GONE2 and KEPT3 come and go."""
    plates = ("GONE1", "GONE2", "KEPT3")
    kinds = ("entered", "exited")
    return history_of(*(line(it, kinds[it // 3 % 2], plates[it % 3]) for it in range(count)))


def forget(history: MemoryHistory, plate: str, **fields: object) -> MemoryHistory:
    """Commit an erasure, and do none of its steps."""
    until = ((erased_key(plate), MONDAY_MS + DAY_MS),)
    erased = ErasedLines(greatest_seq(history.connection), until)
    history.begin(Persist(journal_erased=(erased,), **fields))
    return history


def rows(history: MemoryHistory) -> list[tuple[object, ...]]:
    return history.connection.execute("SELECT * FROM journal").fetchall()


def plates(history: MemoryHistory) -> set[object]:
    return {plate for _, _, _, plate, *_ in rows(history)} - {None}


def test_the_commit_of_an_erasure_does_not_grow_with_the_journal() -> None:
    def cost(history: MemoryHistory) -> int:
        return instructions_of(history, lambda: forget(history, "GONE1", journal_before=1))

    assert cost(visits(600)) == cost(visits(6))


def test_no_step_of_an_erasure_grows_with_the_journal() -> None:
    def costliest_step(history: MemoryHistory) -> int:
        steps, costs = forget(history, "GONE1").erasures.finish(), []
        while history.erasures.exist():
            costs.append(instructions_of(history, lambda: next(steps)))
        assert plates(history) == {"GONE2", "KEPT3"}
        return max(costs)

    assert costliest_step(visits(1_800)) < 1.1 * costliest_step(visits(600))


READERS: dict[str, Callable[[MemoryHistory], object]] = {
    "log": lambda it: run_steps(it.lines(LineQuery(0, 99, 99, LineFilter()))),
    "past": lambda it: it.run(ReadPast(LineFilter(), 99)),
    "search": lambda it: it.run(FindPlates("GONE", 9, 0)),
    "office": lambda it: it.run(ReadLatest(MONDAY_MS)),
    "member": lambda it: it.run(ReadPage((WantedQuarter(MONDAY_MS // QUARTER_MS, ()),), 99)),
}


@pytest.mark.parametrize("reader", READERS)
def test_no_reader_gets_the_plate_of_an_unfinished_erasure(reader: str) -> None:
    history = visits(30)
    all_counts(history)
    assert "GONE1" in repr(READERS[reader](history))
    answer = repr(READERS[reader](forget(history, "GONE1")))
    assert ("GONE1" in answer, "GONE2" in answer) == (False, True)


def test_the_office_does_not_wait_for_an_erasure() -> None:
    failure = line(40, "barrier_failed", "GONE1")._replace(event=None)
    history = forget(history_of(line(39, "admitted", "GONE1"), failure), "GONE1")
    latest = history.run(ReadLatest(MONDAY_MS))
    assert [it.plate for it in (*latest.lines, *latest.barrier_lines)] == [None, None]
    assert (plates(history), latest.counts) == ({"GONE1"}, [])


def test_a_search_under_way_takes_the_steps_of_a_new_erasure(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(past_search, "SCANNED_MAX", 2)
    history = visits(30)
    steps = history.answer(ReadPast(LineFilter(plate="KEPT3"), 99))
    next(steps)
    forget(history, "GONE1")
    assert len(run_steps(steps).lines) == 10
    assert plates(history) == {"GONE2", "KEPT3"}


def test_a_caller_waits_only_for_the_erasures_before_it() -> None:
    history = forget(visits(30), "GONE1")
    first = history.erasures.finish()
    next(first)
    second = forget(history, "GONE2").erasures.finish()
    next(second)
    run_steps(first)
    assert plates(history) == {"GONE2", "KEPT3"}
    run_steps(second)
    assert plates(history) == {"KEPT3"}


def test_erasures_that_wait_together_share_one_scan() -> None:
    one = forget(visits(90), "NONE1")
    several = forget(forget(visits(90), "NONE1"), "NONE2")
    assert len(list(several.erasures.finish())) == len(list(one.erasures.finish()))


def test_a_car_that_returns_before_the_erasure_has_ended_keeps_its_new_line() -> None:
    history = forget(visits(3), "GONE1")
    history.begin(Persist(journal=(line(9, "entered", "GONE1")._replace(seq=4),)))
    forget(history, "GONE2").finish()
    assert [plate for _, _, _, plate, *_ in rows(history)] == [None, None, "KEPT3", "GONE1"]


def test_a_restart_keeps_which_regions_are_erased() -> None:
    french = (f"ALL1{REGION_MARK}F", f"BARE2{REGION_MARK}F")
    history = history_of(*(line(at, "entered", it) for at, it in enumerate((*french, "BARE2"))))
    everywhere, bare = ((erased_key(it), MONDAY_MS + 9) for it in ("ALL1", "BARE2"))
    history.begin(Persist(journal_erased=(ErasedLines(3, (everywhere, bare), (everywhere,)),)))
    MemoryHistory(history.connection).finish()
    assert plates(history) == {french[1]}


def test_copies_are_erased_too() -> None:
    history = MemoryHistory.empty()
    pull(history, visits(30))
    forget(history, "GONE1").finish()
    assert plates(history) == {"GONE2", "KEPT3"}


@pytest.mark.parametrize(
    ("first", "by_ms", "is_finished"), [(30, 2 * DAY_MS, True), (31, 9, False), (1, -9, False)]
)
def test_a_time_correction_cannot_move_a_line_out_of_an_erasure(
    first: int, by_ms: int, is_finished: bool
) -> None:
    history = forget(visits(30), "KEPT3")
    history.begin(Persist(journal_moved=(MovedLines(first, 40, 1, by_ms),)))
    assert history.erasures.exist() != is_finished
    history.finish()
    assert plates(history) == {"GONE1", "GONE2"}


def test_a_damaged_erasure_does_not_stop_the_others() -> None:
    history = forget(visits(6), "GONE1")
    history.connection.execute("INSERT INTO erasure VALUES (NULL, 'ERASED?', 6, 1, -1)")
    history.finish()
    assert (plates(history), history.erasures.exist()) == ({"GONE2", "KEPT3"}, False)


def messy_history(seed: int) -> MemoryHistory:
    """Lines out of order, with missed exits, repeated requests and corrected plates."""
    rng = random.Random(seed)
    lines = []
    for at_ms in rng.sample(range(1_000, 3 * QUARTER_MS, 1_000), 40):
        kind = rng.choice(("entered", "entered", "exited", "unmatched_exit", "denied", "corrected"))
        plate, other = rng.sample(("GONE1", "KEPT2"), 2)
        detail = {"was": other, "after_ms": rng.randrange(at_ms)} if kind == "corrected" else {}
        id_ = rng.choice((0, 0, 0, ord(plate[0])))
        lines.append(line(at_ms, kind, plate, id_=id_, **detail))
    return history_of(*lines)


@pytest.mark.parametrize("seed", range(30))
def test_an_erasure_keeps_the_counts_wherever_a_crash_interrupts_it(seed: int) -> None:
    expected = all_counts(messy_history(seed))
    history = messy_history(seed)
    if seed % 2:
        all_counts(history)
    list(islice(forget(history, "GONE1").erasures.finish(), seed))
    history = MemoryHistory(history.connection)
    assert all_counts(history) == expected
    assert "GONE1" not in repr(rows(history))
