"""Repeats, after a restore, the removals that only the replaced database had.

A backup lacks the removals of tokens and accounts, and the erasures of plates, that came after it.
The restore copies their registers from the replaced database into a saved cell, and the node
writes them again as its own events. Each keeps its time, which is the cut-off of an erasure.
"""

from collections.abc import Callable, Iterable, Mapping
from typing import Final

from parkingd.core.events.erased import erased_by
from parkingd.core.events.kinds import Event, Setting
from parkingd.core.lot.access import TOMBSTONE, is_access_key
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.ids import Now
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replica.meta_rows import unpack_registers

META_CARRIED: Final = "carried_removals"


def lacking_removals(events: Iterable[Event], lot: LotMetadata) -> dict[str, Event]:
    """The latest of these removals and erasures for each register. A register is left out if the
    lot has a later write to it."""
    found = {}
    for event in sorted(events, key=lambda it: it.time):
        if isinstance(event.body, Setting) and _is_removal(key := event.body.key):
            stored = lot.setting_event(key)
            if stored is None or stored.time < event.time:
                found[key] = event
    return found


def _is_removal(key: str) -> bool:
    return bool(erased_by(key)) or (is_access_key(key) and key.startswith(TOMBSTONE))


class CarriedRemovals:
    """The removals that a restore has carried over, until this node has recorded them."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._cell = shared.replica.cells.register(META_CARRIED)
        self._events = unpack_registers(self._cell.value)

    def applied_to(self, access: Mapping[str, Event]) -> Mapping[str, Event]:
        """These registers of tokens and accounts, with the removals that are not yet recorded."""
        return {key: it for key, it in self._lacking().items() if is_access_key(key)} | {**access}

    def tick(self, now: Now) -> None:
        """Record the removals, as soon as this node may create events."""
        if self._events and self._may_mint(now):
            for event in self._lacking().values():
                assert isinstance(event.body, Setting)
                self._shared.replica.mint_at(event.body._replace(request=None), event.time)
            self._events = []
            self._cell.set(b"")

    def _lacking(self) -> dict[str, Event]:
        return lacking_removals(self._events, self._shared.replica.state.metadata)
