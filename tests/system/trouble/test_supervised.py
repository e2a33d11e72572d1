"""The notifications that a daemon sends to a service manager (sd_notify)."""

import signal
import socket
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest

from parkingd.cli.demo.ports import free_port
from tests.support.harness import COMMAND, Cluster, Daemon
from tests.support.polling import until

WATCHDOG_USEC = 1_000_000
STILL_LOADING = {"EXTEND_TIMEOUT_USEC=60000000", "STATUS=loading the record"}


class NotifySocket:
    """A notify socket that collects the daemon's messages."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.bind(str(path))
        self._lines: list[str] = []

    def lines(self) -> list[str]:
        while True:
            try:
                self._lines += self._socket.recv(4096).decode().split("\n")
            except BlockingIOError:
                return self._lines

    def until(self, line: str) -> None:
        until(lambda: line in self.lines(), f"{line} is heard: {self.lines()}")

    def close(self) -> None:
        self._socket.close()


@pytest.fixture
def notified(tmp_path: Path) -> Iterator[NotifySocket]:
    notified = NotifySocket(tmp_path / "notify")
    yield notified
    notified.close()


def start(cluster: Cluster, notified: NotifySocket) -> Daemon:
    variables = {"NOTIFY_SOCKET": str(notified.path), "WATCHDOG_USEC": str(WATCHDOG_USEC)}
    return cluster.start("gary", environment=variables)


def test_the_daemon_notifies_readiness_with_its_address_then_status_and_watchdog_pings(
    cluster: Cluster, notified: NotifySocket
) -> None:
    gary = start(cluster, notified)
    notified.until("READY=1")
    assert [it for it in notified.lines() if it not in STILL_LOADING][:2] == [
        "READY=1",
        f"STATUS=listening on TCP ports {gary.port} and {gary.port + 1}",
    ]
    gary.read("track", "ABC123", 1)
    notified.until(
        "STATUS=ready; members: 1 alive; gates here: 1, 2, 3, 4 of 4; 1 of 100 spaces taken"
    )
    until(lambda: notified.lines().count("WATCHDOG=1") > 3, "signs of life go on")


SLOW_LOAD = """
import sys, time
from parkingd.protocol.replica.replica import Replica
load = Replica._load
def slow_load(*words):
    until_s = time.monotonic() + 8
    while time.monotonic() < until_s:
        pass
    load(*words)
Replica._load = slow_load
from parkingd.cli.parkingd import main
sys.exit(main(sys.argv[1:]))
"""


def test_a_slow_load_extends_the_start_timeout_and_is_no_pause(
    cluster: Cluster, notified: NotifySocket
) -> None:
    variables = {"NOTIFY_SOCKET": str(notified.path)}
    gary = cluster.start("gary", command=(COMMAND[0], "-c", SLOW_LOAD), environment=variables)
    notified.until("READY=1")
    assert set(notified.lines()[: notified.lines().index("READY=1")]) == STILL_LOADING
    gary.wait_for_events("gate_claimed")
    assert [it for it in gary.events("paused") if it["ms"] >= 8_000] == []


def test_a_stalled_daemon_sends_no_watchdog_ping(cluster: Cluster, notified: NotifySocket) -> None:
    gary = start(cluster, notified)
    notified.until("WATCHDOG=1")
    gary.process.send_signal(signal.SIGSTOP)
    state = Path(f"/proc/{gary.process.pid}/stat")
    until(lambda: state.read_text().rsplit(")")[-1].split()[0] == "T", "gary is paused")
    before = len(notified.lines())
    with pytest.raises(AssertionError, match="not within"):
        until(lambda: len(notified.lines()) > before, "a sign", timeout_s=3 * WATCHDOG_USEC / 1e6)
    gary.process.send_signal(signal.SIGCONT)
    until(lambda: len(notified.lines()) > before, "gary goes on")


@pytest.mark.parametrize("way", ["TERM", "leave"])
def test_the_daemon_notifies_stopping_and_sends_no_status_afterwards(
    way: str, cluster: Cluster, notified: NotifySocket
) -> None:
    gary = start(cluster, notified)
    if way == "leave":
        assert gary.ctl("leave").status == 0
    else:
        gary.process.send_signal(signal.SIGTERM)
    assert gary.wait() == 0
    after = notified.lines()[notified.lines().index("STOPPING=1") :]
    assert [line for line in after if line != "WATCHDOG=1"] == ["STOPPING=1", "STATUS=leaving"]


def start_too_early(
    cluster: Cluster, notified: NotifySocket, *flags: str | int, command: Sequence[str] = COMMAND
) -> Daemon:
    """A daemon that waits for the address of its API."""
    tokens = cluster.root / "tokens"
    tokens.write_text("lane 0123456789abcdef")
    api = ("--api", "192.0.2.99:9745", "--api-tokens", tokens)
    variables = {"NOTIFY_SOCKET": str(notified.path)}
    return cluster.start(
        "gary", *api, *flags, answers=False, command=command, environment=variables
    )


UNCHECKED = """
import sys
import parkingd.daemon.preflight
parkingd.daemon.preflight.check_listeners = lambda _: None
from parkingd.cli.parkingd import main
sys.exit(main(sys.argv[1:]))
"""
"""A daemon whose address disappears between the checks of the start and the bind."""


def test_a_start_that_waits_for_an_address_releases_its_other_ports(
    cluster: Cluster, notified: NotifySocket
) -> None:
    gary = start_too_early(
        cluster, notified, "--ops", free_port(), command=(COMMAND[0], "-c", UNCHECKED)
    )
    gary.wait_for_events("ops_listening", 3)
    gary.wait_for_events("waiting", reason="192.0.2.99:9745")
    gary.stop()


SIGNALLED = """
import os, signal, time
import parkingd.daemon.daemon as module
derive_keys = module.derive_keys
def signalled(*words):
    os.kill(os.getpid(), signal.SIGTERM)
    time.sleep(0.3)
    return derive_keys(*words)
module.derive_keys = signalled
"""


def test_a_signal_during_a_start_attempt_ends_the_retries(
    cluster: Cluster, notified: NotifySocket
) -> None:
    gary = start_too_early(cluster, notified, command=(COMMAND[0], "-c", SIGNALLED + UNCHECKED))
    assert gary.wait() == 0
