"""Which local daemon the dashboard watches, and what it asks the other local daemons."""

import threading
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from typing import Final

from parkingd.cli.top.reading import read
from parkingd.cli.top.sides import Side
from parkingd.client.answers import ReplicaList, Status
from parkingd.client.control.choice import status_of
from parkingd.client.control.client import ControlClient, Endpoint
from parkingd.client.errors import Error
from parkingd.system.rundir import RunningDaemon, find_daemons

STATUS_WAIT_S: Final = 1.0
"""A daemon that takes longer to report its status is passed over until the next attempt."""

SIDE_WAIT_S: Final = 0.6
"""The timeout for a request to a silent member. If halved, `replicas` may not finish its own wait
for the members. If doubled, the panel of the replicas lags while a member is frozen."""


class LocalNodes:
    """The watched daemon, and its successor when it stops or freezes. Thread-safe."""

    def __init__(self, socket: Path, fallback_dirs: Sequence[Path] = ()) -> None:
        """``fallback_dirs``: the runtime directories in which to look for a successor. Without any,
        the dashboard waits for the same daemon to return."""
        self._socket = socket
        self._fallback_dirs = fallback_dirs
        self._choosing = threading.Lock()
        self.lot: str | None = None
        """The lot of the watched daemon, once it has reported one."""

    def endpoint(self) -> Path:
        """The control socket for a new connection. It changes if the daemon has stopped and
        another one of the same car park responds."""
        with self._choosing:
            running = find_daemons(self._fallback_dirs, self._socket.parent.name)
            if all(daemon.socket != self._socket for daemon in running):
                self._socket = self._successor(running) or self._socket
            return self._socket

    def is_watched(self, socket: Endpoint) -> bool:
        """Whether this is still the socket of the watched daemon. It does not block."""
        return socket == self._socket

    def pass_over(self, socket: Endpoint) -> None:
        """Leave the daemon at this socket, which does not respond, if there is a successor."""
        with self._choosing:
            if self.is_watched(socket):
                running = find_daemons(self._fallback_dirs, self._socket.parent.name)
                others = [daemon for daemon in running if daemon.socket != socket]
                self._socket = self._successor(others) or self._socket

    def _successor(self, running: Sequence[RunningDaemon]) -> Path | None:
        """The first daemon of the same car park that is ready, or else responds."""
        is_ready: dict[Path, bool] = {}
        for daemon in running:
            status = _status(daemon, STATUS_WAIT_S)
            if status is not None and self._is_same_car_park(daemon, status):
                is_ready[daemon.socket] = status.ready
        return max(is_ready, key=is_ready.__getitem__, default=None)

    def _is_same_car_park(self, daemon: RunningDaemon, status: Status) -> bool:
        if self.lot is None:  # The daemons of one directory discover each other.
            return daemon.socket.parent == self._socket.parent
        return status.lot is not None and status.lot.lot == self.lot

    def sides(self, names: Collection[str]) -> list[Side]:
        """The answers of those of these members that run on this machine and respond. They are
        asked concurrently, so any number of frozen ones costs one timeout."""
        directory = self._socket.parent
        running = find_daemons([directory.parent], directory.name) if names else ()
        daemons = [daemon for daemon in running if daemon.name in names]
        if not daemons:
            return []
        with ThreadPoolExecutor(len(daemons)) as threads:
            return [side for side in threads.map(self._side, daemons) if side is not None]

    def _side(self, daemon: RunningDaemon) -> Side | None:
        status = _status(daemon, SIDE_WAIT_S)
        if status is None or not self._is_same_car_park(daemon, status):
            return None
        try:
            client = ControlClient.connect(daemon.socket, SIDE_WAIT_S)
        except Error:
            return None
        with closing(client), suppress(Error):
            return Side(status, read(ReplicaList, client.call("replicas", {})))
        return Side(status, None)


def _status(daemon: RunningDaemon, timeout_s: float) -> Status | None:
    document = status_of(daemon, timeout_s)
    return None if document is None else read(Status, document)
