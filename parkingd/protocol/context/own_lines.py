"""Selects the journal lines for which this node counts, so that a sum over nodes has each car once.

A node counts its own events and denials. In the mode `strong`, its own events are those that it has
proposed to etcd. As in a report, a line that repeats a request counts nothing:

- An event is a repeat if another node's event for its request has arrived before its own commit.
  That node has counted the request, because it could not know of this event. This is the usual
  order after a delegation. Two nodes that commit before either hears of the other both count.
- A denial is a repeat if this node has denied its request before.
"""

from collections import deque
from collections.abc import Iterable
from typing import Final

from parkingd.core.lot.agreed_log import AGREED
from parkingd.protocol.api.event_types import DENIED
from parkingd.protocol.replica.durability import DiskState
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.values.lines import Occurrence

REMEMBERED_MAX: Final = 4_096
"""The maximum size of each collection here. A node has no more requests in progress than this."""


class OwnLines:
    """What one node must remember to recognise its own lines when they become durable."""

    def __init__(self, replica: Replica, disk: DiskState) -> None:
        self._replica = replica
        self._disk = disk
        self._copied: dict[bytes, None] = {}
        """The requests that another node has also recorded, the oldest first."""
        self._denied: dict[bytes, None] = {}
        self._proposed: deque[range] = deque(maxlen=REMEMBERED_MAX)
        """The positions of this node's events in the agreed log, ascending."""

    def note_copy(self, request: bytes) -> None:
        """Note that another node's event repeats a request that was already recorded here."""
        if self._disk.durable_seq < self._replica.own_seq:
            _remember(self._copied, request)

    def note_proposed(self, first: int, last: int) -> None:
        """Note that etcd has committed this node's events at these positions."""
        self._proposed.append(range(first, last + 1))

    def select(self, lines: Iterable[Occurrence]) -> list[Occurrence]:
        """The lines that this node counts. Pass each line once, as soon as it is durable."""
        own, selected = self._replica.id, []
        for line in lines:
            if line.type == DENIED:
                is_counted = self._is_first_denial(line.request)
            elif line.replica == AGREED:
                is_counted = self._is_proposed(line.event or 0)
            else:
                is_counted = line.replica == own and line.request not in self._copied
            if is_counted:
                selected.append(line)
        return selected

    def _is_first_denial(self, request: bytes | None) -> bool:
        is_first = request not in self._denied
        if request is not None:
            _remember(self._denied, request)
        return is_first

    def _is_proposed(self, position: int) -> bool:
        proposed = self._proposed
        while proposed and proposed[0].stop <= position:
            proposed.popleft()
        return bool(proposed) and position in proposed[0]


def _remember(requests: dict[bytes, None], request: bytes) -> None:
    requests[request] = None
    if len(requests) > REMEMBERED_MAX:
        del requests[next(iter(requests))]
