"""The daemons of the benchmark: those of the tests' harness, with measurements.

Nodes bind to their default ports on loopback, or each to the address of its own machine, and
discover each other through the runtime directory. Multicast DNS is off by default.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from parkingd.client.control.client import ControlClient
from parkingd.client.errors import Error
from tests.support.harness import Cluster, Daemon
from tests.support.outcomes import outcome
from tests.system.net.network import Machine
from tools.bench.cars import ask
from tools.bench.figures import BenchError, Unavailable

CLUSTER: Final = "default"
START_S: Final = 60.0
POLL_S: Final = 0.02
TICK_S: Final = 1 / os.sysconf("SC_CLK_TCK")


def processor_s(pid: int) -> float:
    """The processor time of the process, in seconds with nanosecond precision."""
    process_clock = ~pid << 3 | 2  # As `clock_getcpuclockid` computes it.
    return time.clock_gettime(process_clock)


def cpu_s(pid: int) -> tuple[float, float]:
    """User and system CPU time in seconds, with that of ended threads and children."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    user, system, child_user, child_system = map(int, fields[11:15])
    return (user + child_user) * TICK_S, (system + child_system) * TICK_S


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
    beside = Path(Lot.python[0]).with_name("parkingd-ctl")
    command = str(beside) if beside.exists() else shutil.which("parkingd-ctl")
    if command is None:
        raise Unavailable("parkingd-ctl is not installed")
    return command


class Node(Daemon):
    """A daemon whose use of the machine is measured."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._clients: list[ControlClient] = []

    @property
    def pid(self) -> int:
        """The process id of the daemon."""
        return self.process.pid

    def connect(self, wait_s: float = START_S) -> ControlClient:
        """Open a connection, which is closed when the node stops."""
        until_s = time.monotonic() + wait_s
        while True:
            client = outcome(ControlClient.connect, self.control, START_S)
            if not isinstance(client, Error):
                self._clients.append(client)
                return client
            if not self.is_running or time.monotonic() > until_s:
                raise BenchError(
                    f"{self.name} did not start: {client.reason}\n{self.stderr()[-1000:]}"
                )
            time.sleep(POLL_S)

    def cpu_s(self) -> tuple[float, float]:
        """User and system CPU time since the start, in seconds, with that of ended children."""
        return cpu_s(self.pid)

    def rss_bytes(self) -> int:
        """Resident memory now."""
        return status_bytes(self.pid, "VmRSS")

    def peak_rss_bytes(self) -> int:
        """Peak resident memory."""
        return status_bytes(self.pid, "VmHWM")

    def stop(self, number: int = signal.SIGTERM) -> None:
        """Stop the daemon, and kill it if that takes too long."""
        while self._clients:
            self._clients.pop().close()
        with suppress(subprocess.TimeoutExpired):
            self.end(number)
        self.end()


class Lot(Cluster):
    """The daemons of one run. Leaving the context stops them and removes their files."""

    daemon_type = Node
    directory: Path | None = None
    """The parent of the lots' temporary directories; None for the system default."""
    profile: Path | None = None
    """The directory for profiles of the daemons' loops; None disables profiling."""
    python: tuple[str, ...] = (sys.executable,)
    """The interpreter of the daemons, which decides their version."""
    release: str | None = None
    """The version of that interpreter; None for the working tree."""

    def __init__(self, *flags: str) -> None:
        """``flags`` are passed to every daemon of this lot."""
        super().__init__(Path(tempfile.mkdtemp(prefix="pkb", dir=self.directory)))
        self.flags = flags
        self.nodes: dict[str, Node] = {}

    def close(self) -> None:
        for node in self.nodes.values():
            if (status := node.process.poll()) not in (None, 0, -signal.SIGKILL):
                print(f"{node.name} ended with {status}: {node.stderr()[-1000:]}", file=sys.stderr)
        # Stop all at once. In sequence, each would wait to hand its gates over.
        for node in self.running():
            node.process.terminate()
        for node in self.nodes.values():
            node.stop()
        try:
            super().close()
        finally:
            shutil.rmtree(self.root, ignore_errors=True)

    def start(self, name: str, *, mdns: bool = False, machine: Machine | None = None) -> Node:
        """Start or restart a daemon without waiting for it. With ``machine``, it runs there instead
        of on loopback.
        """
        host, interpreter = "127.0.0.1", [*self.python]
        if machine is not None:
            assert machine.address is not None, "the machine has no address"
            host, interpreter = machine.address, [*machine.prefix, *self.python]
        if self.profile is not None:
            out = self.profile / f"{self.root.name}-{name}.prof"
            interpreter += ["-m", "cProfile", "-o", str(out)]
        command = [*interpreter, "-m", "parkingd", "--name", name, "--host", host]
        command += ["--log-format", "json", *(() if mdns else ("--no-mdns",))]
        control = self.runtime / "parkingd" / CLUSTER / f"{name}.ctl"
        node = self.nodes[name] = self._launch(name, [*command, *self.flags], control)
        return node

    def start_all(self, *names: str, mdns: bool = False) -> list[Node]:
        """Start these daemons and return when each sees all of them and is in sync."""
        nodes = [self.start(name, mdns=mdns) for name in names]
        for node in nodes:
            in_sync(node.connect(), len(self.running()))
        return nodes

    def running(self) -> list[Node]:
        """The nodes that have not ended."""
        return [node for node in self.nodes.values() if node.is_running]


def in_sync(client: ControlClient, members: int, timeout_s: float = 60.0) -> None:
    """Wait until the node is in sync and sees this many members, including itself."""
    conditions = [["members", members, False], ["synced", 1, False]]
    answer = ask(client, "wait", {"conditions": conditions}, timeout_s)
    if not answer["met"]:
        raise BenchError(f"{client.node} is not in sync: {answer['conditions']}")


def checksum_of(client: ControlClient) -> str:
    """The hash of the resolved state."""
    return str(ask(client, "status")["root"])


def equal_checksums(clients: list[ControlClient], timeout_s: float = 30.0) -> float:
    """Wait until all checksums are equal. Returns the `time.time` at which they were."""
    until_s = time.monotonic() + timeout_s
    while len({checksum_of(client) for client in clients}) > 1:
        if time.monotonic() > until_s:
            raise BenchError("the checksums are still unequal")
        time.sleep(POLL_S / 4)
    return time.time()
