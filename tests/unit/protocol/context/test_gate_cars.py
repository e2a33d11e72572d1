"""A gate keeps its last denials, and knows which of their waits are over."""

import pytest

from parkingd.carpark.api.commands import ListPlate
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import dismissal_key
from parkingd.core.plates.normalization import unreadable_key
from parkingd.core.time.hybrid import AHEAD_MS_MAX
from parkingd.protocol.context.gate_cars import WAITING_MS, WAITS_MAX, GateCars, keys_of_denied
from parkingd.protocol.values.lines import Occurrence
from tests.support.scripted import Box, Stage

NOW_MS = 1_790_000_000_000


@pytest.fixture
def box(stage: Stage) -> Box:
    return stage.found("a")[0]


@pytest.fixture
def cars(box: Box) -> GateCars:
    return GateCars(box.node._shared.replica)


def line(after_ms: int, plate: str | None, type_: str = "denied", request: bytes | None = None):
    return Occurrence(1, NOW_MS + after_ms, type_, plate, 1, request=request)


def times(cars: GateCars) -> list[tuple[int, int]]:
    return [(it.line.at_ms - NOW_MS, it.latest_ms - NOW_MS) for it in cars.waits(1)]


def test_the_lines_of_several_nodes_for_one_request_are_one_wait(cars) -> None:
    cars.note([line(after_ms, "AB1", request=b"1") for after_ms in (20, 10, 30)])
    assert times(cars) == [(10, 10)]


def test_a_gate_keeps_a_limited_number_of_waits_and_none_after_an_erasure(cars) -> None:
    cars.note([line(n, f"AB{n}") for n in range(2 * WAITS_MAX)])
    assert len(cars.all_waits()) == WAITS_MAX
    cars.note([line(100, "CD2", "admitted")])
    cars.clear()
    assert (cars.all_waits(), cars.last_passed(1)) == ([], None)


def test_a_later_denial_renews_only_the_waits_of_its_car(cars) -> None:
    unreadable = unreadable_key(b"1")
    cars.note([line(0, "KAPI314"), line(1, "MUXY907"), line(2, "KAPI314"), line(3, unreadable)])
    cars.note_denied_reading(1, unreadable, NOW_MS + 4)
    assert times(cars) == [(0, 2), (1, 1), (2, 2), (3, 3)]


def test_a_similar_plate_renews_only_the_wait_of_the_last_car(cars) -> None:
    cars.note([line(0, "KAPI314"), line(1, "MUXY907")])
    cars.note_denied_reading(1, "KAPI3I4", NOW_MS + 2)
    cars.note_denied_reading(1, "MUXY9O7", NOW_MS + 3)
    assert times(cars) == [(0, 0), (1, 3)]


def test_denials_whose_plates_were_erased_are_not_one_car(cars) -> None:
    cars.note([line(0, None), line(1, None)])
    assert times(cars) == [(0, 0), (1, 1)]


def test_another_denied_car_replaces_a_driver_in_the_office_but_ends_no_wait(cars) -> None:
    cars.note([line(0, "AB1"), line(1, "CD2")])
    assert not cars.is_waiting(1, "AB1", NOW_MS, NOW_MS + 1)
    assert not cars.is_over(1, NOW_MS, NOW_MS + WAITING_MS - 1)
    assert cars.is_over(1, NOW_MS, NOW_MS + WAITING_MS)


@pytest.mark.parametrize(
    ("types", "is_over"), [(("denied", "admitted"), True), (("admitted", "barrier_failed"), False)]
)
def test_the_order_of_two_lines_of_one_millisecond_decides(cars, types, is_over) -> None:
    cars.note([line(0, "AB1", it) for it in types])
    assert cars.is_over(1, NOW_MS, NOW_MS) == is_over


AHEAD = pytest.mark.parametrize(
    ("ahead_ms", "is_over"), [(AHEAD_MS_MAX, True), (AHEAD_MS_MAX + 1, False)]
)


@AHEAD
def test_a_car_with_a_time_far_in_the_future_ends_no_wait(cars, ahead_ms, is_over) -> None:
    cars.note([line(ahead_ms, "CD2", "admitted")])
    assert cars.is_over(1, NOW_MS, NOW_MS) == is_over


@AHEAD
def test_a_dismissal_with_a_time_far_in_the_future_ends_no_wait(
    box, cars, ahead_ms, is_over
) -> None:
    dismissal = Setting(dismissal_key(1), str(NOW_MS + ahead_ms), None)
    box.node._shared.replica.mint(dismissal, NOW_MS)
    assert cars.is_over(1, NOW_MS, NOW_MS) == is_over


@pytest.mark.parametrize(("key", "keys"), [("KAPI314", []), ("KAP1314", ["KAPI314", "KAPI3I4"])])
def test_only_a_denied_plate_that_is_not_listed_may_be_a_similar_listed_one(box, key, keys) -> None:
    for plate in ("KAPI314", "KAPI3I4"):
        box.ask(ListPlate(ListRow(1, plate)), Change)
    assert keys_of_denied(box.node.state, key, key, NOW_MS) == [key, *keys]
