"""Protocol levels: how each node learns which features the other nodes support."""

from __future__ import annotations

import pytest

from parkingd.core.lot.levels import FIRST_LEVEL, LEVEL, common_level, is_level_key, level_of
from parkingd.protocol.api.commands import ForgetMember, ReadSettings
from parkingd.protocol.api.outcomes import Change, ErrorCode, Failure, SettingList
from parkingd.protocol.wire.messages import Hello
from tests.unit.scripted import Box, Stage


def common(box: Box) -> int:
    state = box.node.state
    waited_for = state.roster.members(state.context.vector, state.metadata.released)
    return common_level(state.metadata, waited_for)


def test_every_node_writes_its_level_to_the_lot_metadata_as_a_hidden_setting() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    for box in (a, b):
        assert [level_of(box.node.state.metadata, it.replica) for it in (a, b)] == [LEVEL, LEVEL]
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
    assert level_of(a.node.state.metadata, b.replica) == FIRST_LEVEL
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
    monkeypatch.setattr("parkingd.protocol.lifecycle.own_level.LEVEL", FIRST_LEVEL)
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
