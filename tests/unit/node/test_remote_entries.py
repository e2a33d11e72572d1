"""What a node does when it receives the entries of another node."""

import pytest

from parkingd.carpark.api.commands import ReadLot, SetRule
from parkingd.carpark.api.denials import WARNING_MISREAD_EXIT
from parkingd.carpark.api.outcomes import Change, Lot
from parkingd.protocol.replica.replica import FAST_PATH_EVENTS_MIN
from parkingd.protocol.wire.messages import Delta, Pull, PullReply, Run
from tests.support.counted_lot import UNREAD, unlike_plates
from tests.support.scripted import Stage
from tests.support.watching import ask_in, decision, serves


@pytest.mark.slow
def test_a_member_that_presumes_a_misread_exit_reserves_a_space_on_every_node(stage: Stage) -> None:
    """The silent member may have recorded the true exit, and given the space to another car."""
    a, b, _ = stage.found("a", "b", "c", spaces=30, gates=3)
    a.ask(SetRule("apart", "share", None), Change)
    a.track("KAPI314", gate=min(serves(a)))
    stage.pass_ms(1_000)
    a.exit(UNREAD)
    stage.partition("c")
    stage.pass_ms(4_000)
    ((_, before),) = a.ask(ReadLot(), Lot).kept
    stage.holds = (Pull, PullReply)  # An exchange would report the reservation too.
    handle = ask_in(b, "KAPI314", min(serves(b)), b"2" * 16)
    stage.pass_ms(500)
    assert WARNING_MISREAD_EXIT in decision(b, handle).warnings
    assert a.ask(ReadLot(), Lot).kept == b.ask(ReadLot(), Lot).kept == (("c", before + 1),)


def test_a_car_that_two_nodes_have_just_read_is_found_in_a_batch_of_entries(stage: Stage) -> None:
    a, b = stage.found("a", "b", gates=1)
    stage.holds = (Delta,)
    plates = unlike_plates(FAST_PATH_EVENTS_MIN)
    dots = [a.track(plate) for plate in plates]
    stage.pass_ms(10)
    b.track(plates[0])
    run = Run(*dots[0], tuple(stage.packed(*dot) for dot in dots))
    b.receive(a.sender(None), Delta((run,)))
    assert b.shown(plates[0]) == {dots[0]}
