"""The requests that the ops port accepts, and their limits. Probes have their own connections."""

from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Final

from parkingd.web.http.messages import READ_METHODS, Request, Response, allow, options, refusal
from parkingd.web.http.pools import ConnectionPool, EvictingPool
from parkingd.web.http.server import HttpRoute

PROBES: Final = ("/livez", "/readyz")
PROBES_MAX: Final = 128
"""The maximum number of connections for health probes. A probe is never refused, because Kubernetes
would restart the node."""

READERS_MAX: Final = 64

PROBES_PER_S: Final = 500
PAGES_PER_S: Final = 100
"""The rate limits for probes and for all other requests. Responses are built on the event loop,
where the metrics take some milliseconds."""


class Router:
    """Routes the requests of one ops port."""

    def __init__(self, answer: Callable[[Request], Awaitable[Response]]) -> None:
        self._probes = HttpRoute(EvictingPool("probes", PROBES_MAX, PROBES_PER_S), answer)
        self._pages = HttpRoute(ConnectionPool("readers", READERS_MAX, PAGES_PER_S), answer)

    def route(self, request: Request) -> HttpRoute | Response:
        """Choose the route for a request from its head, or return an immediate response."""
        if request.method == "OPTIONS":
            return options(READ_METHODS)
        if request.method not in READ_METHODS:
            return refusal(HTTPStatus.METHOD_NOT_ALLOWED, "only GET and HEAD", allow(READ_METHODS))
        if request.body_length != 0:
            return refusal(HTTPStatus.BAD_REQUEST, "request bodies are not accepted")
        return self._probes if request.path in PROBES else self._pages
