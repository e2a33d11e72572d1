"""Opens a list in any format, and gives the rows of all its tables."""

import os
from collections.abc import Collection, Iterable, Iterator
from itertools import batched, chain, groupby, islice
from operator import itemgetter
from typing import IO, Any

from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.formats.lists.choices import IGNORE, Choices, column_flag, index_of
from parkingd.formats.lists.column_names import CAR_FIELDS, Dialect
from parkingd.formats.lists.header import (
    HEADER_ROWS_MAX,
    HeaderFinder,
)
from parkingd.formats.lists.json_objects import first_value, json_sheet
from parkingd.formats.lists.questions import FileQuestions, Unclear, about_encoding
from parkingd.formats.lists.records import (
    BLOCK_ROWS,
    BadRow,
    Block,
    Line,
    Sheet,
    shortened,
)
from parkingd.formats.lists.separated import SEPARATORS, separator_of, split_lines
from parkingd.formats.lists.sheet_tables import SheetTables
from parkingd.formats.lists.table import Table
from parkingd.formats.lists.text_source import TextSource
from parkingd.formats.lists.workbook import MAGIC_BYTES, Workbook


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
        self._choices = choices
        self._finder = finder = HeaderFinder(dialect, choices)
        self.text: TextSource | None = None
        self.has_text_rows = False
        """Whether the file is delimited text."""
        self._warnings: list[str] = []
        source.seek(0)
        if source.read(len(MAGIC_BYTES[0])) in MAGIC_BYTES:
            book = Workbook(source, finder)
            sheets, self.form, self._warnings = book.sheets, book.form, book.warnings
        else:
            sheets = [self._text_sheet(TextSource(source, encoding))]
        self.sheet_names = [it.title for it in sheets]
        self._sheets = [
            SheetTables(it, os.path.basename(name), finder, groups, is_further=number > 0)
            for number, it in enumerate(sheets)
            if not (number and choices.meaning(it.title) == IGNORE)
        ]

    def _text_sheet(self, text: TextSource) -> Sheet:
        self.text, known_count = text, self._finder.known_count
        if first_value(text).startswith(("{", "[")):
            sheet, self.form = json_sheet(text, known_count)
            return sheet
        separator = separator_of(list(islice(text.lines(), HEADER_ROWS_MAX)), known_count)
        self.form, self.has_text_rows = f"text with {SEPARATORS[separator]}", True
        return Sheet(lambda: split_lines(text.lines(), separator))

    @property
    def tables(self) -> list[Table]:
        """The tables whose rows have been counted."""
        tables = (it for sheet in self._sheets for it in sheet.tables.values())
        return [it for it in tables if it.columns and it.columns[0].values]

    @property
    def warnings(self) -> list[str]:
        """The warnings about the lines that have been read."""
        count = sum(it.remark_count for it in self._sheets)
        named = shortened([text for it in self._sheets for text in it.remarks], count)
        text = f"not read as a plate: {named}; {count} in all"
        remark = Coded(text, "lines_without_plate", lines=named, count=count)
        return [*self._warnings, remark] if count else list(self._warnings)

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

    def ask_about_names(self, table: Table, questions: FileQuestions) -> None:
        """Ask for the encoding if the file is refused, and an unknown name may be garbled."""
        names = "".join(it.name for it in table.having(None))
        if self.text and questions.refuse_file and not self._is_certain(names):
            questions.add(about_encoding(self.text.encoding))

    def require_chosen_columns(self) -> None:
        """Raises UsageError if no table has a column that ``--column`` names."""
        tables, width = self.tables, max((it.width for it in self._sheets), default=0)
        for field, column in self._choices.columns if tables else ():
            found = (
                (table, index_of(column, [it.name for it in table.columns])) for table in tables
            )
            columns = [table.columns[at] for table, at in found if at is not None]
            if not any(it.name or it.filled or it.place < width for it in columns):
                if field == IGNORE and columns:  # A stray cell need not be there every night.
                    continue
                names = dict.fromkeys(it.name for table in tables for it in table.columns)
                hint = f"give a column's number, or one of: {', '.join(filter(None, names))}"
                if not self._is_certain("".join(names)):
                    hint += "; if these names are garbled, add --encoding, such as cp1252"
                raise UsageError(f"{column_flag(field, column)}: the file has no such column", hint)

    def blocks(self) -> Iterator[tuple[Table, Block] | BadRow]:
        """All rows. A block has the columns of its table, and perhaps surplus ones."""
        parts = chain.from_iterable(it.rows() for it in self._sheets)
        for (table, kind), pairs in groupby(parts, lambda it: (it[0], type(it[1]))):
            found: Iterator[Any] = map(itemgetter(1), pairs)
            if kind is Line:
                found = map(Block.of, batched(found, BLOCK_ROWS, strict=False))
            yield from (table.failure(*it) if kind is BadRow else (table, it) for it in found)

    def _is_certain(self, text: str) -> bool:
        """A known name for the plates in a script other than Latin confirms a guessed code page."""
        if text.isascii() or self.text is None or self.text.is_certain(text):
            return True
        names = (it.name for table in self.tables for it in table.having(*CAR_FIELDS))
        return any(
            it >= "\N{GREEK CAPITAL LETTER HETA}" and self._finder.name_of(it) for it in names
        )
