"""The asyncio client: the methods of `CarPark` as coroutines.

Each call runs in a worker thread on its own connection. Calls can therefore overlap, a long list
does not block the event loop, and all guarantees of `CarPark` apply.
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
"""The limit on concurrent calls, including event readers that are waiting; further calls queue.
Each call holds a connection, which uses one file descriptor."""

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
    """Like `CarPark`. `log` and `watch` are async iterators that start on their first iteration."""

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
        """Close the connections and abort all pending calls."""
        self._connections.close()
        self._threads.shutdown(wait=False)

    def _begin(self) -> _Call:
        """The context of a new call."""
        return _Call(self._connections, self._timeout_s, self._threads)

    log = _iterated(CarPark.log)
    watch = _iterated(CarPark.watch)


for _name, _method in vars(Requests).items():
    if not _name.startswith("_"):
        setattr(AsyncCarPark, _name, _awaited(_method))


class _Call:
    """One call. Cancelling its task also cancels the wait in its worker thread."""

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
        """Run a function in a worker thread."""
        return await asyncio.get_running_loop().run_in_executor(self._threads, act)
