"""A machine that loses its name hands over its changes of the list, and only those."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.outcomes import Change
from tests.support.scripted import Stage
from tests.support.tickets import PLATE, Diary
from tests.support.watching import wait_until
from tests.unit.protocol.identity.clones import clone_of, has_exited

CHANGES = {
    "a shorter ticket": (lambda it: it.add(None, 5, group="season"), "sXXs...XX"),
    "a lifted block": (
        lambda it: it.box.ask(parse_command("list_unblock", {"plate": PLATE}), Change),
        "sssssssXX",
    ),
    "a removed ticket": (lambda it: it.remove(group="season"), ".XX....XX"),
    "a removed plate": (lambda it: it.remove(), ".......XX"),
}


@pytest.mark.slow
@pytest.mark.parametrize(("change", "days"), CHANGES.values(), ids=CHANGES)
def test_a_change_applies_and_spares_the_block_that_it_has_not_seen(change, days):
    stage = Stage()
    a, _ = map(Diary, stage.found("a", "b"))
    a.add(None, None, group="season")
    a.add(2, 4, access="deny")
    clone = clone_of(a.box)
    stage.partition("clone")
    clone.start()
    a.add(8, None, access="deny")
    stage.pass_ms(3_000)
    change(Diary(clone))
    stage.heal()
    wait_until(stage, lambda: has_exited(clone))
    assert a.days() == days
