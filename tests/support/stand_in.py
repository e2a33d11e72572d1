"""The base class of fake daemons: a lock, a control socket and a thread that serves it."""

import threading
from pathlib import Path

import zmq

from parkingd.formats.control.control_wire import (
    ControlRequest,
    ReplyPage,
    decode_request_untrusted,
    encode_reply,
)
from parkingd.system.rundir import ControlLock
from tests.support.polling import TIMEOUT_S
from tests.support.zmq_context import context_without_linger

POLL_MS = 10


class StandIn:
    """Subclasses implement `asked_for`, called per request, and `turn`, called periodically."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.start()

    def start(self) -> None:
        self._lock = ControlLock.acquire(self.path)
        self._ended, self._bound = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()
        assert self._bound.wait(TIMEOUT_S)

    def stop(self) -> None:
        """Stop the fake daemon. Idempotent."""
        if not self._ended.is_set():
            self._ended.set()
            self._thread.join(TIMEOUT_S)
            self._lock.release()

    def begin(self) -> None:
        """Called at each start, to reset the state that a restart loses."""

    def asked_for(self, link: bytes, request: ControlRequest) -> None:
        """Handle a request. ``link`` is the ZeroMQ identity of its client."""
        raise NotImplementedError

    def turn(self) -> None:
        """Called after each request and each poll timeout."""

    def send(self, link: bytes, reply: ReplyPage) -> None:
        self._socket.send_multipart([link, encode_reply(reply)])

    def _run(self) -> None:
        with context_without_linger() as context:
            self._socket = context.socket(zmq.ROUTER)
            self._socket.bind(f"ipc://{self.path}")
            self.begin()
            self._bound.set()
            while not self._ended.is_set():
                if self._socket.poll(POLL_MS):
                    link, frame = self._socket.recv_multipart()
                    request = decode_request_untrusted(frame)
                    assert isinstance(request, ControlRequest)
                    self.asked_for(link, request)
                self.turn()
