"""Nothing that happens while the draft is open has an effect before its confirmation."""

import pytest

from parkingd.core.events.kinds import Enter
from parkingd.core.lot.agreed_log import AGREED
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.api.effects import StoredState
from parkingd.protocol.api.outcome import CANCELLED
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.context.outbox import Replies
from parkingd.protocol.replica.durability import DiskState
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import Run
from tests.support.scripted import WALL_MS

CAR = Enter("KA1", 1, None)


@pytest.fixture
def replica() -> Replica:
    return Replica(NodeSettings(name="a"), StoredState(1, 1, fresh=True))


def test_an_open_draft_only_proposes_events(replica: Replica) -> None:
    disk = DiskState(replica)
    with replica.draft.opened() as events:
        replica.mint(CAR, WALL_MS)
        replica.mint_at(Enter("KA2", 1, None), from_ms(WALL_MS))
        assert replica.draft.entry_count == 2
    assert [(it.origin, it.seq) for it in events] == [(AGREED, 1), (AGREED, 2)]
    assert (replica.state.inside, replica.log.count, disk.needs_batch) == (0, 0, False)
    assert replica.draft.entry_count == 0
    replica.mint(CAR, WALL_MS)
    assert replica.state.inside == 1


def test_a_withdrawn_event_frees_its_position(replica: Replica) -> None:
    with replica.draft.opened() as events:
        for plate in ("KA1", "KA2"):
            replica.mint(Enter(plate, 1, None), WALL_MS)
        replica.draft.withdraw(1)
        replica.mint(Enter("KA3", 1, None), WALL_MS)
    assert [(it.seq, it.body.plate) for it in events] == [(1, "KA1"), (2, "KA3")]


def test_a_confirmed_reply_does_not_wait_for_the_local_copy_of_its_event(replica: Replica) -> None:
    replies, delivered = Replies(replica, DiskState(replica)), []
    with replica.draft.opened() as events:
        replica.mint(CAR, WALL_MS)
        replies.when_durable(CANCELLED, delivered.append)
        actions = replica.draft.take_actions()
    replica.apply_run(Run(AGREED, 1, (pack_event(events[0]),)))
    assert delivered == []
    replica.draft.confirm(actions)
    assert delivered == [CANCELLED]
    replies.when_durable(CANCELLED, delivered.append)
    assert replies.is_any_held, "outside the confirmation, a write waits for the disk"


def test_an_exception_closes_the_draft(replica: Replica) -> None:
    draft = replica.draft

    def fail() -> None:
        replica.mint(CAR, WALL_MS)
        draft.defer(fail)
        raise RuntimeError

    with pytest.raises(RuntimeError), draft.opened():
        fail()
    assert (draft.is_open, draft.events, draft.take_actions()) == (False, [], [])
    with pytest.raises(RuntimeError):
        draft.confirm([fail])
    assert not draft.is_confirmed
