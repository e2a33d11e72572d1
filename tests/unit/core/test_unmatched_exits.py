"""Which exits have no stay, and which car may have left by one, on bare replicas."""

import pytest

from parkingd.core.cars.request_retention import forget_requests, load_requests
from parkingd.core.cars.stays import Stays
from parkingd.core.cars.unmatched import (
    find_unmatched,
    likely_exit,
    may_have_been,
    settling_request,
    unmatched_exits,
)
from parkingd.core.events.kinds import Removal
from parkingd.core.events.records import Stay, StayExtra
from parkingd.core.plates.normalization import unreadable_key
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import HYBRID_MAX, dot_cause
from tests.support.sites import dot, sites

FIRST, SECOND, THIRD = (bytes([number]) * 16 for number in range(3))


def unmatched_plates(site):
    return [it.plate for it in unmatched_exits(site.state.stays, 0)]


def test_an_exit_that_has_ended_a_stay_is_neither_listed_nor_counted():
    (a,) = sites(1)
    a.enter("KA1")
    for plate, request in (("KA1", FIRST), ("KB1", SECOND), ("KC1", THIRD)):
        a.exit(plate, request)
    assert unmatched_plates(a) == ["KC1", "KB1"]
    assert (a.state.stays.exit_count, a.state.stays.unmatched_count) == (3, 2)


def test_a_late_entry_matches_only_the_exit_of_its_own_plate():
    a, b = sites(2)
    entry = a.enter("KA1")
    b.exit("KA1")
    b.exit("MU907")
    assert unmatched_plates(b) == ["MU907", "KA1"]
    assert unmatched_plates(b.take(entry)) == ["MU907"]


def test_an_exit_that_a_removal_names_is_no_stay_for_an_exit():
    (a,) = sites(1)
    named = a.exit("KA1")
    a.exit("KA1")
    a.mint(Removal("KA1", None, (), (dot_cause(dot(named)),)))
    assert unmatched_plates(a) == ["KA1", "KA1"]


def test_a_dot_finds_only_its_own_unmatched_exit():
    (a,) = sites(1)
    a.exit("KA1", FIRST)
    second, removal = a.exit("KB1", SECOND), a.mint(Removal("KC1", THIRD))
    requests = a.state.stays.requests
    assert find_unmatched(a.state.stays, dot(second)) == (SECOND, requests[SECOND])
    assert find_unmatched(a.state.stays, dot(removal)) is None


@pytest.mark.parametrize(
    ("time", "since_ms", "is_earlier"),
    [
        (from_ms(5), None, True),
        (from_ms(5) + 2, None, False),
        (from_ms(9), 4, True),
        (from_ms(4), 6, False),
    ],
)
def test_the_start_of_a_stay_decides_whether_it_precedes_an_exit(time, since_ms, is_earlier):
    """Within one millisecond, the order of the events decides."""
    stay = Stay(1, 1, time, "KA1", 1, None, StayExtra(since=since_ms))
    assert may_have_been(stay, from_ms(5) + 1) == is_earlier


def test_a_car_has_left_neither_before_it_came_nor_by_a_settled_exit():
    (a,) = sites(1)
    stays = a.state.stays
    a.exit(unreadable_key(FIRST), FIRST)
    a.enter("KA1")
    a.exit(unreadable_key(SECOND), SECOND)
    assert likely_exit(stays, stays.visible("KA1")) == (SECOND, stays.requests[SECOND])
    a.mint(Removal("KB1", settling_request(SECOND)))
    assert likely_exit(stays, stays.visible("KA1")) is None


class Unwalkable(dict):
    """A table that allows only lookups."""

    __iter__ = items = values = None


def test_the_search_for_a_misread_exit_does_not_walk_the_requests():
    (a,) = sites(1)
    stays = a.state.stays
    a.enter("KAPI314")
    a.exit("KAPI31", FIRST)
    a.exit("MU907", SECOND)
    a.enter("B1")
    a.exit("B1", THIRD)
    stays.requests = Unwalkable(stays.requests)
    assert likely_exit(stays, stays.visible("KAPI314")) == (FIRST, stays.requests[FIRST])
    assert unmatched_plates(a) == ["MU907", "KAPI31"]
    assert list(stays.doubtful_exits) == [FIRST, SECOND]


def test_an_unmatched_exit_is_loaded_and_expires_with_its_request():
    (a,) = sites(1)
    a.enter("KA1")
    a.exit("KA1", FIRST)
    a.exit("KB1", SECOND)
    requests, loaded = a.state.stays.requests, Stays()
    load_requests(loaded, list(requests), list(requests.values()))
    assert list(loaded.doubtful_exits) == [SECOND]
    forget_requests(loaded, HYBRID_MAX)
    assert unmatched_exits(loaded, 0) == []
