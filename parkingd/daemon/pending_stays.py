"""Records the cars that a migration has found: see `storage.migrations.unfinished_merge`."""

import asyncio
from typing import Final

from parkingd.client.control.client import Trouble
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
    """Returns whether the record has all these stays."""
    waited = await calls.call("wait", {"conditions": [["synced", 1, False]]})
    if isinstance(waited, Trouble):  # Only the whole record shows which cars have left.
        return False
    answers = [
        await calls.call(
            "track",
            {"plate": it.plate, "gate": it.gate, "request": it.request, "time_ms": it.time_ms},
        )
        for it in missing_entries(pending, node.state, wall_ms())
    ]
    return not any(isinstance(it, Trouble) for it in answers)
