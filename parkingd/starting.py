"""Start a daemon as soon as the machine lets it.

After a power cut everything starts at once: the disk is full of logs, or not mounted yet, or is
being repaired and read-only; the address has not come by DHCP; other programs have taken all
descriptors. These troubles pass without a change of the configuration, so the daemon waits. It says
what it waits for in the log, to the service manager and to clients of its control socket. A daemon
that had to begin again while it ran, and could not, waits in the same way.

The error of the operating system below our own error tells whether a trouble may pass, whichever
part of the daemon met it. Every other error ends the command, with exit status 2: trying again does
not help.
"""

from __future__ import annotations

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

from parkingd.adapters.control.server import ControlServer
from parkingd.adapters.system.clock import read_now
from parkingd.adapters.system.descriptors import take_descriptors
from parkingd.adapters.system.rundir import ControlLock
from parkingd.adapters.system.sdnotify import SOCKET_VARIABLE, ServiceManager
from parkingd.config import Config
from parkingd.ending import Ending
from parkingd.errors import LocalError
from parkingd.protocol.api.outcomes import ErrorCode, Failure

RETRY_S: Final = 2.0
"""The pause between two attempts. Each attempt costs about 0.1 s of one core."""

PASSING: Final = frozenset(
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
"""Errors of the operating system that may pass."""

PASSING_AT_BOOT: Final = PASSING | {errno.EADDRNOTAVAIL}
"""Errors that may pass under a service manager, which may start the daemon before the machine has
its address. A person who types the address of another machine is told at once."""

PASSING_SQLITE: Final = frozenset(
    (
        sqlite3.SQLITE_FULL,
        sqlite3.SQLITE_IOERR,
        sqlite3.SQLITE_NOMEM,
        sqlite3.SQLITE_BUSY,
        sqlite3.SQLITE_CANTOPEN,
        sqlite3.SQLITE_READONLY,
    )
)

FSTAB: Final = Path("/etc/fstab")

_log = logging.getLogger("parkingd")


async def run_when_possible(config: Config, run: Callable[[], Awaitable[int]]) -> int:
    """The result of ``run``, which is called again while it fails for a reason that may pass."""
    take_descriptors()
    passing = PASSING_AT_BOOT if SOCKET_VARIABLE in os.environ else PASSING
    told = ""
    while True:
        try:
            return await run()
        except (LocalError, OSError, sqlite3.Error, zmq.ZMQError) as error:
            if not may_pass(error, passing):
                raise
            reason, hint = str(error), getattr(error, "hint", "")
        if reason != told:
            told = reason
            _log.warning("waiting", extra={"values": {"reason": reason, "hint": hint}})
        if await _is_stopped_meanwhile(config, reason, hint):
            return 0


def may_pass(error: BaseException | None, passing: frozenset[int] = PASSING) -> bool:
    """Whether the machine refused something that it may allow later."""
    while error is not None:
        if isinstance(error, sqlite3.Error):
            return getattr(error, "sqlite_errorcode", 0) & 0xFF in PASSING_SQLITE
        number = getattr(error, "errno", None)  # An OSError, or an error of libzmq.
        if number is not None:
            return number in passing or _is_below_missing_mount(getattr(error, "filename", None))
        error = error.__cause__
    return False


def _is_below_missing_mount(filename: object) -> bool:
    """Whether this path belongs on a file system of ``/etc/fstab`` that is not mounted."""
    if not isinstance(filename, str | Path):
        return False
    try:
        entries = [line.split() for line in FSTAB.read_text().splitlines()]
    except (OSError, ValueError):
        return False
    mounts = {entry[1] for entry in entries if len(entry) > 1 and not entry[0].startswith("#")}
    path = Path(filename).absolute()
    return any(str(each) in mounts and not each.is_mount() for each in (path, *path.parents))


async def _is_stopped_meanwhile(config: Config, reason: str, hint: str) -> bool:
    """Wait until the next attempt; True if a signal has ended the daemon."""
    loop = asyncio.get_running_loop()
    ending = Ending(loop, leave=lambda: None)
    manager = ServiceManager.from_environment(os.environ)
    manager.waiting(f"waiting: {reason}", for_s=10 * RETRY_S)
    manager.tick(read_now().mono_ms)
    with contextlib.closing(manager), _answering(loop, config, reason, hint):
        try:
            await asyncio.wait_for(ending.wait(), RETRY_S)
        except TimeoutError:
            return False
    return True


@contextlib.contextmanager
def _answering(
    loop: asyncio.AbstractEventLoop, config: Config, reason: str, hint: str
) -> Iterator[None]:
    """Meanwhile tell clients of the control socket why the daemon waits, unless the socket cannot
    be made either."""
    failure = Failure(ErrorCode.NOT_READY, f"this node waits: {reason}", hint)
    with contextlib.ExitStack() as undo:
        with contextlib.suppress(LocalError, OSError):
            lock = ControlLock.acquire(config.control_path)
            undo.callback(lock.release)
            server = ControlServer(
                loop,
                config.control_path,
                lambda handle, _command, _until_ms: server.reply(handle, failure),
                lambda handle, _verb: server.reply(handle, failure),
                node=config.name,
            )
            undo.callback(server.close)
            server.start_polling()
        yield
