"""Report checker: what a node says of the others is true, also of those that it does not hear.

Two nodes are *connected* if a chain of links that work in both directions joins them. By P5, which
a storm does not check, no node warns that a gate admits no car while it decides the cars there. And
no node says for `CORRECTED_MS` that:

  - a connected node is dead or has left;
  - a gate is unowned, although a connected node serves it;
  - others hear a node that is down, although the node can ask all its witnesses. A message on a
    one-way link proves a node alive for `HEARD_MS`, so this may last that much longer.
"""

from typing import TYPE_CHECKING, Final

from parkingd.carpark.operator.queries.gate_rows import UNOWNED
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.members import ALIVE, GONE
from tests.sim.promises.owners import HEARD_MS
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine

CHECK_MS: Final = 500
CORRECTED_MS: Final = 5_000
"""A node asks for an unreached node within 3 s, and the answer takes a heartbeat per link."""


class ReportChecker:
    """Compares the members, gates and warnings that each node shows with the real cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._since_ms: dict[tuple[object, ...], int] = {}
        """Since when each false statement of the previous check has been made."""
        self._found: dict[tuple[object, ...], int] = {}
        """The same for the current check."""
        self.indirect = 0
        """How often a node was checked against one that is connected only through others."""
        if not cluster.options.is_storm:
            cluster.at(CHECK_MS, self._check)

    def _check(self) -> None:
        cluster = self._cluster
        self._since_ms, self._found = self._found, {}
        for machine in cluster.machines:
            if machine.is_up and machine.node._shared.has_lot:
                self._check_node(machine)
        cluster.at(cluster.time_ms + CHECK_MS, self._check)

    def _check_node(self, machine: Machine) -> None:
        node, now = machine.node, machine.clock.now(self._cluster.time_ms)
        gate_rows = node._parking.monitoring.status._gates
        rows, states = gate_rows.rows(now), node._cluster.parts.expected_members.states(now)
        unowned = {row.gate for row in rows if row.state == UNOWNED}
        for other in self._connected(machine):
            self.indirect += not self._are_linked(machine, other)
            if states.get(other.name) in GONE:
                self._note(machine, f"lists the connected node {other.name} as gone")
            for gate in unowned.intersection(other.node._cluster.parts.gates.served()):
                self._note(machine, f"shows gate {gate} as unowned, which {other.name} serves")
        is_warning = any(
            it.kind is WarningKind.GATES_UNOWNED for it in gate_rows.warnings(rows, now)
        )
        if is_warning and node._cluster.parts.gates.can_serve(now):
            text = f"{machine.name} decides cars, but warns that gates {unowned} admit none"
            raise Violation("P5", text, machine.name)
        witnesses = {it.name for it in node._shared.members.alive()}
        if witnesses <= {it.name for it in self._neighbours(machine)}:
            running = {it.name for it in self._cluster.machines if it.is_up}
            for name in sorted(node._shared.members.heard_by_others - running):
                self._note(machine, f"says that others hear {name}, which is down", HEARD_MS)

    def _note(self, machine: Machine, statement: str, extra_ms: int = 0) -> None:
        """Record a false statement, which must not last for `CORRECTED_MS` and ``extra_ms``."""
        cluster, key = self._cluster, (machine.index, machine.incarnation, statement)
        since_ms = self._found[key] = self._since_ms.get(key, cluster.time_ms)
        if cluster.time_ms - since_ms >= CORRECTED_MS + extra_ms:
            with cluster.checkers.excuses.under(cluster.network.loss_excuse()):
                raise Violation("P5", f"{machine.name} {statement}", machine.name)

    def _connected(self, machine: Machine) -> list[Machine]:
        """The other machines to which a chain of links leads."""
        found = [machine]
        for each in found:
            found += [it for it in self._neighbours(each) if it not in found]
        return found[1:]

    def _neighbours(self, machine: Machine) -> list[Machine]:
        others = (it for it in self._cluster.machines if it is not machine and it.is_up)
        return [it for it in others if self._are_linked(machine, it)]

    def _are_linked(self, one: Machine, other: Machine) -> bool:
        """Whether two nodes of one lot have met, and can reach each other."""
        if self._cluster.network.linked_since_ms(frozenset((one.index, other.index))) is None:
            return False
        return one.node.lot == other.node.lot and _has_met(one, other) and _has_met(other, one)


def _has_met(machine: Machine, other: Machine) -> bool:
    member = machine.node._shared.members.get(other.name)
    return member is not None and (member.incarnation, member.state) == (other.incarnation, ALIVE)
