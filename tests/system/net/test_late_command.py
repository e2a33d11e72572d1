"""A command that was given up does not reach the relay when the network recovers."""

import json
import re
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from tests import ROOT
from tests.support.polling import TIMEOUT_S, until
from tests.support.programs import program_or_skip
from tests.system.net.lab import NetLab
from tests.system.net.network import run

RELAY = ROOT / "examples/relay.py"
PORT = 8081

LOSE_DATA = """
table ip lossy {
    chain input { type filter hook input priority 0; tcp flags & psh == psh drop; }
}
"""
"""Connections succeed, and every request is lost."""

SENDER = f"""
import contextlib, os, signal, socket, sys, threading
from parkingd.devices.barriers.drivers import DeviceError, Relay, driver_of
from parkingd.system.clock import boot_ms

host, number, fate = sys.argv[1:]
print(flush=True)
sys.stdin.readline()
if fate == "plain":
    with socket.create_connection((host, {PORT}), 2.5) as plain, contextlib.suppress(TimeoutError):
        plain.send(b"GET /rpc/Switch.Set?id=9&on=true&toggle_after=1 HTTP/1.0\\r\\n\\r\\n")
        plain.recv(1)
    sys.exit()
if fate != "gives up":
    threading.Timer(0.5, os.kill, (os.getpid(), signal.Signals[fate])).start()
relay = Relay(name="", kind="shelly", host=host, port={PORT}, relay=int(number))
with contextlib.suppress(DeviceError):
    driver_of(relay).write(1000, boot_ms() + 400)
"""

LOSE_COMMANDS = """
table ip lossy {
    chain input { type filter hook input priority 0; ip length > 500 drop; }
}
"""
"""Probes arrive, and the long command is lost."""

MQTT_SENDER = """
import contextlib, os, signal, sys, threading
from unittest.mock import Mock
from parkingd.devices.mqtt import link, service
from parkingd.system.clock import boot_ms

host, fate = sys.argv[1:]
if fate == "plain":
    link.limit_delivery = link.discard_on_close = Mock()
broker = link.Broker(name="", kind="mqtt", host=host, port=1883, publish=False, prefix=fate)
session = service._Session(broker, [], Mock(), Mock())
session.start()
session.send(link.MqttCommand(f"gate/{fate}", None, boot_ms() + 10_000))
if fate.startswith("SIG"):
    threading.Timer(0.5, os.kill, (os.getpid(), signal.Signals[fate])).start()
with contextlib.suppress(link.DeviceError):
    session.send(link.MqttCommand(f"gate/{fate}", b"x" * 600, boot_ms() + 10_000))
"""


def test_a_lost_command_on_the_standing_mqtt_connection_stays_lost(
    lab: NetLab, tmp_path: Path
) -> None:
    node, broker = lab.machine("node"), lab.machine("broker")
    config, log = tmp_path / "mosquitto.conf", tmp_path / "broker.log"
    config.write_text(
        f"user root\nlistener 1883\nallow_anonymous true\nlog_type all\nlog_dest file {log}\n"
    )

    def received() -> list[str]:
        return re.findall(r"Received PUBLISH .*'gate/(.*)'", log.read_text())

    with ExitStack() as cleanup:

        def start(*words: object) -> subprocess.Popen[bytes]:
            process = cleanup.enter_context(subprocess.Popen(list(map(str, words))))
            cleanup.callback(process.kill)
            return process

        start(*broker.prefix, program_or_skip("mosquitto"), "-c", config)
        until(lambda: log.exists() and "running" in log.read_text(), "the broker listens")
        run(*broker.prefix, "nft", "-f", "-", stdin=LOSE_COMMANDS)
        senders = [
            start(*node.prefix, sys.executable, "-c", MQTT_SENDER, broker.address, fate)
            for fate in ("SIGSTOP", "gives up", "SIGKILL", "plain")
        ]
        assert [it.wait(TIMEOUT_S) for it in senders[1:]] == [0, -9, 0]

        def unsent() -> list[str]:
            sockets = run(*node.prefix, "ss", "--tcp", "--no-header").splitlines()
            return [it for it in sockets if int(it.split()[2]) > 500]

        until(lambda: len(unsent()) == 1, "only the plain socket holds its command")
        run(*broker.prefix, "nft", "delete table ip lossy")
        until(received, "the plain socket's command arrives")
    assert received() == ["plain"]


def test_a_lost_command_stays_lost_after_its_sender_gives_up_dies_or_freezes(
    lab: NetLab, tmp_path: Path
) -> None:
    node, device, log = lab.machine("node"), lab.machine("relay"), tmp_path / "relay.jsonl"
    with ExitStack() as cleanup:

        def start(*words: object) -> subprocess.Popen[bytes]:
            pipe = subprocess.PIPE
            process = subprocess.Popen(list(map(str, words)), stdin=pipe, stdout=pipe, bufsize=0)
            cleanup.enter_context(process)
            cleanup.callback(process.kill)
            assert process.stdout.readline()
            return process

        start(*device.prefix, sys.executable, RELAY, f"{device.address}:{PORT}", "--log", log)
        run(*device.prefix, "nft", "-f", "-", stdin=LOSE_DATA)
        senders = [
            start(*node.prefix, sys.executable, "-c", SENDER, device.address, number, fate)
            for number, fate in enumerate(("gives up", "SIGKILL", "SIGSTOP", "plain"))
        ]
        for sender in senders:
            sender.stdin.write(b"\n")
        assert [senders[it].wait(TIMEOUT_S) for it in (0, 1, 3)] == [0, -9, 0]
        # Only the plain socket, which shows that the test can fail, still holds its command.
        assert len(run(*node.prefix, "ss", "--tcp", "--no-header").splitlines()) == 1
        run(*device.prefix, "nft", "delete table ip lossy")
        until(log.read_text, "the plain socket's command arrives")
    assert [json.loads(line)["number"] for line in log.read_text().splitlines()] == [9]
