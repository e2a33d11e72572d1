"""Decides whether a list of cars without a known header has the columns plate, gate and time."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import Choices, column_flag, unclear_header
from parkingd.formats.lists.column_names import count_known_names
from parkingd.formats.lists.column_values import ColumnValues
from parkingd.formats.lists.directions import direction_of
from parkingd.formats.lists.plate_cells import looks_like_plate


def likely_plate(values: Sequence[ColumnValues]) -> int | None:
    """The index of the first column that has mostly typical plates."""
    return next((i for i, it in enumerate(values) if it.share(looks_like_plate) >= 0.5), None)


def unknown_header(names: Sequence[str], values: Sequence[ColumnValues]) -> UsageError:
    """The refusal of a list with these names, of which none means the plate."""
    place = likely_plate(values[: len(names)])
    return unclear_header(names, "NAME" if place is None else names[place] or str(place + 1))


def is_header(cells: Sequence[str], is_gate: Callable[[str], object], choices: Choices) -> bool:
    """Whether this first row has the names of columns, although none of them is known."""
    words = [cell for cell in cells if len(cell) > 1]
    if len(words) < 2 or any(map(str.isdecimal, "".join(cells))):
        return False
    return not any(is_gate(word) or direction_of(word, choices) for word in words)


def require_positions(
    beginning: Sequence[Sequence[str]],
    values: Sequence[ColumnValues],
    is_gate: Callable[[str], object],
    choices: Choices,
) -> None:
    """Raises UsageError unless the list is plate,gate[,time], apart from the user's choices.
    ``beginning``: its first rows."""
    for cells in beginning:
        is_first = cells is beginning[0]
        if count_known_names(cells) > 1 or (is_first and is_header(cells, is_gate, choices)):
            raise unknown_header(cells, values)
    chosen = choices.fields([""] * len(values))
    free = {place: column for place, column in enumerate(values) if place not in chosen}
    has_gates = 1 in chosen or (1 in free and free[1].share(is_gate))
    has_directions = any(
        direction_of(cell, choices) for place in free if place > 1 for cell in free[place].filled
    )
    # One surplus value among blanks is a slip, and fails only its row.
    is_wider = any(
        len(column.filled) > 1 or "" not in column.lines
        for place, column in free.items()
        if place > 2
    )
    plate = likely_plate(values) or 0
    if not has_gates or has_directions or is_wider or plate:
        raise UsageError(
            "the file has no header, and its lines do not have the form plate,gate[,time]",
            "add a header line, or name the columns by their numbers, as in"
            f" {column_flag('plate', str(plate + 1))}",
        )
