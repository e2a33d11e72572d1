"""The car park for programs with asyncio: the same methods, each to be awaited.

Every call runs in a thread, on a connection of its own. So calls overlap, a long list does not stop
the loop, and what `CarPark` keeps to is kept here too.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from functools import wraps
from types import TracebackType
from typing import Any, Concatenate, Final, ParamSpec, TypeVar

from parkingd.client.answers import Event
from parkingd.client.car_park import CarPark, Requests
from parkingd.client.connections import Connections
from parkingd.client.events import Events

THREADS_MAX: Final = 32
"""Calls at a time; others wait for their turn. A reader of events that waits is a call, too. Each
has a connection, which takes one file descriptor."""

P = ParamSpec("P")
T = TypeVar("T")


def _awaited(
    method: Callable[Concatenate[CarPark, P], T],
) -> Callable[Concatenate[AsyncCarPark, P], Coroutine[Any, Any, T]]:
    @wraps(method)
    async def awaited(self: AsyncCarPark, /, *args: P.args, **kwargs: P.kwargs) -> T:
        with self._begin() as call:
            return await call.run(lambda: method(call.car_park, *args, **kwargs))

    return awaited


def _iterated(
    method: Callable[Concatenate[CarPark, P], Events],
) -> Callable[Concatenate[AsyncCarPark, P], AsyncIterator[Event]]:
    @wraps(method)
    async def iterated(
        self: AsyncCarPark, /, *args: P.args, **kwargs: P.kwargs
    ) -> AsyncIterator[Event]:
        with self._begin() as call:
            events = await call.run(lambda: method(call.car_park, *args, **kwargs))
            while (page := await call.run(events.next_page)) is not None:
                for event in page:
                    yield event

    return iterated


class AsyncCarPark(Requests):
    """As `CarPark`. `log` and `watch` are for ``async for``, and begin with its first step."""

    def __init__(self, connections: Connections, timeout_s: float) -> None:
        """Programs call `parkingd.connect_async` instead."""
        self._connections = connections
        self._timeout_s = timeout_s
        self._threads = ThreadPoolExecutor(THREADS_MAX, "parkingd")

    async def __aenter__(self) -> AsyncCarPark:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def close(self) -> None:
        """End the connections, and every call that waits."""
        self._connections.close()
        self._threads.shutdown(wait=False)

    def _begin(self) -> _Call:
        """What one call needs."""
        return _Call(self._connections, self._timeout_s, self._threads)

    log = _iterated(CarPark.log)
    watch = _iterated(CarPark.watch)


for _name, _method in vars(Requests).items():
    if not _name.startswith("_"):
        setattr(AsyncCarPark, _name, _awaited(_method))


class _Call:
    """One call. When its task is cancelled, its thread stops waiting, too."""

    def __init__(
        self, connections: Connections, timeout_s: float, threads: ThreadPoolExecutor
    ) -> None:
        self._threads = threads
        self._is_over = threading.Event()
        self.car_park = CarPark(connections, timeout_s, lambda: not self._is_over.is_set())

    def __enter__(self) -> _Call:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._is_over.set()

    async def run(self, act: Callable[[], T]) -> T:
        """Do it in a thread."""
        return await asyncio.get_running_loop().run_in_executor(self._threads, act)
