"""Delimited text: fields separated by tabs, semicolons, bars or commas."""

import csv
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import islice, repeat
from typing import Final

from parkingd.formats.lists.records import BLOCK_ROWS, BadRow, Block, Line
from parkingd.formats.lists.text_source import LINE_LENGTH_MAX, is_too_long

QUOTED_LINES_MAX: Final = 200
"""A quoted field with more lines than this counts as unterminated."""
SEPARATORS: Final = {",": "commas", ";": "semicolons", "\t": "tabs", "|": "bars"}

_DECLARATION: Final = "sep="
"""The prefix of a first line in which Excel declares the separator."""


def separator_of(beginning: Sequence[str], known_count: Callable[[Sequence[str]], int]) -> str:
    """The separator that reveals a header in these first lines, or else the most rows with
    columns. ``known_count`` gives the number of known names in a header, and 0 for another row."""

    def rank(separator: str) -> tuple[int, ...]:
        rows = [it.cells for it in split_lines(iter(beginning), separator) if isinstance(it, Line)]
        headers = (it for it in rows if len(it) > 1 or SEPARATORS.keys().isdisjoint(it[0]))
        known, width = max(((known_count(it), len(it)) for it in headers), default=(0, 0))
        split = [it for it in rows if len(it) > 1] if any(any(it[1:]) for it in rows) else []
        if known:  # Below the lone name Plate, a semicolon stands between the plates of one cell.
            return known, width, -len(split)
        is_declared = "".join(beginning[:1]).strip("\n") == _DECLARATION + separator
        whole = sum(SEPARATORS.keys().isdisjoint(it[0]) for it in split)
        return 0, is_declared, len(split), whole, sum(map(len, rows))

    return max(SEPARATORS, key=rank)


def split_lines(texts: Iterator[str], separator: str) -> Iterator[Line | Block | BadRow]:
    """The rows of these lines. A quote that is never closed fails only its own line."""
    ahead = deque(islice(texts, BLOCK_ROWS))
    number = 0
    while ahead or (ahead := deque(islice(texts, BLOCK_ROWS))):
        if number and len(ahead) == BLOCK_ROWS and (columns := _columns(ahead, separator)):
            yield Block(range(number + 1, number + 1 + BLOCK_ROWS), columns)
            number += BLOCK_ROWS
            ahead.clear()
            continue
        text = ahead.popleft()
        number += 1
        if is_too_long(text):
            yield BadRow(number, f"longer than {LINE_LENGTH_MAX} characters")
        elif number == 1 and text.startswith(_DECLARATION):
            continue
        elif '"' not in text:
            yield Line(number, list(map(str.strip, text.split(separator))), text[-1] == "\n")
        else:
            cells, taken = _fields([text], separator), 0
            while cells is None and taken < QUOTED_LINES_MAX:  # A field goes on in the next line.
                if taken == len(ahead):
                    ahead += islice(texts, 1)
                if taken == len(ahead) or is_too_long(ahead[taken]):
                    break
                taken += 1
                if '"' in ahead[taken - 1]:
                    cells = _fields([text, *islice(ahead, taken)], separator)
            if not cells:
                yield BadRow(number, "broken quotes")
                continue
            for _ in range(taken):
                text = ahead.popleft()
            yield Line(number, cells, text[-1] == "\n")
            number += taken


def _columns(texts: Sequence[str], separator: str) -> list[list[str]]:
    """The cells of each column; none unless each line is one whole row of the same width."""
    text = "".join(texts)
    if text.count("\n") < len(texts):
        return []
    if '"' in text:
        try:
            rows = list(csv.reader(texts, strict=True, delimiter=separator, skipinitialspace=True))
            columns = list(zip(*rows, strict=True)) if len(rows) == len(texts) else []
        except csv.Error, ValueError:
            return []
        return [list(map(str.strip, it)) for it in columns]
    width, *others = (it + 1 for it in set(map(str.count, texts, repeat(separator))))
    cells = [] if others else list(map(str.strip, separator.join(texts).split(separator)))
    return [cells[at::width] for at in range(width) if cells]


def _fields(texts: Sequence[str], separator: str) -> list[str] | None:
    """The fields of one row; None for a quote that is still open, and none for a misplaced one."""
    rows = csv.reader(texts, strict=True, delimiter=separator, skipinitialspace=True)
    try:
        return list(map(str.strip, next(rows)))
    except csv.Error as error:
        return None if "end of data" in str(error) else []
