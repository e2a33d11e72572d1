"""Queued exits keep the bytes that other versions read."""

import pytest

from parkingd.carpark.routing.exit_queue import QueuedExit

ID = b"r" * 16


@pytest.mark.parametrize(
    ("queued", "golden"),
    [
        (
            QueuedExit("AB1", "ab-1", 2, ID, left_ms=70),
            "9a04ce00460000a341423102c41072727272727272727272727272727272909000c0a461622d31",
        ),
        (
            QueuedExit("AB1", "ab-1", 2, ID, left_ms=9_000, left_mono_ms=5_000, boot=b"b" * 16),
            "9a04ce23280000a341423102c410727272727272727272727272727272729091c4106262626262626262"
            "626262626262626200cd1388a461622d31",
        ),
    ],
)
def test_a_queued_exit_keeps_its_bytes(queued: QueuedExit, golden: str) -> None:
    assert queued.pack().hex() == golden
    assert QueuedExit.unpack(bytes.fromhex(golden)) == queued
