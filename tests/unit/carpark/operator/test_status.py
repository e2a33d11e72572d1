"""Queries about the lot, the node and its cluster, and `wait`."""

import pytest

from parkingd.carpark.api.commands import (
    ForgetMember,
    ImportRows,
    ReadLog,
    ReadLot,
    ReadMembers,
    ReadStatus,
    ReadVehicles,
    RecordExit,
    SetSpaces,
    Track,
    WaitFor,
    Where,
)
from parkingd.carpark.api.list_arguments import Condition, ImportRow
from parkingd.carpark.api.outcomes import (
    Change,
    Entry,
    Exit,
    ImportResult,
    LogPage,
    Lot,
    MemberList,
    Status,
    Vehicle,
    VehicleList,
    Wait,
)
from parkingd.carpark.operator.queries import status
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.replication import tombstone_collector
from parkingd.protocol.wire.messages import Pull, PullReply
from tests.support.rows import LOG_PLATE, LOG_TYPE, ROW_CONFLICT, ROW_DOT, ROW_GATE, ROW_PLATE
from tests.support.scripted import Box, Stage
from tests.support.watching import warnings, warns


def fill(box: Box, cars: int, first: int = 1) -> None:
    for start in range(first, first + cars, 500):
        rows = tuple(
            ImportRow(number, f"KA{number}", 1, None, number.to_bytes(16, "big"))
            for number in range(start, min(start + 500, first + cars))
        )
        assert box.ask(ImportRows(rows), ImportResult).accepted == len(rows)


@pytest.mark.parametrize(
    ("cars", "word", "free", "overbooked"),
    [
        (0, "open", 20, 0),
        (17, "open", 3, 0),
        (18, "almost_full", 2, 0),
        (19, "almost_full", 1, 0),
        (20, "full", 0, 0),
        (23, "full", -3, 3),
    ],
)
def test_the_lot_reports_its_fullness_and_by_how_much_it_is_overbooked(
    cars: int, word: str, free: int, overbooked: int
) -> None:
    stage = Stage()
    a = stage.box("a", 1, spaces=20).start()
    stage.pass_ms(2_000)
    fill(a, cars)
    lot = a.ask(ReadLot(), Lot)
    assert (lot.inside, lot.state, lot.free, lot.overbooked) == (cars, word, free, overbooked)
    warned = warns(a, WarningKind.OVERBOOKED, cars=overbooked)
    assert warned == bool(overbooked)
    a.ask(SetSpaces(100, None), Change)
    assert not warns(a, WarningKind.OVERBOOKED)


def test_spaces_are_one_register_for_all_and_the_last_writer_wins() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    fill(a, 3)
    change = a.ask(SetSpaces(2, None), Change)
    assert change.what == "spaces: 100 -> 2"
    assert change.warnings == ("overbooked by 1",)
    assert b.ask(ReadLot(), Lot).spaces == 2
    stage.partition("a")
    a.ask(SetSpaces(50, None), Change)
    stage.pass_ms(1_000)
    b.ask(SetSpaces(60, None), Change)
    stage.heal()
    stage.pass_ms(8_000)
    assert a.ask(ReadLot(), Lot).spaces == b.ask(ReadLot(), Lot).spaces == 60


def test_a_conflict_is_listed_until_it_is_settled() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("a")
    first, second = a.track("KA1", gate=1), b.track("KA1", gate=2)
    stage.heal()
    stage.pass_ms(8_000)
    for box in (a, b):
        assert box.ask(ReadLot(), Lot).conflicts == ("KA1",)
        rows = box.ask(Where("KA1"), Vehicle).rows
        assert {row[ROW_DOT] for row in rows} == {first, second}
        assert [row[ROW_CONFLICT] for row in rows] == [True, True]
        assert warns(box, WarningKind.PLATE_CONFLICT)
    left = b.ask(RecordExit("KA1", 1, None), Exit)
    assert left.matched == "conflict"
    assert a.ask(ReadLot(), Lot).conflicts == ()
    assert not warns(a, WarningKind.PLATE_CONFLICT)


def test_an_entry_of_a_car_that_is_inside_warns_of_the_missed_exit() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.track("KA1")
    entry = b.ask(Track("KA1", 2, None), Entry)
    assert entry.warnings == ("missed_exit",)
    assert a.ask(ReadLot(), Lot).inside == 1
    assert [dict(it.detail).get("missed_exit") for it in a.lines("entered")] == [None, True]


def test_an_exit_succeeds_whatever_the_state_of_the_lot() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    unknown = a.ask(RecordExit("KA1", 77, None), Exit)
    assert unknown.matched == "none"
    assert set(unknown.warnings) == {"unmatched", "unknown_gate"}
    assert unknown.stay_s is None
    assert a.ask(RecordExit("!!", 1, None), Exit).warnings == ("unreadable", "unmatched")
    assert stage.mono_ms


def test_one_plate_is_found_however_it_is_written() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    entry = a.ask(Track("ka-1 é", 2, None), Entry)
    assert entry.plate == "KA1É"
    (row,) = b.ask(Where("KA 1É"), Vehicle).rows
    assert (row[ROW_PLATE], *row[ROW_GATE:]) == ("KA1É", 2, "a", *entry.dot, False)
    assert b.ask(Where("KA2"), Vehicle).inside is False
    assert stage.mono_ms


def test_every_stay_is_listed_once_over_pages_while_the_lot_changes() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    fill(a, 4_500)
    handle = a.submit(ReadVehicles())
    for step in range(5):
        a.tick()
        a.track(f"KN{step}")
        a.exit(f"KA{4_000 + step}")
    pages = a.replies[handle]
    assert len(pages) == 5
    plates = [
        row[ROW_PLATE] for page in pages if isinstance(page, VehicleList) for row in page.rows
    ]
    assert len(plates) == len(set(plates))
    assert set(plates) >= {f"KA{number}" for number in range(1, 4_000)}
    assert stage.mono_ms


def test_the_longest_stays_are_listed_without_the_others_and_without_cars_that_left() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    for number in range(1, 9):
        a.track(f"KA{number}")
        stage.pass_ms(1_000)
    a.exit("KA1")
    hour_ago = a.now.wall_ms - 3_600_000
    row = ImportRow(1, "OLD1", 1, hour_ago, b"o" * 16)
    assert a.ask(ImportRows((row,)), ImportResult).accepted == 1
    few, many = a.submit(ReadVehicles(3)), a.submit(ReadVehicles(100))
    a.tick()
    (page,) = a.replies[few]
    assert isinstance(page, VehicleList)
    assert [row[ROW_PLATE] for row in page.rows] == ["OLD1", "KA2", "KA3"]
    (page,) = a.replies[many]
    assert isinstance(page, VehicleList)
    assert len(page.rows) == 8


def test_the_log_lists_the_events_that_a_member_may_still_lack() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    b.stop()
    a.track("KA1")
    a.exit("KA1")
    handle = a.submit(ReadLog())
    a.tick()
    (page,) = a.replies[handle]
    assert isinstance(page, LogPage)
    kinds = [row[LOG_TYPE] for row in page.rows if row[LOG_PLATE] == "KA1"]
    assert kinds == ["enter", "exit"]
    assert stage.mono_ms


@pytest.mark.slow
def test_members_are_listed_with_their_state_and_the_local_node_first() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.pass_ms(20_000)
    met = a.ask(ReadMembers(), MemberList).items
    assert [row.rtt_ms is None for row in met] == [True, False, False]
    b.stop()
    stage.pass_ms(3_000)
    rows = a.ask(ReadMembers(), MemberList).items
    assert [(row.name, row.state) for row in rows] == [
        ("a", "alive"),
        ("b", "dead"),
        ("c", "alive"),
    ]
    assert rows[1].last_heard_s >= 2
    assert rows[2].last_heard_s < 1
    assert [row.rtt_ms is None for row in rows] == [True, True, False]
    assert rows[2].address == str(c.address)
    status = a.ask(ReadStatus(), Status)
    assert dict(status.members)["alive"] == 2
    assert dict(status.members)["dead"] == 1
    assert status.root == c.ask(ReadStatus(), Status).root


def test_the_warning_about_retained_tombstones_names_the_absent_members(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for module, name in (
        (tombstone_collector, "TOMBSTONE_RETENTION_MS"),
        (status, "TOMBSTONE_RETENTION_MS"),
        (status, "OVERDUE_MS"),
    ):
        monkeypatch.setattr(module, name, 1_000)
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    c.stop()
    a.exit("KA1")
    stage.pass_ms(5_000)
    for box in (a, b):
        assert warnings(box, WarningKind.TOMBSTONES_RETAINED) == [{"names": "c"}]
    a.ask(ForgetMember("c"), Change)
    assert not warns(a, WarningKind.TOMBSTONES_RETAINED)


# --- wait --------------------------------------------------------------------------------------


def waiting(box: Box, *conditions: Condition, wait_ms: int = 5_000) -> int:
    return box.submit(WaitFor(conditions), wait_ms)


def test_a_wait_ends_when_its_client_has_gone() -> None:
    (a,) = Stage().found("a")
    gone, kept = (waiting(a, Condition("inside", 9, at_least=True)) for _ in range(2))
    a.abandon(gone)
    assert not a.answer(gone).met
    assert not a.replies.get(kept)


def test_a_wait_is_answered_when_all_its_conditions_hold() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    handle = waiting(
        a, Condition("inside", 2, at_least=False), Condition("synced", 1, at_least=True)
    )
    b.track("KB1")
    assert a.answer(handle) is None
    b.track("KB2")
    answer = a.answer(handle)
    assert isinstance(answer, Wait)
    assert answer.met
    assert [(state.condition, state.met, state.value) for state in answer.conditions] == [
        ("inside=2", True, "2"),
        ("synced", True, "true"),
    ]
    assert stage.mono_ms


def test_an_unmet_wait_ends_at_its_deadline_with_the_last_values() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    handle = waiting(a, Condition("members", 3, at_least=True), wait_ms=1_000)
    stage.pass_ms(990)
    assert a.answer(handle) is None
    stage.pass_ms(20)
    answer = a.answer(handle)
    assert isinstance(answer, Wait)
    assert not answer.met
    assert answer.conditions[0].value == "1"


def test_a_wait_for_members_counts_the_live_members_and_the_local_node() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    handle = waiting(a, Condition("members", 1, at_least=False))
    assert a.answer(handle) is None
    b.stop()
    stage.pass_ms(2_500)
    answer = a.answer(handle)
    assert isinstance(answer, Wait)
    assert answer.met


def test_a_wait_for_cars_does_not_count_what_is_not_on_disk() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    a.commits = False
    a.submit(Track("KA1", 1, None))
    handle = waiting(a, Condition("inside", 1, at_least=True))
    stage.pass_ms(500)
    assert a.answer(handle) is None
    a.persist()
    assert isinstance(a.answer(handle), Wait)


def test_a_node_is_ready_alone_after_its_discovery_or_in_sync_with_others() -> None:
    stage = Stage()
    a = stage.box("a", 1).start()
    handle = waiting(a, Condition("ready", 1, at_least=True), wait_ms=10_000)
    stage.pass_ms(1_000)
    assert a.answer(handle) is None
    stage.pass_ms(1_000)
    answer = a.answer(handle)
    assert isinstance(answer, Wait)
    assert answer.met


def test_status_reports_which_nodes_run_which_version() -> None:
    stage = Stage()
    for place, (name, version) in enumerate({"a": "0.2.0", "b": "0.1.0", "c": "0.2.0"}.items(), 1):
        stage.box(name, place, version=version).start(knows=["a"] if place > 1 else [])
    stage.pass_ms(5_000)
    a = stage.boxes["a"]
    assert a.ask(ReadStatus(), Status).versions == (("0.1.0", ("b",)), ("0.2.0", ("a", "c")))
    stage.boxes["b"].stop()
    stage.pass_ms(5_000)
    assert a.ask(ReadStatus(), Status).versions == (("0.2.0", ("a", "c")),)


@pytest.mark.slow
def test_a_wait_for_synced_needs_an_exchange_with_a_member_that_has_just_returned() -> None:
    stage = Stage()
    a, _, c = stage.found("a", "b", "c")
    stage.partition("a")
    c.track("EAST2")
    stage.pass_ms(500)
    c.kill()  # No heartbeat will announce its car.
    stage.pass_ms(10_000)
    handle = a.submit(
        WaitFor((Condition("members", 2, False), Condition("synced", 1, False))), 30_000
    )
    stage.holds = (Pull, PullReply)
    stage.heal()
    stage.pass_ms(1_500)
    assert a.ask(WaitFor((Condition("members", 2, False),)), Wait).met
    assert a.answer(handle) is None
    stage.release()
    stage.pass_ms(500)
    assert a.answer(handle).met
    assert a.shown("EAST2")
