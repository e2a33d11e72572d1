"""Cars of the past as the control socket takes them: rows, each with its request id. Rows of every
kind go in batches.

The request id is a hash of what the row says. So a row that comes again, in another file, from a
program or by the HTTP API, is the same entry or exit.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable, Iterator
from typing import Final

from parkingd.core.ids import REQUEST_ID_BYTES
from parkingd.core.plates import normalise_plate
from parkingd.errors import UsageError
from parkingd.protocol.limits import IMPORT_ROWS_MAX

SentRow = tuple[object, ...]
"""Line, plate, gate, when the car came, request id; and when it left, if it did."""

BATCH_BYTES_MAX: Final = 48 * 1024
"""The size of the rows in one request; leaves room in a frame of 64 KiB."""
ROW_BYTES: Final = 58
"""The greatest size of a row without its texts."""

_new_hash: Final = hashlib.blake2b(digest_size=REQUEST_ID_BYTES).copy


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
    said = f"({key!r}, {gate}, {since_ms}, {int(has_left)}, {when!r})"
    hashed = _new_hash()
    hashed.update(said.encode())
    return hashed.digest()


def size_of_text(text: str) -> int:
    """The bytes of a text. Half a surrogate pair has a size too; the client refuses to send it."""
    return len(text) if text.isascii() else len(text.encode("utf-8", "surrogatepass"))


def _size_of_plate(row: SentRow) -> int:
    return size_of_text(str(row[1]))


def in_batches(
    rows: Iterable[SentRow], size_of: Callable[[SentRow], int] = _size_of_plate
) -> Iterator[list[SentRow]]:
    """The rows, as many together as one request can have. ``size_of``: the bytes of the texts in a
    row."""
    batch: list[SentRow] = []
    batch_bytes = 0
    for row in rows:
        row_bytes = ROW_BYTES + size_of(row)
        if len(batch) == IMPORT_ROWS_MAX or batch_bytes + row_bytes > BATCH_BYTES_MAX:
            yield batch
            batch, batch_bytes = [], 0
        batch.append(row)
        batch_bytes += row_bytes
    if batch:
        yield batch
