"""Settings of a running lot: spaces, thresholds, gates held open or closed, and their reasons."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Command,
    NameGate,
    ReadLog,
    ReadLot,
    ReadSettings,
    SetGates,
    SetMode,
    SetSpaces,
    SetThreshold,
    Track,
)
from parkingd.carpark.api.outcomes import (
    Change,
    Entry,
    LogPage,
    Lot,
    SettingChange,
    SettingList,
    SettingRow,
)
from parkingd.core.lot.registers import Thresholds
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcome import ErrorCode, Failure
from tests.support.rows import LOG_DETAIL
from tests.support.scripted import Box, Stage
from tests.support.watching import REQUEST, enter, gates_are_settled, rows, serves, warns


def setting(box: Box, key: str) -> SettingRow:
    """The row that `parkingd-ctl settings` shows for this key."""
    (row,) = (row for row in box.ask(ReadSettings(), SettingList).items if row.key == key)
    return row


def lot(box: Box) -> Lot:
    return box.ask(ReadLot(), Lot)


def fill(box: Box, cars: int) -> None:
    for number in range(cars):
        box.track(f"KA{number}")


def refusal(box: Box, command: Command) -> Failure:
    """Submit a command that must fail, and check that nothing was recorded."""
    own = box.node.own_seq
    failure = box.ask(command, Failure)
    assert box.node.own_seq == own
    return failure


# --- audit trail --------------------------------------------------------------------------


def test_every_node_reports_who_changed_a_setting_when_and_why() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    assert setting(b, "spaces") == SettingRow(
        "spaces", 100, None, "a", setting(a, "spaces").time, "founded"
    )
    assert setting(b, "almost-full") == SettingRow("almost-full", 90, None, None, None, "")
    change = a.ask(SetSpaces(120, None, reason="level 2 is open"), Change)
    assert change.settings == (SettingChange("spaces", 100, 120),)
    at_ms = a.now.wall_ms
    for box in (a, b):
        result = setting(box, "spaces")
        assert result == SettingRow("spaces", 120, 100, "a", result.time, "level 2 is open")
        assert result.time == at_ms
    handle = b.submit(ReadLog())
    b.tick()
    page = b.answer(handle)
    assert isinstance(page, LogPage)
    assert "spaces: 100 -> 120 (level 2 is open)" in [row[LOG_DETAIL] for row in page.rows]


def test_a_setting_and_its_reason_survive_a_restart_and_a_snapshot() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", log_events_max=1)
    a.ask(SetThreshold("almostfull", 80, 70, None, reason="fair"), Change)
    a.ask(SetMode(2, "closed", None, "ice"), Change)
    stage.pass_ms(3_000)
    b.stop()
    b.start(knows=["a"])
    c = stage.box("c", 9).start(knows=["a"])
    stage.pass_ms(6_000)
    for box in (b, c):
        assert lot(box).thresholds == Thresholds(80, 70, 100, 100)
        assert setting(box, "almost-full").reason == "fair"
        assert (rows(box)[2].mode, rows(box)[2].mode_reason) == ("closed", "ice")
        assert setting(box, "gate-2").old == "auto"
    assert len({box.node.state.checksum() for box in (a, b, c)}) == 1


def test_a_conditional_change_requires_the_expected_current_value() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    assert a.ask(SetSpaces(120, REQUEST, current=100), Change).created
    failure = refusal(b, SetSpaces(130, None, current=100))
    assert (failure.code, failure.reason) == (
        ErrorCode.NOT_CURRENT,
        "spaces is 120, not 100: nothing was changed",
    )
    assert refusal(a, SetGates(5, None, current=3)).code == ErrorCode.NOT_CURRENT
    failure = refusal(a, SetThreshold("full", 90, None, None, current=99))
    assert failure.code == ErrorCode.NOT_CURRENT
    a.ask(SetMode(2, "closed", None, current="auto"), Change)
    failure = refusal(b, SetMode(2, "open", None, current="auto"))
    assert failure.reason == "gate-2 is closed, not auto: nothing was changed"
    assert b.ask(SetSpaces(130, None, current=120), Change).what == "spaces: 120 -> 130"
    # A retry is recognised as such, whatever the current value is.
    assert "repeated" in b.ask(SetSpaces(120, REQUEST, current=100), Change).warnings
    assert lot(a).spaces == 130


@pytest.mark.parametrize(
    "command",
    [SetThreshold("almostfull", 80, 70, REQUEST), SetMode(2, "closed", REQUEST, "ice")],
)
def test_a_setting_is_idempotent_on_every_node(command: Command) -> None:
    stage = Stage()
    boxes = stage.found("a", "b")
    boxes[0].ask(command, Change)
    for box in boxes:
        own = box.node.own_seq
        assert "repeated" in box.ask(command, Change).warnings
        reused = box.ask(SetSpaces(9, REQUEST), Failure)
        assert reused.code == ErrorCode.REQUEST_REUSED
        assert box.node.own_seq == own


# --- thresholds ----------------------------------------------------------------------------------


def test_a_threshold_keeps_its_hysteresis_unless_clear_is_given() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    change = a.ask(SetThreshold("almostfull", 80, None, None), Change)
    assert change.what == "almost-full: 90 -> 80, almost-full-clear: 88 -> 78"
    assert a.ask(SetThreshold("full", 95, None, None), Change).created
    assert lot(a).thresholds == Thresholds(80, 78, 95, 95)
    assert a.ask(SetThreshold("almostfull", 1, None, None), Change).created
    assert lot(a).thresholds.almost_full_clear == 1
    assert stage.mono_ms


@pytest.mark.parametrize("key", ["almostfull", "full"])
def test_a_clear_level_above_the_threshold_is_refused(key: str) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    failure = refusal(a, SetThreshold(key, 80, 85, None))
    assert failure.code == ErrorCode.USAGE
    assert "cannot be clear at 85 % when it begins at 80 %" in failure.reason
    assert stage.mono_ms


def test_a_lot_stays_almost_full_down_to_the_clear_level_on_all_nodes() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", spaces=20)
    a.ask(SetThreshold("almostfull", 90, 80, None), Change)
    words = []
    for number in range(1, 19):
        (a, b)[number % 2].track(f"KA{number}")
        words.append(lot(a).state)
    assert words == ["open"] * 17 + ["almost_full"]
    words = []
    for number in range(1, 4):
        (a, b)[number % 2].exit(f"KA{number}")
        words.append(lot(a).state)
        assert lot(b).state == words[-1]
    assert words == ["almost_full", "almost_full", "open"]
    a.track("KB1")
    assert (lot(a).state, lot(b).state) == ("open", "open")
    assert (a.node.state.checksum(), lot(a).inside) == (b.node.state.checksum(), 16)


@pytest.mark.slow
def test_the_almost_full_state_survives_a_restart_and_reaches_a_new_node() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", spaces=100)
    fill(a, 90)
    b.exit("KA1")
    assert (lot(a).inside, lot(a).state, lot(b).state) == (89, "almost_full", "almost_full")
    a.stop()
    a.start(knows=["b"])
    c = stage.box("c", 9).start(knows=["b"])
    stage.pass_ms(6_000)
    assert [lot(box).state for box in (a, b, c)] == ["almost_full"] * 3


def test_all_nodes_show_the_same_fullness_after_a_partition_heals() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", spaces=100)
    fill(a, 86)
    stage.partition("a")
    for number in range(3):
        a.track(f"A{number}")
        b.track(f"B{number}")
    assert (lot(a).state, lot(b).state) == ("open", "open")
    stage.heal()
    stage.pass_ms(8_000)
    assert [lot(box).state for box in (a, b)] == ["almost_full"] * 2
    for number in range(3):
        b.exit(f"B{number}")
    assert [(lot(box).inside, lot(box).state) for box in (a, b)] == [(89, "almost_full")] * 2
    a.exit("A0")
    a.exit("A1")
    assert [(lot(box).inside, lot(box).state) for box in (a, b)] == [(87, "open")] * 2


def test_traffic_at_the_threshold_writes_the_fullness_register_once() -> None:
    stage = Stage()
    (a,) = stage.found("a", spaces=100)
    fill(a, 89)
    own = a.node.own_seq
    for _ in range(5):
        a.track("KB1")
        a.exit("KB1")
    assert a.node.own_seq == own + 10 + 1
    assert stage.mono_ms


def test_the_founder_takes_its_thresholds_from_its_configuration_and_others_warn() -> None:
    stage = Stage()
    a = stage.box("a", 1, thresholds=Thresholds(80, 75, 100, 100)).start()
    stage.pass_ms(2_000)
    b = stage.box("b", 2).start(knows=["a"])
    b.node._shared.configured = frozenset({"almost_full", "full"})
    stage.pass_ms(5_000)
    assert lot(b).thresholds == Thresholds(80, 75, 100, 100)
    assert warns(b, WarningKind.CONFIGURATION_DIFFERS, key="almost_full", value=80, own=90)
    assert not warns(a, WarningKind.CONFIGURATION_DIFFERS)
    assert not warns(b, WarningKind.CONFIGURATION_DIFFERS, key="full")


# --- gates held open or closed -------------------------------------------------------------------


def test_a_closed_gate_denies_on_every_node_and_does_not_affect_other_gates() -> None:
    stage = Stage()
    boxes = a, b, _ = stage.found("a", "b", "c")
    gate, other = min(serves(b)), min(serves(a))
    a.ask(SetMode(gate, "closed", None, "ice"), Change)
    result = [enter(box, "KA1", gate) for box in boxes]
    assert [(each.decision, each.reason) for each in result] == [("denied", "gate_closed")] * 3
    assert enter(a, "KA1", other).decision == "admitted"
    # A car may still pass a closed gate, and `track` records it.
    assert b.ask(Track("KA2", gate, None), Entry).warnings == ()
    b.ask(SetMode(gate, "auto", None), Change)
    assert enter(a, "KA3", gate).decision == "admitted"
    assert gates_are_settled(list(boxes))


def test_an_open_gate_admits_into_a_full_lot_but_no_car_that_is_inside() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", spaces=2)
    gate, other = min(serves(b)), min(serves(a))
    fill(a, 2)
    a.ask(SetMode(gate, "open", None, "fire"), Change)
    assert enter(a, "KB1", other).reason == "full"
    result = enter(a, "KB1", gate)
    assert (result.decision, result.reason, result.free) == ("admitted", "ok", -1)
    stage.pass_ms(10_000)
    assert enter(b, "KB1", gate).reason == "already_inside"
    assert [(lot(box).inside, lot(box).overbooked) for box in (a, b)] == [(3, 1)] * 2
    assert warns(b, WarningKind.GATE_HELD_OPEN, gate=gate, note="")


def test_an_open_gate_waits_for_no_other_owner() -> None:
    """In a nearly full lot an owner queries the others first, but not for an open gate."""
    stage = Stage()
    a, b = stage.found("a", "b", spaces=2)
    gate = min(serves(a))
    a.ask(SetMode(gate, "open", None), Change)
    stage.one_way_partitions.update({("a", "b"), ("b", "a")})
    b.pause()
    handles = [a.submit(AskToEnter(f"KA{n}", gate, bytes([n] * 16))) for n in range(5)]
    assert [a.answer(handle) is not None for handle in handles] == [True] * 5
    assert lot(a).inside == 5


def test_a_retry_returns_the_admission_after_the_gate_was_closed() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    gate = min(serves(a))
    assert enter(a, "KA1", gate, REQUEST).decision == "admitted"
    b.ask(SetMode(gate, "closed", None), Change)
    for box in (a, b):
        assert enter(box, "KA1", gate, REQUEST).decision == "admitted"


def test_closing_the_last_gate_closes_the_lot_with_a_warning() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", gates=2)
    assert a.ask(SetMode(1, "closed", None), Change).warnings == ()
    assert "the lot is closed" in a.ask(SetMode(2, "closed", None), Change).warnings[0]
    assert (lot(b).state, {row.mode for row in rows(b).values()}) == ("closed", {"closed"})
    b.ask(SetGates(3, None), Change)
    assert lot(a).state == "open"


def test_the_mode_of_an_unknown_gate_cannot_be_set() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    assert refusal(a, SetMode(5, "open", None)).code == ErrorCode.UNKNOWN_GATE
    assert stage.mono_ms


def test_the_name_of_a_gate_is_replicated_and_unique() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    a.ask(NameGate(2, "Nord 1", None, "new signs"), Change)
    assert (rows(b)[1].name, rows(b)[2].name) == ("", "Nord 1")
    assert lot(b).gate_names == ((2, "Nord 1"),)
    assert refusal(b, NameGate(1, "NORD 1", None)).reason == "gate 2 is called Nord 1"
    assert refusal(b, NameGate(5, "Nord 5", None)).code == ErrorCode.UNKNOWN_GATE
    (row,) = [each for each in b.ask(ReadSettings(), SettingList).items if "name" in each.key]
    assert (row.key, row.value, row.by, row.reason) == ("gate-name-2", "Nord 1", "a", "new signs")
    b.ask(NameGate(2, "", None), Change)
    assert lot(a).gate_names == ()
    assert gates_are_settled([a, b])
