"""Which timestamps a node has given, and so repairs after a jump of its clock."""

import pytest

from parkingd.core.events.records import Stay, dot_of
from parkingd.core.time.hybrid import from_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.clock.offsets import ClockOffsets
from parkingd.protocol.replica.durability import DiskState
from parkingd.protocol.replica.replica import Replica
from tests.support.scripted import WALL_MS
from tests.unit.protocol.clock.wrong_clocks import HOUR_MS

SEQ = 1_000


@pytest.fixture
def offsets() -> ClockOffsets:
    """The offsets of replica 1, whose clock has jumped by an hour, a second after `WALL_MS`. All
    its events are from before the jump."""
    replica = Replica(NodeSettings(name="a"), StoredState(1, 1, fresh=True))
    offsets = ClockOffsets(replica, DiskState(replica), "")
    offsets.note(Now(0, WALL_MS), WALL_MS, line=1)
    jumped_ms = WALL_MS + 1_000 + HOUR_MS
    offsets.note(Now(1_000, jumped_ms), jumped_ms, line=2)
    offsets.periods[-1] = offsets.periods[-1]._replace(first=SEQ + 1)
    return offsets


def stay_at(at_ms: int) -> Stay:
    return Stay(SEQ, 1, from_ms(at_ms), "KA1", 1, None)


def test_a_correction_by_another_node_inherits_the_timestamp_of_this_node(offsets) -> None:
    own = stay_at(WALL_MS)
    corrected = own._replace(origin=2, plate="KB1")
    assert offsets.made_here([own, corrected]) == [own]
    offsets.note_inherited(dot_of(corrected), [dot_of(own)])
    assert offsets.made_here([own, corrected]) == [own, corrected]


def test_a_timestamp_from_before_its_period_moves_only_if_it_dates_a_delayed_event(offsets) -> None:
    early_ms = WALL_MS - 1
    stay = stay_at(early_ms)
    assert offsets.step_since_ms(stay, early_ms) == 0
    offsets.note_delayed(dot_of(stay))
    assert offsets.step_since_ms(stay, early_ms) == HOUR_MS
    assert offsets.step_since_ms(stay, early_ms - HOUR_MS) == 0, "a client has given this time"
