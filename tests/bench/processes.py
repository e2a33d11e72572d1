"""Starts, queries, inspects and stops real daemon processes.

Each lot has its own temporary directory with one HOME (hence one cookie), one runtime directory and
one data directory per node. Nodes bind to loopback, or each to the address of its own machine, and
discover each other through the runtime directory. Multicast DNS is off by default.
"""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from types import TracebackType
from typing import Any, Final

from parkingd.adapters.client import ControlClient, Trouble
from tests.bench.cars import ask
from tests.bench.figures import BenchError, Unavailable
from tests.net.network import Machine

ROOT: Final = Path(__file__).parents[2]
CLUSTER: Final = "default"
START_S: Final = 20.0
STOP_S: Final = 15.0
POLL_S: Final = 0.02
TICK_S: Final = 1 / os.sysconf("SC_CLK_TCK")


def processor_s(pid: int) -> float:
    """The processor time of the process's current threads, in seconds with nanosecond precision."""
    threads = Path(f"/proc/{pid}/task").iterdir()
    return sum(int((it / "schedstat").read_text().split()[0]) for it in threads) / 1e9


def written_bytes(pid: int) -> int:
    """The bytes that the process has caused to be written to a disk, as the kernel counts them."""
    lines = Path(f"/proc/{pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["write_bytes"])


def status_bytes(pid: int, key: str) -> int:
    """A memory size from the status file of the process."""
    for line in Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith(f"{key}:"):
            return int(line.split()[1]) * 1024
    raise BenchError(f"no {key} of process {pid}")


def ctl_command() -> str:
    """The parkingd-ctl of the version under test. Raises Unavailable if it is missing."""
    beside = Path(sys.executable).with_name("parkingd-ctl")
    command = str(beside) if beside.exists() else shutil.which("parkingd-ctl")
    if command is None:
        raise Unavailable("parkingd-ctl is not installed")
    return command


class Node:
    """One running daemon."""

    def __init__(self, name: str, process: subprocess.Popen[bytes], socket: Path, log: Path):
        self.name = name
        self.process = process
        self.socket = socket
        self.log = log
        self._clients: list[ControlClient] = []

    @property
    def pid(self) -> int:
        """The process id of the daemon."""
        return self.process.pid

    def connect(self, wait_s: float = START_S) -> ControlClient:
        """Open a connection, which is closed when the node stops."""
        until_s = time.monotonic() + wait_s
        while True:
            client = ControlClient.connect(self.socket, START_S)
            if not isinstance(client, Trouble):
                self._clients.append(client)
                return client
            if self.process.poll() is not None or time.monotonic() > until_s:
                raise BenchError(
                    f"{self.name} did not start: {client.reason}\n{self._last_lines()}"
                )
            time.sleep(POLL_S)

    def cpu_s(self) -> tuple[float, float]:
        """User and system CPU time since the start, in seconds, with that of ended children."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        user, system, child_user, child_system = map(int, fields[11:15])
        return (user + child_user) * TICK_S, (system + child_system) * TICK_S

    def rss_bytes(self) -> int:
        """Resident memory now."""
        return status_bytes(self.pid, "VmRSS")

    def peak_rss_bytes(self) -> int:
        """Peak resident memory."""
        return status_bytes(self.pid, "VmHWM")

    def wall_s_of(self, event: str) -> float:
        """When this event was first logged. Raises BenchError if it never was."""
        for entry in self._entries():
            if entry.get("event") == event:
                return datetime.fromisoformat(entry["ts"]).timestamp()
        raise BenchError(f"the log of {self.name} has no event {event}")

    def value_of(self, event: str, key: str) -> str:
        """A value of this event's first log line. Raises BenchError if there is none."""
        for entry in self._entries():
            if entry.get("event") == event:
                return str(entry[key])
        raise BenchError(f"the log of {self.name} has no event {event}")

    def events(self) -> Counter[str]:
        """How often each event was logged."""
        return Counter(str(entry.get("event")) for entry in self._entries())

    def _entries(self) -> Iterator[dict[str, Any]]:
        for line in self.log.read_text().splitlines():
            try:
                entry = json.loads(line)
            except ValueError:
                continue
            if isinstance(entry, dict):
                yield entry

    @contextmanager
    def frozen(self) -> Iterator[None]:
        """Freeze the process with SIGSTOP, and always resume it with SIGCONT."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def stop(self, number: int = signal.SIGTERM) -> None:
        """Stop the daemon, and kill it if that takes too long."""
        for client in self._clients:
            client.close()
        self._clients.clear()
        if self.process.poll() is None:
            self.process.send_signal(number)
            try:
                self.process.wait(STOP_S)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()

    def _last_lines(self) -> str:
        return "\n".join(self.log.read_text().splitlines()[-5:])


class Lot:
    """The daemons of one run. Leaving the context stops them and removes their files."""

    directory: Path | None = None
    """The parent of the lots' temporary directories; None for the system default."""
    profile: Path | None = None
    """The directory for profiles of the daemons' loops; None disables profiling."""

    def __init__(self, *flags: str) -> None:
        """``flags`` are passed to every daemon of this lot."""
        self.flags = flags
        self.home = Path(tempfile.mkdtemp(prefix="pkb", dir=self.directory))
        self.nodes: dict[str, Node] = {}

    def __enter__(self) -> Lot:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        for node in self.nodes.values():
            if node.process.poll() is None:
                # Stop all at once. In sequence, each would wait to hand its gates over.
                node.process.send_signal(signal.SIGTERM)
        for node in self.nodes.values():
            node.stop()
        shutil.rmtree(self.home, ignore_errors=True)

    def environment(self) -> dict[str, str]:
        """The environment of the lot's processes, without the caller's parkingd settings."""
        kept = {k: v for k, v in os.environ.items() if not k.startswith(("PARKINGD_", "XDG_"))}
        return kept | {"HOME": str(self.home), "XDG_RUNTIME_DIR": str(self.home)}

    def start(self, name: str, *, mdns: bool = False, machine: Machine | None = None) -> Node:
        """Start or restart a daemon without waiting for it. With ``machine``, it runs there instead
        of on loopback.
        """
        host, interpreter = "127.0.0.1", [sys.executable]
        if machine is not None:
            assert machine.address is not None, "the machine has no address"
            host, interpreter = machine.address, [*machine.prefix, sys.executable]
        if self.profile is not None:
            out = self.profile / f"{self.home.name}-{name}.prof"
            interpreter += ["-m", "cProfile", "-o", str(out)]
        command = [*interpreter, "-m", "parkingd", "--name", name, "--host", host]
        command += ["--log-format", "json", *(() if mdns else ("--no-mdns",))]
        command += self.flags
        log = self.home / f"{name}.log"
        with log.open("ab") as stream:
            process = subprocess.Popen(
                command,
                cwd=ROOT,
                env=self.environment(),
                stdin=subprocess.DEVNULL,
                stdout=stream,
                stderr=stream,
            )
        socket = self.home / "parkingd" / CLUSTER / f"{name}.ctl"
        node = self.nodes[name] = Node(name, process, socket, log)
        return node

    def start_all(self, *names: str, mdns: bool = False) -> list[Node]:
        """Start these daemons and return when each sees all of them and is in sync."""
        nodes = [self.start(name, mdns=mdns) for name in names]
        for node in nodes:
            in_sync(node.connect(), len(self.running()))
        return nodes

    def running(self) -> list[Node]:
        """The nodes that have not ended."""
        return [node for node in self.nodes.values() if node.process.poll() is None]


def in_sync(client: ControlClient, members: int, timeout_s: float = 60.0) -> None:
    """Wait until the node is in sync and sees this many members, including itself."""
    conditions = [["members", members, False], ["synced", 1, False]]
    answer = ask(client, "wait", {"conditions": conditions}, timeout_s)
    if not answer["met"]:
        raise BenchError(f"{client.node} is not in sync: {answer['conditions']}")


def root_of(client: ControlClient) -> str:
    """The hash of the resolved state."""
    return str(ask(client, "status")["root"])


def equal_roots(clients: list[ControlClient], timeout_s: float = 30.0) -> float:
    """Wait until all roots are equal. Returns the `time.time` at which they were."""
    until_s = time.monotonic() + timeout_s
    while len({root_of(client) for client in clients}) > 1:
        if time.monotonic() > until_s:
            raise BenchError("the roots are still unequal")
        time.sleep(POLL_S / 4)
    return time.time()
