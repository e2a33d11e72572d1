"""No fencing token from a client makes a node claim an epoch that the other nodes refuse."""

import pytest

from parkingd.carpark.api.commands import AskToEnter
from parkingd.carpark.api.outcomes import Decision
from parkingd.core.lot.gates import FencingToken
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values.limits import EPOCH_SEEN_MAX, EPOCH_UNKNOWN_MAX
from tests.support.scripted import Box
from tests.support.watching import serves


@pytest.mark.parametrize("epoch", [EPOCH_UNKNOWN_MAX + 1, EPOCH_SEEN_MAX - 1, EPOCH_SEEN_MAX])
@pytest.mark.parametrize("asked", [0, 1], ids=["owner", "other node"])
def test_a_token_near_the_last_epoch_is_refused(
    pair: tuple[Box, Box], asked: int, epoch: int
) -> None:
    gate = min(serves(pair[0]))
    enter = AskToEnter("KA1", gate, None, FencingToken(epoch, 0, "gone"))
    assert pair[asked].ask(enter, Failure).code == ErrorCode.USAGE
    assert pair[asked].ask(AskToEnter("KA1", gate, None), Decision).decision == "admitted"
    assert all(box.shown("KA1") for box in pair)


def test_the_highest_claim_replicates_and_its_token_is_accepted(pair: tuple[Box, Box]) -> None:
    a, b = pair
    gate = min(serves(a))
    seen = FencingToken(EPOCH_UNKNOWN_MAX, 0, "gone")
    first = a.ask(AskToEnter("KA1", gate, None, seen), Decision)
    assert first.epoch == EPOCH_UNKNOWN_MAX + 1
    assert b.ask(AskToEnter("KB2", gate, None, first.fence), Decision).fence == first.fence
