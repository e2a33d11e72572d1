"""Adds the POSIX rule to each time zone that a command names, because a node reads no files."""

import os
from dataclasses import replace
from functools import cache, partial

from parkingd.carpark.api.commands import ListPlate, ListPlates, SetRule, SetTimetable
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.core.lot.registers import TIME_ZONE
from parkingd.core.remarks import Coded
from parkingd.core.time.zones import NO_ZONE, NamedZones
from parkingd.errors import UsageError
from parkingd.system.time_zones import stored_zone

WithZone = ListPlate | ListPlates | SetRule | SetTimetable


def with_zone_rules(command: WithZone) -> WithZone:
    """The command with each time zone in its stored form: name and rule. Raises UsageError."""
    stored = cache(partial(stored_zone, environ=os.environ))

    def completed(row: ListRow) -> ListRow:
        zone = stored(row.terms.zone) if row.terms.is_weekly or row.terms.zone else ""
        return row if zone == row.terms.zone else row._replace(terms=row.terms._replace(zone=zone))

    if isinstance(command, SetTimetable) or (isinstance(command, SetRule) and command.rows):
        rows = tuple(it._replace(zone=stored(it.zone)) for it in command.rows)
        return replace(command, rows=rows)
    if isinstance(command, SetRule):
        if command.key != TIME_ZONE or command.value == NO_ZONE:
            return command
        zone = stored(str(command.value)) if command.value else ""
        if zone not in NamedZones():
            hint = f"give a name such as Europe/Berlin, or {NO_ZONE}"
            raise UsageError(
                Coded(f"{command.value!r} is not the name of a time zone", "not_a_zone"), hint
            )
        return replace(command, value=zone)
    if isinstance(command, ListPlate):
        return replace(command, row=completed(command.row))
    return replace(command, rows=tuple(map(completed, command.rows)))
