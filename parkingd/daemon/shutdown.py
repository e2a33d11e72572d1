"""Daemon shutdown, caused by a signal, by the node or by a bug.

The first signal starts a graceful leave, and a second signal stops the daemon at once. Until the
daemon is serving, no other node knows of it, so the first signal stops it at once. SIGHUP stops
only a daemon that runs in a terminal; any other daemon reloads its credential files.

An uncaught exception in a callback, a task or a thread is a bug. The daemon is fail-stop: it exits
with a crash report, because a partly working daemon is worse than one that restarts. An exception
while one request is served does not get here: see `system.request_errors`.
"""

import asyncio
import contextlib
import logging
import signal
import threading
from collections.abc import Callable, Coroutine, Iterator
from typing import Any, ClassVar

from parkingd.system.hangup import is_in_terminal

_log = logging.getLogger("parkingd")


def run_loop(daemon: Coroutine[Any, Any, int]) -> int:
    """Run the daemon in a new event loop, and return its exit status."""
    with asyncio.Runner() as runner:
        try:
            return runner.run(daemon)
        finally:
            # asyncio closes its wakeup socket before it removes the signal handlers. A signal in
            # between would print a traceback.
            signal.set_wakeup_fd(-1)


class Shutdown:
    """The shutdown state of one daemon. The constructor installs the signal handlers."""

    _latest: ClassVar[Shutdown | None] = None
    """The newest instance. Each start attempt and each pause between two has its own instance. A
    signal that reaches an earlier one is passed on to this one."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, leave: Callable[[], None], reload: Callable[[], None]
    ) -> None:
        """``leave`` starts a graceful leave; called at most once, and only if `is_serving`."""
        self._loop = loop
        self._leave = leave
        self._ended: asyncio.Future[None] = loop.create_future()
        self._is_signalled = False
        self.is_serving = False
        """Other nodes may know of this node, so it must leave the cluster before it exits."""
        loop.set_exception_handler(self._callback_failed)
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, self._signalled)
        loop.add_signal_handler(signal.SIGHUP, self._hung_up if is_in_terminal() else reload)
        earlier, Shutdown._latest = Shutdown._latest, self
        if earlier is not None and earlier._loop is loop and earlier._is_signalled:
            self._signalled()

    @property
    def is_requested(self) -> bool:
        """Whether the daemon is shutting down, so that no new work may start."""
        return self._ended.done()

    async def wait(self) -> None:
        """Wait for shutdown. Raises the error that caused it, if any."""
        await self._ended

    def finish(self, error: BaseException | None) -> None:
        """Shut down now; only the first call has an effect. `wait` raises ``error``, if given."""
        if not self._ended.done():
            if error is None:
                self._ended.set_result(None)
            else:
                self._ended.set_exception(error)

    def task_ended(self, task: asyncio.Task[None]) -> None:
        """A done callback for tasks: a failed task shuts the daemon down."""
        if not task.cancelled() and (error := task.exception()) is not None:
            self.finish(error)

    @contextlib.contextmanager
    def watching_threads(self) -> Iterator[None]:
        """Within this context, an uncaught exception in a thread shuts the daemon down."""
        before = threading.excepthook
        threading.excepthook = self._thread_failed
        try:
            yield
        finally:
            threading.excepthook = before

    def _signalled(self) -> None:
        if Shutdown._latest is not None and Shutdown._latest is not self:
            Shutdown._latest._signalled()
            return
        if not self.is_serving:
            self._is_signalled = True
            self.finish(None)  # No other node knows of this one yet.
            return
        if self._is_signalled:
            _log.warning("stopped_at_once")
            self.finish(None)
            return
        self._is_signalled = True
        self._leave()

    def _hung_up(self) -> None:
        """Handle SIGHUP. The kernel and the shell both send it when the terminal closes, so a
        second SIGHUP does not force an immediate exit."""
        if not self._is_signalled:
            self._signalled()

    def _callback_failed(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        self.finish(error or AssertionError(str(context.get("message"))))

    def _thread_failed(self, failure: threading.ExceptHookArgs) -> None:
        """Called in a thread that died of an uncaught exception."""
        with contextlib.suppress(RuntimeError):  # The loop is already closed.
            self._loop.call_soon_threadsafe(self.finish, failure.exc_value)
