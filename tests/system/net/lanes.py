"""Two lanes on the LAN of a lab: gate 1 leads in, gate 2 leads out.

Each lane has a stand-in relay on a machine of its own, and a camera that posts to every node. All
times are wall times in seconds, as in the log of a relay.
"""

import json
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from typing import Final

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import COMMAND
from tests.support.http import NO_RESPONSE, Address, Connection, json_headers
from tests.support.polling import until
from tests.system.net.lab import SPACES, Document, NetLab, served_once, shared_out, whole

IN, OUT = 1, 2
KINDS: Final = {IN: "shelly", OUT: "waveshare"}
PROMISED_S: Final = 5.0
API_PORT: Final = 9745
RELAY_PORT: Final = 8081
TOKEN: Final = "a-token-for-the-camera-0123456789"
CONNECT_S: Final = 2.0
RESPONSE_S: Final = 6.0
"""The timeouts of a camera. It does not retry."""

LANE: Final = """
[gates.{gate}]
direction = "{direction}"
plates = {{ plate = "plate", id = "id" }}
barrier = {{ kind = "{kind}", host = "{host}:{port}", input = "open-only" }}
"""


@dataclass(frozen=True, slots=True)
class Reading:
    """One message of a camera, on its way to the nodes."""

    gate: int
    plate: str
    time_s: float
    posts: dict[str, Future[Document | None]]
    """Node -> its response; None if the camera got none."""

    def responses(self) -> dict[str, Document]:
        """The responses that have arrived so far."""
        done = {name: post.result() for name, post in self.posts.items() if post.done()}
        return {name: response for name, response in done.items() if response is not None}


class Lanes:
    """Starts the nodes of these names, and describes the lanes to them."""

    def __init__(self, lab: NetLab, names: Sequence[str], command: Sequence[str] = COMMAND) -> None:
        self.lab = lab
        self._command = command
        self._cleanup = ExitStack()
        self.camera = lab.network.add_machine()
        self.relays = {gate: lab.network.add_machine() for gate in KINDS}
        self.logs: dict[int, list[Received]] = {gate: [] for gate in KINDS}
        """Gate -> the commands that its relay has executed."""
        self.on_command: Callable[[], object] = lambda: None
        """Called when a relay has executed a command, and has not confirmed it yet."""
        self._posting = ThreadPoolExecutor(512, initializer=self.camera.enter)
        self._cleanup.enter_context(self._posting)
        self._tokens = lab.root / "tokens"
        self._tokens.touch(mode=0o600)
        self._tokens.write_text(f"lane {TOKEN}\n")
        for name in names:
            self.boot(name)
        lab.until_together()
        devices = lab.root / "devices.toml"
        devices.write_text("".join(map(self._start_relay, KINDS)))
        lab.all()[0].read("devices", "apply", devices)
        whole(lab.all())
        shared_out(lab.all(), len(KINDS))
        for gate in KINDS:
            until(lambda gate=gate: self._is_reached(gate), f"all read relay {gate}")

    def close(self) -> None:
        self._cleanup.close()

    def boot(self, name: str) -> None:
        """Start a node, without waiting for it."""
        api = (f"--api=0.0.0.0:{API_PORT}", f"--api-tokens={self._tokens}")
        self.lab.boot(name, *api, "--gates", len(KINDS), "--spaces", SPACES, command=self._command)

    def _start_relay(self, gate: int) -> str:
        """Returns the lane's table for the file of devices."""

        def log(command: Received) -> None:
            self.logs[gate].append(command)
            self.on_command()

        host = self.relays[gate].address
        with ThreadPoolExecutor(1, initializer=self.relays[gate].enter) as there:
            self._cleanup.enter_context(there.submit(StandInRelay, host, RELAY_PORT, log).result())
        direction = "in" if gate == IN else "out"
        return LANE.format(
            gate=gate, direction=direction, kind=KINDS[gate], host=host, port=RELAY_PORT
        )

    def _is_reached(self, gate: int) -> bool:
        return self.lab.all()[0].ctl("devices", "test", gate).status == 0

    def owner(self, gate: int) -> str:
        """Wait until all nodes agree on the owner of the gate, and return its name."""
        return served_once(self.lab.all(), len(KINDS))[gate - 1][1]

    def post(self, gate: int, plate: str) -> Reading:
        """Post a reading to all nodes at once. A plate has the same id each time at a gate."""
        body, time_s = json.dumps({"plate": plate, "id": f"{gate}-{plate}"}), time.time()
        posts = {
            name: self._posting.submit(_post, machine.address, gate, body)
            for name, machine in self.lab.machines.items()
        }
        return Reading(gate, plate, time_s, posts)

    def pulses(self, reading: Reading) -> list[tuple[str, float]]:
        """The node and the delay of each command at the reading's gate since that reading."""
        names = {machine.address: name for name, machine in self.lab.machines.items()}
        later = [it for it in self.logs[reading.gate] if it.time_s >= reading.time_s]
        return [(names[it.sender], it.time_s - reading.time_s) for it in later]


def _post(host: str, gate: int, body: str) -> Document | None:
    address, headers = Address(host, API_PORT), json_headers(TOKEN)
    with (
        suppress(*NO_RESPONSE),
        Connection(address, headers, timeout_s=RESPONSE_S, connect_s=CONNECT_S) as camera,
    ):
        return camera.ask(f"/v1/gates/{gate}/plates", body.encode()).document
    return None
