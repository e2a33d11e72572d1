"""Tells a file of people without cars from a file that has lost its cars.

The fraction of empty cells proves nothing: at a hotel most guests may come by train. So the
evidence is the group that the file would replace.
"""

from collections.abc import Mapping
from typing import Final

from parkingd.core.plates.normalization import TAG, normalise_plate, without_region
from parkingd.core.remarks import Coded
from parkingd.formats.lists.choices import folded, unclear_column
from parkingd.formats.lists.known_cells import is_whole_plate
from parkingd.formats.lists.known_list import KnownList, PlateRow

LOSSES_MIN: Final = 2
"""One holder who gives up a car is never suspicious."""


def missing_cars(file: KnownList, holders: Mapping[str, str]) -> Coded | None:
    """Why the file seems to lack cars that its keeper meant to keep; None if it does not.
    ``holders``: the holder of each plate that has a valid ticket in the group, or an empty text.
    Raises UsageError if another column has the cars."""
    holders = {without_region(key): folded(holder) for key, holder in holders.items()}
    in_file = {_key(it.plate) for it in file.rows if isinstance(it, PlateRow)}
    kept, gone = holders.keys() & in_file, holders.keys() - in_file
    if not gone:
        return None
    cells = {cell for row in file.without_car.values() for cell in row}
    remarks = (row for row in file.remarks.values() if not "".join(row).startswith("#"))
    cells.update(it for row in remarks for it in row if is_whole_plate(it))
    if not kept:
        _refuse_wrong_column(file, gone)
    if misplaced := gone.intersection(map(_key, cells)):
        plate = min(misplaced)
        text = f"nothing is removed, because {plate} is in a cell that is not read as a plate"
        return Coded(text, "cars_in_other_column", plate=plate)
    still_driving = {holders[it] or it for it in kept}
    named = {holders[it] for it in gone} - still_driving - {""}
    lost_count = len(named.intersection(map(folded, cells)))
    # Without holders, a file that has mostly new cars is taken for one of new people.
    if len(in_file - kept) < len(kept):
        lost_count += sum(1 for it in gone if not holders[it])
    lost_count = min(lost_count, len(file.without_car))
    if lost_count >= LOSSES_MIN and lost_count > len(still_driving):
        text = (
            f"nothing is removed, because {lost_count} rows seem to have lost their cars; if they"
            " have none, delete the rows without a car"
        )
        return Coded(text, "cars_missing", count=lost_count)
    return None


def _refuse_wrong_column(file: KnownList, listed: set[str]) -> None:
    for column in file.unread_columns():
        for field, prefix in (("plate", ""), ("tag", TAG)):
            count = len(listed.intersection(_key(prefix + it) for it in column.words))
            if count >= LOSSES_MIN and 2 * count > len(listed):
                why = "is not read as cars, but has those that would be removed"
                question = unclear_column(column.reference, why, field)
                question.header = file.header
                raise question


def _key(text: str) -> str:
    return without_region(normalise_plate(text) or "")
