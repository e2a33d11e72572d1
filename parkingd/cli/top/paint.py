"""Computes the bytes that update the terminal from one frame to the next. Pure.

A `Painter` remembers what the terminal shows and writes only the changed spans of each row. It
merges changes that are close together, because a cursor movement costs bytes too. The update is
wrapped in the markers of synchronised output, so that no terminal shows a partial frame.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.cli.top.ink import Ink, Row

BEGIN_UPDATE: Final = b"\x1b[?2026h"
END_UPDATE: Final = b"\x1b[?2026l"
"""DEC private mode 2026; terminals that do not know it ignore it."""

CLEAR: Final = b"\x1b[0m\x1b[2J"

MOVE_COLUMNS: Final = 8
"""A cursor movement costs about as many bytes as this many unstyled columns."""


class Painter:
    """Tracks the content of a terminal and computes updates to it."""

    def __init__(self, ink: Ink) -> None:
        self._ink = ink
        self._shown: tuple[Row, ...] | None = None

    def forget(self) -> None:
        """Forget what the terminal shows: the next frame is drawn in full."""
        self._shown = None

    def paint(self, rows: Sequence[Row]) -> bytes:
        """The bytes after which the terminal shows these rows; none if it shows them already."""
        shown, self._shown = self._shown, tuple(rows)
        whole = shown is None or [len(row) for row in shown] != [len(row) for row in rows]
        pieces = [CLEAR] if whole else []
        for number, row in enumerate(rows):
            before = None if whole or shown is None else shown[number]
            for start, end in _changed_spans(before, row):
                at = b"\x1b[%d;%dH" % (number + 1, start + 1)
                pieces.append(at + self._ink.bytes_of(row[start:end]))
        return b"".join((BEGIN_UPDATE, *pieces, END_UPDATE)) if pieces else b""


def _changed_spans(before: Row | None, row: Row) -> Iterator[tuple[int, int]]:
    """The start and end column of each span that must be rewritten.

    No wide character is split: its second column differs whenever it appears or disappears.
    """
    if before is row:
        return
    start = end = None
    for column, cell in enumerate(row):
        if before is not None and cell == before[column]:
            continue
        if start is None or end is None:
            start = column
        elif column - end > MOVE_COLUMNS:
            yield start, end
            start = column
        end = column + 1
    if start is not None and end is not None:
        yield start, end
