"""The control socket's framing: ZMTP 3.1 (ZeroMQ RFC 37) with the NULL mechanism.

Each side sends a greeting of 64 bytes, then the command READY, then frames. A frame is one byte of
flags, a length of one or eight bytes, and a body. The daemon acts as a ROUTER and a client as a
DEALER. This module does no I/O.

Invariant: for any input, `ZmtpSession.feed` returns or raises WireError. It buffers at most one
partial frame, of up to `REQUEST_BYTES_MAX` in the daemon and `REPLY_BYTES_MAX` in a client.
"""

import struct
from collections import deque
from collections.abc import Sequence
from typing import Final

from parkingd.errors import WireError
from parkingd.formats.control.control_wire import REPLY_BYTES_MAX, REQUEST_BYTES_MAX

_MECHANISM: Final = b"NULL".ljust(20, b"\0")
GREETING: Final = b"\xff" + bytes(7) + b"\x01\x7f" + b"\x03\x01" + _MECHANISM + bytes(32)

_MORE: Final = 1
_LONG: Final = 2
_COMMAND: Final = 4
_SHORT_HEAD: Final = struct.Struct(">BB")
_LONG_HEAD: Final = struct.Struct(">BQ")

_READY: Final = b"\x05READY"
_AS_ROUTER: Final = b"\x0bSocket-Type\x00\x00\x00\x06ROUTER"
_AS_DEALER: Final = b"\x0bSocket-Type\x00\x00\x00\x06DEALER"
_PING: Final = b"\x04PING"
_PONG: Final = b"\x04PONG"
_PING_CONTEXT: Final = slice(7, 23)


def _framed(body: bytes, flags: int) -> bytes:
    if len(body) < 256:
        return _SHORT_HEAD.pack(flags, len(body)) + body
    return _LONG_HEAD.pack(flags | _LONG, len(body)) + body


CLIENT_HELLO: Final = GREETING + _framed(_READY + _AS_DEALER, _COMMAND)
"""Everything that a client sends before its first request."""


def message(parts: Sequence[bytes]) -> bytes:
    """The bytes of a message with these parts."""
    last = _framed(parts[-1], 0)
    if len(parts) == 1:
        return last
    return b"".join([*[_framed(part, _MORE) for part in parts[:-1]], last])


class ZmtpSession:
    """The incremental parser and handshake state of one connection."""

    __slots__ = ("_has_greeting", "_has_parts", "_is_client", "_unfinished", "is_ready", "messages")

    def __init__(self, *, is_client: bool = False) -> None:
        """``is_client``: this side is the client, and the other side is the daemon."""
        self._is_client = is_client
        self.messages: deque[bytes | None] = deque()
        """Complete messages for the caller to take. None marks a request with more than one part.
        Each part of a daemon's message is a separate reply."""
        self.is_ready = False
        """The handshake has completed."""
        self._has_greeting = False
        self._has_parts = False
        self._unfinished = b""

    def feed(self, data: bytes) -> bytes:
        """Parse the next bytes from the peer. Returns the bytes to send back (READY or PONG)."""
        data = self._unfinished + data
        at, size, answer = 0, len(data), b""
        if not self._has_greeting:
            if size < len(GREETING):
                self._unfinished = data
                return answer
            if data[0] != 0xFF or not data[9] & 1 or data[10] < 3 or data[12:32] != _MECHANISM:
                raise WireError("handshake")
            self._has_greeting, at = True, len(GREETING)
        while at + _SHORT_HEAD.size <= size:
            flags, length, start = data[at], data[at + 1], at + _SHORT_HEAD.size
            if flags & _LONG:
                start = at + _LONG_HEAD.size
                if start > size:
                    break
                _, length = _LONG_HEAD.unpack_from(data, at)
                if length > (REPLY_BYTES_MAX if self._is_client else REQUEST_BYTES_MAX):
                    raise WireError("too_long")
            if start + length > size:
                break
            at = start + length
            if flags & _COMMAND or not self.is_ready:
                answer += self._handle_command(flags, data[start:at])
            elif flags & _MORE and not self._is_client:
                self._has_parts = True
            else:
                self.messages.append(None if self._has_parts else data[start:at])
                self._has_parts = False
        self._unfinished = data[at:]
        return answer

    def _handle_command(self, flags: int, command: bytes) -> bytes:
        """The response to a ZMTP command. The daemon sends READY only after the client's, so a
        client that has received it knows that its requests will be read."""
        if self.is_ready:
            is_ping = command.startswith(_PING)
            return _framed(_PONG + command[_PING_CONTEXT], _COMMAND) if is_ping else b""
        if not (flags & _COMMAND and command.startswith(_READY)):
            raise WireError("handshake")
        self.is_ready = True
        return b"" if self._is_client else _framed(_READY + _AS_ROUTER, _COMMAND)
