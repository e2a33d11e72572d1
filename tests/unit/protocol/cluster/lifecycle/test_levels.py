"""Protocol levels: how each node learns which features the other nodes support."""

import pytest

from parkingd.carpark.api.commands import ForgetMember, ReadSettings
from parkingd.carpark.api.outcomes import Change, SettingList
from parkingd.core.events.kinds import Body, Event, Join
from parkingd.core.lot.levels import (
    LEVEL,
    is_level_key,
    lot_level,
    registered_level,
)
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import Delta, Run
from tests.support.scripted import Box, Stage


def common(box: Box) -> int:
    return lot_level(box.node.state.metadata)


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


def test_the_earlier_id_of_a_node_that_lost_its_disk_can_be_forgotten_once() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    before = b.replica
    b.stop(keep=False)
    b.start(knows=["a"])
    stage.pass_ms(6_000)
    assert b.replica != before
    forgotten = a.ask(ForgetMember("b"), Change)
    assert len(forgotten.created) == 1
    assert forgotten.what.startswith("b is alive and stays a member")
    assert a.ask(ForgetMember("b"), Failure).code == ErrorCode.MEMBER_ALIVE


def hears_of(box: Box, by: Box, origin: int, *bodies: Body) -> None:
    """Deliver the first events of a replica whose node has sent no hello."""
    time = from_ms(box.now.wall_ms)
    events = (pack_event(Event(origin, seq, time, body)) for seq, body in enumerate(bodies, 1))
    box.receive(by.sender(None), Delta((Run(origin, 1, tuple(events)),)))


@pytest.mark.parametrize(("recorded", "level"), [(None, 1), (4, 4)])
def test_an_absent_older_member_lowers_the_level_until_it_is_forgotten(recorded, level) -> None:
    a, b = Stage().found("a", "b")
    hears_of(a, b, 9, Join("old", False, recorded))
    assert common(a) == level
    a.ask(ForgetMember("old"), Change)
    assert common(a) == LEVEL


def test_the_join_of_this_version_carries_its_level() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    hears_of(a, b, 9, a.node.state.metadata.names[b.replica]._replace(name="new"))
    assert common(a) == LEVEL
