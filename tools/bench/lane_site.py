"""Three nodes, and a gate with a camera and the stand-in relay of `examples/relay.py`."""

import json
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from threading import Thread
from typing import Final

from tests import ROOT
from tests.support.http import fetch
from tests.system.net.network import Machine
from tools.bench.cars import cars
from tools.bench.figures import BenchError
from tools.bench.processes import Lot, ctl_command
from tools.bench.site import FLAGS, NAMES, Site

ANSWER_S: Final = 10.0
GATE: Final = 1
PATH: Final = f"/v1/gates/{GATE}/plates"
TOKEN: Final = "a-token-for-the-camera-0123456789"
DEVICES: Final = """
[gates.%d]
direction = "in"
plates = { format = "platerecognizer" }
barrier = { kind = "shelly", host = "%s", input = "open-only" }
"""


class Lane:
    """The camera and the relay of the gate."""

    def __init__(self, site: Site, relay: str, log: Path) -> None:
        self.site = site
        self.relay = relay
        """Its address."""
        self._log = log
        self._cars = cars(seed=-(2**32))  # No import has these plates.

    def owner(self) -> str:
        """Restart stopped nodes, wait until all agree on the gate's owner, and return its name."""
        return str(self.site.shared_out()[GATE].owner)

    def api(self, name: str) -> str:
        """The address of this node's HTTP API."""
        return str(self.site.nodes[name].address("api"))

    def reading(self) -> str:
        """The camera's message about a new car."""
        result = {"plate": next(self._cars)[1], "score": 0.9}
        now = datetime.now(UTC).isoformat()
        return json.dumps({"data": {"camera_id": "north", "timestamp": now, "results": [result]}})

    def post_ms(self, address: str) -> float:
        """Post a new car to this address. Returns the time until the relay had its command."""
        body = self.reading().encode()
        headers = {"Authorization": f"Token {TOKEN}", "Content-Type": "application/json"}
        begun_s = time.time()
        answer = fetch(address, PATH, body, headers, timeout_s=ANSWER_S).text
        if answer and json.loads(answer).get("barrier") != "opened":
            raise BenchError(f"the barrier did not open: {answer}")
        return self.pulse_after_s(begun_s) * 1000

    def pulse_after_s(self, begun_s: float) -> float:
        """The time from this `time.time` until the relay had its next command."""
        lines = self._log.read_text().splitlines()
        self._log.write_text("")
        for line in lines:
            if (took_s := json.loads(line)["time_s"] - begun_s) > 0:
                return float(took_s)
        raise BenchError("the relay got no command")


@contextmanager
def lane(
    machines: Mapping[str, Machine] | None = None,
    flags: tuple[str, ...] = (),
    *,
    tables: str = DEVICES,
    mdns: bool = False,
) -> Iterator[Lane]:
    """Start the lane on loopback; or on ``machines``: one for each node, and one named `relay`.
    ``flags`` go to every node."""
    at = machines["relay"] if machines else Machine("", "127.0.0.1")
    with Lot() as lot:
        tokens, devices, log = (lot.home / name for name in ("tokens", "devices.toml", "relay"))
        tokens.touch(mode=0o600)
        tokens.write_text(f"lane {TOKEN}\n")
        api = "0.0.0.0:9745" if machines else "0"
        lot.flags = (*FLAGS, *flags, "--ops", "0", "--api", api, "--api-tokens", str(tokens))
        program = (sys.executable, "examples/relay.py", f"{at.address}:0", "--log", str(log))
        with server(*(at.prefix if machines else ()), *program) as relay:
            site = Site(lot, seed=0, machines=machines, mdns=mdns)
            devices.write_text(tables % (GATE, relay))
            ctl(lot, NAMES[0], "devices", "apply", str(devices))
            for name in NAMES:
                ctl(lot, name, "wait", "--for", "synced")
            ctl(lot, NAMES[0], "devices", "test", str(GATE))
            yield Lane(site, relay, log)


@contextmanager
def server(*words: str) -> Iterator[str]:
    """Run a program that prints `listening on ADDRESS`, and yield that address."""
    with subprocess.Popen(words, cwd=ROOT, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        try:
            if not (line := process.stdout.readline()):
                raise BenchError(f"{' '.join(words)} did not start")
            Thread(target=process.stdout.read, daemon=True).start()
            yield line.split()[-1]
        finally:
            process.kill()


def ctl(lot: Lot, name: str, *words: str) -> None:
    """Run parkingd-ctl at this node. Raises BenchError if it fails."""
    command = [ctl_command(), "--name", name, *words]
    ended = subprocess.run(
        command, env=lot.environment(), capture_output=True, text=True, check=False
    )
    if ended.returncode != 0:
        raise BenchError(f"{' '.join(words)}: {ended.stdout}{ended.stderr}")
