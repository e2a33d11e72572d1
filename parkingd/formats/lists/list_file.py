"""Opens a list in any format, and sorts its lines into tables.

Invariant: every line with a value is a row of a table, an invalid row, a header or a remark.
"""

import os
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from enum import Enum, auto
from itertools import batched, chain, groupby, islice, repeat
from operator import itemgetter
from typing import IO, Any, Final

from parkingd.core.remarks import Coded, reworded
from parkingd.errors import UsageError
from parkingd.formats.lists.choices import IGNORE, Choices, column_flag, index_of
from parkingd.formats.lists.column_names import CAR_FIELDS, HARMLESS, Dialect
from parkingd.formats.lists.header import (
    HEADER_ROWS_MAX,
    HeaderFinder,
    is_comment,
    is_text,
    is_total,
)
from parkingd.formats.lists.json_objects import first_value, json_sheet
from parkingd.formats.lists.plate_cells import tidy
from parkingd.formats.lists.questions import Questions, Unclear, about_encoding
from parkingd.formats.lists.records import (
    BLOCK_ROWS,
    ITEMS_SHOWN_MAX,
    BadRow,
    Block,
    Line,
    Sheet,
    shortened,
)
from parkingd.formats.lists.separated import SEPARATORS, separator_of, split_lines
from parkingd.formats.lists.table import Table
from parkingd.formats.lists.text_source import TextSource
from parkingd.formats.lists.words import WORDS, is_group, limit_in, words_of
from parkingd.formats.lists.workbook import MAGIC_BYTES, Workbook

CUT_OFF: Final = Coded("the last row is incomplete: the file may be cut off", "row_cut_off")

_CARS: Final = re.compile(r"(?:(?:[A-Z -]++\d|\d[\d -]*+[A-Z])[A-Z\d -]*+\n)++")
"""Matches lines that each have a usual plate. A row with such a plate needs no other test."""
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


class ListFile:
    """One file. Its rows can be read more than once."""

    def __init__(
        self,
        source: IO[bytes],
        name: str,
        encoding: str | None,
        choices: Choices,
        dialect: Dialect,
        groups: Collection[str] = (),
    ) -> None:
        """For ``groups``, see `is_group`. Raises UsageError."""
        self._name, self._choices, self._groups = os.path.basename(name), choices, groups
        self._flags = dialect.flags
        self._finder = finder = HeaderFinder(dialect, choices)
        self.text: TextSource | None = None
        self._tables: dict[tuple[int, tuple[str, ...]], Table] = {}
        self._warnings: list[str] = []
        self._remarks: list[str] = []
        self._remark_count = 0
        self._width = 0
        """The most cells that one of the first rows has."""
        self.has_text_rows = False
        """Whether the file is delimited text."""
        source.seek(0)
        if source.read(len(MAGIC_BYTES[0])) in MAGIC_BYTES:
            book = Workbook(source, finder)
            self._sheets, self.form, self._warnings = book.sheets, book.form, book.warnings
            return
        self.text = text = TextSource(source, encoding)
        if first_value(text).startswith(("{", "[")):
            sheet, self.form = json_sheet(text, finder.known_count)
        else:
            separator = separator_of(
                list(islice(text.lines(), HEADER_ROWS_MAX)), finder.known_count
            )
            sheet = Sheet(lambda: split_lines(text.lines(), separator))
            self.form = f"text with {SEPARATORS[separator]}"
            self.has_text_rows = True
        self._sheets = [sheet]

    @property
    def tables(self) -> list[Table]:
        """The tables whose rows have been counted."""
        return [it for it in self._tables.values() if it.columns and it.columns[0].values]

    @property
    def warnings(self) -> list[str]:
        """The warnings about the lines that have been read."""
        count, named = self._remark_count, shortened(self._remarks, self._remark_count)
        text = f"not read as a plate: {named}; {count} in all"
        remark = Coded(text, "lines_without_plate", lines=named, count=count)
        return [*self._warnings, remark] if count else list(self._warnings)

    @property
    def sheet_names(self) -> list[str]:
        """The names of the sheets that have a list."""
        return [it.title for it in self._sheets]

    def require_certain(self, text: str) -> None:
        """Raises Unclear if this text may have been decoded wrongly."""
        if self.text and not self._is_certain(text):
            raise Unclear(about_encoding(self.text.encoding))

    def doubt_about(self, texts: Iterable[str]) -> list[str]:
        """The warning if one of these texts may have been decoded wrongly."""
        cell = next((it for it in texts if not self._is_certain(it)), None)
        if cell is None or self.text is None:
            return []
        text = (
            f"the encoding is probably {self.text.encoding}; if {cell!r} is wrong, add --encoding"
        )
        return [Coded(text, "encoding_guessed", cell=cell)]

    def ask_about_names(self, table: Table, questions: Questions) -> None:
        """Ask for the encoding if the file is refused, and an unknown name may be garbled."""
        names = "".join(it.name for it in table.having(None))
        if self.text and questions.refuse_file and not self._is_certain(names):
            questions.add(about_encoding(self.text.encoding))

    def require_chosen_columns(self) -> None:
        """Raises UsageError if no table has a column that ``--column`` names."""
        tables = self.tables
        for field, column in self._choices.columns if tables else ():
            found = (
                (table, index_of(column, [it.name for it in table.columns])) for table in tables
            )
            columns = [table.columns[at] for table, at in found if at is not None]
            if not any(it.name or it.filled or it.place < self._width for it in columns):
                if field == IGNORE and columns:  # A stray cell need not be there every night.
                    continue
                names = dict.fromkeys(it.name for table in tables for it in table.columns)
                hint = f"give a column's number, or one of: {', '.join(filter(None, names))}"
                if not self._is_certain("".join(names)):
                    hint += "; if these names are garbled, add --encoding, such as cp1252"
                raise UsageError(f"{column_flag(field, column)}: the file has no such column", hint)

    def blocks(self) -> Iterator[tuple[Table, Block] | BadRow]:
        """All rows. A block has the columns of its table, and perhaps surplus ones."""
        self._remarks, self._remark_count, self._width = [], 0, 0
        for number, sheet in enumerate(self._sheets):
            if number and self._choices.meaning(sheet.title) == IGNORE:
                continue
            parts = self._rows(number, sheet)
            for (table, kind), pairs in groupby(parts, lambda it: (it[0], type(it[1]))):
                found: Iterator[Any] = map(itemgetter(1), pairs)
                if kind is Line:
                    found = map(Block.of, batched(found, BLOCK_ROWS, strict=False))
                yield from (
                    in_sheet(it, table.sheet) if kind is BadRow else (table, it) for it in found
                )

    def _is_certain(self, text: str) -> bool:
        """A known name for the plates in a script other than Latin confirms a guessed code page."""
        if text.isascii() or self.text is None or self.text.is_certain(text):
            return True
        names = (it.name for table in self._tables.values() for it in table.having(*CAR_FIELDS))
        return any(
            it >= "\N{GREEK CAPITAL LETTER HETA}" and self._finder.name_of(it) for it in names
        )

    def _rows(self, number: int, sheet: Sheet) -> Iterator[tuple[Table, Line | Block | BadRow]]:
        """The rows of a sheet, each with its table."""
        parts = sheet.lines()
        if sheet.keys is not None:
            yield from zip(repeat(self._table(number, sheet.keys, 0, [sheet.title])), parts)
            return
        table, first = self._first_table(number, sheet, parts)
        own = (sheet.title,) if number and not is_group(sheet.title, self._groups) else ()
        marks: tuple[str, ...] = own
        kind = _Kind.ROW
        for part in chain(first, parts):
            if isinstance(part, BadRow) or (
                isinstance(part, Block) and _are_cars(table, part.columns)
            ):
                yield table, part._replace(marks=repeat(marks)) if isinstance(part, Block) else part
                kind = _Kind.ROW
                continue
            for line in part.lines() if isinstance(part, Block) else [part]:
                kind = self._kind(line, table, is_apart=kind is _Kind.RULE)
                text = "" if kind in (_Kind.ROW, _Kind.CUT_OFF, _Kind.RULE) else self._remark(line)
                if kind is _Kind.ROW:
                    cells = line.cells + [""] * (len(table.columns) - len(line.cells))
                    yield table, Line(line.number, cells, marks=line.marks + marks)
                elif kind is _Kind.CUT_OFF:
                    yield table, BadRow(line.number, CUT_OFF)
                elif kind is _Kind.HEADER:
                    table = self._further_table(number, line, table)
                elif kind is _Kind.HEADING and text not in table.titles:
                    # Below a heading such as Former residents, the heading Staff may be a part.
                    is_clear = marks == own or not WORDS["allow"].isdisjoint(words_of(text))
                    marks = own if is_clear and is_group(text, self._groups) else (*own, text)

    def _kind(self, line: Line, table: Table, *, is_apart: bool) -> _Kind:
        """``is_apart``: an empty row is above the line."""
        cells = line.cells
        if _are_cars(table, list(zip(cells))):
            return _Kind.ROW
        filled = [it for it in cells if it]
        if _RULE.fullmatch("".join(filled)):
            return _Kind.RULE
        if self._is_header(cells, table):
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
        self, number: int, sheet: Sheet, lines: Iterator[Line | Block | BadRow]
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
        titles = [sheet.title, *(tidy(" ".join(filter(None, it.cells))) for it in rows[:top])]
        widths = [len(it.cells) for it in rows[top:] if not is_comment([*filter(None, it.cells)])]
        width = 0 if is_header else max(widths, default=0)
        self._width = max(self._width, *widths, 0)
        table = self._table(number, rows[top].cells if is_header else (), width, titles)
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
        is_name = self._finder.field_of(own) in CAR_FIELDS and len(own) > _SHORT_NAME_MAX
        return count > 1 or (count == 1 and (is_name or not (own.isupper() or own.isdecimal())))

    def _further_table(self, number: int, line: Line, above: Table) -> Table:
        """If the cars stay in their column, an empty cell keeps the name above it."""
        names = list(line.cells)
        if self._finder.field_of("".join(names[above.car_place :][:1])) in CAR_FIELDS:
            names += [""] * (len(above.columns) - len(names))
            names[: len(above.columns)] = (names[it.place] or it.name for it in above.columns)
        table = self._table(number, names, 0, above.titles)
        table.whole_width = max(at + 1 for at, it in enumerate(line.cells) if it)
        return table

    def _table(self, number: int, names: Sequence[str], width: int, titles: list[str]) -> Table:
        key = number, tuple(map(tidy, names))
        if key not in self._tables:
            table = self._tables[key] = Table(
                names, width, self._finder, self._choices, self._flags
            )
            table.sheet = self._sheets[number].title if number else ""
            of_cars = (it.name for it in table.having(*CAR_FIELDS))
            table.titles = list(dict.fromkeys((self._name, *titles, *of_cars)))
        return self._tables[key]

    def _remark(self, line: Line) -> str:
        """Count a line that is not a row, and return its text."""
        text = tidy(" ".join(filter(None, line.cells)))
        self._remark_count += 1
        if len(self._remarks) < ITEMS_SHOWN_MAX:
            self._remarks.append(f"line {line.number} ({text[:40]!r})")
        return text


def _are_cars(table: Table, columns: Sequence[Sequence[str]]) -> bool:
    """Whether all rows with these columns are whole, and have a usual plate."""
    if not 0 < len(table.columns) <= len(columns):
        return False
    cars = columns[table.car_place]
    is_header = table.columns[table.car_place].name in cars
    return not is_header and _CARS.fullmatch("\n".join(cars) + "\n") is not None


def in_sheet(row: BadRow, sheet: str) -> BadRow:
    """The invalid row with the name of its sheet, because each sheet counts its rows from 1."""
    text = f"{row.reason} (sheet {sheet!r})"
    return row._replace(reason=reworded(row.reason, text)) if sheet else row
