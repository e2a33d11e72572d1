"""The guard and the format that keep older versions away from settings that they would misread."""

from __future__ import annotations

import pytest

from parkingd.core.events.kinds import Enter, Event, Exit, Setting
from parkingd.core.events.terms import Terms
from parkingd.core.lot.agreed_log import AGREED, EMPTY
from parkingd.core.lot.guarded_levels import LEVEL_OF_HOLIDAYS, LEVEL_OF_TIMETABLES
from parkingd.core.lot.levels import LEVEL, level_key
from parkingd.core.lot.registers import GUARD_REASON
from parkingd.core.remarks import code_of
from parkingd.protocol.api.commands import (
    Command,
    ReadLot,
    ReadSettings,
    SetHolidays,
    SetLimit,
    SetMode,
    SetRule,
    SetTimetable,
)
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcomes import Change, Failure, Outcome
from parkingd.protocol.replica.replica import head_after
from tests.support.ruled_lots import enter
from tests.support.scripted import Box, Stage
from tests.support.watching import wait_until, warns

pytestmark = pytest.mark.slow

HOURS = Terms(hours="00:00-23:00", zone="UTC UTC0")
LIMIT = SetLimit("acme", 10, None)
NEW = (
    LIMIT,
    SetMode(1, "open", None, for_s=60),
    SetTimetable(1, "open", (HOURS,), None),
    SetRule("admit", "all", None, rows=(HOURS,)),
)
ROWS = HOURS._replace(days="mon"), HOURS._replace(days="sat")
OF_LEVEL_7 = (
    SetHolidays("2099-12-24", None),
    SetTimetable(1, "closed", ROWS, None),
    SetRule("admit", "all", None, rows=ROWS),
)


def _ask(box: Box, command: Command) -> Outcome | None:
    handle = box.submit(command)
    wait_until(box.stage, lambda: box.answer(handle) is not None)
    return box.answer(handle)


def _stored(box: Box, key: str) -> object:
    event = box.node.state.metadata.setting_event(key)
    return event and event.body.value


def _has_new_format(box: Box) -> bool:
    return any(it.needed_level == LEVEL_OF_TIMETABLES for it in box.batches)


def _write(box: Box, key: str, value: int | str) -> None:
    box.node._shared.replica.mint(Setting(key, value, None), box.now.wall_ms)
    box.take()


@pytest.mark.parametrize("mode", ["local", "strong"])
@pytest.mark.parametrize("command", NEW, ids=lambda it: type(it).__name__)
def test_a_new_setting_marks_every_node_invisibly(command: Command, mode: str) -> None:
    a, b = Stage().found("a", "b", admission=mode)
    before = _ask(a, ReadSettings())
    assert isinstance(_ask(a, command), Change)
    assert _stored(a, "admission") == f"{mode}+level6"
    late = a.stage.box("c", 9, admission=mode).start(knows=["a"], has_peers=True)
    a.stage.pass_ms(3_000)
    for box in (a, b, late):
        assert _has_new_format(box)
        assert _ask(box, ReadLot()).admission == mode
        assert _ask(box, ReadSettings()).items[:3] == before.items[:3]
        assert "level6" not in str(box.journal)
    assert enter(b, "AB1", 2).reason == "ok"


def test_other_settings_and_removals_keep_the_way_back_open() -> None:
    (a,) = Stage().found("a")
    removals = (
        SetLimit("acme", None, None),
        SetTimetable(1, "open", (), None),
        SetHolidays("none", None),
    )
    for command in (*removals, SetMode(1, "open", None), SetRule("admit", "known", None)):
        a.ask(command, Change)
    a.stage.pass_ms(2_000)
    assert (_stored(a, "admission"), _has_new_format(a)) == (None, False)


def test_the_hello_of_a_member_goes_before_the_record() -> None:
    a, b = Stage().found("a", "b")
    (member,) = a.node._shared.members.alive()
    member.level = 5
    assert a.ask(LIMIT, Failure).reason.values == {"names": "b"}
    assert not _has_new_format(a)
    member.level = 6
    for box in (a, b):
        _write(a, level_key(box.replica), 5)
    a.ask(LIMIT, Change)


def test_the_guard_survives_a_merge_with_a_later_write_of_its_register() -> None:
    stage = Stage()
    a, b = (stage.box(name, place).start() for place, name in enumerate("ab", 1))
    stage.pass_ms(6_000)
    b.ask(LIMIT, Change)
    stage.pass_ms(1_000)
    _write(a, "admission", "local+level3")
    b.start(knows=["a"])
    stage.pass_ms(10_000)
    for box in (a, b):
        assert (_stored(box, "admission"), _has_new_format(box)) == ("local+level6", True)


@pytest.mark.parametrize("mode", ["local", "strong"])
def test_admission_that_version_0_6_0_has_restated_keeps_its_value_and_hours(mode: str) -> None:
    a, b = Stage().found("a", "b", admission=mode)
    _ask(a, NEW[-1])
    before = _ask(a, ReadLot())
    last = a.node.state.metadata.setting_event("admit")
    restated = Setting("admit", "known", None, GUARD_REASON, secret=last.body.value)
    a.node._shared.replica.mint_at(restated, last.time + 1)
    a.take()
    a.stage.pass_ms(3_000)
    assert _stored(b, "admit") == "known"
    assert _ask(b, ReadLot()).admit_hours == before.admit_hours is not None
    assert len(b.lines("setting")) == 1


@pytest.mark.parametrize("command", OF_LEVEL_7, ids=lambda it: type(it).__name__)
def test_holidays_and_rows_wait_for_the_upgrade_and_then_close_the_way_back(
    command: Command,
) -> None:
    a, b = Stage().found("a", "b")
    (member,) = a.node._shared.members.alive()
    member.level = LEVEL_OF_TIMETABLES
    assert a.ask(NEW[1], Change).warnings == ()
    assert "needs version 0.7.0 on b" in a.ask(command, Failure).reason
    assert (_stored(a, "admission"), _ask(a, ReadLot()).needs_version) == ("local+level6", "0.6.0")

    member.level = LEVEL
    warning = a.ask(command, Change).warnings[0]
    assert (warning.code, warning.values) == ("way_back_closed", {"version": "0.6.0"})
    assert "way_back_closed" not in map(code_of, a.ask(command, Change).warnings)
    a.ask(NEW[2], Change)  # A setting of a lower level does not lower the guard.
    a.stage.pass_ms(2_000)
    for box in (a, b):
        assert _stored(box, "admission") == "local+level7+level6"
        lot = _ask(box, ReadLot())
        assert (lot.admission, lot.needs_version) == ("local", "0.7.0")
        assert max(it.needed_level for it in box.batches) == LEVEL_OF_HOLIDAYS

    assert not warns(a, WarningKind.MEMBER_NEEDS_UPGRADE)
    member.level = LEVEL_OF_TIMETABLES
    wait_until(a.stage, lambda: warns(a, WarningKind.MEMBER_NEEDS_UPGRADE, name="b"))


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
