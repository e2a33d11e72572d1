"""A client's connection, tested against a daemon that the test drives step by step."""

import os
import select
import socket
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from parkingd.client.control import connection as connection_module
from parkingd.client.control.client import ControlClient
from parkingd.client.control.connection import ControlConnection
from parkingd.formats.control.zmtp import CLIENT_HELLO, GREETING, ZmtpSession, message
from parkingd.system.rundir import control_socket_path
from tests.support.control_fake import running
from tests.support.polling import TIMEOUT_S, until
from tests.support.stand_in import StandIn


@pytest.fixture
def listener(tmp_path):
    with socket.socket(socket.AF_UNIX) as listening:
        listening.bind(str(tmp_path / "gary.ctl"))
        listening.listen()
        listening.settimeout(TIMEOUT_S)
        yield listening


@pytest.fixture
def connection(listener):
    with closing(ControlConnection(Path(listener.getsockname()))) as made:
        yield made


def handshake(listener):
    """Accept a connection and complete the handshake. Returns the socket and its parser."""
    accepted, _ = listener.accept()
    accepted.settimeout(TIMEOUT_S)
    parser = ZmtpSession()
    accepted.sendall(GREETING + parser.feed(accepted.recv(len(CLIENT_HELLO))))
    return accepted, parser


def test_requests_are_sent_even_if_the_client_reads_no_replies(tmp_path, monkeypatch):
    """Together the requests exceed the socket buffer."""
    monkeypatch.setattr(connection_module, "SEND_WAIT_S", TIMEOUT_S)
    with running(tmp_path) as server:
        server.node.silent = True
        with closing(
            ControlClient(server.path, "gary", TIMEOUT_S, ControlConnection(server.path))
        ) as client:
            for number in range(1_000):
                client.send("where", {"plate": f"CAR{number}"})
            until(lambda: len(server.node.seen) == 1_000)


class Listening(StandIn):
    verb = None

    def asked_for(self, link, request):
        self.verb = request.verb


def test_the_first_request_reaches_a_router_of_libzmq(tmp_path, monkeypatch):
    """The control socket of version 0.1.0 is such a router."""
    monkeypatch.setattr(connection_module, "SEND_WAIT_S", TIMEOUT_S)
    daemon = Listening(control_socket_path(tmp_path, "default", "gary"))
    with closing(
        ControlClient(daemon.path, "gary", TIMEOUT_S, ControlConnection(daemon.path))
    ) as client:
        client.send("lot", {})
        until(lambda: daemon.verb == "lot")
    daemon.stop()


def test_requests_to_a_stalled_daemon_are_sent_later_in_order(listener, connection):
    """Only the first `send` blocks: blocking in each would outlast the test."""
    frames = [b"%d" % number * 300 for number in range(1_000)]
    for frame in frames:
        connection.send(frame)
    accepted, parser = handshake(listener)
    with accepted:
        while len(parser.messages) < len(frames):
            connection.exchange(0)
            if select.select([accepted], [], [], 0)[0]:
                parser.feed(accepted.recv(50_000))
    assert list(parser.messages) == frames


def test_the_last_replies_of_a_daemon_are_read_even_after_a_failed_send(listener, connection):
    accepted, _ = handshake(listener)
    connection.send(b"never read")
    accepted.sendall(message([b"one", b"two"]))
    accepted.close()
    connection.send(b"too late")
    while not connection.has_ended:
        connection.exchange(TIMEOUT_S)
    assert [connection.take() for _ in range(3)] == [b"one", b"two", None]


def test_an_established_connection_is_not_reopened_after_it_closes(listener, connection):
    handshake(listener)[0].close()
    while not connection.has_ended:
        connection.exchange(TIMEOUT_S)
    connection.send(b"for the process that has gone")
    connection.exchange(2 * connection_module.RECONNECT_S)
    assert not select.select([listener], [], [], 0)[0]


def test_a_peer_that_fails_the_handshake_gets_no_request(listener, connection):
    accepted, _ = listener.accept()
    with accepted:
        accepted.sendall(b"HTTP/1.1 400 Bad Request\r\n" * 4)
        connection.send(b"ABC123")
        assert accepted.makefile("rb").read() == CLIENT_HELLO
    assert not connection.is_established


def test_a_connection_uses_one_descriptor_and_releases_it(listener):
    before = len(os.listdir("/dev/fd"))
    with closing(ControlConnection(Path(listener.getsockname()))):
        assert len(os.listdir("/dev/fd")) == before + 1
    assert len(os.listdir("/dev/fd")) == before


def test_writing_to_a_closed_connection_does_not_raise_sigpipe(listener):
    program = (
        "import signal, sys; from parkingd.client.control.connection import ControlConnection;"
        "signal.signal(signal.SIGPIPE, signal.SIG_DFL); from pathlib import Path;"
        "made = ControlConnection(Path(sys.argv[1]));"
        "made.exchange(30); print(made.is_established, flush=True); input(); made.send(b'request')"
    )
    command = [sys.executable, "-c", program, listener.getsockname()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
        accepted, _ = handshake(listener)
        assert client.stdout.readline() == b"True\n"
        accepted.close()
        client.communicate(b"\n")
    assert client.returncode == 0
