"""A node whose disk keeps stalling does not get its gates back at once."""

import pytest

from parkingd.carpark.api.commands import AskToEnter
from parkingd.protocol.cluster.gates.disk_stalls import HOLD_OFF_MS, HOLD_OFF_MS_MAX, DiskStalls
from tests.support.scripted import Box, Stage
from tests.support.watching import status


def stall(owner: Box, other: Box, plate: str) -> None:
    """The owner's disk stalls for 4 s under a car, so that the other node takes its gate over."""
    (gate,) = status(owner).gates_owned
    owner.commits = False
    other.submit(AskToEnter(plate, gate, None))
    owner.stage.pass_ms(4_000)
    owner.commits = True
    owner.persist()
    owner.stage.pass_ms(500)
    assert status(owner).gates_owned == ()


@pytest.mark.slow
def test_a_gate_returns_soon_after_one_stall_and_late_after_the_second() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    stall(a, b, "KA1")
    stage.pass_ms(10_000)
    stall(a, b, "MB22")
    stage.pass_ms(HOLD_OFF_MS - 5_000)
    assert status(a).gates_owned == ()
    stage.pass_ms(10_000)
    assert len(status(a).gates_owned) == 1


@pytest.mark.slow
def test_a_node_that_is_held_off_takes_the_gates_of_a_dead_one() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    stall(a, b, "KA1")
    stage.pass_ms(10_000)
    stall(a, b, "MB22")
    b.kill()
    stage.pass_ms(5_000)
    assert status(a).gates_owned == (1, 2)


def hold_off_ms(stalls: DiskStalls, at_ms: int) -> int:
    """Report one stall that ends at this time, and return its hold-off in whole minutes."""
    for before_ms in (1_000, 500, 0):
        stalls.note("a", at_ms - before_ms)
    times_ms = range(0, 2 * HOLD_OFF_MS_MAX, HOLD_OFF_MS)
    return next(it for it in times_ms if not stalls.is_held_off("a", at_ms + it))


def test_the_hold_off_doubles_up_to_a_limit_and_is_forgotten() -> None:
    stalls = DiskStalls()
    minutes = [hold_off_ms(stalls, 10_000 * it) // 60_000 for it in range(9)]
    assert minutes == [0, 1, 2, 4, 8, 16, 32, 60, 60]
    assert hold_off_ms(stalls, 3 * HOLD_OFF_MS_MAX) == 0
