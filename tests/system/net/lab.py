"""A cluster in which every daemon has its own network namespace, and queries for its tests.

The daemons are those of `tests.support.harness`, observed only through their control sockets. These
are files, so a partition never separates a test from a daemon. Each daemon has its own home,
runtime directory and data directory, and every home has a copy of the cookie.
"""

import shlex
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, Final

from tests.support.harness import COMMAND, Cluster, Daemon, agree, ctl_plain
from tests.support.polling import until
from tests.system.net.network import Machine, Network

COOKIE: Final = "one for all machines"
PORT: Final = 7744
"""The first port that a daemon tries by default."""
TRIO: Final = ("gary", "diane", "joe")
GATES: Final = 6
SPACES: Final = 100_000
"""Of the trio that tests share; its lot is never full."""

Document = dict[str, Any]


class NetLab(Cluster):
    """Daemons on machines of one LAN."""

    def __init__(self, root: Path) -> None:
        super().__init__(root)
        self.network = Network()
        self.machines: dict[str, Machine] = {}
        self.nodes: dict[str, Daemon] = {}
        """The latest daemon of each name."""

    def home_of(self, name: str) -> Path:
        """The home directory of this daemon, with the cookie in it."""
        home = self.root / f"home-{name}"
        home.mkdir(exist_ok=True)
        cookie = home / ".parkingd.cookie"
        if not cookie.exists():
            cookie.touch(mode=0o600)
            cookie.write_text(COOKIE)
        return home

    def machine(self, name: str) -> Machine:
        """The machine of this daemon, created on first use."""
        if name not in self.machines:
            self.machines[name] = self.network.add_machine()
        return self.machines[name]

    def boot(
        self,
        name: str,
        *flags: str | int | Path,
        machine: Machine | None = None,
        mdns: bool = True,
        command: Sequence[str] = COMMAND,
    ) -> Daemon:
        """Start a daemon on its machine, or move it to another one, without waiting for it."""
        if machine is not None:
            self.machines[name] = machine
        daemon = self.start(
            name,
            "--port",
            PORT,
            *flags,
            apart=True,
            mdns=mdns,
            answers=False,
            prefix=self.machine(name).prefix,
            command=command,
            environment={"HOME": str(self.home_of(name))},
        )
        self.nodes[name] = daemon
        return daemon

    def boot_all(self, *names: str, flags: Sequence[str | int] = (), mdns: bool = True) -> None:
        """Start daemons at once and wait until they are one cluster, in sync."""
        for name in names:
            self.machine(name)
        for name in names:
            self.boot(name, *flags, mdns=mdns)
        self.until_together()

    def until_together(self) -> None:
        """Wait until all nodes see each other and are in sync."""
        daemons = self.all()
        for daemon in daemons:
            until(daemon.answers, f"{daemon.name} answers")
        for daemon in daemons:
            daemon.wait_for("ready", f"members={len(daemons)}", "synced")

    def all(self) -> list[Daemon]:
        """The latest daemon of each name."""
        return list(self.nodes.values())

    def others(self, *names: str) -> list[Daemon]:
        """All daemons except these."""
        return [daemon for name, daemon in self.nodes.items() if name not in names]

    def cut(self, ones: Iterable[str], others: Iterable[str]) -> None:
        """Partition the machines of ``ones`` from those of ``others``."""
        self.network.cut(
            [self.machines[name] for name in ones], [self.machines[name] for name in others]
        )

    def cut_one_way(self, sender: str, receiver: str) -> None:
        """Drop traffic from ``sender`` to ``receiver``, but not in the other direction."""
        self.network.cut_one_way(self.machines[sender], self.machines[receiver])

    def close(self) -> None:
        """Stop every daemon, remove the network, then assert that no log has a traceback."""
        try:
            super().close()
        finally:
            self.network.close()


# --- what happens to them ------------------------------------------------------------------------


def last(seconds: float) -> None:
    """Let a fault last for this time. Not for waiting on a condition."""
    time.sleep(seconds)


# --- what they show ------------------------------------------------------------------------------


def admitted(daemon: Daemon, plate: str, gate: int) -> Document:
    """Send `enter` to this daemon, and assert that the car is admitted."""
    decision = daemon.read("enter", plate, gate)
    assert (decision["decision"], decision["reason"]) == ("admitted", "ok"), decision
    return decision


def gates(daemon: Daemon) -> list[Document]:
    """The row of each gate, in order of number."""
    return list(daemon.read("gates")["items"])


def epochs(daemon: Daemon) -> dict[int, int]:
    """The epoch of each gate."""
    return {item["gate"]: item["epoch"] for item in gates(daemon)}


def gates_of(daemon: Daemon, name: str) -> list[int]:
    """The gates that the node of this name serves, as this daemon sees it."""
    return [item["gate"] for item in gates(daemon) if item["owner"] == name]


def gate_counts(daemon: Daemon) -> Counter[str]:
    """How many gates each node serves."""
    return Counter(item["owner"] for item in gates(daemon))


def served_once(daemons: Sequence[Daemon], count: int) -> list[tuple[int, str, int]]:
    """Wait until all agree on one owner per gate; return gate, owner and epoch of each."""
    for daemon in daemons:
        daemon.wait_for(f"gates={count}")

    def table() -> list[tuple[int, str, int]]:
        seen = []
        for daemon in daemons:
            items = gates(daemon)
            if any(item["state"] != "served" or len(item["claims"]) != 1 for item in items):
                return []
            seen.append([(item["gate"], item["owner"], item["epoch"]) for item in items])
        return seen[0] if all(each == seen[0] for each in seen) else []

    found = until(table, f"{daemons} show one owner for each gate")
    assert len(found) == count
    return found


def taken_over(daemons: Sequence[Daemon], name: str, count: int) -> list[tuple[int, str, int]]:
    """Wait until the node of this name serves nothing and others serve everything."""

    def is_replaced() -> bool:
        return not any(name in gate_counts(daemon) for daemon in daemons)

    until(is_replaced, f"{daemons} see others at the gates of {name}")
    table = served_once(daemons, count)
    assert name not in {owner for _, owner, _ in table}
    return table


def shared_out(daemons: Sequence[Daemon], count: int) -> list[tuple[int, str, int]]:
    """Wait until each gate has one owner and the shares differ by at most one."""

    def is_fair() -> bool:
        loads = gate_counts(daemons[0])
        served = [loads[daemon.name] for daemon in daemons]
        return sum(served) == count and max(served) - min(served) <= 1

    until(is_fair, f"{count} gates are shared out among {daemons}")
    return served_once(daemons, count)


def whole(daemons: Sequence[Daemon]) -> str:
    """Wait until all see each other alive and have one checksum, and return it."""
    for daemon in daemons:
        daemon.wait_for(f"members={len(daemons)}", "synced")
    return agree(daemons)


def invited(host: Daemon, *words: str) -> list[str]:
    """The flags that ``invite`` prints, without the name, and with the invitation."""
    answer = ctl_plain("invite", *words, "--control", f"ipc://{host.control}", "-o", "table")
    assert answer.status == 0, answer.err
    assert "it contains the cookie" in answer.err
    program, name, _, *flags, dash, invitation = shlex.split(answer.out)
    assert (program, name, dash) == ("parkingd", "--name", "-")
    return [*flags, invitation]
