"""Gives an anonymous exit to each stay that was replaced by its car's next entry, or removed.

An anonymous exit is an exit that matches no plate. The car of a replaced or removed stay must have
left, so the stay has a *claim* to one anonymous exit between its start and its end. The stays
choose in the order of their ends, and each takes the earliest free exit after its start. This
greedy order serves the greatest possible number of stays.

A change at some time undoes the choices since then, and `update` repeats them. Nearly all changes
are at the present time, and undo nothing.
"""

from __future__ import annotations

from bisect import bisect, bisect_left, insort
from collections import Counter
from typing import Final, TypeAlias

from parkingd.core.count.sorted_lists import first_after, remove
from parkingd.core.lot.horizon import Horizon
from parkingd.core.time.ids import HybridTime

EXITS_AT_ONCE: Final = 100

Claim: TypeAlias = tuple[HybridTime, HybridTime, HybridTime]
"""(end, start, deadline): a replaced stay, which may take an exit after its start and up to the
deadline. A site with a loop has one for each visit, and a `NamedTuple` is slow to create."""


class ExitClaims:
    """Assigns exits to claims, while both sets change. A claim is the period in which one car must
    have left unrecognised."""

    def __init__(self, claims: list[Claim], exits: list[HybridTime], horizon: Horizon) -> None:
        """Let each claim take its exit. Both lists must be sorted."""
        self.free: list[HybridTime] = []
        """The sorted exits that no claim has taken; read only, and valid after `update`."""
        self._claims = claims
        self._horizon = horizon.time
        self._early_exits = horizon.claimed_exits
        """The number of exits before the horizon that no claim has taken. Each has the horizon's
        time."""
        self._taken: list[HybridTime | None] = []
        """The exit that each claim has taken, or None, in the order of `_claims`. The claims beyond
        the end of this list have not chosen yet."""
        self._changes: Counter[HybridTime] = Counter()
        added = 0
        for claim in claims:  # Later exits wait, because a long list is slow to delete from.
            end, _, _ = claim
            while added < len(exits) and exits[added] <= end:
                self.free += exits[added : added + EXITS_AT_ONCE]
                added += EXITS_AT_ONCE
            self._taken.append(self._take(claim))
        self.free += exits[added:]

    def claims_since(self, time: HybridTime) -> int:
        """The number of claims that must choose their exit again after a change at this time."""
        return len(self._claims) - first_after(self._claims, time - 1)

    def claimed_across(self, time: HybridTime) -> int:
        """The number of exits up to this time that are assigned to a claim whose deadline is after
        this time."""
        choices = zip(self._claims, self._taken, strict=True)
        return len([it for (_, _, deadline), it in choices if it and it <= time < deadline])

    def add_claim(self, claim: Claim) -> None:
        """Add a claim."""
        self._undo_from(bisect_left(self._claims, claim))
        insort(self._claims, claim)

    def remove_claim(self, claim: Claim) -> None:
        """Remove a claim."""
        self._undo_from(bisect_left(self._claims, claim))
        remove(self._claims, claim)

    def add_exit(self, time: HybridTime) -> None:
        """Add an exit."""
        self._undo_from(first_after(self._claims, time - 1))
        self._release(time)

    def remove_exit(self, time: HybridTime) -> None:
        """Remove an exit."""
        self._undo_from(first_after(self._claims, time - 1))
        remove(self.free, time)
        self._changes[time] -= 1

    def update(self) -> tuple[list[HybridTime], list[HybridTime]]:
        """Assign exits to the claims that have yet to choose one. Returns the exits that `free` has
        lost and gained."""
        for claim in self._claims[len(self._taken) :]:
            time = self._take(claim)
            self._taken.append(time)
            if time is not None and time > self._horizon:
                self._changes[time] -= 1
        if not self._changes:
            return [], []
        changes = self._changes
        self._changes = Counter()
        return list((-changes).elements()), list(changes.elements())

    def _take(self, claim: Claim) -> HybridTime | None:
        _, start, deadline = claim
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
