"""The port of ``--office``: the HTTP API with sessions, and the page that uses it.

It has its own connections and threads. It is the only port that accepts a session, so a page cannot
reach the port of the lanes with a browser's credentials.
"""

import asyncio
import ssl
from collections.abc import AsyncGenerator, Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from parkingd.client.errors import Error
from parkingd.control.calls import NodeCalls
from parkingd.control.pictures import Pictures
from parkingd.core.lot.access import Grant
from parkingd.formats.cameras.pictures import STEP_BYTES
from parkingd.peers.transport.curve import KeyPair
from parkingd.protocol.values.addresses import Address
from parkingd.web.api.camera_paths import camera_in
from parkingd.web.api.plain_http import PlainHttp
from parkingd.web.api.service import ApiService
from parkingd.web.api.tokens import Tokens, unconfirmed
from parkingd.web.http.messages import READ_METHODS, Request, Response
from parkingd.web.http.server import HttpRoute
from parkingd.web.office.browser_rules import HEADERS, refuse_forgery, to_https
from parkingd.web.office.certificates import Certificates
from parkingd.web.office.session_paths import SESSION_PATHS, office_openapi
from parkingd.web.office.sessions import Sessions, cookie_name

NO_PATH: Final = Error("unknown_path", "no such path", "cameras post to the port of --api")
NO_PICTURE: Final = Error("unknown_path", "no such picture", "a picture is kept for minutes")

PICTURES_PATH: Final = "/pictures/"
STATIC_FOLDER: Final = Path(__file__).with_name("static")

CONTENT_TYPES: Final = {
    ".css": "text/css; charset=utf-8",
    ".html": "text/html; charset=utf-8",
    ".js": "text/javascript; charset=utf-8",
    ".svg": "image/svg+xml",
}


class OfficeService(ApiService):
    """The server of the office port. It binds its address on construction. Raises ConfigError if
    that fails."""

    _flag = "--office"
    _headers = HEADERS

    def __init__(
        self,
        calls: NodeCalls,
        address: Address,
        tokens: Tokens,
        tls: ssl.SSLContext | None,
        ended: Callable[[asyncio.Task[None]], None],
        keys: KeyPair,
        title: Callable[[], str],
        pictures: Pictures | None = None,
        plain: PlainHttp | None = None,
    ) -> None:
        """``tls``: None makes certificates from ``keys``. ``title`` returns the name of the lot."""
        self._keys = keys
        self._files = static_files()
        serve = partial(super().__init__, calls, address, tokens, pictures=pictures, plain=plain)
        if tls is None:
            own = Certificates(keys)
            self._files["/ca.crt"] = Response(200, own.authority, "application/x-pem-file")
            serve(own.context, ended, {})
        else:
            serve(lambda _host: tls, ended, {})
        self.sessions = Sessions(
            self._answers, keys, lambda: tokens.access, title, has_ca=tls is None
        )

    async def stop(self) -> None:
        """Disconnect all clients."""
        await super().stop()
        self.sessions.close()

    def _openapi(self) -> dict[str, Any]:
        return office_openapi(cookie_name(self._keys))

    def _methods(self, path: str) -> tuple[str, ...]:
        if (own := SESSION_PATHS.get(path)) is not None:
            return own.methods
        is_file = path in self._files or path.startswith(PICTURES_PATH)
        return READ_METHODS if is_file else super()._methods(path)

    def _route(self, request: Request) -> HttpRoute | Response:
        path = request.path
        if not (request.is_private or self._plain.is_behind_tls_proxy):
            return to_https(request)
        if path in self._files:
            return self._wrong_method(request) or self._files[path]
        if path.startswith(PICTURES_PATH):
            # An image cannot send the page's header. `HEADERS` keep it from other origins.
            if self.sessions.account(request) is None:
                return self._answers.refusal(_no_session("sign in"))
            return self._wrong_method(request) or HttpRoute(self._capacity.others, self._picture, 0)
        if not path.startswith("/v1/") or camera_in(path) is not None:
            return self._answers.refusal(NO_PATH)
        if path not in SESSION_PATHS:
            return super()._route(request)
        try:
            refuse_forgery(request)
        except Error as error:
            return self._answers.refusal(error)
        return self._wrong_method(request) or self.sessions.route(request, SESSION_PATHS[path])

    async def _picture(self, request: Request) -> Response:
        if (found := self._pictures.file(request.path.removeprefix(PICTURES_PATH))) is None:
            return self._answers.refusal(NO_PICTURE)
        media_type, data = found

        async def pieces() -> AsyncGenerator[bytes]:
            for at in range(0, len(data), STEP_BYTES):
                yield data[at : at + STEP_BYTES]

        return Response(200, b"", media_type, stream=pieces, length=len(data))

    def _caller(self, request: Request) -> Grant:
        """The account or token that has sent the request. A valid session takes precedence, because
        a reverse proxy may add credentials of its own."""
        if (account := self.sessions.account(request)) is not None:
            refuse_forgery(request)
            return account
        if "authorization" in request.headers:
            return super()._caller(request)
        if not self._tokens.access.is_confirmed:
            raise unconfirmed()
        raise _no_session("sign in, or send a token")


def _no_session(hint: str) -> Error:
    return Error("unauthorized", "no valid session", hint)


def static_files() -> dict[str, Response]:
    """The response for the path of each file of the page. The files are read once, so a request
    never names a path on the disk, and an upgrade of the package does not mix a new page with a
    running daemon."""
    return {
        _static_path(file): Response(200, file.read_bytes(), CONTENT_TYPES[file.suffix])
        for file in STATIC_FOLDER.rglob("*")
        if file.suffix in CONTENT_TYPES
    }


def _static_path(file: Path) -> str:
    name = file.relative_to(STATIC_FOLDER).as_posix()
    return "/" if name == "index.html" else f"/static/{name}"
