"""The exact times at which the cars of one group came and left, without plates.

The times are kept in *windows*, so that sums and sorting take no Python for each car, and no long
step. Every stay has an end, so the cars inside at any time follow from the later times alone.
"""

from array import array
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Generator, Sequence
from typing import Final, NamedTuple

WINDOW_MS: Final = 6 * 3_600_000


class Window(NamedTuple):
    """The arrivals and departures in one window, in milliseconds since its start."""

    arrivals: array[int]
    departures: array[int]

    @classmethod
    def of(cls, arrivals: bytes = b"", departures: bytes = b"") -> Window:
        """The window whose arrays have these bytes."""
        return cls(array("i", arrivals), array("i", departures))

    def extend(self, other: Window) -> None:
        """Add the times of another window with the same start."""
        self.arrivals.extend(other.arrivals)
        self.departures.extend(other.departures)


class StayTimes:
    """The times of some stays. A stay includes its arrival, but not its departure."""

    def __init__(self) -> None:
        self.windows: dict[int, Window] = defaultdict(Window.of)
        """By their start, divided by `WINDOW_MS`."""
        self.inside_after = 0
        """The cars that are still inside after the windows of the period."""

    def add_stay(self, from_ms: int, until_ms: int) -> None:
        """Add one stay."""
        self.windows[from_ms // WINDOW_MS].arrivals.append(from_ms % WINDOW_MS)
        self.windows[until_ms // WINDOW_MS].departures.append(until_ms % WINDOW_MS)

    def extend(self, other: StayTimes) -> None:
        """Add these stays."""
        self.inside_after += other.inside_after
        for number, window in other.windows.items():
            self.windows[number].extend(window)

    def count(self, since_ms: int, until_ms: int) -> tuple[int, int]:
        """How many stays began in this period, and how many touch it. The times must be sorted."""
        entries, stays = 0, self.inside_after
        for number, (arrivals, departures) in self.windows.items():
            since, until = since_ms - number * WINDOW_MS, until_ms - number * WINDOW_MS
            entries += bisect_left(arrivals, until) - bisect_left(arrivals, since)
            stays += len(departures) - bisect_left(departures, since)
            stays -= len(arrivals) - bisect_left(arrivals, until)
        return entries, stays

    def usage(self, since_ms: int, until_ms: int) -> Generator[None, None, tuple[int, int]]:
        """The time parked in this period, and its peak. Yields between short steps."""
        cars = at_start = self.inside_after
        parked_ms, peak = cars * (until_ms - since_ms), 0
        for number in sorted(self.windows, reverse=True):
            since, until = since_ms - number * WINDOW_MS, until_ms - number * WINDOW_MS
            arrivals, departures = map(sorted, self.windows[number])
            parked_ms += _sum_ms(departures, since, until) - _sum_ms(arrivals, since, until)
            cars += len(departures) - len(arrivals)
            place, end = bisect_right(arrivals, since), bisect_left(arrivals, until)
            at_start += len(departures) - bisect_right(departures, since) - len(arrivals) + place
            while place < end:
                inside = cars + place + 1 - bisect_right(departures, arrivals[place])
                peak = max(peak, inside)
                place += peak - inside + 1  # Fewer arrivals cannot exceed the peak.
            yield
        return parked_ms, max(peak, at_start)


def _sum_ms(times: Sequence[int], since: int, until: int) -> int:
    """For each of these sorted times, the part of the period that lies before it; added up."""
    first, end = bisect_left(times, since), bisect_left(times, until)
    return sum(times[first:end]) - (end - first) * since + (len(times) - end) * (until - since)
