"""Which waiting drivers a recipient has been told of, in a form that fits into a delivery report.

Each gate has its own mark, because the reports of different gates come from different nodes, and so
in any order. The value is a join-semilattice: nodes merge it with the maximum for each gate.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

MARKS_MAX: Final = 10
"""The number of marks in one report."""

_OTHER_GATES: Final = 0


class SentDrivers(NamedTuple):
    """For each gate, the cluster time of the last report that was delivered, or was refused
    permanently. The gates with the oldest marks share one."""

    marks: tuple[tuple[int, int], ...] = ()

    def covers(self, gate: int, reported_ms: int) -> bool:
        """Whether this report needs no message any more."""
        return any(reported_ms <= ms for it, ms in self.marks if it in (gate, _OTHER_GATES))

    @classmethod
    def merged(cls, marks: Iterable[tuple[int, int]], now_ms: int) -> SentDrivers:
        """The latest of these marks for each gate. A mark in the future came from a wrong clock,
        and would hide every driver."""
        latest: dict[int, int] = {}
        for gate, ms in marks:
            if ms <= now_ms:
                latest[gate] = max(ms, latest.get(gate, 0))
        shared_ms = latest.pop(_OTHER_GATES, 0)
        newest_first = sorted(latest.items(), key=lambda it: (-it[1], it[0]))
        shared_ms = max([shared_ms, *(ms for _, ms in newest_first[MARKS_MAX - 1 :])])
        kept = [*newest_first[: MARKS_MAX - 1], (_OTHER_GATES, shared_ms)]
        return cls(tuple(it for it in kept if it[1]))
