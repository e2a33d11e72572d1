"""A waiting request is answered by its deadline, even if no heartbeat is due before that."""

import pytest

from parkingd.carpark.api.access_commands import AddToken, RemoveToken
from parkingd.carpark.api.commands import Command, ReadReplicas
from tests.support.scripted import Stage
from tests.support.watching import beats

WAIT_MS = 150


@pytest.mark.parametrize("command", [ReadReplicas(), RemoveToken("north")])
def test_a_request_that_waits_for_a_silent_member_is_answered_in_time(
    stage: Stage, command: Command
) -> None:
    a, _ = stage.found("a", "b", gates=1)
    a.submit(AddToken("north", "lane"))
    stage.pass_ms(1_000)
    sent = len(beats(a))
    while len(beats(a)) == sent:
        stage.pass_ms(1)
    stage.partition("b")
    handle = a.submit(command, WAIT_MS)
    assert a.answer(handle) is None
    stage.pass_ms(WAIT_MS)
    assert a.answer(handle) is not None
