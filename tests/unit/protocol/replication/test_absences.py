"""Which tombstones are kept until an absent member returns."""

import pytest

from parkingd.core.events.kinds import MATCHED_EXACT, MATCHED_NONE
from parkingd.core.events.records import Tombstone, thinned
from parkingd.core.plates.normalization import unreadable_key
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.replica.absences import is_pinned
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS

ABSENT_MS = 1_790_000_000_000
LATER_MS = ABSENT_MS + REQUEST_MEMORY_MS + 1
UNMATCHED = Tombstone(1, 1, from_ms(LATER_MS), "KA1", 1, b"x" * 16, (), MATCHED_NONE, None)
MATCHED = UNMATCHED._replace(causes=(b"e" * 16,), matched=MATCHED_EXACT, since=ABSENT_MS)
UNREADABLE = unreadable_key(b"1")

TOMBSTONES = {
    "an exit without a stay": (UNMATCHED, True),
    "the same, thinned": (thinned(UNMATCHED), True),
    "the same, without a plate": (UNMATCHED._replace(plate=UNREADABLE), False),
    "an exit without a plate that has ended a stay of unknown age": (
        MATCHED._replace(plate=UNREADABLE, since=None),
        True,
    ),
    "the exit of a stay from before the absence": (MATCHED, True),
    "the same, thinned before the absence": (thinned(MATCHED), False),
    "the same, without the ids of its stays": (MATCHED._replace(causes=()), True),
    "the same, without these ids and a plate": (
        MATCHED._replace(causes=(), plate=UNREADABLE),
        True,
    ),
    "the exit of a later visit": (MATCHED._replace(since=LATER_MS), False),
}


@pytest.mark.parametrize("name", TOMBSTONES)
def test_a_tombstone_is_pinned_if_the_absent_member_may_have_a_stay_that_it_ends(name: str) -> None:
    tombstone, is_kept = TOMBSTONES[name]
    assert is_pinned(tombstone, ABSENT_MS) == is_kept
