"""Camera errors: duplicate readings, misread plates and unreadable plates."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    Correct,
    CorrectToExit,
    ForgetMember,
    ForgetPlate,
    Leave,
    ReadLot,
    ReadUnmatched,
    RecordExit,
    Remove,
    SetRule,
    Track,
)
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit, Lot, UnmatchedList
from parkingd.protocol.api.facts import ConnectionFailed, LinkFailure
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import Delta
from tests.support.rows import ROW_ALIKE, ROW_PLATE
from tests.support.scripted import Box, Stage
from tests.support.watching import serves

REQUEST = b"r" * 16


def inside(box: Box) -> int:
    return box.ask(ReadLot(), Lot).inside


def unmatched(box: Box) -> list[str]:
    handle = box.submit(ReadUnmatched(None))
    box.stage.pass_ms(50)
    pages = [page for page in box.replies[handle] if isinstance(page, UnmatchedList)]
    return [row[ROW_PLATE] for page in pages for row in page.rows]


# --- duplicate readings -------------------------------------------------------------------


@pytest.mark.slow
def test_a_car_that_waits_at_the_barrier_has_entered_once(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, _ = pair
    first = a.ask(Track("KA1", 1, None), Entry)
    for _ in range(5):
        stage.pass_ms(7_000)
        again = a.ask(Track("KA1", 1, None), Entry)
        assert (again.dot, again.time) == (first.dot, first.time)
        assert again.warnings == ("read_again",)
    stage.pass_ms(11_000)
    assert a.ask(Track("KA1", 1, None), Entry).warnings == ("missed_exit",)


def test_a_second_reading_with_a_request_id_keeps_the_stay_in_a_connected_cluster(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, _ = pair
    first = a.track("KA1", b"1" * 16)
    stage.pass_ms(7_000)
    assert a.track("KA1", REQUEST) == first
    stage.pass_ms(3_000)
    assert a.shown("KA1") == {first}


def test_a_retry_restarts_the_duplicate_window(stage: Stage, pair: tuple[Box, Box]) -> None:
    a, _ = pair
    first = a.track("KA1", REQUEST)
    stage.pass_ms(7_000)
    assert a.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("repeated",)
    stage.pass_ms(7_000)
    again = a.ask(Track("KA1", 1, None), Entry)
    assert (again.dot, again.warnings) == (first, ("read_again",))


def test_a_reading_at_another_gate_is_not_a_duplicate(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    a.track("KA1", gate=1)
    assert a.ask(Track("KA1", 2, None), Entry).warnings == ("missed_exit",)


def test_a_duplicate_reading_at_the_exit_is_not_an_unmatched_exit(pair: tuple[Box, Box]) -> None:
    a, b = pair
    a.track("KA1")
    first = a.ask(RecordExit("KA1", 2, None), Exit)
    again = b.ask(RecordExit("KA1", 2, None), Exit)
    assert (again.dot, again.matched, again.warnings) == (first.dot, "exact", ("read_again",))
    assert unmatched(a) == []


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Track, RecordExit])
def test_a_later_retry_of_a_duplicate_reading_has_no_effect(
    stage: Stage, pair: tuple[Box, Box], kind: type[Track] | type[RecordExit]
) -> None:
    """This holds on another node too, and after the car has left or come back."""
    a, b = pair
    a.track("KA1")
    if kind is RecordExit:
        a.exit("KA1")
    a.ask(kind("KA1", 1, REQUEST), Entry if kind is Track else Exit)
    stage.pass_ms(20_000)
    a.exit("KA1") if kind is Track else a.track("KA1")
    stage.pass_ms(20_000)
    before = inside(b)
    outcome = b.ask(kind("KA1", 1, REQUEST), Entry if kind is Track else Exit)
    assert outcome.warnings == ("repeated", "read_again")
    assert inside(a) == inside(b) == before


def test_the_duplicate_window_is_a_setting_of_the_lot(stage: Stage, pair: tuple[Box, Box]) -> None:
    a, b = pair
    b.ask(SetRule("reread", 0, None), Change)
    a.track("KA1")
    assert a.ask(Track("KA1", 1, None), Entry).warnings == ("missed_exit",)


def test_two_nodes_that_read_one_car_at_the_same_moment_record_one(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.auto_deliver = False
    a.track("KA1", REQUEST)
    b.track("KA1", b"s" * 16)
    stage.auto_deliver = True
    stage.pass_ms(100)
    for box in pair:
        assert len(box.shown("KA1")) == 1


@pytest.mark.parametrize("age_ms", [4_000, 60_000])
def test_an_old_entry_that_arrives_right_after_a_reading_removes_no_stay(
    stage: Stage, pair: tuple[Box, Box], age_ms: int
) -> None:
    a, b = pair
    stage.partition("b")
    a.track("KA1")
    stage.pass_ms(age_ms)
    b.track("KA1")
    for delta in a.has_sent(Delta):
        b.receive(a.sender(None), delta)
    assert len(b.shown("KA1")) == 2  # An exit between the two may still be on its way.


def test_a_car_that_left_elsewhere_and_came_back_during_a_partition_is_inside(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    first = a.ask(Track("KA1", 1, None), Entry)
    stage.partition("b")
    stage.pass_ms(2_000)
    a.exit("KA1")
    stage.pass_ms(2_000)
    again = b.ask(Track("KA1", 1, None), Entry)
    assert (again.time, again.warnings) == (first.time, ("read_again",))
    assert inside(b) == 1
    stage.heal()
    stage.pass_ms(7_000)
    assert inside(a) == inside(b) == 1


def test_a_car_that_came_back_elsewhere_and_left_during_a_partition_is_outside(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1")
    a.ask(RecordExit("KA1", 2, None), Exit)
    stage.partition("b")
    stage.pass_ms(2_000)
    a.track("KA1")
    stage.pass_ms(2_000)
    assert b.ask(RecordExit("KA1", 2, None), Exit).warnings == ("read_again",)
    stage.heal()
    stage.pass_ms(7_000)
    assert inside(a) == inside(b) == 0
    assert unmatched(a) == unmatched(b) == []


@pytest.mark.slow
@pytest.mark.parametrize("is_entry", [True, False])
@pytest.mark.parametrize("other", ["unmet", "left"])
def test_a_passage_at_a_node_that_need_not_run_does_not_override_the_second_reading(
    stage: Stage, other: str, is_entry: bool
) -> None:
    if other == "left":
        a, b = stage.found("a", "b")
        b.submit(Leave())
        stage.pass_ms(5_000)
        stage.partition("b")
    else:
        a, b = stage.box("a", 1), stage.box("b", 2)
        stage.partition("b")
        a.start(knows=["b"])
        a.observe(ConnectionFailed(b.address, LinkFailure.TIMEOUT))
    b.start()
    stage.pass_ms(15_000)
    here, there = (a.track, b.exit) if is_entry else (a.exit, b.track)
    for passage in (here, there, here):
        passage("KA1")
        stage.pass_ms(3_000)
    stage.heal()
    stage.pass_ms(15_000)
    assert inside(a) == inside(b) == is_entry


@pytest.mark.slow
def test_a_resumed_node_restamps_a_second_reading_until_it_has_asked_every_member(
    stage: Stage,
) -> None:
    a, b, c = stage.found("a", "b", "c")
    stage.pass_ms(5_000)
    a.track("KA1")
    a.pause()
    stage.pass_ms(3_000)
    stage.partition("c")
    c.exit("KA1")
    stage.pass_ms(200)
    a.wake(sockets_first=True)
    stage.pass_ms(100)
    assert a.ask(Track("KA1", 1, None), Entry).warnings == ("read_again",)
    stage.heal()
    stage.pass_ms(7_000)
    assert inside(a) == inside(b) == inside(c) == 1


def test_a_car_that_is_read_again_during_a_partition_is_one_car(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1", REQUEST)
    stage.partition("b")
    stage.pass_ms(3_000)
    for box in pair:
        assert box.ask(Track("KA1", 1, None), Entry).warnings == ("read_again",)
    a.exit("KA1")
    stage.heal()
    stage.pass_ms(7_000)
    assert inside(a) == inside(b) == 0


@pytest.mark.slow
@pytest.mark.parametrize("then", ["nothing", "exit", "remove", "correct"])
def test_a_retry_that_is_a_second_reading_at_one_node_and_an_entry_at_another_is_one_car(
    stage: Stage, pair: tuple[Box, Box], then: str
) -> None:
    a, b = pair
    a.track("KA1", b"1" * 16)
    stage.pass_ms(8_000)
    stage.partition("b")
    assert a.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("read_again",)
    stage.pass_ms(2_000)
    if then == "exit":
        a.exit("KA1")
    elif then != "nothing":
        a.ask(
            Remove("KA1", None, None) if then == "remove" else Correct("KA1", "KA2", None), Change
        )
    stage.pass_ms(2_000)
    assert b.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("missed_exit",)
    stage.heal()
    stage.pass_ms(7_000)
    assert a.shown("KA1") == b.shown("KA1")
    assert len(a.shown("KA1")) == (then == "nothing")
    assert inside(a) == inside(b) == (then in ("nothing", "correct"))


def test_a_retried_reading_is_not_restamped_on_a_node_that_got_its_correction_first(
    stage: Stage,
) -> None:
    a, b, _ = stage.found("a", "b", "c")
    stage.partition("c")
    stage.pass_ms(3_000)
    a.track("KA1")
    stage.pass_ms(1_000)
    stage.holds = (Delta,)
    assert a.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("read_again",)
    stage.packets[:] = [packet for packet in stage.packets if packet.kind is not Delta]
    stage.release()
    a.ask(Correct("KA1", "KA2", None), Change)
    assert b.shown("KA2")
    before = len(b.lines("redated"))
    assert b.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("read_again",)
    assert len(b.lines("redated")) == before
    stage.pass_ms(5_000)
    assert (a.shown("KA1"), b.shown("KA1")) == (set(), set())


def test_only_the_node_of_the_later_simultaneous_entry_removes_it(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.auto_deliver = False
    first = a.track("KA1")
    stage.pass_ms(5)
    b.track("KA1")
    before = len(a.minted), len(b.minted)
    stage.auto_deliver = True
    stage.deliver_all()
    assert (len(a.minted) - before[0], len(b.minted) - before[1]) == (0, 1)
    assert a.shown("KA1") == b.shown("KA1") == {first}


def test_the_retry_of_a_second_reading_names_its_gate(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    for kind in (AskToEnter, RecordExit):
        request = kind.__name__.encode().ljust(16)
        *_, retry = (a.answer(a.submit(kind("KA1", 2, it))) for it in (None, request, request))
        assert (retry.gate, retry.warnings) == (2, ("repeated", "read_again"))


@pytest.mark.parametrize(("kind", "outcome"), [(Track, Entry), (RecordExit, Exit)])
def test_while_a_member_is_away_only_a_later_buffered_reading_is_recorded_again(
    stage: Stage, pair: tuple[Box, Box], kind: type[Track | RecordExit], outcome: type
) -> None:
    a, b = pair
    b.stop()
    stage.pass_ms(3_000)
    times_ms = (a.now.wall_ms - it for it in (20_000, 21_000, 19_000))
    first, earlier, later = (a.ask(kind("KA1", 1, None, it), outcome) for it in times_ms)
    assert earlier.warnings == later.warnings == ("read_again",)
    assert first.dot == earlier.dot != later.dot


def test_a_second_reading_of_a_corrected_stay_restarts_the_window_at_every_node(
    stage: Stage,
) -> None:
    a, b, c = stage.found("a", "b", "c")
    c.stop()
    stage.pass_ms(3_000)
    a.track("XX9")
    a.ask(Correct("XX9", "KA1", None), Change)
    for box in (a, b):
        stage.pass_ms(3_000)
        assert box.ask(Track("KA1", 1, None), Entry).warnings == ("read_again",)


def test_a_second_exit_reading_of_an_erased_plate_names_no_other_car(pair: tuple[Box, Box]) -> None:
    a, _ = pair
    a.track("KA1")
    a.exit("KA1")
    a.ask(ForgetPlate("KA1", 0), Change)
    assert a.ask(RecordExit("KA1", 1, None), Exit).warnings == ("read_again",)


# --- misread -------------------------------------------------------------------------------------


def test_an_entry_warns_of_a_similar_plate_that_its_gate_has_just_read(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, _ = pair
    a.track("AB7690EQ")
    a.track("XY1")
    (warning,) = a.ask(Track("AB7690EO", 1, None), Entry).warnings
    assert "`parkingd-ctl remove AB7690EQ`" in warning
    stage.pass_ms(11_000)
    assert not a.ask(Track("AB7690E0", 1, None), Entry).warnings


def decided(box: Box, command: Command) -> Decision:
    return box.ask(command, Decision)


@pytest.mark.slow
def test_soft_anti_passback_admits_a_car_that_left_under_a_misread_plate(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KAPI314")
    stage.pass_ms(20_000)
    b.exit("KAPI3I4")
    stage.pass_ms(20_000)
    decision = decided(a, AskToEnter("KA-PI 314", 1, REQUEST))
    assert (decision.decision, decision.warnings) == ("admitted", ("misread_exit",))
    assert inside(b) == 1
    assert unmatched(b) == []
    assert decided(a, AskToEnter("KAPI314", 2, b"s" * 16)).reason == "already_inside"


def test_a_car_stays_inside_if_its_request_is_a_second_reading_and_settles_an_exit_elsewhere(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    other, gate = min(serves(a)), min(serves(b))
    a.track("KAPI314", b"f" * 16, gate=other)
    stage.pass_ms(3_000)
    b.exit("KAPI3I4")
    stage.pass_ms(3_000)
    stage.holds = (Delta,)
    assert a.ask(Track("KAPI314", other, REQUEST), Entry).warnings == ("read_again",)
    assert decided(b, AskToEnter("KAPI314", gate, REQUEST)).warnings == ("misread_exit",)
    stage.release()
    stage.pass_ms(3_000)
    assert inside(a) == inside(b) == 1


@pytest.mark.slow
def test_the_line_that_settles_a_misread_exit_is_earlier_than_that_of_the_new_entry(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    """Otherwise the peaks of `report` lack the car for the whole of its new stay."""
    a, b = pair
    a.track("KAPI314")
    stage.pass_ms(20_000)
    b.exit("KAPI3I4")
    stage.pass_ms(20_000)
    decided(a, AskToEnter("KAPI314", 1, REQUEST))
    (removed,), (admitted,) = a.lines("removed"), a.lines("admitted")
    assert removed.at_ms < admitted.at_ms


def test_with_the_strict_policy_the_denial_names_the_command_that_settles_it(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.ask(SetRule("policy", "strict", None), Change)
    a.track("KAPI314")
    stage.pass_ms(20_000)
    assert "parkingd-ctl exit KAPI314 1" in decided(a, AskToEnter("KAPI314", 1, REQUEST)).hint
    origin, seq = b.exit("KAPI3I4")
    decision = decided(a, AskToEnter("KAPI314", 1, REQUEST))
    assert decision.reason == "already_inside"
    assert f"parkingd-ctl remove KAPI314 --exit {origin:016x}:{seq}" in decision.hint


# --- unreadable ----------------------------------------------------------------------------------


def test_cars_without_a_readable_plate_are_counted_in_and_out(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    entries: list[Entry] = []
    for number in range(3):
        entries.append(a.ask(Track("NO_PLATE", 1, bytes([number]) * 16), Entry))
        stage.pass_ms(50)
    assert decided(b, AskToEnter("unknown", 2, REQUEST)).decision == "admitted"
    assert inside(a) == inside(b) == 4
    again = b.ask(Track("NO_PLATE", 1, bytes(16)), Entry)
    assert (again.dot, again.warnings) == (entries[0].dot, ("repeated", "unreadable"))
    left = b.ask(RecordExit("N/A", 1, b"s" * 16), Exit)
    assert (left.plate, left.matched) == (entries[0].plate, "exact")
    assert b.ask(RecordExit("N/A", 1, b"s" * 16), Exit).dot == left.dot
    assert inside(a) == inside(b) == 3


def test_a_reading_without_a_plate_that_a_camera_sends_twice_is_one_car(
    pair: tuple[Box, Box],
) -> None:
    a, _ = pair
    a.ask(SetRule("count", "likely", None), Change)
    for kind, outcome in ((Track, Entry), (RecordExit, Exit)):
        first = a.ask(kind("NO_PLATE", 1, b"1" * 16 if kind is Track else b"3" * 16), outcome)
        again = a.ask(kind("NO_PLATE", 1, b"2" * 16 if kind is Track else b"4" * 16), outcome)
        assert (again.plate, again.warnings) == (first.plate, ("read_again",))
        assert inside(a) == (kind is Track)


def test_an_exit_that_matches_no_car_may_be_that_of_a_car_without_a_readable_plate(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, _ = pair
    unread = a.ask(Track("NO_PLATE", 1, None), Entry).plate
    stage.pass_ms(1_000)
    dot = a.exit("KA1")
    handle = a.submit(ReadUnmatched(dot))
    stage.pass_ms(50)
    rows = [row for page in a.replies[handle] for row in page.rows]  # type: ignore[union-attr]
    assert [row[ROW_PLATE] for row in rows[0][ROW_ALIKE]] == [unread]
    a.ask(Remove(unread, None, None, dot), Change)
    assert inside(a) == 0


# --- an exit that was read as an entry -----------------------------------------------------------


@pytest.mark.slow
def test_an_entry_that_was_an_exit_is_corrected_with_one_command(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1", b"1" * 16)
    stage.pass_ms(60_000)
    a.track("KA1", b"2" * 16, gate=2)
    stage.pass_ms(20_000)
    left = b.ask(CorrectToExit("KA1", REQUEST), Exit)
    assert (left.gate, left.matched, left.stay_s, left.warnings) == (2, "exact", 60.0, ())
    stage.pass_ms(1_000)
    again = a.ask(CorrectToExit("KA1", REQUEST), Exit)
    assert again == replace(left, warnings=("repeated",))
    for box in pair:
        assert inside(box) == 0
    a.track("KA1", b"3" * 16)
    assert inside(a) == 1


def test_an_entry_corrected_to_an_exit_is_unmatched_without_an_earlier_entry(
    pair: tuple[Box, Box],
) -> None:
    a, _ = pair
    a.track("KA8")
    a.track("KAB", gate=2)
    assert a.ask(CorrectToExit("KAB", None), Exit).warnings == ("unmatched",)
    assert unmatched(a) == ["KAB"]
    assert a.ask(CorrectToExit("KAB", None), Failure).code == "not_inside"


@pytest.mark.parametrize(
    ("between", "stay_s"),
    [
        (RecordExit("XY2", 3, None), 1.0),
        (Track("KA1", 1, REQUEST), 1.0),
        (RecordExit("KA1", 3, REQUEST), None),
    ],
    ids=["another car", "second reading", "exit"],
)
def test_an_entry_corrected_to_an_exit_ends_the_stay_since_the_cars_last_entry(
    stage: Stage, pair: tuple[Box, Box], between: Command, stay_s: float | None
) -> None:
    a, _ = pair
    a.track("KA1", b"1" * 16)
    stage.pass_ms(500)
    a.track("XY2", b"3" * 16, gate=4)
    a.submit(between)
    stage.pass_ms(500)
    a.track("KA1", b"2" * 16, gate=2)
    assert a.ask(CorrectToExit("KA1", None), Exit).stay_s == stay_s


def test_an_entry_corrected_to_an_exit_does_not_end_a_later_stay_that_was_removed(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.partition("a")
    a.track("KA1", b"1" * 16)
    stage.pass_ms(500)
    later = b.track("KA1", b"2" * 16, gate=2)
    a.receive_events(b, later)
    a.ask(Remove("KA1", later, None), Change)
    assert a.ask(CorrectToExit("KA1", None), Exit).warnings == ("unmatched",)


def test_the_duplicate_window_shrinks_while_events_may_be_missing(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    a.track("KA1")
    a.exit("KA1")
    stage.partition("b")
    stage.pass_ms(3_000)
    a.track("KA1")
    stage.pass_ms(3_000)
    assert b.ask(RecordExit("KA1", 1, None), Exit).warnings == ("unmatched",)
    stage.heal()
    stage.pass_ms(7_000)
    assert inside(a) == inside(b) == 0
    for box in pair:
        assert len(box.lines("unmatched_exit")) == 1


@pytest.mark.slow
@pytest.mark.parametrize("gap_ms", [2_000, 7_000, 9_900])
def test_a_reading_that_is_a_duplicate_here_and_an_entry_there_leaves_one_stay(
    stage: Stage, pair: tuple[Box, Box], gap_ms: int
) -> None:
    a, b = pair
    a.track("KA1", b"1" * 16)
    stage.pass_ms(gap_ms)
    stage.partition("a")
    assert a.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("read_again",)
    stage.pass_ms(3_000)  # The response is lost, and the client retries at the other node.
    assert b.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("missed_exit",)
    stage.heal()
    stage.pass_ms(8_000)
    assert len(a.shown("KA1")) == len(b.shown("KA1")) == 1


def test_a_disputed_reading_that_is_read_again_leaves_one_stay(
    stage: Stage, pair: tuple[Box, Box]
) -> None:
    a, b = pair
    stage.partition("a")
    stage.pass_ms(3_000)
    a.track("KA1", b"1" * 16)
    stage.pass_ms(1_000)
    assert a.ask(Track("KA1", 1, REQUEST), Entry).warnings == ("read_again",)
    stage.pass_ms(1_000)  # The response is lost, and the client retries at the other node.
    assert b.ask(Track("KA1", 1, REQUEST), Entry).warnings == ()
    stage.pass_ms(1_000)
    last = b.ask(Track("KA1", 1, b"3" * 16), Entry)
    assert last.warnings == ("read_again",)
    stage.pass_ms(1_000)
    stage.heal()
    stage.pass_ms(8_000)
    assert a.shown("KA1") == b.shown("KA1") == {last.dot}


@pytest.mark.slow
@pytest.mark.parametrize("outside_ms", [2_000, 7_000])
@pytest.mark.parametrize("is_inside", [True, False])
def test_a_second_reading_follows_a_passage_that_waits_for_the_disk_of_a_member(
    stage: Stage, is_inside: bool, outside_ms: int
) -> None:
    a, b = stage.found("a", "b", gates=1)
    read, between = (a.track, RecordExit) if is_inside else (a.exit, Track)
    read("KA1")
    stage.pass_ms(2_000)
    b.commits = False
    b.submit(between("KA1", 1, REQUEST), wait_ms=500)
    stage.pass_ms(outside_ms)
    read("KA1")
    b.commits = True
    b.persist()
    stage.pass_ms(5_000)
    assert len(a.shown("KA1")) == len(b.shown("KA1")) == is_inside


def test_a_second_exit_ends_a_stay_that_a_forgotten_member_has_recorded(stage: Stage) -> None:
    a, b = stage.found("a", "b", gates=1)
    stage.partition("b")
    stage.pass_ms(6_000)
    a.ask(ForgetMember("b"), Change)
    stage.pass_ms(2_000)
    a.exit("KA1")
    stage.pass_ms(2_000)
    b.track("KA1")
    stage.pass_ms(2_000)
    a.exit("KA1")
    stage.heal()
    stage.pass_ms(10_000)
    assert a.shown("KA1") == b.shown("KA1") == set()
