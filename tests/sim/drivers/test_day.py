"""A driver who may pass gets through, or somebody is told."""

from __future__ import annotations

import pytest

from tests.sim.drivers.scripted_day import ScriptedDay
from tests.unit.carpark.health.car_park import PEOPLE
from tools.bench.drivers.judge import MISREAD, name_of
from tools.bench.drivers.plan import SHORT, Trouble, plan

OUTAGES = {Trouble.BROKER_CLOSES.text, Trouble.RELAY_DROPS_OUT.text}


@pytest.mark.parametrize("seed", range(2))
def test_every_run_of_waiting_drivers_is_reported_and_no_message_is_about_nothing(seed):
    verdict = ScriptedDay(plan(SHORT, seed)).play()
    assert (verdict.untold_runs, verdict.needless_messages) == ([], [])
    assert {name_of(it.cause) for it in verdict.runs} == OUTAGES
    assert verdict.delayed_holders.keys() <= {*OUTAGES, MISREAD, Trouble.MACHINE_DIES.text}
    assert verdict.admitted_strangers == 0


def test_the_same_day_without_a_recipient_has_untold_runs():
    park = ScriptedDay(plan(SHORT, 0))
    for name in PEOPLE:
        park.do("notify_remove", name=name)
    assert {name_of(it.cause) for it in park.play().untold_runs} == OUTAGES
