"""JSON over one kept connection to an HTTP server, as etcd's gateway speaks it.

Every failure is an `OSError`: nobody knows then whether the request was carried out.
"""

from __future__ import annotations

import asyncio
import json
import ssl
from typing import Any, Final

from parkingd.adapters.etcd.access import EtcdAddress

ANSWER_BYTES_MAX: Final = 32 * 1024 * 1024
"""Four times the longest answer: 64 runs of the longest import."""


class Gateway:
    """A connection to one address; it is opened when it is needed."""

    def __init__(self, address: EtcdAddress, tls: ssl.SSLContext | None) -> None:
        self.address = address
        self._tls = tls if address.is_tls else None
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def post(
        self, path: str, body: dict[str, Any], authorization: str | None
    ) -> tuple[int, dict[str, Any]]:
        """The status and the answer. OSError if there is none."""
        try:
            if self._streams is None:
                self._streams = await asyncio.open_connection(
                    self.address.host, self.address.port, ssl=self._tls
                )
            reader, writer = self._streams
            writer.write(self._request(path, json.dumps(body).encode(), authorization))
            await writer.drain()
            status, data, is_kept = await _read_answer(reader)
            answer = _object(data)
        except BaseException as error:
            self.close()
            if isinstance(error, EOFError | ValueError | asyncio.LimitOverrunError):
                raise OSError(f"no answer of etcd: {error}") from error
            raise
        if not is_kept:
            self.close()
        return status, answer

    def _request(self, path: str, data: bytes, authorization: str | None) -> bytes:
        lines = [
            f"POST {path} HTTP/1.1",
            f"Host: {self.address.authority}",
            "Content-Type: application/json",
            f"Content-Length: {len(data)}",
        ]
        if authorization is not None:
            lines.append(f"Authorization: {authorization}")
        return "\r\n".join([*lines, "", ""]).encode("latin-1") + data

    def close(self) -> None:
        """End the connection; the next request opens another."""
        if self._streams is not None:
            self._streams[1].transport.abort()
            self._streams = None


def _object(data: bytes) -> dict[str, Any]:
    """The body as JSON. ValueError, with its beginning, if it is something else: etcd says there
    that it wants https, for example."""
    try:
        answer: object = json.loads(data)
    except ValueError:
        answer = None
    if not isinstance(answer, dict):
        raise ValueError(f"no JSON object but {data[:80].decode('latin-1').strip()!r}")
    return answer


async def _read_answer(reader: asyncio.StreamReader) -> tuple[int, bytes, bool]:
    """Status, body, and whether the connection can be used again."""
    version, _, rest = (await _line(reader)).partition(" ")
    if version not in ("HTTP/1.1", "HTTP/1.0"):
        raise ValueError("this is no HTTP server")
    status = int(rest[:3])
    headers: dict[str, str] = {}
    for line in (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n"):
        key, _, value = line.partition(":")
        headers[key.strip().lower()] = value.strip().lower()
    is_kept = version == "HTTP/1.1" and headers.get("connection") != "close"
    if headers.get("transfer-encoding") == "chunked":
        return status, await _chunks(reader), is_kept
    if "content-length" in headers:
        return status, await reader.readexactly(_size(headers["content-length"], 10)), is_kept
    return status, await reader.read(ANSWER_BYTES_MAX), False


async def _chunks(reader: asyncio.StreamReader) -> bytes:
    parts: list[bytes] = []
    left = ANSWER_BYTES_MAX
    while size := _size((await _line(reader)).partition(";")[0], 16, left):
        parts.append(await reader.readexactly(size))
        left -= size
        await _line(reader)
    while await _line(reader):
        pass  # Trailers say nothing that is needed here.
    return b"".join(parts)


async def _line(reader: asyncio.StreamReader) -> str:
    line = await reader.readline()
    if not line.endswith(b"\n"):
        raise EOFError("the connection was closed")
    return line.decode("latin-1").rstrip("\r\n")


def _size(text: str, base: int, largest: int = ANSWER_BYTES_MAX) -> int:
    size = int(text, base)
    if not 0 <= size <= largest:
        raise ValueError("the answer is too long")
    return size
