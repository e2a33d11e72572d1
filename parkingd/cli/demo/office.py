"""The office of the demo: tickets, a sign-in link for the user, and a driver who needs help.

Every car has a ticket. One driver is denied, because the misreading could be a stranger's plate,
which `near-match damaged` does not accept. This driver waits at a separate gate: at a busy gate,
the next car would replace the denial before the user sees it.
"""

import os
import secrets
import threading
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Final

from parkingd.cli.demo.car_park_day import GATES, Movement
from parkingd.cli.demo.lanes import HOST, DemoLanes
from parkingd.cli.demo.local_cluster import LocalCluster, Unexpected
from parkingd.cli.demo.nodes import NAMES
from parkingd.cli.demo.proxy import OfficeProxy
from parkingd.cli.top.ink import Line, line
from parkingd.client.answers import UserLink
from parkingd.client.records import answer_to
from parkingd.core.cars.tickets import Ticket
from parkingd.core.time.zones import DAY_MS
from parkingd.formats.lists.import_rows import list_row
from parkingd.protocol.values.limits import IMPORT_ROWS_MAX
from parkingd.system.clock import wall_ms

GATE_NAMES: Final = ("North", "Market", "River", "Side gate")
DRIVER: Final = "QZ-NZ 7197"
READ_AS: Final = "QZ-NZ 7191"
ACCOUNT: Final = "visitor"
TASK: Final = "Open it, and let in the driver who waits."


class DemoOffice:
    """Sets up the office of the demo, and serves it to the visitor until `close`. Raises
    Unexpected."""

    def __init__(self, cluster: LocalCluster, lanes: DemoLanes, say: Callable[[str], None]) -> None:
        self._cluster = cluster
        self._lanes = lanes
        self._say = say
        self._password = secrets.token_hex()
        self.is_visited = False
        lanes.call(NAMES[0], "set_title", {"title": "Demo car park"})
        for gate, name in enumerate(GATE_NAMES, 1):
            lanes.call(NAMES[0], "name_gate", {"gate": gate, "name": name})
        account = {"name": ACCOUNT, "role": "operator"}
        link = answer_to(UserLink, partial(lanes.call, NAMES[0]), "user_add", account).link
        self.proxy = OfficeProxy(lanes.office_ports, self._welcome)
        self.proxy.post("link_accept", link=link.partition("#link=")[2], password=self._password)
        threading.Thread(target=self.proxy.serve_forever, daemon=True).start()

    def close(self) -> None:
        """Close the visitor's port."""
        self.proxy.shutdown()
        self.proxy.server_close()

    def issue_tickets(self, plates: Iterable[str]) -> None:
        """Admit only these cars and the driver. Their tickets end in the course of a year."""
        holders = {it: f"Flat {number}" for number, it in enumerate(sorted(set(plates)), 1)}
        rows = []
        for row, (plate, holder) in enumerate((holders | {DRIVER: "Example Ltd"}).items(), 1):
            until_ms = wall_ms() + (7 + row % 358) * DAY_MS
            rows.append(list_row(row, plate, Ticket(until_ms=until_ms, holder=holder)))
        for start in range(0, len(rows), IMPORT_ROWS_MAX):
            self._lanes.call(NAMES[0], "list_rows", {"rows": rows[start : start + IMPORT_ROWS_MAX]})
        self._lanes.call(NAMES[0], "set_admit", {"admit": "known"})
        self._lanes.call(NAMES[0], "set_near_match", {"near_match": "damaged"})
        self._lanes.root()

    def _welcome(self) -> None:
        self.proxy.post("sign_in", name=ACCOUNT, password=self._password, remember=True)
        self._say(f"the office, for another browser: {self.proxy.link}")
        if not self.is_visited:
            with suppress(Unexpected):  # No daemon runs.
                self._lanes.post(Movement(READ_AS, True, GATES, 0, secrets.token_bytes(16)))
                self.is_visited = True

    @property
    def task(self) -> str:
        """The instructions for a visitor who has no dashboard, and so cannot use its keys."""
        process = self._cluster.processes.get(NAMES[0])
        if process is None or process.poll() is not None:
            return TASK
        return f"{TASK} Then stop {NAMES[0]}: kill -9 {process.pid}"

    def picture(self) -> list[Line]:
        """Two dashboard lines: the link to the office, and what to try there."""
        port = self.proxy.port
        forward = f"  (ssh -L {port}:{HOST}:{port})" if "SSH_CONNECTION" in os.environ else ""
        link = line(("Office: ", "title"), self.proxy.link, (forward, "dim"))
        return [link, line((TASK, "dim"))]
