"""Which local daemon the dashboard watches, and what it asks the other local daemons."""

from __future__ import annotations

import threading
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final

from parkingd.cli.top.reading import read
from parkingd.client.answers import Status
from parkingd.client.control.choice import status_of
from parkingd.system.rundir import Daemon, find_daemons

STATUS_WAIT_S: Final = 1.0
"""A daemon that takes longer to report its status is passed over until the next attempt."""

ISOLATION_WAIT_S: Final = 0.2
"""The timeout for the status of a silent member, which may be frozen. It is short, because it
delays the panel of the replicas."""


class LocalNodes:
    """The watched daemon, and its successor when it stops. Any thread may use this."""

    def __init__(self, socket: Path, fallback_dirs: Sequence[Path] = ()) -> None:
        """``fallback_dirs``: the runtime directories in which to look for a successor. Without any,
        the dashboard waits for the same daemon to return."""
        self._socket = socket
        self._fallback_dirs = fallback_dirs
        self._choosing = threading.Lock()
        self.lot: str | None = None
        """The lot of the watched daemon, once it has reported one."""

    def socket(self) -> Path:
        """The control socket for a new connection. It changes only if the daemon has stopped and
        another one of the same car park responds."""
        with self._choosing:
            running = find_daemons(self._fallback_dirs, self._socket.parent.name)
            if all(daemon.socket != self._socket for daemon in running):
                self._socket = self._successor(running) or self._socket
            return self._socket

    def _successor(self, running: Sequence[Daemon]) -> Path | None:
        """The first daemon of the same car park that is ready, or else responds."""
        is_ready: dict[Path, bool] = {}
        for daemon in running:
            status = _status(daemon, STATUS_WAIT_S)
            if status is not None and self._is_same_car_park(daemon, status):
                is_ready[daemon.socket] = status.ready
        return max(is_ready, key=is_ready.__getitem__, default=None)

    def _is_same_car_park(self, daemon: Daemon, status: Status) -> bool:
        if self.lot is None:  # The daemons of one directory discover each other.
            return daemon.socket.parent == self._socket.parent
        return status.lot is not None and status.lot.lot == self.lot

    def isolated_s(self, names: Collection[str]) -> dict[str, float]:
        """The remaining seconds of isolation, for each of these members that runs on this machine
        and is isolated. An isolation is not replicated, so only the daemon itself knows of it."""
        directory = self._socket.parent
        found = {}
        for daemon in find_daemons([directory.parent], directory.name) if names else ():
            status = _status(daemon, ISOLATION_WAIT_S) if daemon.name in names else None
            if status is not None and status.isolated_s is not None:
                found[daemon.name] = status.isolated_s
        return found


def _status(daemon: Daemon, timeout_s: float) -> Status | None:
    document = status_of(daemon, timeout_s)
    return None if document is None else read(Status, document)
