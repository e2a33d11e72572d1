"""With a loop, the count is the entries minus the exits."""

from tests.support.counted_lot import BOTH_WAYS, LOOP_OUT, PLATES, UNREAD, CountedLot


def test_a_missed_exit_counts_until_stay_hours_is_set_as_devices_apply_advises(lot):
    lot.learn_short_stays()
    assert "`parkingd-ctl set stay-hours 24`" in lot.apply(LOOP_OUT)
    lot.come(*PLATES[:3])
    lot.leave(UNREAD, UNREAD)
    assert (lot.after(days=40), lot.do("lot").parts.loop_errors_add_up) == (1, True)
    lot.do("set_stay_hours", stay_hours=24)
    assert (lot.after(), lot.do("lot").parts.loop_errors_add_up) == (0, False)
    assert "add up" not in lot.apply(LOOP_OUT)


def test_a_site_without_a_camera_is_told_to_turn_on_the_estimate(stage):
    assert "set count likely" in CountedLot(stage).apply(LOOP_OUT.replace("hikvision", "loop"))


def test_a_loop_also_ends_the_stay_of_a_car_with_a_ticket(lot):
    lot.apply(LOOP_OUT)
    lot.do("list_add", plate="KAPI314")
    lot.come("KAPI314")
    lot.leave(UNREAD)
    assert lot.after() == 0


def test_a_loop_at_a_further_entrance_leaves_the_rule_of_cameras(lot):
    lot.apply(BOTH_WAYS + '[gates.3]\ndirection = "in"\nplates = { format = "loop" }\n')
    lot.do("set_stay_hours", stay_hours=30)
    lot.do("list_add", plate="KAPI314")
    lot.come("KAPI314")
    assert lot.after(days=3) == 1


def test_the_first_loop_revives_no_expired_stay(lot):
    lot.learn_short_stays()
    lot.come(*PLATES[:3])
    lot.after(days=2)
    lot.come(PLATES[3])
    lot.apply(LOOP_OUT)
    assert (lot.after(), lot.gone()) == (1, sorted(PLATES[:3]))


def test_devices_apply_says_that_a_loop_beside_a_camera_does_not_count(lot):
    both = LOOP_OUT.replace('{ format = "loop" }', '[{ format = "loop" }, { format = "axis" }]')
    said = lot.apply(both)
    assert "gates.2: the camera counts the cars, and the loop does not" in said
    assert "add up" not in said
    assert "may both count" in lot.apply(both.replace("axis", "tag"))
