"""A shared permit is in use exactly while its car counts, and a denial names both."""

import pytest

from parkingd.carpark.api.commands import ForgetPlate, ReadLot, SetGroupSpaces
from parkingd.carpark.api.outcomes import Change, Lot
from parkingd.core.events.terms import Terms
from parkingd.devices.mqtt.events import without_plates
from parkingd.storage.history.journal import line_document
from tests.support.counted_lot import BOTH_WAYS, LOOP_OUT, PLATES, UNREAD, CountedLot
from tests.support.ruled_lots import enter, lot_with, put, seen_by_a_lane
from tests.support.scripted import Stage
from tests.support.watching import serves

FIRST = ("KAPI314", "KAPI315", "RFID30211")
SECOND = PLATES[3:]

EVENTS = {
    "unreadable": (BOTH_WAYS, lambda lot: lot.leave(UNREAD), 0),
    "stranger": (BOTH_WAYS, lambda lot: lot.leave("OLXY77"), 0),
    "like two cars": (BOTH_WAYS, lambda lot: lot.leave("KAPI316"), 1),
    "tag": (BOTH_WAYS, lambda lot: lot.leave(FIRST[2]), 1),
    "similar tag": (BOTH_WAYS, lambda lot: lot.leave("RFID30212"), 0),
    "loop": (LOOP_OUT, lambda lot: lot.leave(UNREAD), 1),
    "count by hand": (BOTH_WAYS, lambda lot: lot.do("set_inside", inside=2), 1),
    "stay limit": (BOTH_WAYS, lambda lot: lot.do("set_stay_hours", stay_hours=1), 3),
    "removal": (BOTH_WAYS, lambda lot: (lot.leave(UNREAD), lot.do("remove", plate=FIRST[0])), 1),
}
"""The devices, what happens, and how many permits that frees under `count likely`."""


def use_three_permits(lot):
    lot.do("set_admit", admit="known")
    for permit, plates in enumerate(zip(FIRST, SECOND, strict=True)):
        for plate in plates:
            lot.do("list_add", plate=plate, permit=f"P{permit}")
    lot.come(*FIRST)
    lot.after(hours=2)


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["forgiving", "soft", "strict"])
@pytest.mark.parametrize("event", EVENTS)
def test_as_many_permits_become_free_as_cars_stop_counting(event, policy):
    devices, happen, freed = EVENTS[event]
    lot = CountedLot(Stage())
    lot.apply(devices)
    lot.do("set_count", count="likely")
    lot.do("set_policy", policy=policy)
    use_three_permits(lot)
    happen(lot)
    assert lot.after() == 3 - freed
    reasons = sorted(lot.enter(it).reason for it in SECOND)
    assert reasons == ["ok"] * freed + ["permit_in_use"] * (3 - freed)
    assert lot.after() == 3


@pytest.mark.slow
@pytest.mark.parametrize("admission", ["local", "strong"])
@pytest.mark.parametrize("reading", [UNREAD, "KAPI316"])
def test_under_an_exact_count_a_doubtful_exit_excuses_only_the_car_itself(admission, reading):
    lot = CountedLot(Stage(), admission=admission)
    use_three_permits(lot)
    lot.leave(reading)
    assert {lot.enter(it).reason for it in SECOND} == {"permit_in_use"}
    assert lot.enter(FIRST[0]).reason == "ok"
    lot.do("remove", plate=FIRST[1])
    assert [lot.enter(it).decision for it in SECOND] == ["denied", "admitted", "denied"]


def share_permit(box):
    for plate in ("FIRST1", "OTHER2"):
        put(box, plate, Terms(permit="Bay 7"), group="season")
    box.track("FIRST1")
    box.stage.pass_ms(1_000)


@pytest.mark.parametrize(("admit", "reason"), [("known", "permit_in_use"), ("all", "full")])
def test_the_denial_of_another_node_names_permit_and_car_but_not_to_lanes(admit, reason):
    a, b = lot_with("a", "b", admit=admit)
    a.ask(SetGroupSpaces("season", a.ask(ReadLot(), Lot).spaces, None), Change)
    share_permit(a)
    denied = enter(a, "OTHER2", min(serves(b)))
    assert (denied.reason, denied.owner) == (reason, "b")
    assert "the permit Bay 7 is in use: FIRST1 is inside" in (denied.hint, *denied.warnings)
    (event,) = (line_document(it) for it in b.lines() if it.type == "denied")
    assert (event["permit"], event["used_by"]) == ("Bay 7", "FIRST1")
    for restricted in (seen_by_a_lane(denied), str(without_plates(event))):
        assert "FIRST1" not in restricted
        assert "Bay 7" not in restricted


@pytest.mark.parametrize("forgotten", ["FIRST1", "OTHER2"])
def test_erasing_either_car_removes_the_permit_and_its_user_from_the_denial(forgotten):
    (a,) = lot_with("a", admit="known")
    share_permit(a)
    enter(a, "OTHER2")
    a.exit("FIRST1")
    (line,) = (it for it in a.lines() if it.type == "denied")
    assert len(line.detail) == 2
    a.ask(ForgetPlate(forgotten), Change)
    a.stage.pass_ms(2_000)
    (erasure,) = (it for batch in a.batches for it in batch.journal_erased)
    assert erasure.without(line).detail == ()


def test_a_blocked_car_at_an_open_gate_is_marked_and_takes_no_reserved_space():
    lot = CountedLot(Stage())
    lot.do("set_group_spaces", group="staff", spaces=2)
    lot.do("set_mode", gate=1, mode="open")
    for plate, access in zip(PLATES, ("deny", "allow"), strict=False):
        lot.do("list_add", plate=plate, group="staff", access=access)
        assert lot.enter(plate).reason == "ok"
    assert lot.after() == 2
    assert lot.do("lot").groups == (("staff", 2, 1),)
    for box in (lot.a, lot.b):
        events = [line_document(it) for it in box.lines() if it.type == "admitted"]
        assert [it.get("blocked") for it in events] == [True, None]
