"""Formats events as lines: a table for people, or TSV, CSV or JSON lines for programs.

Events arrive page by page, so the columns of a table may widen during output. They never shrink.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from parkingd.cli.text.event_words import detail_of
from parkingd.cli.text.flag_parser import did_you_mean
from parkingd.cli.text.render import aligned, as_json, text_of, width_of
from parkingd.cli.text.times import local_time
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.spreadsheet import csv_line, escape_formula
from parkingd.protocol.api.event_types import EVENT_TYPES

COLUMNS: Final = ("seq", "time", "type", "plate", "gate", "member", "detail")

_WIDTHS: Final = (13, 24, 14, 8, 4, 6, 0)
"""The initial column widths of a table."""

_TIME: Final = COLUMNS.index("time")
_TYPE: Final = COLUMNS.index("type")


class EventLines:
    """Formats events in one format: ``table``, ``tsv``, ``csv`` or ``jsonl``."""

    def __init__(self, form: str, colour: bool = False, *, has_seq: bool = True) -> None:
        self._first = 0 if has_seq else 1
        """The first of `COLUMNS` that is shown."""
        self.form = form
        self._colour = colour
        self._widths = list(_WIDTHS)

    def header(self) -> Iterator[str]:
        """The line with the names of the columns; none for JSON."""
        if self.form != "jsonl":
            head = [name.upper() for name in COLUMNS] if self.form == "table" else COLUMNS
            yield self._line(head)

    def widen_for(self, events: Iterable[Document]) -> None:
        """Widen the table's columns to fit these events. Call it before writing the header."""
        for event in events if self.form == "table" else ():
            cells = self._cells(event)
            pairs = zip(self._widths, map(width_of, cells), strict=True)
            self._widths = [max(pair) for pair in pairs]

    def lines(self, events: Sequence[Document]) -> Iterator[str]:
        """One line for each event."""
        if self.form == "jsonl":
            yield from map(as_json, events)
            return
        self.widen_for(events)
        for event in events:
            yield self._line(self._cells(event))

    def _cells(self, event: Document) -> list[str]:
        """The cells of one event. A table shows local time, and a dash in empty cells."""
        if self.form != "table":
            return cells_of(event, "")
        cells = cells_of(event | {"seq": event.get("seq") or None}, "-")
        cells[_TIME] = local_time(cells[_TIME])
        return cells

    def _line(self, cells: Sequence[str]) -> str:
        cells, first = cells[self._first :], self._first
        if self.form == "tsv":
            return "\t".join(map(escape_formula, cells))
        if self.form == "csv":
            return csv_line(cells)
        return aligned(cells, self._widths[first:], _TYPE - first if self._colour else None)


def cells_of(event: Document, empty: str) -> list[str]:
    """One cell for each of `COLUMNS`; printable, and without a tab."""
    named = [text_of(event.get(column), empty) for column in COLUMNS[:-1]]
    return [*named, detail_of(event)]


def chosen_types(given: Sequence[str] | None) -> tuple[str, ...]:
    """The ``--type`` values, in order and deduplicated. Raises UsageError for an unknown type."""
    words = (word.strip().lower() for text in given or () for word in text.split(","))
    chosen = tuple(dict.fromkeys(word for word in words if word))
    for word in chosen:
        if word not in EVENT_TYPES:
            raise UsageError(
                f"unknown event type {word!r}",
                did_you_mean(word, EVENT_TYPES) or f"the types are {', '.join(EVENT_TYPES)}",
            )
    return chosen
