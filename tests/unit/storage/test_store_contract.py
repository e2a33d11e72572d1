"""The storage contract, checked against both the SQLite store and the simulator's disk."""

import queue
import random
import shutil
import sqlite3
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.core.time.ids import REPLICA_MAX
from parkingd.protocol.api.effects import PastJob, Persist, StoredState
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.api.facts import Fact, PastDone, Persisted
from parkingd.protocol.cluster.lifecycle.graceful_shutdown import META_RUNNING
from parkingd.protocol.replica.meta_rows import META_LOT
from parkingd.protocol.values.lines import ErasedLines, LineFilter, MovedLines, Occurrence
from parkingd.protocol.values.past import (
    ListChanges,
    Part,
    PastQuery,
    QuarterCounts,
    ReadPast,
    Taken,
    TakePage,
)
from parkingd.protocol.wire.messages import Run
from parkingd.storage.disk.data_dir import DataDir
from parkingd.storage.state.database import Database
from parkingd.storage.store import SqliteStore
from tests.sim.engine.disk import FakeDisk
from tests.support.polling import TIMEOUT_S

WALL_MS = 1_760_000_000_000
"""So early that a new journal begins at 1."""
A, B = 7, REPLICA_MAX - 1
"""B does not fit a signed 64-bit integer."""


class Bench(ABC):
    """One disk, and a node that starts and stops on it."""

    @abstractmethod
    def start(self, wall_ms: int = WALL_MS) -> StoredState: ...

    @abstractmethod
    def submit(self, batch: Persist) -> None: ...

    @abstractmethod
    def commit(self) -> list[Fact]:
        """Wait until all complete transactions are committed, and return the facts reported."""

    @abstractmethod
    def query(self, query: PastQuery) -> object:
        """The answer to this query of the past, after all submitted batches."""

    @abstractmethod
    def crash(self) -> None: ...

    @abstractmethod
    def replace_with_copy(self) -> None:
        """Restore a backup of the present content, while the node is stopped."""

    @abstractmethod
    def close(self) -> bool: ...


class SqliteBench(Bench):
    def __init__(self, path: Path) -> None:
        self.path = path
        self.facts: queue.SimpleQueue[Fact] = queue.SimpleQueue()
        self.data_dir: DataDir | None = None
        self.store: SqliteStore | None = None
        self.submitted: list[Persist] = []

    def start(self, wall_ms: int = WALL_MS) -> StoredState:
        self.data_dir = DataDir.open(self.path, cluster="c", name="n")
        self.store, state = SqliteStore.open(self.data_dir, wall_ms=wall_ms, on_fact=self.facts.put)
        self.submitted = []
        return state

    def submit(self, batch: Persist) -> None:
        assert self.store is not None
        self.submitted.append(batch)
        self.store.submit(batch)

    def commit(self) -> list[Fact]:
        complete = [batch.token for batch in self.submitted if not batch.open_ended]
        heard: list[Fact] = []
        while complete:
            heard.append(self.facts.get(timeout=TIMEOUT_S))
            if isinstance(heard[-1], Persisted) and heard[-1].token == complete[-1]:
                break
        self.submitted = []
        return heard

    def query(self, query: PastQuery) -> object:
        assert self.store is not None
        answers: queue.SimpleQueue[object] = queue.SimpleQueue()
        self.store.query_past(query, answers.put)
        return answers.get(timeout=TIMEOUT_S)

    def crash(self) -> None:
        """Simulate a power failure: keep the files as they are now, and discard later writes."""
        self.commit()
        names = ["parkingd.db", "parkingd.db-wal"]
        left = {name: (self.path / name).read_bytes() for name in names}
        self.close()
        for name, content in left.items():
            (self.path / name).write_bytes(content)

    def replace_with_copy(self) -> None:
        shutil.copytree(self.path.rename(self.path.with_name("original")), self.path)

    def close(self) -> bool:
        assert self.store is not None
        assert self.data_dir is not None
        complete = self.store.close(20)
        self.data_dir.close()
        self.store = None
        return complete


class FakeBench(Bench):
    def __init__(self) -> None:
        self.rng = random.Random(1)
        self.disk = FakeDisk(self.rng, keeps_lines=True)

    def start(self, wall_ms: int = WALL_MS) -> StoredState:
        return self.disk.load(wall_ms)

    def submit(self, batch: Persist) -> None:
        self.disk.submit(batch)

    def commit(self) -> list[Fact]:
        return list(self.disk.commit_next())

    def query(self, query: PastQuery) -> object:
        self.disk.submit_jobs((PastJob(1, query),))
        (done,) = [fact for fact in self.disk.commit_next() if isinstance(fact, PastDone)]
        return done.answer

    def crash(self) -> None:
        self.commit()
        self.disk.crash(self.rng, keep=True, torn=False)

    def replace_with_copy(self) -> None:
        self.disk.restore(self.disk.snapshot(), noticed=True)

    def close(self) -> bool:
        return self.disk.close()


@pytest.fixture(params=["sqlite", "fake"])
def bench(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Bench]:
    if request.param == "fake":
        yield FakeBench()
        return
    sqlite = SqliteBench(tmp_path / "n")
    yield sqlite
    if sqlite.store is not None:
        sqlite.close()


def events(state: StoredState) -> list[tuple[int, int, bytes]]:
    """The events of the log, regardless of how they are split into runs."""
    return [
        (run.origin, seq, event)
        for run in state.runs
        for seq, event in enumerate(run.events, run.first)
    ]


def content(state: StoredState) -> tuple[object, ...]:
    """All stored data that belongs to the node."""
    return (events(state), (*state.records,), (*state.requests,), state.meta)


def run(origin: int, first: int, last: int) -> Run:
    return Run(origin, first, tuple(b"%d/%d" % (origin, seq) for seq in range(first, last + 1)))


def test_a_new_disk_is_fresh_and_empty(bench: Bench) -> None:
    state = bench.start()
    assert state.fresh
    assert content(state) == ([], (), (), {})
    assert state.warnings == ()
    assert 0 < state.replica <= REPLICA_MAX
    assert state.replica >> 32 == WALL_MS // 1000


def test_everything_committed_comes_back_in_order(bench: Bench) -> None:
    bench.start()
    bench.submit(
        Persist(
            runs=(run(B, 1, 2), run(A, 5, 7)),
            records=((B, 2, b"b2"), (A, 9, b"a9"), (A, 1, b"a1")),
            requests=((b"r" * 16, b"effect"),),
            meta=(("context", b"\x00\x01"), ("hybrid", b"9")),
            token=1,
        )
    )
    bench.submit(Persist(runs=(run(A, 1, 4),), token=2))
    bench.commit()
    bench.close()
    state = bench.start()
    assert not state.fresh
    assert [(origin, seq) for origin, seq, _ in events(state)] == [
        *((A, seq) for seq in range(1, 8)),
        (B, 1),
        (B, 2),
    ]
    assert events(state)[0] == (A, 1, b"7/1")
    assert tuple(state.records) == ((A, 1, b"a1"), (A, 9, b"a9"), (B, 2, b"b2"))
    assert tuple(state.requests) == ((b"r" * 16, b"effect"),)
    assert state.meta == {"context": b"\x00\x01", "hybrid": b"9"}


def test_the_replica_stays_and_the_incarnation_grows_even_if_the_clock_goes_back(
    bench: Bench,
) -> None:
    first = bench.start(WALL_MS)
    bench.close()
    second = bench.start(WALL_MS - 5_000)
    bench.crash()
    third = bench.start(WALL_MS + 5_000)
    assert first.replica == second.replica == third.replica
    assert [s.incarnation for s in (first, second, third)] == [WALL_MS, WALL_MS + 1, WALL_MS + 5000]
    assert second.warnings == third.warnings == ()


def test_persisted_names_the_newest_batch_and_tokens_ascend(bench: Bench) -> None:
    bench.start()
    tokens = []
    for first in (1, 11, 21):
        for token in range(first, first + 10):
            bench.submit(Persist(records=((A, token, b"x"),), own_seq=token * 2, token=token))
        for fact in bench.commit():
            assert isinstance(fact, Persisted)
            assert fact.own_seq == fact.token * 2
            tokens.append(fact.token)
    assert tokens == sorted(set(tokens))
    assert tokens[-1] == 30


def test_a_crash_keeps_what_was_reported_as_persisted(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(records=((A, 1, b"x"),), meta=(("head", b"1"),), token=1))
    bench.commit()
    bench.crash()
    state = bench.start()
    assert tuple(state.records) == ((A, 1, b"x"),)
    assert state.meta == {"head": b"1"}


def test_a_crash_between_the_parts_of_a_transaction_leaves_nothing_of_it(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(records=((A, 1, b"before"),), token=1))
    bench.commit()
    bench.submit(Persist(wipe=True, open_ended=True, records=((A, 2, b"part"),), token=2))
    bench.submit(Persist(open_ended=True, records=((A, 3, b"part"),), token=3))
    assert bench.commit() == []
    bench.crash()
    assert tuple(bench.start().records) == ((A, 1, b"before"),)


def test_stopping_between_the_parts_of_a_transaction_saves_none_and_reports_it(
    bench: Bench,
) -> None:
    bench.start()
    bench.submit(Persist(records=((A, 1, b"before"),), token=1))
    bench.submit(Persist(wipe=True, open_ended=True, records=((A, 2, b"part"),), token=2))
    assert not bench.close()
    assert tuple(bench.start().records) == ((A, 1, b"before"),)


def test_the_last_part_commits_all_parts(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(records=((A, 1, b"before"),), meta=(("kept", b"1"),), token=1))
    bench.submit(Persist(wipe=True, open_ended=True, records=((A, 2, b"part"),), token=2))
    bench.submit(Persist(open_ended=True, records=((A, 3, b"part"),), token=3))
    bench.submit(Persist(records=((A, 4, b"last"),), own_seq=4, token=4))
    assert bench.commit()[-1] == Persisted(token=4, own_seq=4)
    assert bench.close()
    state = bench.start()
    assert tuple(state.records) == ((A, 2, b"part"), (A, 3, b"part"), (A, 4, b"last"))
    assert state.meta == {"kept": b"1"}


@pytest.mark.slow
def test_closing_in_an_open_transaction_fails_the_backup_that_waits_for_it(tmp_path: Path) -> None:
    bench, results = SqliteBench(tmp_path / "data"), []
    bench.start()
    bench.submit(Persist(open_ended=True, records=((A, 1, b"part"),), token=1))
    bench.store.backup(tmp_path / "backup.db", results.append)
    bench.store.read_counts(0, results.append)
    assert not bench.close()
    assert list(map(str, results)) == ["the daemon stopped before the backup was made"]
    assert list(tmp_path.iterdir()) == [bench.path]


def test_a_batch_before_an_open_transaction_does_not_wait_for_its_end(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(records=((A, 1, b"x"),), token=1))
    bench.submit(Persist(open_ended=True, records=((A, 2, b"part"),), token=2))
    assert bench.commit() == [Persisted(token=1, own_seq=0)]


def test_wipe_deletes_all_but_meta_and_precedes_the_rest_of_its_batch(bench: Bench) -> None:
    bench.start()
    for token in (1, 2):
        bench.submit(
            Persist(
                runs=(run(A, token, token),),
                records=((A, token, b"x"),),
                requests=((b"%016d" % token, b"x"),),
                meta=((f"key{token}", b"x"),),
                token=token,
            )
        )
        bench.commit()
    bench.submit(Persist(records=((B, 1, b"gone too"),), token=3))
    bench.submit(Persist(wipe=True, records=((B, 2, b"new"),), meta=(("key2", b"y"),), token=4))
    bench.commit()
    bench.close()
    assert content(bench.start()) == (
        [],
        ((B, 2, b"new"),),
        (),
        {"key1": b"x", "key2": b"y"},
    )


def test_a_floor_drops_whole_runs_of_its_origin_and_keeps_the_run_that_spans_it(
    bench: Bench,
) -> None:
    bench.start()
    bench.submit(Persist(runs=(run(A, 1, 3), run(A, 4, 6), run(A, 7, 9), run(B, 1, 9)), token=1))
    bench.commit()
    bench.submit(Persist(floors=((A, 5), (12345, 10)), token=2))
    bench.commit()
    bench.close()
    left = events(bench.start())
    assert [seq for origin, seq, _ in left if origin == A and seq > 5] == [6, 7, 8, 9]
    assert not [seq for origin, seq, _ in left if origin == A and seq < 4]
    assert len([seq for origin, seq, _ in left if origin == B]) == 9


def test_a_floor_applies_to_the_runs_of_its_own_batch(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(runs=(run(B, 1, 3), run(B, 4, 6)), floors=((B, 3),), token=1))
    bench.commit()
    bench.close()
    assert [seq for _, seq, _ in events(bench.start())] == [4, 5, 6]


def test_the_last_write_to_a_key_wins_within_and_across_batches(bench: Bench) -> None:
    bench.start()
    key = b"k" * 16
    bench.submit(Persist(records=((A, 1, b"x"), (A, 2, b"x")), requests=((key, b"x"),), token=1))
    bench.submit(Persist(dropped=((A, 1), (A, 99)), expired=(key, b"unknown"), token=2))
    bench.submit(Persist(records=((A, 2, b"y"), (B, 3, b"z")), dropped=((B, 3),), token=3))
    bench.submit(Persist(requests=((key, b"again"),), token=4))
    bench.commit()
    bench.close()
    state = bench.start()
    assert tuple(state.records) == ((A, 2, b"y"),)
    assert tuple(state.requests) == ((key, b"again"),)


def test_a_running_node_takes_a_new_replica_id_and_keeps_everything_else(bench: Bench) -> None:
    before = bench.start()
    bench.submit(Persist(runs=(run(A, 1, 3),), records=((A, 1, b"x"),), token=1))
    bench.submit(Persist(replica=B, records=((B, 1, b"y"),), token=2))
    bench.commit()
    bench.crash()
    state = bench.start()
    assert before.replica != state.replica == B
    assert tuple(state.records) == ((A, 1, b"x"), (B, 1, b"y"))
    assert len(events(state)) == 3
    assert state.warnings == ()


def random_batch(rng: random.Random, token: int, heads: dict[int, int]) -> Persist:
    """Any batch a node could write; ``heads`` keeps its runs from overlapping."""
    origins = [rng.choice((A, B, 1 << 63, (1 << 63) - 1)) for _ in range(rng.randint(0, 3))]
    runs = []
    for origin in origins:
        first = heads.get(origin, 0) + 1
        heads[origin] = first + rng.randint(0, 40)
        runs.append(run(origin, first, heads[origin]))
    dots = [(rng.choice((A, B)), rng.randint(1, 40)) for _ in range(rng.choice((0, 3, 30)))]
    requests = [b"%016d" % rng.randint(1, 20) for _ in range(rng.randint(0, 6))]
    cut, half = len(dots) // 2, len(requests) // 2
    return Persist(
        wipe=rng.random() < 0.02,
        open_ended=rng.random() < 0.3,
        runs=tuple(runs),
        floors=tuple((o, rng.randint(0, heads[o])) for o in origins[:1] if rng.random() < 0.5),
        records=tuple((*dot, b"%d" % token) for dot in dots[:cut]),
        dropped=tuple(dots[cut:]),
        requests=tuple((request, b"%d" % token) for request in requests[:half]),
        expired=tuple(requests[half:]),
        meta=((f"key{rng.randint(1, 4)}", b"%d" % token),),
        token=token,
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_both_stores_hold_the_same_data_after_any_sequence_of_batches(
    seed: int, tmp_path: Path
) -> None:
    rng = random.Random(seed)
    real, fake = SqliteBench(tmp_path / "n"), FakeBench()
    both: tuple[Bench, Bench] = (real, fake)
    heads: dict[int, int] = {}
    for disk in both:
        disk.start()
    for _restart in range(4):
        for token in range(1, rng.randint(2, 80)):
            batch = random_batch(rng, token, heads)
            for disk in both:
                disk.submit(batch)
            if rng.random() < 0.2:
                for disk in both:
                    disk.commit()
        crash = rng.random() < 0.5
        states = []
        for disk in both:
            if crash:
                disk.crash()
            else:
                disk.commit()
                disk.close()
            states.append(disk.start())
        assert content(states[0]) == content(states[1])
    real.close()


@pytest.mark.slow
def test_an_entry_and_its_exit_are_stored_the_same_alone_and_among_other_batches(
    tmp_path: Path,
) -> None:
    key = b"k" * 16
    entry = Persist(runs=(run(B, 1, 1),), records=((B, 1, b"stay"), (A, 1, b"other")))
    exit_ = Persist(
        runs=(run(B, 2, 2),),
        records=((B, 2, b"mark"), (B, 3, b"gone")),
        dropped=((B, 1), (B, 3)),
    )
    repeat = Persist(runs=(run(A, 1, 2),), requests=((key, b"effect"),))
    dumps = []
    for name in ("together", "alone"):
        with closing(Database.open(tmp_path / name)) as database:
            database.begin()
            for seq, batch in enumerate((entry, exit_, repeat), 1):
                line = Occurrence(seq, WALL_MS, "entered", "KA1", 1, "n", B, seq, None, key)
                database.apply(batch._replace(journal=(line,), meta=(("head", b"%d" % seq),)))
                if name == "alone":
                    database.commit()
                    database.begin()
            database.commit()
        with closing(sqlite3.connect(tmp_path / name)) as stored:
            dumps.append(list(stored.iterdump()))
    assert dumps[0] == dumps[1]
    assert sum(line.startswith("INSERT") for line in dumps[0]) == 11


def test_thousands_of_rows_in_one_batch_come_back(bench: Bench, tmp_path: Path) -> None:
    bench.start()
    count = 5_000
    records = tuple((A if seq % 2 else B, seq, b"%d" % seq) for seq in range(count))
    bench.submit(Persist(records=records, runs=(run(A, 1, count),), token=1))
    bench.submit(Persist(dropped=tuple((origin, seq) for origin, seq, _ in records[10:]), token=2))
    bench.commit()
    bench.close()
    state = bench.start()
    assert sorted(state.records) == sorted(records[:10])
    assert [seq for _, seq, _ in events(state)] == list(range(1, count + 1))


def test_a_torn_crash_of_the_fake_leaves_whole_transactions_in_order() -> None:
    outcomes = set()
    for seed in range(40):
        rng = random.Random(seed)
        disk = FakeDisk(rng)
        disk.load(WALL_MS)
        for token, open_ended in ((1, False), (2, True), (3, False), (4, True)):
            disk.submit(Persist(open_ended=open_ended, records=((A, token, b""),), token=token))
        disk.crash(rng, keep=True, torn=True)
        outcomes.add(tuple(seq for _, seq, _ in disk.load(WALL_MS).records))
    assert outcomes == {(), (1,), (1, 2, 3)}


def test_a_lost_fake_disk_starts_a_new_replica() -> None:
    rng = random.Random(3)
    disk = FakeDisk(rng)
    before = disk.load(WALL_MS)
    disk.submit(Persist(records=((A, 1, b"x"),), token=1))
    disk.commit_next()
    disk.crash(rng, keep=False, torn=False)
    after = disk.load(WALL_MS)
    assert after.fresh
    assert after.replica != before.replica


@pytest.mark.parametrize("noticed", [False, True])
def test_a_restored_fake_disk_takes_a_new_id_only_if_the_restore_is_detected(noticed: bool) -> None:
    disk = FakeDisk(random.Random(4))
    before = disk.load(WALL_MS)
    disk.submit(Persist(records=((A, 1, b"x"),), token=1))
    disk.commit_next()
    older = disk.snapshot()
    disk.submit(Persist(records=((A, 2, b"x"),), token=2))
    disk.commit_next()
    disk.restore(older, noticed=noticed)
    after = disk.load(WALL_MS)
    assert tuple(after.records) == ((A, 1, b"x"),)
    assert (after.replica != before.replica) is noticed


@pytest.mark.parametrize(("is_copy", "running"), [(False, b"boot"), (True, b"")])
def test_a_restored_database_does_not_say_that_its_process_was_interrupted(
    bench: Bench, is_copy: bool, running: bytes
) -> None:
    bench.start()
    bench.submit(Persist(meta=((META_LOT, b"lot"), (META_RUNNING, b"boot")), token=1))
    bench.crash()
    if is_copy:
        bench.replace_with_copy()
    for _ in range(2):
        assert bench.start().meta[META_RUNNING] == running
        bench.close()


def test_a_full_fake_disk_keeps_the_queue_and_reports_the_failure_once() -> None:
    disk = FakeDisk(random.Random(5))
    disk.load(WALL_MS)
    disk.fail("full")
    disk.submit(Persist(records=((A, 1, b"x"),), token=1))
    assert [type(fact).__name__ for fact in disk.commit_next()] == ["StorageFailed"]
    disk.submit(Persist(records=((A, 2, b"x"),), token=2))
    assert disk.commit_next() == []
    assert disk.queued == 2
    disk.recover()
    facts = disk.commit_next()
    assert [type(fact).__name__ for fact in facts] == ["StorageRecovered", "Persisted"]
    assert len(disk.load(WALL_MS).records) == 2


def test_journal_line_numbers_continue_whatever_happens(bench: Bench) -> None:
    assert bench.start().journal_seq == 0
    lines = tuple(Occurrence(seq, WALL_MS, "entered") for seq in (1, 2, 3))
    bench.submit(Persist(journal=lines[:1], token=1))
    bench.submit(Persist(wipe=True, journal=lines[1:2], token=2))
    bench.commit()
    bench.crash()
    assert bench.start().journal_seq == 2
    bench.submit(Persist(journal=lines[2:], token=1))
    bench.submit(Persist(journal_before=WALL_MS + 1, token=2))
    bench.commit()
    bench.close()
    assert bench.start().journal_seq == 3


# --- the shared past -----------------------------------------------------------------------------


def entry(seq: int, origin: int, plate: str) -> Occurrence:
    return Occurrence(seq, WALL_MS, "entered", plate, 1, "n", origin, 1)


def page(*lines: Occurrence) -> TakePage:
    part = Part(WALL_MS // QUARTER_MS, QuarterCounts(), lines, None)
    return TakePage((part,), 0, ErasedLines(0, ()))


def shared_plates(bench: Bench) -> set[str]:
    return {line.plate for line in bench.query(ReadPast(LineFilter(), 10)).lines}


def test_a_page_is_stored_after_the_batches_that_were_submitted_before(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(journal=(entry(1, A, "OWN1"),), token=1))
    assert bench.query(page(entry(0, A, "OWN1"), entry(0, B, "COPY1"))) == Taken(1)


def test_copies_survive_a_crash_and_use_no_line_number(bench: Bench) -> None:
    bench.start()
    bench.submit(Persist(journal=(entry(1, A, "OWN1"),), token=1))
    bench.query(page(entry(0, B, "COPY1")))
    bench.crash()
    assert bench.start().journal_seq == 1
    assert shared_plates(bench) == {"OWN1", "COPY1"}


def test_a_rolled_back_fake_disk_has_the_lines_of_its_snapshot() -> None:
    bench = FakeBench()
    bench.start()
    bench.query(page(entry(0, A, "EARLY1")))
    image = bench.disk.snapshot()
    bench.query(page(entry(0, B, "LATE1")))
    bench.disk.restore(image, noticed=False)
    assert shared_plates(bench) == {"EARLY1"}
    bench.disk.crash(bench.rng, keep=False, torn=False)
    assert shared_plates(bench) == set()


def test_a_line_gets_the_name_of_its_origin_from_a_member_that_knows_it(bench: Bench) -> None:
    bench.start()
    unnamed = entry(1, B, "OWN1")._replace(member=f"{B:016x}")
    bench.submit(Persist(journal=(unnamed,), token=1))
    before = bench.query(ListChanges(0)).quarters
    bench.query(page(entry(0, B, "OWN1")))
    bench.query(page(unnamed._replace(seq=0)))
    assert [line.member for line in bench.query(ReadPast(LineFilter(), 10)).lines] == ["n"]
    assert bench.query(ListChanges(0)).quarters != before


def test_a_line_that_was_moved_out_of_the_journal_takes_the_time_of_a_member(bench: Bench) -> None:
    bench.start()
    line, moved = entry(1, A, "OWN1"), MovedLines(1, 1, A, -9 * QUARTER_MS)
    bench.submit(Persist(journal=(line,), journal_moved=(moved,), token=1))
    bench.query(page(line._replace(seq=0))._replace(oldest_ms=WALL_MS - QUARTER_MS))
    assert [it.at_ms for it in bench.query(ReadPast(LineFilter(), 10)).lines] == [WALL_MS]


def test_a_request_of_two_nodes_is_shown_once_with_many_lines_in_between(bench: Bench) -> None:
    bench.start()
    lines = [
        entry(0, A, "BUSY1")._replace(at_ms=WALL_MS + n, event=n, request=bytes([n]) * 16)
        for n in range(1, 31)
    ]
    bench.query(page(*lines, lines[0]._replace(at_ms=WALL_MS + 99, replica=B)))
    assert len(bench.query(ReadPast(LineFilter(), 99)).lines) == len(lines)
