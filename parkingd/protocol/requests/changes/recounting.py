"""The number of cars inside is put right when cars come or leave without being recognised.

`core/cars/unrecognised` says what speaks for that. The node that has recorded an exit, or a car
that came again, looks at it a moment later: by then a camera has corrected itself, and what the
other nodes have recorded has arrived. While this node may lack events of others, it waits, because
the entry of that car may be among them.

After a restart the node looks at its own exits of the last day again. What was counted is
remembered, so nothing counts twice.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from parkingd.core.cars.stays import Stays, stay_since_ms
from parkingd.core.cars.unrecognised import (
    LONG,
    Evidence,
    distinct_cars_evidence,
    exit_evidence,
    has_counted,
    is_twin,
    open_exits,
    twins,
    undo_adjustment,
)
from parkingd.core.events.kinds import Removal, Setting
from parkingd.core.events.records import EFFECT_ORIGIN, EFFECT_PLATE, Stay
from parkingd.core.lot.registers import recount_key
from parkingd.core.plates.normalization import is_unreadable, without_region
from parkingd.core.plates.similarity import index_of, search, two_apart
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import HybridTime, Now
from parkingd.protocol.consensus.requests import Request
from parkingd.protocol.consensus.rounds import Consensus
from parkingd.protocol.limits import REQUEST_MEMORY_MS
from parkingd.protocol.node_context import NodeContext

LOOK_AFTER_MS: Final = 500
"""Half: a camera that corrects itself is too late. Double: the count is wrong for longer."""

PATIENCE_MS: Final = 3_600_000
"""So long this node waits for members that it cannot hear. A car that came in there and has left
here counts as one that was misread afterwards, if another one is like it."""

CASES_MAX: Final = 10_000
"""So many cases may wait. More come from a camera that reads nothing, and are not counted."""

PLATES_AT_ONCE: Final = 10_000
"""So many plates inside are searched in one turn of the loop: some 30 ms."""

LEVEL_OF_RECOUNTS: Final = 2
"""Members of this level count alike."""

ANSWER_MS: Final = 10_000
"""How long one attempt may wait for a majority. After that there is another one."""


@dataclass(slots=True, eq=False)
class Case:
    """Something to look at, once."""

    since_ms: int
    """Monotonic."""
    exit: bytes | None = None
    """The request of an exit that may be that of a car which was not recognised."""
    gone: tuple[Stay, ...] = ()
    """Stays whose car had not been inside any more, all of one plate."""
    before: HybridTime = 0
    """When that was found."""
    twins: tuple[str, str] | None = None
    """Two plates under which one car was read at its entry."""
    twin: Stay | None = None
    """A stay that was taken for that of another car, and that has ended under its own plate."""
    is_below: bool = False
    """Fewer than no cars would be inside."""


class Search:
    """Looks for the plates inside that are like those of some exits, a slice at a time."""

    def __init__(self, stays: Stays, cases: Sequence[Case]) -> None:
        self.cases = cases
        effects = ((case, stays.requests.get(case.exit or b"")) for case in cases)
        self._plates = {
            case: effect[EFFECT_PLATE] for case, effect in effects if effect is not None
        }
        self._found: dict[str, list[tuple[int, str]]] = {
            plate: [] for plate in self._plates.values() if not is_unreadable(plate)
        }
        self._apart: dict[str, list[str]] = {
            it: [] for it in self._found if len(without_region(it)) >= LONG
        }
        self._index = index_of(self._found)
        self._plates_inside = stays.entry_plates() if self._found else []
        self._searched = 0

    def go_on(self) -> bool:
        """Search the next slice. Returns whether that was the last one."""
        part = self._plates_inside[self._searched : self._searched + PLATES_AT_ONCE]
        self._searched += len(part)
        for plate, cost, other in search(self._index, part):
            self._found[plate].append((cost, other))
        for plate, other in two_apart(list(self._apart), part):
            self._apart[plate].append(other)
        return self._searched >= len(self._plates_inside)

    def alike(self, case: Case) -> tuple[str, ...]:
        """The plates inside that are like the one with which the car of this case left, best
        first."""
        found = self._found.get(self._plates.get(case, ""), ())
        return tuple(other for _, other in sorted(found))

    def apart(self, case: Case) -> Sequence[str]:
        """The plates inside that differ from that plate in two characters."""
        return self._apart.get(self._plates.get(case, ""), ())


class Recounting:
    """One per node."""

    def __init__(
        self,
        shared: NodeContext,
        consensus: Consensus,
        may_mint: Callable[[Now], bool],
        may_lack_events: Callable[[], bool],
    ) -> None:
        """``may_lack_events``: whether a member may have recorded what this node has not heard."""
        self._shared = shared
        self._consensus = consensus
        self._may_mint = may_mint
        self._may_lack_events = may_lack_events
        self._cases: list[Case] = []
        self._search: Search | None = None
        self._has_looked_back = False

    @property
    def has_cases(self) -> bool:
        """Whether there is something to look at, sooner or later."""
        if not self._shared.replica.state.metadata.is_likely:
            return False
        is_new = not self._has_looked_back
        return bool(self._cases) or self._search is not None or is_new or self._is_below

    @property
    def _counts(self) -> bool:
        """Whether the lot wants it, and every member would count alike."""
        is_wanted = self._shared.replica.state.metadata.is_likely
        return is_wanted and self._shared.common_level() >= LEVEL_OF_RECOUNTS

    # --- what is noted -------------------------------------------------------------------

    def left(self, request: bytes, now: Now) -> None:
        """This exit matched no car, or one without a readable plate."""
        self._note(Case(now.mono_ms, exit=request))

    def was_settled(self, request: bytes, now: Now) -> None:
        """Somebody has said whose exit this was, and took that car off the list."""
        if self._counts:
            self._record(has_counted(self._shared.replica.state.stays, request), (), now)

    def was_gone(self, stays: tuple[Stay, ...], now: Now) -> None:
        """The car of these stays came again, or a person took it off the list."""
        case = Case(now.mono_ms, gone=stays, before=self._shared.replica.state.clock.last + 1)
        if not self._counts or not self._look_at_gone(case, now):
            self._note(case)  # What speaks for it may be on its way.

    def read_twice(self, plate: str, other: str, now: Now) -> None:
        """One car has come in under two plates."""
        self._note(Case(now.mono_ms, twins=(plate, other)))

    def left_as_itself(self, stay: Stay, now: Now) -> None:
        """The car of this stay has left under the plate under which it came."""
        if is_twin(self._shared.replica.state.stays, stay):
            self._note(Case(now.mono_ms, twin=stay))

    def _note(self, case: Case) -> None:
        if self._shared.replica.state.metadata.is_likely and len(self._cases) < CASES_MAX:
            self._shared.replies.when_decided(partial(self._cases.append, case))

    # --- what is made of it --------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Look at what is due. To be called with each heartbeat."""
        shared = self._shared
        if not shared.has_lot or not self._may_mint(now) or self._consensus.refusal() is not None:
            return
        if not self._has_looked_back:
            self._has_looked_back = True
            self._look_back(now)
        if self._is_below and not any(case.is_below for case in self._cases):
            self._note(Case(now.mono_ms, is_below=True))
        due_ms = now.mono_ms - PATIENCE_MS
        if not self._may_lack_events():
            # A member that has just become silent may have recorded what does not arrive any more.
            heard_ms = min((m.last_heard_ms for m in shared.members.alive()), default=now.mono_ms)
            due_ms = max(due_ms, min(now.mono_ms - LOOK_AFTER_MS, heard_ms - 1))
        due = [case for case in self._cases if case.since_ms <= due_ms]
        if self._search is None and due and self._counts:
            self._cases = [case for case in self._cases if case.since_ms > due_ms]
            self._search = Search(shared.replica.state.stays, due)
        if self._search is None or not self._search.go_on():
            return
        search, self._search = self._search, None
        # A car that came again says which exit was its own. So nobody else is looked for.
        for case in sorted(search.cases, key=lambda case: case.exit is not None):
            decide = partial(self._decide, case, search.alike(case), search.apart(case))
            if shared.is_strong:
                again = partial(self._again, case)
                self._consensus.ask(Request(decide, again, now.mono_ms + ANSWER_MS), now)
            else:
                decide(now)

    def _again(self, case: Case, _: object) -> None:
        self._cases.append(case)

    def _look_back(self, now: Now) -> None:
        own = self._shared.replica_id
        for request, effect in open_exits(self._shared.replica.state.stays):
            if effect[EFFECT_ORIGIN] == own:
                self.left(request, now)

    def _decide(self, case: Case, alike: Sequence[str], apart: Sequence[str], now: Now) -> None:
        self._shared.replies.when_decided(lambda: None)  # The case is closed, whatever comes of it.
        state = self._shared.replica.state
        stays = state.stays
        change = 0
        marks: tuple[Evidence, ...] = ()
        if case.exit is not None:
            if state.inside:
                marks = exit_evidence(stays, case.exit, alike, apart, state.metadata.reread_ms)
            change = -1 if marks else 0
        elif case.gone:
            self._look_at_gone(case, now)
        elif case.twins is not None:
            marks = twins(stays, *case.twins)
            change = -1 if marks else 0
        elif case.twin is not None:
            marks = distinct_cars_evidence(stays, case.twin)
            change = 1 if marks else 0
        elif case.is_below:
            change = max(0, -state.metadata.recount - stays.visible_count)
        self._record(change, marks, now)

    def _look_at_gone(self, case: Case, now: Now) -> bool:
        """Put the count right for a car that came again, or that was taken off the list. Returns
        whether it is known how that car had left."""
        state = self._shared.replica.state
        change, marks = undo_adjustment(state.stays, case.gone, case.before)
        day_ago_ms = physical_ms(case.before) - REQUEST_MEMORY_MS
        if not marks and not change and stay_since_ms(case.gone[0]) < day_ago_ms:
            # Its exit is forgotten. Most of those that nobody recognised have lowered the count.
            change = int(state.metadata.recount < 0)
        self._record(change, marks, now)
        return bool(marks or change)

    @property
    def _is_below(self) -> bool:
        """Whether fewer than no cars would be inside, and this node has to put that right."""
        state = self._shared.replica.state
        if state.stays.visible_count + state.metadata.recount >= 0:
            return False
        own = self._shared.replica_id
        return all(member.replica > own for member in self._shared.peers_in_lot())

    def _record(self, change: int, marks: tuple[Evidence, ...], now: Now) -> None:
        replica, now_ms = self._shared.replica, self._shared.event_time_ms(now)
        for mark in marks:
            replica.mint(Removal(mark.plate, mark.request), now_ms)
        if change:
            key = recount_key(replica.id)
            event = replica.state.metadata.setting_event(key)
            before = event.body.value if event and isinstance(event.body, Setting) else 0
            assert isinstance(before, int)
            replica.mint(Setting(key, before + change, None, old=before), now_ms)
