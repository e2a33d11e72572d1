"""Limits how often a node resends the same events in response to repeated requests.

A node that is behind repeats its pulls and gap requests several times a second. On a slow link, a
full response to each would queue up faster than the link carries it, and delay all other responses.
"""

from typing import Final, NamedTuple

from parkingd.core.time.ids import Dot
from parkingd.protocol.wire.messages import Run, Sender

SLOW_LINK_BYTES_PER_MS: Final = 8
"""The rate at which events are resent: 64 kbit/s, or 6 s for a full frame. If halved, the repair of
a lost frame may take 12 s. If doubled, duplicates can fill a link of 256 kbit/s."""


class _InTransit(NamedTuple):
    """A response that may not have arrived yet."""

    incarnation: int
    starts: set[Dot]
    """The first event of each run."""
    until_ms: int


class ResendPace:
    """Withholds events from a requester while a slow link could still be carrying them."""

    def __init__(self) -> None:
        self._in_transit: dict[str, _InTransit] = {}
        """The latest response with events, by the name of the requester."""

    def permitted(self, requester: Sender, runs: tuple[Run, ...], now_ms: int) -> tuple[Run, ...]:
        """Return ``runs`` and record them as sent, or return nothing if it is too early to repeat
        one of them."""
        if not runs:
            return ()
        starts = {(run.origin, run.first) for run in runs}
        last = self._in_transit.get(requester.name)
        if (
            last is not None
            and last.incarnation == requester.incarnation
            and now_ms < last.until_ms
            and not starts.isdisjoint(last.starts)
        ):
            return ()
        size = sum(len(event) for run in runs for event in run.events)
        until_ms = now_ms + size // SLOW_LINK_BYTES_PER_MS
        self._in_transit[requester.name] = _InTransit(requester.incarnation, starts, until_ms)
        return runs
