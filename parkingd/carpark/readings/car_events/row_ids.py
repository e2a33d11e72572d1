"""The request id of an imported row: a hash of its content."""

from hashlib import blake2b
from typing import TYPE_CHECKING, Final

from parkingd.core.plates.normalization import normalise_plate
from parkingd.core.time.ids import REQUEST_ID_BYTES

if TYPE_CHECKING:  # parkingd-ctl loads this module, and need not load the commands.
    from parkingd.carpark.api.list_arguments import ImportRow

_new_hash: Final = blake2b(digest_size=REQUEST_ID_BYTES).copy


def row_request(
    plate: str, gate: int, since_ms: int | None, when: int | str, *, has_left: bool
) -> bytes:
    """The request id of a row. ``since_ms``: the entry time, if known. ``when``: the time of the
    row's event, or the day if the row has no time."""
    return key_request(normalise_plate(plate) or plate, gate, since_ms, when, has_left)


def key_request(
    key: str, gate: int, since_ms: int | None, when: int | str, has_left: bool
) -> bytes:
    """The request id of a row whose plate is already normalised: see `row_request`."""
    hashed = _new_hash()
    hashed.update(
        f"({key!r}, {gate!r}, {since_ms!r}, {'1' if has_left else '0'}, {when!r})".encode()
    )
    return hashed.digest()


def successor_request(plate: str, gate: int, previous: bytes) -> bytes:
    """The request id of a row without a time, which follows the row with the id ``previous`` in its
    file. From this id the node can tell which stay the row ends."""
    return row_request(plate, gate, None, previous.hex(), has_left=False)


def has_own_time(row: ImportRow) -> bool:
    """Whether the time of this entry comes from its row, rather than from the date of its file."""
    _, plate, gate, since_ms, request, _, _ = row
    if since_ms is None:
        return False
    return request == row_request(plate, gate, since_ms, since_ms, has_left=False)
