"""A driver who may pass gets through, or somebody is told."""

import pytest

from parkingd.carpark.notifications.waiting_drivers import STRANGERS_MAX
from tests.sim.drivers.scripted_day import ScriptedDay
from tools.bench.drivers.judge import MISREAD, judge
from tools.bench.drivers.plan import OUTAGES, SHORT, STREET_ENTRANCE, Trouble, plan

OUTAGE_NAMES = {it.text for it in OUTAGES}
OF_PASSING_CAR = f"A driver waits at gate {STREET_ENTRANCE}: the plate is not on the list"


@pytest.mark.parametrize("seed", range(2))
def test_every_holder_gets_through_or_is_reported_and_only_passing_cars_cause_false_calls(seed):
    day = plan(SHORT, seed)
    park = ScriptedDay(day)
    park.play()
    verdict = judge(day, park.switchings, park.messages)
    assert verdict.untold_runs == []
    # Nothing tells a car on the street from a stranger who waits.
    assert {it.title for it in verdict.needless_messages} <= {OF_PASSING_CAR}
    assert len(verdict.needless_messages) <= STRANGERS_MAX
    assert verdict.forgotten_holders == {}
    assert verdict.delayed_holders.keys() - {Trouble.MACHINE_DIES.text} == {*OUTAGE_NAMES, MISREAD}
    assert verdict.admitted_strangers == 0

    # The day needs its messages: without them, the same pulses fail.
    silent = judge(day, park.switchings, [])
    assert len(silent.untold_runs) == len(verdict.runs) >= 3
    assert {Trouble.BROKER_CLOSES.text, Trouble.RELAY_DROPS_OUT.text} <= {
        *silent.forgotten_holders.values()
    }
