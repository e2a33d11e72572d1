"""The reply to `forget` waits for the journal. The store and the event loop are stand-ins."""

from unittest.mock import Mock

import pytest

from parkingd.carpark.api.commands import ForgetPlate
from parkingd.carpark.api.outcomes import Change
from parkingd.daemon.erasure_requests import ErasureRequests
from parkingd.errors import StorageError
from parkingd.protocol.api.effects import Reply
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.storage.past_reader import PastReader

ERASED = Change((), ())
DISK_FULL = StorageError("the disk is full")


@pytest.mark.parametrize(
    ("error", "outcome"),
    [
        (None, ERASED),
        (DISK_FULL, Failure(ErrorCode.STORAGE_FAILED, "the disk is full", DISK_FULL.hint)),
    ],
)
def test_an_erasure_is_confirmed_only_if_the_plate_has_left_the_journal(
    error: StorageError | None, outcome: Change | Failure
) -> None:
    loop = Mock(call_soon_threadsafe=lambda callback, *args: callback(*args))
    current, reply = Mock(), Mock()
    requests = ErasureRequests(PastReader(loop, current, lambda: 0, lambda: False), reply)
    requests.prepare(7, ForgetPlate("KA1"), 0, Mock())
    assert not requests.withhold(Reply(8, ERASED)), "the reply to another request does not wait"
    assert requests.withhold(Reply(7, ERASED))
    reply.assert_not_called()
    (finish,) = current.store.finish_erasures.call_args.args
    finish(error)
    reply.assert_called_once_with(7, outcome)
