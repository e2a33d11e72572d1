"""One node writes the signs, another takes over, and a lamp is lit only by its timer."""

import pytest

from parkingd.carpark.api.commands import SetMode, SetSpaces
from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.device_status.signs import LAST_LIT_MS, LIT_MS, READ_MS, RENEW_MS
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import CheckSign, SignOrder
from parkingd.protocol.api.facts import EndpointChecked
from tests.support.scripted import Box, Stage
from tests.support.spare_machines import connect, spare
from tests.support.timetables import BERLIN, MONDAY, do, leap, set_hours
from tests.unit.carpark.device_status.settings import apply

FILE = """
signs.street = { kind = "modbus", host = "sign", register = 0 }
signs.lamp = { kind = "shelly", host = "lamp" }
"""


def value_of(order: SignOrder) -> int | None:
    """What the order writes; None for a read."""
    if isinstance(order, CheckSign):
        return None
    return order.length_ms if order.name == "lamp" else order.number


class Street:
    """Three nodes with two spaces, and the orders that their signs get."""

    def __init__(self) -> None:
        self.stage = Stage()
        self.boxes = self.stage.found("a", "b", "c", spaces=2)
        self.orders: list[tuple[str, str, int | None]] = []
        for box in self.boxes:
            box.on_order = lambda box, order: self.orders.append(
                (box.name, order.name, value_of(order))
            )
        self.stage.pass_ms(10_000)
        apply(self.boxes[0], FILE)

    def writes(self, sign: str, during_ms: int) -> list[tuple[str, int]]:
        """Let time pass, and return the nodes and values of the writes to this sign."""
        self.orders.clear()
        self.stage.pass_ms(during_ms)
        return [(it[0], it[2]) for it in self.orders if it[1] == sign and it[2] is not None]

    def writer(self) -> Box:
        """The owner of gate 1."""
        owner = self.boxes[0].node.state.metadata.claim(1).owner
        return next(box for box in self.boxes if box.name == owner)


@pytest.mark.slow
def test_one_node_writes_each_change_and_renews_it_while_the_others_only_read() -> None:
    street = Street()
    writer = street.writer().name
    assert street.writes("street", RENEW_MS + 3_000) == [(writer, 2)] * 2
    assert {it[0] for it in street.orders if it[1:3] == ("lamp", None)} == {"a", "b", "c"}
    street.boxes[2].track("A1")
    assert street.writes("street", 1_500) == [(writer, 1)]
    assert street.writes("lamp", READ_MS) == []


@pytest.mark.slow
def test_no_sign_is_written_until_a_merge_has_settled() -> None:
    street = Street()
    street.boxes[0].ask(SetSpaces(20, None), Change)
    spare(street.stage, "spare", 9, SetSpaces(3, None))
    connect(street.stage)
    street.stage.pass_ms(100)
    assert street.writes("street", 1_500) == []
    assert {value for _, value in street.writes("street", 6_000)} == {17}


@pytest.mark.slow
def test_the_lamp_is_renewed_while_there_is_no_space_and_then_runs_out() -> None:
    street = Street()
    writer = street.writer()
    for plate in ("A1", "B22", "C333"):
        writer.track(plate)
    assert street.writes("lamp", RENEW_MS + 3_000) == [(writer.name, LIT_MS)] * 2
    assert {it[2] for it in street.orders if it[1] == "street"} == {0, None}
    writer.exit("A1")
    writer.exit("B22")
    assert street.writes("lamp", READ_MS) == [(writer.name, LAST_LIT_MS)]


def test_another_node_renews_the_lamp_before_it_goes_dark() -> None:
    street = Street()
    writer = street.writer()
    writer.track("A1")
    writer.track("B22")
    assert street.writes("lamp", 2_000) == [(writer.name, LIT_MS)]
    writer.kill()
    ((successor, value),) = set(street.writes("lamp", LIT_MS - RENEW_MS - 1_500))
    assert (successor != writer.name, value) == (True, LIT_MS)


@pytest.mark.slow
def test_one_spare_node_writes_a_sign_while_the_writer_cannot() -> None:
    street = Street()
    writer = street.writer()
    first, second = (box for box in street.boxes if box is not writer)

    def writers(*failing: Box) -> set[str]:
        for box in street.boxes:
            fault = BarrierFault.UNREACHABLE if box in failing else None
            box.observe(EndpointChecked("signs.street", fault))
        street.stage.pass_ms(2_000)
        return {node for node, _ in street.writes("street", RENEW_MS + 1_000)}

    assert writers(writer) == {writer.name, first.name}
    assert writers(writer, first) == {writer.name, second.name}
    assert writers() == {writer.name}


def test_a_lamp_that_refuses_the_login_is_tried_again_only_for_a_car() -> None:
    (a,) = Stage().found("a", spaces=1)
    values = []

    def refuse(box, order):
        if order.name == "lamp":
            values.append(value_of(order))
            box.observe(EndpointChecked("signs.lamp", BarrierFault.UNAUTHORIZED))

    a.on_order = refuse
    apply(a, FILE)
    a.stage.pass_ms(READ_MS + 5_000)
    a.track("A1")
    a.stage.pass_ms(READ_MS + 5_000)
    assert values == [None, LIT_MS]


def test_a_sign_shows_no_space_while_every_entrance_is_closed() -> None:
    street = Street()
    box, exits = street.boxes[0], 'gates.3.direction = "out"\n'
    apply(box, FILE + exits + 'cameras.west = { plate = "p", gate = 4, direction = "out" }')
    for gate, mode, shown in ((1, "closed", 2), (2, "closed", 0), (1, "open", 2)):
        box.submit(SetMode(gate, mode, None))
        assert street.writes("street", 3_000)[-1][1] == shown


@pytest.mark.slow
def test_a_sign_shows_no_space_in_the_closed_hours():
    street = Street()
    box = street.boxes[0]
    for gate in (1, 2, 3, 4):
        set_hours(box, "closed", "22-6", gate)
    leap(box, MONDAY + "21:59:43")
    assert {free for _, free in street.writes("street", 11_000)} == {2}
    assert street.writes("street", 3_000)[-1][1] == 0


@pytest.mark.slow
def test_a_sign_shows_no_space_while_the_hours_or_a_holiday_keep_visitors_out():
    street = Street()
    box = street.boxes[0]

    def shown_after(verb, **args):
        assert do(box, verb, **args)["kind"] == "Change"
        return street.writes("street", RENEW_MS + 1_000)[-1][1]

    leap(box, MONDAY + "12:00")
    assert shown_after("set_admit", admit="known") == 2  # The sign is for the known plates.
    assert shown_after("set_timetable", gate=1, mode="open", hours="7-9", zone=BERLIN) == 2
    assert not do(box, "lot")["closed_to_visitors"]
    assert shown_after("set_admit", admit="all", hours="13-19", zone=BERLIN) == 0
    assert shown_after("set_admit", admit="all", hours="7-19", zone=BERLIN) == 2
    assert shown_after("set_holidays", holidays=MONDAY[:10]) == 0
    assert shown_after("set_mode", gate=2, mode="open", for_s=3_600) == 2
