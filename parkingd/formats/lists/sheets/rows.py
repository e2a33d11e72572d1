"""Combines the values of a sheet and its appearance into rows of text."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date, datetime, time
from itertools import zip_longest
from typing import Final, NamedTuple

from parkingd.formats.lists.sheets.appearance import TOO_LONG, Appearance, MergedRange
from parkingd.formats.lists.sheets.numbers import number_text

CELL_LENGTH_MAX: Final = 32_767
"""The limit of Excel."""

HIDDEN: Final = "hidden"
STRUCK: Final = "struck-through"
"""These two marks are words that ``--word`` explains."""
HIDDEN_SHEET: Final = "sheet_hidden"
UNSEEN_FORMATS: Final = "formats_unseen"


class SheetRow(NamedTuple):
    """A row that has a value of its own."""

    sheet: str
    number: int
    """From 1."""
    cells: list[str]
    """A merged range has its value in the first column of each of its rows."""
    spans: list[tuple[int, int]]
    """The first and the last column of each range that is wider than one."""
    continued: list[int]
    """The columns whose value comes from a range that begins above."""
    marks: list[str]
    """Those of the four marks above that apply."""


def shown_rows(
    sheet: str, values: Iterable[Sequence[object]], margin: int, appearance: Appearance
) -> Iterator[SheetRow]:
    """The rows of one sheet. ``values`` begins at the first row, and at the column ``margin``.
    A merged range adds no row, so its size costs nothing."""
    waiting = sorted(appearance.merged, reverse=True)
    begun: dict[MergedRange, str] = {}
    for row, cells in _texts(values, margin, appearance):
        while waiting and waiting[-1].top <= row:
            merged = waiting.pop()
            if merged.top == row and merged.left < len(cells) and cells[merged.left]:
                begun[merged] = cells[merged.left]
        begun = {it: text for it, text in begun.items() if row <= it.bottom}
        for merged in begun:  # LibreOffice keeps the values that a range covers.
            start = merged.left + 1 if merged.top == row else merged.left
            covered = slice(start, merged.right + 1)
            cells[covered] = [""] * len(cells[covered])
        if not any(cells):
            continue
        for merged, text in begun.items():
            cells[merged.left] = text
        marks = {HIDDEN: row in appearance.hidden_rows, STRUCK: row in appearance.struck_rows}
        spans = [(it.left, min(it.right, len(cells) - 1)) for it in begun if it.right > it.left]
        continued = [it.left for it in begun if it.top < row]
        yield SheetRow(sheet, row + 1, cells, spans, continued, list(filter(marks.get, marks)))


def _texts(
    values: Iterable[Sequence[object]], margin: int, appearance: Appearance
) -> Iterator[tuple[int, list[str]]]:
    """The index and the cells of each row that is not empty. A formula without a result may lie
    outside the values."""
    texts = appearance.texts
    replaced_rows = {row for column in texts.values() for row in column}
    width = max(texts, default=-1) + 1
    padded = zip_longest(values, range(max(replaced_rows, default=-1) + 1), fillvalue=())
    for row, (stored, _) in enumerate(padded):
        if row in replaced_rows or stored.count("") < len(stored):
            cells = [""] * margin + list(map(_text, stored))
            width = max(width, len(cells))
            cells += [""] * (width - len(cells))
            for column, replaced in texts.items():
                if row in replaced:
                    cells[column] = _text(replaced[row])
            yield row, cells


def _text(cell: object) -> str:
    match cell:
        case str():
            return cell.strip() if len(cell) <= CELL_LENGTH_MAX else TOO_LONG
        case float():
            return number_text(cell)
        case datetime() if cell.time() == time():
            return cell.date().isoformat()
        case datetime():
            return cell.isoformat(" ")
        case date() | time():
            return cell.isoformat()
        case _:
            return str(cell)
