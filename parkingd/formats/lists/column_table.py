"""The table that shows how a list of known plates was read: each column's meaning, and its values
in the rows whose cars may come in. It judges no value: a person sees ``Suspended 1`` at a glance.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from itertools import chain, islice
from typing import Final

from parkingd.formats.lists.choices import FEW_WORDS_MAX, IGNORE
from parkingd.formats.lists.known_columns import Layout
from parkingd.formats.lists.records import Record
from parkingd.protocol.api.list_table import ListTable, ListTableColumn, ListTableValue

YEAR: Final = re.compile(
    r"(?<!\d)((\d{4})?(19|20)\d\d((0[1-9]|1[0-2])\d{0,10})?|\d\d?[./-]\d\d?[./-]\d{2,4})(?!\d)"
)
"""Matches a year, alone or in a date."""
EXAMPLES_MAX: Final = 5
RARE_COUNT_MAX: Final = 5
"""A value in so few rows is rare, even if `FEW_WORDS_MAX` others are rarer."""
RARE_VALUES_MAX: Final = 30
VALUE_LENGTH_MAX: Final = 50


def column_table(
    tables: Sequence[tuple[list[Record], Layout]], lines: Collection[int]
) -> ListTable:
    """The table for the rows in these lines. A row whose table lacks a column has an empty cell."""
    counts: defaultdict[tuple[str, str, str], Counter[str]] = defaultdict(Counter)
    denials: defaultdict[str, list[str]] = defaultdict(list)
    rows_having: Counter[str] = Counter()
    filled = {it.reference for _, layout in tables for it in layout.columns if it.words}
    for records, layout in tables:
        rows = [it for it in records if it.line in lines]
        for it in layout.columns:
            is_filled_elsewhere = not it.words and it.reference in filled
            if layout.chosen.get(it) != IGNORE and not is_filled_elsewhere:
                counts[it.reference, it.name, layout.meaning(it)].update(map(it.cell, rows))
                denials[it.reference] += layout.doubtful_words(it)
                rows_having[it.reference] += len(rows)
    found = []
    for (column, name, meaning), cells in counts.items():
        cells[""] += len(lines) - rows_having[column]
        found.append(ListTableColumn(column, name, meaning, *_values(+cells, denials[column])))
    return ListTable(len(lines), tuple(found))


def _values(cells: Counter[str], denials: Sequence[str]) -> tuple[tuple[ListTableValue, ...], int]:
    """The values to show, the most frequent first, and the number of the others."""
    words = [it for it, _ in cells.most_common() if it]
    rare = _rare(words, cells)
    examples = [] if rare else _examples(words)
    shown = [it for it in words[:1] if cells[it] > 1] + rare + examples + [""]
    shown += islice(filter(cells.get, denials), EXAMPLES_MAX)
    kept = sorted(filter(cells.get, dict.fromkeys(shown)), key=lambda it: -cells[it])
    values = (
        ListTableValue(_excerpt(it), cells[it] if rare or cells[it] > 1 or not it else None)
        for it in kept
    )
    return tuple(values), len(cells) - len(kept)


def _rare(words: list[str], cells: Counter[str]) -> list[str]:
    """The rarest words, each rarer than any that is left out; none if the words hardly repeat."""
    if len(words) <= FEW_WORDS_MAX:
        return words if len(cells) < cells.total() else []
    if 2 * sum(cells[it] == 1 for it in words) > cells.total() - cells[""]:
        return []
    limit = max(cells[words[-FEW_WORDS_MAX]], RARE_COUNT_MAX)
    if len(words) > RARE_VALUES_MAX:
        limit = min(limit, cells[words[-RARE_VALUES_MAX - 1]] - 1)
    return [it for it in words if cells[it] <= limit]


def _examples(words: list[str]) -> list[str]:
    dated = islice(filter(YEAR.search, words), EXAMPLES_MAX)
    return list(dict.fromkeys(chain(dated, words[:EXAMPLES_MAX])))[:EXAMPLES_MAX]


def _excerpt(cell: str) -> str:
    """The beginning of a long cell, or the part that ends with its first year."""
    year = YEAR.search(cell)
    end = max(VALUE_LENGTH_MAX, year.end() if year else 0)
    start = end - VALUE_LENGTH_MAX
    return ("..." if start else "") + cell[start:end] + ("..." if cell[end:] else "")
