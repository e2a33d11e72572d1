"""Records the cars that a migration has found: see `storage.migrations.unfinished_merge`."""

import asyncio
from typing import Final

from parkingd.client.errors import Error
from parkingd.control.calls import NodeCalls
from parkingd.node.node import Node
from parkingd.storage.migrations.unfinished_merge import missing_entries
from parkingd.storage.store import SqliteStore
from parkingd.system.clock import wall_ms

RETRY_S: Final = 1.0


async def record_pending_stays(store: SqliteStore, node: Node, calls: NodeCalls) -> None:
    """Record the store's pending stays, and then delete them from its file."""
    while not await _try_to_record(store.pending, node, calls):
        await asyncio.sleep(RETRY_S)
    store.clear_pending()


async def _try_to_record(pending: list[bytes], node: Node, calls: NodeCalls) -> bool:
    """Record these stays if possible. Returns whether the replicated state now has all of them."""
    try:  # Only the whole record shows which cars have left.
        await calls.call("wait", {"conditions": [["synced", 1, False]]})
    except Error:
        return False
    has_all = True
    for it in missing_entries(pending, node.state, wall_ms()):
        args = {"plate": it.plate, "gate": it.gate, "request": it.request, "time_ms": it.time_ms}
        try:
            await calls.call("track", args)
        except Error:
            has_all = False
    return has_all
