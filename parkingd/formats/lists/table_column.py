"""One column of a list of known plates, and what its values look like."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import islice, zip_longest
from typing import Final

from parkingd.formats.lists.access_words import NO, YES
from parkingd.formats.lists.choices import DAY_FIRST, references
from parkingd.formats.lists.column_names import plain
from parkingd.formats.lists.column_values import is_empty
from parkingd.formats.lists.known_cells import (
    is_whole_plate,
    looks_like_tag,
    plates_in,
)
from parkingd.formats.lists.known_names import names_tags
from parkingd.formats.lists.moments import is_clock, wall_ms
from parkingd.formats.lists.plate_cells import is_error, looks_like_plate, tidy
from parkingd.formats.lists.records import Record

BLANKS: Final = ("", "-", "--", "\N{EN DASH}", "\N{EM DASH}")

_SAMPLE_WORDS_MAX: Final = 200
_NUMBER_LENGTH_MIN: Final = 5
"""A shorter number is more likely that of a flat or a bay than that of a car."""


@dataclass(frozen=True, eq=False)
class Column:
    """One column of a table."""

    position: int
    """The index of the column, from 0."""
    name: str
    """The name in the header; empty if there is none."""
    reference: str
    """The column as ``--column`` names it."""
    words: tuple[str, ...]
    """Its distinct cells, without the empty one."""
    has_blanks: bool
    has_repeats: bool
    """Whether a word is in several of its cells."""

    @property
    def label(self) -> str:
        """The name, or else the number."""
        return self.name or self.reference

    def cell(self, record: Record) -> str:
        """Its cell in this row."""
        return record.cells[self.position] if self.position < len(record.cells) else ""

    @cached_property
    def plate_count(self) -> int:
        """How many of its first words look like plates."""
        return sum(map(looks_like_plate, self.words[:_SAMPLE_WORDS_MAX]))

    @cached_property
    def has_plates(self) -> bool:
        """Whether its words look like plates."""
        return self._mostly(_has_whole_plates)

    @cached_property
    def has_numbers(self) -> bool:
        """Whether it has long decimal or hexadecimal numbers, which may be plates or tags."""
        sample = self.words[:_SAMPLE_WORDS_MAX]
        has_other_letters = any(is_whole_plate(it) and not looks_like_tag(it) for it in sample)
        return not (self.has_dates or has_other_letters) and self._mostly(
            lambda it: looks_like_tag(it) and len(plain(it)) >= _NUMBER_LENGTH_MIN
        )

    @property
    def may_have_tags(self) -> bool:
        """Whether its words are valid as tags, however short."""
        return not (self.has_row_numbers or self.has_dates) and self._mostly(looks_like_tag)

    @property
    def has_tags(self) -> bool:
        """Whether its name and its words suggest radio tags."""
        return names_tags(self.name) and self.may_have_tags

    @property
    def has_row_numbers(self) -> bool:
        """Whether it counts from 1."""
        numbers = enumerate(self.words[:_SAMPLE_WORDS_MAX], 1)
        return bool(self.words) and all(word.rstrip(".") == str(n) for n, word in numbers)

    @property
    def has_state_codes(self) -> bool:
        """Whether every word is like ``CA``."""
        return all(
            len(it) == 2 and it.isalpha() and it.isupper() and it != "NO" for it in self.words
        )

    @cached_property
    def has_yes_or_no(self) -> bool:
        """Whether it answers a question: with yes or no, 0 or 1, or a tick. An error may be one."""
        filled = (it for it in self.words[:_SAMPLE_WORDS_MAX] if not is_blank(it))
        words = ["" if is_error(it) else plain(it) for it in filled]
        others = [it for it in words if it and it not in YES and it not in NO]
        is_count = any(map(str.isdecimal, others)) or (words == ["1"] and not self.has_blanks)
        return bool(words) and not is_count and 2 * len(others) <= len(words)

    @cached_property
    def latest_ms(self) -> int:
        """Its latest date if days come first; 0 if it has none."""
        times = (wall_ms(it, DAY_FIRST) for it in self.words if _may_be_date(it))
        return max((ms for ms in times if isinstance(ms, int)), default=0)

    @cached_property
    def has_dates(self) -> bool:
        """Whether its words are dates."""
        return self._mostly(
            lambda it: (
                (_may_be_date(it) or (len(it) == 8 and it.startswith("20")))
                and isinstance(wall_ms(it, DAY_FIRST), int)
            )
        )

    @property
    def has_clocks(self) -> bool:
        """Whether its words are times of day without a date."""
        return self._mostly(is_clock)

    def _mostly(self, test: Callable[[str], bool]) -> bool:
        """Whether at least half of its first words pass the test."""
        filled = (it for it in self.words if not (is_empty(it) or is_error(it)))
        words = list(islice(filled, _SAMPLE_WORDS_MAX))
        return bool(words) and 2 * sum(map(test, words)) >= len(words)


def columns_of(header: Sequence[str], records: Sequence[Record]) -> list[Column]:
    """The columns of a table, including those beyond the end of its header."""
    columns = list(zip_longest(header, *(record.cells for record in records), fillvalue=""))
    names = [tidy(it[0]).strip() for it in columns]
    found = []
    for at, (reference, (_, *cells)) in enumerate(zip(references(names), columns, strict=True)):
        words, blank_count = tuple(filter(None, dict.fromkeys(cells))), cells.count("")
        has_repeats = len(words) + blank_count < len(cells)
        found.append(Column(at, names[at], reference, words, blank_count > 0, has_repeats))
    return found


def is_blank(cell: str) -> bool:
    """Whether a cell says that it has no value. A tick, a question mark or a spreadsheet's error
    does not."""
    return cell in BLANKS or (is_empty(cell) and bool(plain(cell)) and not is_error(cell))


def _may_be_date(cell: str) -> bool:
    return not cell.isdecimal() and sum(map(str.isdecimal, cell)) > 3


def _has_whole_plates(cell: str) -> bool:
    try:
        return all(map(is_whole_plate, plates_in(cell)))
    except ValueError:
        return False
