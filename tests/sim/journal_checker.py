"""What the journal tells: every line once, in order, and nothing that a crash could take back; and
all lines together tell how many cars are inside."""

from __future__ import annotations

from collections.abc import Callable

from parkingd.protocol.effects import Occurrence, Persist
from parkingd.protocol.journal import GROWTH, count_change
from parkingd.protocol.node import Node
from tests.sim.history import Violation
from tests.sim.machine import Machine


class Tellings:
    """The greatest number told of each journal: one per machine, age of its disk, and replica."""

    def __init__(self) -> None:
        self._told: dict[tuple[int, int, int], int] = {}
        self.count = 0
        self._inside: dict[int, tuple[Node, int]] = {}
        """By machine: its node, and how many cars are inside by the lines of its journal."""

    def persist(
        self,
        machine: Machine,
        batches: tuple[Persist, ...],
        is_joining: Callable[[Node], bool],
    ) -> None:
        """The node writes these lines, and they tell how many cars it knows now. While it takes
        over the record of another node they do not: one line tells of its cars at the end."""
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
        told = known[1] + sum(map(count_change, lines))
        self._inside[machine.index] = node, told
        if told != inside and not is_joining(node):
            raise Violation("count", f"{machine.name} has {inside} cars, and its lines tell {told}")

    def told(self, machine: Machine, lines: tuple[Occurrence, ...]) -> None:
        """These go to whoever watches this machine."""
        key = (machine.index, machine.disk_age, machine.replica)
        last = self._told.get(key, 0)
        for line in lines:
            if line.seq <= last:
                raise Violation("journal", f"{machine.name} tells line {line.seq} after {last}")
            last = line.seq
        if last > machine.disk.journal_seq:
            held = machine.disk.journal_seq
            raise Violation("journal", f"{machine.name} tells line {last}, its disk has {held}")
        self._told[key] = last
        self.count += len(lines)
