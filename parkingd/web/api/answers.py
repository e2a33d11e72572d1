"""HTTP API responses: the node's JSON documents, and errors with their HTTP status."""

import json
import time
from collections.abc import Mapping
from typing import Any

from parkingd.client.errors import Error
from parkingd.control.calls import NodeCalls, RequestArrival
from parkingd.formats.control.control_wire import ControlRequest, ReplyPage
from parkingd.formats.documents.disclosure import without_other_plates
from parkingd.formats.documents.document_values import Document, envelope
from parkingd.formats.documents.documents import to_fields
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.web.api.openapi import STATUS_OF_CODE
from parkingd.web.http.messages import CLOSE, JSON, TRY_AGAIN, Response


class Answers:
    """Builds the responses of one node."""

    def __init__(self, calls: NodeCalls, *, is_for_lanes: bool = False) -> None:
        """``is_for_lanes``: a response shows no plate other than that of its request."""
        self.calls = calls
        self._is_for_lanes = is_for_lanes

    def acting_as(self, name: str) -> Answers:
        """A copy whose requests are made in the name of this token or account."""
        return Answers(self.calls.acting_as(name), is_for_lanes=self._is_for_lanes)

    async def call(
        self, verb: str, args: dict[str, Any], arrival: RequestArrival | None = None
    ) -> Document:
        """Call the node, and return the part of its reply that the client may see."""
        found = await self.calls.call(verb, args, arrival)
        if self._is_for_lanes:
            return without_other_plates(found)
        return found

    async def pages(self, request: ControlRequest, arrival: RequestArrival) -> list[ReplyPage]:
        """Like `call`, for a request and a reply of the control protocol."""
        pages = await self.calls.pages(request, arrival)
        if self._is_for_lanes:
            return [it._replace(body=without_other_plates(it.body)) for it in pages]
        return pages

    async def ask(
        self, verb: str, args: dict[str, Any], arrival: RequestArrival | None = None
    ) -> Response:
        """Call the node, and convert its reply to an HTTP response."""
        try:
            found = await self.call(verb, args, arrival)
        except Error as error:
            if error.code == ErrorCode.REQUEST_REUSED:
                raise error.reworded(hint="use a new Idempotency-Key for each request") from None
            raise
        return document(found, (CLOSE,) if verb == "leave" else ())

    def error(self, why: Error) -> Document:
        """An object of kind Error."""
        return self.wrap("Error", to_fields(Failure(why.code, why.reason, why.hint)))

    def refusal(
        self,
        why: Error,
        headers: tuple[tuple[str, str], ...] = (),
        more: Mapping[str, object] | None = None,
    ) -> Response:
        """A response with an object of kind Error. ``more``: additional fields."""
        status = status_of(why)
        if status == 503:
            headers += (TRY_AGAIN,)
        return Response(status, _text({**self.error(why), **(more or {})}), JSON, headers)

    def note(self, code: str, reason: str, more: Mapping[str, object]) -> Response:
        """A response of kind Note: no action and no error. ``more``: additional fields."""
        body = {"code": code, "reason": reason, "hint": "", **more}
        return document(self.wrap("Note", body))

    def wrap(self, kind: str, body: Mapping[str, object]) -> Document:
        """A document of this kind, with this body, the node's name and the current time."""
        return envelope(kind, self.calls.node, int(time.time() * 1_000), body)


def document(found: Mapping[str, object], headers: tuple[tuple[str, str], ...] = ()) -> Response:
    """A 200 response with this document."""
    return Response(200, _text(found), JSON, headers)


def status_of(why: Error) -> int:
    """The HTTP status for this error."""
    return STATUS_OF_CODE.get(why.code, 500)


def _text(found: Mapping[str, object]) -> bytes:
    return json.dumps(found, sort_keys=True).encode() + b"\n"


def wrong_role(role: str, roles: tuple[str, ...]) -> Error:
    """The error for a token that lacks the required role."""
    if not roles:
        return Error("forbidden", "this works only on a node's own machine", "run it there")
    reason = f"the role {role} is not allowed to do this"
    return Error("forbidden", reason, f"use a token with the role {' or '.join(roles)}")
