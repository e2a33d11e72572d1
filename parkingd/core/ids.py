"""Replicas, dots and times, as plain ints and tuples so that bulk state stays small."""

from __future__ import annotations

import struct
from base64 import b32decode, b32encode
from random import Random
from typing import Final, NamedTuple, TypeAlias

ReplicaId: TypeAlias = int
"""Random 64-bit identity that mints dots; no two data directories ever use the same one."""

Dot: TypeAlias = tuple[ReplicaId, int]
"""(replica, seq): the identity of one mutation. seq is gap-free from 1."""

DOT_ORIGIN: Final = 0
DOT_SEQ: Final = 1

HybridTime: TypeAlias = int
"""48 bit milliseconds since 1970 << 16 | 16 bit counter."""

Vector: TypeAlias = dict[ReplicaId, int]
"""replica -> highest contiguous seq."""

REQUEST_ID_BYTES: Final = 16
"""A request id, and the cause of a stay, is 16 bytes: collisions need 2**64 requests."""

REPLICA_MAX: Final = 2**64 - 1
SEQ_MAX: Final = 2**48 - 1
HYBRID_MAX: Final = 2**64 - 1

BASE32_LENGTH: Final = 13
_BASE32: Final = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567")


class Now(NamedTuple):
    """What the clocks say at one call: passed into every verb of the node."""

    mono_ms: int
    """Milliseconds of a clock that never jumps; only differences mean something."""
    wall_ms: int
    """Milliseconds since 1970 as this machine believes, right or wrong."""


def make_replica_id(wall_ms: int, dice: Random) -> ReplicaId:
    """32 bits of creation time in seconds, 32 random bits that are not all zero."""
    return ((wall_ms // 1000) & 0xFFFF_FFFF) << 32 | dice.randint(1, 0xFFFF_FFFF)


def make_later_replica_id(before: ReplicaId, wall_ms: int, dice: Random) -> ReplicaId:
    """An id for a replica that goes on under another id: later than ``before``, whatever the clock
    shows."""
    return make_replica_id(max(wall_ms, ((before >> 32) + 1) * 1000), dice)


def is_later_replica_id(replica: ReplicaId, before: ReplicaId) -> bool:
    """Whether this id of a process was made after the other. The times in ids begin at 0 again in
    2106."""
    return 0 < (replica - before) % 2**64 < 2**63


def replica_hex(replica: ReplicaId) -> str:
    """16 lower-case hex digits, as people and scripts see it."""
    return f"{replica:016x}"


def replica_base32(replica: ReplicaId) -> str:
    """13 letters and digits: short enough to be a part of a register's key."""
    return b32encode(replica.to_bytes(8, "big")).decode().rstrip("=")


def replica_of_base32(text: str) -> ReplicaId | None:
    """The inverse of `replica_base32`; None for a text that `replica_base32` never gives."""
    if len(text) != BASE32_LENGTH or not set(text) <= _BASE32:
        return None
    replica = int.from_bytes(b32decode(text + "==="), "big")
    return replica if replica_base32(replica) == text else None


def dot_cause(dot: Dot) -> bytes:
    """The cause of a stay that was made without a request id: its own dot, as 16 bytes."""
    return struct.pack(">QQ", *dot)
