"""Three daemons on leaping clocks: requests, restarts and measurements."""

import signal
import sqlite3
import time
from collections.abc import Sequence
from contextlib import closing
from itertools import cycle
from random import Random
from typing import Any, Final, NamedTuple

from parkingd.client.control.client import ControlClient
from parkingd.core.events.records import Tombstone
from parkingd.protocol.wire.codec import unpack_rows_untrusted
from tests import ROOT
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.year.clock import LeapingClock
from tools.bench.cars import ask
from tools.bench.office import sign_in
from tools.bench.processes import processor_s, status_bytes

GATES: Final = 4
TIMEOUT_S: Final = 600.0
"""Enough for a member to catch up on its absence, on a loaded machine."""

_CAR_LINES: Final = "('admitted', 'entered', 'exited', 'unmatched_exit', 'denied')"


class Passage(NamedTuple):
    """A request about a car."""

    verb: str
    plate: str
    time_ms: int | None = None
    """None: now."""


class Stored(NamedTuple):
    """What the files of a node hold."""

    file_bytes: int
    used_bytes: int
    """Without the free pages of the database, and without its write-ahead log."""
    car_lines: int
    oldest_line_ms: int
    tombstones: dict[str, Tombstone]
    """Plate -> one of its tombstones. Concurrent exits leave two."""
    requests: int
    oldest_quarter: int


class Site:
    """The daemons that run, by name."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self._cluster = cluster
        self._random = Random(seed)
        self._clients: dict[str, ControlClient] = {}
        self._boots: dict[str, int] = {}
        self.clock = LeapingClock(cluster.root / "clock")
        self.daemons: dict[str, Daemon] = {}

    def start(self, name: str, *flags: str, boot_id: str = "") -> float:
        """Start a daemon. Returns its processor time until it responded, in seconds."""
        daemon = self.daemons[name] = self._cluster.start(
            name,
            *("--spaces", 100_000, "--gates", GATES, *flags),
            answers=False,
            command=self.clock.command(boot_id or f"boot-{self._boots.get(name, 0)}"),
            environment={"PYTHONPATH": str(ROOT)},
        )
        until(daemon.answers, f"{name} responds", TIMEOUT_S)
        self._clients[name] = daemon.client(TIMEOUT_S)
        return processor_s(daemon.process.pid)

    def stop(self, name: str, *, is_power_cut: bool) -> None:
        """Stop a daemon. After a power cut its machine has another boot id."""
        self._clients.pop(name).close()
        daemon = self.daemons.pop(name)
        if is_power_cut:
            daemon.end()
            self._boots[name] = self._boots.get(name, 0) + 1
        else:
            assert daemon.end(signal.SIGTERM, TIMEOUT_S) == 0, daemon.stderr()

    def settle(self) -> None:
        """Wait until the running daemons see only each other, and have the same record."""
        statuses: list[dict[str, Any]] = []

        def is_settled() -> bool:
            statuses[:] = [self.ask(name, "status") for name in self.daemons]
            return all(
                it["ready"]
                and it["synced"]
                and (it["members"]["alive"], it["members"]["suspect"]) == (len(statuses), 0)
                and it["root"] == statuses[0]["root"]
                for it in statuses
            )

        until(is_settled, lambda: f"in sync: {statuses}", TIMEOUT_S, pause_s_max=0.25)

    def await_counts(self) -> None:
        """Wait until every daemon has counted its lines. A stream of cars postpones that work, and
        with it the expiry of lines, for which a real day has time enough."""
        arguments = {"since_ms": time.time_ns() // 10**6}
        for client, id_ in [(it, it.send("counts", arguments)) for it in self._clients.values()]:
            client.page(id_, time.monotonic() + TIMEOUT_S)

    def await_past(self, name: str) -> None:
        """Wait until this daemon has copied the lines and counts that it lacked."""
        until(
            lambda: self.ask(name, "status")["past"]["complete"],
            f"{name} has the past",
            TIMEOUT_S,
            pause_s_max=1.0,
        )

    def ask(self, name: str, verb: str, **arguments: object) -> dict[str, Any]:
        """The response of this daemon."""
        return ask(self._clients[name], verb, arguments, TIMEOUT_S)

    def send(self, passages: Sequence[Passage], *names: str) -> None:
        """Send these requests to these daemons or to all, in turn, and await the responses."""
        random, clients = self._random, [self._clients[it] for it in names or self._clients]
        random.shuffle(clients)
        sent = []
        for (verb, plate, time_ms), client in zip(passages, cycle(clients)):
            arguments = {"plate": plate, "gate": random.randint(1, GATES)}
            arguments |= {"request": random.randbytes(16)} | (
                {"time_ms": time_ms} if time_ms else {}
            )
            client.send(verb, arguments)
            sent.append(client)
        for client in sent:
            client.receive(time.monotonic() + TIMEOUT_S)

    def resident_bytes(self, name: str) -> int:
        """The resident memory of this daemon."""
        return status_bytes(self.daemons[name].process.pid, "VmRSS")

    def peak_bytes(self, name: str) -> int:
        """The most resident memory that this daemon has had since its start."""
        return status_bytes(self.daemons[name].process.pid, "VmHWM")

    def use_office(self, name: str) -> None:
        """Sign in to the office of this daemon, and load its first view."""
        with sign_in(self._clients[name])() as page:
            page.ask("/v1/office").checked()

    def stored(self, name: str) -> Stored:
        """Read a backup, because the daemon locks its database. A change comes first, because
        collected garbage leaves the disk only with the next commit."""
        self.ask(name, "set_title", title=f"Car park {self._random.random()}")
        path = self._cluster.root / "backup.db"
        self.ask(name, "backup", path=str(path))
        files = self._cluster.data_dir(name).iterdir()
        with closing(sqlite3.connect(path)) as database:
            numbers = database.execute(
                "SELECT (page_count - freelist_count) * page_size,"
                f" (SELECT count(DISTINCT request) FROM journal WHERE type IN {_CAR_LINES}),"
                " (SELECT min(at_ms) FROM journal), (SELECT count(*) FROM request),"
                " (SELECT min(quarter) FROM gate_count)"
                " FROM pragma_page_count, pragma_freelist_count, pragma_page_size"
            ).fetchone()
            rows = [packed for (packed,) in database.execute("SELECT packed FROM record")]
        records = unpack_rows_untrusted(rows)
        tombstones = {it.plate: it for it in records if isinstance(it, Tombstone)}
        path.unlink()
        file_bytes = sum(it.stat().st_size for it in files)
        return Stored(file_bytes, *numbers[:3], tombstones, *numbers[3:])
