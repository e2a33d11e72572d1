"""Members of etcd on loopback, or on machines of their own: started, frozen and killed."""

import atexit
import json
import signal
import subprocess
from base64 import b64encode
from pathlib import Path
from typing import Any

from parkingd.cli.demo.ports import free_port
from tests.support.http import fetch
from tests.support.polling import until
from tests.system.net.network import Machine, run

_living: set[subprocess.Popen[bytes]] = set()


@atexit.register
def _end_all() -> None:
    for process in _living:
        process.kill()


class EtcdMember:
    """One process of etcd."""

    prefix: tuple[str, ...] = ()
    peer_host = "127.0.0.1"

    def __init__(self, root: Path, name: str, more: tuple[str, ...] = ()) -> None:
        self.root = root
        self.name = name
        self.port, self.peer_port = free_port(), free_port()
        self.more = more
        self.scheme = "http"
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def url(self) -> str:
        return f"{self.scheme}://127.0.0.1:{self.port}"

    @property
    def peer_url(self) -> str:
        return f"http://{self.peer_host}:{self.peer_port}"

    def start(self, everybody: list[EtcdMember]) -> None:
        cluster = ",".join(f"{each.name}={each.peer_url}" for each in everybody)
        words = [
            *self.prefix,
            *("etcd", "--name", self.name, "--data-dir", str(self.root / self.name)),
            *("--listen-client-urls", self.url, "--advertise-client-urls", self.url),
            *("--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url),
            *("--bcrypt-cost", "4"),  # On a busy machine, a slower login misses its deadline.
            *("--initial-cluster", cluster, "--pre-vote", *self.more),
        ]
        with (self.root / f"{self.name}.log").open("ab") as log:
            self.process = subprocess.Popen(words, stdout=log, stderr=log)
        _living.add(self.process)

    def send(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)
        if number == signal.SIGKILL:
            self.process.wait()
            _living.discard(self.process)

    def post(self, path: str, body: dict[str, Any]) -> dict[str, Any]:
        return fetch(f"127.0.0.1:{self.port}", path, body, timeout_s=5).checked().document

    def answers(self) -> bool:
        """Whether it reaches a quorum."""
        try:
            self.post("/v3/kv/range", {"key": b64encode(b"?").decode()})
        except OSError:
            return False
        return True

    def is_leader(self) -> bool:
        try:
            said = self.post("/v3/maintenance/status", {})
        except OSError:
            return False
        return said.get("leader") == said["header"]["member_id"]


class BoxedMember(EtcdMember):
    """A member on a machine of its own. Only programs of that machine can be its clients."""

    def __init__(self, root: Path, name: str, machine: Machine) -> None:
        super().__init__(root, name)
        self.prefix, self.peer_host = machine.prefix, str(machine.address)

    def post(self, path: str, body: dict[str, Any]) -> dict[str, Any]:
        curl = ("curl", "-sSf", "--noproxy", "*", "--max-time", "1", "--data", json.dumps(body))
        try:
            return dict(json.loads(run(*self.prefix, *curl, f"{self.url}{path}")))
        except RuntimeError as error:
            raise OSError(str(error)) from error


class EtcdCluster:
    """One member or several."""

    def __init__(self, root: Path, count: int = 1, more: tuple[str, ...] = ()) -> None:
        root.mkdir(parents=True, exist_ok=True)
        self.members = [EtcdMember(root, f"etcd{place}", more) for place in range(1, count + 1)]

    def __enter__(self) -> EtcdCluster:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        for member in self.members:
            member.send(signal.SIGKILL)

    def start(self) -> None:
        """Start the members that are not running, and wait until every member responds."""
        for member in self.members:
            if member.process is None or member.process.poll() is not None:
                member.start(self.members)
        for member in self.members:
            until(member.answers, f"{member.name} answers")

    @property
    def flags(self) -> tuple[str, ...]:
        """The flags for a daemon, each time with another member first."""
        return tuple(word for each in self.members for word in ("--etcd", each.url))

    def leader(self) -> EtcdMember:
        return until(lambda: [each for each in self.members if each.is_leader()], "a leader")[0]

    def delete(self, prefix: str) -> None:
        """Delete every key with this prefix."""
        last = prefix[:-1] + chr(ord(prefix[-1]) + 1)
        first, last = (b64encode(text.encode()).decode() for text in (prefix, last))
        self.members[0].post("/v3/kv/deleterange", {"key": first, "range_end": last})

    def put(self, key: str, value: str) -> None:
        key, value = (b64encode(text.encode()).decode() for text in (key, value))
        self.members[0].post("/v3/kv/put", {"key": key, "value": value})
