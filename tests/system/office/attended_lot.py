"""Three nodes with offices behind one address, four gates, and a stand-in relay.

``python -m tests.system.office.attended_lot FILE`` saves the first view as a picture:
docs/images/office.png.
"""

import select
import socket
import socketserver
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import Cluster, Daemon
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.office.desk import Desk
from tests.system.office.office import SPACES, day_of_cars

GATES: Final = {1: "North, in", 2: "North, out", 3: "River, in", 4: "River, out"}
PASSWORD: Final = "three plain words"


class SharedAddress(socketserver.ThreadingTCPServer):
    """Stands in for keepalived: each connection goes to the first node that accepts it."""

    daemon_threads = True

    def __init__(self, ports: list[int]) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self._ports = ports

    def finish_request(self, request: socket.socket, client_address: object) -> None:
        """Copy bytes both ways until one side closes."""
        for port in self._ports:
            with (
                suppress(ConnectionRefusedError),
                socket.create_connection(("127.0.0.1", port)) as node,
            ):
                with suppress(OSError):
                    while data := (ready := select.select([request, node], [], [])[0][0]).recv(
                        65536
                    ):
                        (node if ready is request else request).sendall(data)
                return


@dataclass
class AttendedLot:
    """The running car park. The shared address leads to the first daemon that is alive."""

    daemons: list[Daemon]
    url: str
    pulses: list[Received]
    token: str
    relay_is_down: threading.Event = field(default_factory=threading.Event)
    """While it is set, the relay neither switches nor confirms."""

    @property
    def last(self) -> Daemon:
        """The node that stays alive. The cameras post to it."""
        return self.daemons[-1]

    def arrive(self, plate: str, gate: int) -> None:
        """The camera of a gate reads a plate, and posts again if a busy node has done nothing."""
        path, headers = f"/v1/gates/{gate}/plates", json_headers(self.token)

        def is_posted() -> bool:
            response = fetch(self.last.address("api"), path, {"plate": plate}, headers)
            if response.status == 504 and "nothing was done" in response.text:
                return False
            response.checked()
            return True

        until(is_posted, f"{plate} is posted")

    def pulses_at(self, gate: int) -> int:
        """How many pulses the barrier of this gate has got."""
        return sum(pulse.number == gate for pulse in self.pulses)

    def sign_in(self, desk: Desk, name: str, role: str, url: str | None = None) -> None:
        """Add an account, and follow its link."""
        link = self.daemons[0].read("user", "add", name, role)["link"]
        desk.open(f"{url or self.url}#{urlsplit(link).fragment}")
        desk.accept_certificate()
        desk.type("password", PASSWORD)
        desk.press("Enter")
        desk.sees(GATES[1])


@contextmanager
def attended_lot(
    root: Path, names: tuple[str, ...] = ("lane-1", "lane-2", "office")
) -> Iterator[AttendedLot]:
    """Start the car park."""
    pulses: list[Received] = []
    is_down = threading.Event()

    def switch(pulse: Received) -> None:
        if is_down.is_set():
            raise ConnectionResetError
        pulses.append(pulse)

    with Cluster(root, forks=True) as cluster, StandInRelay("127.0.0.1", 0, switch) as relay:
        flags = ("--office", 0, "--api", 0, "--spaces", SPACES)
        daemons = [cluster.start(name, *flags) for name in names]
        for daemon in daemons:
            daemon.wait_for(f"members={len(names)}", "synced", "gates=4")
        last = daemons[-1]
        devices = root / "devices.toml"
        devices.write_text("".join(_lane(gate, relay.port) for gate in GATES))
        last.read("devices", "apply", str(devices))
        last.read("set", "reread-seconds", 0)
        last.read("set", "policy", "soft")  # The attendant lets in a car whose exit was missed.
        last.read("set", "stay-hours", 240)
        last.read("set", "title", "Market Street")
        for gate, name in GATES.items():
            last.read("set", "gate-name", gate, name)
        token = last.read("token", "add", "cameras", "lane")["token"]
        until(lambda: last.ctl("digest").status == 0, "all nodes have the settings")
        ports = [urlsplit(office_url(daemon)).port or 0 for daemon in daemons]
        with SharedAddress(ports) as address:
            threading.Thread(target=address.serve_forever, daemon=True).start()
            try:
                url = f"https://127.0.0.1:{address.server_address[1]}/"
                yield AttendedLot(daemons, url, pulses, token, is_down)
            finally:
                address.shutdown()


def office_url(daemon: Daemon) -> str:
    """The address of this node's own office."""
    return str(daemon.wait_for_events("office_listening")[0]["url"])


def _lane(gate: int, port: int) -> str:
    return f"""[gates.{gate}]
direction = "{"in" if gate % 2 else "out"}"
plates = {{ plate = "plate" }}
barrier = {{ kind = "shelly", host = "127.0.0.1:{port}", relay = {gate}, input = "open-only" }}
"""


def busy_day(lot: AttendedLot, root: Path) -> None:
    """A day of cars, some known plates, and a driver who waits at the first gate."""
    table = root / "day.csv"
    table.write_text(day_of_cars(time.time()), encoding="utf-8")
    lot.last.read("import", str(table))
    lot.last.read("list", "add", "QZ AF 905", "--group", "season", "--reason", "Pharmacy")
    lot.last.read("list", "add", "QY C 8127", "--deny", "--reason", "Unpaid invoices")
    lot.last.read("track", "QX LM 482", 1, "--time", "2d")
    for plate, gate in (("QY T 9051", 1), ("QY C 8127", 3), ("QZ AF 905", 3), ("QX LM 482", 1)):
        lot.arrive(plate, gate)


def main(file: Path) -> None:
    """Save the picture."""
    with (
        tempfile.TemporaryDirectory(prefix="pk-") as root,
        attended_lot(Path(root)) as lot,
        Desk() as desk,
    ):
        busy_day(lot, Path(root))
        lot.last.read("set", "spaces", 20, "--group", "season")
        leaving = ("QX D 774", "QY MA 72", "QZ HW 60", "QZ E 1409", "QY BN 2210", "QX GU 5540")
        for index, plate in enumerate(leaving):
            lot.last.read("track", plate, 1, "--time", f"{47 * index + 35}m")
            lot.arrive(plate, 2 + index % 2 * 2)
        desk.look_like(1440, 780)
        lot.sign_in(desk, "day-desk", "attendant")
        for label in (
            f"Open: {GATES[2]}",
            f"Hold open or close: {GATES[4]}",
            "Hold open",
            "Reason",
        ):
            desk.click(label)
        desk.type("reason", "market ends")
        desk.press("Enter")
        desk.sees("day-desk held")
        desk.click("Close")
        desk.evaluate("document.activeElement.blur()")
        desk.settle()
        desk.picture(file)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
