"""An exit whose entry was on the other side of a partition is not unmatched after the merge."""

import os

import pytest

from parkingd.carpark.api.commands import ReadUnmatched, Remove
from parkingd.carpark.api.outcomes import Change
from parkingd.protocol.api.facts import DevicesConfigured
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.wire.messages import SnapshotRequest
from tests.support.counted_lot import CountedLot, unlike_plates
from tests.support.rows import ROW_DOT
from tests.support.scripted import Stage

pytestmark = pytest.mark.slow


def play(lot, story, plate="WEST1"):
    """Play words such as ``a:in``, a few seconds apart. Returns the dots of the exits."""
    exits = []
    for word in story.split():
        name, _, verb = word.rpartition(":")
        box, request = lot.a if name == "a" else lot.b, os.urandom(16)
        match verb:
            case "cut":
                lot.stage.partition("a")
            case "heal":
                lot.stage.heal()
            case "in":
                box.track(plate, request)
            case "remove":
                box.ask(Remove(plate, request=request, dot=None), Change)
            case _:  # Another gate each time, or the exit would be a second reading.
                exits.append(box.exit(plate, request, 2 + len(exits) * (verb == "out")))
        lot.stage.pass_ms(4_000)
    return exits


def listed(box):
    handle = box.submit(ReadUnmatched(None))
    box.stage.pass_ms(50)
    return [row[ROW_DOT] for page in box.replies[handle] for row in page.rows]


@pytest.mark.parametrize("count", ["listed", "likely"])
@pytest.mark.parametrize(
    ("story", "unmatched"),
    [
        ("cut a:in b:out heal", []),
        ("cut a:in b:out heal b:in", []),
        ("cut a:in b:out heal b:in a:out", []),
        ("cut a:in b:out a:in heal", []),
        ("cut a:in b:out a:in b:out heal", []),
        ("cut a:in b:out b:in b:out heal", []),
        ("cut a:in b:out a:remove heal", []),
        ("cut a:in a:out b:same-exit heal", []),
        ("cut a:in b:out heal a:out", [1]),
        ("cut a:in b:out b:out heal", [1]),
        ("cut a:in b:out a:out heal", [0]),
        ("cut b:out a:in heal", [0]),
        ("a:in a:remove b:out", [0]),
        ("a:in a:out b:out a:in a:out", [1]),
    ],
)
def test_only_an_exit_without_a_stay_is_listed_on_any_node(story, unmatched, count):
    lot = CountedLot(Stage())
    lot.do("set_count", count=count)
    exits = play(lot, story)
    lot.b.stop()
    lot.b.start(knows=["a"])
    joined = lot.stage.box("c", 99).start(knows=["a"])
    lot.stage.pass_ms(5_000)
    assert joined.has_sent(SnapshotRequest)
    for box in (lot.a, lot.b, joined):
        assert listed(box) == [exits[it] for it in unmatched], box.name


def crossed():
    """WEST2 is parked, and WEST1 has crossed a partition."""
    lot = CountedLot(Stage())
    lot.come("WEST2")
    (dot,) = play(lot, "cut a:in b:out heal")
    return lot, dot


def test_the_exit_cannot_be_settled_with_another_car():
    lot, dot = crossed()
    refusal = lot.a.ask(Remove("WEST2", request=None, dot=None, exit=dot), Failure)
    assert refusal.code == ErrorCode.EXIT_SETTLED
    assert lot.a.shown("WEST2")


@pytest.mark.parametrize("policy", ["soft", "strict"])
def test_the_exit_does_not_excuse_the_passback_of_a_similar_plate(policy):
    lot, _ = crossed()
    lot.do("set_policy", policy=policy)
    decision = lot.enter("WEST2", 3)
    assert decision.reason == "already_inside"
    assert "WEST1" not in decision.hint


def test_the_estimate_keeps_the_similar_car():
    lot, _ = crossed()
    lot.do("set_count", count="likely")
    assert lot.after(hours=1) == 1
    play(lot, "b:in a:out")
    assert lot.after(hours=1) == 1


def test_such_exits_are_no_sign_of_a_drifting_count():
    lot, plates = CountedLot(Stage()), unlike_plates(10)
    lot.b.observe(DevicesConfigured("camera", ("north",)))
    lot.come(*plates[:5])
    for plate in plates[5:]:
        play(lot, "cut a:in b:out", plate)
    play(lot, "heal")
    lot.after(days=2)
    assert "count_drifting" not in lot.warnings()
