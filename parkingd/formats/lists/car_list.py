"""The list of cars that `import` reads: its detected format and its rows.

The file is streamed in two passes. The first pass samples the values of every column, so whatever
refuses the whole list is reported before the first row is recorded. In the second pass
(`car_rows`), a row that is invalid or not understood fails alone.

Any unknown column may say that a car has left, unless both times of each stay are read.
"""

import re
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache
from itertools import chain
from typing import IO, Final, NamedTuple

from parkingd.formats.lists.car_rows import IN, OUT, AnyRow, RowReader, direction_of, names_exit
from parkingd.formats.lists.choices import CARS, IGNORE, NO_CHOICES, Choices, column_flag
from parkingd.formats.lists.column_names import HARMLESS, LOG
from parkingd.formats.lists.import_rows import EntryRow, LeftRow
from parkingd.formats.lists.list_file import ListFile
from parkingd.formats.lists.moments import DateOrders
from parkingd.formats.lists.questions import (
    FileQuestions,
    Question,
    RefusedList,
    about_cars,
    about_column,
)
from parkingd.formats.lists.records import BadRow
from parkingd.formats.lists.table import Table
from parkingd.formats.lists.words import plain

LINES_SHOWN_MAX: Final = 5
VALUES_MAX: Final = 200
"""About this many different values of a column are sampled."""

_WHOLE_NUMBER: Final = re.compile(r"(\d{1,9})(?:[.,]0{0,2})?(?:[eE]\+?0{1,2})?")
_DATE_WITH_ORDER: Final = re.compile(r"\n(?:[^\W\d]+\W+)?(\d\d?[-/] ?\d\d?[-/] ?\d{4})")
_ENTRY_TIMES: Final = ("date", "time")
_EXIT_TIMES: Final = ("exit-date", "exit-time")
_POSITIONS: Final = ("plate", "gate", "time")
"""The columns of a list without a header."""


class ListOptions(NamedTuple):
    """The command-line options that describe a list."""

    encoding: str | None = None
    dates: str | None = None
    """`DAY_FIRST` or `MONTH_FIRST`."""
    gate: int | None = None
    """The gate of rows that name none."""
    choices: Choices = NO_CHOICES
    name: str = "-"
    """The name of the file."""
    has_zone: bool = False
    """Whether the user has chosen the zone of the times without an offset."""


class DetectedFormat(NamedTuple):
    """The format that the first pass detected."""

    form: str
    encoding: str | None
    rows: int
    """The number of lines that may be cars."""
    header: int | None
    """The line number of the header."""
    columns: dict[str, str]
    """The column name for each field that is read."""
    unused: tuple[str, ...]
    dates: str | None
    """The order of day and month, if any date is ambiguous."""
    first: EntryRow | LeftRow | None


class CarList:
    """One list of cars."""

    def __init__(
        self,
        source: IO[bytes],
        named_gates: Callable[[], Mapping[str, int]] = dict,
        options: ListOptions | None = None,
    ) -> None:
        """``named_gates`` returns the gates of the lot by name. It is called at most once, from
        this constructor. Raises UsageError if the list is unreadable, and RefusedList if it is not
        understood."""
        self._named_gates = named_gates
        self._gates: dict[str, int] | None = None
        """The gates by name; None until the first pass needs them."""
        self._options = options = options or ListOptions()
        self._file = ListFile(source, options.name, options.encoding, options.choices, LOG)
        self._warnings: dict[str, tuple[int, list[str]]] = {}
        """For each warning, the number of its rows and the first of them."""
        self.questions = FileQuestions()
        self._dates = DateOrders(options.dates)
        count = self._survey()
        self._file.require_chosen_columns()
        for table in self._file.tables:
            self._settle_columns(table)
            for question in self._column_questions(table):
                self.questions.add(question)
            self._file.ask_about_names(table, self.questions)
        # The file may grow, but a request for names then would discard replies to rows in flight.
        self._gates = self._gates or {}
        if self.questions.refuse_file:
            deque(self.rows(), maxlen=0)  # The refusal also has the questions about cells.
            raise RefusedList(self.questions, self._file.tables)
        self.needs_order = any(map(self._may_have_exits, self._file.tables)) or all(
            "" in it.values for table in self._file.tables for it in table.having(*_ENTRY_TIMES)
        )
        """Whether the order of the rows may decide which cars are inside."""
        self.detected = self._detected(count)

    # --- the first pass ------------------------------------------------------------------

    def _survey(self) -> int:
        """Sample the values, and return the number of rows."""
        count = 0
        dates: set[str] = set()
        for block in self._file.blocks():
            if isinstance(block, BadRow):
                count += 1
                continue
            table, rows = block
            count += len(rows.numbers)
            table.count(rows, VALUES_MAX)
            for column, cells in zip(table.columns, rows.columns, strict=False):
                if column.field in (*_ENTRY_TIMES, *_EXIT_TIMES) or not table.named_width:
                    dates.update(_DATE_WITH_ORDER.findall("\n" + "\n".join(cells)))
        for date in sorted(dates):
            self._dates.observe(date)
        return count

    def _settle_columns(self, table: Table) -> None:
        choices = self._options.choices
        for column in table.having("direction"):
            column.field = HARMLESS if column.has_states else column.field
        for column in table.having(None, "note"):
            meanings = {direction_of(it, choices) for it in column.filled}
            is_taught = any(map(choices.meaning, column.filled))
            if None not in meanings and (is_taught or {IN, OUT} <= meanings):
                column.field = "direction"
        if not table.named_width and table.car_place == 0:
            second = table.columns[1:2]
            has_gates = any(it.field or any(map(self._gate, it.filled)) for it in second)
            for column, field in zip(table.columns, _POSITIONS, strict=False):
                if (has_gates or not second) and column.field is None and not table.having(field):
                    column.field = field
        devices = table.having("device")
        if devices and not (table.having("gate") or self._options.gate):
            devices[0].field = "gate"
        for column in table.having("gate", "exit-gate"):
            is_sampled = len(column.values) >= VALUES_MAX  # Any other value may be a name.
            for cell in ["name"] if is_sampled else column.filled:
                self._gate(cell)

    def _column_questions(self, table: Table) -> Iterator[Question]:
        if not table.having("plate"):
            yield about_cars(table, CARS)
        if not (table.having("gate", "exit-gate") or self._options.gate):
            names = ", ".join(it.label for it in table.columns)
            advice = f"add --gate 1 for all rows, or {column_flag('gate', 'COLUMN')}"
            yield Question("gate", f"no gate column among: {names[:300]}", advice)
        if not (table.having(*_ENTRY_TIMES) and table.having(*_EXIT_TIMES)):
            yield from (about_column(table, it, CARS) for it in table.having(None) if it.filled)

    def _may_have_exits(self, table: Table) -> bool:
        choices = self._options.choices
        return (
            any(it.filled or len(it.values) >= VALUES_MAX for it in table.having(*_EXIT_TIMES))
            or OUT in dict(choices.words).values()
            or any(
                len(column.values) >= VALUES_MAX
                or any(names_exit(it) or direction_of(it, choices) == OUT for it in column.values)
                for column in table.having("direction", "gate", "device")
            )
        )

    def _detected(self, count: int) -> DetectedFormat:
        tables = self._file.tables
        columns = [it for table in tables for it in table.columns if it.name or it.filled]
        labels = {
            field.replace("-", " "): ", ".join({it.label: 0 for it in columns if it.field == field})
            for field in CARS.fields
        }
        return DetectedFormat(
            self._file.form,
            self._file.text.encoding if self._file.text else None,
            count,
            next((it.header for it in tables if it.header), None),
            {field: label for field, label in labels.items() if label},
            tuple({it.label: 0 for it in columns if it.field not in (*CARS.fields, IGNORE)}),
            self._dates.order if self._dates.is_ambiguous else None,
            next((row for row in self.rows() if isinstance(row, EntryRow | LeftRow)), None),
        )

    def _gate(self, text: str) -> int | None:
        """The gate with this number or name. Only the first pass asks for the names."""
        if number := _WHOLE_NUMBER.fullmatch(text):
            return int(number[1]) or None
        if not text:
            return None
        if self._gates is None:
            self._gates = {plain(name): gate for name, gate in self._named_gates().items()}
        return self._gates.get(plain(text))

    # --- the rows ------------------------------------------------------------------------

    def rows(self) -> Iterator[AnyRow]:
        """Every row of the file."""
        return chain.from_iterable(self.blocks())

    def blocks(self) -> Iterator[Iterable[AnyRow]]:
        """Every row of the file, in blocks of some hundred. `questions` then has those of the rows
        that are not understood."""
        self._warnings = {}
        self.questions.forget_rows()
        default = str(self._options.gate or "")
        gate_of = lru_cache(VALUES_MAX)(lambda text: self._gate(text or default))
        readers: dict[Table, RowReader] = {}
        for block in self._file.blocks():
            if isinstance(block, BadRow):
                yield [block]
                continue
            table, lines = block
            if table not in readers:
                readers[table] = RowReader(
                    self._file,
                    table,
                    self._options.choices,
                    self._dates,
                    gate_of,
                    self._warn,
                    has_zone=self._options.has_zone,
                )
            yield readers[table].rows(lines, self.questions)

    def warnings(self) -> list[str]:
        """Warnings about the rows that `rows` has returned."""
        return self._file.warnings + [
            f"{text}: {', '.join(shown)}"
            + (f" and {count - len(shown)} more" if count > len(shown) else "")
            for text, (count, shown) in self._warnings.items()
        ]

    def _warn(self, line: int, text: str) -> None:
        count, shown = self._warnings.get(text, (0, []))
        if count < LINES_SHOWN_MAX:
            shown.append(f"line {line}")
        self._warnings[text] = count + 1, shown
