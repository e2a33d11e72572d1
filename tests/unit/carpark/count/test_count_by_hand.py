"""Under `count likely`, a count by hand lasts, and removes no plate."""

import pytest

from parkingd.cli.text.render import as_table
from parkingd.core.count.replicated_facts import TOMBSTONES_KEPT
from parkingd.formats.documents.documents import to_document
from tests.support.counted_lot import PLATES, UNREAD


@pytest.mark.slow
def test_the_count_lasts_longer_than_the_tombstones_of_its_cars(lot):
    lot.learn_short_stays()
    lot.come(*PLATES[:3])
    lot.do("set_inside", inside=10)
    lot.do("remove", plate=PLATES[1])
    lot.after(hours=1)
    lot.leave(PLATES[0], UNREAD, "ZZZ999")
    assert {lot.after(days=2) for _ in range(35)} == {6}
    assert lot.b.node.state.stays.tombstone_count == 0
    lot.b.start(knows=["a"])
    lot.stage.pass_ms(10_000)
    lot.leave(PLATES[2])
    assert lot.after() == 5


@pytest.mark.slow
@pytest.mark.parametrize("was_recorded", [True, False])
def test_a_counted_car_stays_subtracted_however_often_it_returns(lot, was_recorded):
    if was_recorded:
        lot.come("KAPI314")
    lot.do("set_inside", inside=3)
    for _ in range(TOMBSTONES_KEPT + 3):
        lot.leave("KAPI314")
        lot.come("KAPI314")
    assert lot.after() == 3


@pytest.mark.parametrize("mistyped", [0, 1, 40])
def test_the_next_count_repairs_a_mistyped_one(lot, mistyped):
    lot.do("set_group_spaces", group="staff", spaces=2)
    lot.do("list_add", plate=PLATES[0], group="staff")
    lot.come(*PLATES[:4])
    lot.do("set_inside", inside=mistyped)
    assert lot.after(days=2) == mistyped
    lot.do("set_inside", inside=4)
    assert (lot.parts(), lot.do("lot").groups) == ((4, 0, 0), (("staff", 2, 1),))


def test_a_low_count_keeps_tickets_and_the_latest_visitors(lot):
    lot.do("list_add", plate="KAPI314")
    lot.come("KAPI314", "OLXY77", "ULAB99")
    lot.do("set_inside", inside=2)
    assert lot.gone() == ["OLXY77"]
    lot.leave("OLXY77")
    assert (lot.after(), lot.gone()) == (1, ["ULAB99"])


def test_an_entry_in_the_millisecond_of_the_count_comes_after_it(lot):
    lot.do("set_inside", inside=2)
    lot.come("KAPI314")
    lot.leave("KAPI314")
    assert lot.after() == 2


def test_cars_whose_exits_were_missed_take_no_counted_car_when_they_return(lot):
    lot.come(*PLATES)
    lot.do("set_inside", inside=2)
    lot.come(*PLATES[2:])
    assert (lot.after(), lot.gone()) == (6, [])


@pytest.mark.slow
def test_cars_that_only_an_absent_node_had_recorded_are_not_added(stage, lot):
    stage.partition("a")
    lot.b.track("KAPI314")
    stage.pass_ms(1_000)
    lot.do("set_inside", inside=3)
    stage.heal()
    stage.pass_ms(30_000)
    assert (lot.after(), lot.parts()) == (3, (1, 0, 2))


def test_a_fixed_limit_ends_the_counted_cars_too(lot):
    lot.do("set_stay_hours", stay_hours=9)
    lot.do("set_inside", inside=3)
    lot.after(hours=5)
    lot.come("KAPI314")
    lot.leave(UNREAD)
    assert [lot.after(), lot.after(hours=5)] == [3, 1]
    lot.leave(UNREAD)
    assert lot.after() == 0


@pytest.mark.parametrize(
    ("count", "cars", "for_visitors", "reserved"),
    [("likely", 20, 15, 25), ("likely", 50, 10, 0), ("listed", 10, 5, 45)],
)
def test_the_estimate_gives_counted_cars_the_reserved_spaces(
    lot, count, cars, for_visitors, reserved
):
    lot.do("set_count", count=count)
    lot.do("set_spaces", spaces=60)
    lot.do("set_group_spaces", group="tenants", spaces=45)
    lot.do("set_inside", inside=cars)
    shown = lot.do("lot")
    assert (shown.free_for_all, shown.parts.reserved) == (for_visitors, reserved)
    assert lot.enter("KAPI314").reason == "ok"


def test_lot_shows_the_parts_of_the_sum_when_they_explain_something(lot):
    def shown():
        kind, body = to_document(lot.do("lot"))
        return "\n".join(as_table({"kind": kind, **body}, colour=False))

    lot.come(*PLATES)
    assert "recorded" not in shown()
    lot.leave("KAPI3I4")
    lot.do("set_group_spaces", group="staff", spaces=9)
    lot.do("set_inside", inside=7)
    assert "6 recorded - 1 probably gone + 2 without a plate\n" in shown()
    assert "free but reserved: 7; counted by hand: 7 at " in shown()


@pytest.mark.slow
def test_exits_whose_entries_were_missed_take_no_counted_car_with_a_ticket(lot):
    lot.do("list_add", plate="KAPI314")
    lot.come("KAPI314", "OLXY77")
    lot.do("set_inside", inside=3)
    lot.leave(*PLATES[2:])
    assert (lot.after(), lot.gone()) == (1, ["OLXY77"])
    assert {lot.after(days=2) for _ in range(18)} == {1}
