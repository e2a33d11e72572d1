"""A daemon that is overloaded with requests keeps sending heartbeats."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import zmq

from parkingd.formats.control.control_wire import ControlRequest, decode_reply, encode_request
from tests.support.harness import Cluster, Daemon
from tests.support.polling import TIMEOUT_S
from tests.support.zmq_context import context_without_linger

FLOOD_S = 4.0
"""Twice the timeout after which a silent member is declared dead."""

CLIENTS = 40
PIPELINED = 8
"""Requests in flight per client: as many as the daemon serves without queueing responses, so that
every iteration of its loop has requests waiting."""

ROWS = 100
IMPORT = encode_request(
    ControlRequest(
        1,
        "import_rows",
        {
            "rows": [
                [line, f"BUSY{line}", 1, None, line.to_bytes(16, "big")]
                for line in range(1, ROWS + 1)
            ]
        },
        int(TIMEOUT_S * 1_000),
    )
)
"""An import that is recorded once and then retried. Each retry costs the daemon much more than the
client, which resends the same frame, and writes nothing to disk."""


@contextmanager
def clients_of(path: Path) -> Iterator[list[zmq.Socket[bytes]]]:
    """Connections to this control socket."""
    with context_without_linger() as context:
        sockets = [context.socket(zmq.DEALER) for _ in range(CLIENTS)]
        for socket in sockets:
            socket.connect(f"ipc://{path}")
        yield sockets


def flood(sockets: list[zmq.Socket[bytes]], seconds: float) -> None:
    """Send a new request for each response: this long, and until such a request is answered."""
    answered = 0
    poller = zmq.Poller()
    for socket in sockets:
        poller.register(socket, zmq.POLLIN)
        for _ in range(PIPELINED):
            socket.send(IMPORT)
    end_s = time.monotonic() + seconds
    while time.monotonic() < end_s or answered <= CLIENTS * PIPELINED:
        ready = dict(poller.poll(int(TIMEOUT_S * 1_000)))
        assert ready, "no answer"
        for socket in ready:
            reply = decode_reply(socket.recv())
            assert reply.kind == "ImportResult", reply
            answered += 1
            socket.send(IMPORT)


def times_logged(peer: Daemon, event: str, other: Daemon) -> int:
    """The number of this peer's log records of this event about the other daemon."""
    return sum(1 for record in peer.events(event) if record["member"] == other.name)


def test_a_loop_that_never_idles_still_sends_heartbeats(cluster: Cluster) -> None:
    """A timer that is rearmed in every iteration of a busy loop would never fire."""
    gary, diane, joe = cluster.start_all("gary", "diane", "joe")
    with clients_of(gary.control) as sockets:
        flood(sockets, FLOOD_S)
    for peer in (diane, joe):
        # An overloaded machine may stall a process for a second, but not repeatedly.
        assert times_logged(peer, "member_suspect", gary) <= 1
        assert times_logged(peer, "member_dead", gary) == 0
        states = {item["name"]: item["state"] for item in peer.read("members")["items"]}
        assert states["gary"] == "alive"
    gary.wait_for("members=3", "synced")
    assert len(gary.plates()) == ROWS
