"""The list of known plates, and the spaces of groups."""

import pytest

from parkingd.carpark.api.commands import (
    ForgetPlate,
    ListPlate,
    ListPlates,
    ReadList,
    ReadLot,
    ReadSettings,
    SetGroupSpaces,
    SetMode,
    SetSpaces,
    UnlistPlate,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import (
    Change,
    Decision,
    ImportResult,
    ListedRow,
    Lot,
    SettingList,
)
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.api.outcome import ErrorCode, Failure
from tests.support.rows import LISTED_TIME, ROW_PLATE
from tests.support.scripted import Box, Stage
from tests.support.watching import ask_in, decision, serves, wait_until

DAY_MS = 86_400_000


def put(
    box: Box,
    plate: str,
    group: str = "",
    *,
    denied: bool = False,
    until_ms: int | None = None,
    reason: str = "",
) -> Change:
    return box.ask(ListPlate(ListRow(1, plate, denied, until_ms, group, reason)), Change)


def listed(box: Box, group: str = "") -> list[ListedRow]:
    handle = box.submit(ReadList(group))
    box.stage.pass_ms(50)
    return [row for page in box.replies[handle] for row in page.rows]  # type: ignore[union-attr]


def plates(box: Box) -> list[str]:
    return [row[ROW_PLATE] for row in listed(box)]


def request_entry(box: Box, plate: str) -> Decision:
    """Request entry at a gate that this node serves, and return the decision."""
    handle = ask_in(box, plate, min(serves(box) or {1}))
    wait_until(box.stage, lambda: box.answer(handle) is not None)
    return decision(box, handle)


def test_the_journal_of_each_node_logs_every_change() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    put(a, "KA314", "season", denied=True, reason="flat 7")
    a.ask(UnlistPlate("KA314"), Change)
    a.ask(SetGroupSpaces("season", 6, None), Change)
    stage.pass_ms(1_000)
    for box in (a, b):
        on, off = box.lines("listed", "unlisted")
        assert (on.plate, on.reason, off.plate, off.reason) == ("KA314", "flat 7", "KA314", None)
        assert on.detail == (("access", "deny"), ("group", "season"))
        assert box.lines("setting")[-1].detail == (("key", "spaces-season"), ("old", 0), ("new", 6))


def test_every_node_has_the_list_and_names_the_node_that_changed_it() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    put(a, "ka 314", "season", reason="flat 7")
    put(b, "KA315", denied=True, until_ms=DAY_MS)
    stage.pass_ms(1_000)
    assert listed(a) == listed(b)
    assert [row[:LISTED_TIME] for row in listed(a)] == [
        ("KA314", "allow", None, "season", "flat 7", "a"),
        ("KA315", "deny", DAY_MS, "", "", "b"),
    ]
    assert [row[ROW_PLATE] for row in listed(b, "Season")] == ["KA314"]
    assert not listed(b, "staff")


def test_the_decision_carries_the_group_of_the_car_also_when_forwarded() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    put(a, "KA314", "season")
    stage.pass_ms(1_000)
    gate = min(serves(a))
    handle = ask_in(b, "KA-314", gate)
    wait_until(stage, lambda: b.answer(handle) is not None)
    response = decision(b, handle)
    assert (response.decision, response.owner, response.group) == ("admitted", "a", "season")
    assert request_entry(b, "KA315").group == ""


def test_a_denied_plate_gets_the_reason_of_the_operator_as_its_hint() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    put(a, "KA314", denied=True, reason="unpaid since May")
    response = request_entry(a, "KA314")
    assert (response.decision, response.reason, response.hint) == (
        "denied",
        "plate_denied",
        "unpaid since May",
    )
    a.track("KA314")
    assert a.shown("KA314"), "`track` ignores the list"
    a.exit("KA314")
    assert not a.shown("KA314")
    a.ask(SetMode(1, "open", None), Change)
    assert decision(a, ask_in(a, "KA314", 1)).decision == "admitted", "an open gate admits it"


def test_a_list_entry_applies_until_it_expires() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    until_ms = a.now.wall_ms + 5_000
    put(a, "KA314", "season", denied=True, until_ms=until_ms)
    assert request_entry(a, "KA314").reason == "plate_denied"
    stage.pass_ms(5_000)
    response = request_entry(a, "KA314")
    assert (response.decision, response.group) == ("admitted", "")
    assert put(a, "KA315", until_ms=until_ms).warnings
    assert plates(a) == ["KA314", "KA315"], "expired entries are listed until removed"


def test_a_plate_matches_in_any_spelling_and_regions_distinguish_plates() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    put(a, "КА 314", "season")  # noqa: RUF001 - Cyrillic letters
    put(a, f"ABC1{REGION_MARK}CA", "staff")
    put(a, f"ABC1{REGION_MARK}NV", denied=True)
    assert request_entry(a, "KA314").group == "season"
    assert request_entry(a, f"ABC1{REGION_MARK}CA").group == "staff"
    assert request_entry(a, f"ABC1{REGION_MARK}NV").reason == "plate_denied"
    assert request_entry(a, f"ABC1{REGION_MARK}TX").group == ""
    put(a, "XYZ1", "season")
    assert request_entry(a, f"XYZ1{REGION_MARK}CA").group == "season"


def test_a_removal_from_the_list_reaches_every_node() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    put(a, "KA314", "season")
    put(a, "KA315", "season")
    stage.pass_ms(1_000)
    c.stop()
    stage.pass_ms(5_000)
    b.ask(UnlistPlate("ka 314"), Change)
    stage.pass_ms(1_000)
    assert plates(a) == plates(b) == ["KA315"]
    c.start(knows=["a"])
    stage.pass_ms(6_000)
    assert plates(c) == ["KA315"]
    assert b.ask(UnlistPlate("KA314"), Failure).code == ErrorCode.NOT_LISTED
    assert b.ask(UnlistPlate("?"), Failure).code == ErrorCode.INVALID_PLATE


def test_the_list_survives_a_restart_and_is_part_of_a_snapshot() -> None:
    stage = Stage()
    a, _ = stage.found("a", "b")
    rows = tuple(ListRow(line, f"CAR{line}", group="season") for line in range(1, 201))
    assert a.ask(ListPlates(rows), ImportResult).accepted == 200
    again = a.ask(ListPlates(rows), ImportResult)
    assert (again.skipped, again.skipped_rows[0].reason) == (200, "the entry is unchanged")
    a.ask(UnlistPlate("CAR7"), Change)
    stage.pass_ms(5_000)
    before = listed(a)
    assert len(before) == 199
    c = stage.box("c", 9).start(knows=["a"])
    stage.pass_ms(6_000)
    assert listed(c) == before
    a.kill()
    a.start()
    stage.pass_ms(3_000)
    assert listed(a) == before


def test_invalid_plates_and_rows_beyond_the_limit_are_refused_individually(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("parkingd.carpark.operator.list_writes.LISTED_MAX", 2)
    stage = Stage()
    (a,) = stage.found("a")
    rows = [ListRow(line, plate) for line, plate in enumerate(("A1", "?", "A2", "unknown", "A3"))]
    result = a.ask(ListPlates(tuple(rows)), ImportResult)
    assert (result.accepted, [failure.line for failure in result.failed]) == (2, [1, 3, 4])
    assert "the list is full" in result.failed[2].reason
    assert a.ask(ListPlate(rows[4]), Failure).code == ErrorCode.LIST_FULL
    put(a, "A1", "season")
    a.ask(UnlistPlate("A2"), Change)
    put(a, "A3")


def test_erasing_a_plate_also_removes_it_from_the_list_of_absent_members() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    put(a, "KA314", "season", reason="flat 7")
    put(a, f"KA314{REGION_MARK}D", "season")
    stage.pass_ms(1_000)
    b.stop()
    stage.pass_ms(5_000)
    a.ask(ForgetPlate("KA314"), Change)
    stage.pass_ms(3_000)
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    for box in (a, b):
        image, log = box.disk.snapshot(), box.node._shared.replica.log
        assert not plates(box)
        assert "KA314" not in repr((image.records, image.runs, list(log.entries())))
        assert "flat 7" not in repr((image.records, image.runs, list(log.entries())))
    put(b, "KA314", "season")
    stage.pass_ms(1_000)
    assert plates(a) == ["KA314"]


def test_a_list_entry_from_a_partitioned_node_is_erased_when_it_arrives() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.partition("b")
    put(b, "KA314", "season")
    stage.pass_ms(5_000)
    a.exit("KA314")
    a.ask(ForgetPlate("KA314"), Change)
    stage.heal()
    stage.pass_ms(6_000)
    assert not plates(a)
    assert not plates(b)


def test_the_list_can_be_changed_as_soon_as_a_lot_is_founded() -> None:
    stage = Stage()
    a = stage.box("a", 1).start()
    stage.pass_ms(1_600)
    assert a.ask(ListPlate(ListRow(1, "KA314")), Change).created


# --- spaces of groups ----------------------------------------------------------------------------


def with_groups(stage: Stage, *names: str) -> list[Box]:
    """Ten spaces, four of them for season tickets (S1 to S9), and T1 is staff."""
    boxes = stage.found(*names, spaces=10)
    for number in range(1, 10):
        put(boxes[0], f"S{number}", "season")
    put(boxes[0], "T1", "staff")
    boxes[0].ask(SetGroupSpaces("Season", 4, None, reason="contract"), Change)
    stage.pass_ms(1_000)
    return boxes


def admitted(box: Box, *cars: str) -> list[bool]:
    return [request_entry(box, car).decision == "admitted" for car in cars]


def test_spaces_of_a_group_are_reserved_and_its_cars_take_them_first() -> None:
    stage = Stage()
    (a,) = with_groups(stage, "a")
    a.track("S1")
    assert admitted(a, *(f"X{number}" for number in range(7))) == [True] * 6 + [False]
    response = request_entry(a, "X9")
    assert (response.reason, response.free) == ("full", 3)
    assert response.hint == "3 free spaces are kept for Season"
    assert admitted(a, "T1") == [False], "a group without spaces is treated like everybody"
    assert admitted(a, "S2", "S3", "S4", "S5") == [True, True, True, False]
    lot = a.ask(ReadLot(), Lot)
    assert (lot.inside, lot.free, lot.free_for_all) == (10, 0, 0)
    assert [tuple(row) for row in lot.groups] == [("Season", 4, 4)]
    a.exit("X1")
    assert admitted(a, "S5") == [True], "a full group takes any unreserved space"
    a.exit("S2")
    assert admitted(a, "X1") == [True], "four of the group are still inside"


def test_the_cars_of_a_group_count_under_each_key_and_after_a_plate_was_forgotten() -> None:
    stage = Stage()
    (a,) = with_groups(stage, "a")
    a.track("S1")
    a.exit("S1")
    a.ask(ForgetPlate("S1"), Change)
    put(a, "S1", "season")
    a.track("S1")
    a.track(f"S2{REGION_MARK}D")
    a.track(f"S3{REGION_MARK}D")
    assert a.ask(ReadLot(), Lot).groups[0].inside == 3


def test_the_hint_of_a_denial_summarises_many_groups() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", spaces=10)
    for number in range(10):
        a.ask(SetGroupSpaces(f"{'x' * 39}{number}", 1, None), Change)
    stage.pass_ms(1_000)
    handle = ask_in(b, "KA1", min(serves(a)))
    stage.pass_ms(1_000)
    response = decision(b, handle)
    assert (response.reason, response.hint) == ("full", "10 free spaces are kept for 10 groups")


def test_two_owners_together_respect_the_spaces_of_a_group() -> None:
    stage = Stage()
    a, b = with_groups(stage, "a", "b")
    assert sum(admitted(box, f"{box.name}{n}")[0] for n in range(8) for box in (a, b)) == 6
    assert sum(admitted(box, f"S{n}")[0] for n, box in enumerate((a, b) * 4, start=1)) == 4


def test_settings_show_the_spaces_of_groups() -> None:
    stage = Stage()
    a, b = with_groups(stage, "a", "b")
    row = b.ask(ReadSettings(), SettingList).items[-1]
    assert (row.key, row.value, row.old, row.by) == ("spaces-Season", 4, 0, "a")
    assert row.reason == "contract"
    assert b.ask(SetGroupSpaces("season", 6, None, 5), Failure).code == ErrorCode.NOT_CURRENT
    answer = b.ask(SetGroupSpaces("season", 6, None, 4), Change)
    assert answer.what == "spaces-season: 4 -> 6"
    too_many = b.ask(SetGroupSpaces("staff", 5, None), Failure)
    assert "11 spaces would be kept for groups, and the lot has 10" in too_many.reason
    b.ask(SetGroupSpaces("season", 0, None), Change)
    stage.pass_ms(1_000)
    assert not a.ask(ReadLot(), Lot).groups


def test_a_lot_that_is_smaller_than_its_groups_still_lets_their_cars_in() -> None:
    stage = Stage()
    (a,) = with_groups(stage, "a")
    a.ask(SetGroupSpaces("staff", 6, None), Change)
    (warning,) = a.ask(SetSpaces(3, None), Change).warnings
    assert warning == "10 spaces are kept for groups, and the lot has fewer"
    assert admitted(a, "X1", "S1", "T1", "S2", "S3") == [False, True, True, True, False]


def test_the_lot_is_full_for_everybody_else_while_spaces_of_a_group_are_free() -> None:
    stage = Stage()
    a, b = with_groups(stage, "a", "b")
    for number in range(5):
        a.track(f"X{number}")
    stage.pass_ms(2_000)
    assert [box.ask(ReadLot(), Lot).state for box in (a, b)] == ["open"] * 2
    b.track("X5")
    stage.pass_ms(2_000)
    for box in (a, b):
        lot = box.ask(ReadLot(), Lot)
        assert (lot.state, lot.free, lot.free_for_all) == ("full", 4, 0)
        assert len(box.lines("lot_full")) == 1
    a.exit("X1")
    stage.pass_ms(2_000)
    assert b.ask(ReadLot(), Lot).state == "open"
    assert len(b.lines("lot_full_ended")) == 1
    b.ask(SetGroupSpaces("season", 0, None), Change)
    stage.pass_ms(2_000)
    assert a.ask(ReadLot(), Lot).state == "open"
