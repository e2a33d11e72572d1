"""Connection pools: each class of clients has its own, so that no class can starve another.

A connection is in exactly one pool. It begins in the pool of unidentified connections, moves to
the pool of each request that it carries, and stays there while it is idle. A full pool makes room
by moving an idle connection back, or by closing one that is expendable; otherwise the request is
refused. The pool of unidentified connections makes room by closing one of them.

A *large* request has a body or a response of megabytes. A pool holds only a few of those, which
bounds its memory however slowly the clients read.
"""

import asyncio
import math
from collections import Counter
from dataclasses import dataclass, field
from typing import Final

from parkingd.web.http.channel import Channel

LARGE_MAX: Final = 32
"""The maximum number of large requests in one pool, waiting or being served."""

LARGE_SERVED_MAX: Final = 3
"""The maximum number of large requests in one pool whose response is being built or sent. A list
of 100,000 cars has 17 MB."""

LARGE_WAIT_S: Final = 20.0


class Busy(Exception):
    """A request did not get its turn in time."""


class TimedSemaphore:
    """A semaphore with a timeout, which limits concurrent requests. Entering it raises Busy after a
    wait of ``wait_s``."""

    def __init__(self, name: str, count: int, wait_s: float) -> None:
        self._name = name
        self._free = asyncio.Semaphore(count)
        self._wait_s = wait_s

    async def __aenter__(self) -> None:
        try:
            async with asyncio.timeout(self._wait_s):
                await self._free.acquire()
        except TimeoutError:
            raise Busy(f"the node is busy with other {self._name}") from None

    async def __aexit__(self, *_: object) -> None:
        self._free.release()


class Pacer:
    """Spaces out work on the event loop, so that a flood leaves time for the node."""

    def __init__(self, per_s: float) -> None:
        self._interval_s = 1 / per_s
        self._turn = asyncio.Lock()
        self._next_s = 0.0

    async def wait(self) -> None:
        """Wait for the next turn. A caller that is cancelled uses none. However long the work
        takes, the event loop runs between two turns."""
        if not self._interval_s:
            return
        loop = asyncio.get_running_loop()
        async with self._turn:
            await asyncio.sleep(self._next_s - loop.time())
            self._next_s = loop.time() + self._interval_s


class ConnectionPool:
    """The connections of one class of clients."""

    def __init__(self, name: str, connections_max: int, per_s: float = math.inf) -> None:
        """``name``: the class, as a plural noun. ``per_s``: how many requests begin in a second."""
        self.name = name
        self.connections_max = connections_max
        self.pacer = Pacer(per_s)
        self.large_turns = TimedSemaphore("long lists", LARGE_SERVED_MAX, LARGE_WAIT_S)
        self.clients: set[Client] = set()

    @property
    def is_full(self) -> bool:
        """Whether the pool has reached its limit of connections."""
        return len(self.clients) >= self.connections_max

    @property
    def large_count(self) -> int:
        """The number of large requests."""
        return sum(1 for each in self.clients if each.is_large)

    def admit(self, client: Client, unidentified: ConnectionPool) -> bool:
        """Move the connection into this class for one request. If the class is full, an idle
        connection moves to ``unidentified``, or an expendable one is closed. False if neither
        exists."""
        if client.pool is not self and self.is_full:
            if idle := [each for each in self.clients if each.is_idle]:
                unidentified.force(min(idle, key=_heard_s))
            elif expendable := [each for each in self.clients if each.is_expendable]:
                min(expendable, key=_heard_s).close()
            else:
                return False
        client.move(self)
        return True

    def force(self, client: Client) -> None:
        """Give the client a place, if necessary by closing another connection."""
        if client.pool is not self and self.is_full:
            self.close_one()
        client.move(self)

    def close_one(self) -> None:
        """Close one connection of the host with the most connections. A connection that has already
        had a response goes first, and then the one that has been silent longest."""
        counts = Counter(each.host for each in self.clients)
        min(
            self.clients, key=lambda each: (-counts[each.host], each.is_new, _heard_s(each))
        ).close()


class EvictingPool(ConnectionPool):
    """A class of clients whose requests are always accepted. If the limit of connections is
    reached, another connection is closed to make room."""

    def admit(self, client: Client, unidentified: ConnectionPool) -> bool:
        """Give the client a place."""
        self.force(client)
        return True


@dataclass(eq=False, slots=True)
class Client:
    """One connection, as the pools see it."""

    channel: Channel
    host: str
    task: asyncio.Task[None] = field(init=False)
    pool: ConnectionPool | None = None
    is_new: bool = True
    """Whether the head of its first request is still incomplete."""
    is_idle: bool = True
    """Whether it is between two requests."""
    is_large: bool = False
    """Whether it carries a large request."""
    expendable_from_s: float = math.inf
    """The loop time from which this connection may be closed to make room in a full pool."""

    @property
    def is_expendable(self) -> bool:
        """Whether the connection may be closed to make room, because its upload is slow or its
        client may have gone."""
        return asyncio.get_running_loop().time() >= self.expendable_from_s

    def move(self, pool: ConnectionPool | None) -> None:
        """Leave the present pool for this one."""
        if self.pool is not None:
            self.pool.clients.remove(self)
        self.pool = pool
        if pool is not None:
            pool.clients.add(self)

    def close(self) -> None:
        """Free the place at once; the connection closes when its task has ended."""
        self.move(None)
        self.task.cancel()


def _heard_s(client: Client) -> float:
    return client.channel.heard_s
