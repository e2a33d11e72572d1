"""The sd_notify messages of the daemon, on a real datagram socket."""

import logging
import os
import secrets
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from parkingd.carpark.api.outcomes import Lot, Status
from parkingd.system.sdnotify import STATUS_EVERY_MS, ServiceManager, status_line

USEC = 2_000_000
"""With this timeout, a watchdog ping is due every second."""


class Listener:
    """systemd's end of the socket."""

    def __init__(self, address: str) -> None:
        self.variable = address
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self._socket.setblocking(False)
        self._socket.bind("\0" + address[1:] if address.startswith("@") else address)

    def received(self) -> list[str]:
        """The datagrams that have arrived since the last call."""
        found = []
        while True:
            try:
                found.append(self._socket.recv(4096).decode())
            except BlockingIOError:
                return found

    def close(self) -> None:
        self._socket.close()

    def manager(self, **environ: str) -> ServiceManager:
        return ServiceManager.from_environment({"NOTIFY_SOCKET": self.variable} | environ)


@pytest.fixture(params=["path", "abstract"])
def listener(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Listener]:
    path = str(tmp_path / "notify")
    listener = Listener(path if request.param == "path" else f"@parkingd-{secrets.token_hex(8)}")
    yield listener
    listener.close()


@pytest.fixture
def one_listener(tmp_path: Path) -> Iterator[Listener]:
    listener = Listener(str(tmp_path / "notify"))
    yield listener
    listener.close()


def test_ready_and_stopping_are_sent_as_one_datagram_each(listener: Listener) -> None:
    manager = listener.manager()
    manager.ready("listening on TCP ports 7744 and 7745")
    assert listener.received() == ["READY=1\nSTATUS=listening on TCP ports 7744 and 7745"]
    manager.stopping()
    manager.stopping()
    assert listener.received() == ["STOPPING=1\nSTATUS=leaving"]
    manager.close()


def test_the_watchdog_ping_is_sent_at_half_the_timeout_and_only_by_tick(
    one_listener: Listener,
) -> None:
    manager = one_listener.manager(WATCHDOG_USEC=str(USEC), WATCHDOG_PID=str(os.getpid()))
    manager.ready("")
    one_listener.received()
    beats = {}
    for now_ms in range(10_000, 13_001, 250):
        manager.tick(now_ms)
        beats[now_ms] = one_listener.received().count("WATCHDOG=1")
    assert [now_ms for now_ms, count in beats.items() if count] == [10_000, 11_000, 12_000, 13_000]
    manager.stopping()
    one_listener.received()
    manager.tick(14_000)
    assert one_listener.received() == ["WATCHDOG=1"]  # Leaving takes seconds too.
    manager.close()


@pytest.mark.parametrize("pid", ["1", "999999999"])
def test_no_ping_is_sent_when_the_watchdog_is_for_another_process(
    pid: str, one_listener: Listener
) -> None:
    manager = one_listener.manager(WATCHDOG_USEC=str(USEC), WATCHDOG_PID=pid)
    manager.tick(0)
    assert one_listener.received() == []
    manager.close()


def test_the_status_is_sent_when_it_changes_and_not_after_stopping(
    one_listener: Listener,
) -> None:
    manager = one_listener.manager()
    assert manager.tick(5_000)
    assert not manager.tick(5_000 + STATUS_EVERY_MS - 1)
    assert manager.tick(5_000 + STATUS_EVERY_MS)
    manager.status("members: 1 alive")
    manager.status("members: 1 alive")
    manager.status("members: 2 alive")
    assert one_listener.received() == ["STATUS=members: 1 alive", "STATUS=members: 2 alive"]
    manager.stopping()
    one_listener.received()
    manager.status("members: 3 alive")
    assert one_listener.received() == []
    assert not manager.tick(5_000 + 10 * STATUS_EVERY_MS)
    manager.close()


def test_a_failed_send_is_retried_at_the_next_tick_and_logged_once(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    path = str(tmp_path / "notify")
    manager = ServiceManager.from_environment({"NOTIFY_SOCKET": path, "WATCHDOG_USEC": str(USEC)})
    with caplog.at_level(logging.WARNING, "parkingd"):
        manager.tick(0)
        manager.tick(100)
    assert [record.values["warning"] for record in caplog.records] == [  # type: ignore[attr-defined]
        "cannot notify the service manager: No such file or directory"
    ]
    listener = Listener(path)
    manager.tick(200)
    assert listener.received() == ["WATCHDOG=1"]
    listener.close()
    manager.close()


def test_a_service_manager_that_does_not_read_never_blocks_the_loop(
    one_listener: Listener,
) -> None:
    manager = one_listener.manager()
    for number in range(20_000):
        manager.status(f"members: {number} alive")
    received = one_listener.received()
    assert 0 < len(received) < 20_000
    manager.status("members: 3 alive")
    assert one_listener.received() == ["STATUS=members: 3 alive"]
    manager.close()


def test_no_status_is_requested_without_a_service_manager(caplog: pytest.LogCaptureFixture) -> None:
    manager = ServiceManager.from_environment({"WATCHDOG_USEC": str(USEC)})
    manager.ready("listening")
    assert not manager.tick(0)
    manager.stopping()
    manager.close()
    assert caplog.records == []


@pytest.mark.parametrize(
    ("environ", "said"),
    [
        ({"NOTIFY_SOCKET": "vsock:2:1234"}, "NOTIFY_SOCKET=vsock:2:1234 is not a valid socket"),
        ({"NOTIFY_SOCKET": "@"}, "NOTIFY_SOCKET=@ is not a valid socket address"),
        ({"NOTIFY_SOCKET": "/x", "WATCHDOG_USEC": "soon"}, "WATCHDOG_USEC=soon is not a number"),
        ({"NOTIFY_SOCKET": "/x", "WATCHDOG_USEC": "0"}, "WATCHDOG_USEC=0 is not a number of"),
    ],
)
def test_an_invalid_variable_is_logged(
    environ: dict[str, str], said: str, caplog: pytest.LogCaptureFixture
) -> None:
    ServiceManager.from_environment(environ).close()
    (record,) = caplog.records
    assert record.values["warning"].startswith(said)  # type: ignore[attr-defined]


def status(**changes: object) -> Status:
    fields: dict[str, object] = {
        "replica": 1,
        "incarnation": 1,
        "cluster": "default",
        "uptime_s": 1.0,
        "synced": True,
        "ready": True,
        "root": "00",
        "lot": Lot(
            lot="00",
            spaces=100,
            inside=41,
            free=59,
            overbooked=0,
            state="open",
            admission="local",
            conflicts=(),
        ),
        "members": (("alive", 3), ("suspect", 0), ("dead", 0), ("left", 1)),
        "gates_total": 4,
        "gates_owned": (1, 3),
        "gates_unowned": (),
        "gates_contested": (),
        "warnings": (),
        "counters": (),
    }
    return Status(**(fields | changes))  # type: ignore[arg-type]


def test_the_status_line_names_members_gates_and_cars() -> None:
    line = "ready; members: 3 alive; gates here: 1, 3 of 4; 41 of 100 spaces taken"
    assert status_line(status()) == line


def test_the_status_line_shows_problems() -> None:
    members = (("alive", 1), ("suspect", 1), ("dead", 2), ("left", 0))
    line = status_line(
        status(ready=False, members=members, gates_owned=(), lot=None, warnings=("a", "b"))
    )
    assert line == "not ready; members: 1 alive, 3 not; gates here: none of 4; warnings: 2"
