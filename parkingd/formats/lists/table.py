"""A header, and the field of each of its columns."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from dataclasses import field as default
from typing import Final

from parkingd.core.remarks import reworded
from parkingd.formats.lists.choices import IGNORE, Vocabulary, references
from parkingd.formats.lists.column_names import CAR_FIELDS, HARMLESS, Name, is_harmless
from parkingd.formats.lists.header import HeaderFinder
from parkingd.formats.lists.plate_cells import tidy
from parkingd.formats.lists.records import BadRow, Block, require_width
from parkingd.formats.lists.words import is_empty, plain

_SHARED: Final = ("access", "blocked", "allowed", "direction", "device", "kind", "note")
"""Any number of columns may have one of these fields."""
_RUNNERS_UP: Final = {
    "group": "kind",
    "reason": "note",
    "gate": "device",
    "permit": HARMLESS,
    "holder": HARMLESS,
    "tag": HARMLESS,
}
"""The field of a column whose own field is read from another column."""


@dataclass(eq=False)
class Column:
    """One column of a table."""

    place: int
    """Its index, from 0."""
    name: str
    """Its name in the header; empty if it has none."""
    label: str
    """Its name or its number, as ``--column`` takes it."""
    field: str | None
    """None if its name is unknown."""
    is_chosen: bool
    """Whether ``--column`` has given the field."""
    turn: int = 0
    """The order in which the cells of one field are joined."""
    values: Counter[str] = default(default_factory=Counter)
    """The number of rows with each cell. In a list of cars, only the first values are counted."""

    @property
    def has_states(self) -> bool:
        """Whether it has the states of a country, although its name may also mean a status."""
        codes = {it for it in self.filled if len(it) == 2 and it.isupper() and it.isalpha()}
        is_named = plain(self.name) == "state" and not self.is_chosen
        return is_named and codes - {"NO"} == set(self.filled) and codes != {"IN"}

    @property
    def filled(self) -> list[str]:
        """Its different values."""
        return [it for it in self.values if not is_empty(it)]


class Table:
    """The columns of the rows below one header."""

    def __init__(self, names: Sequence[str], width: int, finder: HeaderFinder) -> None:
        """``width``: the least number of columns."""
        choices, flags = finder.choices, finder.flags
        self.header = 0
        """The line of the header; 0 if there is none."""
        self.sheet = ""
        """The name of its sheet, unless that is the first one."""
        self.titles: list[str] = []
        """The texts above its rows that are not headings, such as the name of the file."""
        self.named_width = max((at + 1 for at, it in enumerate(names) if it), default=0)
        self.whole_width = self.named_width
        """The number of cells in a row that is not cut off."""
        numbers = (int(it) for _, it in choices.columns if it.isdecimal() and len(it) < 4)
        width = max(width, self.named_width, *numbers)
        require_width(width)
        names = [*map(tidy, names), *[""] * width][:width]
        chosen = choices.fields(names)
        meanings = [finder.name_of(it) if it else None for it in names]
        self.columns = [
            Column(at, name, label, chosen.get(at) or (it.field if it else None), at in chosen)
            for at, (name, label, it) in enumerate(
                zip(names, references(names), meanings, strict=True)
            )
        ]
        for turn, place in enumerate(chosen):
            self.columns[place].turn = turn
        for name in {it.field for it in self.columns} - {None, IGNORE, HARMLESS, *_SHARED}:
            self._settle(self.having(name), [it or Name("") for it in meanings], flags)
        self.car_place = next((it.place for it in self.having(*CAR_FIELDS)), 0)
        """The column by which rows of cars are told from other rows."""

    def having(self, *fields: str | None) -> list[Column]:
        """The columns of these fields. None stands for the unknown columns."""
        return [it for it in self.columns if it.field in fields]

    def failure(self, line: int, reason: str) -> BadRow:
        """An invalid row of this table. Each sheet counts its rows from 1, so it is named."""
        where = f" (sheet {self.sheet!r})" if self.sheet else ""
        return BadRow(line, reworded(reason, reason + where))

    def count(self, block: Block, values_max: float) -> None:
        """Add these rows to the `Column.values`, until a column has this many different ones."""
        for column, cells in zip(self.columns, block.columns, strict=False):
            if len(column.values) < values_max:
                column.values.update(cells)
            elif "" in cells:
                column.values[""] += 1

    def _settle(self, rivals: list[Column], meanings: list[Name], flags: Vocabulary) -> None:
        """Decide which of the columns for one field are read."""
        best = min(rivals, key=lambda it: (not it.is_chosen, meanings[it.place].rank))
        name = best.field or ""
        for column in (it for it in rivals if it is not best and not it.is_chosen):
            is_further = meanings[column.place].is_numbered or meanings[best.place].is_numbered
            is_further |= plain(column.name) == plain(best.name)
            # The reader joins a date and its time of day, and gives each plate a region.
            is_part = name in ("from", "until") or (name == "region" and not best.is_chosen)
            if not (name in flags.repeatable and (is_further or is_part)):
                column.field = _RUNNERS_UP.get(name, HARMLESS if is_harmless(column.name) else None)
