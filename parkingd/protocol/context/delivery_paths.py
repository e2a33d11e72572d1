"""By which path each event of another node has reached this process.

The paths are kept as ranges of dots. Consecutive events of one origin that took the same path share
a range, so the cost is per message and not per event, and a healthy cluster needs one range per
origin. Nothing is stored or replicated: each node has its own paths, and a restart forgets them.
"""

from collections import Counter, deque
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from parkingd.core.time.ids import Now, ReplicaId

RANGES_MAX: Final = 200
"""The number of ranges that are kept. If halved, older events in the dashboard have no path after a
bad hour on the network. If doubled, each response of `replicas` has 20 KB more."""


class DeliveryPath(StrEnum):
    """The ways by which an event can reach a node: see docs/internals/replication.md."""

    PUSH = "push"
    GAP_REPAIR = "gap_repair"
    ANTI_ENTROPY = "anti_entropy"
    SNAPSHOT = "snapshot"
    ETCD = "etcd"
    """In the mode `strong`: this node has read or written the event in the agreed log."""


@dataclass(slots=True)
class DeliveredRange:
    """The events ``first`` to ``last`` of one origin."""

    origin: ReplicaId
    first: int
    last: int
    path: DeliveryPath
    mono_ms: int
    """When the last of them arrived."""


class DeliveryPaths:
    """The number of events by path, and the latest ranges."""

    def __init__(self) -> None:
        self.counts: Counter[DeliveryPath] = Counter()
        self.ranges: deque[DeliveredRange] = deque(maxlen=RANGES_MAX)
        """The latest ranges, in the order of their arrival; read only."""

    def note(self, origin: ReplicaId, first: int, last: int, path: DeliveryPath, now: Now) -> None:
        """Record that these events, which were all new here, have arrived."""
        self.counts[path] += last - first + 1
        for age, latest in enumerate(reversed(self.ranges), 1):
            if latest.origin != origin:
                continue
            if latest.path is path and latest.last + 1 == first:
                first = latest.first
                del self.ranges[-age]
            break
        self.ranges.append(DeliveredRange(origin, first, last, path, now.mono_ms))
