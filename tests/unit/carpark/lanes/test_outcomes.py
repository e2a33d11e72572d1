"""Every car at a barrier has an outcome, which the journal, the office and the alarm share."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    DismissDriver,
    ForgetPlate,
    LetIn,
    PulseGate,
    RecordExit,
    SetRule,
)
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.api.facts import BarrierAnswered, StorageFailed, StorageRecovered
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import (
    Delta,
    EnterAnswer,
    Opened,
    Opening,
    PullReply,
    Undecided,
)
from tests.sim.models.entrances import Entrances
from tests.support.watching import status
from tests.unit.carpark.lanes.relay import CAR, ID, OTHER_ID, barrier_of, lane
from tests.unit.carpark.lanes.site import IN, OUT, Site

EXIT = RecordExit("KAPI314", 1, ID)


def barrier_lines(box) -> list[tuple]:
    lines = box.lines("barrier_failed", "barrier_opened", "barrier_skipped")
    return [(it.type, it.plate, it.reason) for it in lines]


def card(box, gate: int = 1) -> list[tuple]:
    """The cars on the gate's card: the type, the field ``barrier``, and whether each waits."""
    cars = Entrances(box).cars_at(gate, sorted(box.journal, key=lambda it: it.at_ms))
    return [(it["type"], it.get("barrier"), it.get("is_waiting", False)) for it in cars]


def stall(boxes, ms: int, then=lambda: None):
    """No disk commits for this long. Returns the result of ``then``, which runs at the start."""
    for box in boxes:
        box.commits = False
    result = then()
    boxes[0].stage.pass_ms(ms)
    for box in boxes:
        box.commits = True
        box.persist()
    boxes[0].stage.pass_ms(1_000)
    return result


LATE = [("barrier_failed", "KAPI314", "no_decision")]


@pytest.mark.parametrize("admission", ["local", "strong"])
@pytest.mark.parametrize("stall_ms", [4_800, 7_000, 40_000])
def test_a_decision_that_comes_too_late_is_one_failed_opening(admission, stall_ms) -> None:
    relay, (a,) = lane("a", admission=admission)
    a.reaches_etcd = False
    handle = stall([a], stall_ms, lambda: a.submit(CAR, wait_ms=60_000))
    a.reaches_etcd = True
    relay.stage.pass_ms(8_000)
    assert (barrier_lines(a), relay.commands) == (LATE, [])
    assert isinstance(a.answer(handle), Failure) or barrier_of(a, handle) == "failed"
    assert [it[1:] for it in card(a)] == [("failed", True)]
    assert "driver_stranded" in status(a).warning_codes


def test_the_retry_of_a_stranded_reading_has_the_same_outcome() -> None:
    relay, (a,) = lane("a")
    a.commits = False
    a.abandon(a.submit(CAR))
    relay.stage.pass_ms(5_100)
    retry = stall([a], 2_000, lambda: a.submit(CAR))
    assert (barrier_of(a, retry), barrier_lines(a), relay.commands) == ("failed", LATE, [])
    assert card(a) == [("admitted", "failed", True)]


@pytest.mark.parametrize(
    "help_", [PulseGate(1, OTHER_ID, waiting="KAPI314"), LetIn("KAPI314", 1, OTHER_ID)]
)
def test_a_pulse_frees_a_stranded_driver_at_every_node(help_) -> None:
    relay, boxes = lane("a", "b")
    a, b = boxes
    stall(boxes, 7_000, lambda: b.submit(CAR, wait_ms=9_000))
    assert [barrier_lines(it) for it in boxes] == [LATE] * 2
    assert [card(it)[0] for it in boxes] == [("admitted", "failed", True)] * 2
    shown = Entrances(a).cars_at(1, a.journal)[0]
    assert shown["barrier_reason"] == "no_decision"
    failed_ms = a.lines("barrier_failed")[0].at_ms
    a.ask(replace(help_, denied_ms=failed_ms), Change)
    relay.stage.pass_ms(2_000)
    assert len(relay.commands) == 1
    for box in boxes:
        assert card(box)[0] == ("admitted", None, False)
        assert "driver_stranded" not in status(box).warning_codes


def test_a_dismissal_ends_the_wait_of_a_stranded_driver_at_every_node() -> None:
    relay, boxes = lane("a", "b")
    boxes[1].skew_ms = 40
    relay.fail()
    boxes[0].submit(CAR)
    relay.stage.pass_ms(6_000)
    assert [card(it) for it in boxes] == [[("admitted", "failed", True)]] * 2
    boxes[0].ask(DismissDriver(1, OTHER_ID), Change)
    assert [card(it) for it in boxes] == [[("admitted", "failed", False)]] * 2


@pytest.mark.parametrize("reading", [CAR, EXIT])
def test_a_car_that_no_disk_can_record_is_shown_and_its_retry_opens(reading) -> None:
    relay, (a,) = lane("a")
    a.observe(StorageFailed("disk full"))
    assert a.ask(reading, Failure).code == "storage_failed"
    relay.stage.pass_ms(6_000)
    a.observe(StorageRecovered())
    relay.stage.pass_ms(4_000)
    assert (barrier_lines(a), card(a)) == (LATE, [("barrier_failed", "failed", True)])
    (line,) = a.lines("barrier_failed")
    assert dict(line.detail) == {"after_ms": 5_500, "direction": "in" if reading is CAR else "out"}
    retry = a.submit(reading)
    relay.stage.pass_ms(1_000)
    assert barrier_of(a, retry) == "opened"
    assert [it[1:] for it in card(a)] == [(None, False)]


def test_a_reading_that_a_busy_node_finds_too_late_is_a_failed_opening() -> None:
    relay, (a,) = lane("a")
    assert a.answer(a.submit(CAR, arrived_ms=relay.stage.mono_ms - 3_000)).code == "timed_out"
    relay.stage.pass_ms(3_000)
    assert barrier_lines(a) == LATE


@pytest.mark.parametrize("plate", ["KAPI314", "STRANGER"])
def test_a_copy_that_another_node_has_decided_is_no_failure(plate) -> None:
    relay, (a, b) = lane("a", "b")
    a.submit(LetIn("KAPI314", 1, b"0" * 16))
    a.submit(RecordExit("KAPI314", 1, b"9" * 16))
    if plate == "STRANGER":
        a.ask(SetRule("admit", "known", None), Change)
    relay.stage.pass_ms(30_000)
    arrived_ms = relay.stage.mono_ms
    a.submit(AskToEnter(plate, 1, OTHER_ID))
    relay.stage.pass_ms(2_500)
    b.submit(AskToEnter(plate, 1, ID), arrived_ms=arrived_ms)
    relay.stage.pass_ms(10_000)
    assert barrier_lines(a) + barrier_lines(b) == []


def test_a_slow_link_that_hides_the_owners_pulse_leaves_nobody_waiting() -> None:
    relay, (a, b) = lane("a", "b", takeover_ms=60_000)
    relay.stage.holds = (EnterAnswer, Opening, Opened, Delta, PullReply)
    b.submit(CAR, wait_ms=20_000)
    relay.stage.pass_ms(7_000)
    assert b.has_sent(Undecided)
    relay.stage.release()
    relay.stage.pass_ms(8_000)
    assert [it[0] for it in barrier_lines(b)] == ["barrier_failed", "barrier_opened"]
    assert (barrier_lines(a), len(relay.commands)) == ([], 1)
    assert card(a) == card(b) == [("admitted", None, False)]


def test_a_late_confirmation_withdraws_the_failed_opening() -> None:
    relay, (a,) = lane("a")
    relay.stalled["a"] = []
    a.submit(CAR)
    relay.stage.pass_ms(5_000)
    assert card(a) == [("admitted", "failed", True)]
    a.observe(BarrierAnswered(relay.stalled["a"][0].number, None))
    assert card(a) == [("admitted", None, False)]


def test_a_failed_test_pulse_strands_nobody() -> None:
    relay, (a,) = lane("a")
    relay.fail()
    a.submit(PulseGate(1, ID))
    relay.stage.pass_ms(6_000)
    assert (barrier_lines(a), card(a)) == ([("barrier_failed", None, "unreachable")], [])


def test_the_card_shows_the_failure_of_a_camera_that_gives_each_reading_an_id() -> None:
    site = Site("axis")
    site.relay.fail()
    site.read(IN, "KAPI314", id_=7)
    site.read(IN, "KAPI314", 2, id_=7)
    assert card(site.box) == [("admitted", "failed", True)]
    site.relay.faults.clear()
    site.read(IN, "KAPI314", 2, id_=7)
    assert card(site.box) == [("admitted", None, False)]


def test_the_journal_says_why_a_new_car_is_due_no_pulse() -> None:
    site = Site("axis")
    site.read(OUT, "GONE123", is_last=True)
    site.box.submit(RecordExit("LATE456", 2, ID, time_ms=site.box.now.wall_ms - 60_000))
    site.box.submit(RecordExit("LATE456", 2, ID, time_ms=site.box.now.wall_ms - 60_000))
    site.stage.pass_ms(10_000)
    assert barrier_lines(site.box) == [
        ("barrier_skipped", "GONE123", "out_of_sight"),
        ("barrier_skipped", "LATE456", "late"),
    ]
    assert (card(site.box, 2), site.pulses) == ([("unmatched_exit", "skipped", False)] * 2, 0)


def test_three_late_decisions_raise_a_warning_that_blames_no_relay() -> None:
    relay, (a,) = lane("a")
    for number in range(3):
        assert status(a).warning_codes == ()
        car = AskToEnter(f"CAR{number}{number}{number}", 1, bytes([number]) * 16)
        stall([a], 7_000, lambda: a.submit(car))  # noqa: B023 - it is called at once
        a.ask(PulseGate(1, None), Change)
        relay.stage.pass_ms(10_000)
    assert status(a).warning_codes == ("openings_late",)


def test_a_failed_opening_does_not_name_a_plate_that_was_erased_meanwhile() -> None:
    relay, (a,) = lane("a")
    a.on_order = None
    a.submit(EXIT)
    a.submit(ForgetPlate("KAPI314", 0))
    relay.stage.pass_ms(8_000)
    assert [it.plate for it in a.lines("barrier_failed")] == [None]
