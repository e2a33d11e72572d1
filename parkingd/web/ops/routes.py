"""The routes of the ops port.

``/`` serves the status page to browsers, and the list of paths to other clients.

Every document is built on request from the node's own reports. None contains a plate: people who
may see the health of a car park need not know which cars are inside.

Each page for browsers is one self-contained file that queries only its own origin. A Content
Security Policy allows only the file's inline script and style sheet, identified by their hashes.
User-supplied text therefore could not run as a script even if the page inserted it as markup, which
it never does.
"""

import hashlib
import json
import re
from base64 import b64encode
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import cache
from http import HTTPStatus
from importlib.resources import files
from typing import Final, Protocol

from parkingd.carpark.api.commands import (
    Command,
    ReadCounts,
    ReadGates,
    ReadJournal,
    ReadLot,
    ReadMembers,
    ReadStatus,
)
from parkingd.carpark.api.document_shapes import Counts
from parkingd.carpark.api.outcomes import GateList, Lot, MemberList, Status
from parkingd.carpark.device_status.signs import free_on_signs
from parkingd.formats.documents.disclosure import without_other_plates
from parkingd.formats.documents.document_values import Document, envelope
from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.web.http.messages import JSON, Request, Response
from parkingd.web.ops.day import Day
from parkingd.web.ops.health import (
    Check,
    degradations,
    fault_lines,
    live_checks,
    ready_checks,
    report,
    rows_of,
)
from parkingd.web.ops.metrics import CONTENT_TYPE, exposition
from parkingd.web.ops.scrape import DaemonView, MetricsInput

DEGRADED_HEADER: Final = "X-Parkingd-Degraded"

ANY_ORIGIN: Final = ("Access-Control-Allow-Origin", "*")
"""Lets a web page from another site, such as a sign, read the occupancy."""
HTML: Final = "text/html"


class Unanswered(Exception):
    """The node rejected a query or did not reply in time."""

    def __init__(self, failure: Failure) -> None:
        super().__init__(failure.reason)
        self.failure = failure


class Backend(Protocol):
    """The interface through which the routes query the node and the daemon."""

    @property
    def node(self) -> str:
        """The name of this node."""

    def daemon(self) -> DaemonView:
        """The daemon's own state."""

    async def ask[OutcomeT: Outcome](self, command: Command, kind: type[OutcomeT]) -> OutcomeT:
        """Send a command to the node and return its reply. Raises Unanswered."""

    async def read_lines(self, asked: ReadJournal) -> Document:
        """Read one page of the journal. Raises Unanswered."""

    async def read_counts(self, asked: ReadCounts) -> Counts | None:
        """Read the counts; None if the node has none. Raises TimeoutError."""

    async def scrape(self) -> MetricsInput:
        """Collect the input for the metrics. Raises Unanswered."""


class Routes:
    """The ops routes of one daemon."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self._day = Day(backend.read_lines, backend.read_counts)
        self._page = _load_page("page.html")
        self._paths: dict[str, Callable[[bool], Awaitable[Response]]] = {
            "/livez": self._livez,
            "/readyz": self._readyz,
            "/metrics": self._metrics,
            "/v1/status": self._status,
            "/v1/lot": self._lot,
            "/v1/gates": self._gates,
            "/v1/day": self._last_day,
            "/v1/sign": self._sign,
            "/sign": self._sign_page,
        }

    async def answer(self, request: Request) -> Response:
        """The response to a GET request, which may have the query ``?verbose``."""
        path, query = request.path, request.query
        if path == "/" and _wants_page(request.headers.get("accept", "")):
            return self._page
        page = self._paths.get(path)
        if page is None:
            paths = ", ".join(self._paths)
            text = f"404 Not Found: the paths are {paths}, and / for browsers\n"
            return Response(HTTPStatus.NOT_FOUND, text.encode())
        words = {word.partition("=")[0] for word in query.split("&")}
        try:
            response = await page("verbose" in words)
        except Unanswered as error:
            response = self._json(error.failure, HTTPStatus.SERVICE_UNAVAILABLE)
        if path in ("/v1/lot", "/v1/sign"):
            return replace(response, headers=(*response.headers, ANY_ORIGIN))
        return response

    async def _livez(self, is_verbose: bool) -> Response:
        return _health("livez", live_checks(self._backend.daemon()), None, is_verbose=is_verbose)

    async def _readyz(self, is_verbose: bool) -> Response:
        status = await self._backend.ask(ReadStatus(), Status)
        checks = ready_checks(self._backend.daemon(), status)
        return _health("readyz", checks, status, is_verbose=is_verbose)

    async def _metrics(self, _: bool) -> Response:
        return Response(HTTPStatus.OK, exposition(await self._backend.scrape()), CONTENT_TYPE)

    async def _status(self, _: bool) -> Response:
        status = await self._backend.ask(ReadStatus(), Status)
        members = await self._backend.ask(ReadMembers(), MemberList)
        more = {"degraded": degradations(status), **to_document(members)[1]}
        more["warning_severities"] = [row.severity for row in rows_of(status)]
        return self._json(status, HTTPStatus.OK, more)

    async def _lot(self, _: bool) -> Response:
        return self._json(await self._backend.ask(ReadLot(), Lot), HTTPStatus.OK)

    async def _sign(self, _: bool) -> Response:
        """The free spaces and the state, for a sign. A node that is not ready refuses the request,
        because its count may be old."""
        lot = await self._backend.ask(ReadLot(), Lot)
        status, daemon = await self._backend.ask(ReadStatus(), Status), self._backend.daemon()
        if problems := [it.problem for it in ready_checks(daemon, status) if it.problem]:
            raise Unanswered(Failure(ErrorCode.NOT_READY, problems[0], "see /readyz?verbose"))
        free = free_on_signs(lot.state, lot.free, lot.free_for_all, lot.closed_to_visitors)
        is_closed = lot.state == "closed" or lot.closed_to_visitors
        body = {"free": free, "state": "closed" if is_closed else lot.state if free else "full"}
        document = envelope("Sign", self._backend.node, daemon.now.wall_ms, body)
        return _json_response(document, HTTPStatus.OK)

    async def _sign_page(self, _: bool) -> Response:
        return _load_page("sign.html")

    async def _gates(self, _: bool) -> Response:
        return self._json(await self._backend.ask(ReadGates(), GateList), HTTPStatus.OK)

    async def _last_day(self, _: bool) -> Response:
        is_complete = await self._day.follow(self._backend.daemon().now.wall_ms)
        lot = await self._backend.ask(ReadLot(), Lot)
        now_ms = self._backend.daemon().now.wall_ms
        body = self._day.document(lot.inside, now_ms) | {"complete": is_complete}
        return _json_response(envelope("Day", self._backend.node, now_ms, body), HTTPStatus.OK)

    def _json(self, outcome: Outcome, code: int, more: Document | None = None) -> Response:
        kind, body = to_document(outcome)
        at_ms = self._backend.daemon().now.wall_ms
        document = envelope(kind, self._backend.node, at_ms, body | (more or {}))
        return _json_response(without_other_plates(document, keeps_keys=False), code)


def _json_response(document: Document, code: int) -> Response:
    text = json.dumps(document, sort_keys=True) + "\n"
    return Response(code, text.encode(), JSON)


def not_answered(timeout_s: float) -> Failure:
    """The failure for a query that timed out, as during slow disk I/O or a snapshot transfer."""
    reason = f"no answer within {timeout_s:g} s"
    return Failure(ErrorCode.TIMED_OUT, reason, "see `parkingd-ctl status`")


def _health(of: str, checks: list[Check], status: Status | None, *, is_verbose: bool) -> Response:
    """The probe response: ``ok``, or every check if one failed or the request is verbose."""
    has_passed = not any(check.problem for check in checks)
    degraded, faults = (degradations(status), list(fault_lines(status))) if status else ([], [])
    text = "ok\n" if has_passed and not is_verbose else report(checks, faults, of=of)
    headers = ((DEGRADED_HEADER, ", ".join(degraded)),) if degraded else ()
    code = HTTPStatus.OK if has_passed else HTTPStatus.SERVICE_UNAVAILABLE
    return Response(code, text.encode(), headers=headers)


def _wants_page(accept: str) -> bool:
    """Whether this ``Accept`` header is a browser's. Probes, scrapers and curl do not name HTML."""
    return HTML in accept.lower()


@cache
def _load_page(file: str) -> Response:
    """A page, with the colours of the office, and its Content Security Policy."""
    web = files("parkingd.web")
    theme = web.joinpath("office/static/styles/theme.css").read_text("utf-8")
    text = web.joinpath("ops", file).read_text("utf-8").replace("/* theme.css */", theme)
    policy = "; ".join(
        (
            "default-src 'none'",
            f"script-src {_hashes(text, 'script')}",
            f"style-src {_hashes(text, 'style')}",
            "connect-src 'self'",
            "img-src data:",
            "base-uri 'none'",
            "form-action 'none'",
            "frame-ancestors 'none'",
        )
    )
    headers = (
        ("Content-Security-Policy", policy),
        ("Referrer-Policy", "no-referrer"),
        ("Vary", "Accept"),
    )
    return Response(HTTPStatus.OK, text.encode(), f"{HTML}; charset=utf-8", headers)


def _hashes(text: str, element: str) -> str:
    found = re.findall(rf"<{element}>(.*?)</{element}>", text, re.DOTALL)
    digests = (b64encode(hashlib.sha256(inner.encode()).digest()).decode() for inner in found)
    return " ".join(f"'sha256-{digest}'" for digest in digests)
