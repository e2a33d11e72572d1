"""Warns when the replicated state is about to reach its limit of replica ids."""

from collections.abc import Collection, Iterator
from typing import Final

from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.values.limits import ORIGINS_MAX

RATE_DAYS: Final = 90
"""The rate is observed over this time, so that a week of experiments causes no warning."""


def supply_warnings(ids: Collection[ReplicaId], time_ms: int) -> Iterator[NodeWarning]:
    """A warning if the ids are used up, or will be within a year. The upper 32 bits of an id are
    the time of its creation, in seconds."""
    left = ORIGINS_MAX - len(ids)
    ages_s = (time_ms // 1000 - (replica >> 32) for replica in ids)
    recent = sum(1 for age_s in ages_s if 0 <= age_s < RATE_DAYS * 86_400)
    if left <= 0:
        yield WarningKind.REPLICA_IDS_EXHAUSTED.of(count=ORIGINS_MAX)
    elif recent:
        days = left * RATE_DAYS // recent
        if days <= 365:
            yield WarningKind.REPLICA_IDS_LOW.of(count=ORIGINS_MAX, days=days)
