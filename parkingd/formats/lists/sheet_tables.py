"""Sorts the lines of one sheet into tables, and gives each row the headings above it.

Invariant: every line with a value is a row of a table, an invalid row, a header or a remark.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from enum import Enum, auto
from itertools import chain, islice, repeat
from typing import Final

from parkingd.core.remarks import Coded
from parkingd.formats.lists.column_names import CAR_FIELDS, HARMLESS
from parkingd.formats.lists.header import (
    HEADER_ROWS_MAX,
    HeaderFinder,
    is_comment,
    is_text,
    is_total,
)
from parkingd.formats.lists.known_cells import stands_for_no_plate
from parkingd.formats.lists.plate_cells import tidy
from parkingd.formats.lists.records import COLUMNS_MAX, ITEMS_SHOWN_MAX, BadRow, Block, Line, Sheet
from parkingd.formats.lists.table import Table
from parkingd.formats.lists.words import WORDS, is_group, limit_in, words_of

CUT_OFF: Final = Coded("the last row is incomplete: the file may be cut off", "row_cut_off")

_LATIN_PLATE: Final = r"(?:[A-ZÄÖÜ -]++\d|\d[\d -]*+[A-Z])[A-Z\d -]*+"
_OTHER_PLATE: Final = r"(?![^\d\n]+ \d+\n|[\d .-]+\n)(?=.*\d\d)[\w .-]++"
"""It is neither a total nor an amount, and no header has two digits in a row."""
_CARS: Final = re.compile(rf"(?:(?:{_LATIN_PLATE}|\d{{6,}}+|{_OTHER_PLATE})\n)++")
_RULE: Final = re.compile(r"[-=_*:+ ]*|```\w*")
"""Matches an empty row, a line that is drawn with signs, and the fence of a Markdown block."""
_SHORT_NAME_MAX: Final = 3
"""A name for the plates that is this short, such as ``Reg``, may also be a plate or a holder."""


class _Kind(Enum):
    ROW = auto()
    CUT_OFF = auto()
    RULE = auto()
    HEADER = auto()
    HEADING = auto()
    """One text that applies to the rows below it."""
    REMARK = auto()


class SheetTables:
    """The tables of one sheet. A further pass over its rows finds the same `Table` objects."""

    def __init__(
        self,
        sheet: Sheet,
        file_name: str,
        finder: HeaderFinder,
        groups: Collection[str],
        *,
        is_further: bool,
    ) -> None:
        """``is_further``: another sheet comes before it. For ``groups``, see `is_group`."""
        self._sheet, self._file_name, self._finder = sheet, file_name, finder
        self._groups, self._is_further = groups, is_further
        self.tables: dict[tuple[str, ...], Table] = {}
        self.width = 0
        """The most cells that one of the first rows has."""
        self.remarks: list[str] = []
        """The first of the lines that are not rows."""
        self.remark_count = 0

    def rows(self) -> Iterator[tuple[Table, Line | Block | BadRow]]:
        """The rows, each with its table."""
        sheet = self._sheet
        self.remarks, self.remark_count = [], 0
        parts = sheet.lines()
        if sheet.keys is not None:
            yield from zip(repeat(self._table(sheet.keys, 0, [sheet.title])), parts)
            return
        table, first = self._first_table(parts)
        own = (sheet.title,) if self._is_further and not is_group(sheet.title, self._groups) else ()
        marks: tuple[str, ...] = own
        kind = _Kind.ROW
        for part in chain(first, parts):
            if isinstance(part, BadRow) or (
                isinstance(part, Block) and kind is not _Kind.RULE and self._are_rows(part, table)
            ):
                yield table, part._replace(marks=repeat(marks)) if isinstance(part, Block) else part
                kind = _Kind.ROW
                continue
            for line in part.lines() if isinstance(part, Block) else [part]:
                kind = self._kind(line, table, is_apart=kind is _Kind.RULE)
                text = "" if kind in (_Kind.ROW, _Kind.CUT_OFF, _Kind.RULE) else self._remark(line)
                if kind is _Kind.ROW:
                    yield (
                        table,
                        _fitted(line._replace(marks=line.marks + marks), len(table.columns)),
                    )
                elif kind is _Kind.CUT_OFF:
                    yield table, BadRow(line.number, CUT_OFF)
                elif kind is _Kind.HEADER:
                    table = self._further_table(line, table)
                elif kind is _Kind.HEADING and text not in table.titles:
                    # Below a heading such as Former residents, the heading Staff may be a part.
                    is_clear = marks == own or not WORDS["allow"].isdisjoint(words_of(text))
                    marks = own if is_clear and is_group(text, self._groups) else (*own, text)

    def _are_rows(self, block: Block, table: Table) -> bool:
        """Whether this block has only whole rows, so that it need not be taken apart."""
        if not 0 < len(table.columns) <= len(block.columns):
            return False
        cars = block.columns[table.car_place]
        return _are_usual(cars, table) or all(
            self._kind(Line(0, [it[at] for it in block.columns]), table, is_apart=False)
            is _Kind.ROW
            for at, car in enumerate(cars)
            if not _are_usual((car,), table)
        )

    def _kind(self, line: Line, table: Table, *, is_apart: bool) -> _Kind:
        """``is_apart``: an empty row is above the line."""
        cells = line.cells
        if 0 < len(table.columns) <= len(cells) and _are_usual((cells[table.car_place],), table):
            return _Kind.ROW
        filled = [it for it in cells if it]
        if _RULE.fullmatch("".join(filled)):
            return _Kind.RULE
        if self._is_header(cells, table) and (is_apart or not self._is_card_holder(cells, table)):
            return _Kind.HEADER
        if is_comment(filled):
            return _Kind.HEADING if limit_in(" ".join(filled)) else _Kind.REMARK
        if is_total(filled):
            return _Kind.REMARK
        if not line.is_ended and len(cells) < table.whole_width:
            return _Kind.CUT_OFF
        if len(filled) > 1 or not is_text(filled[0]):
            return _Kind.ROW
        place = cells.index(filled[0])
        field = table.columns[place].field if place < len(table.columns) else None
        # In a column such as Holder, a text is more likely a person without a car.
        is_marked = limit_in(filled[0]) if field in (None, HARMLESS, "holder") else place == 0
        return _Kind.HEADING if is_marked or is_apart or place == table.car_place else _Kind.ROW

    def _first_table(
        self, lines: Iterator[Line | Block | BadRow]
    ) -> tuple[Table, list[Line | Block | BadRow]]:
        """Take the first lines. Returns their table, and those that are below its header."""
        first = list(islice(lines, HEADER_ROWS_MAX))
        rows = [
            it for it in first if isinstance(it, Line) and not _RULE.fullmatch("".join(it.cells))
        ]
        top, is_header = (
            self._finder.first_header([it.cells for it in rows]) if rows else (0, False)
        )
        for line in rows[:top]:
            self._remark(line)
        titles = [self._sheet.title, *(tidy(" ".join(filter(None, it.cells))) for it in rows[:top])]
        widths = [
            min(len(it.cells), COLUMNS_MAX)
            for it in rows[top:]
            if not is_comment([*filter(None, it.cells)])
        ]
        self.width = max(widths, default=0)
        table = self._table(
            rows[top].cells if is_header else (), 0 if is_header else self.width, titles
        )
        table.whole_width = table.named_width or min(widths[:-1], default=0)
        table.header = rows[top].number if is_header else 0
        if is_header and not any(map(self._finder.field_of, rows[top].cells)):
            self._remark(rows[top])  # It may be a car with a vanity plate.
        taken = {id(it) for it in rows[: top + is_header]}
        return table, [it for it in first if id(it) not in taken]

    def _is_header(self, cells: Sequence[str], table: Table) -> bool:
        names = [it.name for it in table.columns[: table.named_width]]
        if names and list(map(tidy, cells[: len(names)])) == names:
            return True
        own = "".join(cells[table.car_place : table.car_place + 1])
        count = 0 if re.search(r"\d\d", own) else self._finder.known_count(cells)
        if count != 1:
            return count > 1
        is_name = self._finder.field_of(own) in CAR_FIELDS and len(own) > _SHORT_NAME_MAX
        return is_name or not (own.isupper() or own.isdecimal())

    def _is_card_holder(self, cells: Sequence[str], table: Table) -> bool:
        """Whether this is a holder without a plate, in whose row a word such as ``card`` is a
        value. As a header, it would have only known names, or one for the plates."""
        own = "".join(cells[table.car_place : table.car_place + 1])
        fields = {self._finder.field_of(it) for it in cells if it}
        return stands_for_no_plate(own) and None in fields and "plate" not in fields

    def _further_table(self, line: Line, above: Table) -> Table:
        """If the cars stay in their column, an empty cell keeps the name above it."""
        names = list(line.cells)
        if self._finder.field_of("".join(names[above.car_place :][:1])) in CAR_FIELDS:
            names += [""] * (len(above.columns) - len(names))
            names[: len(above.columns)] = (names[it.place] or it.name for it in above.columns)
        table = self._table(names, 0, above.titles)
        table.whole_width = max(at + 1 for at, it in enumerate(line.cells) if it)
        return table

    def _table(self, names: Sequence[str], width: int, titles: list[str]) -> Table:
        key = tuple(map(tidy, names))
        if key not in self.tables:
            table = self.tables[key] = Table(names, width, self._finder)
            table.sheet = self._sheet.title if self._is_further else ""
            of_cars = (it.name for it in table.having(*CAR_FIELDS))
            table.titles = list(dict.fromkeys((self._file_name, *titles, *of_cars)))
        return self.tables[key]

    def _remark(self, line: Line) -> str:
        """Count a line that is not a row, and return its text."""
        text = tidy(" ".join(filter(None, line.cells)))
        self.remark_count += 1
        if len(self.remarks) < ITEMS_SHOWN_MAX:
            self.remarks.append(f"line {line.number} ({text[:40]!r})")
        return text


def _fitted(line: Line, width: int) -> Line | Block:
    """The line with this many cells. A longer line is its own block, and widens no other."""
    if any(line.cells[width:]):
        return Block.of([line])
    return line._replace(cells=(line.cells + [""] * width)[:width])


def _are_usual(cars: Sequence[str], table: Table) -> bool:
    """Whether each of these cells is a usual plate, so that its row needs no other test. A cell
    in mixed case may be a heading, such as ``Block A12``."""
    text = "\n".join(cars) + "\n"
    is_header = table.columns[table.car_place].name in cars
    return not is_header and text in (text.upper(), text.lower()) and bool(_CARS.fullmatch(text))
