"""Finds the column that distinguishes entries from exits, and what its words mean.

If this column were overlooked, every exit would be imported as an entry. So a column counts as
*decisive* as soon as its name, its words or the alternation of its words suggest a direction. The
list is refused unless every word of a decisive column is understood.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import (
    CARS,
    Choices,
    column_flag,
    unclear_column,
    unclear_words,
)
from parkingd.formats.lists.column_names import INWARD, OUTWARD, Name, names_of, plain, words_of
from parkingd.formats.lists.column_values import ColumnValues
from parkingd.formats.lists.plate_cells import NO_VALUES

IN: Final = "in"
OUT: Final = "out"

_NEUTRAL: Final = names_of(
    "check checked car vehicle drive gate lane barrier camera cam event main side front rear north",
    "south east west nord süd ost a b c d",
)
"""Words that may stand beside a direction. Any other word may reverse it, as in ``exit denied``."""
_GONE: Final = names_of(
    "completed complete finished closed ended done reverse away inactive false towed released",
    "cancelled canceled denied rejected refused verlassen beendet abgelehnt",
)
"""Words in a column such as ``status`` that may mean that the car has left, or never came in."""
_STAYING: Final = names_of(
    "paid unpaid validated overstay overdue late active open ok here tracked anpr lpr manual auto",
    "ticket season permit visitor resident staff bezahlt unbezahlt geparkt",
)
"""Words in a column such as ``status`` that describe a stay, and do not end it."""
_ABBREVIATIONS: Final = names_of("aus ut ud ra")
"""Words for an exit that are also regions or initials."""


class Column(NamedTuple):
    """A column of a list."""

    place: int
    """The index, from 0."""
    label: str
    """The name, or else the number from 1, as ``--column`` takes it."""
    name: Name | None
    values: ColumnValues


def direction_of(cell: str, choices: Choices) -> str | None:
    """`IN`, `OUT` or `IGNORE`; None if the word is not understood."""
    if (chosen := choices.meaning(cell)) is not None:
        return chosen
    word = "".join(word for word in words_of(cell) if word not in _NEUTRAL)
    if word in INWARD:
        return IN
    return OUT if word in OUTWARD else None


def _words(column: Column) -> list[str]:
    """The different words of a column. A sign such as ``-`` or ``<-`` is a word."""
    return [cell for cell in column.values.lines if cell and plain(cell) not in NO_VALUES]


class DirectionFinder:
    """Chooses among the columns of one list."""

    def __init__(self, choices: Choices, cells: Callable[[int], Iterable[str]], plate: int) -> None:
        """``cells`` returns all cells of the column with a given index. ``plate`` is the index of
        the plate column."""
        self._choices = choices
        self._cells = cells
        self._plate = plate

    def find(self, columns: Sequence[Column], has_exit_times: bool) -> Column | None:
        """The column with the directions; None if there is none. Raises UsageError."""
        understood = []
        for column in columns:
            is_optional = has_exit_times and column.name is not Name.DIRECTION
            if (is_optional and self._unknown(column)) or not self._is_decisive(column):
                continue
            self.require_words(column)
            may_be_side = column.name is None and all(
                "left" in words_of(cell) and not self._choices.meaning(cell)
                for cell in _words(column)
            )
            if may_be_side:
                raise unclear_column(column.label, "may say that cars have left", "direction")
            understood.append(column)
        understood.sort(key=lambda column: column.name is not Name.DIRECTION)
        for other in understood[1:]:
            self._require_agreement(understood[0], other)
        return understood[0] if understood else None

    def require_words(self, column: Column, *, is_chosen: bool = False) -> None:
        """Raises UsageError if a word of this column is not understood."""
        if unknown := self._unknown(column):
            raise unclear_words(column.label, unknown, CARS, is_chosen=is_chosen)

    def _unknown(self, column: Column) -> dict[str, int]:
        """The first line of each word that is not understood."""
        lines = column.values.lines
        return {cell: lines[cell] for cell in _words(column) if not self._meaning(cell)}

    def _meaning(self, cell: str) -> str | None:
        return direction_of(cell, self._choices)

    def _is_decisive(self, column: Column) -> bool:
        cells = _words(column)
        meanings = set(map(self._meaning, cells))
        if column.name is Name.DIRECTION:
            return not {plain(cell) for cell in cells} <= {"true", "yes"}
        if None not in meanings and any(map(self._choices.meaning, cells)):
            return True
        if plain(column.label) == "state" and len(cells) > 1 and set(map(len, cells)) == {2}:
            return False  # The states of plates, such as IN and UT.
        if {IN, OUT} <= meanings and None not in meanings:
            return True
        words = {word for cell in cells for word in words_of(cell)}
        exits = {word for word in words if word in OUTWARD and word not in _ABBREVIATIONS}
        if column.name in (Name.EVENT, Name.STATE):
            if exits or meanings == {IN} or not words.isdisjoint(_GONE):
                return True
            has_unknown = any(word not in _STAYING and word not in INWARD for word in words)
            has_opposite = len(cells) > 1 and (IN in meanings or column.name is Name.EVENT)
            return (has_unknown and has_opposite) or self._alternates(column, 1)
        is_json = any(cell.startswith(("[", "{")) for cell in cells)
        if is_json or column.name in (Name.GATE, Name.DEVICE, Name.GATE_OR_TIME):
            return bool(exits - {"left"})
        if exits and "right" not in words and (OUT in meanings or len(cells) == 2):
            return True
        return self._alternates(column, 2)

    def _alternates(self, column: Column, least: int) -> bool:
        """Whether the column behaves like a direction: it has few distinct words, and the word
        usually changes between two rows of one car. It must change for at least ``least`` cars."""
        if not 2 <= len(_words(column)) <= (3 if column.name else 2):
            return False
        last: dict[str, str] = {}
        repeats = 0
        changed: list[str] = []
        for plate, cell in self._pairs(self._plate, column.place):
            if not cell:
                continue
            if plate in last:
                repeats += 1
                if last[plate] != cell:
                    changed.append(plate)
            last[plate] = cell
        return len(set(changed)) >= least and 2 * len(changed) > repeats

    def _require_agreement(self, one: Column, other: Column) -> None:
        for first, second in set(self._pairs(one.place, other.place)):
            if (self._meaning(first) == OUT) != (self._meaning(second) == OUT):
                flags = (column_flag("direction", column.label) for column in (one, other))
                raise UsageError(
                    f"the columns {one.label!r} and {other.label!r} give different directions:"
                    f" {first!r} and {second!r}",
                    f"choose one with {' or '.join(flags)}",
                )

    def _pairs(self, one: int, other: int) -> Iterator[tuple[str, str]]:
        # A file cannot be read at two places at once.
        return zip(list(self._cells(one)), self._cells(other), strict=False)
