import asyncio
import socket
import stat
import threading
from collections.abc import Callable, Iterator
from itertools import pairwise
from pathlib import Path

import msgpack
import pytest
import zmq

from parkingd.carpark.api.commands import RecordExit, Where
from parkingd.carpark.api.outcomes import Lot
from parkingd.client.control.client import ControlClient
from parkingd.control import listener
from parkingd.control import server as control
from parkingd.control.deadlines import times_of
from parkingd.control.server import ControlServer
from parkingd.errors import ConfigError
from parkingd.formats.control import zmtp
from parkingd.formats.control.control_wire import (
    REQUEST_BYTES_MAX,
    ControlRequest,
    ReplyPage,
    decode_reply,
    encode_request,
)
from parkingd.protocol.api.cluster_outcomes import Digest
from parkingd.protocol.values.limits import RAW_LENGTH_MAX
from parkingd.system.clock import boot_ms
from parkingd.system.rundir import ControlLock
from tests.support.control_fake import RunningServer, running, vehicle_rows
from tests.support.polling import TIMEOUT_S, until
from tests.support.rows import ROW_PLATE


@pytest.fixture
def server(tmp_path: Path) -> Iterator[RunningServer]:
    with running(tmp_path) as server:
        yield server


Client = zmq.Socket[bytes]
Connect = Callable[..., Client]


@pytest.fixture
def connect() -> Iterator[Connect]:
    """A factory of raw libzmq clients, which are closed after the test."""
    context = zmq.Context()
    clients: list[Client] = []

    def connect(server: RunningServer, **options: int) -> Client:
        client = context.socket(zmq.DEALER)
        client.setsockopt(zmq.LINGER, 0)
        for option, value in options.items():
            client.setsockopt(getattr(zmq, option), value)
        client.connect(f"ipc://{server.path}")
        clients.append(client)
        return client

    yield connect
    for client in clients:
        client.close()
    context.term()


def request(id_: int, verb: str, deadline_ms: int = 5_000, **args: object) -> bytes:
    fields = {"v": 1, "id": id_, "verb": verb, "args": args, "deadline_ms": deadline_ms}
    return bytes(msgpack.packb(fields))


def answer(client: Client) -> ReplyPage:
    assert client.poll(TIMEOUT_S * 1_000), "no answer"
    return decode_reply(client.recv())


def lot_is_answered(server: RunningServer) -> bool:
    client = ControlClient.connect(server.path, 5)
    document = client.call("lot", {})
    client.close()
    return document["inside"] == 1


def test_a_reply_has_the_request_id_the_node_name_and_the_time(
    server: RunningServer, connect: Connect
) -> None:
    client = connect(server)
    client.send(request(41, "lot"))
    reply = answer(client)
    assert (reply.id, reply.last, reply.kind, reply.node) == (41, True, "Lot", "gary")
    assert reply.body["free"] == 99
    assert server.server.in_flight == 0


def test_many_requests_are_in_flight_on_one_connection(
    server: RunningServer, connect: Connect
) -> None:
    client = connect(server)
    for id_ in range(500):
        client.send(request(id_, "lot"))
    assert sorted(answer(client).id for _ in range(500)) == list(range(500))


@pytest.mark.parametrize(("bytes_max", "together"), [(10_000, [[1, 2, 3]]), (1, [[1], [2], [3]])])
def test_replies_that_are_ready_together_are_sent_as_one_message(
    server: RunningServer,
    connect: Connect,
    monkeypatch: pytest.MonkeyPatch,
    bytes_max: int,
    together: list[list[int]],
) -> None:
    monkeypatch.setattr(control, "BATCH_BYTES_MAX", bytes_max)
    server.node.silent = True
    client, other = connect(server), connect(server)
    for id_ in (1, 2, 3):
        client.send(request(id_, "digest"))
    until(lambda: server.server.in_flight == 3)
    other.send(request(7, "digest"))
    until(lambda: server.server.in_flight == 4)
    answers = [(handle, Digest((), ()), True) for handle in (1, 2, 3, 4)]
    server.on_loop(lambda: server.server.reply_all(answers))
    assert answer(other).id == 7
    for ids in together:
        assert client.poll(TIMEOUT_S * 1_000)
        assert [decode_reply(part).id for part in client.recv_multipart()] == ids


def test_only_the_owner_may_open_the_socket(server: RunningServer) -> None:
    assert stat.S_IMODE(server.path.stat().st_mode) == 0o600
    assert stat.S_IMODE(server.path.parent.stat().st_mode) == 0o700


def test_a_second_daemon_does_not_steal_the_socket(server: RunningServer) -> None:
    with pytest.raises(ConfigError, match="is already running here"):
        ControlLock.acquire(server.path)
    assert lot_is_answered(server)


def test_a_socket_file_left_by_a_crash_is_taken_over(tmp_path: Path) -> None:
    with running(tmp_path) as first:
        path = first.path
    with socket.socket(socket.AF_UNIX) as left:
        left.bind(str(path))
    with running(tmp_path) as second:
        assert lot_is_answered(second)


def test_a_closed_server_releases_the_path_for_its_successor(tmp_path: Path) -> None:
    for _ in range(5):
        with running(tmp_path) as server:
            assert lot_is_answered(server)
        assert not server.path.exists()


def test_the_last_reply_is_flushed_before_the_server_closes(
    tmp_path: Path, connect: Connect
) -> None:
    with running(tmp_path) as server:
        client = connect(server)
        client.send(request(1, "leave"))
        until(lambda: bool(server.node.seen))
    assert answer(client).kind == "Left"


def test_a_path_that_cannot_be_bound_is_a_config_error(tmp_path: Path) -> None:
    loop = asyncio.new_event_loop()
    with pytest.raises(ConfigError, match="cannot bind"):
        ControlServer(
            loop, tmp_path / "absent" / "x.ctl", lambda *_: None, lambda *_: None, node="x"
        )
    loop.close()


def test_pages_arrive_whole_and_in_order(server: RunningServer, connect: Connect) -> None:
    server.node.rows = vehicle_rows(1_000)
    server.node.page_rows = 10
    client = connect(server, RCVHWM=1)
    client.send(request(1, "vehicles"))
    plates: list[str] = []
    while True:
        reply = answer(client)
        plates += [row[ROW_PLATE] for row in reply.body["rows"]]
        if reply.last:
            break
    assert plates == [row[ROW_PLATE] for row in server.node.rows]
    until(lambda: server.server._pages == 0)


@pytest.mark.parametrize(
    ("frames", "counter"),
    [
        ([b"", b"x"], "parts"),
        ([request(1, "lot"), b""], "parts"),
        ([b"\xc1" * 100], "msgpack"),
        ([msgpack.packb([1, 2])], "not_a_map"),
        ([msgpack.packb({"v": 1})], "id"),
    ],
)
def test_a_malformed_frame_is_counted_and_gets_no_reply(
    server: RunningServer,
    connect: Connect,
    frames: list[bytes],
    counter: str,
) -> None:
    client = connect(server)
    client.send_multipart(frames)
    until(lambda: server.server.counters[counter] == 1)
    client.send(request(2, "lot"))
    assert answer(client).id == 2


@pytest.mark.parametrize(
    ("frame", "code"),
    [
        (request(1, "fly"), "usage"),
        (request(1, "lot", what=1), "usage"),
        (request(1, "track", plate="A", gate="1"), "usage"),
        (request(1, "backup", path="relative"), "usage"),
        (request(1, "lot", deadline_ms=0), "usage"),
        (msgpack.packb({"v": 9, "id": 1}), "protocol_version"),
    ],
)
def test_an_invalid_request_with_an_id_gets_an_error_reply(
    server: RunningServer, connect: Connect, frame: bytes, code: str
) -> None:
    client = connect(server)
    client.send(frame)
    reply = answer(client)
    assert (reply.kind, reply.body["code"]) == ("Error", code)
    assert server.server.counters[code] == 1
    assert server.node.seen == []


def test_a_frame_over_64_kib_is_refused_and_others_are_served(
    server: RunningServer, connect: Connect
) -> None:
    largest = connect(server)
    plate = "x" * (REQUEST_BYTES_MAX - 200)
    largest.send(request(1, "where", plate=plate))
    assert answer(largest).kind == "Vehicle"
    (seen,) = server.node.seen
    assert isinstance(seen, Where)
    assert len(seen.plate) <= RAW_LENGTH_MAX

    huge = connect(server)
    huge.send(bytes(1024 * 1024))
    assert lot_is_answered(server)
    assert not huge.poll(100)


def test_garbage_on_the_raw_socket_does_not_affect_other_clients(server: RunningServer) -> None:
    for garbage in (b"GET / HTTP/1.1\r\n\r\n", bytes(100), b"\xff" * 10_000):
        with socket.socket(socket.AF_UNIX) as bare:
            bare.connect(str(server.path))
            bare.sendall(garbage)
    assert lot_is_answered(server)


def test_two_hundred_idle_clients_do_not_block_other_clients(
    server: RunningServer, connect: Connect
) -> None:
    idle = [socket.socket(socket.AF_UNIX) for _ in range(100)]
    for bare in idle:
        bare.connect(str(server.path))
    clients = [connect(server) for _ in range(100)]
    assert lot_is_answered(server)
    clients[-1].send(request(1, "lot"))
    assert answer(clients[-1]).kind == "Lot"
    for bare in idle:
        bare.close()


def test_requests_over_the_in_flight_limit_are_rejected_at_once(
    server: RunningServer,
    connect: Connect,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(control, "IN_FLIGHT_MAX", 10)
    server.node.silent = True
    client = connect(server)
    for id_ in range(12):
        client.send(request(id_, "lot"))
    refused = [answer(client) for _ in range(2)]
    assert [(reply.id, reply.body["code"]) for reply in refused] == [
        (10, "overloaded"),
        (11, "overloaded"),
    ]
    assert server.server.in_flight == 10
    assert server.server.counters["overloaded"] == 2


def test_a_handle_expires_shortly_after_its_deadline(
    server: RunningServer,
    connect: Connect,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(control, "FORGET_AFTER_S", 0.05)
    server.node.silent = True
    client = connect(server)
    client.send(request(1, "lot", deadline_ms=1))
    until(lambda: server.server.counters["unanswered"] == 1)
    assert server.server.in_flight == 0
    lot = Lot(
        lot="0",
        spaces=1,
        inside=0,
        free=1,
        overbooked=0,
        state="open",
        admission="local",
        conflicts=(),
    )
    server.on_loop(lambda: server.server.reply(1, lot))
    until(lambda: server.server.counters["late"] == 1)
    assert not client.poll(50)


def test_a_client_that_never_reads_is_dropped_at_its_deadline(
    server: RunningServer, connect: Connect
) -> None:
    server.node.rows = vehicle_rows(100_000)
    client = connect(server, RCVHWM=1)
    client.send(request(1, "vehicles", deadline_ms=300))
    until(lambda: server.server._pages > 0, pause_s_max=0.005)
    assert lot_is_answered(server)
    until(lambda: server.server.counters["unread"] == 1)
    until(lambda: server.server._pages == 0)


@pytest.mark.slow
def test_pages_of_clients_that_never_read_are_bounded(
    server: RunningServer,
    connect: Connect,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(control, "PAGES_MAX", 60)
    server.node.rows = vehicle_rows(100_000)
    clients = [connect(server, RCVHWM=1) for _ in range(4)]
    for client in clients:
        for id_ in range(5):
            client.send(request(id_, "vehicles"))
    until(lambda: len(server.node.seen) == 20)
    until(lambda: server.server.counters["unread"] >= 4)
    assert server.server._pages <= 60
    assert lot_is_answered(server)


@pytest.mark.slow
def test_unread_error_replies_do_not_accumulate(server: RunningServer, connect: Connect) -> None:
    client = connect(server, RCVHWM=1, SNDHWM=0)
    reason = "x" * 32
    for id_ in range(20_000):
        client.send(request(id_, reason))
    until(lambda: server.server.counters["usage"] == 20_000)
    assert server.server.counters["unread"] > 0
    until(lambda: server.server._pages == 0)
    assert lot_is_answered(server)


def test_a_client_that_disconnects_during_a_reply_is_dropped(
    server: RunningServer, connect: Connect
) -> None:
    server.node.rows = vehicle_rows(100_000)
    client = connect(server, RCVHWM=1)
    client.send(request(1, "vehicles", deadline_ms=60_000))
    assert answer(client).last is False
    client.close()
    until(lambda: server.server._pages == 0)
    assert server.server.counters["gone"] == 1
    assert server.server.in_flight == 0
    assert lot_is_answered(server)


@pytest.mark.slow
def test_a_flood_of_requests_does_not_starve_the_event_loop(
    server: RunningServer, connect: Connect
) -> None:
    client = connect(server, SNDHWM=0, RCVHWM=0)
    seen_at_turns: list[int] = []
    done = threading.Event()

    def count_turn() -> None:
        seen_at_turns.append(len(server.node.seen))
        if len(server.node.seen) < 3_000:
            server.on_loop(count_turn)
        else:
            done.set()

    server.on_loop(count_turn)
    for id_ in range(3_000):
        client.send(request(id_, "lot"))
    assert done.wait(TIMEOUT_S)
    steps = [after - before for before, after in pairwise(seen_at_turns)]
    assert max(steps) <= 2 * control.FRAMES_PER_TURN


def test_the_node_learns_that_a_deadline_has_passed_or_is_unknown(
    server: RunningServer, connect: Connect
) -> None:
    client = connect(server)
    fields = {"v": 1, "id": 1, "verb": "exit", "args": {"plate": "A1", "gate": 1}}
    late = fields | {"deadline_ms": 5_000, "until_ms": boot_ms() - 1}
    client.send(msgpack.packb(late))
    assert answer(client).kind == "Exit"
    arrived_ms = boot_ms() - 3_000
    client.send(msgpack.packb(fields | {"deadline_ms": 60_000, "first_ms": arrived_ms}))
    assert answer(client).kind == "Exit"
    assert [(left_ms > 0, at_ms) for left_ms, at_ms in server.times] == [
        (False, None),
        (True, arrived_ms),
    ]
    client.send(msgpack.packb(late | {"verb": "version", "args": {}}))
    assert answer(client).body["code"] == "timed_out"


def test_the_node_receives_the_time_of_the_first_attempt(
    server: RunningServer, connect: Connect
) -> None:
    client, now_ms = connect(server), boot_ms()
    args: dict[object, object] = {"plate": "A1", "gate": 1}
    for id_, first_ms in enumerate((now_ms - 30_000, now_ms + 30_000, None)):
        client.send(encode_request(ControlRequest(id_, "exit", args, 5_000, None, first_ms)))
        assert answer(client).kind == "Exit"
    retried, from_future, old = (each for each in server.node.seen if isinstance(each, RecordExit))
    assert retried.asked_ms == now_ms - 30_000
    for each in (from_future, old):
        assert each.asked_ms is not None
        assert now_ms <= each.asked_ms <= boot_ms()


def test_a_deleted_socket_file_is_recreated(server: RunningServer) -> None:
    """Cleaners of temporary directories delete old files."""
    for _ in range(2):
        server.path.unlink()
        until(server.path.is_socket)
        assert stat.S_IMODE(server.path.stat().st_mode) == 0o600
        assert lot_is_answered(server)
    assert server.server.counters["bound_again"] == 2


def test_a_client_that_never_completes_the_handshake_is_disconnected(server, monkeypatch):
    monkeypatch.setattr(listener, "HANDSHAKE_S", 0.01)
    with socket.socket(socket.AF_UNIX) as bare, bare.makefile("rb") as received:
        bare.settimeout(TIMEOUT_S)
        bare.connect(str(server.path))
        assert received.read() == zmtp.GREETING


def test_requests_are_executed_even_if_their_client_disconnects_at_once(server, connect):
    client = connect(server)
    for id_ in range(900):
        client.send(request(id_, "lot"))
    client.close(linger=5_000)
    until(lambda: len(server.node.seen) == 900)


@pytest.mark.parametrize(("until_ms", "deadline_ms"), [(3_000, 3_000), (9_000, 6_000)])
def test_a_deadline_is_at_most_one_timeout_away(until_ms: int, deadline_ms: int) -> None:
    assert times_of(ControlRequest(1, "exit", {}, 5_000, until_ms), 1_000)[0] == deadline_ms
