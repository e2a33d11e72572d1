"""The request id of an imported row: a hash of its content."""

from __future__ import annotations

import hashlib
from typing import Final

from parkingd.core.plates.normalization import normalise_plate
from parkingd.core.time.ids import REQUEST_ID_BYTES

_new_hash: Final = hashlib.blake2b(digest_size=REQUEST_ID_BYTES).copy


def row_request(
    plate: str, gate: int, since_ms: int | None, when: int | str, *, has_left: bool
) -> bytes:
    """The request id of a row. ``since_ms``: the entry time, if known. ``when``: the time of the
    row's event, or the day if the row has no time."""
    key = normalise_plate(plate) or plate
    hashed = _new_hash()
    hashed.update(f"({key!r}, {gate}, {since_ms}, {int(has_left)}, {when!r})".encode())
    return hashed.digest()
