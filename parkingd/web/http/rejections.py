"""Describes the connections and requests that the HTTP server itself rejects, for operators."""

import re
import ssl
from enum import Enum, auto
from http import HTTPStatus
from typing import Final, NamedTuple

from parkingd.web.http.channel import TLS_HANDSHAKE
from parkingd.web.http.messages import BadRequest, Request

_REQUEST_LINE: Final = re.compile(rb"([A-Z]{3,16}) (?:https?://[^/ ]*)?(/[!-~]*)")


class RejectionCause(Enum):
    """Why a connection or a request was rejected."""

    PLAIN_HTTP = auto()
    UNEXPECTED_TLS = auto()
    HANDSHAKE = auto()
    MALFORMED = auto()
    TOO_LARGE = auto()
    OVERLOADED = auto()


class Rejection(NamedTuple):
    """One rejected connection or request."""

    host: str
    fault: RejectionCause
    request: Request | None = None
    """The head of the request, as far as it could be read."""
    reason: str = ""
    """A description for people. It never quotes what the client has sent."""


def failed_handshake(host: str, opening: bytes, error: OSError) -> Rejection | None:
    """The rejection for a failed TLS handshake. None if the client spoke neither HTTP nor TLS, as a
    probe of the port does. ``opening``: the first bytes of the connection."""
    if (request := _request_of(host, opening)) is not None:
        return Rejection(host, RejectionCause.PLAIN_HTTP, request)
    if not opening.startswith(TLS_HANDSHAKE):
        return None
    code = error.reason if isinstance(error, ssl.SSLError) else None
    reason = code.lower().replace("_", " ") if code else "the client gave up the TLS handshake"
    return Rejection(host, RejectionCause.HANDSHAKE, reason=reason)


def bad_request(host: str, opening: bytes, request: Request | None, error: BadRequest) -> Rejection:
    """The rejection for a request that is malformed or too large. ``opening``: the first bytes of a
    connection without TLS, else empty."""
    if opening.startswith(TLS_HANDSHAKE):
        return Rejection(host, RejectionCause.UNEXPECTED_TLS)
    is_large = error.response.status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE
    fault = RejectionCause.TOO_LARGE if is_large else RejectionCause.MALFORMED
    return Rejection(host, fault, request or _request_of(host, opening), str(error))


def _request_of(host: str, opening: bytes) -> Request | None:
    line = _REQUEST_LINE.match(opening)
    return line and Request(line[1].decode(), line[2].decode(), {}, host=host)
