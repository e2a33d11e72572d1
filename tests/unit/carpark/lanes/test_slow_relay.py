"""A relay that switches at once and responds late: every car passes, with few commands."""

from itertools import pairwise

import pytest

from parkingd.carpark.api.commands import AskToEnter, SetMode
from parkingd.carpark.lanes.pulses import HOLD_MS
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import Pulse
from parkingd.protocol.api.facts import BarrierAnswered, LocalBarriers
from tests.support.watching import status
from tests.unit.carpark.lanes.relay import CAR, OTHER_ID, Command, Relay, barrier_of, lane

pytestmark = pytest.mark.slow


class SlowRelay(Relay):
    def __init__(self, stage, response_ms):
        super().__init__(stage)
        self.response_ms = response_ms
        self._responses = []

    def execute(self, box, order):
        if isinstance(order, Pulse):
            self.write(box, order)
        self._responses.append((self.stage.mono_ms + self.response_ms, box, order.number))

    def pass_ms(self, duration_ms):
        for _ in range(duration_ms // 100):
            self.stage.pass_ms(100)
            for response in [it for it in self._responses if it[0] <= self.stage.mono_ms]:
                self._responses.remove(response)
                _, box, number = response
                box.observe(BarrierAnswered(number))


def slow_lane(names, response_ms):
    relay, boxes = lane(*names)
    return SlowRelay(relay.stage, response_ms), boxes[0]


@pytest.mark.parametrize("response_ms", [2_000, 4_000])
@pytest.mark.parametrize(("names", "senders"), [("a", "aa"), ("ab", "ab"), ("abc", "abc")])
def test_a_slow_relay_gets_few_commands_and_no_warning(names, senders, response_ms):
    relay, a = slow_lane(names, response_ms)
    handle = a.submit(CAR)
    for _ in range(35):
        relay.pass_ms(1_000)
        assert status(a).warning_codes == ()
    assert barrier_of(a, handle) == "opened"
    assert "".join(it.node for it in relay.commands) == senders


def test_the_next_car_does_not_wait_for_the_response_to_the_last_one():
    relay, a = slow_lane("ab", 4_000)
    a.submit(CAR)
    relay.pass_ms(2_000)
    relay.reset()
    a.submit(AskToEnter("NEXT77", 1, OTHER_ID))
    relay.pass_ms(6_000)
    assert relay.commands == [Command("a", 0), Command("b", 500)]


def test_further_readings_of_the_waiting_car_send_no_further_command():
    relay, a = slow_lane("ab", 4_000)
    for number in range(4):
        a.submit(AskToEnter(CAR.plate, 1, bytes([number]) * 16))
        relay.pass_ms(1_000)
    relay.pass_ms(5_000)
    assert len(relay.commands) == 2


def test_the_only_node_that_reaches_the_relay_repeats_a_command_that_was_swallowed():
    relay, (a, _) = lane("a", "b")
    relay.faults["b"] = BarrierFault.UNREACHABLE
    relay.stage.pass_ms(32_000)
    relay.reset()
    relay.stalled["a"] = []
    handle = a.submit(CAR)
    relay.stalled.clear()
    relay.stage.pass_ms(7_000)
    assert (barrier_of(a, handle), relay.commands) == ("opened", [Command("a", 1_500)])


def test_a_local_program_is_not_run_again_while_it_runs():
    relay, a = slow_lane("a", 1_900)
    a.observe(LocalBarriers(frozenset({1})))
    a.submit(CAR)
    relay.pass_ms(6_000)
    assert len(relay.commands) == 1


def test_a_slow_relay_stays_closed_while_its_gate_is_held_open():
    relay, a = slow_lane("ab", 4_000)
    a.submit(SetMode(1, "open", OTHER_ID))
    relay.pass_ms(30_000)
    times_ms = [0, *(it.after_ms for it in relay.commands), 30_000]
    assert max(later - earlier for earlier, later in pairwise(times_ms)) < HOLD_MS
    assert len(relay.commands) <= 16


def test_a_confirmation_after_the_timeout_shows_that_no_driver_has_waited():
    relay, a = slow_lane("ab", 4_900)
    for number in range(4):
        handle = a.submit(AskToEnter(f"CAR{number}{number}{number}", 1, bytes([number]) * 16))
        relay.pass_ms(15_000)
        assert barrier_of(a, handle) == "failed"
    assert status(a).warning_codes == ()


def test_a_relay_that_never_responds_is_critical_but_is_not_said_to_stop_every_car():
    relay, a = slow_lane("ab", 10**9)
    a.submit(CAR)
    relay.pass_ms(9_000)
    verdict = status(a).verdict
    assert verdict.state == "critical"
    assert verdict.text.startswith("cars may be waiting at gate 1: its relay does not confirm")


@pytest.mark.parametrize(("lost", "is_down"), [(2, False), (3, True)])
def test_a_relay_is_unreachable_only_after_three_lost_attempts_in_a_row(lost, is_down):
    relay, (a,) = lane("a")
    relay.fail()
    relay.checks = []
    for _ in range(36):
        if len(relay.checks) < lost:
            relay.stage.pass_ms(1_000)
    assert len(relay.checks) == lost
    assert ("lane_down" in status(a).warning_codes) == is_down
