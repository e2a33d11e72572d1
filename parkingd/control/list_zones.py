"""Adds the rule of its time zone to each new entry of the list, because a node reads no files."""

from __future__ import annotations

import os
from dataclasses import replace
from functools import cache, partial

from parkingd.protocol.api.commands import ListPlate, ListPlates
from parkingd.protocol.api.list_arguments import ListRow
from parkingd.system.time_zones import stored_zone


def with_zone_rules(command: ListPlate | ListPlates) -> ListPlate | ListPlates:
    """The command with stored zones. Raises UsageError."""
    stored = cache(partial(stored_zone, environ=os.environ))

    def completed(row: ListRow) -> ListRow:
        zone = stored(row.terms.zone) if row.terms.is_weekly else ""
        return row if zone == row.terms.zone else row._replace(terms=row.terms._replace(zone=zone))

    if isinstance(command, ListPlate):
        return replace(command, row=completed(command.row))
    return replace(command, rows=tuple(map(completed, command.rows)))
