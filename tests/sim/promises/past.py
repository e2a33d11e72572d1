"""Checker for the shared past (P16), in the seeds whose disks keep their lines.

Whenever a disk has taken lines from a member, it has one line for each event, no copy that has
expired, and no plate that was erased. After the cluster has healed, all nodes show the same lines
and counts, and `past_oracle` compares them with what the cars did. The journal that `watch` reads
holds only lines that the node wrote itself. A node whose disk is then replaced gets all of it back.
"""

from collections import Counter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from parkingd.core.events.erased import erased_key
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import HybridTime
from parkingd.formats.documents.quarters import GateCount, LotCount, Quarters
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.event_types import QUARTER_MS
from parkingd.protocol.api.facts import PastDone
from parkingd.protocol.values.lines import LineFilter, Occurrence
from parkingd.protocol.values.past import ListChanges, ReadPast, Taken
from parkingd.storage.history.journal_table import LineQuery, read_lines
from tests.sim.engine.clock import EPOCH_MS
from tests.sim.promises.excuses import Excuse
from tests.sim.promises.past_oracle import PastOracle, StoredLine, stored_lines
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine
    from tests.sim.workloads.workload import Workload

SETTLE_MS_MAX: Final = 120_000
"""How long the nodes of a healed cluster may take to show the same past."""

POLL_MS: Final = 3_000
SINGLE_LINES: Final = 20
"""Pushed denials arrive one by one, so the disk is read only after every twentieth."""
ALL_LINES: Final = 1_000_000


class Shown(NamedTuple):
    """The past that one node shows."""

    gates: list[GateCount]
    lot: list[LotCount]
    lines: list[Any]


class PastChecker:
    """Checks the disks of one cluster that keep lines."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._oracle = PastOracle(cluster)
        self._expired_ms: dict[int, int] = {}
        """By machine: the time before which its process has last deleted lines."""
        self._due_ms: dict[int, int] = {}
        """The same without the lines that only a wrong clock has expired."""
        self._written: set[tuple[object, ...]] = set()
        """The seq, type, member and dot of every line that a node has written into its journal."""
        self._changed: set[int] = set()
        """The machines that have erased plates or taken lines since their disk was checked."""
        self.copies = 0

    def persist(self, machine: Machine, batches: tuple[Persist, ...]) -> None:
        """Note the batches that a node is about to store."""
        for batch in batches if self._cluster.options.keeps_lines else ():
            self._written.update(map(_as_written, batch.journal))
            self._oracle.written(machine, batch.journal)
            if batch.journal_erased and machine.disk.keeps_lines:
                self._changed.add(machine.index)
            if batch.journal_before is not None and machine.disk.keeps_lines:
                self._expired_ms[machine.index] = batch.journal_before
                self._due_ms[machine.index] = min(batch.journal_before, self._oldest_ms())

    def published(self, machine: Machine, lines: tuple[Occurrence, ...]) -> None:
        """Note lines that are on this machine's disk."""
        if machine.disk.keeps_lines:
            self._oracle.published(machine, lines)

    def died(self, machine: Machine) -> None:
        """The process has ended, perhaps before its disk had deleted the expired lines."""
        self._expired_ms.pop(machine.index, None)
        self._due_ms.pop(machine.index, None)

    def answered(self, machine: Machine, fact: PastDone) -> None:
        """Check a disk that has changed, if it has all that its node knows."""
        if isinstance(fact.answer, Taken) and fact.answer.lines:
            self.copies += fact.answer.lines
            if fact.answer.lines > 1 or self.copies % SINGLE_LINES == 0:
                self._changed.add(machine.index)
        if machine.index in self._changed and not machine.disk.queued and not machine.has_effects:
            self._changed.remove(machine.index)
            self._check_disk(machine)

    def _check_disk(self, machine: Machine) -> None:
        assert machine.node is not None
        lines, erased = stored_lines(machine), machine.node.state.stays.erased
        for identity, count in Counter(line.identity for line in lines).most_common(1):
            if count > 1:
                raise Violation("P16", f"{machine.name} has {count} lines for {identity}")
        expired_ms = self._due_ms.get(machine.index, 0)
        excuse = Excuse.WRONG_CLOCK if self._cluster.boot_clocks.is_repair_pending else None
        if excuse:  # A copy that a slow clock has let in stays hidden until the next deletion.
            self._due_ms.pop(machine.index, None)
        for line in lines:
            if line.is_copy and not line.is_moved and line.at_ms < expired_ms:
                with self._cluster.checkers.excuses.under(excuse):
                    raise Violation("P16", f"{machine.name} has an expired copy: {line}")
            for plate in line.plates if erased else ():
                if self._is_erased(line, erased.get(erased_key(plate), 0)):
                    raise Violation("P16", f"{machine.name} has an erased plate: {line}", plate)

    def _is_erased(self, line: StoredLine, until: HybridTime) -> bool:
        """An event may follow an erasure within its millisecond."""
        if line.at_ms != physical_ms(until):
            return line.at_ms < physical_ms(until)
        event = self._cluster.checkers.history.events.get(line.identity)
        return event is not None and event.time <= until

    # --- after healing ---------------------------------------------------------------------------

    def check_final(self, workload: Workload) -> None:
        """Run the healed cluster until it has one past, check that past, and replace a disk."""
        keepers = [it for it in self._cluster.machines if it.disk.keeps_lines]
        if not keepers:
            return
        shown = self._settle(keepers)
        for machine in keepers:
            self._check_disk(machine)
            self._check_own_journal(machine)
        options = self._cluster.options
        if options.is_storm:
            return
        quarters = Quarters(shown.gates, shown.lot)
        self._oracle.check(workload, keepers[0], self._kept_ms(), shown.lines, quarters)
        if options.seed % 3 == 0:
            self._replace_disk(keepers[options.seed // 6 % len(keepers)], keepers)

    def _replace_disk(self, machine: Machine, keepers: list[Machine]) -> None:
        cluster = self._cluster
        before = self._shown(machine)
        cluster.kill(machine, keep=False, torn=False)
        cluster.start(machine)
        after = self._settle(keepers)
        if after.gates != before.gates:
            raise Violation("P16", f"a new disk changes the counts: {_odd(before, after)}")
        self._check_disk(machine)
        self._check_own_journal(machine)

    def _settle(self, keepers: list[Machine]) -> Shown:
        cluster = self._cluster
        end_ms = cluster.time_ms + SETTLE_MS_MAX
        while (reason := self._pending(keepers)) is not None:
            if cluster.time_ms >= end_ms:
                raise Violation("P16", f"after {SETTLE_MS_MAX // 1000} s: {reason}")
            cluster.run(cluster.time_ms + POLL_MS)
        first, *others = keepers
        shown = self._shown(first)
        for machine in others:
            if (other := self._shown(machine)) != shown:
                odd = _odd(shown, other)
                raise Violation("P16", f"{first.name} and {machine.name} differ in {odd}")
        return shown

    def _pending(self, keepers: list[Machine]) -> str | None:
        """Why the exchange has not ended; None if it has."""
        if any(it.disk.queued or it.has_effects for it in keepers):
            self._cluster.run(self._cluster.time_ms + 50)
            return "a disk is busy"
        first, *others = map(self._summary, keepers)
        for machine, other in zip(keepers[1:], others, strict=True):
            if other != first:
                return f"{keepers[0].name} and {machine.name} differ in {_odd(first, other)}"
        return self._oracle.pending(keepers, self._kept_ms())

    def _kept_ms(self) -> int:
        """The start of the first quarter of which no line has expired at any node. A node neither
        shows nor copies a line that has expired by its cluster time, although it deletes the line
        only when that time is confirmed."""
        cluster = self._cluster
        hidden_ms = [
            it.node._shared.clock.cluster_time_ms(it.clock.now(cluster.time_ms))
            - it.settings.journal_ms
            for it in cluster.machines
            if it.node is not None and it.disk.keeps_lines
        ]
        oldest_ms = max([self._oldest_ms(), *self._expired_ms.values(), *hidden_ms])
        return (oldest_ms // QUARTER_MS + 1) * QUARTER_MS

    def _oldest_ms(self) -> int:
        """The time before which lines have expired by a correct clock."""
        return EPOCH_MS + self._cluster.time_ms - self._cluster.machines[0].settings.journal_ms

    def _summary(self, machine: Machine) -> Shown:
        """As `_shown`, but with the digests of the quarters, which are much quicker to read."""
        history, gates, lot = machine.disk.history, [], []
        next_ms: int | None = 0
        while next_ms is not None:
            counts = history.run_counts(next_ms)
            gates += [GateCount(*row) for row in counts.gates if any(row[2:])]
            lot += [LotCount(*row) for row in counts.lot if any(row[1:])]
            next_ms = counts.next_ms
        digests, first = history.run(ListChanges(0)).quarters, self._kept_ms() // QUARTER_MS
        busy = {count.quarter for count in gates if count.quarter >= first}
        return Shown(gates, lot, sorted(it for it in digests if it[0] in busy))

    def _shown(self, machine: Machine) -> Shown:
        kept = machine.disk.history.run(ReadPast(LineFilter(since_ms=self._kept_ms()), ALL_LINES))
        # The line of a setting has the previous value at the node that wrote it.
        lines = [it._replace(detail=()) if it.type == "setting" else it for it in kept.lines]
        return self._summary(machine)._replace(lines=lines)

    def _check_own_journal(self, machine: Machine) -> None:
        disk = machine.disk
        query = LineQuery(0, ALL_LINES, ALL_LINES, LineFilter())
        found = read_lines(disk.history.connection, query)
        if found.oldest is not None and found.oldest < 1:
            raise Violation("P16", f"the journal of {machine.name} begins at {found.oldest}")
        for line in found.lines:
            if line.seq > disk.journal_seq or _as_written(line) not in self._written:
                raise Violation("P16", f"{machine.name} shows a line that it never wrote: {line}")


def _as_written(line: Occurrence) -> tuple[object, ...]:
    return line.seq, line.type, line.member, line.replica, line.event


def _odd(one: Shown, other: Shown) -> str:
    """The first rows that only one of the two has."""
    for name, a, b in zip(Shown._fields, one, other, strict=True):
        if a != b:
            left, right = set(a), set(b)
            odd = [it for it in a if it not in right][:2], [it for it in b if it not in left][:2]
            return f"{name}: {odd[0]} against {odd[1]}"
    return "nothing"
