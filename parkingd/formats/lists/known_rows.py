"""Decides the fate of each row of a list of known plates: a ticket, a block, nothing, or a failure.

`known_access` says what each cell means, and `known_terms` reads the plates and the dates.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from parkingd.core.remarks import Coded, reworded
from parkingd.formats.lists.choices import IGNORE, KNOWN_PLATES, folded
from parkingd.formats.lists.known_access import (
    ALLOW,
    DENY,
    STATUS_FIELDS,
    CellVerdict,
    question_about,
    verdicts_of,
)
from parkingd.formats.lists.known_columns import is_export
from parkingd.formats.lists.known_terms import PlateRow, ReadOptions, TermsReader
from parkingd.formats.lists.list_file import ListFile
from parkingd.formats.lists.marks import about_mark, word_for
from parkingd.formats.lists.moments import DateOrders
from parkingd.formats.lists.plate_cells import error_reason, is_error
from parkingd.formats.lists.questions import FileQuestions, Unclear, about_surplus
from parkingd.formats.lists.records import BadRow, Line, SkippedRow
from parkingd.formats.lists.table import Column, Table
from parkingd.formats.lists.words import is_empty, limit_in, plain

NO_CAR: Final = Coded("the row has no car", "no_car")
ONLY_A_CAR: Final = "only-a-car"
"""The mark of a row that has only a car, and follows a fuller row with a block or an expiry. A
spreadsheet writes merged cells to a text file in that way."""

_DATED_BLOCK: Final = ("access", "deny")
"""The column and the cell with which the manual writes a block that has dates."""

type FileRow = PlateRow | BadRow | SkippedRow
type _Said = dict[Column, CellVerdict]
"""The cells of one row that are not `SILENT`."""


class TableRows:
    """The rows of one table, and what the file as a whole must know about them."""

    def __init__(
        self, file: ListFile, table: Table, options: ReadOptions, dates: DateOrders, now_ms: int
    ) -> None:
        self._file, self._table, self._options = file, table, options
        self.terms = TermsReader(table, options, dates, now_ms)
        self.has_blocks = False
        """Whether a cell blocks its car."""
        self.ignored: list[PlateRow] = []
        """The plate and the group of each car in the rows that ``--word`` ignores."""
        self.failed: list[tuple[str, int]] = []
        """The readable plates of the rows that fail, each with its line."""
        self.overridden: list[str] = []
        """The plates and lines that the file allows, although ``--deny`` is given."""
        self.split_cells: list[str] = []
        self.mark_words: set[str] = set()
        """The words of ``--word`` that explain a mark, or would explain it if they were given."""

    def read(
        self, lines: Sequence[Line], groups: Collection[str], questions: FileQuestions
    ) -> Iterator[FileRow]:
        """The rows of these lines. For ``groups``, see `is_group`."""
        table = self._table
        texts = {*table.titles, *(it for line in lines for it in line.marks)}
        choices = self._options.choices
        verdicts = verdicts_of(table, choices, groups, texts, is_export=is_export(table))
        blocking = [it for it, cells in verdicts.items() if DENY in _meanings(cells.values())]
        self.has_blocks = bool(blocking)
        # A title such as "Allowed and blocked cars" is no news if a column tells them apart.
        is_told = any(it.field in STATUS_FIELDS for it in blocking)
        titles = () if is_told else tuple(filter(limit_in, table.titles))
        others = [it.place for it in table.columns if it not in self.terms.cars]
        ends, is_below_limit = table.having("until"), False
        for line in lines:
            cells = line.cells
            said = {
                it: own[cells[it.place]] for it, own in verdicts.items() if cells[it.place] in own
            }
            marks = line.marks + (() if CellVerdict(ALLOW) in said.values() else titles)
            if filled_count := sum(bool(cells[it]) for it in others):
                has_limit = DENY in _meanings(said.values()) or any(cells[it.place] for it in ends)
                is_below_limit = has_limit and filled_count > 1
            elif is_below_limit and self._file.has_text_rows:
                marks += (ONLY_A_CAR,)
            words = {it: word_for(it, table, choices) for it in marks}
            self.mark_words.update(map(folded, words.values()))
            meanings = {it: choices.meaning(word) for it, word in words.items()}
            yield from self._rows_of(line, said, meanings, questions)

    def _rows_of(
        self, line: Line, said: _Said, marks: dict[str, str | None], questions: FileQuestions
    ) -> Iterator[FileRow]:
        cars = [it for it in self.terms.cars if not is_empty(line.cells[it.place])]
        if IGNORE in (*marks.values(), *_meanings(said.values())):
            with suppress(ValueError):
                group = self.terms.texts(line, said)["group"] or self._options.defaults.group
                for column in cars:
                    plates = self.terms.plates(line, column, said)
                    self.ignored += (
                        PlateRow(line.number, it, None, None, group, None) for it in plates
                    )
            yield SkippedRow(line.number, Coded("--word ignores it", "ignored_by_choice"))
            return
        if self.terms.cars and not (cars or any(line.cells[len(self._table.columns) :])):
            yield SkippedRow(line.number, NO_CAR)
            return
        plates, errors = self._plates(line, cars, said)
        named = ", ".join(plates or [line.cells[it.place] for it in cars])
        try:
            row = self._with_access(self._understood(line, said, marks), line, said, marks)
        except ValueError as error:
            reason = reworded(str(error), f"{named}: {error}", plate=named)
            errors.append(error if isinstance(error, Unclear) else ValueError(reason))
            self.failed += ((it, line.number) for it in plates)
        else:
            yield from (row._replace(plate=it) for it in plates)
            if self._options.is_denied and _meanings(said.values()) & {ALLOW, DENY} == {ALLOW}:
                self.overridden += (f"{it} (line {line.number})" for it in plates)
        if errors:
            yield questions.failed_row(self._table, line.number, named, *errors)

    def _plates(
        self, line: Line, cars: list[Column], said: _Said
    ) -> tuple[list[str], list[ValueError]]:
        """The plates in these columns, and the error of each cell that is unreadable."""
        plates, errors = [], []
        for column in cars:
            try:
                self._file.require_certain(line.cells[column.place])
                plates += (found := self.terms.plates(line, column, said))
                self.split_cells += [" + ".join(found)] if len(found) > 1 else []
            except ValueError as error:
                errors.append(error)
        return list(dict.fromkeys(plates)), errors

    def _understood(self, line: Line, said: _Said, marks: dict[str, str | None]) -> PlateRow:
        """The terms of the row. Raises ValueError, or Unclear with all of its questions."""
        table, options = self._table, self._options
        is_denied = options.is_denied or DENY in (*marks.values(), *_meanings(said.values()))
        asked = list(about_surplus(table, line.cells[len(table.columns) :]))
        for text, meaning in marks.items():
            if meaning is None and not (is_denied and limit_in(text)):
                asked.append(about_mark(text, table, options.choices, KNOWN_PLATES))
        for column, verdict in said.items():
            # A block needs no reason, but its region decides which car is blocked.
            if verdict.meaning is None and (column.field == "region" or not is_denied):
                if is_error(cell := line.cells[column.place]):
                    raise ValueError(error_reason(cell))
                asked.append(question_about(table, column, cell))
        try:
            row = self.terms.row(line, said)
        except ValueError as error:
            asked += error.questions if isinstance(error, Unclear) else ()
            raise Unclear(*asked) if asked else error from None
        if asked:
            raise Unclear(*asked)
        return row

    def _with_access(
        self, row: PlateRow, line: Line, said: _Said, marks: dict[str, str | None]
    ) -> PlateRow:
        blocking = [it for it in said if said[it].meaning == DENY]
        if (
            self._options.is_denied
            or DENY in marks.values()
            or (blocking and is_export(self._table))
        ):
            return row._replace(is_denied=True)
        if blocking:
            cells = [(access_name(it), plain(line.cells[it.place])) for it in blocking]
            source = next((it for it in cells if it != _DATED_BLOCK), _DATED_BLOCK)
            row = row._replace(blocked_by=source[0], is_timeless=source != _DATED_BLOCK)
            return row._replace(is_denied=True, is_by_word=CellVerdict(DENY) not in said.values())
        if ALLOW in _meanings(said.values()):
            return row._replace(is_denied=False, is_by_word=CellVerdict(ALLOW) not in said.values())
        return row


def access_name(column: Column) -> str:
    """The name by which blocks record that they came from this column. Case, spaces and the
    column's position do not matter, unless it has no name."""
    return plain(column.name) or str(column.place + 1)


def _meanings(verdicts: Iterable[CellVerdict]) -> set[str | None]:
    return {it.meaning for it in verdicts}
