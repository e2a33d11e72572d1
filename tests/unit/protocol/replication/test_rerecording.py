"""The records that a repair has displaced, and that a node records again."""

from __future__ import annotations

import pytest

from parkingd.core.events.records import NO_EXTRA, Stay, StayExtra, dot_of
from parkingd.protocol.replication.rerecording import displaced


@pytest.mark.parametrize(
    ("extra", "cause_in_0_7_0"),
    [
        (NO_EXTRA, "4c8130509adfd7dffb97a05345eafdba"),
        (StayExtra("ka 1", 5, 4, ("", "staff")), "9a1ed1331530182e0bc2c48d53247da7"),
    ],
)
def test_a_displaced_stay_gets_the_same_request_id_as_in_earlier_releases(extra, cause_in_0_7_0):
    own = Stay(4, 7, 99, "KA1", 1, b"r" * 16, extra)
    sent = {dot_of(own): own._replace(plate="KB1")}
    kept = displaced([own], sent, is_outvoted=False)
    assert kept == [own._replace(cause=bytes.fromhex(cause_in_0_7_0))]
