"""A command that was given up does not reach the relay when the network recovers."""

from __future__ import annotations

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

from tests import ROOT
from tests.support.polling import TIMEOUT_S, until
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
