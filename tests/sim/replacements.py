"""The stays that an entry has replaced by a later removal (P4).

An entry replaces the earlier stays of its plate that its node knew. Usually it covers them. A late
entry leaves a stay with a doubtful time open, and its node removes that stay when it can order the
two: see `late_readings`.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.events.kinds import Enter, Event, Removal
from parkingd.core.time import hybrid
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import DOT_ORIGIN, Dot
from parkingd.protocol.api.outcomes import Entry
from parkingd.protocol.api.reading_warnings import WARNING_MISSED_EXIT
from parkingd.protocol.car_events.idempotency import WARNING_REPEATED
from tests.sim.history import History

SPREAD: Final = hybrid.from_ms(hybrid.AHEAD_MS_MAX)
"""Clocks that agree may differ by this much."""


class Replacements:
    """Tracks what the node of each tracked entry knew, and what it has responded."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._known: dict[Dot, set[Dot]] = {}
        """An entry -> the stays of its plate that its node held when it stored the entry."""
        self._unwarned: set[Dot] = set()
        """The entries whose original response lacked the warning `missed_exit`."""

    def minted(self, event: Event, context: CausalContext) -> None:
        """Note a new event of the node with this context. A crash may have freed its dot."""
        dot = event.origin, event.seq
        self._known.pop(dot, None)
        self._unwarned.discard(dot)
        if isinstance(event.body, Enter) and not event.body.flags:
            stays = ((it.origin, it.seq) for it in self._history.stays[event.body.plate])
            self._known[dot] = {it for it in stays if self._history.holds(context, *it)}

    def replied(self, entry: Entry) -> None:
        """Note a response to `track`."""
        if {WARNING_MISSED_EXIT, WARNING_REPEATED}.isdisjoint(entry.warnings):
            self._unwarned.add(entry.dot)

    def is_replaced(self, stays: list[Dot], entries: list[Dot]) -> bool:
        """Whether the request that was recorded as ``entries`` has replaced the one that was
        recorded as ``stays``: its node knew that stay, warned of it, and then removed it as the
        earlier one."""
        return any(
            self._is_earlier(stay, entries, removal)
            for entry in entries
            if entry not in self._unwarned and not self._known.get(entry, set()).isdisjoint(stays)
            for stay in stays
            for removal in self._removals(stay, entry)
        )

    def _removals(self, stay: Dot, entry: Dot) -> list[Event]:
        """The removals of this stay that the node of this entry has minted after it, unasked."""
        history = self._history
        order = list(history.events)
        return [
            event
            for dot in history.coverers.get(stay, ())
            if isinstance((event := history.events[dot]).body, Removal)
            and event.body.request is None
            and history.owner[event.origin] == history.owner[entry[DOT_ORIGIN]]
            and order.index(dot) > order.index(entry)
        ]

    def _is_earlier(self, stay: Dot, entries: list[Dot], removal: Event) -> bool:
        """A stay that still has a future time at its removal counts as earlier."""
        events = self._history.events
        return (
            not max(events[it].time for it in entries) + SPREAD < events[stay].time <= removal.time
        )
