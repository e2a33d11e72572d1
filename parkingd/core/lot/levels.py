"""Feature levels: version gating for a cluster whose nodes run different versions.

A *level* stands for the messages, events and registers that a version understands. Level 1 is
version 0.1.0, and each level includes all lower ones. A node uses the features of a level only
while every node of the roster has that level. From level 2 on, a node stores and forwards events of
kinds that it does not know: see `unknown`.

A level belongs to a node, and the lot metadata keeps it while that node is down. From level 3 on,
the join event of each replica id carries it, so no id exists without its level. A register keyed by
the id overrides the join after an upgrade or a downgrade; version 0.2.0 has only this register, and
writes it a moment after its join. Version 0.1.0 records no level at all.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.lot.registers import clamped
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import ReplicaId, replica_base32, replica_of_base32

LEVEL: Final = 4
"""The level of this version. A feature compares with its own constant, never with this one."""
FIRST_LEVEL: Final = 1
"""The level of version 0.1.0."""
LEVEL_OF_STRONG: Final = 2
"""Nodes of a lower level stay out of a lot in the mode strong."""
LEVEL_OF_LIST_RULES: Final = 3
"""Nodes of a lower level ignore the settings `admit` and `near-match`, and the terms of entries."""
LEVEL_OF_DEVICES: Final = 3
"""Nodes of a lower level know neither the tables of devices nor the reports about them."""
LEVEL_OF_PAST: Final = 3
"""Nodes of a lower level neither copy journal lines nor send them."""
LEVEL_OF_ACCESS: Final = 3
"""Nodes of a lower level ignore replicated tokens and accounts, and their removal."""
LEVEL_OF_EXPIRY: Final = 4
"""Nodes of a lower level count a stay for ever, and take the policy `forgiving` for `soft`."""
LEVEL_OF_APPROACHES: Final = 4
"""Nodes of a lower level do not know the message `ApproachSeen`."""
LEVEL_MAX: Final = 1_000_000

RECORDED_WITHIN_MS: Final = 5_000
"""Version 0.2.0 records its level within this time of its join. Half: a node with a slow disk is
taken for version 0.1.0. Double: after a join, requests that need a level wait longer."""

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


def registered_level(metadata: LotMetadata, replica: ReplicaId) -> int | None:
    """The level in the register of this replica; None if the register was never written."""
    event = metadata.setting_event(level_key(replica))
    if event is None or not isinstance(event.body, Setting):
        return None
    return clamped(event.body.value, FIRST_LEVEL, LEVEL_MAX, FIRST_LEVEL)


def level_of(metadata: LotMetadata, replica: ReplicaId, now_ms: int) -> int | None:
    """The level of the node that mints under this id, according to the lot metadata; None if it is
    not known yet. ``now_ms`` is the cluster time.

    An id without a level inherits that of the node's previous id. A node has version 0.1.0 only if
    it has had time to record a level and has not done so.
    """
    level = _own_level(metadata, replica)
    joined = metadata.join_event(replica)
    if level is not None or joined is None:
        return level
    name = metadata.name_of(replica)
    joins = (metadata.join_event(it) for it, join in metadata.names.items() if join.name == name)
    earlier = sorted((it.time, it.origin) for it in joins if it and it.time <= joined.time)
    for _, origin in reversed(earlier):
        if (level := _own_level(metadata, origin)) is not None:
            return level
    first_time, _ = earlier[0]
    return None if abs(now_ms - physical_ms(first_time)) < RECORDED_WITHIN_MS else FIRST_LEVEL


def _own_level(metadata: LotMetadata, replica: ReplicaId) -> int | None:
    join = metadata.names.get(replica)
    return registered_level(metadata, replica) or (join.level if join is not None else None)
