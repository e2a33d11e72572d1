"""The HTTP API server: authenticates each request and passes it to the node.

A request is authorized by its head, gets a place in its class (see `capacity`), and is served on
the daemon's event loop with one call into the node. Only `procedures` run in a thread, so that a
list of a hundred thousand cars does not block the loop.
"""

import asyncio
import json
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any, Final
from urllib.parse import parse_qs

from parkingd.carpark.api.commands import LANE, Verb
from parkingd.client.errors import Error, usage_error
from parkingd.control.calls import NodeCalls
from parkingd.control.pictures import Pictures
from parkingd.core.lot.access import Grant
from parkingd.errors import UsageError
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.control.control_http import PATH_PREFIX
from parkingd.formats.control.control_wire import REQUEST_BYTES_MAX
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.device_refusals import Cause
from parkingd.protocol.api.facts import Fact
from parkingd.protocol.values.addresses import Address
from parkingd.web.api.answers import Answers, document, wrong_role
from parkingd.web.api.body_limits import body_bytes_max
from parkingd.web.api.camera_contacts import CameraContacts
from parkingd.web.api.camera_endpoint import CameraEndpoint, Upload
from parkingd.web.api.camera_paths import camera_in
from parkingd.web.api.camera_readiness import READY_PATH, NodeHealth, camera_readiness
from parkingd.web.api.capacity import Capacity
from parkingd.web.api.control_frames import CONTROL_PATHS, as_page, frames_response, read_frame
from parkingd.web.api.long_poll import LongPolls
from parkingd.web.api.openapi import PATH, openapi
from parkingd.web.api.plain_http import PlainHttp
from parkingd.web.api.procedures import LONG_LISTS, checked_arguments, needs_thread, perform
from parkingd.web.api.request_arguments import read_arguments
from parkingd.web.api.stream import COMMENT, CONTENT_TYPE, UNBUFFERED, EventStream
from parkingd.web.api.tokens import CAMERA_ROLES, Tokens
from parkingd.web.api.verbs import EVENTS, PATH_VERBS
from parkingd.web.http.channel import Tls
from parkingd.web.http.messages import (
    CLOSE,
    JSON,
    READ_METHODS,
    Headers,
    Request,
    Response,
    allow,
    options,
)
from parkingd.web.http.server import HttpRoute, HttpServer

CAMERA_BYTES_MAX: Final = 8 * 1024 * 1024
"""The largest camera message: three images of 2 MB, each a third larger in base64."""

LEAVE_RESPONSE_S: Final = 2.0
"""How long shutdown waits for the response to `leave` to be sent."""


_log = logging.getLogger("parkingd")

POST: Final = ("POST",)
PATHS: Final = {f"/v1/{verb.name}": verb for verb in (*PATH_VERBS.values(), EVENTS)}

_Serve = Callable[[Answers, Verb, dict[str, object], Request], Awaitable[Response]]


class ApiService:
    """The server of the HTTP API. It binds its address on construction. Raises ConfigError if that
    fails."""

    _flag = "--api"
    _headers: Headers = ()
    """The headers of every response."""

    def __init__(
        self,
        calls: NodeCalls,
        address: Address,
        tokens: Tokens,
        tls: Tls,
        ended: Callable[[asyncio.Task[None]], None],
        cameras: Mapping[str, CameraReader],
        observe: Callable[[Fact], None] = lambda _: None,
        health: NodeHealth | None = None,
        pictures: Pictures | None = None,
        plain: PlainHttp | None = None,
    ) -> None:
        """``ended`` is called when the server stops accepting connections. ``cameras`` may change.
        ``observe`` passes a fact about cameras to the node."""
        self._plain = plain or PlainHttp()
        self._leaving: set[asyncio.Task[Any]] = set()
        """The client tasks with a pending `leave` request."""
        self._answers = Answers(calls)
        self._lane_answers = Answers(calls, is_for_lanes=True)
        self._cameras = CameraEndpoint(self._lane_answers, cameras)
        self._contacts = CameraContacts(cameras, tokens, observe)
        self._tokens = tokens
        self._health = health
        self._observe = observe
        self._pictures = pictures or Pictures()
        self._server = HttpServer(
            address,
            self._route,
            ended,
            flag=self._flag,
            tls=tls,
            headers=self._headers,
            failed=lambda why: self._answers.refusal(
                Error(why.code, why.reason, why.hint), (CLOSE,)
            ),
            rejected=self._contacts.on_rejection,
        )
        self._capacity = Capacity()
        self._polls = LongPolls(calls, self._capacity.streams.pacer)
        self._description = json.dumps(self._openapi(), indent=1).encode() + b"\n"
        self.address = Address(address.host, self._server.port)
        """The address where this service listens. The port is never 0."""

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start serving requests."""
        self._server.start(loop)

    async def stop(self) -> None:
        """Send pending `leave` responses, then disconnect all clients."""
        if self._leaving:
            await asyncio.wait(self._leaving, timeout=LEAVE_RESPONSE_S)
        await self._server.stop()
        self._capacity.close()

    def _openapi(self) -> dict[str, Any]:
        return openapi()

    # --- the head of a request -----------------------------------------------------------

    def _route(self, request: Request) -> HttpRoute | Response:
        path = request.path
        if request.method == "OPTIONS" and (methods := self._methods(path)):
            return options(methods)
        if (name := camera_in(path)) is not None:
            return self._route_camera(request, name)
        if path == PATH:
            return self._wrong_method(request) or Response(200, self._description, JSON)
        if path == READY_PATH and self._health is not None:
            host = self.address.host
            return self._wrong_method(request) or camera_readiness(
                request, self._health, host, self._tokens, self._observe
            )
        is_control = path.startswith(PATH_PREFIX)
        if path not in PATHS and not is_control:
            self._contacts.on_unknown_path(request)
        try:
            caller = self._caller(request)
        except Error as why:
            is_bearer = request.headers.get("authorization", "").lower().startswith("bearer ")
            error = ', error="invalid_token"' if is_bearer else ""
            return self._unauthorized(request, why, f'Bearer realm="parkingd"{error}')
        if (verb := (CONTROL_PATHS if is_control else PATHS).get(path)) is None:
            if is_control:  # To a client, `unknown_path` means that the node has no such paths.
                name = path.removeprefix(PATH_PREFIX)[:32]
                return self._answers.refusal(Error("usage", f"unknown verb {name!r}"))
            hint = f"{PATH} lists all paths"
            return self._answers.refusal(Error("unknown_path", "no such path", hint))
        return self._wrong_method(request) or self._route_verb(request, verb, caller)

    def _caller(self, request: Request) -> Grant:
        """The caller of this request. Raises Error if it is unknown."""
        if token := self._tokens.bearer(request.headers.get("authorization", "")):
            return token
        raise _no_token("send the header Authorization: Bearer TOKEN")

    def _route_verb(self, request: Request, verb: Verb, caller: Grant) -> HttpRoute | Response:
        role, is_exposed = caller.role, self._plain.exposes(request)
        if role not in verb.roles:
            _log_refusal(request, "forbidden", by=caller.name, verb=verb.name)
            return self._answers.refusal(wrong_role(role, verb.roles))
        if is_exposed and LANE not in verb.roles:
            _log_refusal(request, "plain_http", by=caller.name, verb=verb.name)
            return self._answers.refusal(self._plain.refusal(request))
        answers = self._lane_answers if role == LANE or is_exposed else self._answers
        if request.path in CONTROL_PATHS:
            return self._route_frame(answers.acting_as(caller.name), verb, role)
        capacity = self._capacity
        query = parse_qs(request.query)
        answer = partial(self._answer, answers.acting_as(caller.name), verb)
        bytes_max = body_bytes_max(verb)
        if needs_thread(verb, query):
            return HttpRoute(
                capacity.others,
                partial(answer, self._perform),
                bytes_max,
                may_wait=not verb.changes,
                is_large=True,
            )
        if verb.name in ("events", "wait") or (verb.name == "journal" and "wait" in query):
            return HttpRoute(
                capacity.streams, partial(answer, self._wait), bytes_max, may_wait=True
            )
        if verb.changes:
            is_lane = LANE in verb.roles
            serve = self._change
        else:
            is_lane = role == LANE
            serve = self._read_for_lane if is_lane else self._read
        pool = capacity.lanes if is_lane else capacity.others
        return HttpRoute(pool, partial(answer, serve), bytes_max)

    def _route_frame(self, answers: Answers, verb: Verb, role: str) -> HttpRoute:
        """Choose the route for a remote client's request. It is in the same capacity class as the
        verb's JSON path."""
        capacity = self._capacity
        waits = verb.name in ("wait", "journal")
        is_large = verb.answer in LONG_LISTS or verb.name == "log"
        is_lane = LANE in verb.roles if verb.changes else role == LANE
        pool = capacity.streams if waits else capacity.lanes if is_lane else capacity.others
        takes_turn = not (verb.changes or waits or is_large or is_lane)

        async def serve(request: Request) -> Response:
            asked = read_frame(verb, request.body, request.arrival)
            if verb.name == "journal":
                args = {str(name): value for name, value in asked.args.items()}
                return frames_response([as_page(asked, await self._poll(request, args))])
            if is_lane and not verb.changes:
                await capacity.others.pacer.wait()
            async with capacity.reads if takes_turn else nullcontext():
                pages = await answers.pages(asked, request.arrival)
            if waits:
                self._caller(request)  # The token may have been revoked meanwhile.
            return frames_response(pages)

        answer = partial(self._or_refusal, serve)
        return HttpRoute(pool, answer, REQUEST_BYTES_MAX, may_wait=waits, is_large=is_large)

    def _route_camera(self, request: Request, name: str) -> HttpRoute | Response:
        token = self._tokens.camera(request.headers.get("authorization", ""), request.query)
        if token is None:
            self._contacts.on_unauthorized(request)
            hint = "give the token as the password, or as ?token=TOKEN if it has the role lane"
            return self._unauthorized(request, _no_token(hint), 'Basic realm="parkingd"')
        self._contacts.on_token(request)
        if token.role not in CAMERA_ROLES:
            self._contacts.refuse(request, Cause.WRONG_ROLE)
            return self._answers.refusal(wrong_role(token.role, CAMERA_ROLES))
        try:
            readers = self._cameras.find(name, request.path)
        except Error as error:
            self._contacts.refuse(request, Cause.UNKNOWN_NAME)
            return self._answers.refusal(error)
        first = readers[0]
        loops = [it for it in readers if it.camera.format.is_loop]
        if loops and request.method == "GET":  # The input of a relay can often only call a URL.
            readers = loops
        elif (refusal := self._wrong_method(request, first.answer)) is not None:
            self._contacts.refuse(request, Cause.WRONG_METHOD)
            return refusal
        body = Upload(request.headers.get("content-type", ""), self._pictures)
        answer = partial(self._answer_camera, token.name, readers, body)
        large = partial(self._cameras.too_large, first) if first.answer else None
        return HttpRoute(self._capacity.lanes, answer, CAMERA_BYTES_MAX, body.feed, too_large=large)

    def _unauthorized(self, request: Request, error: Error, challenge: str) -> Response:
        if request.headers.get("authorization"):
            _log_refusal(request, error.code)
        return self._answers.refusal(error, (("WWW-Authenticate", challenge),))

    def _wrong_method(
        self, request: Request, more: Mapping[str, object] | None = None
    ) -> Response | None:
        if request.method in (methods := self._methods(request.path)):
            return None
        reason = f"{request.path} does not allow {request.method}"
        error = Error("wrong_method", reason, f"send it as {methods[0]}")
        return self._answers.refusal(error, (allow(methods),), more)

    def _methods(self, path: str) -> tuple[str, ...]:
        """The HTTP methods that this path allows; none for an unknown path. They are no secret,
        because the OpenAPI document is public. The path ``*`` stands for the whole port."""
        if path == "*":
            return (*READ_METHODS, *POST)
        if camera_in(path) is not None or path in CONTROL_PATHS:
            return POST
        if (verb := PATHS.get(path)) is not None:
            return POST if verb.changes else READ_METHODS
        return READ_METHODS if path in (PATH, READY_PATH) else ()

    # --- a complete request --------------------------------------------------------------

    async def _answer(
        self, answers: Answers, verb: Verb, serve: _Serve, request: Request
    ) -> Response:
        async def with_arguments(request: Request) -> Response:
            args = read_arguments(verb, request, answers.calls.node)
            return await serve(answers, verb, args, request)

        return await self._or_refusal(with_arguments, request)

    async def _or_refusal(
        self, serve: Callable[[Request], Awaitable[Response]], request: Request
    ) -> Response:
        try:
            return await serve(request)
        except UsageError as error:
            return self._answers.refusal(usage_error(error))
        except Error as error:
            return self._answers.refusal(error)

    async def _change(
        self, answers: Answers, verb: Verb, args: dict[str, object], request: Request
    ) -> Response:
        if verb.name == "leave" and (client := asyncio.current_task()) is not None:
            self._leaving.add(client)
            client.add_done_callback(self._leaving.discard)
        return await answers.ask(verb.name, args, request.arrival)

    async def _read(
        self, answers: Answers, verb: Verb, args: dict[str, object], request: Request
    ) -> Response:
        """Serve a read when its turn comes. Its timeout begins only then, because a late read does
        no harm."""
        async with self._capacity.reads:
            return await answers.ask(verb.name, args)

    async def _read_for_lane(
        self, answers: Answers, verb: Verb, args: dict[str, object], request: Request
    ) -> Response:
        """Serve a read of a lane. It never needs the disk, so it waits only for the event loop."""
        await self._capacity.others.pacer.wait()
        return await answers.ask(verb.name, args)

    async def _perform(
        self, answers: Answers, verb: Verb, args: dict[str, object], request: Request
    ) -> Response:
        procedure = partial(perform, answers, verb.name, args, request.arrival)
        return await self._capacity.run(procedure, is_removal=verb.name == "remove_all")

    async def _wait(
        self, answers: Answers, verb: Verb, args: dict[str, object], request: Request
    ) -> Response:
        if verb is EVENTS:
            last_id = request.headers.get("last-event-id")
            stream = EventStream(partial(self._poll, request), args, last_id)
            await stream.open()
            return Response(200, b"", CONTENT_TYPE, (UNBUFFERED,), stream.blocks, padding=COMMENT)
        if verb.name == "journal":
            found = await self._poll(request, args)
        else:
            timeout_s = checked_arguments("wait", args)["timeout"]
            conditions = {"conditions": args["conditions"]}
            found = await answers.calls.call("wait", conditions, request.arrival, timeout_s)
        return document(found)

    async def _answer_camera(
        self, by: str, readers: Sequence[CameraReader], body: Upload, request: Request
    ) -> Response:
        response, contact = await self._cameras.take(readers, request, body, by)
        text = body.shown or request.query.encode()
        # The camera gets its response first.
        asyncio.get_running_loop().call_soon(self._contacts.on_message, request, contact, text)
        return response

    async def _poll(self, request: Request, args: dict[str, object]) -> Document:
        """One long poll of the journal. The client's token may be revoked while it waits."""
        page = await self._polls.poll(args)
        with suppress(Error):
            if self._caller(request).role in EVENTS.roles:
                return page
        raise Error("unauthorized", "the token was revoked", "use a valid token")


def _no_token(hint: str) -> Error:
    return Error("unauthorized", "no valid token", hint)


def _log_refusal(request: Request, code: str, **more: str) -> None:
    """Log a refused request, with a rate limit for each code. The path is omitted, because it may
    contain a token."""
    values = {"reason": code, "from": request.host, **more}
    _log.warning("access_refused", extra={"values": values, "limit_key": f"access_{code}"})
