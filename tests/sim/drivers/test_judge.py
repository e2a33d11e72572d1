"""The judge accepts an ideal car park, and catches each planted fault."""

from __future__ import annotations

from itertools import pairwise

import pytest

from tools.bench.drivers.judge import Message, Switching, judge, name_of
from tools.bench.drivers.plan import ENTRANCE, EXIT, SHORT, WHOLE, Trouble, plan

DAY = plan(WHOLE, 0)
CAMERA, SLOW, BROKER, MACHINE, DROPOUTS = DAY.faults
PASSING = [
    driver
    for driver in DAY.drivers
    if driver.is_holder
    and not any(
        it.trouble.gate == driver.gate and it.is_active(driver.at_s) for it in (BROKER, DROPOUTS)
    )
]
OTHERS = [
    Message(BROKER.begin_s + 70, "No car gets through gate 1"),
    Message(BROKER.end_s + 30, "resolved: mqtt works again", is_all_clear=True),
    Message(MACHINE.begin_s + 80, "lane-2 is down"),
    Message(MACHINE.end_s + 30, "resolved: lane-2 is back", is_all_clear=True),
]
OF_DROPOUTS = Message(DROPOUTS.begin_s + 120, "The relay of gate 2 misses cars")
MESSAGES = [*OTHERS, OF_DROPOUTS]


def pulses(drivers=PASSING, after_s=0.1):
    return [Switching(it.at_s + after_s, it.gate) for it in drivers]


def untold(verdict):
    return [name_of(it.cause) for it in verdict.untold_runs]


def test_an_ideal_car_park_delays_only_the_drivers_of_its_outages():
    verdict = judge(DAY, pulses(), MESSAGES)
    assert verdict.delayed_holders.keys() == {"broker closes", "relay drops out"}
    assert (len(verdict.runs), verdict.untold_runs, verdict.needless_messages) == (2, [], [])
    assert (verdict.admitted_strangers, set(verdict.pulse_counts)) == (0, {1})


@pytest.mark.parametrize(
    "instead",
    [
        [],
        [OF_DROPOUTS._replace(at_s=DAY.end_s)],
        [OF_DROPOUTS._replace(at_s=DROPOUTS.begin_s - 1)],
        [OF_DROPOUTS._replace(title="The relay of gate 1 misses cars")],
        [OF_DROPOUTS._replace(is_all_clear=True)],
    ],
    ids=["silence", "too late", "too early", "other gate", "all-clear"],
)
def test_a_run_needs_a_timely_warning_about_its_gate(instead):
    assert untold(judge(DAY, pulses(), OTHERS + instead)) == ["relay drops out"]


@pytest.mark.parametrize(
    "planted",
    [
        Message(CAMERA.begin_s + 100, "No car gets through gate 2"),
        Message(CAMERA.end_s + 30, "resolved: gate 2 works again", is_all_clear=True),
        Message(SLOW.begin_s + 70, "No car gets through gate 1"),
        Message(BROKER.begin_s + 80, "The barrier of gate 1 does not open"),
        Message(BROKER.begin_s + 80, "The disk is slow"),
        Message(BROKER.end_s - 5, "resolved: gate 1 works again", is_all_clear=True),
        Message(BROKER.end_s + 200, "The broker is down"),
        Message(MACHINE.end_s + 20, "lane-2 is cut off"),
        OF_DROPOUTS._replace(at_s=OF_DROPOUTS.at_s + 1),
    ],
    ids=lambda it: it.title,
)
def test_a_planted_message_is_about_nothing(planted):
    assert judge(DAY, pulses(), [*MESSAGES, planted]).needless_messages == [planted]


@pytest.mark.parametrize(("count", "causes"), [(2, []), (3, ["no fault"])])
def test_three_waiting_holders_are_a_run_even_without_a_planned_fault(count, causes):
    lost = [it for it in PASSING if it.gate == EXIT][:count]
    assert untold(judge(DAY, pulses(set(PASSING) - set(lost)), MESSAGES)) == causes


def test_the_warning_about_the_broker_does_not_cover_lost_late_plates():
    served = [it for it in PASSING if not it.late_s or it.at_s < SLOW.end_s]
    assert untold(judge(DAY, pulses(served), MESSAGES)) == ["late plate"]


def test_denied_misread_holders_are_delayed_but_are_no_run():
    served = [it for it in PASSING if it.gate == EXIT or it.reading == it.plate]
    verdict = judge(DAY, pulses(served), MESSAGES)
    assert verdict.delayed_holders["misread"] >= 3
    assert untold(verdict) == []


def test_late_pulses_repeated_pulses_and_admitted_strangers_are_counted():
    verdict = judge(DAY, pulses(DAY.drivers, 2.1) * 2, [])
    holders = sum(it.is_holder for it in DAY.drivers)
    assert verdict.delayed_holders.total() == holders
    assert verdict.admitted_strangers == len(DAY.drivers) - holders > 0
    assert (verdict.runs, set(verdict.pulse_counts)) == ([], {2})


@pytest.mark.parametrize("schedule", [WHOLE, SHORT], ids=["whole", "short"])
def test_a_plan_has_every_trouble_and_one_driver_at_a_gate_at_a_time(schedule):
    day = plan(schedule, 0)
    assert day == plan(schedule, 0) != plan(schedule, 1)
    assert {it.trouble for it in day.faults} == set(Trouble)
    assert not any(Trouble.CAMERA_RESTARTS in day.troubles_at(it.at_s) for it in day.drivers)
    assert all(it.is_holder == (it.plate in day.holders) for it in day.drivers)
    for gate in (ENTRANCE, EXIT):
        drivers = [it for it in day.drivers if it.gate == gate]
        assert all(first.leaves_s <= second.at_s for first, second in pairwise(drivers))
