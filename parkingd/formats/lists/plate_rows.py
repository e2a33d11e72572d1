"""Applies the rows that a file has for one plate to the entries of that plate.

A block that a cell sets belongs to the import's ``--group`` and to the name of that cell's column.
Invariant: an import replaces and lifts only such blocks of its own.
"""

import os
from collections.abc import Sequence
from functools import cache, partial
from hashlib import blake2b
from typing import Final

from parkingd.core.cars.ticket_changes import Row, imported
from parkingd.core.cars.tickets import ANY_FILE, FILE, PERSON, Ticket, retained
from parkingd.core.events.terms import group_key
from parkingd.core.lot.groups import GROUP_LENGTH_MAX, is_same_group
from parkingd.core.time.zones import zone_name
from parkingd.formats.lists.known_list import KnownList
from parkingd.formats.lists.known_terms import PlateRow
from parkingd.system.time_zones import stored_zone

_HASH_BYTES: Final = 4
_OF_HOLDER: Final = ("holder", "group", "permit")


class PlateRows:
    """Applies the rows of one file."""

    def __init__(self, file: KnownList, now_ms: int) -> None:
        self._file = file
        self._now_ms = now_ms
        self._owners = {column: _owner(file.group, column) for column in file.access_columns}
        self.stored_zone = cache(partial(stored_zone, environ=os.environ))

    def applied(
        self, before: list[Ticket], rows: Sequence[PlateRow], replaced: str | None
    ) -> list[Ticket]:
        """The entries of a plate after its rows. ``replaced``: the group that becomes equal to the
        file. Raises ValueError, or UsageError for an unknown zone."""
        own = [it for it in before if any(self._owns(it, row) for row in rows)]
        others = [it for it in before if it not in own]
        # Only a file with starts can name each ticket, and a blocked row says nothing about them.
        has_starts = "from_ms" not in rows[0].omitted
        is_complete = has_starts and not all(it.is_denied for it in rows)
        given = [self._row(it, others, own) for it in rows]
        after = imported(others, given, self._now_ms, replaced if is_complete else None)
        after = retained(map(self._with_zone, after), self._now_ms)
        return before if set(after) == set(before) else after

    def _owns(self, entry: Ticket, row: PlateRow) -> bool:
        """Whether the entry is a block that this row replaces or lifts."""
        file = self._file
        if not entry.is_denied or file.is_export or (row.is_denied and not row.blocked_by):
            return False
        if entry.block_source in self._owners.values():
            return True
        # Versions up to 0.8.0 did not store which file had set a block.
        if entry.owner == ANY_FILE:
            groups = (file.group or entry.group, row.group or file.group)
            is_stated = row.is_denied is not None or file.has_blocking_flag
            return is_stated and any(is_same_group(entry.group, it) for it in groups)
        if entry.block_source == PERSON or entry.owner != PERSON or not row.blocked_by:
            return False
        # So a blocked row takes over the block that it would have written in such a version.
        is_alike = (entry.until_ms, entry.reason) == (row.until_ms, row.reason or "")
        is_alike = is_alike and is_same_group(entry.group, row.group or entry.group)
        return is_alike and not (row.is_by_word and entry.block_source)

    def _row(self, row: PlateRow, others: Sequence[Ticket], own: Sequence[Ticket]) -> Row:
        ticket, omitted = self._with_zone(row.ticket), row.omitted
        if own and (ticket.is_denied or all(it.is_denied for it in others)):
            # The file's block may have the only copy of the holder and the permit.
            fields = (*_OF_HOLDER, "reason") if ticket.is_denied else _OF_HOLDER
            block = next((it for it in own if it.start == ticket.start), own[0])
            ticket = ticket._replace(**{it: getattr(block, it) for it in fields if it in omitted})
            omitted = tuple(it for it in omitted if it not in fields)
        if row.blocked_by:
            ticket = ticket._replace(block_source=self._owners[row.blocked_by])
        elif ticket.is_denied and not self._file.is_export:
            ticket = ticket._replace(block_source=PERSON)
        # The days and hours of a file are in its own zone, which is local time by default.
        keeps_hours = "hours" in omitted and any(it.hours for it in others)
        has_zone = row.terms.zone or (ticket.terms.is_weekly and not keeps_hours)
        omitted = tuple(it for it in omitted if it != "zone") + (() if has_zone else ("zone",))
        is_of_job = bool(self._file.group) and is_same_group(ticket.group, self._file.group)
        return Row(ticket, omitted, merges=True, regroups=not is_of_job)

    def _with_zone(self, entry: Ticket) -> Ticket:
        """The entry with the name of its zone, as `list` shows it."""
        if not (entry.days or entry.hours):
            return entry
        return entry._replace(zone=zone_name(self.stored_zone(entry.zone)))


def _owner(group: str, column: str) -> str:
    """The `Ticket.block_source` of the blocks that this column sets in an import for this group."""
    name = f"{FILE}{group_key(group)}/{column}"
    if len(name) <= GROUP_LENGTH_MAX:
        return name
    digest = blake2b(name.encode(), digest_size=_HASH_BYTES).hexdigest()
    return name[: GROUP_LENGTH_MAX - len(digest)] + digest
