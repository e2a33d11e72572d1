"""Which settings win when two lots without a common event are merged.

`tests/sim/properties/test_merge_orders.py` plays every situation of `EXPECTED`.
"""

from itertools import combinations, product
from random import Random

import pytest

from parkingd.carpark.api.commands import SetMode, SetSpaces
from parkingd.carpark.operator.queries.dropped_settings import DroppedSettings
from parkingd.core.events.kinds import Enter, Setting
from parkingd.core.lot.registers import CLOSED, gate_key
from parkingd.core.lot.timetables import SiteTime
from parkingd.core.state.merge_notes import weight_of
from tests.support.lanes import DAY_MS, Clock, Lane, exchange, exchange_hellos, record, settle, take
from tests.support.merge_situations import (
    CLOCKS,
    LANES,
    Lanes,
    closed,
    halves,
    in_use,
    merge,
    newcomer_configured_otherwise,
    spare_tried_a_month_before,
    thresholds_in_both_halves,
    tried,
    warned,
)
from tests.support.sites import sites

# --- the situations ------------------------------------------------------------------------------


# --- what wins -----------------------------------------------------------------------------------


@pytest.mark.parametrize("body", [Enter("KA1", 1, None), Setting(gate_key(1), CLOSED, None)])
def test_a_lot_is_in_use_from_its_first_car_or_typed_setting(body) -> None:
    (a,) = sites(1)
    assert not weight_of(a.state, a.state.context).is_used
    a.mint(body)
    assert weight_of(a.state, a.state.context).is_used


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_a_car_park_keeps_its_settings_when_several_machines_join_at_once(seed: int) -> None:
    """Some machines merge with each other before they merge with the car park, in any order."""
    rng, clock = Random(seed), Clock()
    skews = [rng.choice(list(CLOCKS.values())) for _ in range(3)]
    spare = tried(clock, skews[0], 4, SetSpaces(50, None), closed(1))
    other = record(clock, ["spare-2"], 20, skew_ms=skews[1], spaces=100)
    other[0].park(6)
    other[0].type(SetSpaces(60, None), closed(3))
    new = record(clock, ["new"], 30, skew_ms=skews[2], spaces=200)
    lanes = [*in_use(clock), *spare, *other, *new]
    for lane in lanes:
        lane.skew_ms = 0
    clock.ms += 30 * DAY_MS
    pairs = list(combinations(lanes, 2))
    rng.shuffle(pairs)
    for pair in rng.sample(pairs, rng.randrange(len(pairs))):
        exchange_hellos(*pair)
    for pair in pairs:
        exchange_hellos(*pair)
        exchange(*pair)
        clock.ms += rng.choice((0, 100, 600))
    settle(lanes)
    for lane in lanes:
        assert lane.metadata.spaces == 400
        assert [lane.metadata.modes.value(gate, SiteTime(0)) for gate in (1, 2, 3)] == [
            "auto",
            "closed",
            "auto",
        ]


def test_a_blank_machine_that_meets_both_lots_adds_its_weight_to_neither() -> None:
    clock = Clock()
    lanes, (spare,) = record(clock, LANES[:2], 500, spaces=400), tried(clock, 0, 4)
    blank = joined(Lane(clock, "blank", 40), spare, lanes[0])
    take(blank, spare)
    for one, other in combinations([blank, *lanes, spare], 2):
        exchange_hellos(one, other)
    settle([blank, *lanes, spare])
    assert blank.metadata.spaces == 400


def joined(blank: Lane, *lanes: Lane) -> Lane:
    """Give a blank machine the hellos of these lanes. It joins the lot of the first."""
    for lane in lanes:
        blank.lot_merge.on_hello(lane.sender, lane.hello(), blank.now)
        blank.founding.on_hello(lane.sender, lane.hello(), blank.now)
    blank.commit()
    return blank


def test_a_machine_adds_no_weight_to_a_lot_that_it_has_not_joined() -> None:
    clock = Clock()
    lanes, (spare,) = record(clock, LANES[:2], 500, spaces=400), tried(clock, 0, 4)
    blank = joined(Lane(clock, "blank", 40), lanes[0], spare)
    exchange(blank, spare)
    assert {it.metadata.spaces for it in merge([lanes, [spare, blank]], "at once")} == {400}


def about_to_merge(clock: Clock) -> tuple[Lanes, Lanes]:
    """Three lanes and two spare machines that have exchanged hellos, but no events."""
    spares = record(clock, ["spare-1", "spare-2"], 10, spaces=100)
    lanes = record(clock, LANES, 500, spaces=400)
    for each in (lanes, spares):
        each[0].park(10)
        settle(each)
    for lane, spare in product(lanes, spares):
        exchange_hellos(lane, spare)
    return lanes, spares


def test_members_of_the_other_lot_in_a_first_snapshot_add_no_weight() -> None:
    clock = Clock()
    lanes, spares = about_to_merge(clock)
    take(spares[0], lanes[2], only=lanes[2].replica.id)
    blank = joined(Lane(clock, "blank", 40), lanes[0])
    take(blank, spares[0])
    exchange_hellos(blank, lanes[0])
    settle([blank, *lanes, *spares])
    assert blank.metadata.spaces == 400


def test_a_value_of_the_other_lot_in_a_first_snapshot_keeps_the_weight_of_that_lot() -> None:
    clock = Clock()
    lanes, spares = about_to_merge(clock)
    take(spares[1], lanes[0])
    spares[1].lot_merge.reconcile(spares[1].now)
    spares[1].commit()
    take(lanes[0], spares[1], only=spares[1].replica.id)
    blank = joined(Lane(clock, "blank", 40), lanes[0])
    take(blank, lanes[0])
    assert blank.metadata.spaces == 100
    exchange_hellos(blank, spares[0])
    settle([blank, *lanes, *spares])
    assert blank.metadata.spaces == 400


def test_a_machine_that_founded_a_lot_after_a_failed_join_keeps_its_weight() -> None:
    clock = Clock()
    (spare,) = tried(clock, 0, 1)
    lane = joined(Lane(clock, LANES[0], 500, spaces=400), spare).found()
    clock.ms += lane.shared.settings.orphan_ms
    lane.found().park(40)
    assert {it.metadata.spaces for it in merge([[lane], [spare]], "at once")} == {400}


@pytest.mark.slow
@pytest.mark.parametrize("first", range(3))
def test_of_three_values_that_of_the_busiest_lot_wins_in_any_merge_order(first: int) -> None:
    clock = Clock()
    lanes = [record(clock, [name], 10 * n, spaces=400)[0] for n, name in enumerate(LANES, start=1)]
    for lane, cars, spaces in zip(lanes, (20, 40, 30), (300, 320, 340), strict=True):
        lane.park(cars)
        lane.type(SetSpaces(spaces, None))
    merge([[lane] for lane in lanes], first)
    for lane in lanes:
        assert lane.metadata.spaces == 320
        commands = [values["command"] for values in warned(lane)]
        assert commands.count("set spaces 300") == commands.count("set spaces 340") == 1


# --- warnings ------------------------------------------------------------------------------------


def test_all_lanes_warn_about_a_dropped_setting_and_show_how_to_restore_it() -> None:
    lanes = merge(spare_tried_a_month_before(Clock(), 0), "at once")
    assert [warned(lane) for lane in lanes] == len(lanes) * [
        [
            {
                "key": "spaces",
                "value": "400",
                "name": "spare",
                "old": "50",
                "command": "set spaces 50",
            },
            {
                "key": "gate 1",
                "value": "auto",
                "name": "spare",
                "old": "closed",
                "command": "gate close 1",
            },
        ]
    ]


def test_the_restore_command_for_a_threshold_has_both_its_numbers() -> None:
    lanes = merge(thresholds_in_both_halves(Clock(), 0), 0)
    (values,) = warned(lanes[0])
    assert (values["key"], values["value"]) == ("almost-full", "80, clear at 60")
    assert values["old"] == "95, clear at 90"
    assert values["command"] == "set almost-full 95 --clear 90"


def test_a_warning_ends_when_the_value_is_set_again() -> None:
    lanes = merge(spare_tried_a_month_before(Clock(), 0), 0)
    lanes[1].type(SetSpaces(50, None), SetMode(1, "auto", None))
    settle(lanes)
    assert [warned(lane) for lane in lanes] == [[]] * len(lanes)


@pytest.mark.slow
@pytest.mark.parametrize("clock", CLOCKS)
def test_a_warning_ends_after_a_day_also_if_a_clock_was_years_ahead(clock: str) -> None:
    lanes = merge(spare_tried_a_month_before(Clock(), CLOCKS[clock]), 0)
    dropped = DroppedSettings(lanes[0].shared)
    assert len(list(dropped.warnings(lanes[0].now))) == 2
    lanes[0].clock.ms += DAY_MS - 60_000
    assert len(list(dropped.warnings(lanes[0].now))) == 2
    lanes[0].clock.ms += 120_000
    assert not list(dropped.warnings(lanes[0].now))


def test_the_reason_for_a_gate_mode_survives_a_merge() -> None:
    lanes = merge(halves(Clock(), 0), 0)
    reasons = {
        gate: {lane.metadata.mode_reason(gate, SiteTime(0)) for lane in lanes} for gate in (1, 3)
    }
    assert all("snow" in each for each in reasons[1])
    assert all("barrier is broken" in each for each in reasons[3])


def test_a_machine_that_never_had_a_peer_adopts_the_settings_without_a_warning() -> None:
    lanes = merge(newcomer_configured_otherwise(Clock(), 0), 0)
    assert [warned(lane) for lane in lanes] == [[]] * len(lanes)
