"""Redis as a baseline: one primary and two replicas, each with its own append-only file.

The servers listen on free loopback ports. The client connects to the primary through a Unix socket,
as clients of parkingd do. Every write is on the server's disk before it is acknowledged
(``appendfsync always``), as with parkingd.
"""

from __future__ import annotations

import shutil
import socket
import subprocess
import time
from pathlib import Path
from types import TracebackType
from typing import Final

from tests.bench.figures import BenchError
from tests.ports import free_port

PROGRAM: Final = "redis-server"
REPLICAS: Final = 2
START_S: Final = 20.0
POLL_S: Final = 0.05
ANSWER_S: Final = 30.0
READ_BYTES: Final = 1 << 16

SETTINGS: Final = {
    "bind": "127.0.0.1",
    "save": "",
    "appendonly": "yes",
    "appendfsync": "always",
    "auto-aof-rewrite-percentage": "0",
    "repl-diskless-sync": "yes",
    "repl-diskless-sync-delay": "0",
}


def is_installed() -> bool:
    """Whether Redis is installed."""
    return shutil.which(PROGRAM) is not None


class Connection:
    """A connection that pipelines commands in the Redis protocol."""

    def __init__(self, path: Path) -> None:
        """Raises OSError when no server listens there."""
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(ANSWER_S)
        try:
            self._socket.connect(str(path))
        except OSError:
            self._socket.close()
            raise

    def send(self, *commands: tuple[bytes, ...]) -> None:
        """Send the commands. `answered` reads the replies."""
        self._socket.sendall(b"".join(map(_packed, commands)))

    def answered(self) -> int:
        """Wait for one-line replies, and return how many arrived."""
        data = self._socket.recv(READ_BYTES)
        while not data.endswith(b"\r\n"):
            more = self._socket.recv(READ_BYTES)
            if not more:
                raise BenchError("redis-server has ended")
            data += more
        if b"-" in data:
            raise BenchError(f"redis-server replied {data[:200]!r}")
        return data.count(b"\r\n")

    def info(self) -> str:
        """The server's reply to INFO."""
        self.send((b"INFO",))
        data = self._socket.recv(READ_BYTES)
        length, _, text = data.partition(b"\r\n")
        while len(text) < int(length[1:]) + 2:
            text += self._socket.recv(READ_BYTES)
        return text.decode()

    def close(self) -> None:
        """Close the connection."""
        self._socket.close()


class Peer:
    """Three servers. Leaving the context stops them; the caller removes their directory."""

    def __init__(self, directory: Path) -> None:
        self._sockets = [directory / f"redis{number}.sock" for number in range(1 + REPLICAS)]
        self.processes: list[subprocess.Popen[bytes]] = []
        """The primary, then its replicas."""
        self.connection: Connection | None = None
        port = free_port()
        for path in self._sockets:
            data = path.with_suffix("")
            data.mkdir()
            own = port if path is self._sockets[0] else free_port()
            settings = SETTINGS | {"port": str(own), "unixsocket": str(path), "dir": str(data)}
            if own != port:
                settings["replicaof"] = f"127.0.0.1 {port}"
            file = data / "redis.conf"
            file.write_text(
                "".join(f"{key} {value or chr(34) * 2}\n" for key, value in settings.items())
            )
            with (data / "log").open("wb") as log:
                process = subprocess.Popen(
                    [PROGRAM, str(file)], stdin=subprocess.DEVNULL, stdout=log, stderr=log
                )
            self.processes.append(process)

    def __enter__(self) -> Peer:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        if self.connection is not None:
            self.connection.close()
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait()

    def connect(self) -> Connection:
        """Connect to the primary, once both replicas are in sync and idle."""
        until_s = time.monotonic() + START_S
        for path in reversed(self._sockets):
            while not _is_settled(path, is_replica=path is not self._sockets[0]):
                if time.monotonic() > until_s:
                    raise BenchError(f"{path.name}: not in sync after {START_S:.0f} s")
                time.sleep(POLL_S)
        self.connection = Connection(self._sockets[0])
        return self.connection

    def wait_for_replicas(self) -> None:
        """Wait until the replicas have caught up with the primary."""
        connection = self.connection
        assert connection is not None
        connection.send((b"WAIT", str(REPLICAS).encode(), b"30000"))
        connection.answered()


def _packed(command: tuple[bytes, ...]) -> bytes:
    parts = b"".join(b"$%d\r\n%b\r\n" % (len(part), part) for part in command)
    return b"*%d\r\n%b" % (len(command), parts)


def _is_settled(path: Path, *, is_replica: bool) -> bool:
    try:
        connection = Connection(path)
    except OSError:
        return False
    try:
        found = dict(line.partition(":")[::2] for line in connection.info().splitlines())
    finally:
        connection.close()
    is_linked = found.get("master_link_status") == "up" if is_replica else True
    return is_linked and found.get("aof_rewrite_in_progress") == "0" == found.get("loading")
