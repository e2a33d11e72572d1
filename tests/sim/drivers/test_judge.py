"""The judge accepts an ideal car park, and catches each planted fault."""

from itertools import pairwise

import pytest

from parkingd.carpark.notifications.waiting_drivers import STRANGERS_MAX
from tools.bench.drivers.judge import AFTERMATH_S, Message, Switching, judge, name_of
from tools.bench.drivers.plan import (
    ENTRANCE,
    EXIT,
    GATES,
    OUTAGES,
    SHORT,
    SIDE_ENTRANCE,
    STREET_ENTRANCE,
    TAG_S,
    UNREADABLE,
    WHOLE,
    Trouble,
    plan,
)

DAY = plan(WHOLE, 0)
CAMERA, SLOW, STUCK, BROKER, STALLS, MACHINE, DROPOUTS = DAY.faults


def struck_by(fault):
    return [
        it
        for it in DAY.drivers
        if it.is_holder and fault.strikes(it.gate) and fault.is_active(it.at_s)
    ]


def waits(driver, after_s=20, reason="the plate is not on the list"):
    return Message(driver.at_s + after_s, f"A driver waits at gate {driver.gate}: {reason}")


UNSEEN, STRANDED = struck_by(BROKER), struck_by(DROPOUTS)
PASSING = [it for it in DAY.drivers if it.is_holder and it not in UNSEEN + STRANDED]
STRANGER = next(it for it in DAY.drivers if not it.is_holder and it.gate == SIDE_ENTRANCE)
OF_BROKER = Message(BROKER.begin_s + 50, "No car gets through gate 1")
OF_STUCK = Message(STUCK.begin_s + 100, "The relay of gate 2 stays on")
OTHERS = [
    OF_STUCK,
    Message(STUCK.end_s + 30, "resolved: gate 2 no longer stays on", is_all_clear=True),
    OF_BROKER,
    Message(BROKER.end_s + 30, "resolved: mqtt works again", is_all_clear=True),
    Message(MACHINE.begin_s + 80, "lane-2 is down"),
    Message(MACHINE.end_s + 30, "resolved: lane-2 is back", is_all_clear=True),
]
OF_DROPOUTS = Message(DROPOUTS.end_s + 20, "The relay of gate 2 misses cars")
MESSAGES = [*OTHERS, *map(waits, STRANDED), OF_DROPOUTS]


def replaced(message, *others):
    return [*(it for it in MESSAGES if it != message), *others]


def pulses(drivers=PASSING, after_s=0.1):
    return [Switching(it.at_s + after_s, it.gate) for it in drivers]


def untold(verdict):
    return [name_of(it.cause) for it in verdict.untold_runs]


def test_an_ideal_car_park_delays_only_the_drivers_of_its_outages():
    verdict = judge(DAY, pulses(), MESSAGES)
    assert verdict.delayed_holders.keys() == {"broker closes", "relay drops out"}
    assert (len(verdict.runs), verdict.untold_runs, verdict.needless_messages) == (3, [], [])
    assert verdict.forgotten_holders == {}
    assert (verdict.admitted_strangers, set(verdict.pulse_counts)) == (0, {1})


@pytest.mark.parametrize(
    "instead",
    [
        [],
        [OF_DROPOUTS._replace(at_s=STRANDED[2].at_s + 181)],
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
        Message(STUCK.begin_s + 50, "No car gets through gate 2"),
        waits(STRANDED[0], 25),
        waits(PASSING[0], 5),
        waits(STRANGER, reason="the relay has confirmed no pulse"),
    ],
    ids=lambda it: it.title,
)
def test_a_planted_message_is_about_nothing(planted):
    assert judge(DAY, pulses(), [*MESSAGES, planted]).needless_messages == [planted]


def test_a_message_about_a_waiting_stranger_is_needed():
    assert judge(DAY, pulses(), [*MESSAGES, waits(STRANGER)]).needless_messages == []


@pytest.mark.parametrize(("pulse_s", "is_needless"), [(12, True), (24, False)])
def test_a_message_is_needed_only_until_its_driver_gets_through(pulse_s, is_needless):
    verdict = judge(DAY, pulses() + pulses(STRANDED[:1], pulse_s), MESSAGES)
    assert verdict.needless_messages == ([waits(STRANDED[0])] if is_needless else [])


def test_a_stuck_relay_needs_a_warning():
    assert untold(judge(DAY, pulses(), replaced(OF_STUCK))) == ["relay sticks"]


def test_the_body_of_a_warning_can_tell_of_a_further_run():
    stalled = [it for it in struck_by(STALLS) if it.gate in (ENTRANCE, SIDE_ENTRANCE)]
    switchings = pulses(set(PASSING) - set(stalled)) + pulses(stalled, 12)
    warning = Message(STALLS.end_s + 20, "Several drivers at gate 1 got no pulse")
    assert untold(judge(DAY, switchings, [*MESSAGES, warning])) == ["disks stall"]
    warning = warning._replace(lines=["Several drivers at gate 3 got no pulse."])
    assert untold(judge(DAY, switchings, [*MESSAGES, warning])) == []


def test_a_stranded_holder_needs_a_message_although_the_fault_is_known():
    earlier = OF_DROPOUTS._replace(at_s=STRANDED[1].at_s - 10)
    verdict = judge(DAY, pulses(), replaced(waits(STRANDED[1]), earlier))
    assert verdict.forgotten_holders == {STRANDED[1]: "relay drops out"}


@pytest.mark.parametrize(("after_s", "forgotten"), [(60, []), (61, UNSEEN[:1])])
def test_the_warning_about_the_broker_covers_its_holders_from_a_minute_before(after_s, forgotten):
    warning = OF_BROKER._replace(at_s=UNSEEN[0].at_s + after_s)
    assert list(judge(DAY, pulses(), replaced(OF_BROKER, warning)).forgotten_holders) == forgotten


@pytest.mark.parametrize(("count", "causes"), [(2, []), (3, ["no fault"])])
def test_three_waiting_holders_are_a_run_even_without_a_planned_fault(count, causes):
    lost = [it for it in PASSING if it.gate == EXIT and it.at_s > STUCK.end_s + 10][:count]
    assert untold(judge(DAY, pulses(set(PASSING) - set(lost)), MESSAGES)) == causes


def test_the_warning_about_the_broker_does_not_cover_lost_late_plates():
    served = [it for it in PASSING if not it.late_s or it.at_s < SLOW.end_s]
    assert untold(judge(DAY, pulses(served), MESSAGES)) == ["late plate"]


def test_denied_misread_holders_are_no_run_but_each_needs_a_message():
    # The warning about the broker also covers the holders who come just after its return.
    misread = [it for it in PASSING if it.reading != it.plate and it.gate != EXIT]
    served = set(PASSING) - {it for it in misread if not 0 <= it.at_s - BROKER.end_s <= AFTERMATH_S}
    verdict = judge(DAY, pulses(served), MESSAGES)
    assert verdict.delayed_holders["misread"] >= 3
    assert untold(verdict) == []
    denied = set(PASSING) - set(served)
    assert verdict.forgotten_holders.keys() == denied
    assert judge(DAY, pulses(served), [*MESSAGES, *map(waits, denied)]).forgotten_holders == {}


def test_a_holder_who_needs_the_tag_is_delayed_but_has_got_through():
    tagged = [it for it in PASSING if it.tag]
    verdict = judge(DAY, pulses(set(PASSING) - set(tagged)) + pulses(tagged, TAG_S), MESSAGES)
    assert (verdict.delayed_holders["misread"], verdict.forgotten_holders) == (len(tagged), {})


def test_late_pulses_repeated_pulses_and_admitted_strangers_are_counted():
    verdict = judge(DAY, pulses(DAY.drivers, 2.1) * 2, [])
    holders = sum(it.is_holder for it in DAY.drivers)
    assert verdict.delayed_holders.total() == holders
    assert verdict.admitted_strangers == len(DAY.drivers) - holders > 0
    assert (untold(verdict), set(verdict.pulse_counts)) == (["relay sticks"], {2})


@pytest.mark.parametrize("schedule", [WHOLE, SHORT], ids=["whole", "short"])
def test_a_plan_has_every_trouble_and_one_driver_at_a_gate_at_a_time(schedule):
    day = plan(schedule, 0)
    assert day == plan(schedule, 0) != plan(schedule, 1)
    assert {it.trouble for it in day.faults} == set(Trouble)
    assert not any(Trouble.CAMERA_RESTARTS in day.troubles_at(it.at_s) for it in day.drivers)
    assert all(it.is_holder == (it.plate in day.holders) for it in day.drivers)
    for gate in GATES:
        drivers = [it for it in day.drivers if it.gate == gate]
        assert all(first.leaves_s <= second.at_s for first, second in pairwise(drivers))


@pytest.mark.parametrize("schedule", [WHOLE, SHORT], ids=["whole", "short"])
def test_a_plan_has_every_kind_of_driver_and_a_holder_at_the_onset_of_each_outage(schedule):
    day = plan(schedule, 0)
    assert any(it.drives_through and it.gate == ENTRANCE for it in day.drivers)
    assert any(it.plate in it.candidates for it in day.drivers)
    street = [it for it in day.drivers if it.gate == STREET_ENTRANCE and it.is_holder]
    assert sum(it.reading == UNREADABLE for it in street) > STRANGERS_MAX
    assert any(it.is_read_after_tag for it in street)
    assert {bool(it.retry_s) for it in street if it.passing_cars} == {True, False}
    visits = [[it.gate for it in day.drivers if it.plate == plate] for plate in day.tags]
    assert [SIDE_ENTRANCE, EXIT, SIDE_ENTRANCE] in visits
    arrivals = {(it.gate, it.at_s) for it in day.drivers if it.is_holder and it.may_wait}
    for fault in (it for it in day.faults if it.trouble in OUTAGES):
        gates = filter(fault.strikes, GATES)
        assert {(gate, it.start) for gate in gates for it in fault.spells} <= arrivals
