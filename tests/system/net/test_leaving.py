"""Nodes that leave, gracefully or not, under load."""

import signal

import pytest

from tests.system.net.lab import (
    GATES,
    NetLab,
    gates_of,
    served_once,
    shared_out,
    taken_over,
    whole,
)
from tests.system.net.meanwhile import Cars, Watch

CARS = 60
"""The number of cars before, during and after each change."""


def test_a_leaving_node_hands_over_its_gates_and_no_car_finds_a_gate_unowned(
    trio: NetLab,
) -> None:
    shared_out(trio.all(), GATES)
    leaver, rest = trio.nodes["joe"], trio.others("joe")
    assert gates_of(leaver, "joe")
    with Watch(rest, "gates") as watched, Cars(rest, GATES, "LEAVE") as load:
        load.passed(CARS)
        leaver.read("leave")
        load.passed(CARS)
        taken_over(rest, "joe", GATES)
    assert leaver.wait() == 0
    assert watched.items("state") <= {"served", "moving"}
    assert load.refusals == []
    assert load.troubles == []
    states = {item["name"]: item["state"] for item in rest[0].read("members")["items"]}
    assert states["joe"] == "left"

    trio.boot("joe")
    trio.until_together()
    whole(trio.all())
    for daemon in trio.all():
        assert set(load.plates()) <= set(daemon.plates())


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGKILL])
def test_a_rolling_restart_under_load_loses_no_admitted_car(
    trio: NetLab, number: signal.Signals
) -> None:
    """No car is admitted twice either, because retries use the same request id."""
    shared_out(trio.all(), GATES)
    with Cars(trio.all(), GATES, number.name[3:]) as load:
        load.passed(CARS)
        for name in list(trio.nodes):
            status = trio.nodes[name].end(number)
            assert status == (0 if number is signal.SIGTERM else -number)
            load.passed(CARS)
            trio.boot(name)
            trio.until_together()
            served_once(trio.all(), GATES)
    reasons = {refusal["reason"] for refusal in load.refusals}
    if number is signal.SIGTERM:
        assert reasons <= {"draining", "not_ready"}
    else:
        assert reasons <= {"not_ready", "no_owner"}
    whole(trio.all())
    for daemon in trio.all():
        assert set(load.plates()) <= set(daemon.plates())
        assert daemon.read("lot")["conflicts"] == 0
    shared_out(trio.all(), GATES)
