#!/usr/bin/env python3
"""Makes the bookings of one group equal to a CSV file, and leaves all other entries alone.

    python examples/booking_sync.py GROUP FILE

    plate,from,until
    KAPI314,2027-06-05T14:00+02:00,2027-06-07T11:00+02:00
    MXY987,2027-06-05,2027-06-07

Write the plates as `parkingd-ctl list` shows them. As for `list add`, a date as the end includes
that day, and a time without an offset is in the car park's time zone, or else in this machine's.

Run the script every few minutes: each run repairs what an earlier one has missed, such as a
cancellation at a node that had not received the booking. Prints one line for each change and each
warning. While a row is wrong, the script books the other rows, cancels nothing, and exits with 1.
"""

import csv
import os
import re
import sys
import time
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any

import parkingd

type Name = tuple[str, datetime]
"""The plate and the start, which name a booking within its group."""
DATE = re.compile(r"\d{4}-?\d\d-?\d\d")
LATEST = datetime.fromisoformat("9999-12-31T23:59:59.999Z")


def use_time_zone(park: parkingd.CarPark) -> None:
    """Make the car park's time zone, if it has one, the local time of this process."""
    if rule := park.lot().time_zone_rule:
        os.environ["TZ"] = rule
        time.tzset()


def parse_time(text: str, *, is_end: bool) -> datetime:
    """The start or the end of a booking, in UTC. Raises ValueError."""
    moment = datetime.fromisoformat(text)
    if moment.tzinfo:
        return moment.astimezone(UTC)
    if moment.date() == date.max:  # Python has no local time on that day.
        return LATEST
    if is_end and DATE.fullmatch(text):
        moment += timedelta(days=1)
    # `astimezone` may read a time that a clock change skips otherwise than `list add` does.
    return datetime.fromtimestamp(moment.timestamp(), UTC)


def wanted_bookings(file: Path) -> tuple[dict[Name, datetime], list[str]]:
    """The end of each booking in the file that is not over, and an error for each wrong row.
    Raises ValueError, OSError or csv.Error."""
    wanted, errors = {}, []
    with file.open(encoding="utf-8-sig", newline="") as lines:
        rows = csv.reader(lines)
        if next(rows, None) != ["plate", "from", "until"]:  # An empty file must cancel nothing.
            raise ValueError("the first line is not plate,from,until")
        for row in filter(None, rows):
            try:
                plate, first, last = row
                start, end = parse_time(first, is_end=False), parse_time(last, is_end=True)
                if end <= start:
                    raise ValueError("the end is not after the start")
            except (ValueError, OverflowError) as error:
                errors.append(f"{file}, line {rows.line_num}: {error}")
                continue
            if end > datetime.now(UTC):
                wanted[plate.upper().replace(" ", "").replace("-", ""), start] = end
    return wanted, errors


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


def book(park: parkingd.CarPark, group: str, wanted: dict[Name, datetime]) -> list[str]:
    """Book what the list lacks. Returns an error for each booking that is refused."""
    listed, errors = listed_bookings(park, group), []
    for (plate, start), end in wanted.items():
        if listed.get((plate, start)) == end:
            continue
        try:
            report(park.list_plate(plate, valid_from=start, until=end, only_group=group))
        except parkingd.Refused as error:
            errors.append(f"{plate}: {error}")
    return errors


def cancel(park: parkingd.CarPark, group: str, wanted: dict[Name, datetime]) -> bool:
    """Cancel the bookings that are not wanted. Returns whether there were any."""
    unwanted = sorted(listed_bookings(park, group).keys() - wanted.keys())
    for plate, start in unwanted:
        report(park.unlist_plate(plate, period=start, only_group=group))
    return bool(unwanted)


def main() -> int:
    if len(sys.argv) != 3:
        sys.exit(f"usage: {sys.argv[0]} GROUP FILE")
    group, file = sys.argv[1], Path(sys.argv[2])
    try:
        with parkingd.connect() as park:
            use_time_zone(park)
            try:
                wanted, errors = wanted_bookings(file)
            except (OSError, ValueError, csv.Error) as error:
                sys.exit(f"{file}: {error}")
            errors += book(park, group, wanted)
            # A wrong row may stand for any listed booking, so it stops every cancellation.
            if not errors and cancel(park, group, wanted):
                errors = book(park, group, wanted)  # A cancellation may have freed some time.
    except parkingd.Error as error:
        sys.exit(str(error))
    for line in errors:
        print(line, file=sys.stderr)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
