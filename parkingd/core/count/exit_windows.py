"""Gives an anonymous exit to each stay that was replaced by its car's next entry, or removed.

An anonymous exit is an exit that matches no plate. The car of a replaced or removed stay must have
left, so the stay takes one anonymous exit in its *window*, between its start and its end. The stays
choose in the order of their ends, and each takes the earliest free exit after its start. This
greedy order serves the greatest possible number of stays.

A change at some time undoes the choices since then, and `update` repeats them. Nearly all changes
are at the present time, and undo nothing.
"""

from bisect import bisect, bisect_left, insort
from collections import Counter
from typing import Final

from parkingd.core.count.sorted_lists import first_after, remove
from parkingd.core.lot.horizon import Horizon
from parkingd.core.time.ids import HybridTime

EXITS_AT_ONCE: Final = 100

type ExitWindow = tuple[HybridTime, HybridTime, HybridTime]
"""(end, start, deadline): a replaced stay, which may take an exit after its start and up to the
deadline. A site with a loop has one for each visit, and a `NamedTuple` is slow to create."""


class ExitAssignment:
    """Assigns exits to windows, while both sets change. A window is the period in which one car
    must have left unrecognised."""

    def __init__(
        self, windows: list[ExitWindow], exits: list[HybridTime], horizon: Horizon
    ) -> None:
        """Let each window take its exit. Both lists must be sorted."""
        self.free: list[HybridTime] = []
        """The sorted exits that no window has taken; read only, and valid after `update`."""
        self._windows = windows
        self._horizon = horizon.time
        self._early_exits = horizon.assigned_exits
        """The number of exits before the horizon that no window has taken. Each has the horizon's
        time."""
        self._taken: list[HybridTime | None] = []
        """The exit that each window has taken, or None, in the order of `_windows`. The windows
        beyond the end of this list have not chosen yet."""
        self._changes: Counter[HybridTime] = Counter()
        added = 0
        for window in windows:  # Later exits wait, because a long list is slow to delete from.
            end, _, _ = window
            while added < len(exits) and exits[added] <= end:
                self.free += exits[added : added + EXITS_AT_ONCE]
                added += EXITS_AT_ONCE
            self._taken.append(self._take(window))
        self.free += exits[added:]

    def free_among(self, exits: list[HybridTime], horizon: Horizon) -> list[HybridTime]:
        """Those of these sorted exits that would be free if there were no others."""
        return ExitAssignment(self._windows, exits, horizon).free

    def windows_since(self, time: HybridTime) -> int:
        """The number of windows that must choose their exit again after a change at this time."""
        return len(self._windows) - first_after(self._windows, time - 1)

    def assigned_across(self, time: HybridTime) -> int:
        """The number of exits up to this time that are assigned to a window whose deadline is after
        this time."""
        choices = zip(self._windows, self._taken, strict=True)
        return len([it for (_, _, deadline), it in choices if it and it <= time < deadline])

    def add_window(self, window: ExitWindow) -> None:
        """Add a window."""
        self._undo_from(bisect_left(self._windows, window))
        insort(self._windows, window)

    def remove_window(self, window: ExitWindow) -> None:
        """Remove a window."""
        self._undo_from(bisect_left(self._windows, window))
        remove(self._windows, window)

    def add_exit(self, time: HybridTime) -> None:
        """Add an exit."""
        self._undo_from(first_after(self._windows, time - 1))
        self._release(time)

    def remove_exit(self, time: HybridTime) -> None:
        """Remove an exit."""
        self._undo_from(first_after(self._windows, time - 1))
        remove(self.free, time)
        self._changes[time] -= 1

    def update(self) -> tuple[list[HybridTime], list[HybridTime]]:
        """Assign exits to the windows that have yet to choose one. Returns the exits that `free`
        has lost and gained."""
        for window in self._windows[len(self._taken) :]:
            time = self._take(window)
            self._taken.append(time)
            if time is not None and time > self._horizon:
                self._changes[time] -= 1
        if not self._changes:
            return [], []
        changes = self._changes
        self._changes = Counter()
        return list((-changes).elements()), list(changes.elements())

    def _take(self, window: ExitWindow) -> HybridTime | None:
        _, start, deadline = window
        if self._early_exits and start <= self._horizon:
            self._early_exits -= 1
            return self._horizon
        free = self.free
        index = bisect(free, start)
        return free.pop(index) if index < len(free) and free[index] <= deadline else None

    def _undo_from(self, index: int) -> None:
        while len(self._taken) > index:
            time = self._taken.pop()
            if time == self._horizon:
                self._early_exits += 1
            elif time is not None:
                self._release(time)

    def _release(self, time: HybridTime) -> None:
        insort(self.free, time)
        self._changes[time] += 1
