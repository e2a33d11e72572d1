"""Bounds the denials that a node shares with other nodes: one token bucket for each gate.

A denial over the budget stays in the journal of this node. Other nodes learn only the number of
such denials, from at most one summary a minute. So a flood at one gate adds at most 7,200 lines a
day to their disks, and the counts are still exact.

A flood that lasts, as from a camera that repeats a plate, also stops causing a commit for each
denial on this node: their journal lines are written together with the next shared denial.
"""

from dataclasses import dataclass
from typing import Final

BURST: Final = 60
"""The size of the bucket: this many denials in a row are shared. If halved, the queue at a full car
park loses plates. If doubled, a flood writes 60 more lines on every node."""
REFILL_MS: Final = 15_000
"""The bucket gains one denial in this time, which is what a real car needs to turn round."""
SUMMARY_MS: Final = 60_000
"""The shortest interval between two summaries of a gate, and the longest delay of one."""
QUIET_MS: Final = 1_000
"""A flood has ended after this time without a denial, and its summary is written if one is due."""
LASTING_MS: Final = 300_000
"""A flood is lasting after this time. Until then every denial is saved and published at once."""
UNSAVED_MS_MAX: Final = 2 * REFILL_MS
"""The longest time that a denial of a lasting flood waits for a commit."""
UNSAVED_LINES_MAX: Final = 1_000
"""The most denials that wait for a commit: 0.5 MB."""


@dataclass(slots=True)
class _Bucket:
    """The token bucket of one gate. All times are monotonic milliseconds."""

    full_ms: int
    """When the whole burst is available again."""
    summary_ms: int
    """The earliest time of the next summary."""
    unshared: int = 0
    first_ms: int = 0
    last_ms: int = 0
    """The times of the first and the last denial that await a summary."""
    flood_ms: int | None = None
    """When the flood began. It has ended once the whole burst is available again."""


class DenialBudget:
    """The denial budgets of one node, by gate. All gates that the lot does not have share one
    budget, under the key None."""

    def __init__(self) -> None:
        self._buckets: dict[int | None, _Bucket] = {}

    def spend(self, gate: int | None, now_ms: int) -> bool:
        """Whether this denial is shared with the other nodes. If not, it is counted for the next
        summary."""
        bucket = self._buckets.setdefault(gate, _Bucket(now_ms, now_ms))
        if bucket.full_ms <= now_ms:
            bucket.flood_ms = None
        full_ms = max(bucket.full_ms, now_ms) + REFILL_MS
        if full_ms - now_ms <= BURST * REFILL_MS:
            bucket.full_ms = full_ms
            return True
        if not bucket.unshared:
            bucket.first_ms = now_ms
        if bucket.flood_ms is None:
            bucket.flood_ms = now_ms
        bucket.unshared += 1
        bucket.last_ms = now_ms
        return False

    def is_flood_lasting(self, gate: int | None, now_ms: int) -> bool:
        """Whether the flood at this gate, which has just had a denial, is lasting."""
        flood_ms = self._buckets[gate].flood_ms
        return flood_ms is not None and now_ms - flood_ms >= LASTING_MS

    def take_summaries(self, now_ms: int, *, is_final: bool) -> list[tuple[int | None, int]]:
        """Take the summaries that are due, as (gate, number of denials). With ``is_final`` the node
        is stopping, so all are due."""
        summaries = []
        for gate, bucket in self._buckets.items():
            due_ms = min(bucket.last_ms + QUIET_MS, bucket.first_ms + SUMMARY_MS)
            if bucket.unshared and (is_final or now_ms >= max(due_ms, bucket.summary_ms)):
                summaries.append((gate, bucket.unshared))
                bucket.unshared = 0
                bucket.summary_ms = now_ms + SUMMARY_MS
        return summaries
