#!/usr/bin/env python3
"""Makes the bookings of one group equal to a CSV file, and leaves all other entries alone.

    python examples/booking_sync.py GROUP FILE

    plate,from,until
    KAPI314,2027-06-05T14:00+02:00,2027-06-07T11:00+02:00

Write the plates as `parkingd-ctl list` shows them. A time without an offset is local time. Run the
script every few minutes: each run repairs what an earlier one has missed, such as a cancellation at
a node that had not received the booking. Prints one line for each change and each warning.
"""

from __future__ import annotations

import csv
import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, TypeAlias

import parkingd

Name: TypeAlias = tuple[str, datetime]
"""The plate and the start, which name a booking within its group."""


def wanted_bookings(file: Path) -> dict[Name, datetime]:
    """The end of each booking in the file that is not over. Raises ValueError or OSError."""
    wanted = {}
    with file.open(encoding="utf-8-sig", newline="") as lines:
        rows = csv.reader(lines)
        if next(rows, None) != ["plate", "from", "until"]:  # An empty file must cancel nothing.
            raise ValueError("the first line is not plate,from,until")
        for plate, *times in filter(None, rows):
            start, end = (datetime.fromisoformat(it).astimezone(UTC) for it in times)
            if end > datetime.now(UTC):
                wanted[plate.upper().replace(" ", "").replace("-", ""), start] = end
    return wanted


def listed_bookings(park: parkingd.CarPark, group: str) -> dict[Name, datetime | None]:
    """The end of each of the group's bookings in the list; None if it lacks some of its time. A
    plate may also have bookings of other groups."""
    return {
        (entry.plate, booking.valid_from): booking.until if booking.is_complete else None
        for entry in park.known_plates(group)
        for booking in entry.bookings or ()
        if booking.group.casefold() == group.casefold()
    }


def report(change: Any) -> None:
    """Print what a request has changed, and its warnings."""
    if change.created:
        print(change.what)
    for warning in change.warnings:
        print(f"warning: {warning}")


def sync(park: parkingd.CarPark, group: str, wanted: dict[Name, datetime]) -> bool:
    """Cancel and book until the list has the wanted bookings. Returns whether none was refused."""
    listed = listed_bookings(park, group)
    for plate, start in sorted(listed.keys() - wanted.keys()):
        report(park.unlist_plate(plate, period=start, only_group=group))
    is_done = True
    for (plate, start), end in wanted.items():
        if listed.get((plate, start)) == end:
            continue
        try:
            report(park.list_plate(plate, valid_from=start, until=end, only_group=group))
        except parkingd.Refused as error:
            print(f"{plate}: {error}", file=sys.stderr)
            is_done = False
    return is_done


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(f"usage: {sys.argv[0]} GROUP FILE")
    group, file = sys.argv[1], Path(sys.argv[2])
    try:
        wanted = wanted_bookings(file)
    except (OSError, ValueError) as error:
        sys.exit(f"{file}: {error}")
    try:
        with parkingd.connect() as park:
            return 0 if sync(park, group, wanted) else 1
    except parkingd.Error as error:
        sys.exit(str(error))


if __name__ == "__main__":
    sys.exit(main())
