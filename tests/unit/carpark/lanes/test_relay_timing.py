"""When nodes contact a relay that has TLS, or that has refused their login."""

import pytest

from parkingd.carpark.api.commands import CheckDevice, SetMode
from parkingd.carpark.lanes.relays import CHECK_MS
from parkingd.core.lot.devices import STILL_SEALED
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.facts import BarrierAnswered
from tests.support.watching import status
from tests.unit.carpark.device_status.settings import apply
from tests.unit.carpark.lanes.relay import CAR, OTHER_ID, barrier_of, lane


def change(box, keys):
    barrier = f'{{ kind = "shelly", host = "relay", input = "open-only", {keys} }}'
    apply(box, f'gates.1 = {{ direction = "both", barrier = {barrier} }}')
    box.stage.pass_ms(2_000)


def refusing(box, detail=""):
    orders = []

    def refuse(_, order):
        orders.append(order)
        box.observe(BarrierAnswered(order.number, BarrierFault.UNAUTHORIZED, detail))

    box.on_order = refuse
    return orders


def test_a_refused_login_is_repeated_once_for_each_cause_and_by_no_timer():
    _, (a,) = lane("a")
    orders = refusing(a)
    causes = (
        lambda: change(a, 'user = "wrong"'),
        lambda: a.submit(CAR),
        lambda: a.submit(CheckDevice(1)),
        lambda: a.submit(SetMode(1, "open", OTHER_ID)),
    )
    for count, cause in enumerate(causes, 1):
        cause()
        a.stage.pass_ms(CHECK_MS + 5_000)
        assert len(orders) == count
    assert "barrier_failed" in status(a).warning_codes


def test_a_corrected_login_serves_the_waiting_car_and_is_read_periodically():
    relay, (a,) = lane("a")
    relay.fail(BarrierFault.UNAUTHORIZED)
    handle = a.submit(CAR)
    a.stage.pass_ms(100)
    relay.faults, relay.checks = {}, []
    change(a, 'user = "right"')
    assert barrier_of(a, handle) == "opened"
    a.stage.pass_ms(CHECK_MS + 1_000)
    assert relay.checks == ["a", "a"]


def test_one_car_ends_the_refusal_of_a_login_at_every_node():
    relay, (a, b) = lane("a", "b")
    relay.fail(BarrierFault.UNAUTHORIZED)
    a.submit(CheckDevice(1))
    a.stage.pass_ms(2_000)
    relay.faults, relay.checks = {}, []
    a.submit(CAR)
    a.stage.pass_ms(2_000)
    assert relay.checks == ["b"]
    assert "barrier_failed" not in status(b).warning_codes


def test_a_password_that_has_not_arrived_is_no_refusal():
    _, (a,) = lane("a")
    orders = refusing(a, STILL_SEALED)
    a.stage.pass_ms(2 * CHECK_MS + 2_000)
    assert len(orders) == 2


def test_the_late_refusal_of_an_old_login_does_not_stop_the_new_one():
    relay, (a,) = lane("a")
    orders = []
    a.on_order = lambda _, order: orders.append(order)
    change(a, 'user = "wrong"')
    a.on_order, relay.checks = relay.execute, []
    change(a, 'user = "right"')
    a.observe(BarrierAnswered(orders[0].number, BarrierFault.UNAUTHORIZED))
    a.stage.pass_ms(2_000)
    assert relay.checks == ["a"]


@pytest.mark.parametrize(("failing", "node"), [("", "a"), ("a", "b"), ("ab", "c")])
def test_a_handshake_of_a_second_gives_one_pulse_in_time(failing, node):
    relay, (a, _, _) = lane("a", "b", "c")
    change(a, "tls = true")
    relay.faults = dict.fromkeys(failing, BarrierFault.UNREACHABLE)
    relay.stalled = {name: [] for name in "abc" if name not in failing}
    read_ms, handle = a.stage.mono_ms, a.submit(CAR)
    a.stage.pass_ms(len(failing) * 1_500 + 1_200)
    (order,) = relay.stalled.pop(node)
    assert order.not_after_ms <= read_ms + 5_000
    relay.execute(a.stage.boxes[node], order)
    a.stage.pass_ms(4_000)
    assert (barrier_of(a, handle), len(relay.commands)) == ("opened", 1)
    assert not any(relay.stalled.values())


def test_the_periodic_handshakes_of_two_nodes_do_not_meet():
    relay, (a, _) = lane("a", "b")
    change(a, "tls = true")
    seconds = []
    for _ in range(35):
        relay.checks = []
        a.stage.pass_ms(1_000)
        seconds.append(relay.checks)
    assert list(filter(None, seconds)) == [["a"], ["b"]]
