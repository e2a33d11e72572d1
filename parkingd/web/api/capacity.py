"""The three classes of API clients: lanes, streams, and the rest.

No class can use the connections of another. Only lanes are served as fast as they come; the others
take turns, so a flood of them leaves the event loop and the disk to the lanes. The table in
docs/programs/http.md states the limits for users.
"""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from parkingd.web.http.messages import Response
from parkingd.web.http.pools import ConnectionPool, TimedSemaphore


class Capacity:
    """The limits of one API port."""

    def __init__(self) -> None:
        self.lanes = ConnectionPool("lanes", 256)
        """The connections of lanes. A request is never refused here for having waited, because the
        node judges it by its time of arrival."""
        self.streams = ConnectionPool("streams and long polls", 128, per_s=500)
        self.others = ConnectionPool("other clients", 256, per_s=5_000)
        self.reads = TimedSemaphore("readers", 4, wait_s=3)
        """Limits the concurrent reads, because a read may need the storage thread, which also
        commits."""
        self._removals = TimedSemaphore("bulk removals", 1, wait_s=1)
        # A thread that computes takes the interpreter from the event loop, so lists have only one.
        self._lists = ThreadPoolExecutor(1, "api lists")

    async def run(self, procedure: Callable[[], Response], *, is_removal: bool) -> Response:
        """Run a procedure in a thread. A removal may take minutes, so lists do not wait for it.
        Raises Busy."""
        if not is_removal:
            return await asyncio.wrap_future(self._lists.submit(procedure))
        async with self._removals:
            return await asyncio.to_thread(procedure)

    def close(self) -> None:
        """Drop the lists that have not begun. A running procedure ends with the control server."""
        self._lists.shutdown(wait=False, cancel_futures=True)
