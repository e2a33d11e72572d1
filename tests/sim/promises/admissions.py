"""Admission checker: durability, idempotency and overbooking.

- P2: a node that replies *admitted* has the record on its disk.
- P9: a node that knows a request's record neither records the request again nor denies it.
- P7: if every car requests entry and nothing fails, the lot is overbooked by at most one car per
  gate owner. The same holds under partitions, goodbyes and kills if the lot has the rule `share`.
"""

from typing import TYPE_CHECKING, NamedTuple

from parkingd.carpark.api.outcomes import Change, Decision
from parkingd.carpark.calls.lane_codec import (
    LaneCommand,
    unpack_command_untrusted,
    unpack_outcome_untrusted,
)
from parkingd.core.events.kinds import (
    FLAG_IMPORTED,
    FLAG_MERGED,
    FLAG_REDATED,
    Enter,
    Event,
    Exit,
    Removal,
)
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Dot
from parkingd.protocol.api.effects import Send
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.messages import (
    DelegatedAnswer,
    DelegatedRequest,
    EnterAnswer,
    EnterAsk,
    Route,
)
from tests.sim.engine.clock import EPOCH_MS
from tests.sim.engine.network import route_of
from tests.sim.engine.trace import dot_text
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine

ADMITTED = "admitted"

OFF_MS = 60_000
"""An event whose time is further ahead was stamped by a wrong clock."""


class Acknowledged(NamedTuple):
    """A dot named in a reply, with the disk that must keep it."""

    dot: Dot
    machine: int
    disk_generation: int
    time_ms: int


class AdmissionChecker:
    """Checks the admission decisions of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._forwarded: dict[tuple[int, int, int], LaneCommand] = {}
        """(machine, process, nonce) -> the request that it forwarded to another node."""
        self._answered: set[tuple[int, int, bytes]] = set()
        """(machine, process, request) for which another node has replied *admitted*."""
        self._relayed: set[tuple[int, int, bytes]] = set()
        """(machine, process, request) that it has relayed for another node."""
        self._delegated: dict[tuple[int, int, Dot], Acknowledged] = {}
        """(machine, process, dot) of a reading that a member has acknowledged in its place."""
        self.acknowledged_entries: dict[bytes, list[Acknowledged]] = {}
        """By request: its acknowledged records."""
        self._noted: dict[bytes, list[Event]] = {}
        """By request: the events that record it as a further reading of a car."""
        self._inside: set[str] = set()
        self._admitters: set[int] = set()
        """The machines that have admitted a car, and so have owned a gate."""

    def sent(self, machine: Machine, effect: Send) -> None:
        """Check a request that is forwarded or delegated, or the reply to it."""
        message, own = effect.message, (machine.index, machine.process)
        if isinstance(message, EnterAsk | DelegatedRequest):
            command = unpack_command_untrusted(message.command, 0)
            assert command is not None, f"no node can read {message}"
            self._forwarded[(*own, message.nonce)] = command
            if isinstance(message, EnterAsk) and len(message.via) > 1:
                self._relayed.add((*own, command.request))
        if not isinstance(message, EnterAnswer | DelegatedAnswer):
            return
        asker = self._asker(effect.to, message.nonce)
        ask = self._forwarded[(*asker, message.nonce)]
        outcome = unpack_outcome_untrusted(message.outcome, ask)
        assert outcome is not None, f"no node can read {message}"
        if isinstance(outcome, Decision):
            if outcome.reason == "ok":
                if (*own, ask.request) not in self._answered:
                    self._acknowledge(machine, ask.request)
                self._answered.add((*asker, ask.request))
            elif outcome.reason == "already_inside" and (*own, ask.request) not in self._relayed:
                self._check_denied(machine, ask.request, ask.plate)
        elif not isinstance(outcome, Failure):
            for dot in outcome.created if isinstance(outcome, Change) else (outcome.dot,):
                self._cluster.checkers.acknowledge(machine, dot)
                self._delegated[(*asker, dot)] = self._on_own_disk(machine, dot)

    def acknowledgement(self, machine: Machine, dot: Dot) -> Acknowledged:
        """The disk that must keep a reading which this machine has confirmed: its own, or that of
        the member to which it has delegated the request."""
        own = self._on_own_disk(machine, dot)
        return self._delegated.get((machine.index, machine.process, dot), own)

    def _on_own_disk(self, machine: Machine, dot: Dot) -> Acknowledged:
        return Acknowledged(dot, machine.index, machine.disk_generation, self._cluster.time_ms)

    def _asker(self, to: Address | Route, nonce: int) -> tuple[int, int]:
        """(machine, process) that has sent the request which is answered on this link."""
        if isinstance(to, Route):
            return route_of(to)
        machine = self._cluster.at_host(to.host)
        askers = [key[:2] for key in self._forwarded if key[2] == nonce]
        # The request came on a return route, and its machine may have moved since.
        (asker,) = [it for it in askers if len(askers) == 1 or (machine and it[0] == machine.index)]
        return asker

    def replied(self, machine: Machine, decision: Decision) -> None:
        """Check a decision sent to a client. Unless relayed, it must be on this disk."""
        request = decision.request
        if request is None:
            return
        if decision.reason == "already_inside":
            self._check_denied(machine, request, decision.plate)
            return
        is_relayed = (machine.index, machine.process, request) in self._answered
        if decision.decision == ADMITTED and not is_relayed:
            self._acknowledge(machine, request)

    def _check_denied(self, machine: Machine, request: bytes, plate: str) -> None:
        """A retry must not be denied because of the stay that its first attempt recorded. A stay
        that the node has minted or received in this turn may have followed the denial."""
        assert machine.node is not None
        checkers = self._cluster.checkers
        causes = {
            getattr(checkers.history.events[dot].body, "cause", None)
            for stay in machine.node.state.stays.visible(plate)
            if checkers.minted_ms.get(dot := (stay.origin, stay.seq)) != self._cluster.time_ms
            and checkers.knew(machine, dot)
        }
        if causes == {request}:
            what = f"{machine.name} denies a retry for {plate} because of that request's own stay"
            raise Violation("P9", what, plate)

    def _acknowledge(self, machine: Machine, request: bytes) -> None:
        assert machine.node is not None
        checkers = self._cluster.checkers
        context = machine.node.state.context
        history = checkers.history
        notes = [it for it in self._noted.get(request, ()) if it[:2] in history.events]
        held = [
            (record.origin, record.seq)
            for record in (*history.by_cause.get(request, ()), *notes)
            if context.contains(record.origin, record.seq)
            and (record.origin != machine.replica or record.seq <= machine.durable_seq)
        ]
        if not held:
            raise Violation(
                "commit first", f"{machine.name} admits {request.hex()[:8]} with no record on disk"
            )
        acknowledged_entries = self.acknowledged_entries.setdefault(request, [])
        # With its own record on disk, a node need not wait for one that has just arrived.
        for dot in [it for it in held if it[0] == machine.replica] or held:
            one = Acknowledged(dot, machine.index, machine.disk_generation, self._cluster.time_ms)
            acknowledged_entries.append(one)
            checkers.acknowledged.append(one)

    def minted(self, machine: Machine, event: Event) -> None:
        """Check a newly minted entry or exit, or note a removal."""
        body = event.body
        if isinstance(body, Enter):
            self._check_idempotent(machine, event, body)
            self._check_shown(machine, event, body)
            self._inside.add(body.plate)
            self._admitters.add(machine.index)
            if self._cluster.options.rush:
                self._check_capacity(machine, body, len(self._admitters))
        elif isinstance(body, Exit):
            self._inside.discard(body.plate)
        elif isinstance(body, Removal) and body.request is not None and not body.covers:
            self._noted.setdefault(body.request, []).append(event)

    def _check_idempotent(self, machine: Machine, event: Event, enter: Enter) -> None:
        if enter.cause is None or enter.flags & FLAG_MERGED:
            return
        assert machine.node is not None
        checkers, context = self._cluster.checkers, machine.node.state.context
        history = checkers.history
        if enter.flags & FLAG_REDATED:  # Restamps the entry that it covers: not a second effect.
            if not any((s.origin, s.seq) in enter.covers for s in history.by_cause[enter.cause]):
                raise Violation("P9", f"{machine.name} restamps an unknown entry", enter.plate)
            return
        for stay in history.by_cause.get(enter.cause, ()):
            dot = (stay.origin, stay.seq)
            if dot == event[:2] or not checkers.knew(machine, dot):
                continue
            if history.holds(context, *dot):
                raise Violation(
                    "P9",
                    f"{machine.name} records {enter.cause.hex()[:8]} again although it holds"
                    f" {dot_text(dot)}",
                    enter.plate,
                    dot_text(dot),
                )

    def _check_shown(self, machine: Machine, event: Event, enter: Enter) -> None:
        """A new entry must be later than every exit that its node knows, even one in the future."""
        assert machine.node is not None
        is_late = physical_ms(event.time) < physical_ms(machine.node.state.clock.last)
        # The clock may have been set back since the entry was minted, in the same turn.
        is_delayed = event[:2] in machine.node._shared.clock_offsets.delayed
        if is_late or is_delayed or enter.flags & (FLAG_REDATED | FLAG_IMPORTED):
            return  # A backdated entry: the car may have left since.
        checkers, context = self._cluster.checkers, machine.node.state.context
        for left in checkers.history.exits.get(enter.plate, ()):
            dot = (left.origin, left.seq)
            is_in_future = physical_ms(left.time) - EPOCH_MS > self._cluster.time_ms + OFF_MS
            if left.time < event.time or not is_in_future or not checkers.knew(machine, dot):
                continue
            if not checkers.history.is_covered(context, dot):
                text = f"{machine.name} records {enter.plate}, and hides it behind {dot_text(dot)}"
                raise Violation("P3", text, enter.plate)

    def _check_capacity(self, machine: Machine, enter: Enter, margin: int) -> None:
        assert machine.node is not None
        spaces = machine.node.state.metadata.spaces
        if len(self._inside) > spaces + margin:
            raise Violation(
                "P7",
                f"{machine.name} admits {enter.plate}: {len(self._inside)} cars in {spaces}"
                f" spaces, overbooked by more than {margin}",
                enter.plate,
            )
