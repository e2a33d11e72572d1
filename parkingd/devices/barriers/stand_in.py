"""A stand-in for a network relay, for tutorials, the demo and tests. It switches nothing.

One port speaks the HTTP interface of a Shelly (Gen2 and later) and the Modbus TCP of a Waveshare
board; the first byte of a request tells them apart. It also has Modbus registers, so it can stand
in for a sign. It needs no password.
"""

import contextlib
import json
import socket
import socketserver
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, Self
from urllib.parse import parse_qsl, urlsplit

from parkingd.devices.barriers import modbus
from parkingd.devices.barriers.presets import WAVESHARE_PULSE_COIL, WAVESHARE_STEP_MS

RELAYS: Final = 32
LINE_BYTES_MAX: Final = 4_096
_ILLEGAL_ADDRESS: Final = 2


@dataclass(frozen=True, slots=True)
class Received:
    """A command that the stand-in has received."""

    time_s: float
    """The wall time, in seconds since the Unix epoch."""
    sender: str
    """An IP address."""
    kind: str
    """``shelly`` or ``waveshare`` for a pulse, ``modbus`` for the write of a register."""
    number: int
    """The relay or the register."""
    value: int
    """The length of the pulse in milliseconds, or the value of the register."""


class StandInRelay(socketserver.ThreadingTCPServer):
    """A server that acts like a network relay. It listens from its construction, and serves on its
    own threads within a ``with`` block.

    ``on_command`` is called for one command at a time, before the command is confirmed.
    """

    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, host: str, port: int, on_command: Callable[[Received], object]) -> None:
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        super().__init__((host, port), _Handler)
        self.port: int = self.server_address[1]
        self.registers: dict[int, int] = {}
        self.stuck: set[int] = set()
        """The relays that stay on. Add a number to simulate that fault."""
        self._on_command = on_command
        self._on_until_s: dict[int, float] = {}
        self._lock = threading.Lock()

    def __enter__(self) -> Self:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def is_on(self, relay: int) -> bool:
        """Whether the contact of this relay is closed."""
        return relay in self.stuck or time.monotonic() < self._on_until_s.get(relay, 0)

    def execute(self, sender: str, kind: str, number: int, value: int) -> None:
        """Execute and report a command. The arguments are the fields of `Received`."""
        with self._lock:
            if kind == "modbus":
                self.registers[number] = value
            else:
                self._on_until_s[number] = time.monotonic() + value / 1000
            self._on_command(Received(time.time(), sender, kind, number, value))


class _Handler(socketserver.StreamRequestHandler):
    server: StandInRelay
    timeout = 10

    def handle(self) -> None:
        with contextlib.suppress(OSError):  # Clients reset their connections.
            if self.connection.recv(1, socket.MSG_PEEK).isupper():
                self._serve_shelly()
            else:
                self._serve_modbus()

    def _serve_shelly(self) -> None:
        line = self.rfile.readline(LINE_BYTES_MAX).decode("latin-1")
        while self.rfile.readline(LINE_BYTES_MAX).strip():
            pass
        try:
            status = "200 OK"
            result = self._shelly_result(line.split()[1])
        except LookupError, ValueError, OverflowError:
            status = "404 Not Found"
            result = {"message": "the stand-in has no such request"}
        body = json.dumps(result)
        head = f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\nConnection: close\r\n\r\n"
        self.wfile.write((head + body).encode())

    def _shelly_result(self, target: str) -> dict[str, object]:
        url = urlsplit(target)
        query = dict(parse_qsl(url.query))
        relay = int(query["id"])
        if not 0 <= relay < RELAYS:
            raise LookupError(target)
        is_on = self.server.is_on(relay)
        if url.path == "/rpc/Switch.GetStatus":
            return {"id": relay, "output": is_on}
        if url.path != "/rpc/Switch.Set" or query["on"] != "true":
            raise LookupError(target)
        length_ms = round(float(query["toggle_after"]) * 1000)
        self.server.execute(self.client_address[0], "shelly", relay, length_ms)
        return {"was_on": is_on}

    def _serve_modbus(self) -> None:
        header = modbus.HEADER
        size = header.size + modbus.REQUEST.size
        while len(frame := self.rfile.read(size)) == size:
            response = self._modbus_response(frame[header.size :])
            self.wfile.write(header.pack(header.unpack_from(frame)[0], 0, len(response)) + response)

    def _modbus_response(self, request: bytes) -> bytes:
        server = self.server
        sender = self.client_address[0]
        unit, function, address, value = modbus.REQUEST.unpack(request)
        relay = address - WAVESHARE_PULSE_COIL
        match function:
            case modbus.READ_COILS if address < RELAYS and value == 1:
                return bytes((unit, function, 1, server.is_on(address)))
            case modbus.READ_REGISTERS if value == 1:
                return bytes((unit, function, 2)) + server.registers.get(address, 0).to_bytes(2)
            case modbus.WRITE_COIL if 0 <= relay < RELAYS:
                server.execute(sender, "waveshare", relay, value * WAVESHARE_STEP_MS)
                return request
            case modbus.WRITE_REGISTER:
                server.execute(sender, "modbus", address, value)
                return request
            case _:
                return bytes((unit, function | modbus.EXCEPTION_BIT, _ILLEGAL_ADDRESS))
