"""The car park of the day on loopback: two real daemons, Mosquitto, and stand-in devices."""

from __future__ import annotations

import signal
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection, HTTPException
from threading import Thread
from typing import Final, assert_never

from parkingd.cli.demo.ports import free_port
from tests.support.polling import TIMEOUT_S
from tests.system.mqtt.broker import Mosquitto
from tools.bench.drivers.cameras import Report
from tools.bench.drivers.plan import ENTRANCE, EXIT, HOLDERS, Day, Trouble
from tools.bench.drivers.servers import Relay, Webhook
from tools.bench.lane_site import TOKEN
from tools.bench.processes import Lot, Node, in_sync

NAMES: Final = ("lane-1", "lane-2")
POST_S: Final = 6
"""How long the camera waits for a response."""
GATES: Final = """
[gates.1]
direction = "in"
plates = { format = "frigate", topic = "frigate/events", camera = "entry", in_zone = "gate" }
barrier = { kind = "shelly", host = "%s", input = "open-only" }
[gates.2]
direction = "out"
plates = { format = "hikvision" }
barrier = { kind = "shelly", host = "%s", input = "open-only" }
"""


class Site:
    """All ports and folders are its own, so several sites can run side by side."""

    def __init__(self, day: Day, near_match: str, cleanup: ExitStack) -> None:
        self._lot = cleanup.enter_context(Lot())
        self.relays = {ENTRANCE: Relay(), EXIT: Relay()}
        self.webhook = Webhook()
        for server in (*self.relays.values(), self.webhook):
            cleanup.callback(server.stop)
            server.start()
        self._broker = Mosquitto(self._lot.root)
        cleanup.callback(self._broker.stop)
        self._start_broker()

        self._tokens = self._lot.home / "tokens"
        self._tokens.touch(mode=0o600)
        self._tokens.write_text(f"lane {TOKEN}\n")
        self._peer_ports = {name: free_port(2) for name in NAMES}
        self._api_ports = {name: free_port() for name in NAMES}
        self._dead: Node | None = None
        cleanup.callback(self._end_dead_node)
        nodes = [self._start_node(name) for name in NAMES]
        for node in nodes:
            in_sync(node.connect(TIMEOUT_S), len(NAMES))
        self._configure(nodes[0], day, near_match)

    def send(self, report: Report) -> None:
        """Publish a report, or post it to both nodes. Neither camera retries."""
        if not report.topic:
            for port in self._api_ports.values():
                Thread(target=_post, args=(port, report.body), daemon=True).start()
        elif self._broker.process is not None:
            self._broker.publish(report.topic, report.body)

    def fail(self, trouble: Trouble) -> None:
        match trouble:
            case Trouble.CAMERA_RESTARTS:
                pass  # The camera has no reports for this time.
            case Trouble.RELAY_IS_SLOW:
                self.relays[ENTRANCE].is_slow = True
            case Trouble.RELAY_DROPS_OUT:
                self.relays[EXIT].stop()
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

    def _configure(self, node: Node, day: Day, near_match: str) -> None:
        holders = self._lot.home / "holders.csv"
        holders.write_text("\n".join(["plate", *day.holders]))
        node.read("list", "import", str(holders))
        for plate in day.parked:
            node.read("track", plate, ENTRANCE, "--time", "10h")
        node.read("set", "admit", "known")
        node.read("set", "near-match", near_match)
        self._broker.apply(node, GATES % (self.relays[ENTRANCE].address, self.relays[EXIT].address))
        node.read("notify", "add", "phone", f"json://{self.webhook.address}/")
        self.assert_whole()

    def _start_node(self, name: str) -> Node:
        self._lot.flags = (
            *("--gates", "2", "--spaces", str(HOLDERS), "--port", str(self._peer_ports[name])),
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


def _post(port: int, body: str) -> None:
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/xml"}
    connection = HTTPConnection("127.0.0.1", port, timeout=POST_S)
    with closing(connection), suppress(OSError, HTTPException):
        connection.request("POST", f"/v1/gates/{EXIT}/plates", body, headers)
        connection.getresponse().read()
