"""What must hold, looked at after every verb of every node, and once more when all has healed.

Incremental: the context of a node is compared with what it was (a handful of numbers); only new
dots, and only the plates they touch, are looked at again. Checked at every step:

  dot uniqueness   one dot has one payload, ever
  context          holds only dots that somebody minted (or a seal voided), and never shrinks
  view             equals the reference function of the own context, for each touched plate, and a
                   plate shown more than once is listed as a conflict (P3, P4, P9)
  commit first     no message and no reply names an own event that is not on the own disk
  seal             a seal leaves out nothing that a replica which must be asked holds
  count            the lines of a journal add up to the number of cars inside
  survival         a disk that comes back still holds what it acknowledged (P2)

and from time to time: equal contexts without holes have equal roots. What is said of gates, of
members and of cars that ask is judged in `owners`, `deaths` and `admissions`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from parkingd.core.events.kinds import Claim, Correction, Enter, Event, Exit, Setting
from parkingd.core.events.records import ORIGIN, SEQ
from parkingd.core.time.causal import CausalContext, Span
from parkingd.core.time.ids import Dot, ReplicaId
from parkingd.protocol.api import outcomes
from parkingd.protocol.effects import (
    Effects,
    Publish,
    Reply,
    Send,
    StoredState,
)
from parkingd.protocol.wire import codec, messages
from tests.rows import LOG_DOT, ROW_DOT
from tests.sim.admissions import Acknowledged, Admissions
from tests.sim.deaths import Deaths
from tests.sim.history import History, Violation
from tests.sim.journal_checker import Tellings
from tests.sim.merges import Meetings
from tests.sim.owners import Owners
from tests.sim.silent_disks import SilentDisks
from tests.sim.trace import dot_text, event_text, short

if TYPE_CHECKING:
    from parkingd.protocol.node import Node
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine


LEARNED: Final = (Claim, Setting)
"""Kinds of events that decide about gates."""


@dataclass(slots=True)
class View:
    """What a node's context was when it was last looked at."""

    vector: dict[ReplicaId, int]
    intervals: dict[ReplicaId, list[Span]]


class Checkers:
    """All of them, for one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self.history = History(codec.unpack_event_untrusted)
        self.acknowledged: list[Acknowledged] = []
        self._free_above: dict[tuple[int, ReplicaId], int] = {}
        """(machine, replica) of a disk that was set back -> the last seq that any node has."""
        self._committed: dict[ReplicaId, int] = {}
        self.set_back: set[int] = set()
        """Machines that have an earlier disk, and have not started since."""
        self._views: dict[int, View] = {}
        self.looked = 0
        self.owners = Owners(cluster)
        self.deaths = Deaths(cluster)
        self.admissions = Admissions(cluster)
        self.tellings = Tellings()
        self.silent_disks = SilentDisks(cluster)
        self.meetings = Meetings(cluster)

    @property
    def vouched(self) -> dict[bytes, list[Acknowledged]]:
        """By request: the records of entries that disks vouch for."""
        return self.admissions.vouched

    # --- around a verb ---------------------------------------------------------------------------

    def before_effects(self, machine: Machine, effects: Effects) -> None:
        """What the verb minted becomes known; what it lets out is checked."""
        persist, outgoing, replies, notices, occurrences, _, _ = effects
        for batch in persist:
            if batch.wipe:
                self._forget(machine)
            for run in batch.runs:
                if self._free_above and run.origin == machine.replica:
                    self._give_again(machine)
                self._see_run(machine, run, to_disk=True)
        for each in outgoing:
            if isinstance(each, Publish):
                self._check_message(machine, each.message)
            elif isinstance(each, Send):
                self._check_message(machine, each.message)
                self.admissions.sent(machine, each)
        for reply in replies:
            self._check_reply(machine, reply)
        if occurrences:
            self.tellings.told(machine, occurrences)
        if persist:
            self.tellings.persist(machine, persist, is_joining)
        if notices:
            self.deaths.noticed(machine, notices)

    def after_verb(self, machine: Machine, node: Node) -> None:
        """The view must follow from the context."""
        self.deaths.after_turn(machine)
        context = node._shared.replica.state.context
        view = self._views.get(machine.index)
        if view is None:
            view = self._views[machine.index] = View({}, {})
        elif context.vector == view.vector and context.intervals == view.intervals:
            self.owners.after_verb(machine, node)
            return
        if is_joining(node):
            return
        plates = self._new_dots(machine, context, view)
        view.vector = dict(context.vector)
        view.intervals = {origin: list(spans) for origin, spans in context.intervals.items()}
        for plate in plates:
            self.check_plate(machine, node, plate)
        self.owners.after_verb(machine, node)

    def after_heartbeat(self, machine: Machine, node: Node) -> None:
        """A heartbeat without news changes no context, but it may name a claim."""
        self.deaths.after_turn(machine)
        self.owners.after_verb(machine, node)

    def knew(self, machine: Machine, dot: Dot) -> bool:
        """Whether it has made this event, or held it already when its last turn ended."""
        origin, seq = dot
        view = self._views.get(machine.index)
        if view is None or origin == machine.replica:
            return origin == machine.replica
        spans = view.intervals.get(origin, ())
        return seq <= view.vector.get(origin, 0) or any(a <= seq <= b for a, b in spans)

    def _new_dots(self, machine: Machine, context: CausalContext, view: View) -> dict[str, None]:
        plates: dict[str, None] = {}
        for origin, upto in context.vector.items():
            before = view.vector.get(origin, 0)
            if upto < before:
                raise Violation(
                    "context", f"{machine.name} forgot {short(origin)} above {upto}, had {before}"
                )
            if upto > before:
                for seq in range(before + 1, upto + 1):
                    self._new_dot(machine, context, origin, seq, plates)
        if context.intervals != view.intervals:
            for origin, spans in context.intervals.items():
                known = {
                    n
                    for first, last in view.intervals.get(origin, ())
                    for n in range(first, last + 1)
                }
                for first, last in spans:
                    for seq in range(first, last + 1):
                        if seq not in known:
                            self._new_dot(machine, context, origin, seq, plates)
        return plates

    def _new_dot(
        self,
        machine: Machine,
        context: CausalContext,
        origin: ReplicaId,
        seq: int,
        plates: dict[str, None],
    ) -> None:
        event = self.history.events.get((origin, seq))
        if event is None:
            if self.history.is_void(context, origin, seq):
                return
            raise Violation(
                "context",
                f"{machine.name} holds {dot_text((origin, seq))}, which nobody minted",
                dot_text((origin, seq)),
            )
        if isinstance(event.body, LEARNED) and self.history.holds(context, origin, seq):
            self.owners.learned(machine, event)
        plates.update(self.history.plates_of(event))

    def check_plate(self, machine: Machine, node: Node, plate: str) -> None:
        """One plate of one node against the reference function."""
        self.looked += 1
        stays = node.state.stays
        shown = {(stay[ORIGIN], stay[SEQ]) for stay in stays.visible(plate)}
        expected = self.history.visible(node.state.context, plate)
        if shown != expected:
            raise Violation(
                "view",
                f"{machine.name} shows {_dots_text(shown)} for {plate},"
                f" its context says {_dots_text(expected)}",
                plate,
            )
        if (stays.slot_key(plate) in map(stays.slot_key, stays.conflicts)) != (len(shown) > 1):
            raise Violation(
                "conflict",
                f"{machine.name} shows {plate} {len(shown)} times, and lists it wrongly",
                plate,
            )

    # --- what leaves a node ----------------------------------------------------------------------

    def _see_run(self, machine: Machine, run: messages.Run, *, to_disk: bool) -> None:
        own = run.origin == machine.replica
        for offset, packed in enumerate(run.events):
            seq = run.first + offset
            if own and to_disk:
                event = self.history.see(machine.name, run.origin, seq, packed)
                if event is not None:
                    self._check_minted(machine, event)
                continue
            if not self.history.is_known(run.origin, seq, packed):
                is_minted = (run.origin, seq) in self.history.packed
                what = "with another payload" if is_minted else "which nobody minted"
                text = dot_text((run.origin, seq))
                raise Violation("dot uniqueness", f"{machine.name} has {text}, {what}", text)
        if own and not to_disk:
            self._must_be_durable(machine, run.last, "a delta")

    def _check_minted(self, machine: Machine, event: Event) -> None:
        if self._cluster.trace is not None:
            self._cluster.say(machine, "mint", event_text(event))
        match event.body:
            case Claim() as claim:
                self.owners.minted(machine, event, claim)
            case Enter() | Exit():
                self._cluster.boot_clocks.recorded(machine, event)
                self.admissions.minted(machine, event)
            case Correction():
                self._cluster.boot_clocks.recorded(machine, event)
            case _:
                pass

    def _must_be_durable(self, machine: Machine, seq: int, what: str) -> None:
        if seq > machine.durable_seq:
            raise Violation(
                "commit first",
                f"{machine.name} names its own {seq} in {what}, its disk is at"
                f" {machine.durable_seq}",
                dot_text((machine.replica, seq)),
            )

    def _check_context(self, machine: Machine, context: messages.ContextWire, what: str) -> None:
        for origin, upto, intervals in context:
            if origin == machine.replica:
                last = intervals[-1][1] if intervals else upto
                self._must_be_durable(machine, last, what)
                return

    def _check_message(self, machine: Machine, message: messages.Message) -> None:
        if isinstance(message, messages.Heartbeat):
            self._must_be_durable(machine, message.head, "a heartbeat")
            self.deaths.beat(machine, message)
            return
        what = f"a {type(message).__name__}"
        for run in getattr(message, "runs", ()):
            self._see_run(machine, run, to_disk=False)
        for context in (getattr(message, "context", None), getattr(message, "durable", None)):
            if context is not None:
                self._check_context(machine, context, what)
        match message:
            case messages.SnapshotRequest():
                self._must_be_durable(machine, message.join_seq, what)
            case messages.Goodbye():
                self._must_be_durable(machine, message.final_seq, what)
            case messages.FreezeReport():
                self._check_context(machine, (message.held,), what)
            case _:
                pass

    def _check_reply(self, machine: Machine, reply: Reply) -> None:
        outcome = reply.outcome
        dots: tuple[Dot, ...] = ()
        match outcome:
            case outcomes.Entry() | outcomes.Exit():
                dots = (outcome.dot,)
                self._acknowledge(machine, outcome.dot)
            case outcomes.Change():
                dots = outcome.created
                for dot in dots:
                    self._acknowledge(machine, dot)
            case outcomes.Decision():
                self.admissions.replied(machine, outcome)
            case outcomes.Vehicle() | outcomes.VehicleList():
                dots = tuple(row[ROW_DOT] for row in outcome.rows)
                if machine.storage_failing:
                    dots = ()  # Reads go on, with a warning.
            case outcomes.LogPage():
                dots = tuple(row[LOG_DOT] for row in outcome.rows)
            case _:
                return
        for origin, seq in dots:
            if origin == machine.replica:
                self._must_be_durable(machine, seq, f"a {type(outcome).__name__}")
            if (origin, seq) not in self.history.events:
                raise Violation(
                    "context", f"{machine.name} answers with {dot_text((origin, seq))}, unknown"
                )

    def _acknowledge(self, machine: Machine, dot: Dot) -> None:
        """A repeated request gets the dot of its first answer, also at a node that holds only the
        event which recorded that exit anew. The disk then vouches for this later event."""
        assert machine.node is not None
        dot = self.history.held_as(machine.node.state.context, dot)
        self.acknowledged.append(
            Acknowledged(dot, machine.index, machine.disk_age, self._cluster.time_ms)
        )

    # --- around a process ------------------------------------------------------------------------

    def loaded(self, machine: Machine, stored: StoredState) -> None:
        """A disk hands out what it kept: a torn commit may have been whole."""
        for run in stored.runs:
            for offset, packed in enumerate(run.events):
                dot = (run.origin, run.first + offset)
                if dot not in self.history.packed and run.origin == stored.replica:
                    self.history.see(machine.name, *dot, packed)
                elif not self.history.is_known(*dot, packed):
                    raise Violation(
                        "dot uniqueness",
                        f"the disk of {machine.name} has a strange {dot_text(dot)}",
                        dot_text(dot),
                    )

    def started(self, machine: Machine) -> None:
        """A new process knows everything that this disk acknowledged, and shows it rightly."""
        node = machine.node
        assert node is not None
        self._forget(machine)
        if machine.index in self.set_back:
            self.set_back.remove(machine.index)
            self._was_set_back(machine, node)
        self.meetings.started(node)
        self.after_verb(machine, node)
        for one in self.acknowledged:
            if one.machine == machine.index and one.disk_age == machine.disk_age:
                self._must_hold(machine, node, one)

    def died(self, machine: Machine) -> None:
        """What was minted and never committed has not happened."""
        self._views.pop(machine.index, None)
        self.owners.closed(machine)
        self.deaths.closed(machine)
        self.meetings.died(machine)
        committed = self._note_committed(machine)
        if any(other.replica == machine.replica for other in self._cluster.running()):
            return  # A clone: what the other one mints under this id exists.
        self.history.take_back(machine.replica, committed)

    def _was_set_back(self, machine: Machine, node: Node) -> None:
        """The numbers that only the later disk had may be given again."""
        others = [each for each in self._cluster.machines if each is not machine]
        heads = [each.head_of(machine.replica) for each in others]
        self._free_above[machine.index, machine.replica] = max(node.own_seq, *heads)

    def _give_again(self, machine: Machine) -> None:
        """A node whose disk was set back mints under its old id: the events that had these numbers
        have never happened, as far as anybody can find out."""
        above = self._free_above.pop((machine.index, machine.replica), None)
        if above is not None:
            self._committed[machine.replica] = above
            self.history.take_back(machine.replica, above)

    def _forget(self, machine: Machine) -> None:
        """All that the node holds is looked at again."""
        self._views.pop(machine.index, None)
        self.owners.forgotten(machine)

    def renewed(self, machine: Machine) -> None:
        """A running node gives its replica id up: all that it recorded under it is on its disk."""
        self._note_committed(machine)

    def _note_committed(self, machine: Machine) -> int:
        """A disk may have been set back: what it once committed has happened all the same."""
        committed = max(machine.durable_seq, self._committed.get(machine.replica, 0))
        self._committed[machine.replica] = committed
        return committed

    def _must_hold(self, machine: Machine, node: Node, one: Acknowledged) -> None:
        if node.state.context.contains(*one.dot):
            return
        raise Violation(
            "P2",
            f"{machine.name} lacks {dot_text(one.dot)}, acknowledged by"
            f" n{one.machine} at {one.time_ms / 1000:.3f}",
            dot_text(one.dot),
        )

    def message_text(self, message: messages.Message) -> str:
        """The events and contexts in a message, for the trace."""
        runs = getattr(message, "runs", ())
        parts = [f"{short(run.origin)}.{run.first}-{run.last}" for run in runs]
        context = getattr(message, "context", None)
        if context is not None:
            held = " ".join(f"{short(o)}:{upto}{spans or ''}" for o, upto, spans in context)
            parts.append(f"[{held}]")
        return " ".join(parts) or repr(message)[:160]


def is_joining(node: Node) -> bool:
    """A snapshot is being joined, slice by slice: the view means nothing until it is done."""
    return node._snapshots.is_joining


def _dots_text(dots: set[Dot]) -> str:
    return "{" + ", ".join(dot_text(dot) for dot in sorted(dots)) + "}"
