"""Builds the rows of an import, each with its request id, and splits rows into batches.

The request id is a hash of the row's content, so imports are idempotent: the same row from another
file, a program or the HTTP API is the same entry or exit.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from itertools import accumulate, islice
from operator import itemgetter
from typing import Any, Final

from parkingd.errors import UsageError
from parkingd.protocol.car_events.row_ids import row_request
from parkingd.protocol.limits import IMPORT_ROWS_MAX

SentRow = tuple[object, ...]
"""Line, plate, gate, entry time and request id, followed by the exit time if the car has left."""

BATCH_BYTES_MAX: Final = 48 * 1024
"""The size of the rows in one request; leaves room in a frame of 64 KiB."""
ROW_BYTES: Final = 58
"""The maximum encoded size of a row, excluding its strings."""

_plate_of: Final = itemgetter(1)


def sent_row(
    line: int, plate: str, gate: int, since_ms: int | None, left_ms: int | None
) -> SentRow:
    """A row with an entry time, an exit time or both. Raises UsageError if it has neither."""
    when = since_ms if left_ms is None else left_ms
    if when is None:
        raise UsageError(f"row {line}: time is missing", "give the time of entry or exit")
    request = row_request(plate, gate, since_ms, when, has_left=left_ms is not None)
    row = (line, plate, gate, since_ms, request)
    return row if left_ms is None else (*row, left_ms)


def in_batches(
    rows: Iterable[SentRow], text_of: Callable[[SentRow], Any] = _plate_of
) -> Iterator[list[SentRow]]:
    """Split rows into batches that fit one request. ``text_of`` concatenates a row's strings."""
    rows = iter(rows)
    batch: list[SentRow] = []
    while batch := batch + list(islice(rows, IMPORT_ROWS_MAX - len(batch))):
        texts = list(map(text_of, batch))
        count = len(batch)
        if ROW_BYTES * count + _size_of("".join(texts)) > BATCH_BYTES_MAX:
            sizes = accumulate(ROW_BYTES + _size_of(text) for text in texts)
            count = max(1, bisect_right(list(sizes), BATCH_BYTES_MAX))
        yield batch[:count]
        del batch[:count]


def texts_of(row: SentRow) -> str:
    """All strings of a row."""
    return "".join(text for text in row if isinstance(text, str))


def _size_of(text: str) -> int:
    """The size in UTF-8. Lone surrogates are counted here; the client rejects them later."""
    return len(text.encode("utf-8", "surrogatepass"))
