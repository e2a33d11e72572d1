"""The meeting of records that have no event in common: which settings hold afterwards.

Before the first event of another record arrives, a node notes what its own record wishes and what
lies behind that. When settings of others have arrived, and after each exchange, the node looks at
every value that has changed. If the own wish holds against the new value, by
`core/state/merge_rules`, the node writes the own value again, later than the write that replaced
it. If not, the node takes over the wish of the other record, and writes down what was dropped,
where people should hear of it.

Every such write names the weight of the record whose wish it is. So any number of records may meet
at the same moment, and each node decides from what has reached it: the heaviest wish is defended by
the nodes that had it, and is given up by none.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from parkingd.core.events.kinds import Event, Setting
from parkingd.core.lot.metadata import founder_of
from parkingd.core.lot.registers import AUTO
from parkingd.core.state.lot_state import LotState
from parkingd.core.state.merge_notes import (
    FOUNDING_VALUES,
    Dropped,
    Keys,
    RegisterState,
    held,
    keys_of,
    read,
    weight_of,
    write,
)
from parkingd.core.state.merge_rules import Proposal, Source, Weight, holds, needs_warning
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import DOT_ORIGIN, Dot, Now, ReplicaId
from parkingd.protocol.limits import TEXT_LENGTH_MAX
from parkingd.protocol.node_context import NodeContext, from_wire
from parkingd.protocol.wire.messages import Hello, Sender

TOGETHER_MS: Final = 600_000
"""Records that meet within this time, as when a switch comes back, are compared as they were before
they met. Half: when three lanes start one after the other, the last, which had to check its disk,
meets the joined record of the other two. Double: two spare machines that come one after the other
are compared as one for longer."""


UNSURE_MS: Final = 5_000
"""For this long a node remembers its record as it was before another member named an unknown
replica. That replica may have joined the own record there, or have brought a record of its own, of
which this node hears in a moment. Half: a slow exchange takes longer than this. Double: events that
were recorded since then count for nothing for longer."""


class Stranger(NamedTuple):
    """A replica that is new here, as it was when a hello first named it."""

    came: str
    """The node that said hello."""
    events: CausalContext
    members: frozenset[str]
    """The names in the own record at that time; none if the hello was of another record."""


class Apart:
    """The own record as it was before events of other records came, and how many events the
    replicas of those records had."""

    def __init__(self, state: LotState, name: str, now: Now, wall_ms: int) -> None:
        self._began_ms = wall_ms
        self.context = state.context.copy()
        self.weight = weight_of(state, self.context)
        self.strangers: dict[ReplicaId, Stranger] = {}
        self.has_met = False
        """A node said hello whose record has no event in common with the own record. Until then the
        strangers may as well have joined the own record at another member."""
        self.since_ms = now.mono_ms
        self._founding = state.metadata.founding_dot()
        self._names = state.metadata.names
        self._never_set = Proposal((AUTO,), Source.DEFAULT, self.weight, name)
        self._missed: dict[Keys, tuple[Dropped, ...]] = {}
        self._wishes = {
            keys: self.wish_of(held(state.metadata, keys), self.weight)
            for keys in keys_of(state.metadata)
        }

    def see(self, sender: Sender, hello: Hello, now: Now) -> None:
        """A node says which events it holds."""
        theirs = from_wire(hello.context)
        origins = [origin for origin in theirs.replicas() if theirs.highest(origin)]
        new = [origin for origin in origins if not self.context.upto(origin)]
        if not self.context.upto(sender.replica):
            new.append(sender.replica)  # What it records from now on was not there before.
        # A new machine may have told both records of its join, which is its first event. And
        # the node that was greeted first may have overheard the latest events of the other record.
        common = (min(self.context.upto(it), theirs.upto(it)) for it in origins)
        members = frozenset(join.name for join in self._names.values())
        if hello.founded and origins and (max(common) <= 1 or self._is_other(hello.lot, theirs)):
            self.has_met, self.since_ms, members = True, now.mono_ms, frozenset()
        for origin in new:
            events = CausalContext({origin: theirs.highest(origin)})
            self.strangers.setdefault(origin, Stranger(sender.name, events, members))

    def _is_other(self, lot: bytes | None, theirs: CausalContext) -> bool:
        """Whether neither record has the founding of the other. A new machine that hears both may
        have told both all that it has recorded."""
        if lot is None or self._founding is None or theirs.contains(*self._founding):
            return False
        return not self.context.upto(founder_of(lot))

    def brought_by(self, dot: Dot, set_ms: int) -> Stranger | None:
        """The stranger that brought this write along from another record. A member that has taken a
        new id, and has set a value since the meeting, is none."""
        stranger, join = self.strangers.get(dot[DOT_ORIGIN]), self._names.get(dot[DOT_ORIGIN])
        if stranger is None or not stranger.events.contains(*dot):
            return None
        is_member = join is not None and join.name in stranger.members
        return None if is_member and set_ms >= self._began_ms else stranger

    def is_own(self, replica: ReplicaId) -> bool:
        """Whether this replica had recorded more than its join in the own record."""
        return self.context.upto(replica) > 1

    def wish_of(self, it: RegisterState, behind: Weight) -> Proposal:
        """Registers as the wish of the record that wrote them."""
        by = self._never_set.by
        if it.dot is not None:
            origin = it.dot[DOT_ORIGIN]
            join, stranger = self._names.get(origin), self.strangers.get(origin)
            by = join.name if join is not None else stranger.came if stranger is not None else by
        return Proposal(it.values, it.note.source, behind, by, it.note.why, it.set_ms)

    def wish(self, keys: Keys) -> Proposal:
        """What holds as far as this node knows: first the wish of its own record."""
        return self._wishes.get(keys, self._never_set)

    def adopt(self, keys: Keys, wish: Proposal) -> None:
        """From now on this wish holds."""
        self._wishes[keys] = wish

    def missed(self, keys: Keys) -> tuple[Dropped, ...]:
        """The dropped values of which people have to hear, as far as this node knows."""
        return self._missed.get(keys, ())

    def miss(self, keys: Keys, dropped: Proposal) -> None:
        """People have to hear that this wish was dropped."""
        if all(dropped.values != each.values for each in self.missed(keys)):
            self._missed[keys] = (*self.missed(keys), Dropped(dropped.by, dropped.values))

    def forget_missed(self, keys: Keys) -> None:
        """These registers were set again since: nobody has to hear of the dropped values."""
        self._missed.pop(keys, None)


class Meeting:
    """One per node."""

    def __init__(self, shared: NodeContext, may_write: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_write = may_write
        self._apart: Apart | None = None
        """None: no other record was met lately."""

    def noticed(self, sender: Sender, hello: Hello, now: Now) -> None:
        """A node says hello; to be called before any event is taken from it."""
        state = self._shared.replica.state
        if self._recent(now) is None and hello.founded and self._shared.has_lot:
            known = state.context.upto
            if any(upto and not known(origin) for origin, upto, _ in hello.context):
                self._apart = Apart(
                    state, self._shared.settings.name, now, self._shared.event_time_ms(now)
                )
        if self._apart is not None:
            self._apart.see(sender, hello, now)

    def _recent(self, now: Now) -> Apart | None:
        apart = self._apart
        if apart is not None:
            lasts_ms = TOGETHER_MS if apart.has_met else UNSURE_MS
            if now.mono_ms - apart.since_ms >= lasts_ms:
                self._apart = None
        return self._apart

    def on_setting(self, event: Event, now: Now) -> None:
        """A setting of another node has arrived; to be called before `look`.

        A member may have typed it behind a cut, before the meeting. A write of the meeting has
        replaced it then, although it is the latest wish of the own record.
        """
        assert isinstance(event.body, Setting)
        apart, metadata = self._recent(now), self._shared.replica.state.metadata
        if apart is None or not apart.is_own(event.origin):
            return
        key, note = event.body.key, read(event.body)
        keys = next((keys for keys in keys_of(metadata) if key in keys), None)
        is_typed = note.source is Source.TYPED and note.behind is None
        if keys is None or not is_typed or metadata.setting_event(key) == event:
            return
        own = apart.wish(keys)
        if physical_ms(event.time) >= own.set_ms or own.behind != apart.weight:
            values = dict(zip(keys, own.values, strict=True)) | {key: event.body.value}
            typed = RegisterState(
                tuple(values.values()), note, event.time, (event.origin, event.seq)
            )
            apart.adopt(keys, apart.wish_of(typed, apart.weight))

    def look(self, now: Now) -> None:
        """Events have arrived: compare every value that differs from the one this node knew."""
        apart = self._recent(now)
        if apart is None or not apart.has_met or not self._may_write(now):
            return
        for keys in keys_of(self._shared.replica.state.metadata):
            self._look_at(apart, keys, now)

    def _look_at(self, apart: Apart, keys: Keys, now: Now) -> None:
        state, own = self._shared.replica.state, apart.wish(keys)
        it = held(state.metadata, keys)
        if it.dot is None or apart.context.contains(*it.dot):
            return
        stranger = apart.brought_by(it.dot, it.set_ms)
        if stranger is not None:
            if it.values != own.values:
                # The value may have more weight than that: the nodes of its record will say so.
                behind = it.note.behind or weight_of(state, stranger.events)
                self._settle(apart, keys, it, behind, (), now)
        elif it.note.behind is not None:
            self._settle(apart, keys, it, it.note.behind, it.note.dropped, now)
        elif it.values != own.values:  # Set again after the meeting.
            apart.adopt(keys, apart.wish_of(it, apart.weight))
            apart.forget_missed(keys)

    def _settle(
        self,
        apart: Apart,
        keys: Keys,
        it: RegisterState,
        behind: Weight,
        told: tuple[Dropped, ...],
        now: Now,
    ) -> None:
        """Decide between two wishes, and write down what the last write does not say: the value
        that holds, and what was dropped. ``told``: the dropped values that the last write names."""
        replica, physical = self._shared.replica, self._shared.event_time_ms(now)
        own = apart.wish(keys)
        other = kept = apart.wish_of(it, behind)
        if other.values != own.values:
            is_founding = keys in FOUNDING_VALUES
            is_own = holds(own, other, is_founding=is_founding, now_ms=physical)
            kept, dropped = (own, other) if is_own else (other, own)
            apart.adopt(keys, kept)
            if needs_warning(dropped, kept):
                apart.miss(keys, dropped)
        told = tuple(each for each in told if each.values not in ((), kept.values))
        known = {kept.values, *(each.values for each in told)}
        news = tuple(each for each in apart.missed(keys) if each.values not in known)
        if news or kept is not other:
            # Where nobody has to hear of a dropped value, the reason only names the node that came.
            story = (*told, *news) or (Dropped(other.by, ()),)
            for setting in write(keys, kept, story, TEXT_LENGTH_MAX):
                replica.mint(setting, physical)
