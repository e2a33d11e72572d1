"""Three nodes behind `examples/keepalived.conf`, and a camera that has only the shared address."""

import json
import re
import secrets
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Final

from tests import ROOT
from tests.support.harness import frozen
from tests.support.polling import until
from tests.support.programs import terminate
from tests.system.net.lab import TRIO, NetLab
from tests.system.net.network import SUBNET, Machine, run

EXAMPLE: Final = ROOT / "examples/keepalived.conf"
ADDRESS: Final = f"{SUBNET}.100"
TOKEN: Final = "a-token-for-the-camera-0123456789"
CAMERA: Final = '[cameras.north]\ngate = 1\ndirection = "in"\nplate = "plate"\nask = true\n'
FAULTS: Final = ("kill", "freeze", "cable", "silence", "stop")
"""``cable``: the adapter loses its carrier. ``silence``: it keeps it, and all packets are lost."""


def start_keepalived(
    machine: Machine, files: Path, example: Path = EXAMPLE, **settings: object
) -> subprocess.Popen[bytes]:
    """Run the example with other values for the first line of each of these settings. The log is
    ``FILES.log``."""
    text, config = example.read_text().replace("10.0.0.100", ADDRESS), files.with_suffix(".conf")
    for name, value in settings.items():
        text = re.sub(rf"(?m)^ +{name} .*", f"{name} {value}", text, count=1)
    config.write_text(text)
    words = ["keepalived", "-nlDPG", "-f", config, "-p", f"{files}.pid", "-r", f"{files}.vrrp"]
    with files.with_suffix(".log").open("wb") as log:
        return subprocess.Popen([*machine.prefix, *words], stderr=log)


class SharedAddress:
    """The keepalived processes end with the namespaces of the lab."""

    def __init__(self, lab: NetLab) -> None:
        self._lab = lab
        self._camera = lab.network.add_machine()
        self._plates = (secrets.token_hex(5) for _ in count())  # Similar ones would be one car.
        tokens, config = lab.root / "tokens", lab.root / "node.toml"
        tokens.touch(mode=0o600)
        tokens.write_text(f"lane {TOKEN}\n")
        config.write_text(CAMERA)
        self._flags = ("--config", str(config), "--api=0.0.0.0:9745", f"--api-tokens={tokens}")
        lab.boot_all(*TRIO, flags=self._flags)
        self._keepalived = [
            start_keepalived(lab.machines[it], lab.root / f"keepalived-{it}") for it in TRIO
        ]

    def close(self) -> None:
        terminate(*self._keepalived)

    def post(self) -> str | None:
        """Post a new car. Returns the node that answered, if the car was admitted."""
        words = ["curl", "-s", "--noproxy", "*", "--connect-timeout", "0.2", "-m", "1"]
        words += ["-u", f"camera:{TOKEN}", "--json", json.dumps({"plate": next(self._plates)})]
        words += [f"http://{ADDRESS}:9745/v1/cameras/north"]
        sent = subprocess.run([*self._camera.prefix, *words], capture_output=True, check=False)
        answer = json.loads(sent.stdout or "{}")
        return answer["node"] if answer.get("decision") == "admitted" else None

    def holders(self) -> list[str]:
        """The nodes whose machines have the address."""
        shown = {name: run(*self._lab.machines[name].prefix, "ip", "-br", "addr") for name in TRIO}
        return [name for name, text in shown.items() if f"{ADDRESS}/" in text]

    def settled(self) -> str:
        """Wait until exactly one node has the address and serves it, and return its name."""
        self._lab.until_together()
        until(lambda: self.holders() == [self.post()], "one node serves the address")
        return self.holders()[0]

    def outage_s(self, fault: str) -> float:
        """Strike the holder. Returns the time until another node admits a car at the address."""
        victim = self.settled()
        began_s = time.monotonic()
        with self._struck(victim, fault):
            until(lambda: self.post() not in (None, victim), f"another node after a {fault}")
            return time.monotonic() - began_s

    @contextmanager
    def _struck(self, name: str, fault: str) -> Iterator[None]:
        lab = self._lab
        daemon, machine = lab.nodes[name], lab.machines[name]
        if fault == "freeze":
            with frozen(daemon):
                yield
        elif fault == "cable":
            lab.network.set_carrier(machine, is_up=False)
            yield
            lab.network.set_carrier(machine, is_up=True)
        elif fault == "silence":
            lab.network.cut([machine], {self._camera, *lab.machines.values()} - {machine})
            yield
            lab.network.heal()
        else:
            daemon.process.send_signal(signal.SIGKILL if fault == "kill" else signal.SIGTERM)
            yield
            daemon.wait()
            lab.boot(name, *self._flags)
