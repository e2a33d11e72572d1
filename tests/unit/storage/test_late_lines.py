"""A node returns after more than the retention period, and gets lines for only some of the events.
The others reach it in a snapshot."""

from itertools import combinations

import pytest

from tests.support.memory_history import MemoryHistory
from tests.unit.storage.histories import (
    DAY_MS,
    MONDAY_MS,
    all_counts,
    history_of,
    line,
    pull,
    write,
)

pytestmark = pytest.mark.slow

ENTRY, EXIT = ("entered", {}), ("exited", {"stay_s": 86_400})
CARS = {
    "regular": (ENTRY, EXIT, ("admitted", {}), EXIT),
    "missed exit": (ENTRY, ("entered", {"missed_exit": True}), EXIT, ENTRY),
    "removed": (ENTRY, EXIT, ENTRY, ("removed", {})),
    "withdrawn": (ENTRY, EXIT, ENTRY, ("entry_withdrawn", {})),
}


@pytest.mark.parametrize("expired_days", [1, 2, 3, 4])
@pytest.mark.parametrize("car", CARS)
def test_a_returning_node_changes_no_peak(car, expired_days):
    lines = [line(day * DAY_MS, kind, "A", **more) for day, (kind, more) in enumerate(CARS[car])]
    oldest_ms = MONDAY_MS + expired_days * DAY_MS - DAY_MS // 2
    for some in (it for count in range(1, 5) for it in combinations(lines, count)):
        present = history_of(*lines)
        expected = all_counts(present).lot
        write(present, journal_before=oldest_ms)
        returned = write(MemoryHistory.empty(), *some, shared_since_ms=oldest_ms)
        for _ in range(2):
            pull(present, returned, oldest_ms)
            pull(returned, present, oldest_ms)
        assert all_counts(present).lot == all_counts(returned).lot == expected, some


def test_a_stay_that_two_nodes_have_recorded_long_ago_counts_once():
    lines = [line(origin, "entered", "A", origin) for origin in (1, 2)]
    lines += [line(DAY_MS + origin, "exited", "A", origin, stay_s=86_400) for origin in (1, 2)]
    history = write(MemoryHistory.empty(), *lines, shared_since_ms=MONDAY_MS + 9 * DAY_MS)
    assert [more for _, more, _ in all_counts(history).lot] == [1, -1]
