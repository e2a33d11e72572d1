"""Merges the rows that a file has for one plate with the periods of that plate.

Invariant: a row leaves the entries of other writers alone. It takes no field from a booking unless
it names the booking's group, and such a booking keeps the time that the row does not cover. For
blocks, see `core.cars.blocks`.
"""

import os
from collections.abc import Callable, Sequence
from functools import cache, partial

from parkingd.core.cars.blocks import around, beneath, protected
from parkingd.core.cars.bookings import yielded
from parkingd.core.cars.tickets import (
    BY_WORD,
    EXPLICIT,
    Ticket,
    attributed,
    effective,
    governing,
    written,
)
from parkingd.core.events.terms import group_key
from parkingd.core.time.zones import zone_name
from parkingd.formats.lists.known_list import KnownList, PlateRow
from parkingd.system.time_zones import stored_zone


class RowMerger:
    """Applies the rows of one file."""

    def __init__(self, file: KnownList, now_ms: int) -> None:
        self._file = file
        self._now_ms = now_ms
        self.stored_zone = cache(partial(stored_zone, environ=os.environ))

    def protected_blocks(self, periods: Sequence[Ticket], row: PlateRow) -> list[Ticket]:
        """The blocks among these periods that the row must leave alone, because it has only a
        flag's word."""
        if not row.is_by_word:
            return []
        has_flag = self._file.has_blocking_flag
        return protected(periods, row.group or "", self._now_ms, has_blocking_flag=has_flag)

    def merged(
        self, before: list[Ticket], rows: list[PlateRow], is_replaced: Callable[[Ticket], bool]
    ) -> list[Ticket]:
        """The periods of one plate after its rows have been applied. ``is_replaced``: whether a
        period must go if the file lacks it. Raises ValueError, or UsageError for an unknown
        zone."""
        lacking = []
        if "from_ms" not in self._file.unmentioned[rows[0].line]:
            starts = {it.ticket.start for it in rows}
            starts.update(it.end for row in rows for it in self.protected_blocks(before, row))
            later = (it for it in before if it.start > self._now_ms and is_replaced(it))
            lacking = [it for it in later if it.start not in starts]
        # The first period supplies the fields that the file does not mention.
        periods = [*before[:1], *(it for it in before[1:] if it not in lacking)]
        periods = [it for it in self._with_rows(periods, rows) if it not in lacking]
        periods = periods or self._with_rows([], rows)  # An expired row yields to a later period.
        after = [attributed(self._with_zone(it), before) for it in periods]
        return [it for _, it in yielded(after)]

    def _with_rows(self, periods: list[Ticket], rows: list[PlateRow]) -> list[Ticket]:
        named = {group_key(it.group or "") for it in rows}
        bookings = [it for it in periods if it.booked and group_key(it.group) not in named]
        own = [it for it in periods if it not in bookings]
        for row in rows:
            own = self._with_row(own, row)
        return around(own, bookings, self._now_ms) if bookings else own

    def _with_row(self, periods: list[Ticket], row: PlateRow) -> list[Ticket]:
        blocks = self.protected_blocks(periods, row)
        own = beneath(periods, blocks)
        ticket, keeps = self._ticket(row), self._keeps(own, row)
        if row.is_denied is False and "from_ms" in keeps and "until_ms" not in keeps:
            own = self._lifted_before_end(own, ticket, keeps)
        own = written(own, ticket, keeps, self._now_ms)
        return around(blocks, own, self._now_ms) if blocks else own

    def _lifted_before_end(
        self, periods: list[Ticket], ticket: Ticket, keeps: tuple[str, ...]
    ) -> list[Ticket]:
        """A row that has only an end changes the period at that end. If it allows the plate, the
        blocks before that period become tickets, as they would by a row without dates."""
        count = governing(periods, ticket.end - 1)
        return [
            written([it], ticket, (*keeps, "until_ms"), self._now_ms)[0]
            if it.is_denied and it.end > self._now_ms and index < count
            else it
            for index, it in enumerate(periods)
        ]

    def _ticket(self, row: PlateRow) -> Ticket:
        """The period of a row. An export does not say what has set its blocks."""
        ticket = self._with_zone(row.ticket)
        if row.is_denied and row.is_by_word:
            return ticket._replace(block_source=BY_WORD)
        if row.is_denied and not self._file.is_export:
            return ticket._replace(block_source=EXPLICIT)
        return ticket

    def _keeps(self, periods: Sequence[Ticket], row: PlateRow) -> tuple[str, ...]:
        """The fields that the row takes from these periods."""
        unmentioned = self._file.unmentioned[row.line]
        keeps_hours = "hours" in unmentioned and any(it.hours for it in periods)
        # The days and hours of a file are in its own zone, which is local time by default.
        has_zone = row.terms.zone or (row.terms.is_weekly and not keeps_hours)
        keeps = tuple(it for it in unmentioned if it != "zone")
        return keeps if has_zone else (*keeps, "zone")

    def _with_zone(self, period: Ticket) -> Ticket:
        if not period.terms.is_weekly:
            return period
        return period._replace(zone=zone_name(self.stored_zone(period.zone)))


def meaning_of(periods: Sequence[Ticket]) -> list[tuple[Ticket, bool]]:
    """What an export shows of these periods, and which of them are explicit blocks."""
    return [(it.visible, it.block_source == EXPLICIT) for it in effective(periods)]
