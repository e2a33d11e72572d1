"""Machines of one LAN: network namespaces, plugged into a bridge that has a namespace of its own.

The bridge forwards all traffic between machines, and nftables drops frames there by their input and
output port. So a partition is silent, includes ARP and multicast, and can be one-way.

The name of each namespace contains the id of the process that created it. Namespaces of dead
processes are left over from interrupted runs, and are removed before the first network is created.
"""

import atexit
import ctypes
import functools
import itertools
import os
import shutil
import signal
import subprocess
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final

PREFIX: Final = "pknet"
"""The prefix of every namespace created here; the process id follows it."""
NEEDED: Final = "needs root and network namespaces"
SUBNET: Final = "10.77.0"
MACHINES_MAX: Final = 254

RULES: Final = """
table bridge cuts {
    set pairs { type ifname . ifname; }
    chain forward {
        type filter hook forward priority 0; policy accept;
        iifname . oifname @pairs drop
    }
}
"""
"""Frames between the ports in `pairs` are dropped. The set is empty at first."""

GATEWAY: Final = "172.17.0.1"
INNER: Final = "172.17.0.2"
ROUTER_RULES: Final = """
table ip router {
    chain inbound {
        type nat hook prerouting priority -100;
        %s
    }
    chain outbound { type nat hook postrouting priority 100; oifname eth0 masquerade; }
    chain input { type filter hook input priority 0; iifname eth0 meta l4proto tcp %s; }
}
"""

_counter = itertools.count(1)
_open: list[Network] = []


@functools.cache
def refusal() -> str | None:
    """Why network namespaces cannot be used here; None if they can."""
    if os.geteuid() != 0:
        return NEEDED
    for tool, package in (("ip", "iproute2"), ("nft", "nftables")):
        if shutil.which(tool) is None:
            return f"needs `{tool}` (Debian package {package})"
    _remove_leftovers()
    try:
        Network().close()
    except RuntimeError as error:
        return f"{NEEDED}, which are refused here: {error}"
    return None


@dataclass(frozen=True, slots=True)
class Machine:
    """One network namespace."""

    namespace: str
    address: str | None
    """Its address on the LAN; None if it is not plugged in."""
    port: str = ""
    """The bridge port that it is plugged into."""

    @property
    def prefix(self) -> tuple[str, ...]:
        """The command prefix that runs a program in this namespace."""
        return ("ip", "netns", "exec", self.namespace)

    def enter(self) -> None:
        """Move the calling thread into this namespace. Its new sockets stay there."""
        with open(f"/run/netns/{self.namespace}", "rb") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0) != 0:
                raise RuntimeError(f"setns {self.namespace}: {os.strerror(ctypes.get_errno())}")


@dataclass(slots=True, eq=False)
class Network:
    """A bridge and its machines. Raises RuntimeError when a system command fails."""

    _name: str = field(default_factory=lambda: f"{PREFIX}{os.getpid()}-{next(_counter)}")
    _namespaces: list[str] = field(default_factory=list)
    _cuts: set[tuple[str, str]] = field(default_factory=set)

    def __post_init__(self) -> None:
        _open.append(self)
        try:
            lan = self._add_namespace("lan")
            run("ip", "-n", lan, "link", "add", "lan", "type", "bridge", "mcast_snooping", "0")
            run("ip", "-n", lan, "link", "set", "lan", "up")
            self._nft(RULES)
        except BaseException:
            self.close()
            raise

    @property
    def _lan(self) -> str:
        return self._namespaces[0]

    def add_machine(self, *, plugged: bool = True) -> Machine:
        """Add a machine with a fresh address, or with loopback only if not ``plugged``."""
        number = len(self._namespaces)
        assert number <= MACHINES_MAX
        name = self._add_namespace(str(number))
        if not plugged:
            return Machine(name, None)
        machine = Machine(name, f"{SUBNET}.{number}", f"p{number}")
        self._plug(machine)
        return machine

    def replug(self, machine: Machine) -> None:
        """Replace the machine's network adapter with a new one that has the same address."""
        run("ip", "-n", machine.namespace, "link", "delete", "eth0")
        self._plug(machine)

    def set_carrier(self, machine: Machine, *, is_up: bool) -> None:
        """Pull the machine's cable, or plug it in again."""
        run("ip", "-n", self._lan, "link", "set", machine.port, "up" if is_up else "down")

    def _plug(self, machine: Machine) -> None:
        lan, name, port = self._lan, machine.namespace, machine.port
        cable = ("type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "-n", lan, "link", "add", port, *cable)
        run("ip", "-n", lan, "link", "set", port, "master", "lan", "up")
        run("ip", "-n", name, "addr", "add", f"{machine.address}/24", "dev", "eth0")
        run("ip", "-n", name, "link", "set", "eth0", "up")

    def add_behind_router(
        self, forwards: Mapping[int, int] | None = None, *, verdict: str = "drop"
    ) -> tuple[Machine, Machine]:
        """Add a masquerading router on the LAN, and a machine with the address `INNER` behind it.

        ``forwards`` maps ports of the router to ports of that machine. Any other connection to the
        router gets this nftables ``verdict``.
        """
        router, inner = self.add_machine(), self.add_machine(plugged=False)
        cable = ("type", "veth", "peer", "name", "eth0", "netns", inner.namespace)
        run("ip", "-n", router.namespace, "link", "add", "inside", *cable)
        for machine, device, address in ((router, "inside", GATEWAY), (inner, "eth0", INNER)):
            run("ip", "-n", machine.namespace, "addr", "add", f"{address}/24", "dev", device)
            run("ip", "-n", machine.namespace, "link", "set", device, "up")
        run("ip", "-n", inner.namespace, "route", "add", "default", "via", GATEWAY)
        run(*router.prefix, "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward")
        dnat = "\n".join(
            f"iifname eth0 tcp dport {outer} dnat to {INNER}:{port}"
            for outer, port in (forwards or {}).items()
        )
        run(*router.prefix, "nft", "-f", "-", stdin=ROUTER_RULES % (dnat, verdict))
        return router, inner

    def cut(self, ones: Collection[Machine], others: Iterable[Machine]) -> None:
        """Partition ``ones`` from ``others``."""
        for other in others:
            for one in ones:
                self._cuts |= {(one.port, other.port), (other.port, one.port)}
        self._apply()

    def cut_one_way(self, sender: Machine, receiver: Machine) -> None:
        """Drop traffic from ``sender`` to ``receiver``, but not in the other direction."""
        self._cuts.add((sender.port, receiver.port))
        self._apply()

    def cut_only(self, pairs: Iterable[tuple[Machine, Machine]]) -> None:
        """Drop traffic from the first to the second machine of each pair, and no other."""
        self._cuts = {(sender.port, receiver.port) for sender, receiver in pairs}
        self._apply()

    def heal(self) -> None:
        """Heal all partitions."""
        self._cuts.clear()
        self._apply()

    def close(self) -> None:
        """Remove the namespaces, and end whatever still runs there."""
        _remove(self._namespaces)
        self._namespaces.clear()
        with suppress(ValueError):
            _open.remove(self)

    def _add_namespace(self, name: str) -> str:
        namespace = f"{self._name}-{name}"
        run("ip", "netns", "add", namespace)
        self._namespaces.append(namespace)
        run("ip", "-n", namespace, "link", "set", "lo", "up")
        return namespace

    def _apply(self) -> None:
        """Apply the rules atomically."""
        lines = ["flush set bridge cuts pairs"]
        lines += [f'add element bridge cuts pairs {{ "{a}" . "{b}" }}' for a, b in self._cuts]
        self._nft("\n".join(lines))

    def _nft(self, rules: str) -> None:
        run("ip", "netns", "exec", self._lan, "nft", "-f", "-", stdin=rules)


def run(*words: str, stdin: str = "") -> str:
    """Run a command, and return its output. Raises RuntimeError with its error text."""
    ended = subprocess.run(words, input=stdin, capture_output=True, text=True, check=False)
    if ended.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: {ended.stderr.strip()}")
    return ended.stdout


def kill_processes(namespace: str) -> None:
    """End everything that runs in this namespace."""
    for pid in _quietly("ip", "netns", "pids", namespace).split():
        with suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)


def _remove(namespaces: Iterable[str]) -> None:
    """Remove namespaces, ignoring those that another process has already removed."""
    for name in namespaces:
        kill_processes(name)
        _quietly("ip", "netns", "delete", name)


def _remove_leftovers() -> None:
    """Runs before this process creates any namespace, so those with its id are stale too."""
    names = [line.split()[0] for line in _quietly("ip", "netns", "list").splitlines() if line]
    for name in names:
        maker = name.removeprefix(PREFIX).partition("-")[0]
        if name.startswith(PREFIX) and maker.isdigit() and _is_gone(int(maker)):
            _remove([name])


def _is_gone(pid: int) -> bool:
    return pid == os.getpid() or not os.path.exists(f"/proc/{pid}")


def _quietly(*words: str) -> str:
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout


@atexit.register
def _close_all() -> None:
    while _open:
        _open[-1].close()
