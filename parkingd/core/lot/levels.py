"""Feature levels: version gating for a cluster whose nodes run different versions.

A *level* stands for the messages, events and registers that a version understands. Level 1 is
version 0.1.0, and each level includes all lower ones. A node uses the features of a level only
while every replica of the roster has that level: see `common_level`. From level 2 on, a node stores
and forwards events of kinds that it does not know: see `unknown`.

Each replica publishes its level in a register keyed by its id, so the level of a member is known
while that member is down. Version 0.1.0 writes no such register, but it stores and replicates those
of others, as it does every unknown register.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import clamped
from parkingd.core.time.ids import ReplicaId, replica_base32, replica_of_base32

LEVEL: Final = 3
"""The level of this version. A feature compares with its own constant, never with this one."""
FIRST_LEVEL: Final = 1
"""The level of version 0.1.0, and of a replica for which no level is recorded."""
LEVEL_OF_STRONG: Final = 2
"""Nodes of a lower level stay out of a lot in the mode strong."""
LEVEL_MAX: Final = 1_000_000

KEYS_MAX: Final = 1_024
"""The size of the cache of register keys. Every node reads those of its members each second."""

_LEVEL: Final = "v"
"""The prefix of a level's register key. The id of the replica follows."""


@lru_cache(maxsize=KEYS_MAX)
def level_key(replica: ReplicaId) -> str:
    """The key of the register that holds the level of this replica."""
    return _LEVEL + replica_base32(replica)


def is_level_key(key: str) -> bool:
    """Whether this register holds the level of a replica."""
    return key.startswith(_LEVEL) and replica_of_base32(key.removeprefix(_LEVEL)) is not None


def level_of(metadata: LotMetadata, replica: ReplicaId) -> int:
    """The level that is recorded for this replica."""
    event = metadata.setting_event(level_key(replica))
    value = event.body.value if event is not None and isinstance(event.body, Setting) else None
    return clamped(value, FIRST_LEVEL, LEVEL_MAX, FIRST_LEVEL)


def common_level(metadata: LotMetadata, waited_for: Iterable[ReplicaId]) -> int:
    """The highest level that this version and all of these replicas understand."""
    return min((LEVEL, *(level_of(metadata, replica) for replica in waited_for)))
