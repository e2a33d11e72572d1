"""Clock selection: which of the members' wall clocks gives the cluster time.

A clock is represented by its *offset*: its reading minus the monotonic clock of the node that
compares the clocks. Two offsets *agree* if they differ by no more than a few seconds.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from typing import Final, NamedTuple

EARLIEST_MS: Final = 1_767_225_600_000
"""The beginning of 2026. A clock that shows an earlier time is wrong: it predates parkingd."""

STARTED_TOGETHER_MS: Final = 10_000
"""Two nodes count as started together, as after a power cut, if their uptimes differ by at most
this, or by a fifth."""


class Clock(NamedTuple):
    """One wall clock."""

    offset_ms: int
    running_ms: int
    """The uptime of its node."""
    is_distrusted: bool = False
    """Whether the node that has this clock distrusts it."""


def select_clock(
    own: Clock, others: Sequence[Clock], *, now_ms: int, agreed_ms: int | None, spread_max_ms: int
) -> tuple[int, bool]:
    """The offset of the selected clock, and whether at least two clocks agree on it.

    ``now_ms``: the local monotonic clock. ``agreed_ms``: the last offset on which several clocks
    agreed.

    Each rule breaks the ties of the rule before it:
      1. The clock that most others agree with wins.
      2. If no two clocks agree, a clock that its own node distrusts loses.
      3. A clock that has not changed since the last agreement wins.
      4. The node with the longest uptime wins, because most wrong clocks are wrong from boot.
      5. The earliest clock wins, so that a fast clock does not pull another one forward.
    """

    def is_near(one: int, other: int) -> bool:
        return abs(one - other) <= spread_max_ms

    clocks = [own, *others]
    candidates = [clock for clock in clocks if clock.offset_ms + now_ms >= EARLIEST_MS] or clocks
    ascending = sorted([clock.offset_ms for clock in candidates])
    support = [
        bisect_right(ascending, clock.offset_ms + spread_max_ms)
        - bisect_left(ascending, clock.offset_ms - spread_max_ms)
        for clock in candidates
    ]
    support_max = max(support)
    candidates = [
        clock for clock, count in zip(candidates, support, strict=True) if count == support_max
    ]
    if support_max == 1:
        candidates = [clock for clock in candidates if not clock.is_distrusted] or candidates
    if agreed_ms is not None:
        candidates = [
            clock for clock in candidates if is_near(clock.offset_ms, agreed_ms)
        ] or candidates
    longest_ms = max(clock.running_ms for clock in candidates)
    tolerance_ms = max(STARTED_TOGETHER_MS, longest_ms // 5)
    candidates = [clock for clock in candidates if longest_ms - clock.running_ms <= tolerance_ms]
    offset_ms = min(clock.offset_ms for clock in candidates)
    if is_near(own.offset_ms, offset_ms):
        offset_ms = own.offset_ms
    return offset_ms, support_max > 1
