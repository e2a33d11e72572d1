"""Replicas, dots and times, as plain ints and tuples so that bulk state stays small."""

import struct
from base64 import b32decode, b32encode
from random import Random
from typing import Final, NamedTuple

ReplicaId = int
"""The random 64-bit identity that mints dots. No two data directories share one."""

Dot = tuple[ReplicaId, int]
"""(replica, seq): the identity of one event. The seq counts from 1 without gaps."""

DOT_ORIGIN: Final = 0
DOT_SEQ: Final = 1

HybridTime = int
"""A hybrid logical clock value: 48 bits of milliseconds since 1970, then a 16-bit counter."""

type Vector = dict[ReplicaId, int]
"""A version vector: replica -> highest contiguous seq."""

REQUEST_ID_BYTES: Final = 16
"""A request id, and the cause of a stay, is 16 bytes: collisions need 2**64 requests."""

REPLICA_MAX: Final = 2**64 - 1
SEQ_MAX: Final = 2**48 - 1
HYBRID_MAX: Final = 2**64 - 1

BASE32_LENGTH: Final = 13
_BASE32: Final = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")


class Now(NamedTuple):
    """The clock readings for one call. Every entry point of the node takes them as an argument."""

    mono_ms: int
    """Milliseconds of the monotonic clock. Only differences are meaningful."""
    wall_ms: int
    """Milliseconds since 1970 by this machine's wall clock, which may be wrong."""


def make_replica_id(wall_ms: int, dice: Random) -> ReplicaId:
    """A new id: 32 bits of creation time in seconds, then 32 random bits that are not all zero."""
    return ((wall_ms // 1000) & 0xFFFF_FFFF) << 32 | dice.randint(1, 0xFFFF_FFFF)


def make_later_replica_id(before: ReplicaId, wall_ms: int, dice: Random) -> ReplicaId:
    """A new id that is later than ``before``, whatever the wall clock shows."""
    return make_replica_id(max(wall_ms, ((before >> 32) + 1) * 1000), dice)


def is_later_replica_id(replica: ReplicaId, before: ReplicaId) -> bool:
    """Whether ``replica`` was created after ``before``. This is serial number arithmetic, because
    the time in an id wraps around in 2106."""
    return 0 < (replica - before) % 2**64 < 2**63


def replica_hex(replica: ReplicaId) -> str:
    """The id as 16 lower-case hex digits, the form shown to people and scripts."""
    return f"{replica:016x}"


def replica_base32(replica: ReplicaId) -> str:
    """The id as 13 letters and digits, short enough to be part of a register key."""
    return b32encode(replica.to_bytes(8, "big")).decode().rstrip("=")


def replica_of_base32(text: str) -> ReplicaId | None:
    """Parse a replica id in base 32; None for any text that `replica_base32` cannot return."""
    if len(text) != BASE32_LENGTH or not set(text) <= _BASE32:
        return None
    replica = int.from_bytes(b32decode(text + "==="), "big")
    return replica if replica_base32(replica) == text else None


def dot_cause(dot: Dot) -> bytes:
    """The dot as 16 bytes. A stay that was made without a request id uses this in place of one."""
    return struct.pack(">QQ", *dot)
