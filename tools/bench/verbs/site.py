"""One node with all its ports, a month of cars and one gate with devices, and what it spends."""

import sqlite3
import ssl
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import batched
from threading import Thread
from typing import Final

import parkingd
from parkingd.devices.barriers.stand_in import StandInRelay
from parkingd.storage.disk.data_dir import DATABASE_FILE
from parkingd.storage.history.journal_table import greatest_seq, insert_lines
from tests.support.api import TOKENS, tokens
from tests.support.http import Connection, fetch, json_headers
from tools.bench.cars import wait_until_counted
from tools.bench.figures import BenchError
from tools.bench.idleness import BACKGROUND_S, wait_until_idle
from tools.bench.processes import Lot, Node, processor_s
from tools.bench.verbs import turn_timer
from tools.bench.verbs.record import GATES, Record

NAME: Final = "ann"
TIME_ZONE: Final = "Europe/Berlin"
TIMEOUT_S: Final = 300.0
CAMERA: Final = "north"
DEVICES: Final = f"""
[gates.{GATES}]
direction = "in"
barrier = {{ kind = "shelly", host = "127.0.0.1:%d", input = "open-only" }}

[cameras.{CAMERA}]
gate = {GATES}
direction = "in"
plate = "plate"
id = "id"
"""
QUIET_S: Final = 0.01


@dataclass
class Spent:
    """The processor time that the daemon has spent on one request."""

    total_ms: float = 0
    longest_turn_ms: float = 0


class _Inbox(BaseHTTPRequestHandler):
    """Accepts every notification."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response_only(200)
        self.end_headers()


class Site:
    """The node, and a client for each of its ports."""

    def __init__(self, record: Record, cleanup: ExitStack) -> None:
        self.record = record
        self.lot = cleanup.enter_context(Lot())
        turn_file = self.lot.root / "longest-turn"
        self._longest_turn_s = turn_timer.shared_number(turn_file)
        self.lot.python = (sys.executable, "-P", turn_timer.__file__, str(turn_file))
        self.lot.flags = (
            *("--gates", str(GATES), "--spaces", str(record.size.spaces)),
            *("--api", "127.0.0.1:0", "--office", "127.0.0.1:0", "--ops", "127.0.0.1:0"),
            *("--api-tokens", str(tokens(self.lot))),
        )
        self._fill()
        self.node = self._start()
        self.control = self.node.connect()
        self.local = cleanup.enter_context(self._connect(self.node))
        self.remote = cleanup.enter_context(self._connect_remotely())
        self.inbox = cleanup.enter_context(HTTPServer(("127.0.0.1", 0), _Inbox))
        Thread(target=self.inbox.serve_forever, daemon=True).start()
        cleanup.callback(self.inbox.shutdown)
        relay = cleanup.enter_context(StandInRelay("127.0.0.1", 0, lambda _: None))
        self.devices = DEVICES % relay.port
        self.local.apply_devices(self.devices)
        wait_until_idle(self.node.pid)

    def http(self, port: str) -> Connection:
        """A new connection to the port ``api`` or ``ops``, with the token of an operator."""
        headers = json_headers(TOKENS["operator"])
        return Connection(self.node.address(port), headers, timeout_s=TIMEOUT_S)

    @contextmanager
    def spending(self) -> Iterator[Spent]:
        """Measure the daemon within this context, and until it is idle again."""
        wait_until_idle(self.node.pid, QUIET_S)
        spent, before_s = Spent(), processor_s(self.node.pid)
        self._longest_turn_s[0] = 0
        yield spent
        spent.total_ms = 1000 * (wait_until_idle(self.node.pid, QUIET_S) - before_s)
        spent.longest_turn_ms = 1000 * self._longest_turn_s[0]
        if not spent.longest_turn_ms:
            raise BenchError("the turns of the daemon's event loop are not timed")

    def _fill(self) -> None:
        """Write the old lines into the stopped database. The last day is imported, so that the node
        has that day's request ids and tombstones."""
        self._start().stop()
        (path,) = self.lot.home.rglob(DATABASE_FILE)
        with closing(sqlite3.connect(path)) as connection, connection:
            connection.execute("PRAGMA cache_size = -200000")
            old_lines = self.record.old_lines(greatest_seq(connection) + 1)
            for lines in batched(old_lines, 1_000, strict=False):
                insert_lines(connection, lines)
        node = self._start()
        with self._connect(node) as park:
            park.set("time-zone", TIME_ZONE)
            results = (
                park.list_plates(self.record.known),
                park.list_plates(self.record.second_periods()),
                park.import_cars(self.record.last_day()),
            )
        if failed := [row for result in results for row in result.failed]:
            raise BenchError(f"the site lacks {len(failed)} rows: {failed[0].reason}")
        wait_until_counted(node.connect(), BACKGROUND_S)
        node.stop()

    def _start(self) -> Node:
        (node,) = self.lot.start_all(NAME)
        node.wait_for("ready", f"gates={GATES}", timeout_s=TIMEOUT_S)
        return node

    def _connect(self, node: Node) -> parkingd.CarPark:
        return parkingd.connect(control=f"ipc://{node.control}", timeout=TIMEOUT_S)

    def _connect_remotely(self) -> parkingd.CarPark:
        office, ca = self.node.address("office"), self.lot.root / "ca.crt"
        ca.write_text(fetch(office, "/ca.crt", tls=ssl._create_unverified_context()).text)
        token = TOKENS["operator"]
        return parkingd.connect(f"https://{office}", token=token, ca=ca, timeout=TIMEOUT_S)
