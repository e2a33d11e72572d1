"""The records that a repair has displaced, and that a node records again."""

from __future__ import annotations

import pytest

from parkingd.core.events.kinds import MATCHED_EXACT, Enter
from parkingd.core.events.records import (
    NO_EXTRA,
    Record,
    Stay,
    StayExtra,
    Tombstone,
    dot_of,
    stay_cause,
)
from parkingd.core.time.hybrid import DAY
from parkingd.protocol.replication.rerecording import displaced, record_again
from tests.support.scripted import Box, Stage

REQUEST = b"r" * 16
OTHER_REPLICA = 9


@pytest.fixture
def box(stage: Stage) -> Box:
    return stage.found("a", gates=1)[0]


def parked(box: Box, plate: str, request: bytes | None = None) -> Stay:
    """Record an entry, let a second pass, and return its stay. Without a request id, the stay's
    dot is its cause, which `Box.track` would replace."""
    box.node._shared.replica.mint(Enter(plate, 1, request, ()), box.now.wall_ms)
    box.stage.pass_ms(1_000)
    (stay,) = box.node.state.stays.visible(plate)
    return stay


def recover(box: Box, *records: Record) -> None:
    record_again(box.node._shared, records, (), "b", box.now)
    box.tick()


def inside(box: Box) -> set[str]:
    return {plate for plate in ("KA1", "KB1") if box.shown(plate)}


@pytest.mark.parametrize(
    ("extra", "cause_in_0_7_0"),
    [
        (NO_EXTRA, "4c8130509adfd7dffb97a05345eafdba"),
        (StayExtra("ka 1", 5, 4, ("", "staff")), "9a1ed1331530182e0bc2c48d53247da7"),
    ],
)
def test_a_displaced_stay_gets_the_same_request_id_as_in_earlier_releases(extra, cause_in_0_7_0):
    own = Stay(4, 7, 99, "KA1", 1, REQUEST, extra)
    sent = {dot_of(own): own._replace(plate="KB1")}
    kept = displaced([own], sent, is_outvoted=False)
    assert kept == [own._replace(cause=bytes.fromhex(cause_in_0_7_0))]


def test_the_copy_of_a_stay_without_a_request_id_names_the_original_as_its_cause(box: Box) -> None:
    original = Stay(1, OTHER_REPLICA, box.node.state.clock.last, "KA1", 1, None)
    recover(box, original)
    (copy,) = box.node.state.stays.visible("KA1")
    assert copy.cause == stay_cause(original)


@pytest.mark.parametrize(("later", "cars"), [(0, {"KA1"}), (1, {"KA1", "KB1"})])
def test_a_stay_with_the_dot_of_another_plate_is_another_car_only_if_its_time_differs(
    box: Box, later: int, cars: set[str]
) -> None:
    own = parked(box, "KA1")
    recover(box, own._replace(plate="KB1", time=own.time + later))
    assert inside(box) == cars


@pytest.mark.parametrize(("extra", "cars"), [(NO_EXTRA, {"KA1"}), (StayExtra(since=5), {"KB1"})])
def test_another_plate_for_a_known_request_is_taken_only_from_a_correction(
    box: Box, extra: StayExtra, cars: set[str]
) -> None:
    own = parked(box, "KA1", REQUEST)
    recover(box, Stay(1, OTHER_REPLICA, own.time + 1, "KB1", 1, REQUEST, extra))
    assert inside(box) == cars


def test_a_car_that_has_left_does_not_return_with_a_copy_that_a_fast_clock_has_dated(
    box: Box,
) -> None:
    own = parked(box, "KA1")
    box.exit("KA1")
    box.stage.pass_ms(1_000)
    recover(box, own._replace(time=own.time + DAY))
    assert inside(box) == set()


@pytest.mark.parametrize(("plate", "cars"), [("KA1", set()), ("KB1", {"KA1"})])
def test_an_exit_that_names_a_dot_ends_that_stay_only_if_it_has_the_same_plate(
    box: Box, plate: str, cars: set[str]
) -> None:
    own = parked(box, "KA1")
    causes = (stay_cause(own),)
    recover(
        box, Tombstone(1, OTHER_REPLICA, own.time - 1, plate, 1, None, causes, MATCHED_EXACT, 5)
    )
    assert inside(box) == cars
