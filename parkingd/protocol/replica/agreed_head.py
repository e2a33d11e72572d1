"""Computes the head of the agreed log, a hash chain over its events: see `core.lot.agreed_log`."""

from collections.abc import Mapping
from typing import Final

from parkingd.core.events.erased import ALL_PLATES, erased_event
from parkingd.core.events.kinds import WITH_AUTHOR, Event, Exit, Listing
from parkingd.core.lot.agreed_log import EMPTY, Head, head_of
from parkingd.protocol.replica.saved_cells import SavedCell, SavedCells
from parkingd.protocol.wire.codec import pack_event

META_AGREED: Final = "agreed"
"""The head of the local copy of the agreed log."""


def register_head(cells: SavedCells, stored: Mapping[str, bytes]) -> SavedCell[Head]:
    """Create the cell of the head, with its stored value."""
    cell = cells.register_packed(META_AGREED, lambda head: str(head).encode(), EMPTY)
    cell.assume_saved(head_of(stored.get(META_AGREED, b"").decode()) or EMPTY)
    return cell


def head_after(head: Head, *events: Event) -> Head:
    """Compute the head that the agreed log has after these events are appended."""
    return head.then([pack_event(erased_event(_as_hashed(it), ALL_PLATES)) for it in events])


def _as_hashed(event: Event) -> Event:
    """Drop the fields that the hash chain of a stored log in etcd does not cover: the author, the
    group of an exit, and the request id of a list entry."""
    body = event.body
    if isinstance(body, Exit):
        body = body._replace(group="")
    elif isinstance(body, Listing):
        body = body._replace(request=None)
    return event._replace(body=body._replace(by="")) if isinstance(body, WITH_AUTHOR) else event
