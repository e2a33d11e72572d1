"""A client that pipelines puts to etcd over gRPC, on one HTTP/2 connection (RFC 9113).

The client shares the processors with the servers, so it must cost as little as parkingd's own. A
general library for gRPC or HTTP/2 would limit the rate that is measured. etcd's JSON gateway would
add work that its usual clients do not cause.
"""

import socket
import struct
from typing import Final

from tools.bench.figures import BenchError

_PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
_DATA, _HEADERS, _RESET, _SETTINGS, _PING, _GO_AWAY, _WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
_END_STREAM: Final = 1
_ACK: Final = 1
_END_HEADERS: Final = 4
_FRAME_HEAD_BYTES: Final = 9
_WINDOW_BYTES: Final = 1 << 30
"""This window never has to be renewed. The server's own window holds several hundred puts."""

_PUT_HEADERS: Final = {
    ":method": "POST",
    ":scheme": "http",
    ":path": "/etcdserverpb.KV/Put",
    ":authority": "etcd",
    "content-type": "application/grpc",
    "te": "trailers",
}


def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def _short(value: bytes) -> bytes:
    """A string of fewer than 127 bytes with its length, as HPACK and protobuf both write it."""
    assert len(value) < 127
    return bytes([len(value)]) + value


class EtcdClient:
    """One connection to a member of etcd on loopback."""

    def __init__(self, port: int, timeout_s: float) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port), timeout_s)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        window = _frame(_WINDOW_UPDATE, 0, 0, _WINDOW_BYTES.to_bytes(4))
        self._socket.sendall(_PREFACE + _frame(_SETTINGS, 0, 0) + window)
        # The first request adds its headers to the connection's table (RFC 7541, section 6.2.1).
        # The others name them by their indexes, as a gRPC library does.
        self._headers = b"".join(
            b"\x40" + _short(name.encode()) + _short(value.encode())
            for name, value in _PUT_HEADERS.items()
        )
        self._indexed_headers = bytes(0x80 | 62 + it for it in reversed(range(len(_PUT_HEADERS))))
        self._next_stream = 1
        self._received = bytearray()
        self._with_response: set[int] = set()

    def close(self) -> None:
        """Close the connection."""
        self._socket.close()

    def send_put(self, key: bytes, value: bytes) -> None:
        """Send a put without waiting for its response."""
        stream, message = self._next_stream, b"\x0a" + _short(key) + b"\x12" + _short(value)
        self._socket.sendall(
            _frame(_HEADERS, _END_HEADERS, stream, self._headers)
            + _frame(_DATA, _END_STREAM, stream, b"\0" + len(message).to_bytes(4) + message)
        )
        self._next_stream, self._headers = stream + 2, self._indexed_headers

    def receive(self) -> None:
        """Wait until one more put is acknowledged. Raises BenchError if etcd refuses it."""
        while True:
            kind, flags, stream, payload = self._next_frame()
            if kind == _DATA:
                self._with_response.add(stream)
            elif kind == _HEADERS and flags & _END_STREAM and stream in self._with_response:
                self._with_response.remove(stream)
                return
            elif kind in (_RESET, _GO_AWAY) or (kind == _HEADERS and flags & _END_STREAM):
                raise BenchError(f"etcd has refused a put: {payload!r}")
            elif kind in (_SETTINGS, _PING) and not flags & _ACK:
                self._socket.sendall(_frame(kind, _ACK, 0, payload if kind == _PING else b""))

    def _next_frame(self) -> tuple[int, int, int, bytes]:
        """The kind, the flags, the stream and the payload of the next frame."""
        received = self._received
        while len(received) < (end := _FRAME_HEAD_BYTES + int.from_bytes(received[:3])):
            if not (more := self._socket.recv(65_536)):
                raise BenchError("etcd has closed the connection")
            received += more
        kind, flags, stream = struct.unpack_from(">BBI", received, 3)
        payload = bytes(received[_FRAME_HEAD_BYTES:end])
        del received[:end]
        return kind, flags, stream, payload
