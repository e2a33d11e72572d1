"""TCP payload as the kernel counts it, read with `ss` and independent of the daemons.

A loopback connection appears twice, once for each end. Each end counts the payload that it has
received, with CURVE's framing and without TCP and IP headers. The bytes that a node has sent are
those that the far ends have received. Closed connections are not counted.
"""

import re
import shutil
import subprocess
from collections.abc import Iterable
from typing import NamedTuple

from tools.bench.figures import BenchError, Unavailable
from tools.bench.processes import Node

_PID = re.compile(r"pid=(\d+)")
_RECEIVED = re.compile(r"\bbytes_received:(\d+)")


class Ports(NamedTuple):
    """One end of a connection, by its ports: all are on loopback."""

    local: int
    far: int


class End(NamedTuple):
    """The counters of one end of a connection."""

    pid: int
    received: int
    unsent: int
    """Bytes that the far end has not acknowledged."""


Ends = dict[Ports, End]


def ends() -> Ends:
    """Every end of an open TCP connection that belongs to one of our processes."""
    if shutil.which("ss") is None:
        raise Unavailable("bytes are counted with `ss` (iproute2), which is not installed")
    listed = subprocess.run(["ss", "-tinpOH"], capture_output=True, text=True, check=False)
    if listed.returncode != 0:
        raise BenchError(f"ss: {listed.stderr.strip()}")
    found: Ends = {}
    for line in listed.stdout.splitlines():
        pid, received = _PID.search(line), _RECEIVED.search(line)
        _, _, unsent, local, far = line.split()[:5]
        if pid is not None:
            ports = Ports(_port(local), _port(far))
            count = int(received[1]) if received is not None else 0
            found[ports] = End(int(pid[1]), count, int(unsent))
    return found


def _port(address: str) -> int:
    return int(address.rpartition(":")[2])


def received(seen: Ends, node: Node, ports: Iterable[int] | None = None) -> int:
    """Payload bytes that this node has received, on connections to or from these ports."""
    chosen = None if ports is None else set(ports)
    return sum(
        end.received
        for (local, far), end in seen.items()
        if end.pid == node.pid and (chosen is None or local in chosen or far in chosen)
    )


def sent(seen: Ends, node: Node, ports: Iterable[int] | None = None) -> int:
    """Payload bytes from this node that have arrived, on connections to or from these ports."""
    chosen = None if ports is None else set(ports)
    own = {Ports(far, local) for (local, far), end in seen.items() if end.pid == node.pid}
    return sum(
        seen[ports].received
        for ports in own
        if ports in seen and (chosen is None or ports.local in chosen or ports.far in chosen)
    )


def between(seen: Ends, receiver: Node, sender: Node) -> int:
    """Payload bytes that one node has received from the other."""
    return sum(
        end.received
        for (local, far), end in seen.items()
        if end.pid == receiver.pid
        and (other := seen.get(Ports(far, local))) is not None
        and other.pid == sender.pid
    )
