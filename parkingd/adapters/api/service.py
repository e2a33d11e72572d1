"""The HTTP API server: authenticates each request and proxies it to the control socket.

Each request is validated on the daemon's event loop, which takes microseconds. A worker thread then
calls the daemon's own control socket, as `parkingd-ctl` does, and encodes the reply as JSON.
Deadlines, bounds and documents are therefore the same for all clients, and a list of a hundred
thousand cars does not block the loop.
"""

from __future__ import annotations

import asyncio
import json
import re
import ssl
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Final
from urllib.parse import parse_qsl

from parkingd.adapters.api.answers import JSON, Answers, wrong_role
from parkingd.adapters.api.arguments import parameters_of, wire_arguments
from parkingd.adapters.api.camera_endpoint import CameraEndpoint
from parkingd.adapters.api.cameras import Camera
from parkingd.adapters.api.openapi import CAMERA_ROLES, CAMERAS_PATH, KEY_PATTERN, PATH, openapi
from parkingd.adapters.api.stream import CONTENT_TYPE, EventStream
from parkingd.adapters.api.tokens import Tokens
from parkingd.adapters.api.verbs import EVENTS, VERBS
from parkingd.adapters.client import Trouble
from parkingd.adapters.discovery.addresses import is_loopback
from parkingd.adapters.documents.document_values import Document
from parkingd.adapters.ops.http import CLOSE, METHODS, BodyLimit, HttpServer, Request, Response
from parkingd.errors import ConfigError, UsageError
from parkingd.protocol.api.commands import Verb
from parkingd.protocol.wire.messages import Address

CLIENTS_MAX: Final = 64
"""The limit on connections and on worker threads; a journal long poll holds one for up to 30 s.
Event streams have a separate pool of the same size, so they never delay other requests."""

BODY_BYTES_MAX: Final = 16 * 1024
"""The largest ordinary request is one that carries an operator's reason."""

ROWS_BYTES_MAX: Final = 64 * 1024
"""The body limit of `import_rows`: the size of one control socket request."""

CAMERA_BYTES_MAX: Final = 8 * 1024 * 1024
"""The largest camera message: three images of 2 MB, each a third larger in base64."""

CAMERA_S: Final = 15.0
"""The timeout for receiving a camera message, allowing for a slow network."""

LEAVE_RESPONSE_S: Final = 2.0
"""How long shutdown waits for the response to `leave` to be sent."""

FIELDS_MAX: Final = 16
PATHS: Final = {f"/v1/{verb.name}": verb for verb in (*VERBS.values(), EVENTS)}


class ApiService:
    """Binds its address on construction. Raises ConfigError if that fails."""

    def __init__(
        self,
        node: str,
        address: Address,
        control: Path,
        tokens: Tokens,
        tls: ssl.SSLContext | None,
        ended: Callable[[asyncio.Task[None]], None],
        cameras: Iterable[Camera] = (),
    ) -> None:
        """``control``: the path of the daemon's control socket. ``ended``: see `HttpServer`."""
        self._node = node
        self._is_private = tls is not None or is_loopback(address.host)
        self._leaving: set[asyncio.Task[Any]] = set()
        """The client tasks with a pending `leave` request."""
        self._answers = Answers(node, control)
        self._cameras = CameraEndpoint(self._answers, cameras)
        self._tokens = tokens
        self._server = HttpServer(
            address,
            self._answer,
            ended,
            flag="--api",
            clients_max=CLIENTS_MAX,
            body_limit=self._body_limit,
            tls=tls,
            failed=lambda why: self._answers.refusal(
                Trouble(why.code, why.reason, why.hint), (CLOSE,)
            ),
        )
        self._threads = ThreadPoolExecutor(CLIENTS_MAX, "api")
        self._following = ThreadPoolExecutor(CLIENTS_MAX, "api events")
        self._description = json.dumps(openapi(), indent=1).encode() + b"\n"
        self.address = Address(address.host, self._server.port)
        """The address where this service listens. The port is never 0."""

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start serving requests."""
        self._server.start(loop)

    async def stop(self) -> None:
        """Send pending `leave` responses, then disconnect all clients. Worker threads that are
        still blocked end when the control socket closes."""
        if self._leaving:
            await asyncio.wait(self._leaving, timeout=LEAVE_RESPONSE_S)
        await self._server.stop()
        for threads in (self._threads, self._following):
            threads.shutdown(wait=False, cancel_futures=True)

    def _body_limit(self, request: Request) -> BodyLimit:
        path, _, query = request.target.partition("?")
        if not path.startswith(CAMERAS_PATH):
            return BodyLimit(ROWS_BYTES_MAX if path == "/v1/import_rows" else BODY_BYTES_MAX)
        role = self._tokens.role_of_camera(request.headers.get("authorization", ""), query)
        return BodyLimit(CAMERA_BYTES_MAX, CAMERA_S, is_kept=role in CAMERA_ROLES)

    async def _answer(self, request: Request) -> Response:
        path, _, query = request.target.partition("?")
        if path == PATH and request.method in METHODS:
            return Response(200, self._description, JSON)
        if path.startswith(CAMERAS_PATH):
            return await self._answer_camera(request, path.removeprefix(CAMERAS_PATH), query)
        refuse = self._answers.refusal
        role = self._tokens.role(request.headers.get("authorization", ""))
        if role is None:
            trouble = Trouble(
                "unauthorized", "no valid token", "send the header Authorization: Bearer TOKEN"
            )
            return refuse(trouble, (("WWW-Authenticate", "Bearer"),))
        verb = PATHS.get(path)
        if verb is None:
            return refuse(Trouble("unknown_path", "no such path", f"{PATH} lists all paths"))
        methods = ("POST",) if verb.changes else METHODS
        if request.method not in methods:
            hint = f"send it as {methods[0]}"
            trouble = Trouble("wrong_method", f"{path} does not allow {request.method}", hint)
            return refuse(trouble, (("Allow", ", ".join(methods)),))
        if role not in verb.roles:
            return refuse(wrong_role(role, verb.roles))
        return await self._answer_verb(verb, request, query)

    async def _answer_verb(self, verb: Verb, request: Request, query: str) -> Response:
        """Serve a request that has passed authorization."""
        refuse = self._answers.refusal
        if verb.is_secret and not self._is_private:
            hint = "give --api-cert, or bind --api to loopback and send the request locally"
            return refuse(Trouble("forbidden", "a secret response requires HTTPS", hint))
        try:
            given = _raw_arguments(verb, query, request.body)
            if verb.names_node and given.pop("node", None) != self._node:
                raise UsageError(f"this is {self._node}", f'add {{"node": "{self._node}"}}')
            args = wire_arguments(given, parameters_of(verb))
            if "idempotency-key" in request.headers:
                args["request"] = _key(verb, request.headers["idempotency-key"])
            if verb is EVENTS:
                last_id = request.headers.get("last-event-id")
                return await self._follow(EventStream(self._read_journal, args, last_id))
        except UsageError as error:
            return refuse(Trouble("usage", str(error), error.hint))
        loop = asyncio.get_running_loop()
        if verb.name == "leave" and (client := asyncio.current_task()) is not None:
            self._leaving.add(client)
            client.add_done_callback(self._leaving.discard)
        ask = self._answers.ask
        return await loop.run_in_executor(self._threads, ask, verb.name, args, request.arrival)

    async def _answer_camera(self, request: Request, name: str, query: str) -> Response:
        refuse = self._answers.refusal
        role = self._tokens.role_of_camera(request.headers.get("authorization", ""), query)
        if role is None:
            hint = "give the token as the password, or as ?token=TOKEN if it has the role lane"
            trouble = Trouble("unauthorized", "no valid token", hint)
            return refuse(trouble, (("WWW-Authenticate", 'Basic realm="parkingd"'),))
        if role not in CAMERA_ROLES:
            return refuse(wrong_role(role, CAMERA_ROLES))
        camera = self._cameras.find(name)
        if isinstance(camera, Trouble):
            return refuse(camera)
        if request.method != "POST":
            trouble = Trouble("wrong_method", "camera messages must use POST", "send it as POST")
            return refuse(trouble, (("Allow", "POST"),))
        loop = asyncio.get_running_loop()
        return await loop.run_in_executor(self._threads, self._cameras.take, camera, request)

    # --- events --------------------------------------------------------------------------

    async def _follow(self, stream: EventStream) -> Response:
        trouble = await stream.open()
        if trouble is not None:
            return self._answers.refusal(trouble)
        return Response(200, b"", CONTENT_TYPE, stream=stream.blocks())

    async def _read_journal(self, args: dict[str, object]) -> Document | Trouble:
        loop = asyncio.get_running_loop()
        return await loop.run_in_executor(self._following, self._answers.call, "journal", args)


def _raw_arguments(verb: Verb, query: str, body: bytes) -> dict[str, Any]:
    """The raw arguments of the request. Raises UsageError."""
    if not verb.changes:
        if body:
            raise UsageError("a GET must not have a body", "put the arguments in the query string")
        return _fields(query)
    if query:
        raise UsageError("a POST must not have a query string", "send a JSON object as the body")
    try:
        found = json.loads(body)
    except (ValueError, RecursionError):
        found = None
    if not isinstance(found, dict):
        raise UsageError("the body is not a JSON object", 'send one such as {"plate": "ABC 123"}')
    return found


def _fields(query: str) -> dict[str, Any]:
    """The arguments in a query string. Raises UsageError."""
    try:
        return dict(parse_qsl(query, keep_blank_values=True, max_num_fields=FIELDS_MAX))
    except ValueError:
        raise UsageError(f"more than {FIELDS_MAX} arguments") from None


def _key(verb: Verb, text: str) -> bytes:
    """The request id. Raises UsageError."""
    if not verb.takes_key:
        raise UsageError(f"{verb.name} does not accept an Idempotency-Key", "leave it out")
    if re.fullmatch(KEY_PATTERN, text) is None:
        what = "is neither a UUID nor 32 hexadecimal digits" if text else "is empty"
        raise UsageError(f"Idempotency-Key {what}", "generate one for each request")
    return bytes.fromhex(text.replace("-", ""))


def load_certificate(certificate: Path, key: Path | None) -> ssl.SSLContext:
    """A server-side TLS context with this certificate. Raises ConfigError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    try:
        # Without a password, Python would ask for one on the terminal.
        context.load_cert_chain(certificate, key, password="")
    except (OSError, ValueError) as error:
        files = str(certificate) if key is None else f"{certificate} with {key}"
        raise ConfigError(
            f"cannot use the certificate {files}: {getattr(error, 'strerror', None) or error}",
            "give PEM files: --api-cert has the certificate, and --api-cert-key its key without a"
            " password",
        ) from error
    return context
