"""A device on loopback that records each request and sends prepared responses."""

import contextlib
import socket
import ssl
import threading
from collections.abc import Callable
from dataclasses import replace
from typing import Self

from parkingd.core.lot.devices import Relay
from parkingd.core.lot.relay_tables import RELAY_KINDS, barrier_of
from parkingd.devices.barriers.drivers import Driver, driver_of
from parkingd.system.clock import boot_ms

Script = bytes | Callable[[socket.socket], object]


def soon() -> int:
    """A deadline that even a busy machine meets."""
    return boot_ms() + 10_000


def http(body: str = "", status: int = 200, header: str = "Server: test") -> bytes:
    """An HTTP response."""
    return f"HTTP/1.1 {status} X\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def relay_at(port: int, kind: str, password: str | None = "", host: str = "127.0.0.1") -> Relay:
    """The first relay of a device."""
    first = RELAY_KINDS[kind].first_relay
    relay = "lane" if first is None else first
    return Relay(
        name="", kind=kind, host=host, port=port, user="admin", password=password, relay=relay
    )


def relay_of(password: str = "", **keys: object) -> Relay:
    """The relay of a table, with its password unsealed."""
    return replace(barrier_of({"input": "open-only", **keys}, "barrier"), password=password)


class ScriptedDevice:
    """Serves one connection for each response, and then repeats the last response."""

    def __init__(self, *responses: Script, tls: ssl.SSLContext | None = None) -> None:
        self._tls = tls
        self.requests: list[bytes] = []
        self._responses = responses
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self._thread = threading.Thread(target=self._serve)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        self._listener.close()

    def driver(self, kind: str, password: str | None = "", host: str = "127.0.0.1") -> Driver:
        """A driver of this device."""
        return driver_of(relay_at(self.port, kind, password, host))

    def _serve(self) -> None:
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            with connection, contextlib.suppress(OSError), contextlib.ExitStack() as cleanup:
                if self._tls is not None:
                    connection = self._tls.wrap_socket(connection, server_side=True)
                    cleanup.enter_context(connection)
                request = connection.recv(65_536)
                response = self._responses[min(len(self.requests), len(self._responses) - 1)]
                self.requests.append(request)
                response(connection) if callable(response) else connection.sendall(response)
