"""Which changes start a batch, and what a commit makes durable."""

import pytest

from parkingd.core.events.kinds import Enter, Event, Exit, Found, Join
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.api.effects import Persist, StoredState
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.replica.durability import EMPTY_BATCHES_MAX, GARBAGE_MAX, DiskState
from parkingd.protocol.replica.meta_rows import META_EARLY, META_LOT, META_LOT_METADATA, pack_early
from parkingd.protocol.replica.replica import META_JOIN_KNOWN, Replica
from parkingd.protocol.replica.saved_cells import Urgency
from parkingd.protocol.values.lines import MovedLines
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import Run
from tests.support.scripted import WALL_MS

OWN, OTHER = 1, 2


@pytest.fixture
def replica() -> Replica:
    return Replica(NodeSettings(name="a"), StoredState(OWN, 1, fresh=True))


@pytest.fixture
def disk(replica: Replica) -> DiskState:
    """A disk that has committed its first batch."""
    disk = DiskState(replica)
    commit(disk)
    return disk


def commit(disk: DiskState) -> Persist:
    batch = disk.take_batch()
    disk.on_committed(batch.token, batch.own_seq)
    return batch


def receive(replica: Replica, seq: int) -> None:
    event = Event(OTHER, seq, from_ms(WALL_MS), Enter(f"KA{seq}", 1, None))
    replica.apply_run(Run(OTHER, seq, (pack_event(event),)))


def test_a_local_event_is_shown_only_after_its_own_batch_is_committed(replica, disk) -> None:
    replica.mint(Enter("KA1", 1, None), WALL_MS)
    first = disk.take_batch()
    replica.mint(Enter("KA2", 1, None), WALL_MS)
    assert not disk.shown_context().contains(OWN, 1)
    disk.on_committed(first.token, first.own_seq)
    assert disk.shown_context().vector == disk.durable_vector == {OWN: 1}
    assert disk.shown_checksum() is None
    assert disk.covering_token == commit(disk).token
    assert disk.is_all_durable
    assert disk.shown_checksum() == replica.state.checksum()


def test_a_remote_event_is_shown_at_once_and_is_durable_with_the_next_batch(replica, disk) -> None:
    receive(replica, 1)
    assert disk.shown_context().contains(OTHER, 1)
    assert (disk.durable_vector, disk.is_all_durable) == ({}, False)
    commit(disk)
    assert (disk.durable_vector, disk.is_all_durable) == ({OTHER: 1}, True)


@pytest.mark.parametrize(
    ("urgency", "needs_batch", "is_all_durable"),
    [
        (Urgency.DEFERRED, False, True),
        (Urgency.STARTS_BATCH, True, True),
        (Urgency.DELAYS_REPLIES, True, False),
    ],
)
def test_the_urgency_of_a_cell(replica, disk, urgency, needs_batch, is_all_durable) -> None:
    replica.cells.register("a", urgency).set(b"1")
    assert (disk.needs_batch, disk.is_all_durable) == (needs_batch, is_all_durable)


def test_a_deferred_cell_is_saved_after_a_bounded_number_of_empty_batches(replica, disk) -> None:
    replica.cells.register("a").set(b"1")
    assert not any(commit(disk).meta for _ in range(EMPTY_BATCHES_MAX))
    assert ("a", b"1") in commit(disk).meta


def test_garbage_starts_a_batch_only_when_there_is_much_of_it(replica, disk) -> None:
    for seq in range(1, GARBAGE_MAX + 1):
        receive(replica, seq)
    commit(disk)
    replica.unsaved_log.trim(OTHER, GARBAGE_MAX - 2)
    with replica.state.stays.unsaved.collecting_garbage():
        replica.state.stays.drop("KA1", (OTHER, 1))
    assert (disk.needs_batch, disk.is_all_durable) == (False, True)
    replica.state.stays.unsaved.expire([b"request"])
    assert (disk.needs_batch, disk.is_all_durable) == (True, True)


def test_a_snapshot_and_a_rewrite_wait_for_the_release_of_commits(replica, disk) -> None:
    cell = replica.cells.register("a")
    disk.hold_commits()
    disk.on_damaged()
    assert not disk.needs_batch
    receive(replica, 1)
    cell.set(b"1")
    held = disk.take_batch()
    assert (held.open_ended, held.meta, held.is_whole_state) == (True, (), False)
    assert not disk.is_commit_pending
    disk.release_commits()
    last = commit(disk)
    assert (last.open_ended, last.wipe, last.is_whole_state) == (False, True, True)
    assert (last.runs, last.records) == (held.runs, held.records)
    assert cell.is_durable


def test_a_wipe_saves_the_local_events_and_the_lot_again(replica, disk) -> None:
    replica.belong_to(b"lot")
    replica.mint(Join("a", ephemeral=False), WALL_MS)
    first = commit(disk)
    disk.hold_commits()
    receive(replica, 1)
    disk.wipe()
    batch = commit(disk)
    assert (batch.wipe, batch.open_ended, batch.runs, batch.records) == (
        True,
        False,
        first.runs,
        (),
    )
    assert {META_LOT, META_LOT_METADATA} <= dict(batch.meta).keys()
    assert disk.durable_vector == {OWN: 1}


def test_a_new_replica_id_starts_a_batch_and_has_no_known_join(replica, disk) -> None:
    replica.mint(Join("a", ephemeral=False), WALL_MS)
    replica.on_join_known()
    assert META_JOIN_KNOWN in dict(commit(disk).meta)
    disk.change_replica_id(7)
    assert (disk.needs_batch, disk.durable_seq, replica.is_join_known) == (True, 0, False)
    batch = commit(disk)
    assert batch.replica == 7
    assert META_JOIN_KNOWN not in dict(batch.meta)
    assert not disk.needs_batch


def test_a_commit_covers_only_the_events_of_its_own_batch(replica, disk) -> None:
    receive(replica, 1)
    first = disk.take_batch()
    receive(replica, 2)
    second = disk.take_batch()
    disk.on_committed(first.token, first.own_seq)
    assert (disk.durable_vector, disk.is_commit_pending) == ({OTHER: 1}, True)
    disk.on_committed(second.token, second.own_seq)
    assert (disk.durable_vector, disk.is_commit_pending) == ({OTHER: 2}, False)


def test_a_local_founding_is_durable_only_after_its_commit(replica, disk) -> None:
    replica.mint(Found(b"lot", 10, 1, "local"), WALL_MS)
    assert not disk.is_founding_durable
    commit(disk)
    assert disk.is_founding_durable


def test_metadata_that_came_without_an_event_delays_replies(replica, disk) -> None:
    replica.state.join_metadata([Event(OTHER, 1, from_ms(WALL_MS), Join("b", ephemeral=False))])
    assert not disk.is_all_durable


def test_an_expired_request_id_is_deleted_unless_it_was_used_again(replica, disk) -> None:
    again, gone = b"a" * 16, b"g" * 16
    replica.state.stays.unsaved.expire([again, gone])
    replica.mint(Exit("KA1", 1, again), WALL_MS)
    assert commit(disk).expired == (gone,)


def test_a_removal_that_precedes_its_entry_is_saved(replica, disk) -> None:
    event = Event(OTHER, 1, from_ms(WALL_MS), Exit("KA1", 1, None, covers=((3, 1),)))
    replica.apply_run(Run(OTHER, 1, (pack_event(event),)))
    assert dict(commit(disk).meta)[META_EARLY] == pack_early([(3, 1)])


def test_an_erasure_in_the_log_and_moved_lines_are_each_worth_a_batch(replica, disk) -> None:
    moved = (MovedLines(1, 1, OWN, 1_000),)
    assert disk.take_batch(moved=moved).journal_moved == moved
    receive(replica, 1)
    (packed,) = commit(disk).runs[0].events
    replica.unsaved_log.rewrite(OTHER, 1, packed)
    assert commit(disk).rewritten == ((OTHER, 1, packed),)
