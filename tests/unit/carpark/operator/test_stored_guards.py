"""The stored writes by which a release has kept its predecessor from the gates."""

import pytest

from parkingd.carpark.api.commands import (
    Command,
    ReadLot,
    ReadSettings,
    SetRule,
)
from parkingd.core.events.kinds import Enter, Event, Exit, Setting
from parkingd.core.events.terms import Terms
from parkingd.core.lot.agreed_log import AGREED, EMPTY
from parkingd.core.lot.levels import LEVEL
from parkingd.core.lot.registers import GUARD_REASON
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.replica.agreed_head import head_after
from tests.support.ruled_lots import enter
from tests.support.scripted import Box, Stage
from tests.support.watching import wait_until

pytestmark = pytest.mark.slow

HOURS = Terms(hours="00:00-23:00", zone="UTC UTC0")


def _ask(box: Box, command: Command) -> Outcome | None:
    handle = box.submit(command)
    wait_until(box.stage, lambda: box.answer(handle) is not None)
    return box.answer(handle)


def _stored(box: Box, key: str) -> object:
    event = box.node.state.metadata.setting_event(key)
    return event and event.body.value


def _write(box: Box, key: str, value: int | str) -> None:
    box.node._shared.replica.mint(Setting(key, value, None), box.now.wall_ms)
    box.take()


@pytest.mark.parametrize("mode", ["local", "strong"])
@pytest.mark.parametrize("suffix", ["+level3", "+level6", "+level7+level6", "+level6+level3"])
def test_a_stored_suffix_of_the_mode_changes_nothing(mode: str, suffix: str) -> None:
    a, b = Stage().found("a", "b", admission=mode)
    before = _ask(a, ReadSettings())
    guard = Setting("admission", mode + suffix, None, GUARD_REASON)
    a.node._shared.replica.mint(guard, a.now.wall_ms)
    a.take()
    a.stage.pass_ms(3_000)
    assert _stored(b, "admission") == mode + suffix
    assert _ask(b, ReadLot()).admission == mode
    assert _ask(b, ReadSettings()).items[:3] == before.items[:3]
    assert suffix not in str(b.journal)
    assert enter(b, "AB1", 2).reason == "ok"


@pytest.mark.parametrize("mode", ["local", "strong"])
def test_admission_that_version_0_6_0_has_restated_keeps_its_value_and_hours(mode: str) -> None:
    a, b = Stage().found("a", "b", admission=mode)
    _ask(a, SetRule("admit", "all", None, rows=(HOURS,)))
    before = _ask(a, ReadLot())
    last = a.node.state.metadata.setting_event("admit")
    restated = Setting("admit", "known", None, GUARD_REASON, secret=last.body.value)
    a.node._shared.replica.mint_at(restated, last.time + 1)
    a.take()
    a.stage.pass_ms(3_000)
    assert _stored(b, "admit") == "known"
    assert _ask(b, ReadLot()).admit_hours == before.admit_hours is not None
    assert len(b.lines("setting")) == 1
    assert next(it for it in _ask(b, ReadSettings()).items if it.key == "admit-hours").by == "a"


def test_a_node_of_the_mode_strong_denies_cars_under_the_guard_of_a_later_version() -> None:
    (a,) = Stage().found("a", admission="strong")
    _write(a, "admission", f"strong+level{LEVEL + 1}")
    assert enter(a, "AB1", 1).warnings == ("unknown_admission_mode",)


def test_the_head_of_the_agreed_log_omits_groups_as_version_0_5_0_does() -> None:
    entry, exit_ = Enter("AB1", 1, None), Exit("AB1", 1, None)
    heads = {
        head_after(EMPTY, *(Event(AGREED, 1, 1, it) for it in bodies))
        for bodies in ((entry, exit_), (entry._replace(later=("", "a")), exit_._replace(group="a")))
    }
    assert len(heads) == 1
