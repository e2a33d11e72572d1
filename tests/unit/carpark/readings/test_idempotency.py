"""Idempotency: a request id has one effect, on whichever node it is retried within a day (P9)."""

import pytest

from parkingd.carpark.api.commands import (
    Command,
    Correct,
    ImportRows,
    ReadLot,
    RecordExit,
    Remove,
    SetSpaces,
    Track,
    Where,
)
from parkingd.carpark.api.list_arguments import ImportRow
from parkingd.carpark.api.outcomes import Change, Entry, Exit, ImportResult, Lot, Vehicle
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.clock import cluster_clock, lower_bound
from parkingd.protocol.replica.request_expiry import RESTAMP_WAIT_MS
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS
from tests.support.scripted import Box, Stage

REQUEST = b"r" * 16
OTHER = b"s" * 16


def pair() -> tuple[Stage, Box, Box]:
    stage = Stage()
    a, b = stage.found("a", "b")
    return stage, a, b


def code(box: Box, command: Command) -> str:
    return box.ask(command, Failure).code


# --- retries ------------------------------------------------------------------------------


def test_a_node_that_was_paused_does_not_replay_the_exit_of_a_car_that_came_back() -> None:
    """The client has retried on another node with the same id, and awaits both responses."""
    stage, a, b = pair()
    a.track("KA1")
    a.pause()
    stage.pass_ms(5_000)
    b.exit("KA1", REQUEST)
    b.track("KA1")
    a.is_paused = False
    handle = a.submit(RecordExit("KA1", 1, REQUEST))  # The first input after the pause.
    stage.pass_ms(3_000)
    outcome = a.answer(handle)
    assert isinstance(outcome, Exit)
    assert outcome.warnings == ("repeated",)
    assert [len(box.shown("KA1")) for box in (a, b)] == [1, 1]


def test_a_retried_entry_returns_the_original_response_and_records_nothing() -> None:
    _, a, b = pair()
    first = a.ask(Track("KA 1", 1, REQUEST), Entry)
    for box in (a, b):
        own = box.node.own_seq
        again = box.ask(Track("KA1", 1, REQUEST), Entry)
        assert (again.dot, again.gate, again.time) == (first.dot, first.gate, first.time)
        assert again.warnings == ("repeated",)
        assert box.node.own_seq == own
        assert box.ask(ReadLot(), Lot).inside == 1


@pytest.mark.slow
def test_a_retried_exit_returns_the_original_response_and_leaves_no_second_tombstone() -> None:
    stage, a, b = pair()
    a.track("KA1")
    stage.pass_ms(60_000)
    first = a.ask(RecordExit("KA1", 2, REQUEST), Exit)
    assert first.matched == "exact"
    assert first.stay_s == 60
    for box in (a, b):
        own = box.node.own_seq
        again = box.ask(RecordExit("KA1", 2, REQUEST), Exit)
        assert (again.dot, again.matched, again.stay_s) == (first.dot, "exact", 60)
        assert again.warnings == ("repeated",)
        assert box.node.own_seq == own


def test_an_entry_retried_after_the_car_has_left_does_not_bring_it_back(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 1_000)
    stage, a, b = pair()
    first = a.ask(Track("KA1", 1, REQUEST), Entry)
    b.exit("KA1")
    stage.pass_ms(20_000)
    assert a.node.state.stays.tombstone_count == 0, "only the request id remains"
    for box in (a, b):
        assert box.ask(Track("KA1", 1, REQUEST), Entry).dot == first.dot
        assert box.shown("KA1") == set()


def test_an_exit_retried_after_the_car_has_come_back_does_not_end_the_new_stay() -> None:
    _, a, b = pair()
    a.track("KA1")
    left = a.exit("KA1", REQUEST)
    back = b.track("KA1")
    for box in (a, b):
        assert box.ask(RecordExit("KA1", 1, REQUEST), Exit).dot == left
        assert box.shown("KA1") == {back}


def test_a_request_is_remembered_across_a_restart() -> None:
    stage, a, b = pair()
    entry = a.ask(Track("KA1", 1, REQUEST), Entry)
    leave = a.ask(RecordExit("KA1", 1, OTHER), Exit)
    stage.pass_ms(20_000)
    for box, other in ((a, "b"), (b, "a")):
        box.start(knows=[other])
        stage.pass_ms(4_000)
        assert box.ask(Track("KA1", 1, REQUEST), Entry).dot == entry.dot
        assert box.ask(RecordExit("KA1", 1, OTHER), Exit).dot == leave.dot
        assert box.shown("KA1") == set()


def test_a_request_whose_stay_is_still_inside_is_remembered_across_a_restart() -> None:
    stage, a, _ = pair()
    entry = a.ask(Track("KA1", 1, REQUEST), Entry)
    a.start(knows=["b"])
    stage.pass_ms(4_000)
    assert a.ask(Track("KA1", 1, REQUEST), Entry).dot == entry.dot


def test_a_request_is_remembered_by_a_node_that_joined_by_snapshot() -> None:
    stage, a, _ = pair()
    inside = a.ask(Track("KA1", 1, REQUEST), Entry)
    gone = a.ask(Track("KA2", 1, OTHER), Entry)
    leave = a.ask(RecordExit("KA2", 1, b"t" * 16), Exit)
    stage.pass_ms(20_000)
    c = stage.box("c", 3).start(knows=["a"])
    stage.pass_ms(4_000)
    assert c.node.counters["snapshots_joined"] == 1
    assert c.ask(Track("KA1", 1, REQUEST), Entry).dot == inside.dot
    assert c.ask(Track("KA2", 1, OTHER), Entry).dot == gone.dot
    assert c.ask(RecordExit("KA2", 1, b"t" * 16), Exit).dot == leave.dot


@pytest.mark.slow
def test_a_request_id_expires_after_a_day(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster_clock, "LASTING_MS", 1_000)
    stage, a, b = pair()
    a.ask(Track("KA1", 1, REQUEST), Entry)
    a.exit("KA1")
    stage.pass_ms(5_000)
    assert REQUEST in b.node.state.stays.requests
    stage.auto_deliver = False  # A day of heartbeats need not be delivered.
    for box in (a, b):
        box.stop()
    stage.mono_ms += REQUEST_MEMORY_MS
    stage.auto_deliver = True
    stage.packets.clear()
    for box, other in ((a, "b"), (b, "a")):
        box.start(knows=[other])
    stage.pass_ms(5_000)
    a.track("KA9")
    stage.pass_ms(RESTAMP_WAIT_MS)
    for box in (a, b):
        assert REQUEST not in box.node.state.stays.requests


@pytest.mark.slow
def test_request_ids_expire_by_age_on_a_node_that_restarts_twice_a_day(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The disk returns requests in the order of their ids. Here a younger id always comes first."""
    monkeypatch.setattr(lower_bound, "DOUBT_MS", 0)  # The disk is not new.
    stage = Stage()
    (a,) = stage.found("a")
    ids = [bytes([9 - number]) * 16 for number in range(8)]
    for number, request in enumerate(ids):
        a.exit(f"KA{number}", request)
        stage.pass_ms(1_000)
        a.stop()
        stage.mono_ms += REQUEST_MEMORY_MS // 2
        a.start()
        stage.pass_ms(RESTAMP_WAIT_MS + 3_000)
    assert set(a.node.state.stays.requests) <= set(ids[-3:])


# --- one request on both sides of a partition ---------------------------------------------


def test_an_entry_recorded_on_both_sides_of_a_partition_is_one_car() -> None:
    stage, a, b = pair()
    stage.partition("a")
    one, two = a.track("KA1", REQUEST), b.track("KA1", REQUEST)
    stage.heal()
    stage.pass_ms(8_000)
    for box in (a, b):
        lot = box.ask(ReadLot(), Lot)
        assert (lot.inside, lot.conflicts) == (1, ())
        assert len(box.shown("KA1")) == 1
    assert a.shown("KA1") == b.shown("KA1")
    assert a.shown("KA1") <= {one, two}


def test_an_exit_of_a_car_recorded_twice_closes_both_records() -> None:
    stage, a, b = pair()
    stage.partition("a")
    a.track("KA1", REQUEST)
    a.exit("KA1")
    stage.pass_ms(5_000)
    b.track("KA1", REQUEST)
    stage.heal()
    stage.pass_ms(8_000)
    assert a.shown("KA1") == b.shown("KA1") == set()


def test_a_correction_made_on_both_sides_of_a_partition_is_one_car() -> None:
    stage, a, b = pair()
    a.track("KA1")
    stage.partition("a")
    a.ask(Correct("KA1", "KB1", REQUEST), Change)
    b.ask(Correct("KA1", "KC1", OTHER), Change)
    stage.heal()
    stage.pass_ms(8_000)
    for box in (a, b):
        assert box.ask(ReadLot(), Lot).inside == 1
        assert not box.shown("KA1")
        assert len(box.shown("KB1")) + len(box.shown("KC1")) == 1
    a.exit("KB1")
    assert b.ask(ReadLot(), Lot).inside == 0
    assert not b.shown("KC1")


def test_an_import_repeated_on_another_node_adds_nothing() -> None:
    _, a, b = pair()
    rows = tuple(ImportRow(n, f"KA{n}", 1, 1_000 * n, bytes([n]) * 16) for n in range(1, 6))
    assert a.ask(ImportRows(rows), ImportResult).accepted == 5
    for box in (a, b):
        again = box.ask(ImportRows(rows), ImportResult)
        assert (again.accepted, again.skipped, again.failed) == (0, 5, ())
    b.exit("KA3")
    assert a.ask(ImportRows(rows), ImportResult).skipped == 5
    assert a.ask(ReadLot(), Lot).inside == 4


def test_an_older_import_does_not_bring_back_a_car_that_has_left() -> None:
    stage, a, b = pair()
    since_ms = a.now.wall_ms
    for plate in ("KA1", "KA2"):
        a.track(plate)
    stage.pass_ms(1_000)
    a.exit("KA1")
    stage.pass_ms(1_000)
    later_ms = a.now.wall_ms
    listed = tuple(ImportRow(n, f"KA{n}", 1, since_ms, bytes([n]) * 16) for n in range(1, 4))
    result = b.ask(ImportRows(listed), ImportResult)
    assert (result.accepted, result.skipped) == (1, 2)
    assert a.ask(ReadLot(), Lot).inside == 2
    back = (ImportRow(1, "KA1", 1, later_ms, b"b" * 16),)
    assert b.ask(ImportRows(back), ImportResult).accepted == 1


@pytest.mark.parametrize(
    "command",
    [
        Correct("KA1", "KB1", REQUEST),
        Remove("KA1", None, REQUEST),
        SetSpaces(7, REQUEST),
    ],
)
def test_a_retried_correction_removal_or_setting_has_one_effect(command: Command) -> None:
    stage, a, b = pair()
    a.track("KA1")
    a.ask(command, Change)
    back = a.track("KA1")
    for box in (a, b):
        own = box.node.own_seq
        assert "repeated" in box.ask(command, Change).warnings
        assert box.node.own_seq == own
        assert box.shown("KA1") == {back}
    a.start(knows=["b"])
    stage.pass_ms(4_000)
    assert "repeated" in a.ask(command, Change).warnings


# --- reused ids ---------------------------------------------------------------------------


@pytest.mark.parametrize(
    "other",
    [
        Track("KA2", 1, REQUEST),
        RecordExit("KA1", 1, REQUEST),
        Remove("KA1", None, REQUEST),
        Correct("KA1", "KA3", REQUEST),
        SetSpaces(5, REQUEST),
    ],
)
def test_an_id_used_for_another_plate_or_verb_is_refused_everywhere(other: Command) -> None:
    _, a, b = pair()
    a.track("KA1", REQUEST)
    for box in (a, b):
        own = box.node.own_seq
        assert code(box, other) == ErrorCode.REQUEST_REUSED
        assert box.node.own_seq == own
    a.exit("KA1")
    for box in (a, b):
        assert code(box, other) == ErrorCode.REQUEST_REUSED


def test_an_import_row_with_a_reused_id_is_reported_with_its_line_number() -> None:
    _, a, _ = pair()
    a.track("KA1", REQUEST)
    rows = (ImportRow(7, "KA2", 1, None, REQUEST), ImportRow(8, "KA3", 1, None, OTHER))
    result = a.ask(ImportRows(rows), ImportResult)
    assert (result.accepted, result.skipped) == (1, 0)
    assert [failure.line for failure in result.failed] == [7]


def test_a_retried_entry_returns_the_original_response_after_its_plate_was_corrected() -> None:
    _, a, b = pair()
    entry = a.track("KA1", REQUEST)
    a.ask(Correct("KA1", "KB1", None), Change)
    for box in (a, b):
        again = box.ask(Track("KA1", 1, REQUEST), Entry)
        assert again.dot == entry
        assert len(box.shown("KB1")) == 1


def test_a_refused_write_does_not_consume_its_id() -> None:
    _, a, _ = pair()
    assert code(a, Track("KA1", 99, REQUEST)) == ErrorCode.UNKNOWN_GATE
    assert code(a, Remove("KA1", None, REQUEST)) == ErrorCode.NOT_INSIDE
    assert a.ask(Track("KA1", 1, REQUEST), Entry).warnings == ()


def test_a_node_that_has_just_restarted_warns_that_its_reads_may_be_stale() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.track("ABC123")
    stage.pass_ms(3_000)
    assert a.ask(ReadLot(), Lot).warnings == ()
    a.stop()
    a.start()
    assert a.ask(ReadLot(), Lot).warnings == ("not_synced",)
    assert a.ask(Where("ABC123"), Vehicle).warnings == ("not_synced",)
    stage.pass_ms(5_000)
    assert a.ask(ReadLot(), Lot).warnings == ()
    assert a.ask(Where("ABC123"), Vehicle).warnings == ()
