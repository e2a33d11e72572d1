"""Decides which settings win when lots with no event in common merge.

The *weight* of a lot is the size of its history. A *proposal* is one lot's value for a setting,
with that weight.

Before the first event of another lot arrives, a node saves its own lot's settings and weight. When
settings arrive from other nodes, and after each exchange, it checks every value that has changed:

- If its own proposal wins by `core/state/merge_rules`, the node writes its value again, later than
  the write that replaced the value.
- Otherwise it adopts the other lot's proposal. It records the dropped value if that deserves a
  warning.

Each of these writes carries the weight of the lot that proposed the value. So any number of lots
may merge at once, and each node decides from what it has received. The nodes that had the heaviest
proposal write it again, and no node gives it up.
"""

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from parkingd.core.events.kinds import Event, Join, Setting
from parkingd.core.lot.metadata import founder_of
from parkingd.core.lot.registers import AUTO
from parkingd.core.state.lot_state import LotState
from parkingd.core.state.merge_notes import (
    FOUNDING_VALUES,
    Dropped,
    Keys,
    MergeNote,
    RegisterState,
    defended_keys,
    fits_note,
    read,
    register_state,
    size_of,
    weight_of,
    write,
)
from parkingd.core.state.merge_rules import Proposal, Source, Weight, holds, needs_warning
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import DOT_ORIGIN, Dot, Now, ReplicaId
from parkingd.protocol.context.node_context import NodeContext, from_wire
from parkingd.protocol.values.limits import TEXT_LENGTH_MAX
from parkingd.protocol.wire.messages import Hello, Sender

TOGETHER_MS: Final = 600_000
"""Lots that merge within this time, as when a switch comes back, are compared as they were before
the first merge. If halved, when three lanes start in turn, the last, which had to check its disk,
is compared with the merged lot of the other two. If doubled, two spare machines that arrive in turn
are treated as one merge for longer."""


UNSURE_MS: Final = 5_000
"""How long a node keeps its pre-merge state after a member names an unknown replica. That replica
may have joined this lot through that member, or may bring its own lot, which this node will hear of
shortly. If halved, a slow exchange takes longer than this. If doubled, events that were recorded in
the meantime are ignored for longer."""

JOINS_MS: Final = 1_000
"""How long a merge waits for the joins of the other lot. If halved, more merges weigh the lots
without them. If doubled, a value of the lighter lot may be in force for longer."""

SETTLE_MS_MAX: Final = 60_000
"""A merge counts as settled after this time, even if the other lot has disappeared."""


class NewReplica(NamedTuple):
    """A replica that this node has not known before, as described by the first hello that named
    it."""

    reported_by: str
    """The name of the node that sent the hello."""
    events: CausalContext
    members: frozenset[str]
    """The node names in this lot at that time; empty if the hello came from another lot."""


class PreMergeState:
    """This node's lot before the events of other lots arrived, and how many events each replica of
    those lots had."""

    def __init__(self, state: LotState, name: str, now: Now, wall_ms: int) -> None:
        self._began_ms = wall_ms
        self.context = state.context.copy()
        self.weight = weight_of(state, self.context)
        self.new_replicas: dict[ReplicaId, NewReplica] = {}
        self.is_merging = False
        """Whether a hello has come from a lot that has no event in common with this one. Until
        then, the new replicas may simply have joined this lot through another member."""
        self.since_ms = now.mono_ms
        self._founding = state.metadata.founding_dot()
        self._metadata = state.metadata
        self._name = name
        self._own_names = {state.metadata.name_of(it) for it in self.context.vector}
        self._dropped: dict[Keys, tuple[Dropped, ...]] = {}
        self._registers = {
            keys: register_state(state.metadata, keys) for keys in defended_keys(state.metadata)
        }
        self._adopted: dict[Keys, Proposal] = {}

    def on_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Note the new replicas in the context of a hello, and detect another lot."""
        theirs = from_wire(hello.context)
        origins = [origin for origin in theirs.replicas() if theirs.highest(origin)]
        new = [origin for origin in origins if not self.context.upto(origin)]
        if not self.context.upto(sender.replica):
            new.append(sender.replica)  # Whatever it records from now on is new to this lot.
        # A new machine may have sent its join, its first event, to both lots. And the node that got
        # the first hello may already have received the latest events of the other lot.
        common = (min(self.context.upto(each), theirs.upto(each)) for each in origins)
        members = frozenset(join.name for join in self._metadata.names.values())
        if (
            hello.founded
            and origins
            and (max(common) <= 1 or self._is_other_lot(hello.lot, theirs))
        ):
            self.is_merging, self.since_ms, members = True, now.mono_ms, frozenset()
        for origin in new:
            events = CausalContext({origin: theirs.highest(origin)})
            self.new_replicas.setdefault(origin, NewReplica(sender.name, events, members))
        self.weigh()

    def awaits_joins(self, now: Now) -> bool:
        """Whether join events of the other lot are still on their way. Without them, the sizes of
        the two lots cannot be compared."""
        return now.mono_ms - self.since_ms < JOINS_MS and any(
            new.events.upto(it) and it not in self._metadata.names
            for it, new in self.new_replicas.items()
        )

    def weigh(self) -> None:
        """Update the weight of this lot (the size of its history), without the replicas that belong
        to the other lots."""
        others = {*filter(self._is_foreign, self.context.vector), *self._replacements()}
        own = {it: upto for it, upto in self.context.vector.items() if it not in others}
        self.weight = Weight(*size_of(self._metadata, own), self.weight.is_used)

    def _replacements(self) -> Iterator[ReplicaId]:
        """The replicas that have just joined this lot in place of a member of another lot."""
        joins = sorted(
            (it.time, it.origin, it.body.name, it.body.founder)
            for it in self._metadata.events.values()
            if isinstance(it.body, Join)
        )
        first: dict[str, ReplicaId] = {}
        for time, replica, name, founder in joins:
            is_recent = physical_ms(time) > self._began_ms - TOGETHER_MS
            first_of_name = first.setdefault(name, replica)
            if self._is_foreign(first_of_name) and is_recent and founder != replica:
                yield replica

    def _is_foreign(self, replica: ReplicaId) -> bool:
        """Whether this replica has joined one of the other lots. Its events may be here already, in
        two cases: they came with a member's state, or the replica received this lot's state instead
        of the other lot's."""
        join = self._metadata.names.get(replica)
        is_founder = self._founding is not None and replica == self._founding[DOT_ORIGIN]
        return join is not None and join.founder in self.new_replicas and not is_founder

    def _is_other_lot(self, lot: bytes | None, theirs: CausalContext) -> bool:
        """Whether the sender has a lot whose founding event is unknown here, and with which no
        member has merged yet. Common events prove nothing, because a new machine that reaches both
        lots may have sent its events to both."""
        if lot is None or self._founding is None or self.context.upto(founder_of(lot)):
            return False
        if not theirs.contains(*self._founding):
            return True
        # A member has given this lot's record away. If it has not written since, it may have
        # failed before it could defend the settings.
        has_written = any(0 < upto < theirs.upto(it) for it, upto in self.context.vector.items())
        return bool(theirs.upto(founder_of(lot))) and not has_written

    def is_brought(self, dot: Dot, set_ms: int) -> bool:
        """Whether this write came with a new replica from another lot. False if the replica is only
        a member with a new id, and has set the value since the merge began."""
        newcomer = self.new_replicas.get(dot[DOT_ORIGIN])
        join = self._metadata.names.get(dot[DOT_ORIGIN])
        if newcomer is None or not newcomer.events.contains(*dot):
            return False
        is_member = join is not None and join.name in newcomer.members
        return not (is_member and set_ms >= self._began_ms)

    def lot_of(self, replica: ReplicaId) -> CausalContext:
        """The events of this new replica, and of the other new replicas that have joined the same
        lot. Two kinds of other replicas are left out:

        - A member of this node's lot. It may have joined the other lot with a new id, after the
          merge.
        - A replica whose only event is its join. It may be a new machine that has met both lots.
        """
        joins, own_names = self._metadata.names, self._own_names
        founder = joins[replica].founder if replica in joins else None
        fellows = [
            it
            for it, new in self.new_replicas.items()
            if founder is not None and it in joins and new.events.upto(it) > 1
            if joins[it].founder == founder and joins[it].name not in own_names
        ]
        return CausalContext(
            {it: self.new_replicas[it].events.upto(it) for it in (replica, *fellows)}
        )

    def is_own(self, replica: ReplicaId) -> bool:
        """Whether this replica had recorded more than its join event in this lot."""
        return self.context.upto(replica) > 1

    def proposal_of(self, current: RegisterState, behind: Weight) -> Proposal:
        """Build a proposal for the merged setting from the values in ``current``. ``behind`` is the
        weight (size of the history) of the lot that wrote them."""
        by = self._name
        if current.dot is not None:
            origin = current.dot[DOT_ORIGIN]
            join, newcomer = self._metadata.names.get(origin), self.new_replicas.get(origin)
            if join is not None:
                by = join.name
            elif newcomer is not None:
                by = newcomer.reported_by
        return Proposal(
            current.values, current.note.source, behind, by, current.note.why, current.set_ms
        )

    def proposal(self, keys: Keys) -> Proposal:
        """The value of these registers that is winning the merge, as far as this node knows;
        initially that of its own lot."""
        if keys in self._adopted:
            return self._adopted[keys]
        own = self._registers.get(keys, RegisterState((AUTO,), MergeNote(Source.DEFAULT)))
        is_foreign = own.dot is not None and self._is_foreign(own.dot[DOT_ORIGIN])
        if is_foreign and own.note.behind is not None:
            return self.proposal_of(own, own.note.behind)
        return self.proposal_of(own, self.weight)

    def adopt(self, keys: Keys, proposal: Proposal) -> None:
        """Make this proposal the winning one."""
        self._adopted[keys] = proposal

    def dropped_values(self, keys: Keys) -> tuple[Dropped, ...]:
        """The values that have lost the merge and deserve a warning, as far as this node knows."""
        return self._dropped.get(keys, ())

    def note_dropped(self, keys: Keys, dropped: Proposal) -> None:
        """Record that this proposal was dropped and deserves a warning."""
        if all(dropped.values != each.values for each in self.dropped_values(keys)):
            self._dropped[keys] = (*self.dropped_values(keys), Dropped(dropped.by, dropped.values))

    def clear_dropped(self, keys: Keys) -> None:
        """Clear the dropped values, because these registers have been set again."""
        self._dropped.pop(keys, None)


class LotMerge:
    """Detects a merge of lots, and writes the settings that win it."""

    def __init__(self, shared: NodeContext, may_write: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._may_write = may_write
        self._before: PreMergeState | None = None
        """The lot as it was before a merge; None unless another lot or an unknown replica appeared
        recently."""
        self._is_postponed = False
        self._first_lot: bytes | None = None
        self._neutral_until_ms = 0
        """Until this time, this node takes no part in merges. A node that meets two lots before it
        has a record belongs to neither, and its first snapshot may mix their members."""

    def on_hello(self, sender: Sender, hello: Hello, now: Now) -> None:
        """Handle a hello. Must be called before any event from its sender is applied."""
        state = self._state
        if hello.founded and not self._shared.has_lot:
            self._first_lot = self._first_lot or hello.lot
            if hello.lot != self._first_lot:
                self._neutral_until_ms = now.mono_ms + TOGETHER_MS
        elif hello.founded and self._recent(now) is None and now.mono_ms >= self._neutral_until_ms:
            known = state.context.upto
            if any(upto and not known(origin) for origin, upto, _ in hello.context):
                self._before = PreMergeState(
                    state, self._shared.settings.name, now, self._shared.event_time_ms(now)
                )
        if self._before is not None:
            self._before.on_hello(sender, hello, now)
            if self._before.is_merging and self._before.since_ms == now.mono_ms:
                self._shared.merge_settling.begin()

    def _recent(self, now: Now) -> PreMergeState | None:
        before = self._before
        if before is not None:
            lasts_ms = TOGETHER_MS if before.is_merging else UNSURE_MS
            if now.mono_ms - before.since_ms >= lasts_ms:
                self._before = None
        return self._before

    def on_setting(self, event: Event, now: Now) -> None:
        """Handle a setting from another node. Must be called before `reconcile`.

        An operator may have set the value behind a partition, before the merge. An automatic write
        of the merge has then overwritten that value. It is still this lot's latest choice, so it
        becomes the value that this lot proposes.
        """
        assert isinstance(event.body, Setting)
        before = self._recent(now)
        metadata = self._state.metadata
        if before is None or not before.is_own(event.origin):
            return
        key = event.body.key
        note = read(event.body)
        keys = next((keys for keys in defended_keys(metadata) if key in keys), None)
        is_typed = note.source is Source.TYPED and note.behind is None
        if keys is None or not is_typed or metadata.setting_event(key) == event:
            return
        own = before.proposal(keys)
        if physical_ms(event.time) >= own.set_ms or own.behind != before.weight:
            values = dict(zip(keys, own.values, strict=True)) | {key: event.body.value}
            typed = RegisterState(
                tuple(values.values()), note, event.time, (event.origin, event.seq)
            )
            before.adopt(keys, before.proposal_of(typed, before.weight))

    def reconcile(self, now: Now) -> None:
        """After events have arrived, resolve every setting that differs from the known value."""
        before = self._recent(now)
        if before is None or not before.is_merging or not self._may_write(now):
            return
        self._is_postponed = before.awaits_joins(now)
        if self._is_postponed:
            return
        before.weigh()
        for keys in defended_keys(self._state.metadata):
            self._reconcile_keys(before, keys, now)

    def tick(self, now: Now) -> None:
        """Run `reconcile` again if it was postponed until the joins of the other lot arrive, and
        check whether the merge has settled."""
        if self._is_postponed:
            self.reconcile(now)
        if self._shared.merge_settling.is_active:
            self._follow_settling(now)

    def _follow_settling(self, now: Now) -> None:
        settling, before = self._shared.merge_settling, self._recent(now)
        if before is None or now.mono_ms - before.since_ms >= SETTLE_MS_MAX:
            settling.end()
            return
        context = self._state.context
        new = before.new_replicas.items()
        has_all_events = all(context.upto(it) >= of.events.upto(it) for it, of in new)
        settling.advance(now.mono_ms, has_all_events=has_all_events)

    def _reconcile_keys(self, before: PreMergeState, keys: Keys, now: Now) -> None:
        state = self._state
        own = before.proposal(keys)
        current = register_state(state.metadata, keys)
        if current.dot is None or before.context.contains(*current.dot):
            return
        if before.is_brought(current.dot, current.set_ms):
            if current.values != own.values:
                # The value may weigh more than this; the nodes of its lot will then write that.
                origin = current.dot[DOT_ORIGIN]
                behind = current.note.behind or weight_of(state, before.lot_of(origin))
                self._resolve(before, keys, current, behind, (), now)
        elif current.note.behind is not None:
            self._resolve(before, keys, current, current.note.behind, current.note.dropped, now)
        elif current.values != own.values:  # The value was set again after the merge.
            before.adopt(keys, before.proposal_of(current, before.weight))
            before.clear_dropped(keys)

    def _resolve(
        self,
        before: PreMergeState,
        keys: Keys,
        current: RegisterState,
        behind: Weight,
        reported: tuple[Dropped, ...],
        now: Now,
    ) -> None:
        """Choose between two lots' values for these registers. Write the registers again if their
        last write lacks the winning value, or does not name all dropped values. ``reported`` holds
        the dropped values that the last write names."""
        replica = self._shared.replica
        physical = self._shared.event_time_ms(now)
        own = before.proposal(keys)
        other = kept = before.proposal_of(current, behind)
        if other.values != own.values:
            is_founding = keys in FOUNDING_VALUES
            is_own = holds(own, other, is_founding=is_founding, now_ms=physical)
            kept, dropped = (own, other) if is_own else (other, own)
            before.adopt(keys, kept)
            if fits_note(keys[0]) and needs_warning(dropped, kept):
                before.note_dropped(keys, dropped)
        reported = tuple(each for each in reported if each.values not in ((), kept.values))
        known = {kept.values, *(each.values for each in reported)}
        unreported = tuple(each for each in before.dropped_values(keys) if each.values not in known)
        if unreported or kept is not other:
            # If no dropped value deserves a warning, the note only names the node that arrived.
            dropped_values = (*reported, *unreported) or (Dropped(other.by, ()),)
            for setting in write(keys, kept, dropped_values, TEXT_LENGTH_MAX):
                replica.mint(setting, physical)
