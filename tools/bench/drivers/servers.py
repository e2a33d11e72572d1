"""The web servers that the nodes call: the relays and the recipient. Times are monotonic."""

import json
import time
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from random import Random
from threading import Thread
from typing import Any, Final

from parkingd.cli.demo.ports import free_port
from tools.bench.drivers.plan import SLOW_RESPONSE_S

STOP_POLL_S: Final = 0.05


class _Handler(BaseHTTPRequestHandler):
    server: _Listener

    def do_GET(self) -> None:
        with suppress(ConnectionError):  # A node does not always wait for a slow relay.
            request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            response = json.dumps(self.server.respond(self.path, request)).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(response)))
            self.end_headers()
            self.wfile.write(response)

    def do_POST(self) -> None:
        self.do_GET()

    def log_message(self, *_: Any) -> None:
        """Print nothing."""


class _Listener(ThreadingHTTPServer):
    respond: Callable[[str, bytes], object]


class Server:
    """A web server on loopback that keeps its port while it is stopped."""

    def __init__(self) -> None:
        self._port = free_port()
        self.address = f"127.0.0.1:{self._port}"
        self._listener: _Listener | None = None

    def respond(self, path: str, body: bytes) -> object:
        raise NotImplementedError

    def start(self) -> None:
        self._listener = _Listener(("127.0.0.1", self._port), _Handler)
        self._listener.respond = self.respond
        Thread(target=self._listener.serve_forever, args=(STOP_POLL_S,), daemon=True).start()

    def stop(self) -> None:
        if self._listener is not None:
            self._listener.shutdown()
            self._listener.server_close()
            self._listener = None


class Relay(Server):
    """A Shelly. While it is slow, it still switches at once. While it is stuck, it says that its
    output is on."""

    def __init__(self) -> None:
        super().__init__()
        self.is_slow = self.is_stuck = False
        self.pulses_s: list[float] = []
        self._rng = Random(0)

    def respond(self, path: str, body: bytes) -> object:
        is_pulse = "Switch.Set" in path
        if is_pulse:
            self.pulses_s.append(time.monotonic())
        if self.is_slow:
            time.sleep(self._rng.uniform(*SLOW_RESPONSE_S))
        return {"was_on" if is_pulse else "output": self.is_stuck}


class Webhook(Server):
    """A recipient of notifications."""

    def __init__(self) -> None:
        super().__init__()
        self.received: list[tuple[float, dict[str, str]]] = []

    def respond(self, path: str, body: bytes) -> object:
        self.received.append((time.monotonic(), json.loads(body)))
        return {}
