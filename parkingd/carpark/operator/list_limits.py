"""The limits of the list of known plates.

The client's plan of an import applies them too, and must not load the parts of a node.
"""

from collections.abc import Sequence
from typing import Final

from parkingd.core.cars.tickets import Ticket
from parkingd.core.remarks import Coded
from parkingd.protocol.values.limits import ALL_ENTRIES_MAX, ENTRIES_MAX, LISTED_MAX

LIST_FULL: Final = Coded(f"the list is full: {LISTED_MAX:,} plates at most", "list_full")
ENTRIES_FULL: Final = Coded(
    f"too many entries: {ENTRIES_MAX} tickets or blocks for a plate, {ALL_ENTRIES_MAX:,} in all",
    "too_many_periods",
)


def is_within_limits(before: Sequence[Ticket], after: Sequence[Ticket], total_count: int) -> bool:
    """Whether the limits allow a plate to have the entries ``after``, while the whole list has
    ``total_count`` entries. Tickets and blocks are counted separately, so that no number of tickets
    prevents a block."""
    count_max = ENTRIES_MAX if total_count < ALL_ENTRIES_MAX else 1
    for is_denied in (False, True):
        old, new = (sum(it.is_denied == is_denied for it in side) for side in (before, after))
        if new > max(old, count_max):
            return False
    return True
