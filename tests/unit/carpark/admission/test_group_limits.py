"""A group's cars beyond its limit are visitors, and move up when a place becomes free."""

from unittest.mock import patch

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    ForgetPlate,
    ListPlates,
    ReadLot,
    SetLimit,
    SetRule,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change, Decision, ImportResult, Lot
from parkingd.carpark.operator import group_settings
from parkingd.core.events.terms import Terms
from parkingd.core.state import group_counts
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import Passage
from parkingd.storage.history.journal import line_document
from tests.support.counted_lot import BOTH_WAYS, PLATES, unlike_plates
from tests.support.limited_lot import FULL, OK, Company, admitted, rush
from tests.support.ruled_lots import enter, put
from tests.support.scripted import Stage
from tests.support.watching import serves

pytestmark = pytest.mark.slow

A, B, C, D, *_ = PLATES
HOUR_MS = 3_600_000


def codes(change):
    return [it.code for it in change.warnings]


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_further_car_is_denied_until_another_leaves(admission):
    lot = Company(2, admission=admission)
    assert lot.reasons(A, B, C) == [OK, OK, FULL]
    assert lot.use() == (2, 0)
    lot.leave(A)
    assert lot.reasons(C, D) == [OK, FULL]


def test_a_visitor_takes_over_a_place_before_a_new_car():
    lot = Company(1, admit="all")
    first, second = lot.enter(A), lot.enter(B)
    assert (first.group, second.reason, second.group) == ("ACME", OK, "")
    assert second.warnings == ("the group Acme has reached its limit of 1; admitted as a visitor",)
    assert lot.use() == (1, 1)
    lot.leave(A)
    assert lot.use() == (1, 0)
    assert lot.enter(C).group == ""


@pytest.mark.parametrize(("admit", "reason"), [("known", FULL), ("all", "full")])
def test_the_denial_of_another_node_names_the_group_and_its_limit(admit, reason):
    lot = Company(1, admit=admit, spaces=1)
    lot.come(A)
    denied = enter(lot.a, B, min(serves(lot.b)))
    assert (denied.reason, denied.owner) == (reason, "b")
    assert "the group Acme has reached its limit of 1" in (denied.hint, *denied.warnings)
    (event,) = map(line_document, lot.b.lines("denied"))
    assert (event["group"], event["limit"]) == ("Acme", 1)


def test_reserved_spaces_above_the_limit_stay_empty_and_both_settings_warn():
    lot = Company(1, admit="all", spaces=4)
    assert codes(lot.do("set_group_spaces", group="acme", spaces=3)) == ["limit_below_spaces"]
    assert lot.reasons(A, B, C) == [OK, OK, "full"]
    assert lot.do("lot").groups == (("acme", 3, 1),)
    assert codes(lot.limit(2)) == ["limit_below_spaces"]
    assert lot.do("lot").free_for_all == 1
    assert codes(lot.limit(3)) == []


def test_a_limit_reserves_nothing():
    lot = Company(2, admit="all", spaces=1)
    assert lot.reasons("VISIT1", A) == [OK, "full"]


def test_the_cars_of_a_permit_take_one_place_of_their_group():
    lot = Company(2)
    for plate in (A, B):
        put(lot.a, plate, Terms(permit="P"), group="acme")
    assert lot.reasons(A, B) == [OK, "permit_in_use"]
    lot.come(B)
    assert lot.reasons(C, D) == [OK, FULL]
    lot.leave(A)
    assert lot.use() == (2, 0)
    lot.leave(B)
    assert lot.reasons(D, A) == [OK, FULL]


def test_a_car_keeps_its_place_outside_its_hours_until_its_ticket_ends():
    lot = Company(1)
    now_ms = lot.a.now.wall_ms
    hour = now_ms // HOUR_MS
    hours = Terms(hours=f"{hour % 24:02}:00-{(hour + 2) % 24:02}:30", zone="UTC UTC0")
    put(lot.a, A, hours, group="acme", until_ms=now_ms + 9 * HOUR_MS)
    assert lot.reasons(A) == [OK]
    lot.after(hours=5)
    assert lot.reasons(B) == [FULL]
    lot.after(hours=5)
    assert lot.reasons(B) == [OK]


def test_the_limit_holds_while_an_unset_clock_excuses_the_hours_of_tickets():
    (box,) = Stage().found("a", is_clock_set=False)
    hour = (box.now.wall_ms // HOUR_MS + 12) % 24
    hours = Terms(hours=f"{hour:02}:00-{hour:02}:30", zone="UTC UTC0")
    for plate in (A, B):
        put(box, plate, hours, group="acme")
    box.ask(SetRule("admit", "known", None, rows=(hours,)), Change)
    box.ask(SetLimit("acme", 1, None), Change)
    assert [enter(box, it).reason for it in (A, B)] == [OK, FULL]


def test_the_places_follow_changes_of_the_list():
    lot = Company(1)
    lot.come(A, B, "VISIT1")
    put(lot.a, "VISIT1", group="acme")
    assert lot.use() == (1, 2)
    put(lot.a, A, group="other")
    put(lot.a, B, group="acme", is_denied=True)
    assert lot.use() == (1, 0)


def test_a_new_or_lower_limit_counts_the_cars_inside_and_0_admits_none():
    lot = Company(None)
    lot.do("set_group_spaces", group="other", spaces=1)
    assert lot.reasons(A, B, C) == [OK] * 3
    lot.limit(2)
    assert lot.use() == (2, 1)
    lot.limit(0, "aCME")
    assert lot.use() == (0, 3)
    lot.leave(A, B, C)
    assert lot.reasons(D) == [FULL]
    lot.limit(None)
    assert (lot.reasons(D), lot.do("lot").limits) == ([OK], ())


def test_settings_and_the_journal_show_the_limit():
    lot = Company(2)
    assert ("limit-Acme", 2) in [(it.key, it.value) for it in lot.do("settings").items]
    assert lot.a.ask(SetLimit("acme", 5, None, current=3), Failure).code == "not_current"
    assert lot.limit(None).what == "limit-Acme: 2 -> none"
    assert "limit-Acme" not in [it.key for it in lot.do("settings").items]
    lot.after()
    lines = map(line_document, lot.b.lines("setting"))
    changes = [(it["old"], it["new"]) for it in lines if it["key"] == "limit-Acme"]
    assert changes == [("none", 2), (2, "none")]


def test_a_mistyped_group_gets_a_warning_except_when_its_limit_is_removed():
    lot = Company(2)
    warned = [codes(lot.limit(limit, "acne")) for limit in (None, 3, None)]
    assert warned == [["group_unknown"], ["group_unknown"], []]


def test_the_number_of_limits_is_bounded(monkeypatch):
    monkeypatch.setattr(group_settings, "GROUPS_MAX", 1)
    lot = Company(2)
    assert "at most 1 " in lot.a.ask(SetLimit("other", 1, None), Failure).reason
    assert lot.limit(3).created


def test_a_reread_or_corrected_plate_of_the_waiting_car_needs_no_second_place():
    lot = Company(2)
    lot.come(A)
    for number, plate in enumerate((B, B, C), 1):
        command = AskToEnter(plate, 1, bytes([number] * 16), passage=Passage(bytes(16), number))
        assert lot.a.ask(command, Decision).reason == OK
    assert lot.reasons(C) == [OK]
    assert lot.use() == (2, 0)


def test_a_denied_driver_is_admitted_by_a_reread_once_a_place_is_free():
    lot = Company(1)
    assert lot.reasons(A, B, B) == [OK, FULL, FULL]
    assert len(lot.a.lines("denied") + lot.b.lines("denied")) == 1
    lot.a.exit(A, gate=2)
    lot.after()
    assert lot.reasons(B) == [OK]


def test_after_a_missed_exit_only_a_car_within_the_limit_comes_in_again():
    lot = Company(2, policy="forgiving")
    lot.come(A, B, C)
    assert lot.reasons(C, D, B) == [FULL, FULL, OK]
    assert lot.use() == (2, 1)


def test_near_matches_and_tags_take_places():
    lot = Company(2, (A, "OLXY77", "RFID30211"), near_match="damaged")
    assert lot.reasons("KAP1314", "RFID30211", "0LXY77") == [OK, OK, FULL]


def test_under_count_likely_a_place_is_free_when_its_car_stops_counting():
    lot = Company(2, count="likely")
    lot.apply(BOTH_WAYS)
    lot.come(A, B)
    lot.after(hours=2)
    assert lot.use() == (2, 0)
    lot.do("set_inside", inside=1)
    assert lot.use() == (1, 0)
    assert lot.reasons(C, D) == [OK, FULL]


def test_an_attendant_and_a_held_gate_let_cars_in_beyond_the_limit():
    lot = Company(1)
    lot.come(A)
    lot.do("let_in", plate=B, gate=1)
    lot.do("set_mode", gate=1, mode="open")
    lot.after()
    assert lot.reasons(C) == [OK]
    assert lot.use() == (1, 2)


def test_a_plate_that_is_erased_in_a_partition_loses_its_place_with_its_ticket():
    lot = Company(1)
    lot.after()
    lot.stage.partition("a")
    lot.come(A, B)
    assert lot.do("lot").limits == (("Acme", 1, 1, 1, 0),)
    lot.b.ask(ForgetPlate(A), Change)
    lot.stage.heal()
    lot.stage.pass_ms(5_000)
    assert lot.use() == (1, 0)


@pytest.mark.parametrize("limit", [1, 4, 5])
def test_two_connected_nodes_exceed_the_limit_by_at_most_one_car(limit):
    plates = unlike_plates(14)
    lot = Company(limit, plates)
    lot.after()
    lot.stage.auto_deliver = False
    asked = rush(lot, plates)
    lot.stage.auto_deliver = True
    assert admitted(lot, asked) in (limit, limit + 1)


def test_in_the_mode_strong_the_limit_is_exact():
    plates = unlike_plates(14)
    lot = Company(3, plates, admission="strong")
    lot.after()
    for box in (lot.a, lot.b):
        box.reaches_etcd = False
        box.submit(ReadLot())  # The cars wait for this round, and share the next one.
    asked = rush(lot, plates)
    lot.a.reaches_etcd = lot.b.reaches_etcd = True
    assert admitted(lot, asked) == 3


def test_each_side_of_a_partition_fills_the_limit_and_the_excess_survives_a_restart():
    lot = Company(2)
    lot.after()
    lot.stage.partition("a")
    assert admitted(lot, rush(lot, PLATES)) == 4
    lot.stage.heal()
    lot.stage.pass_ms(5_000)
    assert lot.use() == (2, 2)
    for box in (lot.a, lot.b):
        box.stop()
    lot.a.start()
    lot.b.start(knows=["a"])
    lot.stage.pass_ms(5_000)
    assert lot.use() == (2, 2)


def test_merged_lots_keep_the_later_limit_and_count_the_cars_of_both():
    stage = Stage()
    boxes = [stage.box(name, replica).start() for replica, name in enumerate("ab", 1)]
    for box, plate, limit in zip(boxes, PLATES, (5, 1), strict=False):
        stage.pass_ms(5_000)
        put(box, plate, group="acme")
        box.ask(SetLimit("acme", limit, None), Change)
        box.track(plate)
    assert len({box.ask(ReadLot(), Lot).lot for box in boxes}) == 2
    boxes[1].stop()
    boxes[1].start(knows=["a"])
    stage.pass_ms(15_000)
    assert {box.ask(ReadLot(), Lot).limits for box in boxes} == {(("acme", 1, 1, 1, 0),)}


def test_a_car_of_a_large_group_recounts_no_other_car():
    lot, plates = Company(100), unlike_plates(200)
    lot.a.ask(ListPlates(tuple(ListRow(1, it, group="acme") for it in plates)), ImportResult)
    for plate in plates:
        lot.a.track(plate)
    lot.use()
    with patch.object(group_counts, "rights_of", wraps=group_counts.rights_of) as recount:
        lot.leave(plates[0])
        lot.come(A)
        assert lot.use() == (100, 100)
    assert {call.args[1] for call in recount.call_args_list} == {A}
