"""The execution of effects, with stand-ins for the adapters."""

from functools import partial
from unittest.mock import Mock

import pytest

from parkingd.carpark.api.outcomes import Change
from parkingd.daemon.execution import EffectExecutor
from parkingd.peers.transport.counters import Counters
from parkingd.protocol.api.effects import Effects, Publish, Reply
from parkingd.protocol.values.limits import DELTA_BYTES_MAX
from parkingd.protocol.wire.codec import encode
from parkingd.protocol.wire.messages import Delta, Goodbye, Run

framed = partial(encode, cluster="default", name="gary", replica=1, incarnation=1)


def executor_of(adapters: Mock) -> EffectExecutor:
    return EffectExecutor(
        store=adapters.store,
        transport=adapters.transport,
        control=adapters.control,
        journal=adapters.journal,
        erasures=adapters.erasures,
        manager=adapters.manager,
        tally=None,
        etcd=None,
        order=print,
        notify=print,
        encode=framed,
        annotate=lambda status: status,
        show=None,
    )


def test_a_message_that_is_too_large_is_dropped_and_the_next_is_sent(
    caplog: pytest.LogCaptureFixture,
) -> None:
    transport = Mock(counters=Counters())
    executor = executor_of(Mock(transport=transport))
    large = Delta((Run(1, 1, (bytes(DELTA_BYTES_MAX),)),))
    executor.execute(Effects(outgoing=(Publish(large), Publish(Goodbye(1)))))
    transport.publish.assert_called_once_with(framed(Goodbye(1)))
    assert transport.counters.dropped == {"oversize": 1}
    assert "message_too_large" in caplog.messages


def test_a_reply_that_waits_for_an_erasure_is_not_sent_with_the_others() -> None:
    waiting, other = Reply(1, Change((), ())), Reply(2, Change((), ()))
    adapters = Mock()
    adapters.erasures.withhold = lambda reply: reply == waiting
    executor_of(adapters).execute(Effects(replies=(waiting, other)))
    (sent,) = adapters.control.reply_all.call_args.args
    assert list(sent) == [other]
