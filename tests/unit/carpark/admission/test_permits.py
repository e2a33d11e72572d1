"""Lots for known plates only, near matches, and the terms of permits."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    Command,
    ForgetPlate,
    ListPlate,
    ReadLot,
    RecordExit,
    SetGroupSpaces,
    SetMode,
    SetRule,
    Track,
    UnblockPlate,
    UnlistPlate,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit, Lot
from parkingd.core.events.kinds import Setting
from parkingd.core.events.terms import NO_TERMS, Terms
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.wire.messages import Passage
from tests.support.ruled_lots import enter, lot_with, put, seen_by_a_lane
from tests.support.scripted import Stage
from tests.support.watching import ask_in, decision, serves, wait_until

SHARED = Terms(permit="P7")


# --- known plates only ---------------------------------------------------------------------------


def test_a_lot_for_known_plates_says_why_it_denies_a_car() -> None:
    (a,) = lot_with("a", admit="known")
    now_ms = a.now.wall_ms
    hour = (now_ms // 3_600_000 + 2) % 24
    hours = f"{hour:02}:00-{hour:02}:30"
    put(a, "VALID1")
    put(a, "OLD222", until_ms=now_ms)
    put(a, "SOON33", Terms(now_ms + 5_000))
    put(a, "LATE44", Terms(hours=hours, zone="UTC UTC0"))
    assert a.ask(ReadLot(), Lot).admit == "known"
    for plate, why in {
        "OTHER5": "is not on the list",
        "UNKNOWN": "could not be read",
        "OLD222": "has expired",
        "SOON33": "has not begun yet",
        "LATE44": f"applies only daily {hours} (UTC)",
    }.items():
        denied = enter(a, plate)
        assert (denied.reason, denied.hint.endswith(why)) == ("unknown_plate", True), denied
    a.stage.pass_ms(5_000)
    assert enter(a, "VALID1").reason == enter(a, "SOON33").reason == "ok"
    a.ask(SetMode(1, "open", None), Change)
    assert enter(a, "OTHER5", 1).reason == "ok"
    a.ask(SetRule("admit", "all", None), Change)
    assert enter(a, "LATE44", 2).warnings[0].endswith("; admitted as a visitor")


def test_a_look_alike_does_not_inherit_the_entry_of_a_plate_that_was_just_denied() -> None:
    (a,) = lot_with("a", admit="known", reread=10)
    put(a, "AB1230", is_denied=True)
    assert enter(a, "AB1230").reason == "plate_denied"
    a.ask(UnblockPlate("AB1230"), Change)
    put(a, "AB1230")
    assert enter(a, "AB123O").reason == "unknown_plate"


def test_terms_that_this_version_cannot_read_admit_nobody() -> None:
    (a,) = lot_with("a", admit="known")
    put(a, "KA314", Terms(days="holidays", zone="UTC UTC0"))
    assert enter(a, "KA314").reason == "unknown_plate"


def test_an_entry_that_would_never_apply_is_refused() -> None:
    (a,) = lot_with("a")
    row = ListRow(1, "KA314", until_ms=5, terms=Terms(5))
    assert "before it begins" in a.ask(ListPlate(row), Failure).reason


# --- near matches --------------------------------------------------------------------------------


def test_a_near_match_enters_and_leaves_as_the_listed_plate_at_any_node() -> None:
    a, b = lot_with("a", "b", admit="known", nearmatch="on")
    put(a, "AB1230", group="season")
    a.stage.pass_ms(1_000)
    counted = "AB123O counts as the listed plate AB1230"
    first, retry = (enter(b, "AB123O", min(serves(a)), bytes(16)) for _ in range(2))
    assert (first.plate, first.group, first.warnings) == ("AB1230", "season", (counted,))
    assert (retry.plate, retry.warnings) == ("AB1230", ("repeated", counted))
    again = enter(a, "AB123O")
    assert again.reason == "already_inside"
    left = a.ask(RecordExit("A81230", 1, None), Exit)
    assert (left.plate, left.matched) == ("AB1230", "exact")
    tracked = a.ask(Track("AB123", 1, None), Entry)
    assert tracked.plate == "AB1230"
    assert not any("AB1230" in seen_by_a_lane(it) for it in (first, retry, again, left, tracked))
    a.stage.pass_ms(1_000)
    lines = b.lines("admitted", "exited", "entered")
    assert [dict(it.detail)["read_as"] for it in lines] == ["AB123O", "A81230", "AB123"]


def test_an_outdated_reading_of_a_passage_is_no_near_match() -> None:
    (a,) = lot_with("a", nearmatch="on")
    first = Track("AB1237", 1, bytes(16), passage=Passage(bytes(16), 0))
    a.ask(first, Entry)
    a.ask(RecordExit("AB1230", 1, None, passage=Passage(bytes(16), 1)), Exit)
    late = a.ask(first, Entry)
    assert (late.plate, late.warnings) == ("AB1230", ("superseded",))


@pytest.mark.parametrize(
    ("setting", "reading", "reason"),
    [
        ("off", "AB123O", "unknown_plate"),
        ("look-alikes", "AB123O", "ok"),
        ("look-alikes", "AB1237", "unknown_plate"),
        ("on", "AB1237", "ok"),
    ],
)
def test_the_setting_says_how_near_a_match_must_be(setting: str, reading: str, reason: str) -> None:
    (a,) = lot_with("a", admit="known", nearmatch=setting)
    put(a, "AB1230")
    response = enter(a, reading)
    assert response.reason == reason
    assert response.warnings[0].endswith("the listed plate AB1230")


@pytest.mark.parametrize(
    "change",
    [
        SetRule("nearmatch", "off", None),
        SetRule("nearmatch", "look-alikes", None),
        UnlistPlate("AB1230"),
        ListPlate(ListRow(1, "AB1237")),
    ],
)
def test_the_retry_of_a_near_match_keeps_its_plate_after_a_change(change: Command) -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    enter(a, "AB1237", request=bytes(16))
    a.ask(change, Change)
    retry = enter(a, "AB1237", request=bytes(16))
    assert (retry.plate, retry.warnings[0]) == ("AB1230", "repeated")
    assert "AB1230" not in seen_by_a_lane(retry)
    assert a.ask(AskToEnter("XY9876", 1, bytes(16)), Failure).code == ErrorCode.REQUEST_REUSED


@pytest.mark.parametrize("change", [UnlistPlate("AB1230"), ListPlate(ListRow(1, "AB1237"))])
@pytest.mark.parametrize("kind", [AskToEnter, Track, RecordExit])
@pytest.mark.parametrize("is_second_reading", [False, True])
def test_the_retry_of_a_near_match_is_recognised_when_no_stay_keeps_its_reading(
    change: Command, kind: type, is_second_reading: bool
) -> None:
    (a,) = lot_with("a", nearmatch="on", reread=30)
    put(a, "AB1230")
    if kind is RecordExit:
        a.track("AB1230")
    if is_second_reading:
        a.submit(kind("AB1230", 1, b"1" * 16))
    reading = kind("AB1237", 1, bytes(16))
    first = a.answer(a.submit(reading))
    a.exit("AB1230")
    a.ask(change, Change)
    retry = a.ask(reading, type(first))
    assert (retry.plate, retry.warnings[0]) == ("AB1230", "repeated")
    assert "AB1230" not in seen_by_a_lane(retry)
    assert not a.node.state.inside
    assert a.ask(kind("XY9876", 1, bytes(16)), Failure).code == ErrorCode.REQUEST_REUSED


@pytest.mark.parametrize("text", ["AB1237", "AB123O"])
@pytest.mark.parametrize("kind", [AskToEnter, Track, RecordExit])
def test_the_retry_of_a_message_keeps_its_near_match_after_a_change(kind: type, text: str) -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    if kind is RecordExit:
        a.track("AB1230")
    message = kind(text, 1, b"1" * 16, passage=Passage(bytes(16)))
    first = a.answer(a.submit(message))
    put(a, text)
    assert a.ask(message, type(first)).plate == "AB1230"


@pytest.mark.parametrize("kind", [AskToEnter, Track, RecordExit])
def test_a_second_reading_of_an_unlisted_car_is_not_called_a_near_match(kind: type) -> None:
    (a,) = lot_with("a", nearmatch="on", reread=30)
    if kind is RecordExit:
        a.track("AB1230")
    first = a.answer(a.submit(kind("AB1230", 1, b"1" * 16)))
    for _ in range(2):
        assert "listed" not in str(a.ask(kind("AB123O", 1, bytes(16)), type(first)).warnings)


@pytest.mark.parametrize("text", ["AB1237", "AB123O"])
def test_the_retry_of_a_track_hides_its_near_match_from_a_lane_after_the_list_is_emptied(
    text: str,
) -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    a.track(text, bytes(16))
    a.ask(UnlistPlate("AB1230"), Change)
    assert "AB1230" not in seen_by_a_lane(a.ask(Track(text, 1, bytes(16)), Entry))


def test_the_car_in_the_last_reserved_space_is_admitted_when_it_is_read_again() -> None:
    (a,) = lot_with("a", reread=30, spaces=1)
    a.ask(SetGroupSpaces("staff", 1, None), Change)
    put(a, "AB1230", group="staff")
    assert [enter(a, "AB1230").reason for _ in range(2)] == ["ok", "ok"]


@pytest.mark.parametrize("text", ["AB1230", "AB1237"])
def test_the_id_of_an_entry_cannot_be_reused_for_another_reading_of_an_unlisted_plate(
    text: str,
) -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    enter(a, text, request=bytes(16))
    a.ask(UnlistPlate("AB1230"), Change)
    assert a.ask(AskToEnter("AB1234", 1, bytes(16)), Failure).code == ErrorCode.REQUEST_REUSED


def test_the_retry_of_an_exit_keeps_its_near_match_after_the_setting_is_off() -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    a.track("AB1230")
    a.ask(RecordExit("AB1237", 1, bytes(16)), Exit)
    a.ask(SetRule("nearmatch", "off", None), Change)
    retry = a.ask(RecordExit("AB1237", 1, bytes(16)), Exit)
    assert (retry.plate, retry.warnings[0]) == ("AB1230", "repeated")
    assert "AB1230" not in seen_by_a_lane(retry)


def test_a_reading_like_two_listed_plates_counts_as_neither() -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    put(a, "AB1231")
    response = enter(a, "AB1237")
    assert response.plate == "AB1237"
    assert response.warnings == ("AB1237 is like the listed plates AB1230, AB1231",)
    assert "AB1237 is like a listed plate'" in seen_by_a_lane(response)
    assert enter(a, "AB1231").warnings == ()


def test_a_car_that_came_under_its_own_plate_leaves_under_it() -> None:
    (a,) = lot_with("a", nearmatch="on")
    a.track("AB1237")
    put(a, "AB1230")
    a.track("AB1230")
    assert a.ask(RecordExit("AB1237", 1, None), Exit).plate == "AB1237"
    assert a.shown("AB1230")


@pytest.mark.parametrize(("verb", "answer"), [(AskToEnter, Decision), (Track, Entry)])
def test_the_messages_of_a_passage_keep_the_listed_plate(verb: type, answer: type) -> None:
    (a,) = lot_with("a", nearmatch="on")
    put(a, "AB1230")
    for number, text in enumerate(("AB123O", "UNKNOWN", "AB123O", "A81230"), 1):
        command = verb(text, 1, bytes([number] * 16), passage=Passage(bytes(16), number))
        response = a.ask(command, answer)
        assert (response.plate, "AB1230" in seen_by_a_lane(response)) == ("AB1230", False)
    assert a.ask(BackOut("AB123O", 1, None), Change).created
    assert not a.shown("AB1230")


def test_a_reading_like_a_denied_plate_is_named_or_denied() -> None:
    (a,) = lot_with("a")
    put(a, "AB1230", is_denied=True)
    admitted, tracked = enter(a, "AB123O"), a.ask(Track("A81230", 3, bytes(16)), Entry)
    assert (admitted.reason, admitted.warnings) == (
        "ok",
        ("AB123O is like the denied plate AB1230",),
    )
    assert tracked.warnings == ("A81230 is like the denied plate AB1230",)
    assert "AB1230" not in seen_by_a_lane(admitted) + seen_by_a_lane(tracked)
    assert [dict(it.detail)["like"] for it in a.lines("similar_plate")] == ["AB1230"] * 2
    a.ask(SetRule("nearmatch", "on", None), Change)
    assert enter(a, "ABI230").reason == "plate_denied"


@pytest.mark.parametrize("forgotten", ["AB1230", "AB123O"])
def test_forget_erases_either_plate_of_a_near_match(forgotten: str) -> None:
    (a,) = lot_with("a", admit="known")
    put(a, "AB1230")
    enter(a, "AB123O")
    a.ask(SetRule("nearmatch", "on", None), Change)
    enter(a, "AB123O")
    a.exit("AB123O")
    assert sum(forgotten in str(line) for line in a.journal) == 4
    a.ask(ForgetPlate(forgotten), Change)
    a.stage.pass_ms(2_000)
    (erasure,) = (it for batch in a.batches for it in batch.journal_erased)
    assert forgotten not in str([erasure.without(line) for line in a.journal])


# --- shared permits ------------------------------------------------------------------------------


def test_the_second_car_of_a_permit_is_denied_until_the_first_has_left() -> None:
    (a,) = lot_with("a", admit="known")
    put(a, "FIRST1", SHARED)
    put(a, "OTHER2", Terms(permit="p7"))
    assert enter(a, "FIRST1").reason == "ok"
    denied = enter(a, "OTHER2")
    assert (denied.reason, "FIRST1 is inside" in denied.hint) == ("permit_in_use", True)
    assert "FIRST1" not in seen_by_a_lane(denied)
    a.exit("FIRST1")
    assert enter(a, "OTHER2").reason == "ok"


def test_the_first_car_of_a_permit_keeps_it_when_it_comes_again_beside_the_second() -> None:
    (a,) = lot_with("a", admit="known", policy="forgiving")
    for plate in ("FIRST1", "OTHER2"):
        put(a, plate, SHARED)
        a.track(plate)
        a.stage.pass_ms(11_000)
    assert enter(a, "OTHER2", 1).reason == "permit_in_use"
    assert enter(a, "FIRST1", 1).reason == "ok"


def test_the_second_car_of_a_permit_is_a_visitor_and_takes_no_reserved_space() -> None:
    (a,) = lot_with("a")
    a.ask(SetGroupSpaces("season", 2, None), Change)
    for plate in ("FIRST1", "OTHER2"):
        put(a, plate, SHARED, group="season")
    first, second = enter(a, "FIRST1"), enter(a, "OTHER2")
    assert (first.group, second.reason, second.group) == ("season", "ok", "")
    assert "FIRST1" in second.warnings[0]
    assert "FIRST1" not in seen_by_a_lane(second)
    assert a.ask(ReadLot(), Lot).groups[0].inside == 1


def test_a_second_reading_of_the_waiting_car_does_not_compete_with_it() -> None:
    (a,) = lot_with("a", admit="known", reread=10)
    for plate in ("FIRST1", "OTHER2"):
        put(a, plate, SHARED)
    for number, text in enumerate(("FIRST1", "FIRST1", "OTHER2"), 1):
        command = AskToEnter(text, 1, bytes([number] * 16), passage=Passage(bytes(16), number))
        assert a.ask(command, Decision).reason == "ok"


def test_a_second_reading_of_a_visitor_with_a_permit_needs_no_second_space() -> None:
    (a,) = lot_with("a", reread=10)
    a.ask(SetGroupSpaces("season", a.ask(ReadLot(), Lot).spaces - 1, None), Change)
    for plate in ("FIRST1", "OTHER2"):
        put(a, plate, SHARED, group="season")
    assert [enter(a, it).reason for it in ("FIRST1", "OTHER2", "OTHER2")] == ["ok"] * 3


def test_two_cars_of_a_permit_that_enter_in_a_partition_take_one_reserved_space() -> None:
    a, b = lot_with("a", "b", admit="known")
    a.ask(SetGroupSpaces("season", 2, None), Change)
    for plate in ("FIRST1", "OTHER2"):
        put(a, plate, SHARED, group="season")
    a.stage.pass_ms(1_000)
    a.stage.partition("a")
    assert enter(a, "FIRST1").reason == enter(b, "OTHER2").reason == "ok"
    a.stage.heal()
    wait_until(a.stage, lambda: bool(a.shown("OTHER2") and b.shown("FIRST1")))
    assert [box.ask(ReadLot(), Lot).groups[0].inside for box in (a, b)] == [1, 1]


def test_in_the_mode_strong_one_of_two_cars_that_ask_at_once_gets_the_permit() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission="strong")
    a.ask(SetRule("admit", "known", None), Change)
    a.ask(SetRule("nearmatch", "on", None), Change)
    for plate in ("FIRST1", "OTHER2", "THIRD3"):
        put(a, plate, SHARED)
    stage.pass_ms(1_000)
    a.reaches_etcd = False
    a.submit(ReadLot())  # The next two requests wait for this round, and share the next one.
    asked = [(a, ask_in(a, "F1RST1", 1)), (a, ask_in(a, "OTHER2", 2))]
    a.reaches_etcd = True
    wait_until(stage, lambda: all(box.answer(handle) for box, handle in asked))
    asked.append((b, ask_in(b, "THIRD3", 3)))
    stage.pass_ms(100)
    assert [decision(*it).reason for it in asked] == ["ok", "permit_in_use", "permit_in_use"]


def test_the_suffix_that_older_versions_have_appended_to_the_mode_is_ignored() -> None:
    (a,) = lot_with("a")
    a.node._shared.replica.mint(Setting("admission", "local+level3", None), a.now.wall_ms)
    assert a.ask(ReadLot(), Lot).admission == "local"


@pytest.mark.slow
@pytest.mark.parametrize("permit", "ABC")  # The checksum decides which node wins the tied vote.
def test_a_repair_restores_the_terms_that_version_0_2_0_has_dropped(permit: str) -> None:
    a, b = lot_with("a", "b")
    put(a, "KA314", Terms(permit=permit))
    a.stage.pass_ms(1_000)
    (entry,) = b.node.state.plate_list.of_text("KA314")
    b.node.state.plate_list.add(entry._replace(reason="", terms=NO_TERMS))
    a.stage.pass_ms(40_000)
    entries = [it for box in (a, b) for it in box.node.state.plate_list.of_text("KA314")]
    assert [it.terms.permit for it in entries] == [permit] * 2
