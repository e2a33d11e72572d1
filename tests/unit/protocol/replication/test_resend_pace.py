"""Which responses count as repetitions."""

import pytest

from parkingd.protocol.replication.resend_pace import ResendPace
from parkingd.protocol.wire.messages import Run, Sender

GARY = Sender("gary", 2, 100, None)
SENT = Run(1, 7, (bytes(400), bytes(400)))
NEXT = Run(1, 9, (bytes(400),))


@pytest.mark.parametrize(
    ("requester", "runs", "after_ms", "is_sent"),
    [
        pytest.param(GARY, (SENT,), 99, False, id="too early"),
        pytest.param(GARY, (SENT,), 100, True, id="after the time for 800 bytes"),
        pytest.param(GARY, (Run(3, 1, (b"x",)), SENT), 0, False, id="with new events"),
        pytest.param(GARY, (NEXT,), 0, True, id="the following events"),
        pytest.param(GARY._replace(incarnation=101), (SENT,), 0, True, id="after a restart"),
        pytest.param(GARY._replace(name="joe"), (SENT,), 0, True, id="another member"),
    ],
)
def test_only_an_early_repetition_is_withheld(requester, runs, after_ms, is_sent):
    pace = ResendPace()
    assert pace.permitted(GARY, (SENT,), 1_000) == (SENT,)
    assert pace.permitted(requester, runs, 1_000 + after_ms) == (runs if is_sent else ())


def test_a_response_without_events_does_not_end_the_wait():
    pace = ResendPace()
    pace.permitted(GARY, (SENT,), 0)
    assert pace.permitted(GARY, (), 1) == ()
    assert pace.permitted(GARY, (SENT,), 2) == ()
