"""The HTTP client of the tests and the benchmark. Tests of malformed bytes use raw sockets."""

import json
import ssl
from collections.abc import Mapping
from http.client import HTTPConnection, HTTPException, HTTPMessage, HTTPResponse, HTTPSConnection
from typing import Any, NamedTuple, Self

from tests.support.polling import TIMEOUT_S

NO_RESPONSE = (OSError, HTTPException)
"""What a request raises if it gets no complete response. No status raises anything."""


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"


class Response(NamedTuple):
    status: int
    headers: HTTPMessage
    text: str

    @property
    def body(self) -> Any:
        """The document if the response declares JSON, and otherwise the text."""
        is_json = self.headers["Content-Type"] == "application/json"
        return json.loads(self.text) if is_json else self.text

    @property
    def document(self) -> dict[str, Any]:
        return dict(json.loads(self.text))

    @property
    def code(self) -> tuple[int, str]:
        """The status and the code of a refusal."""
        return self.status, self.body["code"]

    def checked(self) -> Self:
        """This response. Raises OSError unless its status means success."""
        if self.status >= 300:
            raise OSError(f"HTTP status {self.status}: {self.text}")
        return self


class Connection:
    """A persistent connection, which the first request opens."""

    def __init__(
        self,
        address: Address | str,
        headers: Mapping[str, str] | None = None,
        *,
        tls: ssl.SSLContext | None = None,
        timeout_s: float = TIMEOUT_S,
        connect_s: float | None = None,
    ) -> None:
        """``headers`` go with every request. ``connect_s``: a separate timeout for connecting."""
        self._headers = dict(headers or {})
        self._timeout_s = timeout_s
        self._http = (
            HTTPSConnection(str(address), context=tls) if tls else HTTPConnection(str(address))
        )
        self._http.timeout = connect_s or timeout_s

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._http.close()

    def stream(self, path: str, body: Any = None, method: str = "", **more: str) -> HTTPResponse:
        """Send a request, and return the response with its body unread.

        The default method is POST with a body and GET without. A body that is not bytes is sent as
        JSON. ``more``: further headers, with ``_`` for ``-``.
        """
        headers = self._headers | {name.replace("_", "-"): value for name, value in more.items()}
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        self._http.request(method or ("GET" if body is None else "POST"), path, data, headers)
        self._http.sock.settimeout(self._timeout_s)
        return self._http.getresponse()

    def ask(self, path: str, body: Any = None, method: str = "", **more: str) -> Response:
        """Send a request as `stream` does, and read the whole response."""
        response = self.stream(path, body, method, **more)
        return Response(response.status, response.headers, response.read().decode())


def fetch(
    address: Address | str,
    path: str,
    body: Any = None,
    headers: Mapping[str, str] | None = None,
    **options: Any,
) -> Response:
    """Send one request on a `Connection` of its own, which gets the ``options``."""
    with Connection(address, headers, **options) as connection:
        return connection.ask(path, body)


def json_headers(token: str) -> dict[str, str]:
    """The headers of a client that posts JSON with this token."""
    return {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
