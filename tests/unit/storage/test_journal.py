"""The journal on real files: lines are read back as written, and old lines expire."""

import queue
import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.errors import StorageError
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.facts import Fact, Persisted
from parkingd.protocol.values.lines import LineFilter, MovedLines, Occurrence
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.history import journal_table
from parkingd.storage.history.journal_table import LineQuery, LineSlice, read_lines
from parkingd.storage.state.database import Database
from parkingd.storage.store import SqliteStore
from tests import ROOT
from tests.support.memory_history import run_steps
from tests.support.polling import TIMEOUT_S, until

WALL_MS = 1_760_000_000_000
"""So early that a new journal begins at 1."""
FORMAT_1 = ROOT / "tests/support/golden/database-1.sql"
GREAT = 2**64 - 2
"""A replica id that does not fit a signed integer."""


class Node:
    """A data directory and its open store."""

    def __init__(self, path: Path) -> None:
        self.facts: queue.SimpleQueue[Fact] = queue.SimpleQueue()
        self.data_dir = DataDir.open(path, cluster="c", name="n")
        self.store, self.state = SqliteStore.open(
            self.data_dir, wall_ms=WALL_MS, on_fact=self.facts.put
        )

    def commit(self, batch: Persist) -> None:
        self.store.submit(batch)
        while self.facts.get(timeout=TIMEOUT_S) != Persisted(batch.token, batch.own_seq):
            pass

    def read(self, query: LineQuery) -> LineSlice | StorageError:
        answer: queue.SimpleQueue[LineSlice | StorageError] = queue.SimpleQueue()
        self.store.read_journal(query, answer.put)
        return answer.get(timeout=TIMEOUT_S)

    def lines(self, after: int = 0, limit: int = 1_000, **asked: object) -> list[Occurrence]:
        found = self.read(LineQuery(after, 10**6, limit, LineFilter(**asked)))  # type: ignore[arg-type]
        assert isinstance(found, LineSlice)
        return list(found.lines)

    def close(self) -> None:
        assert self.store.close(TIMEOUT_S)
        self.data_dir.close()


@pytest.fixture
def node(tmp_path: Path) -> Iterator[Node]:
    node = Node(tmp_path / "n")
    yield node
    node.close()


def line(seq: int, at_ms: int = WALL_MS, **rest: object) -> Occurrence:
    return Occurrence(seq, at_ms, **{"type": "entered", "plate": f"CAR{seq}", **rest})  # type: ignore[arg-type]


FULL = Occurrence(
    3,
    WALL_MS + 5,
    "corrected",
    "KÄ1",
    2,
    "gary",
    GREAT,
    17,
    "a reason",
    b"r" * 16,
    (("was", "KÅ1"), ("stay_s", 7), ("owner", None), ("claims", ("a", "b"))),
)
LINES = (line(1), line(2, WALL_MS + 1, type="exited", gate=4), FULL, line(4, WALL_MS + 9))


@pytest.mark.parametrize(
    ("asked", "seqs"),
    [
        ({}, [1, 2, 3, 4]),
        ({"after": 2}, [3, 4]),
        ({"limit": 2}, [1, 2]),
        ({"since_ms": WALL_MS + 1, "until_ms": WALL_MS + 9}, [2, 3]),
        ({"types": ("exited", "corrected")}, [2, 3]),
        ({"plate": "CAR2"}, [2]),
        ({"plate": "KÄ1"}, [3]),
        ({"plate": "KÅ1"}, [3]),
        ({"plate": "WAS"}, []),
    ],
)
def test_lines_are_read_back_unchanged_and_filtered_by_the_query(
    node: Node, asked: dict[str, object], seqs: list[int]
) -> None:
    node.commit(Persist(journal=LINES, token=1))
    found = node.lines(**asked)  # type: ignore[arg-type]
    assert found == [LINES[seq - 1] for seq in seqs]


def test_a_long_journal_is_read_in_slices_that_report_how_far_they_scanned(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(journal_table, "LINES_READ_MAX", 10)
    node.commit(Persist(journal=tuple(map(line, range(1, 1_001))), token=1))
    nothing = LineFilter(plate="NOBODY")
    assert node.read(LineQuery(0, 1_000, 5, nothing)) == LineSlice((), 10, 1)
    assert node.read(LineQuery(995, 998, 5, nothing)) == LineSlice((), 998, 1)
    found = node.read(LineQuery(400, 1_000, 5, LineFilter()))
    assert isinstance(found, LineSlice)
    assert ([each.seq for each in found.lines], found.upto) == ([401, 402, 403, 404, 405], 405)


def test_lines_are_committed_atomically_with_their_events(tmp_path: Path) -> None:
    database = Database.open(tmp_path / "db")
    many = tuple(map(line, range(1, 701)))
    batch = Persist(records=((7, 1, b"car"),), journal=many)
    with closing(database):
        database.begin()
        database.apply(batch)
        database.roll_back()
        assert ((*database.load().records,), database.load().journal_seq) == ((), 0)
        database.begin()
        database.apply(batch)
        database.commit()
        assert ((*database.load().records,), database.load().journal_seq) == (
            ((7, 1, b"car"),),
            700,
        )
        found = read_lines(database.connection, LineQuery(0, 700, 1_000, LineFilter()))
        assert found.lines == many


def like(seq: int, **other: object) -> Occurrence:
    here = FULL._replace(seq=seq, at_ms=WALL_MS + seq, plate=f"P{seq}", gate=seq, event=seq + 9)
    return here._replace(request=bytes([seq]) * 16, **other)  # type: ignore[arg-type]


def test_nearly_identical_lines_are_each_read_back_unchanged(node: Node) -> None:
    """The lines of a batch are inserted by one statement, which binds their shared values once."""
    batches = [
        [like(seq) for seq in range(1, 6)],
        [like(6), like(7, type="entered")],
        [like(8), like(9, member="ann")],
        [like(10), like(11, replica=7)],
        [like(12), like(13, reason=None)],
        [like(14), like(15, detail=())],
    ]
    for token, lines in enumerate(batches, start=1):
        node.commit(Persist(journal=tuple(lines), token=token))
    assert node.lines() == [each for lines in batches for each in lines]


def test_wiping_the_state_keeps_the_journal(node: Node) -> None:
    node.commit(Persist(records=((7, 1, b"car"),), journal=LINES[:2], token=1))
    node.commit(Persist(wipe=True, journal=LINES[2:], token=2))
    assert node.lines() == list(LINES)


# --- expiry --------- -------------------------------------------------------------------------


OLD = [line(seq, WALL_MS - 1) for seq in range(1, 96)]
YOUNG = [line(96), line(98, WALL_MS + 5)]
LATE = line(97, WALL_MS - 2)


def test_one_commit_deletes_a_bounded_number_of_lines(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(journal_table, "LINES_EXPIRED_MAX", 10)
    with closing(Database.open(tmp_path / "db")) as database:
        database.begin()
        database.apply(Persist(journal=(*OLD, YOUNG[0], LATE, YOUNG[1]), journal_before=0))
        run_steps(database.history.counts(0))  # Lines are counted before they are deleted.
        database.apply(Persist(journal_before=WALL_MS))
        database.commit()
        assert database.history.overdue_ms == WALL_MS
        left = read_lines(database.connection, LineQuery(0, 98, 1_000, LineFilter()))
        assert len(left.lines) == 88
        assert LATE not in left.lines, "the oldest go first, wherever they stand"


def test_expired_lines_are_deleted_over_several_commits(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(journal_table, "LINES_EXPIRED_MAX", 10)
    node.commit(Persist(journal=(*OLD, YOUNG[0], LATE, YOUNG[1]), token=1))
    node.commit(Persist(journal_before=WALL_MS, token=2))
    until(lambda: node.lines() == YOUNG, lambda: f"only the young lines are left: {node.lines()}")
    found = node.read(LineQuery(0, 98, 10, LineFilter(plate="NOBODY")))
    assert isinstance(found, LineSlice)
    assert found.oldest == 96


def test_line_numbers_are_not_reused_even_if_all_lines_expire(tmp_path: Path) -> None:
    node = Node(tmp_path / "n")
    node.commit(Persist(journal=LINES, token=1))
    node.commit(Persist(journal_before=WALL_MS + 9, token=2))
    node.commit(Persist(journal_before=WALL_MS + 99, token=3))
    until(lambda: node.lines() == [], "all lines are deleted")
    node.close()
    node = Node(tmp_path / "n")
    assert (node.state.journal_seq, node.state.meta) == (4, {})
    node.close()


def test_lines_stamped_by_a_wrong_clock_get_corrected_times(node: Node) -> None:
    own = 2**63 + 5
    noted, entered = line(1, 5), line(2, 6)._replace(event=1, replica=own)
    foreign, later = line(3, WALL_MS)._replace(event=9, replica=7), line(4, WALL_MS + 1)
    node.commit(Persist(journal=(noted, entered, foreign, later), token=1))
    moved = MovedLines(1, 3, own, WALL_MS)
    node.commit(Persist(journal_moved=(moved,), token=2))
    right = [moved.moved(noted), moved.moved(entered)]
    assert [each.at_ms for each in right] == [WALL_MS + 5, WALL_MS + 6]
    assert node.lines() == [*right, foreign, later]
    back = MovedLines(1, 2, own, -2 * WALL_MS)
    node.commit(Persist(journal_moved=(back,), token=3))
    again = [back.moved(each) for each in right]
    assert [(each.at_ms, dict(each.detail)["moved_ms"]) for each in again] == [(0, -5), (0, -6)]
    assert node.lines() == [*again, foreign, later]
    # Expiry comes last, because it continues in the background. It uses the corrected times.
    node.commit(Persist(journal_moved=(moved,), journal_before=WALL_MS, token=4))
    assert node.lines() == [*map(moved.moved, again), foreign, later]
    assert [moved.has(each) for each in (noted, entered, foreign, later)] == [
        *(True, True, False, False)
    ]


def test_a_line_from_before_a_wrong_clock_moves_only_if_that_clock_dated_it(node: Node) -> None:
    lines = [line(seq, 5)._replace(event=seq, replica=7) for seq in range(1, 6)]
    lines[1] = lines[1]._replace(at_ms=100)
    lines[2] = lines[2]._replace(type="redated")
    lines[3] = lines[3]._replace(detail=(("moved_ms", 1),))
    moved = MovedLines(1, 5, 7, 1_000, since_ms=100, delayed=(5,))
    node.commit(Persist(journal=tuple(lines), journal_moved=(moved,), token=1))
    assert node.lines() == list(map(moved.moved, lines))
    assert [each.at_ms for each in node.lines()] == [5, 1_100, 1_005, 1_005, 1_005]


def test_a_line_that_arrives_expired_is_deleted_by_the_next_expiry(node: Node) -> None:
    node.commit(Persist(journal=(line(1), line(2, 5)), journal_before=WALL_MS, token=1))
    assert [each.seq for each in node.lines()] == [1]


def test_a_journal_keeps_its_name_and_a_new_journal_gets_another(tmp_path: Path) -> None:
    names = []
    for path in (tmp_path / "n", tmp_path / "n", tmp_path / "m"):
        node = Node(path)
        names.append(node.state.journal)
        node.close()
    assert names[0] == names[1] != names[2]
    assert len(names[0]) == 16


# --- other databases -------------------------------------------------------------------------


def test_a_database_of_format_1_is_migrated_without_loss(tmp_path: Path) -> None:
    path = tmp_path / "n"
    path.mkdir(mode=0o700)
    with closing(sqlite3.connect(path / "parkingd.db")) as older:
        older.executescript(FORMAT_1.read_text(encoding="utf-8"))
    node = Node(path)
    assert node.state.journal_seq == 0
    assert tuple(node.state.records) == ((7, 2, b"record"), (GREAT, 1, b"other"))
    assert [(run.origin, run.events) for run in node.state.runs] == [
        (7, (b"7/1", b"7/2")),
        (GREAT, (b"b/1",)),
    ]
    assert tuple(node.state.requests) == ((b"r" * 16, b"effect"),)
    assert node.state.meta == {"context": b"\x00\x01", "hybrid_high": b"9"}
    node.commit(Persist(journal=LINES, token=1))
    node.close()
    with closing(sqlite3.connect(path / "parkingd.db")) as now:
        assert now.execute("PRAGMA user_version").fetchone() == (5,)
    node = Node(path)
    assert (node.state.journal_seq, node.lines()) == (4, list(LINES))
    node.close()


@pytest.mark.slow
def test_corruption_in_the_journal_is_detected_at_the_start(tmp_path: Path) -> None:
    path = tmp_path / "n"
    node = Node(path)
    node.commit(Persist(journal=tuple(map(line, range(1, 3_000))), token=1))
    node.close()
    content = bytearray((path / "parkingd.db").read_bytes())
    middle = content.index(b"CAR1500") // 4_096 * 4_096
    content[middle : middle + 4_096] = bytes(4_096)
    (path / "parkingd.db").write_bytes(content)
    node = Node(path)
    assert "the database was damaged" in node.state.warnings[0].text
    node.close()
