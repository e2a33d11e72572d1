"""Finds the header among the first rows of a table.

A header has a known name for the plates, or it stands above the first car and has words where the
rows below it have plates, tags or numbers. Of several such rows, the one with the most names is the
header, and the rows above it are a title. The search ends at the cars of a header.

Invariant: no flag turns a header into a row, or a row with a car into a header. The names of the
other columns would be lost, and with them the blocks and the exits.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from enum import Enum, auto
from functools import lru_cache
from itertools import zip_longest
from typing import Final, NamedTuple

from parkingd.formats.lists.access_words import NO, YES, codes_of
from parkingd.formats.lists.choices import folded
from parkingd.formats.lists.column_names import INWARD, OUTWARD, Columns, name_of, plain
from parkingd.formats.lists.column_values import is_dated, is_empty
from parkingd.formats.lists.known_cells import is_whole_plate, stands_for_no_plate
from parkingd.formats.lists.known_names import is_known_name, split_name, split_number
from parkingd.formats.lists.plate_cells import is_error

HEADER_ROWS_MAX: Final = 30
"""The header must be among this many first rows."""

_TWO_DIGITS: Final = re.compile(r"\d\D*\d")
_WORD: Final = re.compile(r"[^\W\d_]{3,}")
_YEAR: Final = re.compile(r"\b20\d\d\b")
_AMBIGUOUS_LENGTH_MAX: Final = 3
"""A name for the plates that is this short, such as ``Reg``, may be a holder."""
_COLUMNS_MAX: Final = 100
"""The cells of further columns are not compared with those below them."""
_CELL_LENGTH_MAX: Final = 100
"""Only the beginning of a longer cell is classified."""


class Header(NamedTuple):
    """The row that names the columns."""

    line: int
    names: tuple[str, ...]


class _Kind(Enum):
    EMPTY = auto()
    TEXT = auto()
    """Such as ``Holder``, ``Phone 1`` or ``Flat 12``."""
    CAPITALS = auto()
    """A name or a vanity plate."""
    NUMBERED = auto()
    """A name or a plate with one digit, such as ``CAR1``."""
    YEAR = auto()
    CODE = auto()
    """A plate, a tag or another long number."""
    VALUE = auto()
    """A date or a short number."""


_CARS: Final = frozenset({_Kind.CODE, _Kind.NUMBERED, _Kind.YEAR})
_WORDS: Final = frozenset({_Kind.TEXT, _Kind.CAPITALS})


def find_header(
    rows: Iterable[tuple[int, Sequence[str]]], chosen_names: Collection[str] = ()
) -> Header | None:
    """The header among these first rows, each with its line; None if there is none.

    Some names cannot be told from short plates, such as ``LP1``. Only if the file shows no header
    with a known name, one of the `folded` ``chosen_names`` identifies it."""
    filled = [(line, cells) for line, cells in rows if any(map(plain, cells))]
    table = [_Row(line, cells, filled[at + 1 :]) for at, (line, cells) in enumerate(filled)]
    candidates, end = _candidates(table)
    naming_plates = [it for it in candidates if it.names_plates and it.width > 1]
    best = max(naming_plates or candidates, key=_Row.score, default=None)
    if best is None or not (best.known_count or best.has_any(chosen_names)):
        best = next((it for it in table[:end] if it.has_any(chosen_names)), best)
    return None if best is None else Header(best.line, tuple(best.names))


def later_header(
    cells: Sequence[str], header: Sequence[str], below: Iterable[Sequence[str]]
) -> tuple[str, ...] | None:
    """The names of a further table, if this row below ``header`` names the plates of the rows
    ``below`` it. If the plates stay in their column, an empty cell keeps the name above it."""
    if any(map(_TWO_DIGITS.search, cells)):
        return None
    found, earlier = Columns.of(cells), Columns.of(header)
    is_repeated = [text and text in header for text in cells]
    if not (found or any(is_repeated)):
        return None
    row = _Row(0, cells, list(enumerate(below, 1)))
    for cell in row.above_cars:
        is_name = is_repeated[cell.place] or (found and found.plate == cell.place)
        # A name in capitals may be a vanity plate.
        is_clear = is_repeated[cell.place] or sum(map(is_known_name, cells)) > 1
        if is_name and (cell.kind is _Kind.TEXT or is_clear):
            keeps = header if earlier and earlier.plate == cell.place else ()
            return tuple(new or old for new, old in zip_longest(cells, keeps, fillvalue=""))
    return None


def has_car(cells: Sequence[str]) -> bool:
    """Whether a cell of this row looks like a plate or a tag."""
    return any(_kind(it) in _CARS for it in cells)


def is_title(cells: Sequence[str]) -> bool:
    """Whether this row has only one text, which is not a car."""
    return [_kind(it) for it in set(cells) if it] == [_Kind.TEXT]


def _candidates(table: Sequence[_Row]) -> tuple[list[_Row], int]:
    """The rows that may be the header, and the index of the first car below them."""
    data_width = 0
    found: list[_Row] = []
    for at, row in enumerate(table):
        if found and found[-1].has_cars_in(table[at : at + 2]):
            return found, at
        # Above known names, a narrower row is a title even if it has a code.
        is_above_data = not data_width or (row.known_count > 0 and row.width > data_width)
        if not row.has_data():
            if row.names_plates or (is_above_data and row.has_names()):
                found.append(row)
        elif not row.may_be_title():
            data_width = max(data_width, len(row.names))
    return found, len(table)


class _Cell:
    """A cell, and what its column has below it."""

    def __init__(self, place: int, text: str, below: Sequence[str]) -> None:
        self.place, self.text, self.kind = place, text, _kind(text)
        self.kinds_below = set(map(_kind, below))
        self.stem, number = split_number(text)
        self.recurs = any(
            stem == self.stem and bool(other) == bool(number)
            for stem, other in map(split_number, below)
        )
        """Whether a cell below has the same text, perhaps with another number."""
        is_question = codes_of(*split_name(text)) and any(
            plain(it) in YES or plain(it) in NO for it in below
        )
        is_value = self.recurs or self.stem in INWARD or self.stem in OUTWARD
        self.is_known = bool(
            is_question or (self.kind in _WORDS and not is_value and is_known_name(text))
        )


class _Row:
    """A row that may be the header."""

    def __init__(
        self, line: int, names: Sequence[str], below: Sequence[tuple[int, Sequence[str]]]
    ) -> None:
        self.line, self.names = line, names
        self._is_adjacent = bool(below) and below[0][0] == line + 1
        self._below = [cells for _, cells in below if cells != names]
        self._cells = [
            _Cell(place, text, [it[place] for it in self._below if place < len(it)])
            for place, text in enumerate(names[:_COLUMNS_MAX])
            if _kind(text) is not _Kind.EMPTY
        ]
        self.width = len({it.text for it in self._cells})
        self.known_count = len({it.text for it in self._cells if it.is_known})
        self.above_cars = [it for it in self._cells if it.kinds_below & _CARS]
        found = Columns.of(names)
        self._plate_place = found.plate if found else None
        name = names[found.plate] if found else ""
        is_above_cars = any(it.text == name for it in self.above_cars)
        self.names_plates = bool(name) and (
            len(name) > _AMBIGUOUS_LENGTH_MAX
            or is_above_cars
            or (not self.above_cars and (line == 1 or self.known_count == self.width))
        )

    def has_any(self, names: Collection[str]) -> bool:
        """Whether one of these names is among its cells, and no cell is certainly a car."""
        has_name = any(folded(it) in names for it in self.names)
        return has_name and all(it.kind is not _Kind.CODE for it in self.above_cars)

    def has_cars_in(self, rows: Sequence[_Row]) -> bool:
        """Whether these two rows are cars of this header, and not part of a title. Below a name for
        the plates, the first row is enough."""
        for cell in self.above_cars:
            texts = ("".join(it.names[cell.place : cell.place + 1]) for it in rows)
            are_cars = [_kind(it) is _Kind.CODE and is_whole_plate(it) for it in texts]
            if are_cars[0] and (cell.place == self._plate_place or are_cars == [True, True]):
                return self.width > 1 or rows[0].width == 1
        return False

    def score(self) -> tuple[int, ...]:
        """The greater, the more likely it is the header."""
        is_text = any(it.kind is _Kind.TEXT for it in self.above_cars)
        names = self.known_count + self.width
        # Of several lone texts, the last is the name, and the others are the title.
        return names, self.width, is_text, self._is_adjacent if self.width > 1 else self.line

    def has_data(self) -> bool:
        """Whether its cells are of the kinds that the rows below it have."""
        if self.names_plates:
            has_gate = len(self.names) > 1 and self.names[1].isdecimal() and len(self.names[1]) < 4
            cars = self.above_cars if self._below else self._cells
            has_code = any(it.kind is _Kind.CODE for it in cars)
            is_certain = any(it.kind is _Kind.TEXT and name_of(it.text) for it in self.above_cars)
            return (has_gate or has_code) and not is_certain and self.known_count < 2
        return any(map(self._is_data, self._cells))

    def _is_data(self, cell: _Cell) -> bool:
        has_text_above_cars = any(it.kind is _Kind.TEXT for it in self.above_cars)
        may_be_car = cell in self.above_cars or not self._below
        match cell.kind:
            case _Kind.CODE:
                return may_be_car or not (has_text_above_cars and cell.kinds_below)
            case _Kind.VALUE:
                is_like_below = cell.kind in cell.kinds_below and self.known_count < 2
                return is_like_below or not has_text_above_cars
            case _Kind.YEAR:
                return not (has_text_above_cars or self.known_count)
            case _Kind.NUMBERED:
                has_sibling = any(it.stem == cell.stem for it in self._cells if it is not cell)
                is_long_name = len(cell.stem) > 3 and is_known_name(cell.text)  # Unlike REG 1.
                is_name = has_sibling or self.known_count or is_long_name
                return may_be_car and (cell.kind in cell.kinds_below or not is_name)
            case _:
                is_vanity = cell.kind is _Kind.CAPITALS and cell.kind in cell.kinds_below
                is_like_below = cell.recurs or (is_vanity and may_be_car)
                return is_like_below and not (self.known_count or has_text_above_cars)

    def may_be_title(self) -> bool:
        """Whether it may stand above the header, although it has a number or a date."""
        has_year = self.width == 1 and _YEAR.search(self._cells[0].text) is not None
        cars = {_Kind.CODE, _Kind.NUMBERED}
        if all(sum(map(bool, it)) <= len(self._cells) for it in self._below):
            cars.add(_Kind.CAPITALS)
        return has_year or not any(it.kind in cars for it in self.above_cars)

    def has_names(self) -> bool:
        """Whether it may name the columns of the rows below it."""
        if len(self._cells) < 2:
            wider_count = sum(sum(map(bool, it)) > 1 for it in self._below)
            has_unnamed = len(self.names) > 1 and not self.names[0]
            fits = 2 * wider_count <= len(self._below) or has_unnamed
            has_vanity = any(
                it.kind is _Kind.TEXT and it.kinds_below == {_Kind.CAPITALS} for it in self._cells
            )
            return fits and bool(self.above_cars or has_vanity)
        if self.above_cars or self.known_count > 1:
            return True
        has_cars = any(map(has_car, self._below))
        return not has_cars and all(it.kind is _Kind.TEXT or it.is_known for it in self._cells)


def _kind(cell: str) -> _Kind:
    return _kind_of_short(cell[:_CELL_LENGTH_MAX])


@lru_cache(maxsize=1_024)
def _kind_of_short(cell: str) -> _Kind:
    if is_empty(cell) or is_error(cell) or stands_for_no_plate(cell):
        return _Kind.EMPTY
    digit_count = sum(map(str.isdecimal, cell))
    if not digit_count:
        return _Kind.CAPITALS if cell.isupper() else _Kind.TEXT
    if _YEAR.fullmatch(cell):
        return _Kind.YEAR
    if plain(cell).isdecimal() and digit_count < 3:
        return _Kind.VALUE
    if is_dated(cell) and not cell.isdecimal():
        return _Kind.VALUE
    for word in _WORD.finditer(cell):
        is_long = len(word[0]) > 3
        is_word = word[0].istitle() or (is_long and not word[0].isupper())
        begins_cell = not plain(_YEAR.sub("", cell[: word.start()]))
        stands_alone = not cell[word.end() : word.end() + 1].isdecimal()
        if is_word and (digit_count == 1 or (is_long and begins_cell and stands_alone)):
            return _Kind.TEXT
    return _Kind.NUMBERED if digit_count == 1 else _Kind.CODE
