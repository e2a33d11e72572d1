"""Nodes that a client reaches by their addresses: real daemons, or the fake node behind HTTP."""

import signal
import ssl
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import parkingd
from parkingd.web.api.tokens import Tokens
from tests.support.api import TOKENS, tokens
from tests.support.control_fake import RunningServer
from tests.support.harness import Cluster, Daemon, frozen
from tests.support.http import fetch
from tests.support.polling import TIMEOUT_S, until

TRANSPORTS = ("socket", "http")


def serve_http(server: RunningServer) -> str:
    """Let the fake node accept `TOKENS`, and return its address."""
    file = server.path.with_name("tokens")
    file.write_text("".join(f"{role} {token} {role}\n" for role, token in TOKENS.items()))
    return server.serve_http(Tokens(file))


def control_of(server: RunningServer, transport: str) -> dict[str, str]:
    """The variables by which a client reaches the fake node over one of the `TRANSPORTS`."""
    if transport == "socket":
        return {"PARKINGD_CONTROL": f"ipc://{server.path}"}
    return {"PARKINGD_CONTROL": serve_http(server), "PARKINGD_TOKEN": TOKENS["operator"]}


class RemoteSite:
    """Nodes of one car park that serve HTTPS with the car park's own authority."""

    def __init__(self, cluster: Cluster, *names: str) -> None:
        self.cluster = cluster
        self._flags = ("--api-tokens", tokens(cluster), "--spaces", 5_000)
        self.nodes = {name: self._start(name, 0) for name in names}
        self.ports = {name: it.address("office").port for name, it in self.nodes.items()}
        self.settle()
        self.ca = cluster.root / "ca.crt"
        office, unverified = (
            self.nodes[names[0]].address("office"),
            ssl._create_unverified_context(),
        )
        self.ca.write_text(fetch(office, "/ca.crt", tls=unverified).text)

    def _start(self, name: str, port: int) -> Daemon:
        return self.cluster.start(name, "--office", f"127.0.0.1:{port}", *self._flags, lot=False)

    @contextmanager
    def lost(self, name: str, fault: str) -> Iterator[None]:
        """Lose a node by a ``kill``, ``freeze`` or ``stop``. It then returns at its old address."""
        if fault == "freeze":
            with frozen(self.nodes[name]):
                yield
        else:
            self.nodes[name].end(signal.SIGKILL if fault == "kill" else signal.SIGTERM)
            yield
            self.nodes[name] = self._start(name, self.ports[name])
        self.settle()

    def settle(self) -> None:
        """Wait until all nodes are ready and in sync."""
        for node in self.nodes.values():
            until(node.is_ready, f"{node.name} is ready")
            node.wait_for(f"members={len(self.nodes)}", "synced")

    def urls(self, names: Iterable[str] = ()) -> list[str]:
        """The addresses of these nodes, or of all. The certificates lack this host name."""
        return [f"https://localhost:{self.ports[name]}" for name in names or self.nodes]

    def connect(
        self, role: str = "operator", names: Iterable[str] = (), **more: Any
    ) -> parkingd.CarPark:
        more = {"token": TOKENS[role], "ca": self.ca, "timeout": TIMEOUT_S} | more
        return parkingd.connect(self.urls(names), **more)

    def environment(self, role: str = "operator", names: Iterable[str] = ()) -> dict[str, str]:
        """The variables of a client."""
        file: Path = self.cluster.root / f"{role}.token"
        file.write_text(f"{TOKENS[role]}\n")
        return {
            "PARKINGD_CONTROL": ",".join(self.urls(names)),
            "PARKINGD_TOKEN_FILE": str(file),
            "PARKINGD_CA": str(self.ca),
        }
