"""An observer has the record, and the site works as if it were not there."""

from dataclasses import replace

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import (
    AskToEnter,
    Leave,
    LetIn,
    PulseGate,
    ReadLot,
    ReadMembers,
    RecordExit,
    SetRule,
)
from parkingd.carpark.api.outcomes import Change, Decision, Exit, Lot, MemberList
from parkingd.carpark.lanes.pulses import TURN_MS
from parkingd.protocol.api.effects import DeviceOrder
from parkingd.protocol.api.facts import MachineChecked
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import PullReply
from tests.support.scripted import Box, Stage
from tests.support.watching import ask_in, decision, owners, serves, status, wait_until
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.health.car_park import A, B, CarPark
from tests.unit.carpark.lanes.relay import ID, Command, lane
from tests.unit.carpark.notifications.notified_site import FULL_DISK, Site, warn
from tests.unit.carpark.notifications.requests import do

NAME = "HQ"
"""It sorts before the other names, so the observer would get the first turn and the first gate."""


def add_observer(stage: Stage, **settings: object) -> Box:
    others = list(stage.boxes)
    observer = stage.box(NAME, 99, is_observer=True, **settings).start(knows=others)
    stage.pass_ms(6_000)
    assert observer.node.is_synced()
    return observer


def orders_of(box: Box) -> list[DeviceOrder]:
    """The list that gets the node's orders for devices and notifications from now on."""
    orders: list[DeviceOrder] = []
    box.on_order = lambda _, order: orders.append(order)
    return orders


def is_balanced(box: Box) -> bool:
    return box.node._parking.monitoring.status._gates.are_balanced(box.now)


def leave(box: Box) -> None:
    box.submit(Leave())
    wait_until(box.stage, lambda: not box.runs)
    box.persist()


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_an_observer_gets_no_gate_and_forwards_cars(stage: Stage, admission: str) -> None:
    a, b = stage.found("a", "b", admission=admission)
    observer = add_observer(stage, admission=admission)
    assert [len(serves(it)) for it in (a, b, observer)] == [2, 2, 0]
    assert all(map(is_balanced, (a, b, observer)))
    assert observer.ask(AskToEnter("KA1", 3, ID), Decision).fence
    stage.pass_ms(100)
    for box in (a, b, observer):
        rows = box.ask(ReadMembers(), MemberList).items
        assert [it.name for it in rows if it.is_observer] == [NAME]
        assert box.shown("KA1")


def test_a_cut_link_delays_no_car_and_the_observer_says_only_that_it_is_isolated() -> None:
    relay, (a, b) = lane("a", "b", gates=4)
    stage, before = relay.stage, owners(a)
    observer = add_observer(stage)
    stage.partition(NAME)
    assert all(a.ask(AskToEnter(f"KA{gate}", gate, None), Decision).fence for gate in before)
    stage.pass_ms(20_000)
    assert (serves(observer), owners(a), owners(b)) == (set(), before, before)
    assert status(observer).warning_codes == ("isolated",)
    assert status(observer).failover.state == "unknown"
    assert status(a).warning_codes == ("member_missing",)


def test_only_observers_admit_no_car_but_record_one(stage: Stage) -> None:
    (a,) = stage.found("a")
    observer = add_observer(stage)
    leave(a)
    handle = ask_in(observer, "KA1")
    stage.pass_ms(6_000)
    assert decision(observer, handle).reason == "no_owner"
    assert "gates_unowned" in status(observer).warning_codes
    observer.track("KA2")
    assert observer.ask(ReadLot(), Lot).inside == 1


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_an_observer_that_starts_first_founds_no_car_park(stage: Stage, admission: str) -> None:
    observer = stage.box(NAME, 1, is_observer=True, admission=admission).start()
    stage.pass_ms(12_000)
    assert observer.node.lot is None
    a = stage.box("a", 2, spaces=400, admission=admission).start(knows=[NAME])
    stage.pass_ms(6_000)
    assert observer.ask(ReadLot(), Lot).spaces == 400
    assert (serves(a), serves(observer)) == ({1, 2, 3, 4}, set())


def test_a_restart_with_the_flag_drains_a_node_and_one_without_it_returns_its_gates(
    stage: Stage,
) -> None:
    a, b = stage.found("a", "b")
    cars = 0
    for is_observer, gates in ((True, 0), (False, 2)):
        leave(b)
        b.settings = replace(b.settings, is_observer=is_observer)
        b.start(knows=["a"])
        for _ in range(16):
            cars += 1
            handle = ask_in(a, f"KA{cars}", cars % 4 + 1)
            stage.pass_ms(500)
            assert decision(a, handle).fence
        assert (len(serves(b)), is_balanced(a), is_balanced(b)) == (gates, True, True)
    assert b.ask(ReadLot(), Lot).inside == cars


@pytest.mark.parametrize("command", [AskToEnter("KA1", 1, ID), PulseGate(1, ID)])
def test_a_request_at_the_observer_gets_one_pulse_from_the_site(command) -> None:
    relay, (a, _) = lane("a", "b")
    observer = add_observer(relay.stage)
    orders = orders_of(observer)
    relay.reset()
    handle = observer.submit(command)
    relay.stage.pass_ms(5_000)
    assert (relay.commands, orders) == ([Command("a", 0)], [])
    assert not isinstance(observer.answer(handle), Failure | None)
    check = observer.submit(parse_command("device_check", {"gate": 1}))
    relay.stage.pass_ms(1_500)
    assert [(it.node, it.state) for it in observer.answer(check).items] == [
        ("a", "ok"),
        ("b", "ok"),
    ]
    assert status(a).warning_codes == status(observer).warning_codes == ()


def test_the_observer_has_no_turn_at_the_relay_or_the_broker() -> None:
    relay, (a, b) = lane("a", "b")
    add_observer(relay.stage)
    args = {"plate": "KA1", "gate": 1, "camera": "north", "is_broadcast": True}
    copy = b.submit(parse_command("track", args, b.now.mono_ms))
    assert wait_until(b.stage, lambda: b.answer(copy) is not None) == TURN_MS
    relay.stalled["a"] = []
    relay.reset()
    a.submit(AskToEnter("MXY987", 1, ID))
    relay.stage.pass_ms(2_000)
    assert relay.commands == [Command("b", TURN_MS)]


def test_an_observer_does_not_read_a_sign(stage: Stage) -> None:
    (a,) = stage.found("a")
    on_site, orders = orders_of(a), orders_of(add_observer(stage))
    apply(a, 'signs.street = { kind = "modbus", host = "sign", register = 0 }')
    stage.pass_ms(3_000)
    assert (bool(on_site), orders) == (True, [])


def test_no_pulse_waits_for_the_copy_at_an_observer() -> None:
    relay, (a,) = lane("a")
    add_observer(relay.stage)
    relay.reset()
    relay.stage.holds = (PullReply,)
    a.submit(LetIn("KA1", 1, ID))
    assert relay.commands == [Command("a", 0)]


@pytest.mark.parametrize(("names", "recorder"), [("ab", "b"), ("a", NAME)])
def test_the_observer_is_the_last_to_record_for_a_failing_disk(stage: Stage, names, recorder):
    a, *_ = stage.found(*names)
    add_observer(stage)
    a.track("KA1")
    a.disk.fail("disk full")
    assert a.ask(RecordExit("KA1", 2, ID), Exit).dot[0] == stage.boxes[recorder].replica


def test_the_last_node_of_the_site_keeps_its_share_when_it_stops(stage: Stage) -> None:
    (a,) = stage.found("a")
    a.ask(SetRule("apart", "share", None), Change)
    add_observer(stage)
    leave(a)
    stage.partition(NAME)
    a.start(knows=[NAME])
    stage.pass_ms(8_000)
    handles = [ask_in(a, f"KA{number}") for number in range(100)]
    stage.pass_ms(4_000)
    assert sum(bool(decision(a, it).fence) for it in handles) == 50  # The rest is the observer's.


def test_only_the_site_records_a_fault(stage: Stage) -> None:
    (a,) = stage.found("a")
    observer = add_observer(stage)
    on_site, far_away = (it.node._parking.equipment.faults for it in (a, observer))
    on_site.open("silent north", "silent")
    far_away.open("silent south", "silent")
    stage.pass_ms(2_000)
    assert (far_away.get("silent north"), on_site.get("silent south")) == ("silent", "")


def test_an_observer_stands_in_for_no_machine(stage: Stage) -> None:
    (a,) = stage.found("a")
    observer = add_observer(stage)
    for box in (a, observer):
        box.observe(MachineChecked((box.address.host,), True, False, False, None))
    stage.pass_ms(2_000)
    assert {status(it).failover.text for it in (a, observer)} == {"only one machine runs"}


@pytest.mark.slow
def test_the_site_sends_the_notifications_also_those_about_the_observer() -> None:
    site = Site()
    (a,), observer = site.boxes, add_observer(site.stage, pause_stop_ms=60_000)
    orders = orders_of(observer)
    assert site.within(60) == []
    site.boot(a)  # The observer has now known the recipient longest.
    assert site.within(180) == ["started again after a power cut"]
    warn(observer, FULL_DISK)
    assert len(site.within(120)) == 1
    warn(observer, FULL_DISK, is_on=False)
    assert len(site.within(180)) == 1
    assert isinstance(do(observer, "notify_test", name="phone"), Failure)
    site.stage.partition(NAME)
    warn(observer, FULL_DISK)
    assert site.within(120) == [f"{NAME} is down or cut off"]
    assert orders == []


@pytest.mark.slow
def test_the_checks_of_the_shared_address_and_the_cameras_skip_an_observer() -> None:
    park = CarPark()
    observer = add_observer(park.stage)
    observer.observe(MachineChecked((observer.address.host,), True, False, False, None))
    park.wait(30)
    for box in (*park.running, observer):
        shown = status(box)
        assert (shown.failover.state, shown.warning_codes) == ("yes", ())
        assert dict(shown.address_roles) == {A: "holder", B: "standby"}
    park.stage.partition(NAME)
    park.wait(50)
    assert status(observer).warning_codes == ("isolated",)
    assert status(park.boxes[A]).failover.state == "yes"
