"""`count likely`: every exit ends a stay, and unusual stays expire, alike on all nodes."""

import pytest

from parkingd.carpark.api.commands import CameraView
from parkingd.core.time.hybrid import HOUR
from parkingd.protocol.cluster.lifecycle import estimate_start
from parkingd.protocol.context.journal import count_change
from tests.support.counted_lot import BOTH_WAYS, ENTRANCE, PLATES, UNREAD, CountedLot, unlike_plates


def test_a_stay_stops_counting_after_a_day_without_an_event(lot):
    lot.learn_short_stays()
    lot.come("KAPI314")
    assert lot.after(hours=23.9) == 1
    lot.a.journal.clear()
    assert lot.after(hours=0.2) == 0
    assert lot.gone() == ["KAPI314"]
    assert lot.a.node.office.plate("KAPI314").is_gone
    assert [(it.event, count_change(it)) for it in lot.a.lines("recounted")] == [(None, -1)]
    assert lot.do("vehicles", longest=5).rows == ()
    assert lot.do("exit", plate="KAPI314", gate=2).matched == "exact"
    assert (lot.after(), lot.gone()) == (0, [])


def test_the_lines_of_the_journal_add_up_to_the_count(lot):
    lot.learn_short_stays()
    lot.come(*PLATES)
    lot.leave("KAPI3I4", UNREAD, "OLXY77")
    for hours, cars in ((1, 3), (24, 0)):
        assert lot.after(hours=hours) == sum(map(count_change, lot.b.lines())) == cars


def test_a_lot_without_history_counts_a_stay_for_four_weeks(lot):
    lot.come("KAPI314")
    assert [lot.after(days=27), lot.after(days=2)] == [1, 0]


def test_a_finished_stay_explains_stays_of_three_times_its_length(lot):
    lot.stay_for(unlike_plates(20), hours=48)
    lot.come("KAPI314")
    assert [lot.after(days=5.9), lot.after(days=0.2)] == [1, 0]


def test_a_car_that_has_stayed_overnight_is_not_judged_by_the_visitors(lot):
    lot.learn_short_stays()
    lot.stay_for(["KAPI314"], hours=13)
    lot.after(days=1)
    lot.come("KAPI314", "OLXY77")
    assert (lot.after(days=3), lot.gone()) == (1, ["OLXY77"])


def test_a_repeated_misreading_does_not_look_like_one_long_stay(lot):
    for entry, exit_ in (("KAPI3I4", "KAPI314"), ("KAPI314", "KAPI3I4")):
        lot.come(entry)
        lot.leave(exit_)
        assert lot.after(days=2) == 0
    finished = lot.a.node.state.count.current().history.finished
    assert [it.end - it.start < HOUR for it in finished] == [True, True]


@pytest.mark.slow
@pytest.mark.parametrize("is_new_site", [True, False])
def test_a_car_with_a_ticket_counts_for_weeks_and_across_a_renewal(lot, is_new_site):
    if not is_new_site:
        lot.learn_short_stays()
    renewed_ms = lot.a.now.wall_ms + 3 * 86_400_000
    lot.do("list_add", plate="OLXY77", until_ms=renewed_ms)
    lot.do(
        "list_add", plate="OLXY77", valid_from_ms=renewed_ms, until_ms=renewed_ms + 60 * 86_400_000
    )
    lot.come("OLXY77")
    assert [lot.after(days=2) for _ in range(33)] == [1] * 31 + [0] * 2
    assert lot.gone() == ["OLXY77"]


def test_a_ticket_that_has_not_begun_prolongs_no_stay(lot):
    lot.learn_short_stays()
    lot.do("list_add", plate="OLXY77", valid_from_ms=lot.a.now.wall_ms + 9 * 86_400_000)
    lot.come("OLXY77")
    assert lot.after(days=2) == 0


def test_a_blocked_plate_counts_no_longer_than_a_visitor(lot):
    lot.learn_short_stays()
    lot.come("OLXY77", "ULAB99")
    lot.do("list_add", plate="OLXY77", access="deny")
    assert [lot.after(hours=23), lot.after(hours=2)] == [2, 0]


def test_a_ticket_does_not_prolong_a_stay_beyond_its_end(lot):
    lot.learn_short_stays()
    lot.do("list_add", plate="OLXY77", until_ms=lot.a.now.wall_ms + 3 * 86_400_000)
    lot.come("OLXY77")
    assert [lot.after(days=2), lot.after(days=2)] == [1, 0]


def test_without_a_camera_at_the_exit_a_known_plate_counts_like_any_other(lot):
    lot.apply(ENTRANCE)
    lot.do("list_add", plate="OLXY77")
    for _ in range(3):
        assert lot.enter("OLXY77").reason == "ok"
        assert lot.after(hours=23) == 1
    assert lot.after(hours=2) == 0


def test_a_misread_exit_hides_the_most_similar_stay_and_then_the_latest(lot):
    lot.come("VAN4010", "VAN4011", "VAN4012", "VAN4013")
    lot.leave("VAN401O", "VAN401X")
    assert (lot.after(), lot.gone()) == (2, ["VAN4010", "VAN4013"])
    lot.leave("VAN4013")
    assert (lot.after(), lot.gone()) == (1, ["VAN4010", "VAN4012"])


@pytest.mark.slow
@pytest.mark.parametrize("reading", ["KAPI3I4", "KXPI914", UNREAD])
@pytest.mark.parametrize("end", ["enter", "track", "remove", "settle", "soft"])
def test_an_unmatched_exit_counts_once_when_the_stay_of_its_car_ends(lot, reading, end):
    lot.come("OLXY77", "KAPI314")
    (dot,) = lot.leave(reading)
    assert lot.after(hours=1) == 1
    if end == "soft":
        lot.do("set_policy", policy="soft")
        assert lot.enter("KAPI314").reason == "ok"
        assert lot.after() == 2
    elif end in ("enter", "track"):
        assert "missed_exit" in lot.do(end, plate="KAPI314", gate=1).warnings
        assert lot.after() == 2
    else:
        lot.do("remove", plate="KAPI314", exit=dot if end == "settle" else None)
        assert lot.after() == 1


def test_an_anonymous_exit_ends_the_latest_visitor_that_does_not_leave_itself(lot):
    lot.do("list_add", plate="OLXY77")
    lot.come("KAPI314", "ULAB99", "OLXY77")
    lot.leave(UNREAD)
    assert (lot.after(), lot.gone()) == (2, ["ULAB99"])
    lot.leave("ULAB99")
    assert (lot.after(days=2), lot.gone()) == (1, ["KAPI314"])


def test_a_day_of_unreadable_exits_takes_no_car_of_the_next_day(lot):
    lot.come(*PLATES[:3])
    lot.after(hours=9)
    lot.leave(UNREAD, UNREAD, UNREAD)
    assert lot.after(hours=16) == 0
    lot.come(*PLATES[3:])
    assert lot.after() == 3


def test_a_surplus_car_without_a_plate_expires_while_others_come_and_go(lot):
    lot.learn_short_stays()
    lot.come(UNREAD)
    for _ in range(3):
        lot.come(UNREAD)
        lot.leave(UNREAD)
        cars = lot.after(hours=9)
    assert cars == 0


def test_a_car_that_waits_at_the_exit_leaves_once(lot):
    lot.apply(BOTH_WAYS)
    lot.come(*PLATES)
    lot.leave(*["KAPI314"] * 3, *["ZZZ999"] * 3, view=CameraView("gate-2"))
    assert lot.after() == 4


@pytest.mark.parametrize("has_visited", [False, True])
def test_a_withdrawn_exit_does_not_count(lot, has_visited):
    lot.come("OLXY77", *["KAPI314"] * has_visited)
    lot.leave(*["KAPI314"] * has_visited)
    lot.after(hours=1)
    lot.leave("KAPI314")
    assert lot.after() == 0
    lot.do("back_out", plate="KAPI314", gate=2)
    assert lot.after() == 1


@pytest.mark.slow
def test_exits_whose_entries_arrive_after_a_partition_take_no_other_car(lot):
    lot.come("KAPI315", "OLXY77")
    lot.stage.partition("a")
    for _ in range(2):
        lot.come("KAPI314")
        lot.leave("KAPI314")
        lot.stage.mono_ms += 3_600_000
    lot.stage.heal()
    lot.stage.pass_ms(20_000)
    assert (lot.after(), lot.gone()) == (2, [])
    lot.come("KAPI314")
    lot.leave("KAPI314")
    assert (lot.after(), lot.gone()) == (2, [])


def test_a_restarted_node_and_a_new_one_have_the_same_count(lot):
    lot.learn_short_stays()
    lot.come("MZT4711")
    lot.after(days=2)
    lot.come(*PLATES[:4])
    lot.leave("KAPI3I4", UNREAD)
    lot.come("KAPI314")
    lot.b.start(knows=["a"])
    assert lot.b.node.state.inside == 3
    lot.stage.box("c", 3).start(knows=["a"])
    lot.stage.pass_ms(10_000)
    assert lot.after() == 3


def test_the_lot_is_empty_after_a_long_weekend(lot):
    lot.come(*PLATES)
    assert lot.after(days=4.5) == 6
    lot.leave(*PLATES)
    assert (lot.after(), lot.after(days=2), lot.warnings()) == (0, 0, {})


def test_stay_hours_is_the_least_time_and_below_a_day_the_limit(lot):
    lot.learn_short_stays()
    lot.do("list_add", plate="OLXY77")
    lot.come("KAPI314", "OLXY77")
    assert lot.after(days=4) == 1
    lot.do("set_stay_hours", stay_hours=120)
    assert [lot.after(), lot.after(days=2)] == [2, 1]
    lot.do("set_stay_hours", stay_hours=23)
    assert lot.after() == 0


def test_a_lot_that_fills_without_any_exit_names_the_setting(lot):
    lot.do("set_spaces", spaces=6)
    lot.do("list_add", plate="OLXY77")
    lot.come(*PLATES)
    assert "set stay-hours" in lot.warnings()["no_exits"]
    lot.do("set_stay_hours", stay_hours=3)
    assert (lot.after(hours=4), lot.warnings()) == (0, {})


@pytest.mark.parametrize("why", ["misread", "expired", "counted"])
def test_a_stay_that_no_longer_counts_frees_its_group_and_its_permit(lot, why):
    lot.do("set_group_spaces", group="staff", spaces=2)
    lot.do("set_admit", admit="known")
    lot.do("set_policy", policy="strict")
    for plate in PLATES[:2]:
        lot.do("list_add", plate=plate, group="staff", permit="17")
    lot.come("KAPI314")
    assert lot.enter("OLXY77").reason == "permit_in_use"
    if why == "misread":
        lot.leave("KAPI3I4")
    elif why == "counted":
        lot.do("set_inside", inside=0)
    else:
        lot.do("set_stay_hours", stay_hours=9)
    assert lot.after(days=2) == 0
    assert lot.do("lot").groups == (("staff", 2, 0),)
    assert lot.enter("OLXY77").group == "staff"


@pytest.mark.slow
def test_a_stay_is_removed_when_it_has_not_counted_for_as_long_as_the_journal_is_kept(lot):
    lot.learn_short_stays()
    lot.come("KAPI314")
    lot.live(days=20)
    lot.learn_short_stays()
    lot.live(days=8)
    assert lot.gone() == ["KAPI314"]
    lot.live(days=2)
    assert lot.gone() == []
    assert [(it.plate, it.reason) for it in lot.b.lines("removed")] == [
        ("KAPI314", "probably gone")
    ]


@pytest.mark.slow
def test_an_upgrade_keeps_the_count_for_a_day_and_the_stays_for_a_month(stage, monkeypatch):
    lot = CountedLot(stage)
    with monkeypatch.context() as older:
        older.setattr(estimate_start, "_may_start", lambda _: False)
        lot.do("set_count", count="likely")
        lot.come(*PLATES[:5])
        lot.do("set_inside", inside=4)
        lot.live(days=40)
        assert (lot.after(), lot.gone()) == (4, [])
    stage.pass_ms(20_000)
    lot.leave(PLATES[0])
    assert lot.after(hours=23) == 3
    lot.do("set_stay_hours", stay_hours=9)
    assert lot.after(hours=2) == 0
    lot.live(days=28)
    assert len(lot.gone()) == 4
    lot.live(days=2)
    assert lot.gone() == []


@pytest.mark.slow
def test_old_stays_are_kept_after_the_count_has_changed(lot):
    lot.do("set_count", count="listed")
    lot.come("KAPI314")
    lot.live(days=40)
    lot.do("set_count", count="likely")
    lot.live(days=28)
    assert lot.gone() == ["KAPI314"]
    lot.live(days=4)
    assert lot.gone() == []


def test_a_car_that_returns_at_once_and_is_misread_leaves_twice(lot):
    for entry in ("KAPI314", "KAPI3I4"):
        lot.come(entry)
        lot.leave("KAPI314")
    assert lot.after() == 0


@pytest.mark.slow
@pytest.mark.parametrize("reading", ["KAPI314", "ZZZ999"])
def test_an_exit_that_both_sides_of_a_partition_record_counts_once(stage, lot, reading):
    lot.come(*PLATES[1:])
    stage.partition("a")
    lot.come("KAPI314")
    for box in (lot.b, lot.a):
        box.exit(reading, gate=2)
    stage.heal()
    stage.pass_ms(30_000)
    assert lot.after() == 5


def test_a_forgotten_plate_leaves_the_view_and_its_exit_still_counts(lot):
    lot.come("KAPI314", "OLXY77")
    lot.leave("KAPI3I4")
    lot.do("forget_plate", plate="KAPI3I4")
    assert lot.after() == 1
    table = lot.b.node.state.count._table
    history, pairing = table.history, table.history.pairing
    assert "KAPI3I4" not in repr([*map(vars, (table, history, pairing, pairing._exits))])


def test_the_lot_ceases_to_be_almost_full_when_its_stays_expire(lot):
    lot.learn_short_stays()
    lot.do("set_spaces", spaces=10)
    lot.do("set_almost_full", percent=50, clear=20)
    lot.come(*PLATES[:5])
    lot.leave("KAPI3I4")
    assert lot.do("lot").state == "almost_full"
    lot.after(days=2)
    lot.come(*PLATES[:3])
    assert lot.do("lot").state == "open"
    assert len(lot.b.lines("lot_almost_full", "lot_almost_full_ended")) == 2


def test_stays_without_a_plate_do_not_make_a_missed_exit_look_usual(lot):
    lot.stay_for(unlike_plates(12), hours=1)
    lot.after(days=1)
    lot.come("KAPI314")
    for _ in range(4):
        lot.come(UNREAD)
        lot.leave(UNREAD)
    assert lot.after(days=2) == 0
