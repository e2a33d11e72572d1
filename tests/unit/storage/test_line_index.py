"""The index of the journal changes no answer, keeps reads short, and keeps no erased plate."""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from random import Random

import pytest

from parkingd.core.events.erased import erased_key, plate_hash
from parkingd.core.plates.normalization import (
    REGION_MARK,
    is_unreadable,
    may_be_same_car,
    unreadable_key,
    without_region,
)
from parkingd.core.plates.similarity import plate_distance
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import AT_GATE, SNAPSHOT_JOINED
from parkingd.protocol.values.lines import (
    SECOND_PLATES,
    ErasedLines,
    LineFilter,
    MovedLines,
    Occurrence,
)
from parkingd.protocol.values.past import FindPlates, ReadPast
from parkingd.storage.damage.rebuild import rebuild_at_start
from parkingd.storage.history import line_index, office_lines
from parkingd.storage.history.history import History
from parkingd.storage.history.journal_table import LineQuery, greatest_seq, lines_at
from parkingd.storage.state.database import Database
from parkingd.storage.state.scrub import scrub_in_steps
from tests.support.memory_history import MemoryHistory, instructions_of, run_steps
from tests.unit.storage.histories import MONDAY_MS, history_of, line, past_of, pull, write

BLOCK_LINES = 8
HOUR_MS = 3_600_000
CYRILLIC = "\N{CYRILLIC CAPITAL LETTER KA}\N{CYRILLIC CAPITAL LETTER A}314"
"""A key of version 0.1.0, which is KA314 today."""
BARE = ("KA314", "KA3I4", "KA3145", "MÜ77", "MU77", "京A123", "沪A123", "B1")
PLATES = (*BARE, *(f"{it}{REGION_MARK}{region}" for it in BARE[::3] for region in ("D", "F")))
TYPES = ("entered", "exited", "denied", "listed", "action", "gate_pulsed", SNAPSHOT_JOINED)


@pytest.fixture(autouse=True)
def small_blocks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(line_index, "BLOCK_LINES", BLOCK_LINES)
    monkeypatch.setattr(office_lines, "FETCHED_MIN", 2)


def random_lines(rng: Random, origin: int, numbers: range) -> list[Occurrence]:
    lines = []
    for number in numbers:
        at_ms = max(0, number - rng.choice((0, 0, 0, 40))) * HOUR_MS + 2 * number + origin
        plate = rng.choice((*PLATES, CYRILLIC, None, unreadable_key(b"1")))
        second = {rng.choice(SECOND_PLATES): rng.choice(PLATES)} if rng.random() < 0.2 else {}
        kind = "listed" if plate == CYRILLIC else rng.choices(TYPES, (9, 9, 4, 2, 1, 1, 1))[0]
        lines.append(line(at_ms, kind, plate, origin, **second))
    return lines


def all_lines(history: History) -> list[Occurrence]:
    seqs = [seq for (seq,) in history.connection.execute("SELECT seq FROM journal")]
    return lines_at(history.connection, seqs)


def blocks_in(history: History) -> int:
    return history.connection.execute("SELECT count(*) FROM line_block").fetchone()[0]


def log_of(history: History, wanted: LineFilter, after: int = 0) -> tuple[list[int], int | None]:
    """The seqs that a reader gets, and the last snapshot that it passes."""
    seqs, snapshot, last = [], None, greatest_seq(history.connection)
    while after < last:
        found = run_steps(history.lines(LineQuery(after, last, 5, wanted)))
        seqs += [it.seq for it in found.lines]
        after, snapshot = found.upto, found.snapshot or snapshot
    return seqs, snapshot


def is_wanted(it: Occurrence, wanted: LineFilter) -> bool:
    since_ms, until_ms, types, plate = wanted
    seconds = [
        value
        for key, value in it.detail
        if key in SECOND_PLATES and (it.type, key) != ("denied", "like")
    ]
    return (
        (since_ms or 0) <= it.at_ms < (until_ms or 2**62)
        and it.type in (types or TYPES)
        and (plate in (None, *seconds) or may_be_same_car(it.plate or "", plate))
    )


def searched(past: tuple[Occurrence, ...], text: str, count: int) -> set[tuple[str, int]]:
    cars = [it for it in past if it.type in AT_GATE and it.plate]
    latest = {it.plate: it.at_ms for it in cars if not is_unreadable(it.plate)}
    ranked = sorted(
        (text != bare, text not in bare, -at_ms, plate)
        for plate, at_ms in latest.items()
        for bare in [without_region(plate)]
        if text in bare or (len(text) >= 4 and plate_distance(text, bare) is not None)
    )
    return {(plate, latest[plate]) for *_, plate in ranked[:count]}


def check_answers(history: MemoryHistory, rng: Random) -> None:
    past, own = past_of(history), [it for it in all_lines(history) if it.seq > 0]
    for _ in range(12):
        times_ms = (rng.choice((None, MONDAY_MS + rng.randrange(200) * HOUR_MS)) for _ in "ab")
        types = tuple(rng.sample(TYPES, rng.randrange(3)))
        wanted = LineFilter(*times_ms, types, rng.choice((None, *BARE)))
        assert past_of(history, **wanted._asdict()) == tuple(
            it for it in past if is_wanted(it, wanted)
        )
        after = rng.choice((0, rng.choice(own).seq))
        later = [it for it in own if it.seq > after]
        assert log_of(history, wanted, after) == (
            [it.seq for it in later if is_wanted(it, wanted)],
            max((it.seq for it in later if it.type == SNAPSHOT_JOINED), default=None),
        )
    for text in (*BARE, "A", "31", "XA314", "A123", "京A124", "MÖ77", "PLA"):
        limit = rng.choice((1, 3, 50))
        found = history.run(FindPlates(text, limit, 0)).lines
        assert {(it.plate, it.at_ms) for it in found} == searched(past, text, limit + 1)


@pytest.mark.parametrize("seed", range(4))
def test_the_answers_are_those_of_a_scan_whatever_happens_to_the_lines(seed: int) -> None:
    rng, history, member = Random(seed), MemoryHistory.empty(), MemoryHistory.empty()
    for start in range(0, 200, 40):
        numbers = range(start, start + 40)
        write(history, *random_lines(rng, 0, numbers))
        pull(history, write(member, *random_lines(rng, 1, numbers[::2])))
        history.apply(Persist(journal_before=MONDAY_MS + start // 4 * HOUR_MS))
        assert blocks_in(history)
        check_answers(history, rng)
        last = greatest_seq(history.connection)
        history.begin(Persist(journal_moved=(MovedLines(last - 20, last - 12, 0, HOUR_MS),)))
        check_answers(history, rng)
        cut_off = ((erased_key(rng.choice(PLATES)), MONDAY_MS + (start + 20) * HOUR_MS),)
        erased = ErasedLines(last, cut_off, rng.choice(((), cut_off)))
        assert history.run_counts(0).gates
        expected = [erased.without(it).plate for it in all_lines(history)]
        history.apply(Persist(journal_erased=(erased,)))
        assert [it.plate for it in all_lines(history)] == expected
        assert all(erased.without(it) is it for it in all_lines(history))
        check_answers(history, rng)


def erase_ka314(history: MemoryHistory) -> None:
    cut_off = ((erased_key("KA314"), 2**50),)
    history.begin(Persist(journal_erased=(ErasedLines(2**50, cut_off, cut_off),)))
    run_steps(history.erasures.finish())


READS: dict[str, Callable[[MemoryHistory], object]] = {
    "past": lambda it: past_of(it, plate="KA314"),
    "rare type": lambda it: past_of(it, types=("listed",)),
    "by hand": lambda it: it.run(ReadPast(LineFilter(), 9, manual=True)),
    "log": lambda it: log_of(it, LineFilter(plate="KA314")),
    "log since": lambda it: log_of(it, LineFilter(since_ms=MONDAY_MS + HOUR_MS)),
    "search": lambda it: it.run(FindPlates("KA314", 9, 0)),
    "erasure": erase_ka314,
}


@pytest.mark.parametrize("read", READS)
def test_a_read_does_not_visit_the_other_lines(read: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def cost(blocks: int) -> int:
        others = (
            line(at_ms, "entered", f"京{at_ms}{REGION_MARK}CN", read_as=f"京{at_ms}O")
            for at_ms in range(1, 256 * blocks)
        )
        history = history_of(line(0, "entered", f"KA314{REGION_MARK}D"), *others)
        history.run_counts(0)
        return instructions_of(history, lambda: READS[read](history))

    monkeypatch.setattr(line_index, "BLOCK_LINES", 256)
    assert cost(4) - cost(1) < 3 * 256


def test_the_entry_of_a_car_that_was_let_in_is_found_by_its_action() -> None:
    entry = line(1, "entered", "KA314", author="ann")
    action = line(2, "action", None, verb="let_in", name="gate 1", by="ann")
    history = history_of(entry, action, *(line(it, "entered", f"B{it}") for it in range(3, 20)))
    assert history.run_counts(0).gates
    assert blocks_in(history)
    found = history.run(ReadPast(LineFilter(), 9, manual=True)).lines
    assert [it.type for it in found] == ["action", "entered"]


def test_a_block_that_has_begun_to_expire_is_not_written_again() -> None:
    lines = [line((it + 3) % 24, "entered", f"B{it}") for it in range(24)]
    history = write(MemoryHistory.empty(), *lines, journal_before=MONDAY_MS)
    assert blocks_in(history) == 3
    write(history, line(30, "entered", "B30"), journal_before=MONDAY_MS + 1)
    assert blocks_in(history) == 2


def indexed_file(path: Path) -> None:
    lines = [line(it, "entered", f"B{it}" if it != 3 else "KA314") for it in range(1, 25)]
    with closing(Database.open(path)) as database:
        database.begin()
        database.apply(Persist(journal=tuple(it._replace(seq=it.event - 1) for it in lines)))
        database.commit()
        run_steps(database.history.upkeep())
        assert blocks_in(database.history) == 3


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM journal WHERE seq = 3",
        "REPLACE INTO journal (seq, at_ms, type, detail) VALUES (3, 0, 'entered', '{}')",
    ],
)
def test_a_version_without_the_index_leaves_no_trace_of_a_plate(
    tmp_path: Path, statement: str
) -> None:
    path, key = tmp_path / "db", plate_hash("KA314")[1:3].hex()
    indexed_file(path)
    assert f"{key}:2".encode() in path.read_bytes()
    with closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.execute("PRAGMA secure_delete = ON")
        connection.execute(statement)
    with closing(Database.open(path)) as database:
        run_steps(scrub_in_steps(database))
        assert blocks_in(database.history) == 2
    assert b"KA314" not in path.read_bytes()
    assert f"{key}:2".encode() not in path.read_bytes()


def test_a_rebuilt_database_takes_no_row_of_the_index_and_indexes_again(tmp_path: Path) -> None:
    def rows(database: Database) -> list[object]:
        tables = ("journal", "lot_count", "anchor", "journal_gap", "retention", "erasure")
        sql = "SELECT count(*) FROM "
        return [database.connection.execute(sql + it).fetchone() for it in tables]

    indexed_file(tmp_path / "db")
    with closing(Database.open(tmp_path / "db")) as database:
        before = rows(database)
    rebuild_at_start(tmp_path / "db", "a test")
    with closing(Database.open(tmp_path / "db")) as database:
        assert (rows(database), blocks_in(database.history)) == (before, 0)
        run_steps(database.history.upkeep())
        assert blocks_in(database.history) == 3
        assert log_of(database.history, LineFilter(plate="KA314")) == ([3], None)
