"""A node dies as its relay switches, and the attendant repeats the request at the peer."""

import json
import signal
import time
from pathlib import Path

import pytest

from parkingd.carpark.lanes.pulses import LIVE_MS
from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import Cluster, agree
from tests.support.polling import until

DEVICES = """
gates.1.direction = "in"
gates.1.barrier = {{ kind = "waveshare", host = "127.0.0.1:{port}", input = "open-only" }}
"""
REQUEST = "0123456789abcdef" * 2


@pytest.mark.parametrize(
    ("words", "line_type", "inside"),
    [(("gate", "pulse", 1), "gate_pulsed", []), (("let-in", "AB123", 1), "entered", ["AB123"])],
    ids=["gate pulse", "let-in"],
)
def test_the_retry_at_the_peer_records_nothing_and_opens_for_no_later_car(
    cluster: Cluster,
    tmp_path: Path,
    words: tuple[str | int, ...],
    line_type: str,
    inside: list[str],
) -> None:
    nodes = {it.name: it for it in cluster.start_all("gary", "joe")}
    pulses_s: list[float] = []

    def cut_the_power(_: Received) -> None:
        if not pulses_s:
            owner.process.send_signal(signal.SIGKILL)
        pulses_s.append(time.monotonic())

    with StandInRelay("127.0.0.1", 0, cut_the_power) as relay:
        (tmp_path / "devices.toml").write_text(DEVICES.format(port=relay.port))
        nodes["gary"].read("devices", "apply", str(tmp_path / "devices.toml"))
        for node in nodes.values():
            until(lambda it=node: it.ctl("devices", "test", 1).status == 0, "the relay is known")
            node.wait_for("balanced")
        agree(list(nodes.values()))
        owner = nodes.pop(nodes["gary"].read("gates")["items"][0]["owner"])
        (peer,) = nodes.values()

        assert owner.ctl(*words, "--request-id", REQUEST, timeout_s=5).status != 0
        assert owner.wait() == -signal.SIGKILL
        over_s = pulses_s[0] + LIVE_MS / 1000
        until(lambda: time.monotonic() > over_s, "the request is no longer live")
        retry = peer.read(*words, "--request-id", REQUEST)

        # P12 lets the peer pulse as the backup, while the request is live.
        assert len(pulses_s) <= 2
        assert pulses_s[-1] < over_s
        assert "repeated" in retry["warnings"]
        (line,) = map(json.loads, peer.ctl("log", "--type", line_type).out.splitlines())
        assert (line["member"], line["request"]) == (owner.name, REQUEST)
        assert peer.plates() == inside
