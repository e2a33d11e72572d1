"""Decides whether a list of cars without a known header has the columns plate, gate and time."""

from collections.abc import Callable, Iterator, Sequence

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import Choices, column_flag, no_plate_column, references
from parkingd.formats.lists.column_names import Columns
from parkingd.formats.lists.column_values import ColumnValues
from parkingd.formats.lists.directions import direction_of
from parkingd.formats.lists.plate_cells import looks_like_plate
from parkingd.formats.lists.records import Block, Records, Table


def likely_plate(values: Sequence[ColumnValues]) -> int | None:
    """The index of the first column that has mostly typical plates."""
    return next((i for i, it in enumerate(values) if it.fraction(looks_like_plate) >= 0.5), None)


def unknown_header(names: Sequence[str], values: Sequence[ColumnValues]) -> UsageError:
    """The refusal of a list with these names, of which none means the plate."""
    columns = zip(references(names), values, strict=False)
    likely = [name for name, it in columns if it.fraction(looks_like_plate) >= 0.5] or ["NAME"]
    flags = " or ".join(column_flag("plate", it) for it in likely)
    return UsageError(no_plate_column(names), f"name the column with the plates: {flags}")


def with_first_car(records: Records, is_gate: Callable[[str], object]) -> Records:
    """The list without a header, if its supposed header is a plate without digits and the name of a
    gate, as in ``ZOE,North``. Only the car park's gates tell that from two names of columns."""
    names = records.names or ()
    may_be_car = len(names) > 1 and not names[0].istitle() and Columns.of(names) is None
    return _WithoutHeader(records) if may_be_car and is_gate(names[1]) else records


class _WithoutHeader(Records):
    def __init__(self, records: Records) -> None:
        self._records, self.form, self.warnings = records, records.form, records.warnings

    def blocks(self) -> Iterator[Block]:
        yield [Table.of(None, [self._records.header], [self._records.names or ()])]
        for block in self._records.blocks():
            yield [it._replace(names=None) if isinstance(it, Table) else it for it in block]


def require_positions(
    values: Sequence[ColumnValues],
    is_gate: Callable[[str], object],
    choices: Choices,
) -> None:
    """Raises UsageError unless the list is plate,gate[,time], apart from the user's choices."""
    chosen = choices.fields([""] * len(values))
    free = {place: column for place, column in enumerate(values) if place not in chosen}
    has_gates = 1 in chosen or (1 in free and free[1].fraction(is_gate))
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
