"""The car park of the day on loopback: two real daemons, Mosquitto, and stand-in devices.

Each daemon has its data on a file system of its own, so that ``fsfreeze`` can stall it. A webhook
receives the notifications.
"""

import signal
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread
from typing import Final, assert_never

from parkingd.cli.demo.ports import free_port
from tests.support.polling import TIMEOUT_S
from tests.system.mqtt.broker import Mosquitto
from tests.system.net.mixture.disks import Disk
from tools.bench.drivers.cameras import Report
from tools.bench.drivers.plan import ENTRANCE, EXIT, GATES, HOLDERS, Day, Trouble
from tools.bench.drivers.servers import Relay, Webhook
from tools.bench.figures import Unavailable
from tools.bench.lane_site import TOKEN
from tools.bench.processes import Lot, Node, in_sync

NAMES: Final = ("lane-1", "lane-2")
POST_S: Final = 6
"""How long the camera waits for a response."""
DISK_BYTES: Final = 1 << 30
"""A smaller disk could cause a warning about its free space."""
DEVICES: Final = """
[gates.1]
direction = "in"
plates = { format = "frigate", topic = "frigate/events", camera = "entry", in_zone = "gate" }
barrier = { kind = "shelly", host = "%s", input = "open-only" }
[gates.2]
direction = "out"
plates = { format = "hikvision" }
barrier = { kind = "shelly", host = "%s", input = "open-only" }
[gates.3]
direction = "in"
plates = [{ format = "platerecognizer" }, { format = "tag" }]
barrier = { kind = "shelly", host = "%s", input = "open-only" }
[gates.4]
direction = "in"
plates = [{ format = "hikvision" }, { format = "tag" }]
barrier = { kind = "shelly", host = "%s", input = "open-only" }
"""


class Site:
    """All ports and folders are its own, so several sites can run side by side."""

    def __init__(self, day: Day, cleanup: ExitStack) -> None:
        folder = Path(cleanup.enter_context(TemporaryDirectory(prefix="pkb", dir=Lot.directory)))
        self._disks = {name: cleanup.enter_context(closing(_disk(folder / name))) for name in NAMES}
        self._lot = cleanup.enter_context(Lot())
        cleanup.callback(self.repair, Trouble.DISKS_STALL)  # A blocked daemon cannot end.
        self.relays = {gate: Relay() for gate in GATES}
        self.webhook = Webhook()
        for server in (*self.relays.values(), self.webhook):
            cleanup.callback(server.stop)
            server.start()
        self._broker = Mosquitto(self._lot.root)
        cleanup.callback(self._broker.stop)
        self._start_broker()

        self._tokens = self._lot.home / "tokens"
        self._tokens.touch(mode=0o600)
        self._tokens.write_text(f"operator {TOKEN}\n")
        self._peer_ports = {name: free_port(2) for name in NAMES}
        self._api_ports = {name: free_port() for name in NAMES}
        self._dead: Node | None = None
        cleanup.callback(self._end_dead_node)
        nodes = [self._start_node(name) for name in NAMES]
        for node in nodes:
            in_sync(node.connect(TIMEOUT_S), len(NAMES))
        self._configure(nodes[0], day)

    def send(self, report: Report) -> None:
        """Publish a report, or post it to both nodes. No reader repeats a report."""
        if report.target.startswith("/"):
            for port in self._api_ports.values():
                Thread(target=_post, args=(port, report), daemon=True).start()
        elif self._broker.process is not None:
            self._broker.publish(report.target, report.body)

    def fail(self, trouble: Trouble) -> None:
        match trouble:
            case Trouble.CAMERA_RESTARTS:
                pass  # The camera has no reports for this time.
            case Trouble.RELAY_IS_SLOW:
                self.relays[ENTRANCE].is_slow = True
            case Trouble.RELAY_DROPS_OUT:
                self.relays[EXIT].stop()
            case Trouble.RELAY_STICKS:
                self.relays[EXIT].is_stuck = True
            case Trouble.DISKS_STALL:
                for disk in self._disks.values():
                    disk.hang()
            case Trouble.BROKER_CLOSES:
                self._broker.stop()
            case Trouble.MACHINE_DIES:
                # A kill would close its connections, which a machine without power does not.
                self._dead = self._owner(ENTRANCE)
                self._dead.process.send_signal(signal.SIGSTOP)
            case _:
                assert_never(trouble)

    def repair(self, trouble: Trouble) -> None:
        match trouble:
            case Trouble.CAMERA_RESTARTS:
                pass
            case Trouble.RELAY_IS_SLOW:
                self.relays[ENTRANCE].is_slow = False
            case Trouble.RELAY_DROPS_OUT:
                self.relays[EXIT].start()
            case Trouble.RELAY_STICKS:
                self.relays[EXIT].is_stuck = False
            case Trouble.DISKS_STALL:
                for disk in self._disks.values():
                    disk.resume()
            case Trouble.BROKER_CLOSES:
                self._start_broker()
            case Trouble.MACHINE_DIES:
                assert self._dead is not None
                self._end_dead_node()
                self._start_node(self._dead.name)
            case _:
                assert_never(trouble)

    def assert_whole(self) -> None:
        """Assert that both nodes run, and are in sync."""
        for node in self._lot.nodes.values():
            node.wait_for(f"members={len(NAMES)}", "synced")

    def _configure(self, node: Node, day: Day) -> None:
        holders = self._lot.home / "holders.csv"
        holders.write_text("\n".join(["plate", *day.holders]))
        node.read("list", "import", str(holders))
        for plate, tag in day.tags.items():
            for key in (plate, f"RFID{tag}"):
                node.read("list", "add", key, "--holder", f"Holder {tag}", "--permit", f"P{tag}")
        for plate in day.parked:
            node.read("track", plate, ENTRANCE, "--time", "10h")
        node.read("set", "admit", "known")
        node.read("set", "near-match", "damaged")
        self._broker.apply(node, DEVICES % tuple(it.address for it in self.relays.values()))
        node.read("notify", "add", "phone", f"json://{self.webhook.address}/", "--waiting")
        self.assert_whole()

    def _start_node(self, name: str) -> Node:
        self._lot.flags = (
            *("--gates", str(len(GATES)), "--spaces", str(HOLDERS)),
            *("--port", str(self._peer_ports[name]), "--data-dir", str(self._disks[name].data)),
            *("--api", f"127.0.0.1:{self._api_ports[name]}", "--api-tokens", str(self._tokens)),
        )
        return self._lot.start(name)

    def _end_dead_node(self) -> None:
        if self._dead is not None:
            self._dead.stop(signal.SIGKILL)

    def _start_broker(self) -> None:
        self._broker.start()
        for topic in ("frigate/available", "frigate/entry/status/detect"):
            self._broker.publish(topic, "online", retain=True)

    def _owner(self, gate: int) -> Node:
        gates = self._lot.nodes[NAMES[0]].read("gates")["items"]
        return next(self._lot.nodes[it["owner"]] for it in gates if it["gate"] == gate)


def _disk(folder: Path) -> Disk:
    try:
        return Disk(folder, DISK_BYTES)
    except (OSError, RuntimeError) as error:
        raise Unavailable(f"a disk that can stall needs root and a loop device: {error}") from error


def _post(port: int, report: Report) -> None:
    kind = "application/xml" if report.body.startswith("<") else "application/json"
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": kind}
    connection = HTTPConnection("127.0.0.1", port, timeout=POST_S)
    with closing(connection), suppress(OSError, HTTPException):
        connection.request("POST", report.target, report.body, headers)
        connection.getresponse().read()
