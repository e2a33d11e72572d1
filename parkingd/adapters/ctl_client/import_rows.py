"""Cars of the past as the control socket takes them: rows, each with its request id. Rows of every
kind go in batches.

The request id is a hash of what the row says. So a row that comes again, in another file, from a
program or by the HTTP API, is the same entry or exit.
"""

from __future__ import annotations

import hashlib
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator
from itertools import accumulate, islice
from operator import itemgetter
from typing import Any, Final

from parkingd.core.plates.normalization import normalise_plate
from parkingd.core.time.ids import REQUEST_ID_BYTES
from parkingd.errors import UsageError
from parkingd.protocol.limits import IMPORT_ROWS_MAX

SentRow = tuple[object, ...]
"""Line, plate, gate, when the car came, request id; and when it left, if it did."""

BATCH_BYTES_MAX: Final = 48 * 1024
"""The size of the rows in one request; leaves room in a frame of 64 KiB."""
ROW_BYTES: Final = 58
"""The greatest size of a row without its texts."""

_new_hash: Final = hashlib.blake2b(digest_size=REQUEST_ID_BYTES).copy
_plate_of: Final = itemgetter(1)


def sent_row(
    line: int, plate: str, gate: int, since_ms: int | None, left_ms: int | None
) -> SentRow:
    """A row that says when the car came or left. Raises UsageError if it says neither."""
    when = since_ms if left_ms is None else left_ms
    if when is None:
        raise UsageError(f"row {line}: time is missing", "say when the car came or left")
    request = row_request(plate, gate, since_ms, when, has_left=left_ms is not None)
    row = (line, plate, gate, since_ms, request)
    return row if left_ms is None else (*row, left_ms)


def row_request(
    plate: str, gate: int, since_ms: int | None, when: int | str, *, has_left: bool
) -> bytes:
    """``since_ms``: when the car came, if the row says so. ``when``: the time at which the row
    counts, or the day if the row has no time."""
    key = normalise_plate(plate) or plate
    hashed = _new_hash()
    hashed.update(f"({key!r}, {gate}, {since_ms}, {int(has_left)}, {when!r})".encode())
    return hashed.digest()


def in_batches(
    rows: Iterable[SentRow], text_of: Callable[[SentRow], Any] = _plate_of
) -> Iterator[list[SentRow]]:
    """The rows, as many together as one request can have. ``text_of``: all texts of a row as one
    text."""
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


def _size_of(text: str) -> int:
    """The bytes of a text. Half a surrogate pair has a size too; the client refuses to send it."""
    return len(text.encode("utf-8", "surrogatepass"))
