"""Reads the entries that versions up to 0.8.0 have stored. Those of one key form a *timeline*.

The entries of a timeline are not independent. Each applies from its start until the next one
begins, a later write may hide an earlier one, and a booking yields to blocks and to other groups.
These rules must never change, because they are the meaning of stored data.

An entry is independent if its stored `Terms.block_source` is an owner, also if it is a ticket.
"""

from collections.abc import Sequence
from itertools import pairwise

from parkingd.core.cars.tickets import FILE, PERSON, Ticket
from parkingd.core.events.terms import group_key


def is_independent(stored_source: str) -> bool:
    """Whether an entry with this stored `Terms.block_source` is not part of a timeline."""
    return stored_source == PERSON or stored_source.startswith(FILE)


def applying(latest_first: Sequence[tuple[Ticket, int]]) -> list[tuple[int, Ticket]]:
    """The entries of a timeline with the dates on which they apply, each after its index in the
    argument. That has at least one entry, with the wall milliseconds at which it was written."""
    visible = {
        index: entry
        for index, (entry, _) in enumerate(latest_first)
        if not any(hides(later, entry, at_ms) for later, at_ms in latest_first[:index])
    }
    ordered = sorted(visible.items(), key=lambda it: it[1].start)
    fixed = clipped([it for _, it in ordered if not it.booked])
    moved = [(index, part) for index, it in ordered if (part := _yielded(it, fixed))]
    moved.sort(key=lambda it: it[1].start)
    cut = zip(moved, clipped([it for _, it in moved]), strict=True)
    *earlier, last = [(index, it) for (index, _), it in cut]
    return [*(it for it in earlier if it[1].start < it[1].end), last]


def hides(later: Ticket, earlier: Ticket, written_ms: int) -> bool:
    """Whether the entry that was written later, at this time, takes the place of the other."""
    if later.booked and not earlier.booked and _is_foreign(earlier, later):
        return False
    if earlier.start <= written_ms:
        return later.start <= written_ms
    overlap = min(later.end, earlier.end) - max(later.start, earlier.start)
    if 2 * overlap > max(later.end - later.start, earlier.end - earlier.start):
        return True
    if later.start > earlier.start:
        return later.end <= earlier.end
    is_contrary = later.is_denied != earlier.is_denied and later.end > earlier.start
    return later.start == earlier.start or later.end >= earlier.end or is_contrary


def clipped(entries: Sequence[Ticket]) -> list[Ticket]:
    """The entries, which are ordered by their start, each ending where the next one begins."""
    cut = [it._replace(until_ms=min(it.end, later.start)) for it, later in pairwise(entries)]
    return [*cut, *entries[-1:]]


def _yielded(entry: Ticket, fixed: Sequence[Ticket]) -> Ticket | None:
    """A booking that begins within a block or a ticket of another group begins at its end instead.
    None: no time is left."""
    start = entry.start
    for other in fixed if entry.booked else ():
        if other.includes(start) and _is_foreign(other, entry):
            start = other.end
    if start == entry.start:
        return entry
    return entry._replace(from_ms=start) if start < entry.end else None


def _is_foreign(entry: Ticket, booking: Ticket) -> bool:
    return entry.is_denied or group_key(entry.group) != group_key(booking.group)
