"""Goodbyes in the replicated state: which members were stopped on purpose and have not returned.

A node that leaves writes its incarnation to a register keyed by its replica id, and empties the
register when it is back. So every member knows of the goodbye, also after a restart and also if it
joined later.
"""

from collections.abc import Mapping
from functools import lru_cache
from typing import Final, NamedTuple

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.levels import KEYS_MAX
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.ids import HybridTime, ReplicaId, replica_base32

_GOODBYE: Final = "b"
"""The prefix of the register key. The id of the replica follows."""


class RecordedGoodbye(NamedTuple):
    """A member's notice that it was stopped on purpose. A later notice compares greater."""

    time: HybridTime
    replica: ReplicaId
    incarnation: int


@lru_cache(maxsize=KEYS_MAX)
def _key(replica: ReplicaId) -> str:
    return _GOODBYE + replica_base32(replica)


def goodbye_setting(replica: ReplicaId, incarnation: int | None) -> Setting:
    """The write that records the goodbye of this incarnation; None withdraws the goodbye."""
    return Setting(_key(replica), "" if incarnation is None else incarnation, None)


def goodbye_of(metadata: LotMetadata, replica: ReplicaId) -> RecordedGoodbye | None:
    """The goodbye of this replica; None if it has none or has withdrawn it."""
    event = metadata.setting_event(_key(replica))
    if event is None or not isinstance(event.body, Setting):
        return None
    value = event.body.value
    return RecordedGoodbye(event.time, replica, value) if isinstance(value, int) else None


def present_names(metadata: LotMetadata, held: Mapping[ReplicaId, int]) -> set[str]:
    """The nodes that a replica with the version vector ``held`` is sure to count as members. That
    replica has the join event of each such node. If the node was ever stopped on purpose, the
    replica also has the event of its return."""
    joined, departed = set[str](), set[str]()
    for replica, join in metadata.names.items():
        if held.get(replica):
            joined.add(join.name)
        event = metadata.setting_event(_key(replica))
        if event is None or metadata.is_forgotten(replica):
            continue
        if held.get(event.origin, 0) < event.seq or goodbye_of(metadata, replica) is not None:
            departed.add(join.name)
    return joined - departed
