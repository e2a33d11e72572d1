"""A reader continues in another node's journal, and learns of every place where events may lack."""

import asyncio
import random
from itertools import count

import pytest

from parkingd.carpark.api.commands import ReadJournal
from parkingd.errors import UsageError
from parkingd.protocol.values.cursors import REPLICAS_NAMED_MAX, Cursor, Published
from parkingd.protocol.values.lines import LineFilter, Occurrence
from parkingd.storage.ephemeral_store import EphemeralStore
from parkingd.storage.history.journal import JournalReader
from parkingd.storage.history.journal_numbers import seq_of_clock
from tests.unit.storage.journal_harness import (
    RING,
    WALL_MS,
    Harness,
    line,
    on_disk,
    small_ring,  # noqa: F401 - a fixture
)

A, B, GONE = 2**64 - 1, 7, 9


class Journal(Harness):
    """The journal "0b", with lines of events and observations."""

    def __init__(self, store, last_seq=0, gaps=()):
        super().__init__(store)
        self.vector, self.released, self.now_ms = {}, {GONE}, WALL_MS + 9_000
        self.seqs = count(last_seq + 1)
        loop = asyncio.get_running_loop()
        self.reader = JournalReader(loop, lambda: store, self, self.published, "0b", last_seq, gaps)

    def published(self):
        return Published(self.reader.last_seq, self.vector, self.released, self.now_ms)

    def add(self, replica, event, after_ms=0, type_="entered"):
        if event:
            self.vector[replica] = max(event, self.vector.get(replica, 0))
        at_ms = WALL_MS + after_ms
        self.append(Occurrence(next(self.seqs), at_ms, type_, replica=replica, event=event))

    async def follow(self, cursor, limit=3, **asked):
        """The dots or types up to the end, the reasons of the holes, and the last cursor."""
        found, reasons = [], []
        while True:
            handle = next(self.handles)
            self.reader.serve(handle, ReadJournal(None, limit, 0, LineFilter(**asked), cursor))
            page = await self.answer(handle)
            assert page["missed"] == 0
            found += [
                (int(it["dot"][0], 16), it["dot"][1]) if "dot" in it else it["type"]
                for it in page["items"]
            ]
            reasons += [it["reason"] for it in page.get("holes", ())]
            cursor = Cursor.parse(page["cursor"], "cursor")
            if page["next"] == page["last"]:
                return found, reasons, cursor


def of_other_node(after_ms, **vector):
    named = tuple(({"a": A, "b": B}[name], seq) for name, seq in vector.items())
    return Cursor("0a", 5, WALL_MS + after_ms, named)


def stored(tmp_path, act):
    on_disk(tmp_path, lambda harness: act(Journal(harness.store)))


@pytest.mark.parametrize("seed", range(5))
def test_another_journal_gives_exactly_the_events_beyond_the_checkpoint(tmp_path, seed):
    rng = random.Random(seed)
    dots = [(replica, seq) for replica in (A, B) for seq in range(1, 2 * RING)]
    rng.shuffle(dots)
    known = {A: rng.randrange(2 * RING), B: rng.randrange(2 * RING)}

    async def act(journal):
        for dot in dots:
            journal.add(*dot, rng.randrange(2_000))  # Imports and late events have old times.
        found, reasons, _ = await journal.follow(of_other_node(1_000, a=known[A], b=known[B]))
        assert (found, reasons) == ([it for it in dots if it[1] > known[it[0]]], [])

    stored(tmp_path, act)


@pytest.mark.parametrize("padding", [0, RING], ids=["in memory", "on disk"])
def test_lines_without_a_running_replica_are_selected_by_time(tmp_path, padding):
    async def act(journal):
        for after_ms, event in ((999, 1), (1_000, 2)):
            journal.add(GONE, event, after_ms)
            journal.add(B, event, after_ms)  # The other node has never heard of it.
            journal.add(A, None, after_ms, f"at_{after_ms}")
        for event in range(padding):
            journal.add(A, event + 1)
        found, _, cursor = await journal.follow(of_other_node(1_000, a=RING))
        assert found == [(B, 1), (GONE, 2), (B, 2), "at_1000"]
        assert cursor == Cursor("0b", 6 + padding, journal.now_ms, ((A, RING), (B, 2)))

    stored(tmp_path, act)


def test_a_node_that_lags_does_not_repeat_what_the_reader_has_had(tmp_path):
    async def act(journal):
        *_, cursor = await journal.follow(of_other_node(1_000, a=2))
        for event in (1, 2, 3):
            journal.add(A, event)
        journal.add(B, None, 0, "denied")  # Its time is before the checkpoint.
        assert (await journal.follow(cursor))[0] == [(A, 3), "denied"]

    stored(tmp_path, act)


@pytest.mark.parametrize("padding", [0, RING], ids=["in memory", "on disk"])
@pytest.mark.parametrize(("after_ms", "holes"), [(999, []), (1_000, ["snapshot"])])
def test_only_a_snapshot_since_the_checkpoint_is_a_hole(tmp_path, padding, after_ms, holes):
    async def act(journal):
        journal.add(A, None, after_ms, "snapshot_joined")
        for event in range(padding):
            journal.add(A, event + 1)
        assert (await journal.follow(of_other_node(1_000), types=("exited",)))[:2] == ([], holes)

    stored(tmp_path, act)


@pytest.mark.parametrize(("after_ms", "holes"), [(1, ["expired"]), (1_000, [])])
def test_a_journal_that_has_lost_the_time_of_the_checkpoint_has_a_hole(after_ms, holes):
    async def act():
        journal = Journal(EphemeralStore(lambda _: None))
        for event in range(1, 2 * RING):
            journal.add(A, event, event)
        assert (await journal.follow(of_other_node(after_ms, a=2 * RING)))[:2] == ([], holes)

    asyncio.run(act())


def test_a_restore_is_a_hole_for_the_readers_that_pass_it(tmp_path):
    restored_ms = 1_800_000_000_000
    upto = seq_of_clock(restored_ms)

    async def act(harness):
        journal = Journal(harness.store, upto, ((3, upto),))
        journal.add(A, 1)
        for cursor, holes in (
            (Cursor("0b", 5), ["new_database"]),
            (Cursor("0b", upto), []),
            (Cursor("0a", 5, restored_ms), ["new_database"]),
            (Cursor("0a", 5, restored_ms + 1), []),
        ):
            assert (await journal.follow(cursor))[:2] == ([(A, 1)], holes)

    on_disk(tmp_path, act)


@pytest.mark.parametrize(("cars_before", "holes"), [(0, []), (1, ["snapshot"])])
def test_a_reader_from_the_start_passes_no_hole_before_its_first_car(tmp_path, cars_before, holes):
    async def act(journal):
        journal.add(A, 1, type_="replica_joined")
        for _ in range(cars_before):
            journal.append(line(next(journal.seqs)))
        journal.add(A, None, type_="snapshot_joined")
        journal.append(line(next(journal.seqs)))
        assert (await journal.follow(Cursor("0b", 0), limit=9))[1] == holes

    stored(tmp_path, act)


def test_a_cursor_without_a_checkpoint_continues_at_the_end_of_another_journal(tmp_path):
    async def act(journal):
        journal.add(A, 1)
        found, holes, cursor = await journal.follow(Cursor("0a", 0))
        assert (found, holes, cursor.seq, cursor.vector) == ([], ["other_node"], 1, ((A, 1),))

    stored(tmp_path, act)


def test_the_longest_cursor_can_be_read_back():
    vector = {2**64 - 1 - it: 2**48 for it in range(2 * REPLICAS_NAMED_MAX)}
    cursor = Cursor("f" * 16, 0).advanced(2**48, Published(1, vector, (), WALL_MS))
    for it in (cursor, cursor.in_journal("0a", 0)):
        assert Cursor.parse(it.text, "cursor") == it


@pytest.mark.parametrize("text", ["", "0a-5", "0a-1-7.-5", "0a-1-5\n", "0a-1-\u0665", 5, None])
def test_other_text_is_no_cursor(text):
    with pytest.raises(UsageError, match="is not a cursor"):
        Cursor.parse(text, "cursor")
