"""The asyncio client: the methods of `CarPark` as coroutines.

Each call runs in a worker thread on its own connection. Calls can therefore overlap, a long list
does not block the event loop, and all guarantees of `CarPark` apply.

Three classes of calls have separate threads, so that no class delays another: calls that record a
car, calls that wait (`watch`, `log`, `wait`), and all others. The wait for a thread is part of a
call's timeout.
"""

import asyncio
import threading
import time
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from functools import partial, wraps
from types import TracebackType
from typing import Any, Concatenate, Final, NoReturn, cast

from parkingd.client.answers import Event
from parkingd.client.car_park import CarPark, Requests
from parkingd.client.connections import Connections, error_of
from parkingd.client.control.client import GRACE_S, timed_out
from parkingd.client.events import Events
from parkingd.client.operations.conventions import LONGER_TIMEOUTS_S

THREADS_MAX: Final = 32
"""The limit on concurrent calls about cars, and on other calls that do not wait; further calls
queue. Each call holds a connection, which uses one file descriptor."""

WAITING_MAX: Final = 256
"""The limit on concurrent calls of `watch`, `log` and `wait`. A daemon has the same limit for
waiting readers."""

_CARS: Final = ("enter", "track", "exit", "back_out")
_WAITING: Final = ("watch", "log", "wait")


def _awaited[**P, T](
    method: Callable[Concatenate[CarPark, P], T],
) -> Callable[Concatenate[AsyncCarPark, P], Coroutine[Any, Any, T]]:
    @wraps(method)
    async def awaited(self: AsyncCarPark, /, *args: P.args, **kwargs: P.kwargs) -> T:
        name = method.__name__
        timeout_s = kwargs.get("timeout", max(self._timeout_s, LONGER_TIMEOUTS_S.get(name, 0)))
        with self._begin(name) as call:
            act = partial(method, call.car_park, *args, **kwargs)
            # Once the call is over, the method only raises its error, which has its request id.
            return await call.run(act, cast("float", timeout_s), instead=act)

    return awaited


def _iterated[**P](
    method: Callable[Concatenate[CarPark, P], Events],
) -> Callable[Concatenate[AsyncCarPark, P], AsyncIterator[Event]]:
    @wraps(method)
    async def iterated(
        self: AsyncCarPark, /, *args: P.args, **kwargs: P.kwargs
    ) -> AsyncIterator[Event]:
        def fail() -> NoReturn:
            raise error_of(timed_out(self._connections.name))

        with self._begin(method.__name__) as call:
            begin = partial(method, call.car_park, *args, **kwargs)
            events = await call.run(begin, self._timeout_s, instead=fail)
            while not self._connections.is_closed:
                if (page := await call.run(events.next_page, self._timeout_s, fail)) is None:
                    return
                for event in page:
                    yield event

    return iterated


class AsyncCarPark(Requests):
    """The asyncio client for a car park, with the methods of `CarPark` as coroutines. `log`, `past`
    and `watch` are async iterators, which start when iterated."""

    def __init__(self, connections: Connections, timeout_s: float) -> None:
        """Programs call `parkingd.connect_async` instead."""
        self._connections = connections
        self._timeout_s = timeout_s
        self._cars = ThreadPoolExecutor(THREADS_MAX, "parkingd cars")
        self._waiting = ThreadPoolExecutor(WAITING_MAX, "parkingd waiting")
        self._others = ThreadPoolExecutor(THREADS_MAX, "parkingd")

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
        for threads in (self._cars, self._waiting, self._others):
            threads.shutdown(wait=False)

    def _begin(self, method: str) -> _AwaitedCall:
        """The context of a new call of this method."""
        threads = self._waiting if method in _WAITING else self._others
        return _AwaitedCall(
            self._connections, self._timeout_s, self._cars if method in _CARS else threads
        )

    log = _iterated(CarPark.log)
    past = _iterated(CarPark.past)
    watch = _iterated(CarPark.watch)


for _name, _method in vars(Requests).items():
    if not _name.startswith("_"):
        setattr(AsyncCarPark, _name, _awaited(_method))


class _AwaitedCall:
    """One call. Cancelling its task also cancels the wait in its worker thread."""

    def __init__(
        self, connections: Connections, timeout_s: float, threads: ThreadPoolExecutor
    ) -> None:
        self._connections = connections
        self._threads = threads
        self._is_over = threading.Event()
        self.car_park = CarPark(connections, timeout_s, lambda: not self._is_over.is_set())

    def __enter__(self) -> _AwaitedCall:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._is_over.set()

    async def run[T](self, act: Callable[[], T], wait_s: float, instead: Callable[[], T]) -> T:
        """Run ``act`` in a worker thread. If none is free within ``wait_s``, end the call and run
        ``instead`` here."""
        if self._connections.is_closed:
            return act()  # It raises at once.
        began_s = time.monotonic()

        def work() -> T:
            self.car_park._waited_s = time.monotonic() - began_s
            return act()

        submitted = self._threads.submit(work)
        result = asyncio.wrap_future(submitted)
        try:
            await asyncio.wait([result], timeout=wait_s if wait_s > 0 else GRACE_S)
            if not submitted.cancel():
                return await result
        finally:
            result.cancel()
        self._is_over.set()
        self.car_park._waited_s = time.monotonic() - began_s
        return instead()
