import os
import socket
import time
from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from typing import ClassVar

import msgpack
import pytest

from parkingd.client.control import client as client_module
from parkingd.client.control.client import ControlClient
from parkingd.client.control.connection import ControlConnection
from parkingd.client.control.target import Target, find_endpoint
from parkingd.client.errors import Error
from parkingd.errors import UsageError
from parkingd.formats.control.control_wire import ControlRequest, ReplyPage, encode_reply
from parkingd.system.rundir import ControlLock, control_socket_path
from tests.support.control_fake import NOON, NOON_MS, RunningServer, running, vehicle_rows
from tests.support.outcomes import outcome
from tests.support.polling import TIMEOUT_S, until
from tests.support.remote import TRANSPORTS, control_of
from tests.support.stand_in import StandIn


@pytest.fixture
def server(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path) as server:
        yield server


@pytest.fixture(params=TRANSPORTS)
def client(server: RunningServer, request: pytest.FixtureRequest) -> Iterator[ControlClient]:
    found = find_endpoint(Target(), control_of(server, request.param), 5)
    client = ControlClient.connect(found.endpoint, 5)
    yield client
    client.close()


@pytest.mark.slow
def test_a_hundred_thousand_stays_arrive_as_items(
    server: RunningServer, client: ControlClient
) -> None:
    server.node.rows = vehicle_rows(100_000)
    document = client.call("vehicles", {})
    assert len(document["items"]) == 100_000
    assert document["items"][0] == {
        "plate": "CAR000000",
        "since": NOON,
        "gate": 1,
        "entered_at_node": "gary",
        "dot": ["00000000000000ab", 1],
        "conflict": False,
    }
    assert document["items"][99_999]["since"] == "2026-08-01T12:01:39.999Z"


def test_no_stays_are_an_empty_list(server: RunningServer, client: ControlClient) -> None:
    server.node.rows = ()
    document = client.call("vehicles", {})
    assert document["items"] == []


def test_an_unanswered_request_times_out(server: RunningServer, client: ControlClient) -> None:
    server.node.silent = True
    trouble = outcome(client.call, "lot", {}, timeout_s=0.05)
    assert isinstance(trouble, Error)
    assert trouble.code == "timed_out"


def test_a_reply_to_an_earlier_request_is_not_mistaken_for_the_current_one(
    server: RunningServer, client: ControlClient
) -> None:
    client.send("status", {})
    document = client.call("lot", {})
    assert document["kind"] == "Lot"


@pytest.mark.parametrize("is_back", [False, True], ids=["gone", "back at once"])
def test_a_daemon_that_stops_during_a_request_is_detected_before_the_timeout(
    tmp_path: Path, is_back: bool
) -> None:
    with running(tmp_path) as server:
        server.node.silent = True
        client = ControlClient.connect(server.path, 60)
        client.send("lot", {})
        until(lambda: bool(server.node.seen))
    with running(tmp_path) if is_back else nullcontext():
        trouble = outcome(client.receive, time.monotonic() + 60)
        client.close()
    assert isinstance(trouble, Error)
    assert trouble.code == "daemon_stopped"


class LeavingDaemon(StandIn):
    """Releases its lock some time before it sends its last reply."""

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        self._lock.release()
        time.sleep(2 * client_module.WATCH_S)
        self.send(link, ReplyPage(request.id, True, "Left", "gary", NOON_MS, {}))


def test_the_last_reply_of_a_daemon_may_arrive_after_its_lock_is_released(tmp_path: Path) -> None:
    daemon = LeavingDaemon(control_socket_path(tmp_path, "default", "gary"))
    client = ControlClient.connect(daemon.path, 30)
    answer = client.call("leave", {})
    client.close()
    daemon.stop()
    assert isinstance(answer, dict), answer


def test_a_connection_that_closes_before_the_handshake_is_reopened(tmp_path: Path) -> None:
    """A daemon that resumes after a pause drops the clients that were connecting."""
    path = control_socket_path(tmp_path, "default", "gary")
    path.parent.mkdir(parents=True)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        listener.listen()
        client = ControlClient(path, "gary", 30, ControlConnection(path))
        client.send("lot", {})
        accepted, _ = listener.accept()
        assert accepted.recv(1)
        accepted.close()
    path.unlink()
    with running(tmp_path):
        reply = client.receive(time.monotonic() + TIMEOUT_S)
        client.close()
    assert isinstance(reply, ReplyPage), reply


def test_text_that_is_not_unicode_is_a_usage_error(client: ControlClient) -> None:
    with pytest.raises(UsageError):
        client.send("where", {"plate": "\udcff"})


def connect_code(path: Path) -> str:
    client = outcome(ControlClient.connect, path, 5)
    assert isinstance(client, Error)
    return client.code


def test_no_daemon_is_reported_without_a_directory_a_socket_or_a_held_lock(tmp_path: Path) -> None:
    path = control_socket_path(tmp_path, "default", "gary")
    assert connect_code(path) == "no_daemon"
    ControlLock.acquire(path).release()
    assert connect_code(path) == "no_daemon"
    with socket.socket(socket.AF_UNIX) as crashed:
        crashed.bind(str(path))
        assert connect_code(path) == "no_daemon"


def test_a_daemon_that_has_not_bound_its_socket_yet_is_reported_as_starting(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(client_module, "START_WAIT_S_MAX", 0.05)
    lock = ControlLock.acquire(control_socket_path(tmp_path, "default", "gary"))
    trouble = outcome(ControlClient.connect, control_socket_path(tmp_path, "default", "gary"), 5)
    lock.release()
    assert isinstance(trouble, Error)
    assert "starting" in trouble.reason


def test_a_socket_without_a_lock_file_is_tried(tmp_path: Path) -> None:
    path = tmp_path / "forwarded.ctl"
    with socket.socket(socket.AF_UNIX) as forwarded:
        forwarded.bind(str(path))
        assert connect_code(path) == "no_daemon"
        forwarded.listen()
        client = ControlClient.connect(path, 5)
        client.close()


def test_an_inaccessible_socket_is_reported_as_not_permitted(
    server: RunningServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("os.access", lambda path, mode: False)
    assert connect_code(server.path) == "not_permitted"


def test_a_socket_path_that_is_too_long_is_a_usage_error() -> None:
    with pytest.raises(UsageError):
        ControlClient.connect(Path("/" + "x" * 120), 5)


def test_the_two_noon_constants_agree() -> None:
    assert time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(NOON_MS // 1_000)) == NOON[:19]


def test_a_late_error_is_not_mistaken_for_the_reply_to_the_next_request(
    server: RunningServer, client: ControlClient
) -> None:
    """Covers `call` and `page_of` on one connection."""
    no_gate = {"plate": "ABC123", "gate": 9}
    client.send("track", no_gate)
    client.call("track", {"plate": "ABC123", "gate": 1})
    client.send("track", no_gate)
    reply = client.page_of({client.send("lot", {})}, time.monotonic() + TIMEOUT_S)
    assert isinstance(reply, ReplyPage)
    assert reply.kind == "Lot"
    trouble = outcome(client.call, "track", no_gate)
    assert isinstance(trouble, Error)
    assert trouble.code == "unknown_gate"


def test_a_socket_removed_during_the_check_is_not_a_permission_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A daemon that stops removes its socket and then releases its lock."""
    monkeypatch.setattr(client_module, "START_WAIT_S_MAX", 0.05)
    path = control_socket_path(tmp_path, "default", "gary")
    lock = ControlLock.acquire(path)
    may_use = os.access

    def access(file: Path, mode: int) -> bool:
        path.unlink(missing_ok=True)
        return may_use(file, mode)

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        monkeypatch.setattr(os, "access", access)
        assert connect_code(path) == "no_daemon"
    lock.release()


class NewerDaemon(StandIn):
    """A later version that has added a field to every map and a column to every row."""

    rows: ClassVar[dict[str, tuple[str, list[object]]]] = {
        "vehicles": ("VehicleList", ["A1", NOON_MS, 1, "gary", 1, 2, False]),
        "conflicts": ("ConflictList", ["A1", NOON_MS, 1, "gary", 1, 2, True]),
        "log": ("EventList", [1, 2, NOON_MS, "enter", "A1", 1, None]),
        "unmatched": ("UnmatchedList", ["A1", NOON_MS, 1, "gary", 1, 2, []]),
    }

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        kind, row = self.rows[request.verb]
        body = {"rows": [[*row, "new"]], "new": 1}
        reply = ReplyPage(request.id, True, kind, "gary", NOON_MS, body)
        frame = msgpack.unpackb(encode_reply(reply)) | {"v": 2, "new": True}
        self._socket.send_multipart([link, msgpack.packb(frame)])


@pytest.mark.parametrize("verb", NewerDaemon.rows)
def test_fields_and_columns_of_a_newer_daemon_are_ignored(verb: str, tmp_path: Path) -> None:
    daemon = NewerDaemon(control_socket_path(tmp_path, "default", "gary"))
    client = ControlClient.connect(daemon.path, 5)
    document = client.call(verb, {})
    client.close()
    daemon.stop()
    assert isinstance(document, dict), document
    assert len(document["items"]) == 1
