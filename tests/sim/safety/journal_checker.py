"""Journal checker: each line is published once, in order, and only after its commit. The lines must
also add up to the number of cars inside.
"""

from collections.abc import Callable

from parkingd.node.node import Node
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.context.journal import GROWTH, count_change
from parkingd.protocol.values.lines import Occurrence
from tests.sim.engine.machine import Machine
from tests.sim.safety.history import Violation


class JournalChecker:
    """Tracks the last published line of each journal, by machine, disk generation and replica."""

    def __init__(self) -> None:
        self._published: dict[tuple[int, int, int], int] = {}
        self.count = 0
        self._inside: dict[int, tuple[Node, int]] = {}
        """By machine: its node, and the number of cars inside according to its journal."""

    def persist(
        self,
        machine: Machine,
        batches: tuple[Persist, ...],
        is_joining: Callable[[Node], bool],
    ) -> None:
        """Check that the lines being written add up to the node's count of cars. A node that is
        joining a snapshot is exempt: one line accounts for those cars at the end.
        """
        node = machine.node
        if node is None:
            return
        inside = node._shared.replica.state.inside
        known = self._inside.get(machine.index)
        if known is None or known[0] is not node:
            self._inside[machine.index] = node, inside
            return
        lines = [line for batch in batches for line in batch.journal if line.type in GROWTH]
        if not lines:
            return
        total = known[1] + sum(map(count_change, lines))
        self._inside[machine.index] = node, total
        if total != inside and not is_joining(node):
            raise Violation(
                "count", f"{machine.name} has {inside} cars, but its journal has {total}"
            )

    def published(self, machine: Machine, lines: tuple[Occurrence, ...]) -> None:
        """Check the lines that the node publishes to its watchers."""
        key = (machine.index, machine.disk_generation, machine.replica)
        last = self._published.get(key, 0)
        for line in lines:
            if line.seq <= last:
                raise Violation("journal", f"{machine.name} sends line {line.seq} after {last}")
            last = line.seq
        if last > machine.disk.journal_seq:
            held = machine.disk.journal_seq
            raise Violation("journal", f"{machine.name} sends line {last}, its disk has {held}")
        self._published[key] = last
        self.count += len(lines)
