"""When a car came back after an exit that a wrong clock has dated."""

import pytest

from parkingd.core.cars.restamping import next_visit
from parkingd.core.cars.stays import Stays
from parkingd.core.events.kinds import MATCHED_EXACT
from parkingd.core.events.records import Stay, Tombstone
from parkingd.core.time.hybrid import from_ms

ENDED, OTHER = b"e" * 16, b"o" * 16
NOW_MS = 100


@pytest.mark.parametrize(
    ("since_ms", "came_ms", "cause", "is_return"),
    [
        (50, 60, OTHER, True),
        (None, 40, OTHER, True),
        (NOW_MS + 1, 40, OTHER, True),
        (50, 60, ENDED, False),
        (50, 40, OTHER, False),
        (50, NOW_MS + 1, OTHER, False),
    ],
)
def test_a_return_is_another_entry_between_the_start_of_the_ended_stay_and_now(
    since_ms, came_ms, cause, is_return
):
    stays, came = Stays(), from_ms(came_ms)
    stays.add_stay(Stay(1, 1, came, "KA1", 1, cause))
    left = Tombstone(1, 2, from_ms(999), "KA1", 2, None, (ENDED,), MATCHED_EXACT, since_ms)
    assert next_visit(stays, left, from_ms(NOW_MS)) == (came if is_return else None)
