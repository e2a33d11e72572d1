"""A minimal HTTP client for etcd's JSON gateway, with one keep-alive connection.

Every failure is an `OSError`, and leaves it unknown whether the request took effect. A name server
that is slow or down delays no request: see `system.host_names`.
"""

import asyncio
import json
import ssl
from http import HTTPStatus
from typing import Any, Final

import h11

from parkingd.peers.etcd.access import EtcdAddress
from parkingd.system.host_names import UNRESOLVED, HostName

RESPONSE_BYTES_MAX: Final = 32 * 1024 * 1024
"""The size limit of a response. It is four times the largest valid one, which has 64 runs of the
largest import."""
HEAD_BYTES_MAX: Final = 64 * 1024
LOOKUP_POLL_S: Final = 0.02
"""The interval at which a request checks whether a name has resolved for the first time."""


class Gateway:
    """A connection to one endpoint, opened on demand."""

    def __init__(self, address: EtcdAddress) -> None:
        self.address = address
        self.name = HostName(address.host, address.port)
        self.name.look_up()  # The name server may be down when a failover needs this endpoint.
        self._tls: ssl.SSLContext | None = None
        """The context with which the connection was opened."""
        self._open: tuple[asyncio.StreamReader, asyncio.StreamWriter, h11.Connection] | None = None

    async def post(
        self, path: str, body: dict[str, Any], authorization: str | None, tls: ssl.SSLContext | None
    ) -> tuple[int, dict[str, Any]]:
        """Return the HTTP status and the JSON body. Raises OSError without a valid response."""
        if self.address.is_tls and tls is not self._tls:
            self.close()  # The certificates were reloaded.
            self._tls = tls
        try:
            if self._open is None:
                self._open = *await self._connect(), h11.Connection(h11.CLIENT, HEAD_BYTES_MAX)
            reader, writer, http = self._open
            events = self._request(path, json.dumps(body).encode(), authorization)
            writer.write(b"".join(http.send(event) or b"" for event in events))
            await writer.drain()
            status, data = await _read_response(http, reader)
            response = _object(status, data)
        except BaseException as error:
            self.close()
            self.name.look_up()  # The endpoint may have moved.
            if isinstance(error, h11.LocalProtocolError):  # Its text would show the token.
                raise OSError("the address or the token is not valid in HTTP") from None
            if isinstance(error, ValueError | h11.RemoteProtocolError):
                raise OSError(f"invalid response from etcd: {error!s:.200}") from error
            raise
        if http.their_state is h11.DONE:
            http.start_next_cycle()
        else:
            self.close()
        return status, response

    async def _connect(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Connect to the first address of the endpoint that accepts. Raises OSError."""
        if not self.name.is_resolved:
            self.name.look_up()
        while not self.name.is_resolved and self.name.is_looking_up:
            await asyncio.sleep(LOOKUP_POLL_S)
        name = None if self._tls is None else self.address.host
        failure = OSError(UNRESOLVED)
        for _, (host, *_) in self.name.targets():
            try:
                return await asyncio.open_connection(
                    str(host), self.address.port, ssl=self._tls, server_hostname=name
                )
            except ssl.SSLError:
                raise
            except OSError as error:
                failure = error
        raise failure

    def _request(self, path: str, data: bytes, authorization: str | None) -> list[h11.Event]:
        headers = [
            ("Host", self.address.authority),
            ("Content-Type", "application/json"),
            ("Content-Length", str(len(data))),
        ]
        if authorization:
            headers.append(("Authorization", authorization))
        head = h11.Request(method="POST", target=path, headers=headers)
        return [head, h11.Data(data), h11.EndOfMessage()]

    def close(self) -> None:
        """Close the connection; the next request opens a new one."""
        if self._open is not None:
            _, writer, _ = self._open
            writer.transport.abort()
            self._open = None


def _object(status: int, data: bytes) -> dict[str, Any]:
    """Parse the body as a JSON object. Otherwise raise ValueError with the start of the body, which
    may explain the error: for example, that etcd requires https."""
    try:
        response: object = json.loads(data)
    except ValueError, RecursionError:
        response = None
    if isinstance(response, dict):
        return response
    if status == HTTPStatus.NOT_FOUND:  # etcd 3.4 has no gateway if it is started with a file.
        raise ValueError("no JSON gateway; add `enable-grpc-gateway: true` to etcd's --config-file")
    raise ValueError(f"expected a JSON object, got {data[:80].decode('latin-1').strip()!r}")


async def _read_response(http: h11.Connection, reader: asyncio.StreamReader) -> tuple[int, bytes]:
    """The status and the body. Raises ValueError or h11.RemoteProtocolError."""
    status, body = 0, bytearray()
    while not isinstance(event := http.next_event(), h11.EndOfMessage):
        if isinstance(event, h11.Response):
            status = event.status_code
        elif isinstance(event, h11.Data):
            body += event.data
            if len(body) > RESPONSE_BYTES_MAX:
                raise ValueError("the response is too long")
        elif event is h11.NEED_DATA:
            # h11 limits only an incomplete head, so one read must not complete a longer one.
            buffered, _ = http.trailing_data
            data = await reader.read(HEAD_BYTES_MAX + 1 - len(buffered))
            if not data and not status:
                raise ValueError("the connection was closed")
            http.receive_data(data)
    return status, bytes(body)
