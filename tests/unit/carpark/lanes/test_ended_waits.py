"""A wait ends when the arm has opened, and not before."""

from collections.abc import Callable

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    DismissDriver,
    PulseGate,
    SetMode,
    SetRule,
)
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.api.outcome import Failure
from tests.sim.models.entrances import Entrances
from tests.support.scripted import Box
from tests.unit.carpark.lanes.relay import ID, Relay, lane
from tests.unit.carpark.lanes.site import IN, Site

VAN = "KAPI314"
HOLD = SetMode(1, "open", ID, by="anna")

each_mode = pytest.mark.parametrize("admission", ["local", "strong"])


def waiting_van(admission: str = "local") -> tuple[Relay, list[Box], Callable[[], set[bool]]]:
    """Also returns what the running nodes say to the question whether the van waits."""
    relay, boxes = lane("a", "b", admission=admission)
    boxes[0].ask(SetRule("admit", "known", None), Change)
    boxes[0].submit(AskToEnter(VAN, 1, None))
    relay.stage.pass_ms(500)
    denial = (1, VAN, boxes[0].lines("denied")[0].at_ms)

    def waits() -> set[bool]:
        return {box.node.office.is_waiting(*denial, box.now) for box in boxes if box.runs}

    return relay, boxes, waits


def entries(box: Box) -> list[tuple[str | None, object]]:
    return [(it.plate, dict(it.detail).get("author")) for it in box.lines("entered", "admitted")]


@each_mode
def test_a_driver_waits_until_the_relay_has_confirmed_a_pulse(admission: str) -> None:
    relay, (_, b), waits = waiting_van(admission)
    relay.fail()
    handle = b.submit(PulseGate(1, ID))
    relay.stage.pass_ms(6_000)
    assert isinstance(b.answer(handle), Failure)
    assert waits() == {True}
    relay.faults.clear()
    relay.stage.pass_ms(6_000)
    assert waits() == {True}
    b.submit(PulseGate(1, None))
    relay.stage.pass_ms(100)
    assert (waits(), entries(b)) == ({False}, [])


def test_a_pulse_ends_the_wait_although_its_node_has_died() -> None:
    relay, (a, b), waits = waiting_van()
    relay.deaf.add("a")
    a.submit(PulseGate(1, ID))
    a.kill()
    relay.stage.pass_ms(4_000)
    assert ([it.node for it in relay.commands], waits()) == (["a", "b"], {False})
    assert b.node.office.view(b.now).lanes[0].opened_ms is not None


def test_a_pulse_ends_no_later_wait() -> None:
    relay, (a, b), _ = waiting_van()
    a.submit(PulseGate(1, ID))
    relay.stage.pass_ms(500)
    a.submit(AskToEnter("MUXY907", 1, None))
    relay.stage.pass_ms(5_000)
    assert b.node.office.is_waiting(1, "MUXY907", a.lines("denied")[1].at_ms, b.now)


@each_mode
def test_a_hold_records_the_waiting_van_once_the_arm_is_up(admission: str) -> None:
    relay, (a, b), waits = waiting_van(admission)
    relay.fail()
    b.ask(HOLD, Change)
    relay.stage.pass_ms(8_000)
    assert (waits(), entries(a)) == ({True}, [])
    relay.faults.clear()
    relay.stage.pass_ms(8_000)
    a.ask(HOLD, Change)
    relay.stage.pass_ms(4_000)
    assert waits() == {False}
    for box in (a, b):
        assert (entries(box), box.node.state.inside) == ([(VAN, "anna")], 1)


def test_both_sides_of_a_partition_record_the_van_as_one_car() -> None:
    relay, (a, b), _ = waiting_van()
    relay.fail()
    b.ask(HOLD, Change)
    relay.stage.partition("b")
    relay.faults.clear()
    relay.stage.pass_ms(8_000)
    assert [len(box.shown(VAN)) for box in (a, b)] == [1, 1]
    relay.stage.heal()
    relay.stage.pass_ms(10_000)
    assert [box.node.state.inside for box in (a, b)] == [1, 1]


def test_a_hold_records_no_driver_who_was_dismissed() -> None:
    relay, (a, _), _ = waiting_van()
    a.ask(DismissDriver(1, None), Change)
    a.ask(HOLD, Change)
    relay.stage.pass_ms(8_000)
    assert entries(a) == []


def test_a_hold_records_no_car_that_has_come_in_at_another_gate() -> None:
    site = Site()
    site.set("admit", "known")
    site.read(IN, VAN)
    site.stage.pass_ms(20_000)
    Entrances(site.box).http("track", plate=VAN, gate=4)
    site.box.ask(HOLD, Change)
    site.stage.pass_ms(8_000)
    assert [it.gate for it in site.box.lines("entered")] == [4]


def test_a_timetable_ends_the_wait_and_records_no_car() -> None:
    relay, (a, _), waits = waiting_van()
    Entrances(a).http("set_timetable", gate=1, mode="open", hours="0-24", zone="UTC")
    relay.stage.pass_ms(4_000)
    assert (waits(), entries(a)) == ({False}, [])


@pytest.mark.parametrize("names", ["a", "ab"])
@pytest.mark.parametrize("after_s", [0, 1, 3])
@pytest.mark.parametrize("reading", [VAN, "KAP1314"])
def test_the_van_counts_once_if_the_camera_reads_it_again(
    names: str, after_s: int, reading: str
) -> None:
    site = Site(names=names)
    site.set("admit", "known")
    site.read(IN, VAN)
    site.stage.pass_ms(40_000)
    site.box.ask(HOLD, Change)
    site.read(IN, reading, after_s)
    site.stage.pass_ms(8_000)
    assert (len(site.inside), len(site.story)) == (1, 1)
