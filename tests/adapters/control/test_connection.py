"""A client's connection, beside a daemon whose every step the test makes."""

from __future__ import annotations

import os
import select
import socket
import subprocess
import sys
from contextlib import closing

import pytest

from parkingd.adapters.client import ControlClient
from parkingd.adapters.control import connection as connection_module
from parkingd.adapters.control.connection import Connection
from parkingd.adapters.control.zmtp import CLIENT_HELLO, GREETING, Conversation, message
from parkingd.adapters.system.rundir import control_socket_path
from tests.adapters.control_fake import running
from tests.adapters.stand_in import StandIn
from tests.polling import until

PATIENCE_S = 30


@pytest.fixture
def listener(tmp_path):
    with socket.socket(socket.AF_UNIX) as listening:
        listening.bind(str(tmp_path / "gary.ctl"))
        listening.listen()
        listening.settimeout(PATIENCE_S)
        yield listening


@pytest.fixture
def connection(listener):
    with closing(Connection(listener.getsockname())) as made:
        yield made


def meet(listener):
    """The daemon's end of the next connection, and what the client has said there."""
    accepted, _ = listener.accept()
    accepted.settimeout(PATIENCE_S)
    said = Conversation()
    accepted.sendall(GREETING + said.hear(accepted.recv(len(CLIENT_HELLO))))
    return accepted, said


def test_requests_arrive_although_their_client_reads_no_answer(tmp_path, monkeypatch):
    """Together they are larger than the buffer of the socket."""
    monkeypatch.setattr(connection_module, "SEND_WAIT_S", PATIENCE_S)
    with running(tmp_path) as server:
        server.node.silent = True
        with closing(ControlClient(server.path, "gary", PATIENCE_S)) as client:
            for number in range(1_000):
                client.send("where", {"plate": f"CAR{number}"})
            until(lambda: len(server.node.seen) == 1_000)


class Listening(StandIn):
    verb = None

    def asked_for(self, link, request):
        self.verb = request.verb


def test_the_first_request_reaches_a_router_of_libzmq(tmp_path, monkeypatch):
    """The control socket of version 0.1.0 is such a router."""
    monkeypatch.setattr(connection_module, "SEND_WAIT_S", PATIENCE_S)
    daemon = Listening(control_socket_path(tmp_path, "default", "gary"))
    with closing(ControlClient(daemon.path, "gary", PATIENCE_S)) as client:
        client.send("lot", {})
        until(lambda: daemon.verb == "lot")
    daemon.stop()


def test_requests_to_a_daemon_that_stands_still_go_out_later_in_their_order(listener, connection):
    """Only the first request waits: a wait for each of them would outlast the test."""
    frames = [b"%d" % number * 300 for number in range(1_000)]
    for frame in frames:
        connection.send(frame)
    accepted, said = meet(listener)
    with accepted:
        while len(said.messages) < len(frames):
            connection.exchange(0)
            if select.select([accepted], [], [], 0)[0]:
                said.hear(accepted.recv(50_000))
    assert list(said.messages) == frames


def test_the_last_answers_of_a_daemon_are_read_although_a_request_could_not_be_sent(
    listener, connection
):
    accepted, _ = meet(listener)
    connection.send(b"never read")
    accepted.sendall(message([b"one", b"two"]))
    accepted.close()
    connection.send(b"too late")
    while not connection.has_ended:
        connection.exchange(PATIENCE_S)
    assert [connection.take() for _ in range(3)] == [b"one", b"two", None]


def test_a_connection_that_has_ended_is_not_made_again(listener, connection):
    meet(listener)[0].close()
    while not connection.has_ended:
        connection.exchange(PATIENCE_S)
    connection.send(b"for the process that has gone")
    connection.exchange(2 * connection_module.RECONNECT_S)
    assert not select.select([listener], [], [], 0)[0]


def test_a_program_that_is_no_daemon_is_not_met_and_gets_no_request(listener, connection):
    accepted, _ = listener.accept()
    with accepted:
        accepted.sendall(b"HTTP/1.1 400 Bad Request\r\n" * 4)
        connection.send(b"ABC123")
        assert accepted.makefile("rb").read() == CLIENT_HELLO
    assert not connection.has_met


def test_a_connection_takes_one_descriptor_and_gives_it_back(listener):
    before = len(os.listdir("/dev/fd"))
    with closing(Connection(listener.getsockname())):
        assert len(os.listdir("/dev/fd")) == before + 1
    assert len(os.listdir("/dev/fd")) == before


def test_a_daemon_that_hangs_up_ends_no_program_that_dies_of_broken_pipes(listener):
    program = (
        "import signal, sys; from parkingd.adapters.control.connection import Connection;"
        "signal.signal(signal.SIGPIPE, signal.SIG_DFL); made = Connection(sys.argv[1]);"
        "made.exchange(30); print(made.has_met, flush=True); input(); made.send(b'request')"
    )
    command = [sys.executable, "-c", program, listener.getsockname()]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
        accepted, _ = meet(listener)
        assert client.stdout.readline() == b"True\n"
        accepted.close()
        client.communicate(b"\n")
    assert client.returncode == 0
