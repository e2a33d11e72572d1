"""At a group's limit, an exit that has ended no stay frees one place if it may be the group's."""

from unittest.mock import patch

import pytest

from parkingd.carpark.api.commands import ReadLot
from parkingd.carpark.api.outcomes import Lot
from parkingd.core.count.stack import VisitStack
from parkingd.core.events.terms import Terms
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.state import freed_places
from tests.support.counted_lot import BOTH_WAYS, PLATES, UNREAD, unlike_plates
from tests.support.limited_lot import FULL, OK, Company, admitted, rush
from tests.support.ruled_lots import put

pytestmark = pytest.mark.slow

A, B, C, D, E, F = PLATES
STRANGER = "ZZTOP1"
VANS = ("DLV4471", "UUS88", "TAXI590", "RFID2222")
LIKE_A, ALSO_LIKE_A, LIKE_B = "KXPI374", "KAP374", "OLKY79"
"""Readings with two errors, which end no stay."""
EITHER_READING = pytest.mark.parametrize("reading", [UNREAD, LIKE_A])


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


@EITHER_READING
def test_one_exit_frees_one_place_and_the_lot_shows_it(reading):
    lot = lost_exit(2, reading=reading)
    lot.after(days=2)
    assert (lot.reasons(B), lot.use()) == ([OK], (1, 0))
    decision = lot.enter(C)
    assert (decision.reason, decision.group, lot.use()) == (OK, "ACME", (2, 0))
    assert lot.row().freed == 1
    assert lot.reasons(C, D) == [OK, FULL]
    lot.leave(B)
    assert lot.reasons(D, E) == [OK, FULL]


def test_vans_that_came_in_by_a_key_free_nothing():
    lot = company(2)
    lot.come(A, B)
    lot.leave(*VANS)
    assert (lot.reasons(C), lot.row()) == ([FULL], ("Acme", 2, 2, 0, 0))
    lot.come(C)
    assert lot.row() == ("Acme", 2, 2, 1, 0)


def test_an_exit_that_is_reported_twice_frees_no_second_place():
    lot = company(2)
    lot.come(A, B)
    lot.leave(B, B)
    assert lot.reasons(C, D) == [OK, FULL]


def test_the_row_accounts_for_every_car_on_record():
    lot = company(2)
    lot.come(A, B)
    lot.leave(UNREAD, LIKE_A)
    assert lot.row() == ("Acme", 2, 1, 0, 1)
    assert lot.reasons(C, D, E) == [OK, OK, FULL]
    lot.come(E)
    assert lot.row() == ("Acme", 2, 2, 1, 2)


@EITHER_READING
def test_a_van_does_not_take_the_place_of_the_exit_that_a_return_explains(reading):
    lot = company(2)
    lot.come(A, B)
    lot.leave(VANS[0], reading)
    assert (lot.row().freed, lot.reasons(A, C), lot.row().freed) == (1, [OK, FULL], 0)


def test_a_misreading_frees_only_the_place_of_an_earlier_car_that_it_resembles():
    lot = company(2)
    lot.come(A)
    lot.leave(LIKE_B)
    lot.come(B)
    assert lot.reasons(C) == [FULL]
    lot.leave(LIKE_A, ALSO_LIKE_A)
    assert lot.reasons(C, D) == [OK, FULL]


def test_a_misreading_that_resembles_two_cars_frees_one_place():
    lot = company(2, (*PLATES, "KXPY379"))
    lot.come(A, "KXPY379")
    lot.leave(LIKE_A)
    assert lot.reasons(C, D) == [OK, FULL]


def test_a_misreading_frees_nothing_in_another_group():
    lot = company(1)
    for plate in (D, E):
        put(lot.a, plate, group="other")
    lot.limit(1, "other")
    lot.come(D, A)
    lot.leave(LIKE_A)
    assert lot.reasons(E, B) == [FULL, OK]


def test_a_region_does_not_hide_the_resemblance():
    lot = company(1)
    lot.come(f"{A}{REGION_MARK}DE")
    lot.leave(f"{LIKE_A}{REGION_MARK}FR")
    assert lot.reasons(B, C) == [OK, FULL]


def test_a_ticket_that_is_entered_after_the_exit_is_compared_too():
    lot = company(2)
    put(lot.a, A, group="other")
    lot.come(A, B, C)
    lot.leave(LIKE_A)
    assert lot.reasons(D) == [FULL]
    put(lot.a, A, group="acme")
    assert lot.row() == ("Acme", 2, 2, 0, 1)


@pytest.mark.parametrize(("pairs_max", "reason"), [(4, OK), (3, FULL), (1, FULL)])
def test_only_the_latest_exits_are_compared_with_many_cars(pairs_max, reason, monkeypatch):
    monkeypatch.setattr(freed_places, "PAIRS_MAX", pairs_max)
    lot = company(2)
    lot.come(A, B)
    lot.leave(LIKE_A, VANS[0])
    assert lot.reasons(C) == [reason]


def test_an_exit_is_compared_with_a_car_only_once():
    lot = lost_exit(1, reading=VANS[0])
    lot.use()
    with patch.object(freed_places, "may_be_misreadings") as compare:
        assert (lot.reasons(B), lot.use(), compare.called) == ([FULL], (1, 0), False)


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
@EITHER_READING
def test_an_exit_that_is_explained_frees_nothing(explain, reading):
    lot = company(2)
    lot.come(A, B)
    lot.leave(reading)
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


@EITHER_READING
def test_the_car_whose_place_was_given_away_needs_a_free_one(reading):
    lot = lost_exit(2, reading=reading)
    assert lot.reasons(B, C, A) == [OK, OK, FULL]
    lot.leave(B)
    assert lot.reasons(A, D) == [OK, FULL]


@EITHER_READING
def test_a_returning_car_cannot_use_its_own_exit_for_another_cars_place(reading):
    lot = company(2)
    lot.come(A, B)
    lot.leave(reading)
    assert lot.reasons(C, A) == [OK, FULL]


def test_a_car_that_left_unseen_returns_to_its_place_before_a_car_beyond_the_limit():
    lot = company(1)
    lot.come(A, B)
    lot.after(hours=1)
    assert lot.reasons(B, A) == [FULL, OK]


@EITHER_READING
def test_a_car_that_left_unseen_returns_to_its_place_while_another_is_given_away(reading):
    lot = lost_exit(2, reading=reading)
    assert lot.reasons(B, C) == [OK, OK]
    lot.after(hours=1)
    assert lot.reasons(C, B, D) == [OK, OK, FULL]


def test_an_exit_that_backs_out_frees_nothing():
    lot = company(1)
    lot.come(A)
    lot.b.exit(VANS[0], gate=1)
    lot.leave(LIKE_A)
    assert lot.use() == (0, 0)
    lot.do("back_out", plate=LIKE_A, gate=2)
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
    assert lot.do("lot").limits == (("Acme", 1, 1, 0, 0), ("other", 1, 1, 0, 1))
    lot.leave(D)
    assert lot.reasons(B) == [OK]


def test_a_car_beyond_the_limit_takes_the_place_before_a_new_car():
    lot = company(1)
    lot.come(A, B)
    assert lot.use() == (1, 1)
    lot.leave(UNREAD)
    assert (lot.use(), lot.reasons(C)) == ((1, 0), [FULL])


@EITHER_READING
def test_a_limit_of_0_has_no_place_to_free(reading):
    lot = lost_exit(0, reading=reading)
    assert (lot.use(), lot.reasons(B, A)) == ((0, 1), [FULL, FULL])


@EITHER_READING
def test_a_shared_permit_stays_in_use(reading):
    lot = lost_exit(1, reading=reading)
    for plate in (A, B):
        put(lot.a, plate, Terms(permit="P"), group="acme")
    assert lot.reasons(B, C) == ["permit_in_use", OK]


@EITHER_READING
def test_a_freed_place_is_no_free_space(reading):
    lot = lost_exit(1, reading=reading, spaces=2)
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


@EITHER_READING
def test_the_mode_strong_frees_nothing(reading):
    lot = lost_exit(1, reading=reading, admission="strong")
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


@EITHER_READING
def test_after_a_partition_and_a_restart_one_car_has_the_freed_place(reading):
    lot = lost_exit(1, reading=reading)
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
