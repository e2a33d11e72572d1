"""The records that a repair has displaced, and that a node records again."""

import pytest

from parkingd.carpark.api.commands import ListPlate
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.kinds import ACCESS_ALLOWED, MATCHED_EXACT, MATCHED_NONE, Enter, Listing
from parkingd.core.events.records import (
    NO_EXTRA,
    Record,
    Stay,
    StayExtra,
    Tombstone,
    dot_of,
    stay_cause,
)
from parkingd.core.events.terms import Terms
from parkingd.core.time.hybrid import DAY
from parkingd.protocol.replication.rerecording import displaced, exits_first, record_again
from parkingd.protocol.wire.messages import Delta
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


STAY = Stay(4, 7, 99, "KA1", 1, REQUEST)
EXIT = Tombstone(4, 7, 99, "KA1", 1, None, (), MATCHED_NONE, None)


@pytest.mark.parametrize(
    ("own", "sent", "is_kept"),
    [
        (STAY, EXIT, True),
        (EXIT, STAY, True),
        (STAY, STAY._replace(plate="KB1", time=100), True),
        (STAY, STAY._replace(plate="KB1", cause=None), True),
        (STAY, STAY._replace(plate="KB1"), False),
    ],
)
def test_an_outvoted_record_is_kept_unless_it_is_a_damaged_copy_of_a_stay(own, sent, is_kept):
    assert displaced([own], {dot_of(own): sent}, is_outvoted=True) == [own] * is_kept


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
    assert inside(box) == {it.plate for it in box.node.state.stays.stays_of_cause(REQUEST)} == cars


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


def test_an_exit_that_names_a_request_ends_its_stay_under_any_plate(box: Box) -> None:
    own = parked(box, "KA1", REQUEST)
    recover(
        box, Tombstone(1, OTHER_REPLICA, own.time + 1, "KB1", 1, None, (REQUEST,), MATCHED_EXACT, 5)
    )
    assert inside(box) == set()


def test_a_stay_that_a_recovered_exit_hides_is_not_recorded(box: Box) -> None:
    stay = STAY._replace(time=box.node.state.clock.last)
    recover(box, *exits_first([stay, EXIT._replace(seq=5, time=stay.time + 1)]))
    assert [it.type for it in box.lines("entered", "exited", "unmatched_exit")] == [
        "unmatched_exit"
    ]


@pytest.mark.parametrize(("matched", "cars"), [(MATCHED_EXACT, {"KA1"}), (MATCHED_NONE, set())])
def test_a_future_exit_spares_a_later_visit_only_if_it_has_ended_another_stay(
    box: Box, matched: int, cars: set[str]
) -> None:
    own = parked(box, "KA1")
    recover(box, EXIT._replace(time=own.time + DAY, matched=matched))
    assert inside(box) == cars


@pytest.mark.parametrize("is_dot_known", [False, True])
def test_an_earlier_stay_of_a_car_counts_as_replaced_only_if_its_dot_is_known(
    box: Box, is_dot_known: bool
) -> None:
    own = parked(box, "KA1")
    origin = own.origin if is_dot_known else OTHER_REPLICA
    recover(box, own._replace(origin=origin, time=own.time - 1, cause=REQUEST))
    assert bool(box.node.state.stays.stays_of_cause(REQUEST)) != is_dot_known


@pytest.mark.parametrize("order", [1, -1])
def test_a_recovered_correction_outranks_the_misread_entry_that_arrives_later(
    stage: Stage, order: int
) -> None:
    box, reader = stage.found("a", "b", gates=1)[::order]
    stage.holds = (Delta,)
    dot = reader.track("KA1", REQUEST)
    (misread,) = reader.node.state.stays.visible("KA1")
    recover(box, Stay(1, OTHER_REPLICA, misread.time, "KB1", 1, REQUEST, StayExtra(since=5)))
    box.receive_events(reader, dot)
    assert inside(box) == {"KB1"}


@pytest.mark.parametrize("change", ["later", "with its terms"])
def test_a_recovered_timeline_entry_deletes_the_one_that_it_replaces(box: Box, change: str) -> None:
    """Version 0.2.0 stores an entry without its terms."""
    box.node._shared.replica.mint(Listing("KA1", ACCESS_ALLOWED), box.now.wall_ms)
    (own,) = box.node.state.plate_list.of_text("KA1")
    other = own._replace(origin=OTHER_REPLICA, reason="recovered")
    if change == "later":
        recover(box, other._replace(time=own.time + 1))
    else:
        recover(box, other._replace(terms=Terms(from_ms=box.now.wall_ms + 60_000)))
    assert [it.reason for it in box.node.state.plate_list.entries.values()] == ["recovered"]


@pytest.mark.parametrize(("reason", "count"), [("", 1), ("recovered", 2)])
def test_a_recovered_ticket_replaces_only_an_equal_one(box: Box, reason: str, count: int) -> None:
    box.ask(ListPlate(ListRow(1, "KA1")), Change)
    (own,) = box.node.state.plate_list.of_text("KA1")
    recover(box, own._replace(origin=OTHER_REPLICA, time=own.time + 1, reason=reason))
    assert len(box.node.state.plate_list.entries) == count
