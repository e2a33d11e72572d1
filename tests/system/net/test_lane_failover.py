"""One reading reaches two nodes, and something fails: which commands does the relay get (P12)?

The tests assert only the times that P12 states. `tools.bench` measures the others.
"""

import signal
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.harness import frozen
from tests.support.polling import until
from tests.system.net.lab import NetLab, last, whole
from tests.system.net.lanes import IN, OUT, PROMISED_S, Lanes, Reading

PLATE = "KAPI314"
SILENCE_S = 1.5
"""Three turns: a node that still wanted to pulse would do so within this time."""

TRAPPED = """
import os, pathlib, signal, socket, sys
from parkingd.devices.barriers.connection import Connection
from parkingd.cli.parkingd import main

def trapped(method, place):
    def call(self, data, *rest):
        trap = pathlib.Path.home() / place
        if bytes(data).startswith(b"GET /rpc/Switch.Set") and trap.exists():
            name = trap.read_text()
            trap.unlink()
            signal.raise_signal(signal.Signals[name])
        return method(self, data, *rest)
    return call

Connection.send = trapped(Connection.send, "before-pulse")
socket.socket.sendall = trapped(socket.socket.sendall, "before-write")
sys.exit(main())
"""
"""The daemon, which sends itself a signal at a place if its home has a file of that name."""


class Scene:
    """Two nodes, and one car at the entry."""

    def __init__(self, lanes: Lanes) -> None:
        self.lanes, self.lab = lanes, lanes.lab
        self.owner = self.lab.nodes[lanes.owner(IN)]
        (self.spare,) = self.lab.others(self.owner.name)

    def trap(self, place: str, number: signal.Signals) -> None:
        (self.lab.home_of(self.owner.name) / place).write_text(number.name)

    def strike_after_pulse(self, number: signal.Signals) -> None:
        def strike() -> None:
            self.lanes.on_command = lambda: None
            self.owner.process.send_signal(number)
            until(lambda: self._owner_state() in "TZ", "the owner has stopped")

        self.lanes.on_command = strike

    def _owner_state(self) -> str:
        return Path(f"/proc/{self.owner.process.pid}/stat").read_text().rpartition(")")[2][1]

    def arrive(self) -> Reading:
        return self.lanes.post(IN, PLATE)

    def barrier(self, car: Reading) -> str:
        """Wait for the response of the spare node, and return what it says of the barrier."""
        response = car.posts[self.spare.name].result()
        assert response is not None
        assert response["decision"] == "admitted", response
        return str(response["barrier"])

    def resume_at(self, car: Reading, after_s: float) -> None:
        assert self._owner_state() == "T"
        last_until(car, after_s)
        self.owner.process.send_signal(signal.SIGCONT)

    def cut_off_relay(self, *names: str) -> None:
        self.lab.network.cut([self.lanes.relays[IN]], [self.lab.machines[it] for it in names])

    def senders(self, car: Reading, *, late: int = 0) -> list[str]:
        """Who has sent the commands, once no more can come. Asserts that so many were ``late``, and
        that every running node counts one car."""
        running = [it for it in self.lab.all() if it.is_running]
        for daemon in running:
            daemon.wait_for("ready", "inside=1")
        if len(running) > 1:
            whole(running)
        last_until(car, PROMISED_S)
        last(SILENCE_S)
        assert [it.plates() for it in running] == [[PLATE]] * len(running)
        assert self.lanes.logs[OUT] == []
        pulses = self.lanes.pulses(car)
        assert sum(after_s > PROMISED_S for _, after_s in pulses) == late, pulses
        return ["owner" if name == self.owner.name else "spare" for name, _ in pulses]


def last_until(car: Reading, after_s: float) -> None:
    last(max(0.0, car.time_s + after_s - time.time()))


@pytest.fixture
def scene(lab: NetLab) -> Iterator[Scene]:
    with closing(Lanes(lab, ("gary", "diane"), (sys.executable, "-c", TRAPPED))) as lanes:
        yield Scene(lanes)


def test_without_a_fault_the_owner_sends_one_command(scene: Scene) -> None:
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    assert scene.senders(car) == ["owner"]


def test_the_spare_opens_when_the_owner_is_killed_before_it_decides(scene: Scene) -> None:
    scene.owner.end()
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    assert {name for name, _ in scene.lanes.pulses(car)} == {scene.spare.name}
    assert scene.spare.plates() == [PLATE]


def test_the_spare_opens_when_the_owner_is_killed_between_decision_and_pulse(scene: Scene) -> None:
    scene.trap("before-pulse", signal.SIGKILL)
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    assert scene.owner.wait() == -signal.SIGKILL
    assert scene.senders(car) == ["spare"]


def test_the_spare_repeats_the_command_when_the_owner_is_killed_after_it(scene: Scene) -> None:
    scene.strike_after_pulse(signal.SIGKILL)
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    assert scene.senders(car) == ["owner", "spare"]


def test_an_owner_that_freezes_before_the_pulse_does_not_pulse_later(scene: Scene) -> None:
    scene.trap("before-pulse", signal.SIGSTOP)
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    scene.resume_at(car, 4)
    assert scene.senders(car) == ["spare"]


def test_an_owner_that_freezes_after_the_pulse_does_not_pulse_again(scene: Scene) -> None:
    scene.strike_after_pulse(signal.SIGSTOP)
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    scene.resume_at(car, 4)
    assert scene.senders(car) == ["owner", "spare"]


def test_the_spare_opens_when_only_the_owner_cannot_reach_the_relay(scene: Scene) -> None:
    scene.cut_off_relay(scene.owner.name)
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    assert scene.senders(car) == ["spare"]


def test_in_a_partition_each_side_pulses_and_the_car_counts_once(scene: Scene) -> None:
    scene.lab.cut([scene.owner.name], [scene.spare.name])
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    scene.lab.network.heal()
    assert sorted(scene.senders(car)) == ["owner", "spare"]


def test_a_relay_that_is_away_for_two_seconds_gets_its_pulse(scene: Scene) -> None:
    scene.cut_off_relay(*scene.lab.nodes)
    car = scene.arrive()
    last_until(car, 2)
    scene.lab.network.heal()
    assert scene.barrier(car) == "opened"
    assert scene.senders(car)


def test_a_relay_that_is_away_for_seven_seconds_gets_none(scene: Scene) -> None:
    scene.cut_off_relay(*scene.lab.nodes)
    car = scene.arrive()
    assert scene.barrier(car) in ("failed", "pending")  # The request times out 50 ms later.
    last_until(car, 7)
    scene.lab.network.heal()
    assert scene.senders(car) == []
    until(lambda: "barrier_failed" in scene.spare.ctl("log").out)


def test_only_a_freeze_between_the_look_at_the_clock_and_the_write_makes_a_pulse_late(
    scene: Scene,
) -> None:
    scene.trap("before-write", signal.SIGSTOP)
    car = scene.arrive()
    assert scene.barrier(car) == "opened"
    scene.resume_at(car, 8)
    assert scene.senders(car, late=1) == ["spare", "owner"]


def test_a_reading_that_waits_for_a_frozen_node_opens_nothing(scene: Scene) -> None:
    with frozen(scene.owner):
        car = scene.arrive()
        assert scene.barrier(car) == "opened"
        last_until(car, 8)
    assert scene.senders(car) == ["spare"]
