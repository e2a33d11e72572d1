"""Which node performs its copy of a broadcast, when, and in which order."""

from itertools import count

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ForgetPlate, SetRule
from parkingd.carpark.api.outcomes import Change, Decision, Entry
from parkingd.carpark.api.reading_warnings import WARNING_OPPOSITE
from parkingd.carpark.calls.late_requests import UNATTENDED_MS
from parkingd.carpark.lanes import broadcasts
from parkingd.carpark.lanes.announcements import LEFT_TO_MEMBER, SPREAD_MS, Announcements
from parkingd.carpark.lanes.broadcasts import LAST_TURN_MS, REJOIN_MS
from parkingd.carpark.lanes.pulses import TURN_MS
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.wire.messages import Approach, ApproachSeen
from tests.support.scripted import Box, Stage

CAR, OTHER_CAR = "KAPI314", "MXY9876"
_IDS = count(1)


def nodes(names: str, gates: int = 1) -> list[Box]:
    """The first node owns gate 1."""
    return Stage().found(*names, gates=gates)


def copy(
    box: Box, plate: str = CAR, verb: str = "track", *, age_ms: int = 0, **more: object
) -> int:
    """Submit a copy, and return its handle. Each has its own id, as if all clocks differed."""
    args = {"plate": plate, "gate": 1, "camera": "north", "is_broadcast": True, **more}
    args["request"] = next(_IDS).to_bytes(16)
    at_ms = box.now.mono_ms - age_ms
    return box.submit(parse_command(verb, args, at_ms), arrived_ms=at_ms)


def response(box: Box, handle: int) -> tuple[int, Outcome]:
    """The milliseconds until this copy has its response, and that response."""
    for waited_ms in range(0, 10_000, 50):
        if (outcome := box.answer(handle)) is not None:
            return waited_ms, outcome
        box.stage.pass_ms(50)
    raise AssertionError("no response")


def entered(box: Box) -> list[str | None]:
    return [it.plate for it in box.lines("entered")]


# --- turns -------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ("place", "wait_ms"), [(0, 0), (1, TURN_MS), (2, 2 * TURN_MS), (4, LAST_TURN_MS)]
)
def test_a_node_waits_a_turn_for_each_node_before_it_up_to_a_limit(place: int, wait_ms: int):
    box = nodes("abcde")[place]
    assert response(box, copy(box))[0] == wait_ms


def test_a_node_whose_members_are_silent_does_not_wait() -> None:
    a, b = nodes("ab")
    a.stop()
    b.stage.pass_ms(1_200)
    assert b.node.state.metadata.claim(1).owner == "a"
    assert isinstance(b.answer(copy(b)), Entry)


def test_a_change_of_the_owner_does_not_reorder_the_cars() -> None:
    a, b = nodes("ab")
    copy(b, CAR)
    a.kill()
    b.stage.pass_ms(200)
    response(b, copy(b, OTHER_CAR))
    assert entered(b) == [CAR, OTHER_CAR]


def test_a_car_does_not_wait_for_the_car_at_another_gate() -> None:
    a, _ = nodes("ab", gates=2)
    own, other = sorted((1, 2), key=lambda it: a.node.state.metadata.claim(it).owner)
    copy(a, CAR, gate=other)
    copy(a, OTHER_CAR, gate=own)
    assert entered(a) == [OTHER_CAR]


def test_a_copy_for_an_unknown_gate_is_refused_without_a_wait() -> None:
    _, b = nodes("ab")
    assert isinstance(b.answer(copy(b, gate=2)), Failure)


def test_copies_beyond_the_limit_are_performed_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(broadcasts, "COPIES_MAX", 1)
    _, b = nodes("ab")
    copy(b, CAR)
    copy(b, OTHER_CAR)
    assert entered(b) == [OTHER_CAR]


def test_after_a_short_pause_a_node_reads_the_announcements_before_it_takes_its_turn() -> None:
    a, b = nodes("ab")
    handle = copy(b)
    b.pause()
    copy(a)
    a.stage.pass_ms(TURN_MS + 200)
    a.stage.auto_deliver = False
    b.wake(sockets_first=False)
    a.stage.auto_deliver = True
    a.stage.deliver_all()
    assert response(b, handle)[1] == LEFT_TO_MEMBER


# --- doubtful copies ---------------------------------------------------------------------


def test_the_owner_keeps_a_late_copy_without_delaying_the_next_car() -> None:
    a, _ = nodes("ab")
    late = copy(a, CAR, age_ms=UNATTENDED_MS)
    copy(a, OTHER_CAR)
    assert entered(a) == [OTHER_CAR]
    assert response(a, late)[0] == REJOIN_MS
    assert entered(a) == [OTHER_CAR, CAR]


def test_a_node_without_members_records_a_late_copy_at_once() -> None:
    (a,) = nodes("a")
    assert isinstance(a.answer(copy(a, age_ms=UNATTENDED_MS)), Entry)


def test_after_a_long_pause_a_node_leaves_its_copy_to_the_owner() -> None:
    a, b = nodes("ab")
    b.pause()
    a.stage.pass_ms(1_600)
    b.wake(sockets_first=True)
    a.stage.pass_ms(100)
    assert response(b, copy(b))[1] == LEFT_TO_MEMBER


def test_a_doubtful_copy_is_not_left_to_an_owner_that_died_before_the_message() -> None:
    a, b = nodes("ab")
    b.pause()
    a.stage.pass_ms(1_600)
    a.stop()
    a.stage.pass_ms(100)
    handle = copy(b, age_ms=50)
    b.wake(sockets_first=True)  # It reads the heartbeats that the owner sent before its death.
    assert isinstance(response(b, handle)[1], Entry)


def test_a_doubtful_copy_waits_until_its_node_owns_the_gate() -> None:
    a, b = nodes("ab")
    b.pause()
    a.stage.pass_ms(1_600)
    b.wake(sockets_first=True)
    a.stop()
    a.stage.pass_ms(100)
    assert isinstance(response(b, copy(b))[1], Entry)
    assert b.node.state.metadata.claim(1).owner == "b"


def test_a_driver_does_not_wait_for_a_late_copy_that_can_admit_no_car() -> None:
    a, _ = nodes("ab")
    assert a.answer(copy(a, verb="enter", age_ms=UNATTENDED_MS)) is not None


# --- announcements -----------------------------------------------------------------------


def test_an_announcement_stands_for_one_copy() -> None:
    a, b = nodes("ab")
    copy(a)
    first, second = copy(b), copy(b)
    assert response(b, first)[1] == LEFT_TO_MEMBER
    assert isinstance(response(b, second)[1], Entry)


@pytest.mark.parametrize(
    ("other", "after_ms"), [({"plate": OTHER_CAR}, 0), ({"camera": "south"}, 0), ({}, SPREAD_MS)]
)
def test_an_announcement_stands_for_no_other_message(other: dict, after_ms: int) -> None:
    a, b = nodes("ab")
    copy(a)
    a.stage.pass_ms(after_ms)
    assert isinstance(response(b, copy(b, **other))[1], Entry)


def test_the_copy_of_a_denied_car_is_dropped() -> None:
    a, b = nodes("ab")
    a.ask(SetRule("admit", "known", None), Change)
    denial = a.answer(copy(a, verb="enter"))
    assert isinstance(denial, Decision)
    assert denial.reason
    assert response(b, copy(b, verb="enter"))[1] == LEFT_TO_MEMBER


def test_a_copy_retries_the_announced_request_if_the_owner_dies_before_its_decision() -> None:
    a, b = nodes("ab")
    a.commits = False
    copy(a)
    (announcement,) = a.has_sent(ApproachSeen)
    a.stop()
    response(b, copy(b))
    assert [it.request for it in b.lines("entered")] == [announcement.car.id]


def test_the_decision_about_a_similar_reading_does_not_decide_an_announced_copy() -> None:
    announced = Approach(1, CAR, True, b"1" * 16, 0, 0, 0)
    announcements = Announcements()
    announcements.note("north", announced)
    announcements.note("north", announced._replace(text="KAPI31A", is_recorded=True))
    assert announcements.match("north", announced._replace(id=b"2" * 16)) == announced


def test_a_car_that_was_only_announced_does_not_hide_the_next_reading_as_its_rear_plate() -> None:
    a, b = nodes("ab")
    a.commits = False
    copy(a)
    a.stop()
    reading = {"plate": CAR, "gate": 1, "camera": "south"}
    _, outcome = response(b, b.submit(parse_command("exit", reading)))
    assert WARNING_OPPOSITE not in outcome.warnings


def test_forgetting_a_plate_also_forgets_its_announcement() -> None:
    a, b = nodes("ab")
    copy(a)
    a.exit(CAR)
    a.ask(ForgetPlate(CAR), Change)
    a.stage.pass_ms(1_100)
    assert isinstance(response(b, copy(b))[1], Entry)
