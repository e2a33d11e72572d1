"""A minimal HTTP client for etcd's JSON gateway, with one keep-alive connection.

Every failure is an `OSError`, and leaves it unknown whether the request took effect.
"""

from __future__ import annotations

import asyncio
import json
import ssl
from typing import Any, Final

from parkingd.adapters.etcd.access import EtcdAddress

RESPONSE_BYTES_MAX: Final = 32 * 1024 * 1024
"""Four times the largest response, which is 64 runs of the largest import."""


class Gateway:
    """A connection to one endpoint, opened on demand."""

    def __init__(self, address: EtcdAddress) -> None:
        self.address = address
        self._tls: ssl.SSLContext | None = None
        """The context with which the connection was opened."""
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def post(
        self, path: str, body: dict[str, Any], authorization: str | None, tls: ssl.SSLContext | None
    ) -> tuple[int, dict[str, Any]]:
        """Return the HTTP status and the JSON body. Raises OSError without a valid response."""
        if self.address.is_tls and tls is not self._tls:
            self.close()  # The certificates were reloaded.
            self._tls = tls
        try:
            if self._streams is None:
                self._streams = await asyncio.open_connection(
                    self.address.host, self.address.port, ssl=self._tls
                )
            reader, writer = self._streams
            writer.write(self._request(path, json.dumps(body).encode(), authorization))
            await writer.drain()
            status, data, keep_alive = await _read_response(reader)
            response = _object(data)
        except BaseException as error:
            self.close()
            if isinstance(error, EOFError | ValueError | asyncio.LimitOverrunError):
                raise OSError(f"invalid response from etcd: {error}") from error
            raise
        if not keep_alive:
            self.close()
        return status, response

    def _request(self, path: str, data: bytes, authorization: str | None) -> bytes:
        lines = [
            f"POST {path} HTTP/1.1",
            f"Host: {self.address.authority}",
            "Content-Type: application/json",
            f"Content-Length: {len(data)}",
        ]
        if authorization:
            lines.append(f"Authorization: {authorization}")
        return "\r\n".join([*lines, "", ""]).encode("latin-1") + data

    def close(self) -> None:
        """Close the connection; the next request opens a new one."""
        if self._streams is not None:
            self._streams[1].transport.abort()
            self._streams = None


def _object(data: bytes) -> dict[str, Any]:
    """Parse the body as a JSON object. Otherwise raise ValueError with the start of the body, which
    may explain the error: for example, that etcd requires https."""
    try:
        response: object = json.loads(data)
    except (ValueError, RecursionError):
        response = None
    if not isinstance(response, dict):
        raise ValueError(f"expected a JSON object, got {data[:80].decode('latin-1').strip()!r}")
    return response


async def _read_response(reader: asyncio.StreamReader) -> tuple[int, bytes, bool]:
    """Read a response: its status, its body, and whether the connection can be reused."""
    version, _, rest = (await _line(reader)).partition(" ")
    if version not in ("HTTP/1.1", "HTTP/1.0"):
        raise ValueError("this is not an HTTP server")
    status = int(rest[:3])
    headers: dict[str, str] = {}
    for line in (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n"):
        key, _, value = line.partition(":")
        headers[key.strip().lower()] = value.strip().lower()
    keep_alive = version == "HTTP/1.1" and headers.get("connection") != "close"
    if headers.get("transfer-encoding") == "chunked":
        return status, await _chunks(reader), keep_alive
    if "content-length" in headers:
        return status, await reader.readexactly(_size(headers["content-length"], 10)), keep_alive
    return status, await _until_closed(reader), False


async def _until_closed(reader: asyncio.StreamReader) -> bytes:
    try:
        await reader.readexactly(RESPONSE_BYTES_MAX + 1)
    except asyncio.IncompleteReadError as end:
        return end.partial
    raise ValueError("the response is too long")


async def _chunks(reader: asyncio.StreamReader) -> bytes:
    parts: list[bytes] = []
    left = RESPONSE_BYTES_MAX
    while size := _size((await _line(reader)).partition(";")[0], 16, left):
        parts.append(await reader.readexactly(size))
        left -= size
        await _line(reader)
    while await _line(reader):
        pass  # Trailers are ignored.
    return b"".join(parts)


async def _line(reader: asyncio.StreamReader) -> str:
    line = await reader.readline()
    if not line.endswith(b"\n"):
        raise EOFError("the connection was closed")
    return line.decode("latin-1").rstrip("\r\n")


def _size(text: str, base: int, largest: int = RESPONSE_BYTES_MAX) -> int:
    size = int(text, base)
    if not 0 <= size <= largest:
        raise ValueError("the response is too long")
    return size
