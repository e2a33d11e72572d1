"""The removals of an import, and their place among its requests.

Invariant: a removal comes after all rows, unless the list would not take a row without it. So an
import that fails halfway leaves each holder with the old plate or the new one.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from parkingd.core.cars.bookings import yielded
from parkingd.core.cars.tickets import Ticket, attributed, written
from parkingd.core.events.terms import holder_key
from parkingd.core.plates.normalization import normalise_plate, without_region
from parkingd.formats.lists.planned_plate import PlannedPlate
from parkingd.protocol.values.limits import ALL_PERIODS_MAX, LISTED_MAX, PERIODS_MAX


class Removal(NamedTuple):
    """One `list_remove`."""

    plate: str
    period_ms: int | None
    is_exact: bool
    """Whether the request must spare the same text with or without a region."""


class Removals(NamedTuple):
    """The removals before and after the rows."""

    early: list[Removal]
    late: list[Removal]


def removals(
    listed: Mapping[str, Sequence[Ticket]],
    dropped: Sequence[PlannedPlate],
    writes: Sequence[PlannedPlate],
    now_ms: int,
) -> Removals:
    """The removals for the ``dropped`` plates, and for the periods that the rows of the ``writes``
    would leave in place. ``listed`` is the present list."""
    by_key = {normalise_plate(it.plate) or it.plate: it for it in writes if it.before != it.after}
    spellings = Counter(map(without_region, listed.keys() | by_key.keys()))
    added = [it for it in writes if not it.before]
    urgent = _making_room(dropped, added, len(listed) + len(added) - LISTED_MAX, now_ms)
    surplus = {it.plate: _lacking(it) for it in dropped}
    period_count = sum(map(len, listed.values()))
    for key, planned in by_key.items():
        stored = _after_rows(planned, now_ms)
        starts = {it.start for it in planned.after}
        surplus[key] = [it for it in stored if it.start not in starts]
        period_count += max(0, len(stored) - len(planned.before))
        # A node does not store an expired row while a later period remains.
        if len(stored) > PERIODS_MAX or len(surplus[key]) == len(stored):
            urgent.add(key)
    emptied = {it.plate for it in dropped if not it.after}
    result = Removals([], [])
    for key, periods in surplus.items():
        part = result.early if key in urgent or period_count >= ALL_PERIODS_MAX else result.late
        is_exact = spellings[without_region(key)] > 1
        if key in emptied:
            part.append(Removal(key, None, is_exact))
        else:
            # A period that regains its end when the next one goes would hide a booking.
            ordered = sorted(periods, key=lambda it: (not it.booked, it.start))
            part += [Removal(key, max(it.start, now_ms), is_exact) for it in ordered]
    return result


def _lacking(dropped: PlannedPlate) -> list[Ticket]:
    """The periods that this plate loses. A booking that only begins later is not among them."""
    kept = [it._replace(from_ms=None) for it in dropped.after]
    return [it for it in dropped.before if it._replace(from_ms=None) not in kept]


def _after_rows(planned: PlannedPlate, now_ms: int) -> list[Ticket]:
    """The periods that a node has after the rows of this plate, and before any removal."""
    periods = list(planned.before)
    for row in planned.after:
        periods = written(periods, attributed(row, planned.before), (), now_ms)
    return [it for _, it in yielded(periods)]


def _making_room(
    dropped: Sequence[PlannedPlate], added: Sequence[PlannedPlate], count: int, now_ms: int
) -> set[str]:
    """This many of the plates that leave the list. Expired plates are preferred, and then those
    whose holder gets no new plate."""
    waiting = {holder_key(it.holder) for planned in added for it in planned.after}

    def urgency(planned: PlannedPlate) -> tuple[bool, bool]:
        last = planned.before[-1]
        return last.end > now_ms, holder_key(last.holder) in waiting

    leaving = sorted((it for it in dropped if not it.after), key=urgency)
    return {it.plate for it in leaving[: max(0, count)]}
