"""The encoding of replica ids and of consecutive events in database columns."""

import sqlite3
import struct
from itertools import accumulate, pairwise
from typing import Final

from parkingd.core.time.ids import ReplicaId

SIGN: Final = 1 << 63


def signed(replica: ReplicaId) -> int:
    """The stored form of a replica id. SQLite's integers are signed: ids from 2**63 on are stored
    as negative numbers."""
    return replica if replica < SIGN else replica - 2 * SIGN


def unsigned(origin: int) -> ReplicaId:
    """The replica id for a value that `signed` has produced."""
    return origin if origin >= 0 else origin + 2 * SIGN


def pack_events(events: tuple[bytes, ...]) -> bytes:
    """The number of events, the length of each (32 bit, big endian), then the events."""
    count = len(events)
    return struct.pack(f">{count + 1}I", count, *map(len, events)) + b"".join(events)


def unpack_run(first: int, last: int, packed: bytes) -> list[bytes]:
    """The events of a row of the log. Raises sqlite3.DatabaseError if the row is damaged."""
    try:
        (count,) = struct.unpack_from(">I", packed)
        lengths = struct.unpack_from(f">{count}I", packed, 4)
    except struct.error as error:
        raise sqlite3.DatabaseError("a run is malformed") from error
    ends = list(accumulate(lengths, initial=4 + 4 * count))
    if ends[-1] != len(packed) or count != last - first + 1:
        raise sqlite3.DatabaseError("a run is malformed")
    return [packed[start:end] for start, end in pairwise(ends)]
