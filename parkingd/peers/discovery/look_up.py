"""Runs one blocking DNS lookup in a thread of its own.

A lookup may hang far longer than a shutdown may take. So the thread is a daemon thread, and a
result that arrives after the loop has closed is dropped.
"""

import asyncio
import threading
from collections.abc import Callable
from functools import partial


def look_up_in_thread[T](query: Callable[[], T], name: str) -> asyncio.Future[T]:
    """Return a future for the result of ``query``, or for the OSError or UnicodeError that it
    raises. ``name`` is the name of the thread."""
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T] = loop.create_future()

    def deliver(complete: Callable[[], None]) -> None:
        if not future.done():
            complete()

    def run() -> None:
        try:
            complete = partial(future.set_result, query())
        except (OSError, UnicodeError) as error:
            complete = partial(future.set_exception, error)
        try:
            loop.call_soon_threadsafe(deliver, complete)
        except RuntimeError:
            return  # The daemon has stopped meanwhile.

    threading.Thread(target=run, name=name, daemon=True).start()
    return future
