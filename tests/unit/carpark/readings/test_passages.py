"""One passage is one car: corrections, reversals and second readings, in both admission modes."""

from itertools import count, permutations

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import Correct, RecordExit, Remove, Track
from parkingd.carpark.api.other_plates import same_car, withhold
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.carpark.readings.car_events.passages import PASSAGE_MS
from parkingd.core.events.records import stay_since_ms
from parkingd.protocol.api.event_types import ENTRIES, EXITS
from parkingd.protocol.context.journal import count_change
from parkingd.protocol.wire.messages import Earlier
from tests.support.scripted import Box, Stage

_requests = count(1)


def send(
    box: Box,
    verb: str,
    plate: str,
    passage: str | bytes | None = None,
    gate: int = 1,
    **args: object,
) -> Change | Decision | Entry | Exit:
    args = {"request": next(_requests).to_bytes(16), "plate": plate, "gate": gate} | args
    handle = box.submit(parse_command(verb, {**args, "passage": passage}))
    box.stage.pass_ms(50)
    outcome = box.answer(handle)
    assert isinstance(outcome, Change | Decision | Entry | Exit), outcome
    return outcome


def enter(box: Box, plate: str, passage: str | None = None, **args: object) -> tuple[str, ...]:
    decision = send(box, "enter", plate, passage, **args)
    assert isinstance(decision, Decision)
    return decision.reason, *decision.warnings


def list_plate(box: Box, plate: str, **args: object) -> None:
    box.ask(parse_command("list_add", {"plate": plate, **args}), Change)
    box.stage.pass_ms(50)


def inside(*boxes: Box) -> list[str]:
    """The plates inside, on which these nodes and their journals agree."""
    first, *others = (sorted(it.plate for it in b.node.state.stays.all_visible()) for b in boxes)
    assert all(other == first for other in others)
    assert {sum(map(count_change, box.lines())) for box in boxes} == {len(first)}
    return first


def traffic(box: Box) -> tuple[int, int, int]:
    """Entries, exits and denials, as a report counts them."""
    types = [line.type for line in box.lines()]
    entries, exits = (sum(weights.get(it, 0) for it in types) for weights in (ENTRIES, EXITS))
    return entries, exits, types.count("denied")


@pytest.fixture(params=["local", "strong"])
def lot(request: pytest.FixtureRequest) -> list[Box]:
    return Stage().found("a", "b", admission=request.param, spaces=3)


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["track", "enter"])
def test_a_later_message_corrects_the_plate_but_not_to_unreadable(
    lot: list[Box], verb: str
) -> None:
    a, b = lot
    send(a, verb, "unknown", "7")
    assert send(b, verb, "XX9", "7").warnings == ("read_again", "corrected")
    assert send(a, verb, "KA1", "7").warnings == ("read_again", "corrected")
    for box in lot:
        assert send(box, verb, "unknown", "7").plate == "KA1"
    assert (inside(a, b), traffic(b)) == (["KA1"], (1, 0, 0))


def test_a_retried_message_does_not_undo_a_correction_after_a_restart(lot: list[Box]) -> None:
    a, b = lot
    send(a, "track", "XX9", "7", request=b"r" * 16)
    send(a, "track", "KA1", "7")
    b.start(knows=["a"])
    a.stage.pass_ms(4_000)
    assert send(b, "track", "XX9", "7", request=b"r" * 16).warnings == ("repeated",)
    assert inside(a) == ["KA1"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "expected"),
    [("track", ["KA0", "KA1"]), ("exit", ["KA0"]), ("back_out", ["KA0", "KA1"])],
)
def test_the_greatest_revision_decides_in_any_order(last: str, expected: list[str]) -> None:
    stage = Stage()
    lot = stage.found("a", "b")
    messages = list(enumerate([("track", "KA0"), ("exit", "KA0"), (last, "KA1")]))
    for number, order in enumerate(permutations(messages)):
        for plate in ("KA0", "KA1"):
            send(lot[0], "track", f"{plate}{'X' * number}Y", gate=2)
        for box, (revision, (verb, plate)) in zip(lot * 2, order, strict=False):
            send(box, verb, f"{plate}{'X' * number}Y", str(number), revision=revision)
        assert [it[:3] for it in inside(*lot) if len(it) == 4 + number] == expected, order


def test_the_other_direction_turns_an_entry_into_the_exit_of_the_earlier_stay(
    lot: list[Box],
) -> None:
    a, b = lot
    send(a, "track", "KA1", gate=2)
    a.stage.pass_ms(3_000)
    assert send(a, "track", "KA1", "7").warnings == ("missed_exit",)
    left = send(b, "exit", "KA1", "7")
    assert (left.matched, round(left.stay_s), left.warnings) == ("exact", 3, ("corrected",))
    assert (inside(a, b), traffic(a)) == ([], (1, 1, 0))


@pytest.mark.parametrize("verb", ["track", "enter"])
def test_the_other_direction_turns_an_exit_into_an_entry(lot: list[Box], verb: str) -> None:
    a, b = lot
    send(a, "exit", "KA1", "7")
    send(b, verb, "unknown", "7")
    assert (inside(a, b), traffic(a)) == (["KA1"], (1, 0, 0))


@pytest.mark.parametrize("passage", ["7", None])
def test_a_car_that_backs_out_has_not_entered_and_has_not_left(
    lot: list[Box], passage: str | None
) -> None:
    a, b = lot
    came = send(a, "track", "KA1", gate=3)
    enter(a, "XY2", passage)
    send(b, "back_out", "XY2", passage)
    send(a, "exit", "KA1", passage, gate=2)
    for box in lot:
        send(box, "back_out", "KA1", passage, gate=2)
    assert (inside(a, b), traffic(a)) == (["KA1"], (1, 0, 0))
    (stay,) = a.node.state.stays.visible("KA1")
    assert (stay.gate, stay_since_ms(stay)) == (3, came.time)
    assert send(a, "exit", "KA1", gate=2).warnings == ()
    assert inside(a, b) == []


@pytest.mark.parametrize(("ending", "gate"), [("exit", 2), ("back_out", 1)])
def test_a_late_message_brings_no_car_back(lot: list[Box], ending: str, gate: int) -> None:
    a, b = lot
    enter(a, "KA1", "7")
    send(a, ending, "KA1", "7", gate)
    assert send(b, "track", "KA7", "7").warnings == ("passage_ended",)
    assert enter(b, "KA1", "7") == ("passage_ended",)
    assert (inside(a, b), traffic(a)[2], traffic(b)[2]) == ([], 0, 0)


def test_a_correction_in_a_partition_does_not_outlive_backing_out(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    send(a, "track", "XX9", "7")
    stage.partition("a")
    send(a, "track", "KA1", "7")
    send(b, "back_out", "KA1", "7")
    stage.heal()
    stage.pass_ms(5_000)
    assert inside(a, b) == []


@pytest.mark.parametrize("plate", ["KA1", "XY22"])
def test_of_two_stays_of_a_passage_the_later_leg_remains(
    stage: Stage, pair: tuple[Box, Box], plate: str
) -> None:
    a, b = pair
    stage.partition("a")
    send(a, "track", "KA1")
    for revision, verb in enumerate(("track", "back_out", "track")):  # The first is a duplicate.
        send(a, verb, "KA1", "7", revision=revision)
    send(b, "track", "XX9", "7", revision=0)
    send(b, "track", plate, "7", revision=1)
    stage.heal()
    stage.pass_ms(5_000)
    assert inside(a, b) == ["KA1"]


@pytest.mark.parametrize(("plate", "expected"), [("KA17", ["KA10"]), ("XY22", ["KA10", "XY22"])])
def test_consecutive_legs_with_distant_times_are_one_car_if_their_plates_are_similar(
    stage: Stage, pair: tuple[Box, Box], plate: str, expected: list[str]
) -> None:
    a, b = pair
    stage.partition("a")
    earlier_ms = a.now.wall_ms - 3_600_000  # As by a clock that is never repaired.
    send(a, "exit", "KA10", "7", time_ms=earlier_ms)
    send(a, "track", "KA10", "7")
    send(b, "track", plate, "7", time_ms=earlier_ms)
    stage.heal()
    stage.pass_ms(5_000)
    send(a, "track", "ZZ9")  # The second record of a leg has no line, so this line counts it.
    assert inside(a, b) == [*expected, "ZZ9"]


@pytest.mark.parametrize(
    ("between", "expected"), [("KA108", ["KA108"]), ("XYZ9", ["KA100", "KA108"])]
)
def test_distant_legs_are_one_car_if_the_legs_between_them_have_similar_plates_too(
    pair: tuple[Box, Box], between: str, expected: list[str]
) -> None:
    a, b = pair
    send(a, "track", "KA100", "7", time_ms=a.now.wall_ms - 3_600_000)
    send(b, "exit", between, "7")
    send(b, "track", "KA108", "7")
    a.stage.pass_ms(3_000)
    assert inside(a, b) == expected


def test_an_id_that_returns_later_with_another_plate_is_a_new_car(pair: tuple[Box, Box]) -> None:
    a, b = pair
    send(a, "exit", "XY22", gate=2)  # An earlier visit does not connect the two plates.
    send(a, "track", "KA1", "7", time_ms=a.now.wall_ms - PASSAGE_MS - 1, revision=9)
    assert send(b, "track", "XY22", "7", revision=1).warnings == ()
    send(a, "track", "XY23", "7", revision=2)
    a.stage.pass_ms(3_000)
    assert inside(a, b) == ["KA1", "XY23"]


def test_a_request_with_the_id_of_the_passage_is_the_same_car(lot: list[Box]) -> None:
    a, b = lot
    send(a, "track", "KA1", request=b"p" * 16)  # As version 0.2.0 records a camera's message.
    send(b, "track", "XY2", b"p" * 16)
    assert inside(a, b) == ["XY2"]


def test_a_corrected_plate_is_judged_again(lot: list[Box]) -> None:
    a, b = lot
    list_plate(a, "BAD1", access="deny")
    assert enter(a, "BAD7", "7") == ("ok", "BAD7 is like the denied plate BAD1")
    assert enter(a, "BAD1", "7") == ("plate_denied", "read_again", "corrected")
    assert enter(a, "unknown", "7") == ("plate_denied", "read_again")
    assert enter(a, "BAD1", "8", gate=2) == enter(a, "unknown", "8", gate=2) == ("plate_denied",)
    assert enter(a, "BAD4", "8", gate=2) == ("ok", "BAD4 is like the denied plate BAD1")
    assert (inside(a, b), traffic(a)[2] + traffic(b)[2]) == (["BAD1", "BAD4"], 2)


def test_the_waiting_car_is_admitted_again_to_the_last_space(lot: list[Box]) -> None:
    a, b = lot
    for plate in ("CAR1", "CAR2", "WV100"):
        assert enter(a, plate)[0] == "ok"
    assert enter(b, "WV100") == ("ok", "read_again")
    for plate in ("WV1O0", "unknown"):
        assert enter(b, plate, request=plate.encode().ljust(16))[2] == same_car("WV100")
        assert enter(a, plate, request=plate.encode().ljust(16))[:3] == (
            "ok",
            "repeated",
            "read_again",
        )
    assert "WV100" not in withhold(same_car("WV100"))
    assert (inside(a, b), traffic(a), traffic(b)) == (["CAR1", "CAR2", "WV100"], *[(3, 0, 0)] * 2)
    assert enter(a, "WV100", gate=2) == ("already_inside",)


def test_unreadable_readings_of_a_waiting_car_are_one_car(lot: list[Box]) -> None:
    a, b = lot
    assert enter(a, "unknown") == ("ok",)
    for box, passage in ((b, None), (a, "7")):
        a.stage.pass_ms(2_000)
        answer = enter(box, "unknown", passage)
        assert answer[:2] == ("ok", "read_again")
        assert "corrected" not in answer
    a.stage.pass_ms(1_000)
    assert enter(a, "unknown") == ("ok",)
    assert "corrected" in enter(a, "KA1")
    assert len(inside(a, b)) == 2
    assert "KA1" in inside(a)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("second", "has_left", "cars"),
    [("M77", False, 2), ("M77", True, 1), ("KA1", False, 1), ("KAI", False, 1), ("KA1", True, 0)],
)
def test_two_cars_that_a_partition_takes_for_one_unreadable_car_both_stay(
    second: str, has_left: bool, cars: int
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1)
    enter(a, "unknown")
    stage.partition("a")
    stage.pass_ms(3_000)
    assert "corrected" in enter(a, "KA1")
    assert "corrected" in enter(b, second)
    if has_left:
        send(b, "exit", second)
    stage.heal()
    stage.pass_ms(8_000)
    assert len(inside(a, b)) == cars
    for gone, plate in enumerate(inside(a, b), 1):
        send(a, "exit", plate)
        assert len(inside(a, b)) == cars - gone


@pytest.mark.slow
@pytest.mark.parametrize("log_events_max", [1, 1_000], ids=["snapshot", "log"])
@pytest.mark.parametrize("first", ["unknown", "KAI"])
@pytest.mark.parametrize("is_exit_first", [True, False])
def test_a_reading_after_the_exit_of_the_stay_that_it_corrects_is_another_car(
    first: str, log_events_max: int, *, is_exit_first: bool
) -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=1, log_events_max=log_events_max)
    list_plate(a, "KA1")
    enter(a, first)
    stage.partition("a")
    stage.pass_ms(2_500)
    if is_exit_first:
        send(b, "exit", first)
    assert "corrected" in enter(a, "KA1")
    if not is_exit_first:
        send(b, "exit", first)
    stage.heal()
    stage.pass_ms(8_000)
    assert list(inside(a, b)) == ["KA1"] * is_exit_first
    send(b, "exit", "KA1")
    stage.pass_ms(3_000)
    assert not inside(a, b)


def test_a_push_button_counts_another_car(lot: list[Box]) -> None:
    a, b = lot
    enter(a, "KA1")
    for box in lot:
        a.stage.pass_ms(1_000)
        assert enter(box, "no-plate") == ("ok",)
    assert len(inside(a, b)) == 3


def test_unreadable_cars_that_need_not_stop_are_cars_of_their_own(lot: list[Box]) -> None:
    a, b = lot
    for passage, plate in enumerate(("KA1", "unknown", "unknown", "M77")):
        send(a, "track", plate, str(passage))
    assert len(inside(a, b)) == 4


@pytest.mark.parametrize("first", ["B0B1", "unknown"])
def test_a_car_that_has_left_since_is_not_the_car_before(lot: list[Box], first: str) -> None:
    a, b = lot
    list_plate(a, "BOB1")
    enter(a, first)
    send(b, "exit", "BOB1", gate=2)
    enter(a, "BOB1")
    assert "BOB1" in inside(a, b)


@pytest.mark.parametrize("first", ["B0B1", "unknown"])
def test_a_denied_plate_is_no_second_reading_of_the_car_before(lot: list[Box], first: str) -> None:
    a, _ = lot
    list_plate(a, "BOB1", access="deny")
    enter(a, first)
    before = inside(a)
    assert enter(a, "BOB1") == enter(a, "unknown") == ("plate_denied",)
    assert inside(a) == before


def test_a_doubtful_plate_counts_only_if_it_is_denied(lot: list[Box]) -> None:
    a, b = lot
    list_plate(a, "BOB1", access="deny")
    list_plate(a, "KA10")
    assert enter(b, "NOPLATE", "7", guess="bob-1") == ("plate_denied",)
    enter(b, "NOPLATE", "8", gate=2, guess="KA10")
    assert [plate[:7] for plate in inside(a, b)] == ["NOPLATE"]


def test_look_alike_readings_of_one_exit_are_one_exit_in_either_order(lot: list[Box]) -> None:
    a, b = lot
    for plate, readings in (("KA10", ("KA10", "KA1O")), ("XY55", ("XY5S", "XY55"))):
        send(a, "track", plate)
        for box, reading in zip(lot, readings, strict=True):
            send(box, "exit", reading, gate=2)
    assert (inside(a, b), traffic(a)) == ([], (2, 2, 0))


def test_buffered_readings_merge_by_their_own_times(lot: list[Box]) -> None:
    a, b = lot
    ago_ms = a.now.wall_ms - 7_200_000
    for verb, gate, plate, after_s in (
        ("track", 1, "KA10", 0),
        ("track", 1, "KA1O", 8),
        ("track", 1, "KA10", 16),
        ("exit", 2, "KA10", 903),
        ("exit", 2, "KA10", 900),
        ("track", 1, "KA10", 3),
        ("track", 1, "KA10", 1_800),
    ):
        send(a, verb, plate, gate=gate, time_ms=ago_ms + after_s * 1_000)
    assert (inside(a, b), traffic(b)) == (["KA10"], (2, 1, 0))


@pytest.mark.slow
@pytest.mark.parametrize("reader", [0, 1])
@pytest.mark.parametrize("report", ["import", "import_visit", "track", "correct"])
def test_a_report_of_an_earlier_car_does_not_separate_look_alike_entries(
    lot: list[Box], report: str, reader: int
) -> None:
    a, b = lot
    ago_ms = a.now.wall_ms - 60_000
    if report == "correct":
        send(b, "track", "XX9")
    send(a, "track", "KA10")
    verb, args = {
        "import": ("import_rows", {"rows": [[1, "M1", 1, None, bytes(16)]]}),
        "import_visit": ("import_rows", {"rows": [[1, "M1", 1, ago_ms, bytes(16), ago_ms + 9]]}),
        "track": ("track", {"plate": "M1", "gate": 1, "time_ms": ago_ms}),
        "correct": ("correct", {"old": "XX9", "new": "M1"}),
    }[report]
    b.submit(parse_command(verb, args))
    a.stage.pass_ms(1_000)
    assert "read_again" in send(lot[reader], "track", "KA1O").warnings
    assert inside(a, b) == (["KA10"] if report == "import_visit" else ["KA10", "M1"])


@pytest.mark.parametrize("reader", [0, 1])
def test_a_buffered_exit_does_not_separate_look_alike_exits(lot: list[Box], reader: int) -> None:
    a, b = lot
    send(a, "track", "KA10")
    send(a, "exit", "KA10", gate=2)
    send(b, "exit", "M1", gate=2, time_ms=a.now.wall_ms - 60_000)
    assert "read_again" in send(lot[reader], "exit", "KA1O", gate=2).warnings


def test_buffered_look_alikes_merge_after_a_later_car(lot: list[Box]) -> None:
    a, b = lot
    ago_ms = a.now.wall_ms - 60_000
    send(a, "track", "M1")
    send(a, "track", "KA10", time_ms=ago_ms)
    send(b, "track", "KA1O", time_ms=ago_ms + 1_000)
    assert inside(a, b) == ["KA10", "M1"]


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["track", "enter"])
@pytest.mark.parametrize("passage", ["1", "2"])
@pytest.mark.parametrize(
    ("last", "plate", "expected"),
    [("back_out", "KA100", []), ("exit", "KA100", []), ("track", "KA108", ["KA108"])],
)
def test_a_second_reading_while_a_member_is_away_leaves_no_stay_behind(
    verb: str, passage: str, last: str, plate: str, expected: list[str]
) -> None:
    a, b = Stage().found("a", "b")
    b.stop()
    a.stage.pass_ms(8_000)
    send(a, verb, "KA100", "1")
    assert "read_again" in send(a, verb, "KA100", "2").warnings
    send(a, last, plate, passage)
    assert inside(a) == expected


@pytest.mark.slow
@pytest.mark.parametrize("passage", ["2", "3", None])
@pytest.mark.parametrize("second", ["KA100", "KA1O0"])
def test_an_exit_that_is_read_again_while_a_member_is_away_can_be_withdrawn(
    second: str, passage: str | None
) -> None:
    a, b = Stage().found("a", "b")
    b.stop()
    a.stage.pass_ms(8_000)
    send(a, "track", "KA100", "1", gate=2)
    send(a, "exit", "KA100", "2")
    assert "read_again" in send(a, "exit", second, "3").warnings
    send(a, "back_out", "KA100", passage)
    assert inside(a) == ["KA100"]


def test_a_withdrawn_stay_that_an_exit_hides_does_not_return_when_that_exit_is_withdrawn() -> None:
    """Seed 774445. Node a corrects the plate while b replaces the entry with an exit."""
    stage = Stage()
    a, b = stage.found("a", "b")
    send(a, "track", "AB1234", "7", revision=0)
    stage.partition("a")
    send(a, "track", "AB1284", "7", revision=1)
    send(b, "exit", "AB1284", "7", revision=2)
    stage.heal()
    stage.pass_ms(5_000)
    send(b, "back_out", "AB1284", "7", revision=3)
    stage.pass_ms(5_000)
    assert inside(a, b) == []


def test_a_late_message_brings_no_removed_car_back(pair: tuple[Box, Box]) -> None:
    a, b = pair
    send(a, "track", "KA1", "7")
    a.ask(Remove("KA1", None, None), Change)
    assert send(b, "track", "KA1", "7").warnings == ("passage_ended",)
    assert inside(a, b) == []


def test_backing_out_spares_a_later_entry_that_was_read_again_at_another_gate(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    b.stop()
    a.stage.pass_ms(3_000)
    send(a, "track", "KA1", "7")
    for _ in range(2):
        later = send(a, "track", "KA1", gate=2)
    send(a, "back_out", "KA1", "7")
    assert a.shown("KA1") == {later.dot}


def test_backing_out_of_a_second_reading_spares_a_later_entry(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    send(a, "track", "KA1", "1", time_ms=a.now.wall_ms - 30_000)
    assert send(a, "track", "KA1", "2", time_ms=a.now.wall_ms - 29_000).warnings == ("read_again",)
    a.stage.pass_ms(100)
    later = send(a, "track", "KA1")
    send(a, "back_out", "KA1", "2")
    assert a.shown("KA1") == {later.dot}


def test_backing_out_of_a_removed_entry_spares_the_earlier_stay(pair: tuple[Box, Box]) -> None:
    a, b = pair
    a.stage.partition("a")
    earlier = send(a, "track", "KA1", time_ms=a.now.wall_ms - 60_000)
    removed = send(b, "track", "KA1", "7")
    a.receive_events(b, removed.dot)
    a.ask(Remove("KA1", removed.dot, None), Change)
    send(a, "back_out", "KA1", "7")
    assert a.shown("KA1") == {earlier.dot}


def test_backing_out_of_a_second_reading_withdraws_the_exit(pair: tuple[Box, Box]) -> None:
    a, b = pair
    send(a, "track", "KA1", gate=2)
    send(a, "exit", "KA1", "1")
    assert send(a, "exit", "KA1", "2").warnings == ("read_again",)
    send(b, "back_out", "KA1", "2")
    assert inside(a, b) == ["KA1"]


def test_an_exit_is_withdrawn_at_its_own_gate_whichever_gate_the_message_names(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    send(a, "track", "KA1")
    send(a, "exit", "KA1", b"p" * 16, gate=2)
    send(b, "back_out", "KA1", b"p" * 16, gate=3)
    assert inside(a, b) == ["KA1"]


def test_a_withdrawn_unmatched_exit_hides_no_entry_that_arrives_later(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    a.stage.partition("a")
    came = send(a, "track", "KA1")
    send(b, "exit", "KA1", "7", gate=2)
    send(b, "back_out", "KA1", "7", gate=2)
    b.receive_events(a, came.dot)
    assert b.shown("KA1") == {came.dot}


def test_backing_out_restores_no_stay_that_an_exit_elsewhere_has_ended(
    pair: tuple[Box, Box],
) -> None:
    a, b = pair
    send(a, "track", "KA1", gate=3)
    a.stage.partition("a")
    left = send(b, "exit", "KA1", gate=2)
    assert send(a, "track", "KA1", "7").warnings == ("missed_exit",)
    a.receive_events(b, left.dot)
    send(a, "back_out", "KA1", "7")
    assert not a.node.state.stays.stays_of("KA1")


def test_a_first_correction_keeps_the_exact_time_of_the_entry(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    send(a, "track", "XX9")
    (misread,) = a.node.state.stays.visible("XX9")
    a.ask(Correct("XX9", "KA1", None), Change)
    assert [it.time for it in a.node.state.stays.visible("KA1")] == [misread.time]


def test_a_second_reading_of_a_listed_plate_corrects_nothing(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    list_plate(a, "KA1")
    assert [enter(a, "KA1") for _ in range(2)] == [("ok",), ("ok", "read_again")]


def test_a_second_exit_reading_names_the_first_plate_only_if_it_differs(
    pair: tuple[Box, Box],
) -> None:
    a, _ = pair
    send(a, "track", "KA10")
    send(a, "exit", "KA10")
    a.stage.pass_ms(11_000)
    for plate, named in (("KA10", ()), ("KA1O", (same_car("KA10"),))):
        again = a.ask(RecordExit(plate, 1, None, earlier=Earlier("KA10")), Exit)
        assert again.warnings == ("read_again", *named)


@pytest.mark.parametrize(
    ("record", "gate", "kind", "warnings"),
    [
        ("track", 2, Track, ("missed_exit",)),
        ("exit", 2, RecordExit, ("unmatched",)),
        ("track", 1, RecordExit, ()),
    ],
)
def test_the_earlier_reading_of_a_camera_counts_only_for_its_gate_and_direction(
    pair: tuple[Box, Box], record: str, gate: int, kind: type, warnings: tuple[str, ...]
) -> None:
    a, _ = pair
    send(a, record, "KA1", gate=gate)
    assert a.answer(a.submit(kind("KA1", 1, None, earlier=Earlier("KA1")))).warnings == warnings


def test_a_car_that_is_inside_is_no_second_reading_of_the_car_before(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    send(a, "track", "KA17", gate=2)
    send(a, "track", "KA10")
    assert (
        a.ask(Track("KA17", 1, None, earlier=Earlier("KA10")), Entry).warnings[0] == "missed_exit"
    )


def test_an_earlier_visit_does_not_make_a_corrected_entry_a_second_car(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    list_plate(a, "KA1")
    stage.partition("a")
    send(a, "exit", "KAI", gate=2)
    b.receive_events(a, send(a, "track", "KAI").dot)
    assert "corrected" in send(a, "track", "KA1").warnings
    send(b, "exit", "KAI", gate=3)
    stage.heal()
    stage.pass_ms(5_000)
    assert inside(a, b) == []


@pytest.mark.parametrize("verb", ["track", "back_out"])
def test_an_entry_that_has_backed_out_elsewhere_is_not_restored_by_a_later_message(
    stage: Stage, pair: tuple[Box, Box], verb: str
) -> None:
    a, b = pair
    send(a, "exit", "KB2", "7", revision=0)
    stage.partition("a")
    send(a, "track", "KA1", "7", revision=1)
    before = set(b.minted)
    send(b, "back_out", "KB2", "7", revision=2)
    a.receive_events(b, *sorted(set(b.minted) - before))
    send(a, "track", "KA1", "7", revision=3)
    send(a, verb, "KB2", "7", revision=4)
    assert not a.shown("KA1")


def test_a_withdrawn_exit_does_not_restore_an_entry_that_has_backed_out_elsewhere(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    send(a, "track", "KA1", "7")
    stage.partition("a")
    send(a, "exit", "KA1", "8", gate=2)
    before = set(b.minted)
    send(b, "back_out", "KA1", "7")
    a.receive_events(b, *sorted(set(b.minted) - before))
    send(a, "back_out", "KA1", "8", gate=2)
    assert not a.shown("KA1")
