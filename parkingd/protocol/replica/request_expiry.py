"""Expiry of request ids.

An id is kept for some time after its arrival, however old it looks. The reason is that its event
may have been dated by a slow clock, which the receiving node cannot always tell. The origin soon
records the event again with the right time. But if the stay has ended by then, that correction
would not bring back an id that had expired.
"""

from collections import deque
from typing import Final, NamedTuple

from parkingd.core.cars.request_retention import forget_requests
from parkingd.core.cars.stays import Stays
from parkingd.core.time.hybrid import from_ms, latest_of
from parkingd.core.time.ids import Now
from parkingd.protocol.values.limits import REQUEST_MEMORY_MS

RESTAMP_WAIT_MS: Final = 60_000
"""How long a request id is kept at least after its arrival. If halved, a restamp that a short
partition delays comes too late. If doubled, the ids of an import of old stays take memory for
longer."""


class _Arrival(NamedTuple):
    """How many request ids arrived at one monotonic time."""

    mono_ms: int
    ids: int


class RequestExpiry:
    """Expires the request ids of one replica."""

    def __init__(self) -> None:
        self._arrivals: deque[_Arrival] = deque()
        """The recent arrivals, oldest first."""
        self._held = 0
        """The number of ids after the last call."""

    def tick(self, stays: Stays, expiry_time_ms: int, cluster_time_ms: int, now: Now) -> None:
        """Expire the old request ids. Call this once a second. `ClusterClock` explains the two
        times."""
        arrivals = self._arrivals
        if arrived := max(0, len(stays.requests) - self._held):
            arrivals.append(_Arrival(now.mono_ms, arrived))
        while arrivals and now.mono_ms - arrivals[0].mono_ms >= RESTAMP_WAIT_MS:
            arrivals.popleft()
        before = from_ms(max(0, expiry_time_ms - REQUEST_MEMORY_MS))
        spared = sum(arrival.ids for arrival in arrivals)
        forget_requests(stays, before, latest_of(cluster_time_ms), spared, arrived)
        self._held = len(stays.requests)
