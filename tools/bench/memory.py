"""The resident memory of a new node: with nothing on, beside etcd, and with everything on.

Everything is the three ports, multicast DNS, a camera, a relay with a password, and MQTT, after one
reading and five sign-ins over HTTPS. The values of a figure are those of three nodes, from one run.
"""

import shutil
from contextlib import ExitStack
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.mqtt.broker import Mosquitto
from tools.bench.figures import Figure, Unavailable, shown
from tools.bench.lane_site import DEVICES, PATH, TOKEN, lane
from tools.bench.office import sign_in
from tools.bench.processes import Lot, status_bytes
from tools.bench.strong_site import NAMES, etcd_cluster

SIGN_INS: Final = 5


def measure(_runs: int, *, quick: bool) -> list[Figure]:
    """Measure both kinds of nodes once."""
    if shutil.which("mosquitto") is None:
        raise Unavailable("mosquitto is not installed")
    return [_with_nothing(), _with_everything()]


def _with_nothing() -> Figure:
    with etcd_cluster() as etcd, Lot() as lot:
        ours = tuple(node.rss_bytes() / 1e6 for node in lot.start_all(*NAMES))
        theirs = median(status_bytes(it.process.pid, "VmRSS") / 1e6 for it in etcd.members)
    return Figure("memory", "a new node with nothing on", "MB", ours, f"etcd {shown(theirs)}")


def _with_everything() -> Figure:
    with ExitStack() as stack:
        broker = Mosquitto(Path(stack.enter_context(TemporaryDirectory())))
        stack.callback(broker.stop)
        broker.start()
        devices = DEVICES.replace("input =", 'password = "secret", input =')
        devices += f'[mqtt]\nbroker = "127.0.0.1:{broker.node_port}"\n'
        gate = stack.enter_context(lane(flags=("--office", "0"), tables=devices, mdns=True))
        until(lambda: broker.messages, "a node publishes")
        for name, client in gate.site.clients.items():
            fetch(gate.api(name), PATH, gate.reading().encode(), json_headers(TOKEN)).checked()
            for _ in range(SIGN_INS):
                sign_in(client)
        values = tuple(node.rss_bytes() / 1e6 for node in gate.site.nodes.values())
    return Figure("memory", "a new node with everything on", "MB", values, must=100)
