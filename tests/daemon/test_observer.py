"""`--observer` with real daemons. tests/unit/carpark/test_observer.py has its rules."""

import re
import socket
import urllib.error
import urllib.request

import pytest

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import Cluster, agree, ctl_plain
from tests.support.polling import until

pytestmark = pytest.mark.slow

DEVICES = """
[mqtt]
broker = "127.0.0.1:{broker}"
[gates.1]
direction = "in"
barrier = {{ kind = "shelly", host = "127.0.0.1:{relay}", input = "open-only" }}
"""


def test_an_observer_copies_the_record_and_leaves_gates_and_devices_alone(cluster: Cluster) -> None:
    observer = cluster.start("hq", "--observer", "--api", "0", lot=False)
    lane = cluster.start("lane", "--spaces", "40")
    observer.wait_for("members=2", "synced", "balanced")
    table = ctl_plain("--control", f"ipc://{lane.control}", "members", "-o", "table").out
    assert re.search(r"(?m)^lane +alive +\S+ +4 .*\nhq +alive +\S+ +observer ", table), table

    file, pulses = cluster.root / "devices.toml", list[Received]()
    with (
        socket.create_server(("127.0.0.1", 0)) as broker,
        StandInRelay("127.0.0.1", 0, pulses.append) as relay,
    ):
        file.write_text(DEVICES.format(broker=broker.getsockname()[1], relay=relay.port))
        observer.read("devices", "apply", "--yes", str(file))
        agree([lane, observer])
        assert observer.read("enter", "ABC123", 1)["barrier"] == "opened"

    def contacts() -> set[tuple[str, str]]:
        return {(it["device"], it["node"]) for it in observer.read("devices")["items"]}

    until(lambda: ("mqtt", "lane") in contacts(), "the lane reports the broker")
    assert (len(pulses), contacts()) == (1, {("gates.1.barrier", "lane"), ("mqtt", "lane")})
    assert observer.read("lot")["free"] == 39
    assert "observer" not in observer.read("invite", "next")["command"]

    with pytest.raises(urllib.error.HTTPError) as refusal:
        urllib.request.urlopen(f"http://{observer.address('api')}/readyz/cameras")
    with refusal.value as response:
        assert (response.status, response.read()) == (503, b"the node is an observer\n")

    backup = cluster.root / "hq.db"
    observer.read("backup", str(backup))
    for node in (lane, observer):
        node.stop()
    data = ("--data-dir", cluster.root / "restored")
    assert cluster.run("restore", backup, "--name", "hq", *data).status == 0
    restored = cluster.start("hq", *data, apart=True)
    restored.wait_for("balanced")
    assert (restored.plates(), restored.read("members")["items"][0]["gates"]) == (["ABC123"], 4)


@pytest.mark.parametrize(
    "table",
    [
        '[barriers.1]\nkind = "command"\ncommand = ["/bin/true"]\ninput = "open-only"',
        '[cameras.north]\nformat = "hikvision"\ngate = 1\ndirection = "in"',
    ],
)
def test_an_observer_with_a_device_in_its_file_does_not_start(cluster: Cluster, table: str) -> None:
    file = cluster.root / "parkingd.toml"
    file.write_text(f"observer = true\n{table}\n")
    assert "an observer uses no device" in cluster.fail_to_start("hq", "--config", file).complaint
