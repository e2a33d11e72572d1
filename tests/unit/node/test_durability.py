"""Durability: a local event is exposed to no peer or client before its commit."""

import pytest

from parkingd.carpark.api.commands import (
    ImportRows,
    ReadLot,
    ReadStatus,
    ReadVehicles,
    RecordExit,
    SetSpaces,
    Track,
    Where,
)
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Entry, ImportResult, Lot, Status, Vehicle, VehicleList
from parkingd.carpark.routing import delegation
from parkingd.core.time.ids import DOT_SEQ
from parkingd.protocol.api.facts import StorageSlow
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.outbox import STALL_WARNING, STORAGE_WARNING
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.wire.messages import (
    Delta,
    Goodbye,
    Heartbeat,
    Hello,
    Pull,
    PullReply,
    RootAnswer,
    RootQuery,
    SnapshotHeader,
    SnapshotRequest,
    Want,
)
from tests.support.rows import ROW_PLATE
from tests.support.scripted import Box, Stage
from tests.support.watching import warns

REQUEST = b"r" * 16


@pytest.fixture(autouse=True)
def members_without_delegation(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep every request at the node under test."""
    monkeypatch.setattr(delegation.Delegation, "_members", lambda _: [])


def highest_sent_seq(box: Box) -> int:
    """The highest local seq that appears in any message in ``box.sent``."""
    highest = 0
    for message in box.sent:
        match message:
            case Heartbeat(head=head):
                highest = max(highest, head)
            case Goodbye(final_seq=head):
                highest = max(highest, head)
            case Delta(runs=runs):
                highest = max([highest, *(run.last for run in runs if run.origin == box.replica)])
            case Hello(context=context) | Pull(context=context) | RootAnswer(context=context):
                own = (upto for origin, upto, _ in context if origin == box.replica)
                highest = max([highest, *own])
            case PullReply(context=context, runs=runs):
                own = (upto for origin, upto, _ in context if origin == box.replica)
                sent = (run.last for run in runs if run.origin == box.replica)
                highest = max([highest, *own, *sent])
            case _:
                pass
    return highest


def with_an_uncommitted_entry() -> tuple[Stage, Box, Box, int]:
    """Two nodes; the first has an entry that its disk does not have yet."""
    stage = Stage()
    a, b = stage.found("a", "b")
    a.track("KA0")
    a.commits = False
    a.sent.clear()
    handle = a.submit(Track("KA1", 1, REQUEST))
    return stage, a, b, handle


def test_a_local_event_appears_in_no_message_before_its_commit() -> None:
    stage, a, b, _ = with_an_uncommitted_entry()
    before = a.node.durable_seq
    assert a.node.own_seq == before + 1
    route = b.sender(b.route)
    pull = b.has_sent(Pull)[-1]
    a.receive(route, pull)
    a.receive(route, Want(((a.replica, before, before + 1),)))
    a.receive(route, RootQuery(77))
    a.receive(route, SnapshotRequest(78, pull.lot, 1))
    a.receive(route, b.has_sent(Hello)[-1])
    stage.pass_ms(3_000)
    kinds = {type(message) for message in a.sent}
    assert {Heartbeat, Hello, Pull, PullReply, Delta} <= kinds
    assert not {RootAnswer, SnapshotHeader} & kinds, "these need the whole state"
    assert highest_sent_seq(a) == before
    assert b.shown("KA1") == set()
    a.persist()
    assert SnapshotHeader in {type(message) for message in a.sent}
    assert highest_sent_seq(a) == before + 1
    assert b.shown("KA1") == {(a.replica, before + 1)}


def test_the_checksum_is_not_sent_while_local_events_are_uncommitted() -> None:
    stage, a, b, _ = with_an_uncommitted_entry()
    stage.pass_ms(3_000)
    assert [pull.checksum for pull in a.has_sent(Pull)] == [None] * len(a.has_sent(Pull))
    assert all(reply.checksum is None for reply in a.has_sent(PullReply))
    assert a.node.counters["divergences"] == b.node.counters["divergences"] == 0


def test_a_reply_and_every_read_that_depends_on_it_wait_for_the_commit() -> None:
    _, a, _, handle = with_an_uncommitted_entry()
    reads = [a.submit(command) for command in (ReadLot(), Where("KA1"), ReadVehicles())]
    assert [a.answer(each) for each in (handle, *reads)] == [None] * 4
    a.persist()
    entry, lot, vehicle, vehicles = (a.answer(each) for each in (handle, *reads))
    assert isinstance(entry, Entry)
    assert isinstance(lot, Lot)
    assert lot.inside == 2
    assert isinstance(vehicle, Vehicle)
    assert vehicle.inside
    if vehicles is None:  # Pages go out with the turn that follows.
        a.tick()
        vehicles = a.answer(reads[-1])
    assert isinstance(vehicles, VehicleList)
    assert [row[ROW_PLATE] for row in vehicles.rows] == ["KA0", "KA1"]


def test_the_next_decision_sees_an_uncommitted_event() -> None:
    _, a, _, first = with_an_uncommitted_entry()
    second = a.submit(RecordExit("KA1", 1, None))
    third = a.submit(Track("KA1", 1, REQUEST))
    a.persist()
    assert [a.answer(each) is not None for each in (first, second, third)] == [True] * 3
    entry, repeated = a.answer(first), a.answer(third)
    assert isinstance(entry, Entry)
    assert isinstance(repeated, Entry)
    assert repeated.dot == entry.dot
    assert a.shown("KA1") == set()


def test_replies_are_sent_in_commit_order() -> None:
    _, a, _, first = with_an_uncommitted_entry()
    second = a.submit(Track("KA2", 1, None))
    assert a.disk.queued == 2
    a.persist()
    assert list(a.replies)[-2:] == [first, second]


def test_a_heartbeat_does_not_wait_for_the_disk() -> None:
    stage, a, _, _ = with_an_uncommitted_entry()
    stage.pass_ms(2_000)
    assert len(a.has_sent(Heartbeat)) >= 6


def test_a_remote_event_applies_at_once_but_enters_the_durable_vector_only_on_commit() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.commits = False
    entry = b.track("KA1")
    assert a.shown("KA1") == {entry}
    a.sent.clear()
    stage.pass_ms(3_000)
    pulls = a.has_sent(Pull)
    assert pulls
    for pull in pulls:
        assert {origin: upto for origin, upto, _ in pull.context}[b.replica] == entry[DOT_SEQ]
        assert pull.durable is not None
        assert {origin: upto for origin, upto, _ in pull.durable}[b.replica] == entry[DOT_SEQ] - 1
    a.persist()
    a.sent.clear()
    stage.pass_ms(3_000)
    assert all(pull.durable is None for pull in a.has_sent(Pull))


def test_a_tombstone_is_not_collected_until_it_is_durable_on_every_member(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 1_000)
    stage = Stage()
    a, b = stage.found("a", "b")
    b.commits = False
    a.exit("KA1")
    stage.pass_ms(10_000)
    assert b.node.state.stays.tombstone_count == 1
    assert a.node.state.stays.tombstone_count == 1
    b.commits = True
    b.persist()
    stage.pass_ms(10_000)
    assert a.node.state.stays.tombstone_count == b.node.state.stays.tombstone_count == 0


def test_a_retry_waits_until_the_remote_event_is_on_the_local_disk() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.commits = False
    entry = b.track("KA1", REQUEST)
    handle = a.submit(Track("KA1", 1, REQUEST))
    assert a.answer(handle) is None
    a.persist()
    answer = a.answer(handle)
    assert isinstance(answer, Entry)
    assert answer.dot == entry
    assert answer.warnings == ("repeated",)
    assert a.shown("KA1") == {entry}


# --- a failing disk ----------------------------------------------------------------------------


def test_a_failed_commit_fails_waiting_and_new_writes_but_not_reads() -> None:
    _, a, _, handle = with_an_uncommitted_entry()
    reading = a.submit(ReadLot())
    a.disk.fail("disk full")
    a.persist()
    failure, lot = a.answer(handle), a.answer(reading)
    assert isinstance(failure, Failure)
    assert failure.code == ErrorCode.STORAGE_FAILED
    assert "will be recorded" in failure.reason
    assert isinstance(lot, Lot)
    assert STORAGE_WARNING in lot.warnings
    refused = a.ask(Track("KA2", 1, None), Failure)
    assert refused.code == ErrorCode.STORAGE_FAILED
    assert "nothing was recorded" in refused.reason
    assert a.ask(ReadLot(), Lot).warnings == lot.warnings
    assert a.ask(Where("KA1"), Vehicle).warnings == lot.warnings
    assert warns(a, WarningKind.DISK_FAILING)
    listing = a.submit(ReadVehicles())
    a.tick()
    vehicles = a.answer(listing)
    assert isinstance(vehicles, VehicleList)
    assert vehicles.warnings == lot.warnings


def test_a_setting_whose_commit_fails_is_not_reported_as_unrecorded() -> None:
    _, a, _, _ = with_an_uncommitted_entry()
    handle = a.submit(SetSpaces(120, None))
    a.disk.fail("disk full")
    a.persist()
    failure = a.answer(handle)
    assert isinstance(failure, Failure)
    assert a.ask(ReadLot(), Lot).spaces == 120
    assert "will be recorded" in failure.reason


def test_a_stalled_disk_delays_writes_but_not_reads() -> None:
    _, a, _, handle = with_an_uncommitted_entry()
    early = a.submit(ReadLot())
    assert a.answer(early) is None
    a.observe(StorageSlow(4_000))
    for lot in (a.answer(early), a.ask(ReadLot(), Lot)):
        assert isinstance(lot, Lot)
        assert STALL_WARNING in lot.warnings
    assert a.answer(handle) is None
    assert warns(a, WarningKind.SLOW_DISK, commit_ms=4_000)
    a.commits = True
    a.persist()
    assert isinstance(a.answer(handle), Entry)
    a.observe(StorageSlow(0))
    assert a.ask(ReadStatus(), Status).warnings == ()


def test_the_events_of_a_failed_commit_are_not_replicated() -> None:
    stage, a, b, _ = with_an_uncommitted_entry()
    before = a.node.durable_seq
    a.disk.fail("disk full")
    a.persist()
    stage.pass_ms(3_000)
    assert highest_sent_seq(a) == before
    assert b.shown("KA1") == set()


def test_a_request_retried_after_disk_recovery_takes_effect_once() -> None:
    stage, a, b, _ = with_an_uncommitted_entry()
    a.disk.fail("disk full")
    a.persist()
    assert a.ask(Track("KA1", 1, REQUEST), Failure).code == ErrorCode.STORAGE_FAILED
    a.disk.recover()
    a.commits = True
    a.persist()
    assert a.has_logged("storage_recovered")
    again = a.ask(Track("KA1", 1, REQUEST), Entry)
    assert again.warnings == ("repeated",)
    stage.pass_ms(100)
    assert a.shown("KA1") == b.shown("KA1") == {again.dot}
    assert a.ask(ReadLot(), Lot).warnings == ()


def test_a_failed_request_retried_on_another_node_counts_once_after_disk_recovery() -> None:
    stage, a, b, _ = with_an_uncommitted_entry()
    a.disk.fail("disk full")
    a.persist()
    stage.pass_ms(100)
    b.ask(Track("KA1", 1, REQUEST), Entry)
    a.disk.recover()
    a.commits = True
    a.persist()
    stage.pass_ms(100)
    for box in (a, b):
        lot = box.ask(ReadLot(), Lot)
        assert (lot.inside, lot.conflicts) == (2, ())
        assert len(box.node.state.stays.stays_of("KA1")) == 2


def test_an_uncommitted_entry_is_lost_in_a_crash_and_later_entries_replicate() -> None:
    stage, a, b, _ = with_an_uncommitted_entry()
    a.stop()
    a.commits = True
    a.start(knows=["b"])
    stage.pass_ms(4_500)
    assert a.shown("KA1") == set()
    entry = a.track("KA2")
    assert b.shown("KA2") == {entry}


def test_an_import_whose_commit_fails_takes_effect_once_after_disk_recovery() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.commits = False
    rows = tuple(ImportRow(n, f"KA{n}", 1, None, bytes([n]) * 16) for n in range(1, 4))
    handle = a.submit(ImportRows(rows))
    a.disk.fail("disk full")
    a.persist()
    failure = a.answer(handle)
    assert isinstance(failure, Failure)
    assert failure.code == ErrorCode.STORAGE_FAILED
    a.disk.recover()
    a.commits = True
    a.persist()
    result = a.ask(ImportRows(rows), ImportResult)
    assert (result.accepted, result.skipped, result.failed) == (0, 3, ())
    assert a.node.state.stays.visible_count == 3
