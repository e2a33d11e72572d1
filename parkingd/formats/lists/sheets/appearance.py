"""What a person sees in a sheet, beyond the values that calamine reports.

calamine knows neither number formats nor fonts, and reports an error as an empty cell. One module
for each file type collects these facts.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Final, NamedTuple

NO_RESULT: Final = "#FORMULA!"
"""The text of a formula whose result is not in the file."""
TOO_LONG: Final = "#LENGTH!"
"""The text of a cell that is too long to be read."""


class MergedRange(NamedTuple):
    """Cells that show the value of the top left one. All bounds are inclusive."""

    top: int
    left: int
    bottom: int
    right: int


@dataclass(slots=True)
class Appearance:
    """The facts about one sheet. Rows and columns count from 0."""

    texts: defaultdict[int, dict[int, str]] = field(default_factory=lambda: defaultdict(dict))
    """By column and row, the texts that replace calamine's values."""
    merged: list[MergedRange] = field(default_factory=list)
    """The ranges that calamine does not report."""
    hidden_rows: set[int] = field(default_factory=set)
    struck_rows: set[int] = field(default_factory=set)
    """The rows with any text that is struck through."""
