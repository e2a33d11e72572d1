"""Protocol levels: how each node learns which features the other nodes support."""

from __future__ import annotations

import pytest

from parkingd.core.events.kinds import Body, Event, Join, Setting
from parkingd.core.events.records import PLATE
from parkingd.core.lot.levels import (
    FIRST_LEVEL,
    LEVEL,
    RECORDED_WITHIN_MS,
    is_level_key,
    level_key,
    registered_level,
)
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.api.commands import ForgetMember, ForgetPlate, ReadSettings, Track
from parkingd.protocol.api.outcomes import Change, ErrorCode, Failure, SettingList
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import Delta, Hello, Run
from tests.unit.scripted import Box, Stage


def common(box: Box) -> int:
    return box.node._shared.common_level()


def test_every_node_writes_its_level_to_the_lot_metadata_as_a_hidden_setting() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    for box in (a, b):
        assert [registered_level(box.node.state.metadata, it.replica) for it in (a, b)] == [
            LEVEL,
            LEVEL,
        ]
        assert common(box) == LEVEL
        assert not any(is_level_key(row.key) for row in box.ask(ReadSettings(), SettingList).items)
        assert not box.lines("setting")


def test_an_absent_member_counts_with_its_recorded_level() -> None:
    stage = Stage()
    a, b, c = stage.found("a", "b", "c")
    stage.pass_ms(5_000)
    c.stop()
    a.stop()
    a.start(knows=["b"])
    stage.pass_ms(5_000)
    assert common(a) == common(b) == LEVEL


def test_the_level_of_a_member_downgraded_to_version_0_1_0_is_corrected_by_the_others() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    hello = b.has_sent(Hello)[-1]._replace(level=FIRST_LEVEL)
    b.stop()
    b.incarnation += 1
    a.receive(b.sender(b.route), hello)
    stage.pass_ms(1_500)
    assert registered_level(a.node.state.metadata, b.replica) == FIRST_LEVEL
    assert common(a) == FIRST_LEVEL


def test_forget_does_not_mention_version_0_1_0_if_no_member_runs_it() -> None:
    stage = Stage()
    a, b, _ = stage.found("a", "b", "c")
    stage.pass_ms(5_000)
    stage.boxes["c"].stop()
    stage.pass_ms(4_000)
    change = a.ask(ForgetMember("c"), Change)
    assert change.what == "c is no longer waited for"
    assert b.node.state.metadata.is_forgotten(3)


def test_forget_reports_that_members_of_version_0_1_0_keep_waiting(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("parkingd.protocol.membership.peering.LEVEL", FIRST_LEVEL)
    stage = Stage()
    a, *_ = stage.found("a", "b", "c")
    stage.boxes["c"].stop()
    stage.pass_ms(4_000)
    assert "version 0.1.0" in a.ask(ForgetMember("c"), Change).what


def test_the_earlier_id_of_a_node_that_lost_its_disk_can_be_forgotten_once() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    before = b.replica
    b.stop(keep=False)
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    assert b.replica != before
    assert len(a.ask(ForgetMember("b"), Change).created) == 1
    assert a.ask(ForgetMember("b"), Failure).code == ErrorCode.MEMBER_ALIVE


def keeps_region(box: Box, number: int) -> bool:
    plate = f"R{number}{REGION_MARK}F"
    handle = box.submit(Track(plate, 1, None))
    while box.answer(handle) is None:
        box.stage.pass_ms(1)
    return [stay[PLATE] for stay in box.node.state.stays.visible(plate)] == [plate]


def test_no_region_is_dropped_at_a_founding_a_join_a_new_id_or_a_merge() -> None:
    stage = Stage()
    a, b, c = (stage.box(name, place, spaces=9_999) for place, name in enumerate("abc", 1))
    a.start()
    while a.node.lot is None:
        stage.pass_ms(10)
    steps = (
        lambda: b.start(knows=["a"]),
        lambda: (stage.partition("c"), c.start(knows=["a"])),
        stage.heal,
        lambda: (stage.partition("c"), b.start(knows=["a"])),
    )
    for step_number, step in enumerate(steps):
        assert keeps_region(a, step_number)
        step()
        for number in range(70):
            assert keeps_region(a, 100 * (step_number + 1) + number)
            assert common(a) == LEVEL
            stage.pass_ms(100)
    assert b.replica != 2
    assert c.node.lot == a.node.lot


def hears_of(box: Box, by: Box, origin: int, *bodies: Body) -> None:
    """Deliver the first events of a replica whose node has sent no hello."""
    time = from_ms(box.now.wall_ms)
    events = (pack_event(Event(origin, seq, time, body)) for seq, body in enumerate(bodies, 1))
    box.receive(by.sender(None), Delta((Run(origin, 1, tuple(events)),)))


def test_a_node_without_a_level_counts_as_0_1_0_only_when_it_has_had_time_to_record_one() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    hears_of(a, b, 9, Join("old", False))
    assert common(a) == LEVEL
    handle = a.submit(ForgetPlate("KA1"), 2 * RECORDED_WITHIN_MS)
    assert a.answer(handle) is None
    stage.pass_ms(RECORDED_WITHIN_MS + 1_500)
    assert common(a) == FIRST_LEVEL
    refusal = a.answer(handle)
    assert isinstance(refusal, Failure)
    assert refusal.code == ErrorCode.OLD_MEMBER


@pytest.mark.parametrize("level", [FIRST_LEVEL, 2])
def test_a_new_id_of_a_released_version_inherits_the_level_of_its_node(level: int) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    register = [Setting(level_key(8), level, None)] if level > FIRST_LEVEL else []
    hears_of(a, b, 8, Join("old", False), *register)
    stage.pass_ms(RECORDED_WITHIN_MS + 1_500)
    hears_of(a, b, 9, Join("old", False))
    assert 8 in a.node.state.metadata.released
    assert common(a) == level
    stage.pass_ms(RECORDED_WITHIN_MS + 1_500)
    assert common(a) == level


def test_the_join_of_this_version_carries_its_level() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    hears_of(a, b, 9, a.node.state.metadata.names[b.replica]._replace(name="new"))
    stage.pass_ms(RECORDED_WITHIN_MS + 1_500)
    assert common(a) == LEVEL
