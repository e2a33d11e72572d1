"""Workload and checker for tokens and accounts, which operators change at any node.

There are few names, so that a name is removed on one side of a partition while its account gets a
password, or its token is adopted again, on the other.
"""

from typing import TYPE_CHECKING, Final

from parkingd.carpark.api import access_commands as commands
from parkingd.core.lot.access import TOMBSTONE, digest_of, id_of, token_grant
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from parkingd.node.node import Node
    from tests.sim.workloads.workload import Workload

NAMES: Final = ("anna", "ben", "cleo")


class AccessChanges:
    """Adds, adopts, resets and removes, and checks that no removal is ever undone."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("access")
        self._tokens = ["the first token"]
        self._accounts = [id_of(bytes(8))]
        self._held: dict[Node, set[str]] = {}
        """The ids whose tombstones each process has ever held."""
        self._removed_at_end: frozenset[str] | None = None

    def begin(self, every_ms: int) -> None:
        """Schedule changes at this mean interval."""
        if every_ms:
            self._workload.cluster.at(3_000, self._change, every_ms)

    def _change(self, every_ms: int) -> None:
        cluster = self._workload.cluster
        for machine in cluster.running():
            assert machine.node is not None
            self._check(machine.name, machine.node)
        if not self._workload.is_over:
            self._workload.ask(self._command(), lambda _: None)
            pause_ms = 1 + int(self._rng.expovariate(1 / every_ms))
            cluster.at(cluster.time_ms + pause_ms, self._change, every_ms)

    def _command(self) -> commands.AccessChange:
        rng = self._rng
        name, account = rng.choice(NAMES), rng.choice(self._accounts[-4:])
        old = token_grant(digest_of(rng.choice(self._tokens[-4:])), f"{name}-token", "operator")
        if rng.random() < 0.15:
            self._tokens.append(rng.randbytes(8).hex())
            return commands.AddToken(old.name, old.role, self._tokens[-1], by=name)
        if rng.random() < 0.2:
            self._accounts.append(id_of(rng.randbytes(8)))
            kind = commands.LinkUser if len(self._accounts) % 2 else commands.AddUser
            return kind(name, "attendant", self._accounts[-1], by=name)
        return rng.choice(
            (
                commands.AdoptTokens(tokens=(old,), by=name),
                commands.RemoveToken(old.name, by=name),
                commands.RemoveUser(name, by=name),
                commands.SetPassword(account, "a hash"),
                commands.SignOut(account, name * (len(self._tokens) % 2), 0),
            )
        )

    def _check(self, name: str, node: Node) -> None:
        held = self._held.setdefault(node, set())
        held.update(key[1:] for key in node.state.metadata.access if key[0] == TOMBSTONE)
        tokens = map(node.access.token, map(digest_of, self._tokens))
        for grant in (*tokens, *map(node.access.account, self._accounts)):
            if grant is not None and grant.id in held:
                raise Violation("access", f"{name} accepts {grant.name} after it held its removal")

    def check_final(self, name: str, node: Node) -> None:
        """Check that all nodes have the same removals, and the secret of everything else."""
        self._check(name, node)
        if self._removed_at_end is None:
            self._removed_at_end = node.access.removed
        if node.access.removed != self._removed_at_end or node.access.lacks_secrets:
            raise Violation("access", f"{name} lacks a removal or a secret")
