"""The list of cars that `import` reads: its detected format and its rows.

The file is read in two passes. The first pass summarises the values of every column, and from them
chooses the columns (`car_columns`), the order of day and month, and the gate names. Any error that
affects the whole list is therefore reported before the first row is recorded. In the second pass
(`car_rows`), an invalid row is reported with its line and reason, and every guess is a warning.

The *basic form* of a list has only entries, in the columns plate, gate and time (ISO 8601 with a
zone), and any other columns. In a list without exits, a row that is valid in that form is never
refused because of another column. It is read without that column, with a warning.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache, partial
from itertools import chain
from typing import IO, Final, NamedTuple

from parkingd.errors import UsageError
from parkingd.formats.lists.car_columns import CarColumns, ColumnChooser
from parkingd.formats.lists.car_rows import RowReader
from parkingd.formats.lists.choices import CARS, NO_CHOICES, Choices, column_flag
from parkingd.formats.lists.column_names import TOTALS, is_total, plain
from parkingd.formats.lists.column_values import VALUES_MAX, ListValues, is_dated
from parkingd.formats.lists.directions import OUT, direction_of
from parkingd.formats.lists.headerless import require_positions, unknown_header, with_first_car
from parkingd.formats.lists.import_rows import LeftRow, Row
from parkingd.formats.lists.moments import DateOrders, zoned_ms
from parkingd.formats.lists.opening import open_records
from parkingd.formats.lists.plate_cells import BadPlate, read_plate
from parkingd.formats.lists.records import BadRow, Block, Record, SkippedRow, Table, records_of
from parkingd.formats.lists.separated import SeparatedText
from parkingd.formats.lists.shapes import shapes_of

LINES_SHOWN_MAX: Final = 5

_EXAMPLE_JSON: Final = 'such as {"plate": "KA-PI 314", "gate": 1, "time": "2026-08-01T08:00:00Z"}'
_WHOLE_NUMBER: Final = re.compile(r"(\d{1,9})(?:[.,]0{0,2})?(?:[eE]\+?0{1,2})?")
_VALUE: Final = re.compile(r"[^\d:]*\d")
_LONG_WORD: Final = re.compile(r"[^\W\d_]{5}")
_TIME_FIELDS: Final = ("date", "time", "exit-date", "exit-time")
_NOT_CARS: Final = "not read as cars"

type AnyRow = Row | LeftRow | BadRow | SkippedRow


class ListOptions(NamedTuple):
    """The command-line options that describe a list."""

    encoding: str | None = None
    dates: str | None = None
    """`DAY_FIRST` or `MONTH_FIRST`."""
    gate: int | None = None
    """The gate of rows that name none."""
    choices: Choices = NO_CHOICES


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
    first: Row | LeftRow | None


class CarList:
    """One list of cars."""

    def __init__(
        self,
        source: IO[bytes],
        named_gates: Callable[[], Mapping[str, int]] = dict,
        options: ListOptions | None = None,
    ) -> None:
        """``named_gates`` returns the gates of the lot by name. It is called at most once, from
        this constructor. Raises UsageError if the list as a whole is unreadable or unclear."""
        self._named_gates = named_gates
        self._gates: dict[str, int] | None = None
        """The gates by name; None until the first pass needs them."""
        self._options = options = options or ListOptions()
        self._records, self._text = open_records(source, options.encoding, options.choices)
        self._is_table = self._text is None or isinstance(self._records, SeparatedText)
        self._records = with_first_car(self._records, self._gate)
        self._count = 0
        self._remarks: set[int] = set()
        """The lines that are not cars."""
        self._warnings: dict[str, tuple[int, list[str]]] = {}
        """For each warning, the number of its rows and the first of them."""
        self._values = ListValues(self._survey())
        self._columns = self._choose_columns()
        fields = [
            (field, it) for each in self._columns.values() for field, it in each.fields.items()
        ]
        for field, column in fields:
            if field.endswith("gate") and not column.values.is_complete:
                self._gate("name")  # Any of its other values may be a name.
        # The file may grow, but a request for names then would discard replies to rows in flight.
        self._gates = self._gates or {}
        self._has_exits = any(
            any(direction_of(cell, options.choices) == OUT for cell in column.values.lines)
            if field == "direction"
            else field.startswith("exit-") and column.values.time_fraction > 0
            for field, column in fields
        )
        self.needs_order = self._has_exits or all(
            column.values.has_blanks for field, column in fields if field in ("date", "time")
        )
        """Whether the order of the rows may decide which cars are inside."""
        self._dates = DateOrders(options.dates)
        for date in sorted({d for f, it in fields if f in _TIME_FIELDS for d in it.values.dates}):
            self._dates.observe(date)
        self._require_date_order()
        self.detected = self._detected()

    # --- the first pass ------------------------------------------------------------------

    def _survey(self) -> Iterator[Table]:
        for part in chain.from_iterable(self._records.blocks()):
            self._count += 1 if isinstance(part, BadRow) else len(part.lines)
            if isinstance(part, Table):
                table = self._without_remarks(part) if self._is_table else part
                if table.lines:
                    yield table

    def _without_remarks(self, table: Table) -> Table:
        _, lines, _, columns = table
        is_filled = len(columns) > 1 and all(columns[1])
        if is_filled and all(map(_VALUE.match, shapes_of(columns[0]))):
            return table
        for record in table.records():
            if self._is_remark(record):
                self._remarks.add(record.line)
        return table.where([line not in self._remarks for line in lines])

    def _choose_columns(self) -> dict[tuple[str, ...] | None, CarColumns]:
        _, _, gate, choices = self._options
        shapes = self._values.widths
        if not shapes:
            if self._count and not self._is_table:
                raise UsageError("no plate: no line is a JSON object", _EXAMPLE_JSON)
            return {}
        labels = [[str(n + 1) for n in range(shapes[it])] if it is None else it for it in shapes]
        every = labels[0] if self._is_table else list({it: 0 for each in labels for it in each})
        if None in shapes and "plate" not in dict(choices.columns):
            require_positions(self._values.of(None), self._gate, choices)
        choices.require_columns(every)
        found = {}
        for names in shapes:
            chooser = ColumnChooser(names, self._values.of(names), choices)
            columns = chooser.choose(self._gate, gate is not None, partial(self._cells, names))
            if columns is not None:
                found[names] = columns
        if not found:
            raise unknown_header(every, self._values.of(next(iter(shapes))))
        if gate is None and not any(
            it.fields.keys() & {"gate", "exit-gate"} for it in found.values()
        ):
            raise UsageError(
                f"no gate column among: {', '.join(filter(None, every))}",
                f"add --gate 1 for all rows, or name the column with {column_flag('gate', 'NAME')}",
            )
        return found

    def _cells(self, names: tuple[str, ...] | None, place: int) -> Iterator[str]:
        for part in chain.from_iterable(self._records.blocks()):
            if isinstance(part, Table) and part.names == names:
                table = part.where([line not in self._remarks for line in part.lines])
                is_there = place < len(table.columns)
                yield from table.columns[place] if is_there else [""] * len(table.lines)

    def _require_date_order(self) -> None:
        is_undecided = self._dates.is_ambiguous and self._dates.order is None
        if is_undecided and not any(map(self._basic_row, self._records)):
            raise UsageError(
                f"{self._dates.ambiguous} is ambiguous: no other date shows whether the day or"
                " the month comes first",
                "add --dates day-first or --dates month-first",
            )

    def _detected(self) -> DetectedFormat:
        names, columns = next(iter(self._columns.items()), (None, CarColumns({}, (), 0)))
        is_positional = names is None and not self._options.choices.columns
        labels = {it: columns.fields[it].label for it in CARS.fields if it in columns.fields}
        return DetectedFormat(
            self._records.form,
            None if self._text is None else self._text.encoding,
            self._count,
            (names and self._records.header) or None,
            {it: it for it in ("plate", "gate", "time")}
            if is_positional
            else {field.replace("-", " "): label for field, label in labels.items()},
            tuple({name: 0 for each in self._columns.values() for name in each.unused}),
            self._dates.order if self._dates.is_ambiguous else None,
            next((row for row in self.rows() if isinstance(row, Row | LeftRow)), None),
        )

    # --- the rows ------------------------------------------------------------------------

    def rows(self) -> Iterator[AnyRow]:
        """Every row of the file."""
        return chain.from_iterable(self.blocks())

    def blocks(self) -> Iterator[Iterable[AnyRow]]:
        """Every row of the file, in blocks of some hundred."""
        self._warnings = {}
        for line, cells in self._records.above.items():
            self._warn(line, _NOT_CARS, f" ({' '.join(cells)[:40]!r})")
        _, _, gate, choices = self._options
        gate_of = lru_cache(VALUES_MAX)(lambda text: self._gate(text or str(gate or "")))
        readers = {
            names: RowReader(columns, choices, self._dates.order, self._text, gate_of, self._warn)
            for names, columns in self._columns.items()
        }
        for block in self._records.blocks():
            match block:
                case [Table(names, lines) as table] if (
                    names in readers
                    and self._remarks.isdisjoint(lines)
                    and (entries := readers[names].entries(table))
                ):
                    yield entries
                case _:
                    yield self._one_by_one(block, readers)

    def _one_by_one(
        self, block: Block, readers: Mapping[tuple[str, ...] | None, RowReader]
    ) -> Iterator[AnyRow]:
        for record in records_of(block):
            if isinstance(record, BadRow):
                yield record
                continue
            line, names, cells = record
            if line in self._remarks:
                if any(map(plain, cells)):
                    self._warn(line, _NOT_CARS, f" ({next(filter(None, cells))[:40]!r})")
                continue
            row: AnyRow
            if (reader := readers.get(names)) is None:
                row = BadRow(line, "no plate: it has no key such as plate")
            elif len(cells) > reader.width and any(cells[reader.width :]):
                wanted = f"{reader.width} as in the header" if names else "plate,gate[,time]"
                row = BadRow(line, f"{len(cells)} fields, expected {wanted}")
            else:
                row = reader.read(line, cells)
            if isinstance(row, BadRow) and (basic := self._basic_row(record)) is not None:
                self._warn(line, "only plate, gate and time were read", f" ({row.reason})")
                row = basic
            elif isinstance(row, Row) and not row.since_ms and plain(row.plate) in TOTALS:
                self._warn(line, _NOT_CARS, f" ({row.plate!r})")
                continue
            yield row

    def warnings(self) -> list[str]:
        """Warnings about the rows that `rows` has returned."""
        return list(self._records.warnings) + [
            f"{text}: {', '.join(shown)}"
            + (f" and {count - len(shown)} more" if count > len(shown) else "")
            for text, (count, shown) in self._warnings.items()
        ]

    def _warn(self, line: int, text: str, detail: str = "") -> None:
        count, shown = self._warnings.get(text, (0, []))
        if count < LINES_SHOWN_MAX:
            shown.append(f"line {line}{detail}")
        self._warnings[text] = count + 1, shown

    def _basic_row(self, record: Record | BadRow) -> Row | None:
        """The row in the basic form; None if it is not valid in that form."""
        if isinstance(record, BadRow) or self._has_exits or self._options.choices.columns:
            return None
        names: Sequence[str] = record.names or ("plate", "gate", "time")
        cells = dict(reversed(list(zip(map(str.casefold, names), record.cells, strict=False))))
        plate = read_plate(cells.get("plate", ""), "", "", self._text)
        number, time = cells.get("gate", ""), cells.get("time", "")
        gate = self._gate(number) if number.isdecimal() else None
        since_ms = zoned_ms(time)
        if any(record.cells[len(names) :]) or isinstance(plate, BadPlate) or not gate:
            return None
        return None if time and since_ms is None else Row(record.line, plate, gate, since_ms)

    def _is_remark(self, record: Record) -> bool:
        """Whether this row of a table is a total, a remark, a rule or a header."""
        _, names, cells = record
        if len(cells) > 1 and cells[1] and _VALUE.match(cells[0]):
            return False  # Nearly all rows, and a plate such as SUM 123.
        filled = [text for text in cells if text]
        if not any(map(plain, filled)) or (names and len(names) > 1 and tuple(cells) == names):
            return True
        if is_total(filled[0]) and not any(map(is_dated, filled)):
            return True
        if names is None or len(names) == 1 or len(filled) > 1:
            return False
        (text,) = filled
        return (
            text.startswith("#")
            or ":" in text
            or not any(map(str.isdecimal, text))
            or _LONG_WORD.search(text) is not None
        )

    def _gate(self, text: str) -> int | None:
        """The gate with this number or name. Only the first pass asks for the names."""
        if number := _WHOLE_NUMBER.fullmatch(text):
            return int(number[1]) or None
        if text and self._gates is None:
            self._gates = {plain(name): gate for name, gate in self._named_gates().items()}
        return (self._gates or {}).get(plain(text)) if text else None
