"""Requests and responses as values, and the answers that both ports give alike."""

from collections.abc import AsyncGenerator, Callable, Mapping
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import Final
from urllib.parse import unquote

from parkingd.control.calls import RequestArrival
from parkingd.web.http.arrival import arrival_now

READ_METHODS: Final = ("GET", "HEAD")
CLOSE: Final = ("Connection", "close")
TRY_AGAIN: Final = ("Retry-After", "1")
JSON: Final = "application/json"
TEXT: Final = "text/plain; charset=utf-8"

Headers = tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Request:
    """An HTTP request."""

    method: str
    target: str
    """Path and query as they were sent, without the scheme and host of an absolute target."""
    headers: Mapping[str, str]
    """The headers, keyed by lower-case name."""
    body: bytes = b""
    arrival: RequestArrival = field(default_factory=arrival_now, compare=False)
    host: str = field(default="", compare=False)
    """The IP address of the client."""
    is_private: bool = field(default=False, compare=False)
    """Whether the connection is encrypted, or stays on this machine."""
    local_host: str = field(default="", compare=False)
    """The IP address to which the client has connected."""

    @property
    def path(self) -> str:
        """The decoded path. A proxy that removes a prefix may leave two leading slashes."""
        path = unquote(self.target.partition("?")[0])
        return path[1:] if path.startswith("//") else path

    @property
    def query(self) -> str:
        """The query string as it was sent."""
        return self.target.partition("?")[2]

    @property
    def body_length(self) -> int | None:
        """The announced length of the body; None if the body is chunked."""
        if "transfer-encoding" in self.headers:
            return None
        return int(self.headers.get("content-length", "0"))


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response."""

    status: int
    body: bytes
    content_type: str = TEXT
    headers: Headers = ()
    stream: Callable[[], AsyncGenerator[bytes]] | None = None
    """Produces the pieces after the body, each when the client has taken the previous one."""
    length: int | None = None
    """The length of body and stream together; None if the stream has no end."""
    padding: bytes = b""
    """Bytes that the client ignores between two pieces of a stream without an end."""


class BadRequest(Exception):
    """A request is not valid HTTP or exceeds a limit. Its connection cannot be used again."""

    def __init__(self, status: int, what: str, *headers: tuple[str, str]) -> None:
        super().__init__(what)
        self.response = refusal(status, what, *headers)


def refusal(status: int, what: str, *headers: tuple[str, str]) -> Response:
    """An error as one line of text, after which the connection is closed."""
    text = f"{status} {HTTPStatus(status).phrase}: {what}\n"
    return Response(status, text.encode("utf-8", "backslashreplace"), headers=(*headers, CLOSE))


def allow(methods: tuple[str, ...]) -> tuple[str, str]:
    """The Allow header of a path with these methods."""
    return "Allow", ", ".join((*methods, "OPTIONS"))


def options(methods: tuple[str, ...]) -> Response:
    """The response to OPTIONS for a path with these methods."""
    return Response(HTTPStatus.NO_CONTENT, b"", headers=(allow(methods),))
