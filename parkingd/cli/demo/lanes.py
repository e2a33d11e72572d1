"""The lanes of the demo: at each gate a camera that posts to every node, and a barrier.

All barriers are wired to one simulated relay, which the daemons pulse over the network. The picture
of the barrier arms is drawn from that relay's contacts, and not from what the nodes report.
"""

import http.client
import json
import secrets
import signal
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack, suppress
from random import Random
from typing import Any, Final

from parkingd.cli.demo.car_park_day import GATES, Movement
from parkingd.cli.demo.local_cluster import LocalCluster, Unexpected
from parkingd.cli.demo.nodes import NAMES, REQUEST_S_MAX, Nodes
from parkingd.cli.demo.ports import free_port
from parkingd.cli.top.ink import Glyphs, Line, Part, line
from parkingd.client.answers import Decision, Exit
from parkingd.devices.barriers.stand_in import Received, StandInRelay
from parkingd.devices.camera_contacts import car_answer

HOST: Final = "127.0.0.1"

PULSE_MS: Final = 200
"""The length of a relay pulse. It is shorter than a real pulse, so that an arm comes down between
the cars of an accelerated day."""

POSTS_MAX: Final = 32
"""The number of posts in flight. A node that has just started may be slow to respond."""

GATE_TABLE: Final = """
[gates.{gate}]
direction = "both"
plates = {{ plate = "plate", id = "id", direction = "way", ask = true }}

[gates.{gate}.barrier]
kind = "shelly"
host = "{host}:{port}"
relay = {gate}
pulse_ms = {pulse_ms}
input = "open-only"
"""

RESTART_S: Final = 15.0
"""How long a daemon that the visitor has killed stays down, unless it was the last one."""

REPEATS: Final = 5
MISREAD_ONE_IN: Final = 8
LOOK_ALIKES: Final = dict(zip("01258", "OIZSB", strict=True))

ARM_COLUMNS: Final = 11


def misread(plate: str, rng: Random) -> str:
    """The plate with one of the errors of real cameras that `near-match damaged` repairs: a lost,
    extra or unknown character, or a look-alike."""
    places = [place for place, it in enumerate(plate) if it.isalnum()]
    place = rng.choice(places)
    right = plate[place]
    # The plates have 7 or 8 characters, so a reading with 6 or 9 is damaged.
    resized = "" if len(places) == 7 else right * 2
    wrong = rng.choice((resized, resized, "?", LOOK_ALIKES.get(right, resized)))
    return plate[:place] + wrong + plate[place + 1 :]


class DemoLanes(Nodes):
    """The three daemons with their cameras and barriers."""

    def __init__(self, cluster: LocalCluster) -> None:
        super().__init__(cluster)
        self._gates = range(1, GATES + 1)
        self.relay = StandInRelay(HOST, 0, self._count_pulse)
        self.pulses = self.pulses_without_one = 0
        self._found_dead_s: dict[str, float] = {}
        self._frozen: frozenset[str] = frozenset()
        self._reservations = ExitStack()
        self._office_ports = {name: free_port(reservations=self._reservations) for name in NAMES}
        self._ports = {name: free_port(reservations=self._reservations) for name in NAMES}
        self._posts = ThreadPoolExecutor(POSTS_MAX)
        self._token = secrets.token_hex(16)
        self._token_file = cluster.folder / "tokens"
        self._token_file.touch(0o600)
        self._token_file.write_text(f"lane {self._token} camera\n", encoding="ascii")

    def start_unsynced(self, *names: str) -> None:
        """Start these daemons, each with its ports for the cameras and the office."""
        for name in names:
            self._frozen -= {name}
            flags = ("--api", str(self._ports[name]), "--api-tokens", str(self._token_file))
            office = ("--office", f"{HOST}:{self._office_ports[name]}")
            self._cluster.own_flags[name] = flags + office
        super().start_unsynced(*names)

    def restart_killed(self, after_s: float = RESTART_S) -> None:
        """Start the daemons that somebody else has killed at least this long ago."""
        ended = [name for name, it in self._cluster.processes.items() if it.poll() is not None]
        now_s = time.monotonic()
        self._found_dead_s = {name: self._found_dead_s.get(name, now_s) for name in ended}
        for name, since_s in self._found_dead_s.items():
            if now_s - since_s >= after_s or not self.alive:
                self.kill(name)
                self.start_unsynced(name)

    def freeze(self, name: str) -> None:
        """Stop the daemon with SIGSTOP. The cameras skip it, because each post would time out."""
        self._frozen |= {name}
        self._cluster.processes[name].send_signal(signal.SIGSTOP)

    def thaw(self, name: str) -> None:
        """Let a frozen daemon continue."""
        self._cluster.processes[name].send_signal(signal.SIGCONT)
        self._frozen -= {name}

    @property
    def alive(self) -> list[str]:
        """The daemons that run and are not frozen, the oldest process first. Thread-safe."""
        return [name for name in self._existing if name not in self._frozen]

    @property
    def _existing(self) -> list[str]:
        processes = dict(self._cluster.processes)
        return [
            name for name, it in processes.items() if it.poll() is None and name in self._clients
        ]

    def office_ports(self) -> list[int]:
        """The ports of the offices, in the order of `alive`."""
        return [self._office_ports[name] for name in self.alive]

    @property
    def _dead(self) -> list[str]:
        """The daemons that do not run. The cameras keep posting to them."""
        return [name for name in NAMES if name not in self._existing]

    def close(self) -> None:
        """Close the connections and release the ports; the daemons keep running."""
        self._posts.shutdown(wait=False, cancel_futures=True)
        self._reservations.close()
        super().close()

    def apply_devices(self) -> None:
        """Describe the lanes to one node, and wait until all nodes have the description."""
        file = "".join(
            GATE_TABLE.format(gate=gate, host=HOST, port=self.relay.port, pulse_ms=PULSE_MS)
            for gate in self._gates
        )
        # In an accelerated day, a car leaves as soon after its entry as a rear plate would be read.
        self.call(NAMES[0], "set_reread_seconds", {"reread_seconds": 0})
        self.call(NAMES[0], "devices_apply", {"file": file})
        self.root()

    def move(self, movement: Movement) -> Decision | Exit:
        """Drive a car past its camera, which misreads some plates and repeats a failed post."""
        if movement.request[0] % MISREAD_ONE_IN == 0:
            movement = movement._replace(plate=misread(movement.plate, Random(movement.request)))
        for _ in range(REPEATS):
            self.restart_killed()
            with suppress(Unexpected):
                return self.post(movement)
            time.sleep(1)
        return self.post(movement)

    def post(self, movement: Movement) -> Decision | Exit:
        """Post one reading to all nodes. Returns the first Exit or admission, or else a denial."""
        ports = [port for name, port in self._ports.items() if name not in self._frozen]
        posts = [self._posts.submit(self._post, port, movement) for port in ports]
        responses, denials = [], []
        for post in as_completed(posts):
            responses.append(post.result())
            match car_answer(responses[-1]):
                case Exit() | Decision(decision="admitted") as passage:
                    return passage
                case Decision() as denial:
                    denials.append(denial)
                case _:
                    pass
        if denials:
            return denials[0]
        raise Unexpected(f"no node has recorded {movement.plate}: {responses}")

    def _post(self, port: int, movement: Movement) -> dict[str, Any]:
        way = "in" if movement.enters else "out"
        body = json.dumps({"plate": movement.plate, "id": movement.request.hex(), "way": way})
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        connection = http.client.HTTPConnection(HOST, port, timeout=REQUEST_S_MAX)
        try:
            connection.request("POST", f"/v1/gates/{movement.gate}/plates", body, headers)
            return dict(json.load(connection.getresponse()))
        except (OSError, http.client.HTTPException) as error:
            return {"error": str(error)}
        finally:
            connection.close()

    def _count_pulse(self, _: Received) -> None:
        self.pulses += 1
        if self._dead:
            self.pulses_without_one += 1

    def summary(self) -> str:
        """A sentence with the number of pulses that the relay has received."""
        dead = self.pulses_without_one
        return f"the relay got {self.pulses:,} pulses, {dead:,} of them while a node was dead"

    def picture(self, glyphs: Glyphs) -> list[Line]:
        """Two dashboard lines that show the position of each barrier arm, and the dead nodes."""
        upper: list[Part] = [("Barriers:", "title")]
        lower: list[Part] = [" " * len("Barriers:")]
        for gate in self._gates:
            is_up = self.relay.is_on(gate)
            style = "good" if is_up else "plain"
            raised, lowered = ("| up", "") if is_up else ("", glyphs.rule * 7)
            upper.append((f"   {raised}".ljust(ARM_COLUMNS), style))
            lower.append((f" {gate} {glyphs.full}{lowered}".ljust(ARM_COLUMNS), style))
        dead = self._dead
        state = f" {', '.join(dead)} {'are' if len(dead) > 1 else 'is'} dead"
        upper.append((state, "bad") if dead else (" cameras post to each node", "dim"))
        lower.append((f" {self.pulses:,} pulses at the relay", "dim"))
        return [line(*upper), line(*lower)]
