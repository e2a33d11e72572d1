"""Decides which car has left with each anonymous exit.

An exit is *anonymous* if no stay has the same or a similar plate. The candidates are, in this
order:
  1. A stay that was removed, or replaced by its car's next entry (`exit_windows`).
  2. A car that a person's count by hand has found, and whose plate is unknown.
  3. The visitor that entered last before the exit (`stack`).
  4. A visitor that was part of the count by hand.

A count by hand divides the visitors into two stacks: before and after the count. The exits before
the count only decide which plates the counted cars probably have.
"""

from bisect import bisect, insort
from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from parkingd.core.count.exit_windows import ExitAssignment, ExitWindow
from parkingd.core.count.history import VisitHistory
from parkingd.core.count.rules import NO_COUNT, Rules
from parkingd.core.count.sorted_lists import contains, first_after, remove
from parkingd.core.count.stack import VisitStack
from parkingd.core.count.visits import Evidence, ExitWithoutStay, FinishedVisit, Kind, Visit
from parkingd.core.lot.horizon import Horizon
from parkingd.core.plates.normalization import is_unreadable
from parkingd.core.time.ids import HybridTime

CHANGES_MAX: Final = 1_000
"""Above this number of changes or undone choices, computing the assignment anew is faster than
updating it."""


class Settlement(NamedTuple):
    """What must be recorded to keep the count the same when the horizon advances. The horizon is
    the time before which the count ignores all exits."""

    horizon: Horizon
    ended: list[Visit]
    """The open visits that were ended by exits before the new horizon."""
    departed: int
    """The cars of the count by hand that left between the two horizons."""


class UnexplainedExits(NamedTuple):
    """The exits since the count by hand that have taken no car, in time order."""

    unreadable: Sequence[HybridTime] = ()
    readable: Sequence[ExitWithoutStay] = ()


class AnonymousExits:
    """The assignment of anonymous exits (exits that match no plate) to cars. It is valid for one
    count by hand and one horizon, the time before which exits are ignored."""

    def __init__(self, history: VisitHistory, rules: Rules) -> None:
        horizon, count_time = rules.horizon, rules.hand_count.time
        self._history, self._horizon, self._count_time = history, horizon, count_time
        self._first_time = horizon.first_time
        replaced = [visit for _, visit in history.replaced]
        windows = sorted(filter(None, map(self._window, replaced)))
        self._assignment = ExitAssignment(windows, [it.end for it in history.anonymous], horizon)
        visitors, exits = history.open[Kind.VISITOR], self._assignment.free
        earlier_visitors = first_after(visitors, count_time)
        earlier_exits = bisect(exits, count_time)
        self.before_count = VisitStack(visitors[:earlier_visitors], exits[:earlier_exits])
        self.after_count = VisitStack(visitors[earlier_visitors:], exits[earlier_exits:])
        self._plateless_exits: list[HybridTime] = []
        """The times of the exits that are assigned to cars which a count by hand has found without
        a plate. They are the first unassigned exits after that count."""
        self.known_departures = self._departures(history.finished) + self._departures(replaced)
        """The number of cars of the count by hand that have left under a plate; read only."""

    @property
    def plateless_departures(self) -> int:
        """The number of exits that were assigned to a car without a plate."""
        return len(self._plateless_exits)

    def _stack_at(self, time: HybridTime) -> VisitStack:
        """The stack for a visit or an exit with this time."""
        return self.after_count if time > self._count_time else self.before_count

    def has_free_exit_after(self, time: HybridTime) -> bool:
        """Whether an unassigned anonymous exit is later than this time. A visit that began at this
        time could then take an exit if its car entered again now."""
        return bool(self._assignment.free) and self._assignment.free[-1] > time

    def unexplained(self, visitors_taken: int) -> UnexplainedExits:
        """The exits that were assigned to no car. ``visitors_taken`` is as in `settlement`.

        A replaced stay is assigned the earliest exit, which may be that of a delivery van. That
        choice does not change the count. But here the stay still explains the first unreadable exit
        in its `ExitWindow`.
        """
        surplus = Counter(self.after_count.surplus()[visitors_taken:])
        exits = self._history.anonymous if surplus else []
        unreadable = [it.end for it in exits if is_unreadable(it.plate)]
        free = self._assignment.free_among(unreadable, self._horizon) if unreadable else []
        readable = [it for it in exits if it.end in surplus and not is_unreadable(it.plate)]
        return UnexplainedExits(sorted((surplus & Counter(free)).elements()), readable)

    def take_changed(self) -> list[Visit]:
        """The visits that may have been ended or revived since the last call."""
        return self.before_count.take_changed() + self.after_count.take_changed()

    def can_update(self, rules: Rules, changed: Sequence[Evidence]) -> bool:
        """Whether `update` is valid under these rules, and faster than a new computation."""
        if (rules.horizon, rules.hand_count.time) != (self._horizon, self._count_time):
            return False
        ends = [it.end for it in changed if it.end and not isinstance(it, FinishedVisit)]
        undone = self._assignment.windows_since(min(ends)) if ends else 0
        return max(len(changed), undone) <= CHANGES_MAX

    def update(self, lost: Sequence[Evidence], gained: Sequence[Evidence]) -> None:
        """Update the assignment after the history has lost and gained these items."""
        self.known_departures += self._departures(gained) - self._departures(lost)
        for item in lost:
            match item:
                case ExitWithoutStay():
                    self._assignment.remove_exit(item.end)
                case Visit(end=0, kind=Kind.VISITOR):
                    self._stack_at(item.start).remove_visit(item)
                case Visit() if window := self._window(item):
                    self._assignment.remove_window(window)
        for item in gained:
            match item:
                case ExitWithoutStay():
                    self._assignment.add_exit(item.end)
                case Visit(end=0, kind=Kind.VISITOR):
                    self._stack_at(item.start).add_visit(item)
                case Visit() if window := self._window(item):
                    self._assignment.add_window(window)
        self._follow_assignment()

    def _follow_assignment(self) -> None:
        taken, freed = self._assignment.update()
        plateless = self._plateless_exits
        for time in taken:
            if contains(plateless, time):
                remove(plateless, time)
            else:
                self._stack_at(time).remove_exit(time)
        for time in freed:
            if plateless and self._count_time < time < plateless[-1]:
                insort(plateless, time)
            else:
                self._stack_at(time).add_exit(time)

    def set_plateless(self, cars: int, until: HybridTime) -> None:
        """Assign exits to this number of cars without a plate. They get the first free exits after
        the count by hand, up to the time ``until``."""
        free, stack, taken = self._assignment.free, self.after_count, self._plateless_exits
        first = bisect(free, self._count_time)
        wanted = min(cars, bisect(free, until) - first)
        if abs(wanted - len(taken)) > CHANGES_MAX:
            self._plateless_exits = free[first : first + wanted]
            self.after_count = VisitStack(stack.visits, free[first + wanted :])
            self.after_count.mark_all_changed()
            return
        while len(taken) > wanted:
            stack.add_exit(taken.pop())
        while len(taken) < wanted:
            taken.append(stack.exits[0])
            stack.remove_exit(taken[-1])

    def settlement(self, time: HybridTime, visitors_taken: int) -> Settlement:
        """What must be recorded to keep the count the same if the exits up to this time are ignored
        from now on.

        ``visitors_taken``: how many visitors of the count by hand were assigned an exit that had
        found no later visit.
        """
        history = self._history
        before_count, after_count = self.before_count.until(time), self.after_count.until(time)
        paired = [visit for visit, exit_ in history.pairing.exit_of.items() if exit_.end <= time]
        ended = [*before_count.ended(), *after_count.ended(), *(it for it in paired if not it.end)]
        deadlines = [deadline for _, _, deadline in filter(None, map(self._window, paired))]
        assigned = self._assignment.assigned_across(time) + len(
            [it for it in deadlines if it > time]
        )
        replaced = history.replaced[: first_after(history.replaced, time)]
        departed = (
            self._departures(history.finished[: first_after(history.finished, time)])
            + self._departures(visit for _, visit in replaced)
            + bisect(self._plateless_exits, time)
            + min(after_count.surplus_exits, visitors_taken)
        )
        return Settlement(Horizon(time, self._horizon.began, assigned), sorted(ended), departed)

    def _window(self, visit: Visit) -> ExitWindow | None:
        """The period in which the car of this visit may have left unrecognised, as an `ExitWindow`.
        The visit was ended by a removal or by the car's next entry. None if the history cannot be
        expected to contain the car's exit."""
        start, end = visit.start, visit.end
        deadline = end
        if not visit.was_counted_by_hand:
            if start <= self._first_time:
                return None
            if start <= self._count_time < end:
                deadline = self._count_time
        return (end, start, deadline) if deadline > self._horizon.time else None

    def _departures(self, items: Iterable[Evidence]) -> int:
        """Count the visits among these that were part of the count by hand, and have ended
        since."""
        if (time := self._count_time) == NO_COUNT.time:
            return 0
        visits = (it for it in items if it.end > time and not isinstance(it, ExitWithoutStay))
        spanning = (it for it in visits if it.start <= time)
        return len(
            [it for it in spanning if isinstance(it, FinishedVisit) or it.was_counted_by_hand]
        )
