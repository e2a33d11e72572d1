"""At a group's limit, an exit that has ended no stay frees one place."""

from __future__ import annotations

from unittest.mock import patch

import pytest

from parkingd.core.count.stack import VisitStack
from parkingd.core.events.terms import Terms
from parkingd.protocol.api.commands import ReadLot
from parkingd.protocol.api.outcomes import Lot
from tests.support.counted_lot import BOTH_WAYS, PLATES, UNREAD, unlike_plates
from tests.support.limited_lot import FULL, OK, Company, admitted, rush
from tests.support.ruled_lots import put

pytestmark = pytest.mark.slow

A, B, C, D, E, F = PLATES
STRANGER = "ZZTOP1"


def company(limit, plates=PLATES, **rules):
    lot = Company(limit, plates, count="likely", policy="forgiving", **rules)
    lot.apply(BOTH_WAYS)
    return lot


def lost_exit(limit, plates=PLATES, reading=UNREAD, **rules):
    """A lot whose first car has left with this reading."""
    lot = company(limit, plates, **rules)
    lot.come(plates[0])
    lot.leave(reading)
    return lot


@pytest.mark.parametrize("reading", [UNREAD, STRANGER])
def test_one_exit_frees_one_place_and_the_lot_shows_it(reading):
    lot = lost_exit(2, reading=reading)
    lot.after(days=2)
    assert (lot.reasons(B), lot.use()) == ([OK], (1, 0))
    decision = lot.enter(C)
    assert (decision.reason, decision.group, lot.use()) == (OK, "ACME", (2, 0))
    assert lot.reasons(C, D) == [OK, FULL]
    lot.leave(B)
    assert lot.reasons(D, E) == [OK, FULL]


def test_a_resident_keeps_the_place_for_a_week_and_no_earlier_exit_frees_it():
    lot = company(1)
    lot.leave(UNREAD)
    lot.come(A)
    lot.live(days=8)
    assert (lot.reasons(B), lot.use()) == ([FULL], (1, 0))


def test_two_exits_free_only_the_one_place_that_was_in_use_before_them():
    lot = lost_exit(2)
    lot.leave(UNREAD)
    assert lot.reasons(B, C, D) == [OK, OK, FULL]


def test_the_exit_of_a_similar_plate_frees_no_second_place():
    lot = company(2)
    lot.come(A, B)
    lot.leave(B[:-1])
    assert lot.reasons(C, D) == [OK, FULL]


@pytest.mark.parametrize("explain", ["return", "remove", "end_ticket", "forget", "count"])
def test_an_exit_that_is_explained_frees_nothing(explain):
    lot = company(2)
    lot.come(A, B)
    lot.leave(UNREAD)
    match explain:
        case "return":
            assert lot.reasons(A) == [OK]
            lot.after(hours=1)
            lot.leave(A)
        case "remove":
            lot.do("remove", plate=A)
        case "end_ticket":
            lot.do("list_remove", plate=A)
        case "forget":
            lot.do("remove", plate=A)
            lot.do("forget_plate", plate=A)
        case "count":
            lot.do("set_inside", inside=1)
    lot.after(hours=1)
    assert lot.reasons(C, D) == [OK, FULL]


def test_the_car_whose_place_was_given_away_needs_a_free_one():
    lot = lost_exit(2)
    assert lot.reasons(B, C, A) == [OK, OK, FULL]
    lot.leave(B)
    assert lot.reasons(A, D) == [OK, FULL]


def test_a_car_that_left_unseen_returns_to_its_place_while_another_is_given_away():
    lot = lost_exit(2)
    assert lot.reasons(B, C) == [OK, OK]
    lot.after(hours=1)
    assert lot.reasons(B, D) == [OK, FULL]


def test_an_exit_that_backs_out_frees_nothing():
    lot = lost_exit(1, reading=STRANGER)
    lot.do("back_out", plate=STRANGER, gate=2)
    assert lot.reasons(B) == [FULL]


def test_a_visitor_takes_the_exit_until_it_leaves_under_its_own_plate():
    lot = company(1)
    lot.come(STRANGER, A)
    lot.leave(UNREAD)
    assert lot.reasons(B) == [FULL]
    lot.leave(STRANGER)
    assert lot.reasons(B) == [OK]


@pytest.mark.parametrize("visitors", [(), (STRANGER,)])
def test_a_further_car_of_a_count_by_hand_takes_the_first_exit(visitors):
    lot = company(1)
    lot.come(A, *visitors)
    lot.do("set_inside", inside=2)
    lot.after(hours=1)
    lot.leave(UNREAD)
    assert lot.reasons(B) == [FULL]
    lot.leave(UNREAD)
    assert lot.reasons(B, C) == [OK, FULL]


def test_two_groups_share_one_exit():
    lot = company(1)
    for plate in (D, E):
        put(lot.a, plate, group="other")
    lot.limit(1, "other")
    lot.come(A, D)
    lot.leave(UNREAD)
    assert lot.reasons(E, B) == [OK, FULL]
    assert lot.do("lot").limits == (("Acme", 1, 1, 0), ("other", 1, 1, 0))
    lot.leave(D)
    assert lot.reasons(B) == [OK]


def test_a_car_beyond_the_limit_takes_the_place_before_a_new_car():
    lot = company(1)
    lot.come(A, B)
    assert lot.use() == (1, 1)
    lot.leave(UNREAD)
    assert (lot.use(), lot.reasons(C)) == ((1, 0), [FULL])


def test_a_limit_of_0_has_no_place_to_free():
    lot = lost_exit(0)
    assert (lot.use(), lot.reasons(B, A)) == ((0, 1), [FULL, FULL])


def test_a_shared_permit_stays_in_use():
    lot = lost_exit(1)
    for plate in (A, B):
        put(lot.a, plate, Terms(permit="P"), group="acme")
    assert lot.reasons(B, C) == ["permit_in_use", OK]


def test_a_freed_place_is_no_free_space():
    lot = lost_exit(1, spaces=2)
    lot.do("set_group_spaces", group="acme", spaces=1)
    assert lot.reasons(B) == [OK]
    assert lot.do("lot").groups == (("acme", 1, 1),)
    lot.leave(B)
    lot.do("set_spaces", spaces=1)
    assert lot.reasons(B) == ["full"]


def test_an_exact_count_frees_nothing():
    lot = lost_exit(1)
    lot.do("set_count", count="listed")
    assert (lot.reasons(B), lot.use()) == ([FULL], (1, 0))


def test_the_mode_strong_frees_nothing():
    lot = lost_exit(1, admission="strong")
    assert (lot.reasons(B), lot.use()) == ([FULL], (1, 0))


def test_two_connected_nodes_exceed_the_freed_places_by_at_most_one_car():
    plates = unlike_plates(16)
    lot = company(4, plates)
    lot.come(*plates[:4])
    lot.leave(*[UNREAD] * 4)
    lot.stage.auto_deliver = False
    asked = rush(lot, plates[4:])
    lot.stage.auto_deliver = True
    assert admitted(lot, asked) in (4, 5)


def test_after_a_partition_and_a_restart_one_car_has_the_freed_place():
    lot = lost_exit(1)
    lot.stage.partition("a")
    assert admitted(lot, rush(lot, PLATES[1:])) == 2
    lot.stage.heal()
    lot.stage.pass_ms(5_000)
    assert lot.use() == (1, 1)
    for box in (lot.a, lot.b):
        box.stop()
    lot.a.start()
    lot.b.start(knows=["a"])
    lot.stage.pass_ms(5_000)
    assert lot.use() == (1, 1)


def test_no_exit_is_searched_below_the_limit():
    lot = lost_exit(3)
    with patch.object(VisitStack, "surplus", autospec=True, return_value=[]) as search:
        assert lot.reasons(B) == [OK]
        lot.a.ask(ReadLot(), Lot)
        assert not search.called
        assert lot.reasons(C, D) == [OK, FULL]
        assert search.called
