"""Serves the clients on other machines: see `formats.control.control_http`.

A frame gets what the verb's JSON path would get: the same roles, the token's name as its author,
and only the arguments that the path documents. These paths are not in the OpenAPI document.
"""

from collections.abc import AsyncGenerator, Sequence
from dataclasses import replace
from typing import Final

from parkingd.carpark.api.commands import VERBS, Verb
from parkingd.control.calls import RequestArrival
from parkingd.control.deadlines import AGE_MS_MAX
from parkingd.errors import UsageError, WireError
from parkingd.formats.control.control_http import CONTENT_TYPE, PATH_PREFIX, with_length
from parkingd.formats.control.control_wire import (
    ControlRequest,
    InvalidRequest,
    ReplyPage,
    decode_request_untrusted,
    encode_reply,
)
from parkingd.formats.documents.document_values import Document, envelope
from parkingd.system.clock import wall_ms
from parkingd.system.time_zones import used_zone
from parkingd.web.http.messages import Response

_INSIDE_PROCEDURES: Final = ("counts", "log", "machine")
"""The reads that have no JSON path, but are allowed because every reader gets their data through
`report`, `export` and `doctor`."""


def _roles(verb: Verb) -> tuple[str, ...]:
    if verb.name in _INSIDE_PROCEDURES:
        return VERBS["journal"].roles
    return () if verb.names_node else verb.roles  # An address may lead to any node.


CONTROL_PATHS: Final = {
    PATH_PREFIX + name: replace(verb, roles=_roles(verb)) for name, verb in VERBS.items()
}


def read_frame(verb: Verb, body: bytes, arrival: RequestArrival) -> ControlRequest:
    """The request in this body, with its times on this machine's clock. Raises UsageError."""
    try:
        request = decode_request_untrusted(body)
    except WireError:
        raise UsageError("the body is not a request of the control protocol") from None
    if isinstance(request, InvalidRequest):
        raise UsageError(request.reason)
    if request.verb != verb.name:
        raise UsageError(f"the request is not one of {verb.name}, as its path says")
    # The undocumented arguments of a write are those of this node's cameras.
    allowed = {it.name for it in verb.arguments if it.about or not verb.changes}
    allowed |= {"request"} if verb.takes_key else set()
    for name in request.args.keys() - allowed:
        raise UsageError(f"{verb.name}: unknown argument {str(name)[:32]!r}")
    age_ms = 0
    if request.until_ms is not None and request.first_ms is not None:
        age_ms = request.until_ms - request.deadline_ms - request.first_ms
    return request._replace(
        until_ms=arrival.at_ms + request.deadline_ms,
        first_ms=arrival.at_ms - min(max(age_ms, 0), AGE_MS_MAX),
    )


def as_page(request: ControlRequest, document: Document) -> ReplyPage:
    """Wrap this document as the only page of a reply."""
    in_envelope = envelope("", None, 0, {})
    body = {key: value for key, value in document.items() if key not in in_envelope}
    return ReplyPage(request.id, True, document["kind"], document["node"], wall_ms(), body)


def frames_response(pages: Sequence[ReplyPage]) -> Response:
    """The response with these pages. All but the first are encoded as the client reads them."""

    def encoded(page: ReplyPage) -> bytes:
        return with_length(encode_reply(page._replace(zone=used_zone())))

    async def later_pages() -> AsyncGenerator[bytes]:
        for page in pages[1:]:
            yield encoded(page)

    return Response(200, encoded(pages[0]), CONTENT_TYPE, stream=later_pages if pages[1:] else None)
