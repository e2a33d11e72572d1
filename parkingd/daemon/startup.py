"""Daemon startup, with retries after transient errors.

After a power failure everything starts at once: the disk may be full of logs, not yet mounted, or
read-only during a repair; DHCP may not have assigned the address; other programs may hold all
descriptors. These errors are transient, so the daemon waits and retries. It reports the reason to
the log, to the service manager and to clients of its control socket.

The operating system error in the exception's cause chain decides whether a failure is transient,
whichever part of the daemon raised it. Any other error is permanent and ends the command with exit
status 2.
"""

import asyncio
import contextlib
import errno
import logging
import os
import sqlite3
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Final

import zmq

from parkingd.config import Config
from parkingd.control.server import ControlServer
from parkingd.daemon.shutdown import Shutdown
from parkingd.errors import LocalError
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.system.clock import read_now
from parkingd.system.descriptors import raise_descriptor_limit
from parkingd.system.mounts import missing_mount
from parkingd.system.rundir import ControlLock
from parkingd.system.sdnotify import SOCKET_VARIABLE, ServiceManager

RETRY_S: Final = 2.0
"""The pause between two attempts. Each attempt costs about 0.1 s of one core."""

TRANSIENT: Final = frozenset(
    (
        errno.ENOSPC,
        errno.EDQUOT,
        errno.EIO,
        errno.EROFS,
        errno.EMFILE,
        errno.ENFILE,
        errno.ENOMEM,
        errno.ENOBUFS,
        errno.ESTALE,
        errno.ENOTCONN,
        errno.ETIMEDOUT,
        errno.EHOSTDOWN,
        errno.ENODEV,
        errno.ENXIO,
    )
)
"""Operating system errors that are transient."""

TRANSIENT_AT_BOOT: Final = TRANSIENT | {errno.EADDRNOTAVAIL}
"""Errors that are transient under a service manager, which may start the daemon before the machine
has its address. On the command line, a wrong address fails at once."""

TRANSIENT_SQLITE: Final = frozenset(
    (
        sqlite3.SQLITE_FULL,
        sqlite3.SQLITE_IOERR,
        sqlite3.SQLITE_NOMEM,
        sqlite3.SQLITE_BUSY,
        sqlite3.SQLITE_CANTOPEN,
        sqlite3.SQLITE_READONLY,
    )
)

_log = logging.getLogger("parkingd")


async def run_with_retries(config: Config, run: Callable[[], Awaitable[int]]) -> int:
    """Return the result of ``run``, retrying while it fails with a transient error."""
    raise_descriptor_limit()
    transient = TRANSIENT_AT_BOOT if SOCKET_VARIABLE in os.environ else TRANSIENT
    logged_reason = ""
    while True:
        try:
            return await run()
        except (LocalError, OSError, sqlite3.Error, zmq.ZMQError) as error:
            if not is_transient(error, transient):
                raise
            reason = str(error)
            hint = getattr(error, "hint", "")
        if reason != logged_reason:
            logged_reason = reason
            _log.warning("waiting", extra={"values": {"reason": reason, "hint": hint}})
        if await _wait_for_retry(config, reason, hint):
            return 0


def is_transient(error: BaseException | None, transient: frozenset[int] = TRANSIENT) -> bool:
    """Whether this error was caused by a system condition that may clear by itself."""
    while error is not None:
        if isinstance(error, sqlite3.Error):
            return getattr(error, "sqlite_errorcode", 0) & 0xFF in TRANSIENT_SQLITE
        number = getattr(error, "errno", None)  # An OSError, or an error of libzmq.
        if number is not None:
            return number in transient or _is_below_missing_mount(getattr(error, "filename", None))
        error = error.__cause__
    return False


def _is_below_missing_mount(filename: object) -> bool:
    return isinstance(filename, str | Path) and missing_mount(Path(filename)) is not None


async def _wait_for_retry(config: Config, reason: str, hint: str) -> bool:
    """Wait until the next attempt. Return True if a signal has stopped the daemon."""
    loop = asyncio.get_running_loop()
    shutdown = Shutdown(loop, leave=lambda: None, reload=lambda: None)
    manager = ServiceManager.from_environment(os.environ)
    manager.waiting(f"waiting: {reason}", for_s=10 * RETRY_S)
    manager.tick(read_now().mono_ms)
    with contextlib.closing(manager), _refusing_requests(loop, config, reason, hint):
        try:
            await asyncio.wait_for(shutdown.wait(), RETRY_S)
        except TimeoutError:
            return False
    return True


@contextlib.contextmanager
def _refusing_requests(
    loop: asyncio.AbstractEventLoop, config: Config, reason: str, hint: str
) -> Iterator[None]:
    """Within this context, reply to every control request with the reason for the wait. Does
    nothing if the control socket cannot be opened."""
    failure = Failure(ErrorCode.NOT_READY, f"this node is waiting to start: {reason}", hint)
    with contextlib.ExitStack() as cleanup:
        with contextlib.suppress(LocalError, OSError):
            lock = ControlLock.acquire(config.control_path)
            cleanup.callback(lock.release)
            server = ControlServer(
                loop,
                config.control_path,
                lambda handle, *_request: server.reply(handle, failure),
                lambda handle, _verb: server.reply(handle, failure),
                node=config.name,
            )
            cleanup.callback(server.close)
            server.start_polling()
        yield
