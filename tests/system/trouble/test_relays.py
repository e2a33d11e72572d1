"""Real daemons drive the stand-in relay and a local command, also after a node is killed."""

import json
import time
from pathlib import Path

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import Cluster, agree
from tests.support.polling import until

DEVICES = """
gates.1.direction = "both"
gates.1.barrier = {{ kind = "waveshare", host = "localhost:{port}", input = "open-only" }}
signs.street = {{ kind = "modbus", host = "127.0.0.1:{port}", register = 7 }}
signs.lamp = {{ kind = "shelly", host = "127.0.0.1:{port}", relay = 2 }}
"""


def test_barrier_and_signs_outlive_the_owner_of_their_gate(
    cluster: Cluster, tmp_path: Path
) -> None:
    received: list[Received] = []
    nodes = {it.name: it for it in cluster.start_all("gary", "joe")}
    with StandInRelay("127.0.0.1", 0, received.append) as relay:
        (tmp_path / "devices.toml").write_text(DEVICES.format(port=relay.port))
        nodes["gary"].read("set", "spaces", 1)
        nodes["gary"].read("devices", "apply", str(tmp_path / "devices.toml"))
        until(lambda: relay.registers.get(7) == 1, "the sign shows one space")
        nodes["gary"].wait_for("balanced")
        owner = nodes["gary"].read("gates")["items"][0]["owner"]
        agree(list(nodes.values()))
        nodes.pop(owner).end()
        (survivor,) = nodes.values()
        assert not [it for it in received if it.kind != "modbus"]

        assert survivor.read("enter", "AB123", 1)["barrier"] == "opened"
        until(lambda: relay.registers[7] == 0 and relay.is_on(2), "the signs say full")
        assert survivor.read("exit", "AB123", 1)["barrier"] == "opened"
        until(lambda: relay.registers[7] == 1 and not relay.is_on(2), "the signs show the space")
    assert [(it.number, it.value) for it in received if it.kind == "waveshare"] == [(0, 1_000)] * 2


def test_a_relay_that_responds_late_gets_one_command_from_each_node(
    cluster: Cluster, tmp_path: Path
) -> None:
    class SlowRelay(StandInRelay):
        def execute(self, *command) -> None:
            super().execute(*command)
            time.sleep(2)

    received: list[Received] = []
    gary, joe = cluster.start_all("gary", "joe")
    with SlowRelay("127.0.0.1", 0, received.append) as relay:
        (tmp_path / "devices.toml").write_text(DEVICES.format(port=relay.port).split("signs")[0])
        gary.read("devices", "apply", str(tmp_path / "devices.toml"))
        for node in (gary, joe):
            until(lambda it=node: it.ctl("devices", "test", 1).status == 0, "the relay is known")
        assert gary.read("exit", "AB123", 1)["barrier"] == "opened"
        assert len(received) in (1, 2)


def test_a_command_opens_for_a_car_that_another_node_admits(
    cluster: Cluster, tmp_path: Path
) -> None:
    pulses, file = tmp_path / "pulses", tmp_path / "node.toml"
    command = json.dumps(["sh", "-c", 'echo "$PARKINGD_GATE" >>"$0"', str(pulses)])
    file.write_text(f'[barriers.2]\ncommand = {command}\ninput = "open-only"\n')
    cluster.start("gary", "--config", file).wait_for("ready")
    joe = cluster.start("joe")
    joe.wait_for("ready", "members=2", "synced")
    until(lambda: joe.ctl("devices", "test", 2).status == 0, "joe knows the relay")
    assert not pulses.exists()
    assert joe.read("enter", "AB123", 2)["barrier"] == "opened"
    assert set(pulses.read_text().split()) == {"2"}
