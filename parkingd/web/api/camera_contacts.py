"""Tells the node what cameras send, and why they are refused. Runs on the event loop.

A camera that is set up wrongly may reach any path, or none. A failed request therefore counts as a
camera's in these cases:

- Its path is one of `camera_paths`.
- The node has cameras, and the request sends data to an unknown path or fails before its path is
  known.
"""

import asyncio
from collections.abc import Callable, Collection
from typing import Final
from urllib.parse import parse_qs

from parkingd.formats.cameras.bodies import Text
from parkingd.formats.cameras.excerpt import message_excerpt, path_excerpt
from parkingd.protocol.api.device_refusals import CAMERA, Cause
from parkingd.protocol.api.facts import DeviceContact, Fact
from parkingd.protocol.values.addresses import host_and_port
from parkingd.web.api.camera_paths import camera_in
from parkingd.web.api.tokens import Tokens
from parkingd.web.http.messages import Request
from parkingd.web.http.rejections import Rejection, RejectionCause

CHALLENGE_S: Final = 2.0
"""How long a camera has to repeat a request with its token, before the request counts as refused.
Many cameras send their password only after a response with status 401."""

_CAUSES: Final = {
    RejectionCause.PLAIN_HTTP: Cause.PLAIN_HTTP,
    RejectionCause.UNEXPECTED_TLS: Cause.UNEXPECTED_TLS,
    RejectionCause.HANDSHAKE: Cause.TLS_HANDSHAKE,
    RejectionCause.MALFORMED: Cause.BAD_REQUEST,
    RejectionCause.TOO_LARGE: Cause.TOO_LARGE,
    RejectionCause.OVERLOADED: Cause.NOT_RECORDED,
}


class CameraContacts:
    """Builds the facts about the cameras of one node."""

    def __init__(
        self, names: Collection[str], tokens: Tokens, observe: Callable[[Fact], None]
    ) -> None:
        self._names = names
        self._tokens = tokens
        self._observe = observe
        self._challenges: dict[tuple[str, str], list[asyncio.TimerHandle]] = {}
        """(sender, path) -> the timers of its requests without a token, oldest first."""

    def on_message(self, request: Request, contact: DeviceContact, text: Text) -> None:
        """Report a message that was read, with its text."""
        target = request.local_host
        named, _ = host_and_port(request.headers.get("host", ""))
        contact = contact._replace(target=target, is_direct=named == target)
        self._observe(contact._replace(message=message_excerpt(text, self._tokens.is_token)))

    def on_token(self, request: Request) -> None:
        """Note that a request has a token. A camera may send its token only after a challenge
        (401). So this sender's recent requests for this path without a token no longer count as
        refused."""
        for timer in self._challenges.pop((request.host, request.path), ()):
            timer.cancel()

    def on_unauthorized(self, request: Request) -> None:
        """Report a request for a camera's path that has no valid token."""
        scheme = request.headers.get("authorization", "").partition(" ")[0].lower()
        token = parse_qs(request.query).get("token", [""])[-1]
        if not (scheme or token):
            key = (request.host, request.path)
            timer = asyncio.get_running_loop().call_later(CHALLENGE_S, self._expire, key, request)
            self._challenges.setdefault(key, []).append(timer)
            return
        self.on_token(request)
        if scheme in ("", "digest") and self._tokens.is_token(token):
            self.refuse(request, Cause.WRONG_ROLE)
        else:
            self.refuse(
                request, Cause.DIGEST if scheme == "digest" and not token else Cause.WRONG_TOKEN
            )

    def on_unknown_path(self, request: Request) -> None:
        """Report a request for a path that the API does not have, if a camera may have sent it."""
        if self._names and request.method in ("POST", "PUT"):
            self.refuse(request, Cause.WRONG_PATH)

    def on_rejection(self, rejection: Rejection) -> None:
        """Report what the server has rejected, if a camera may have sent it."""
        request, cause = rejection.request, _CAUSES[rejection.fault]
        if request is not None and camera_in(request.path) is not None:
            self.refuse(request, cause, rejection.reason)
        elif request is None and self._names and rejection.fault is not RejectionCause.MALFORMED:
            self._observe(
                DeviceContact(CAMERA, "", rejection.host, None, cause, rejection.reason, False)
            )

    def refuse(self, request: Request, cause: Cause, detail: str = "") -> None:
        """Report a request whose body was not read. Its method and path stand for the message."""
        path = path_excerpt(request.path, self._tokens.is_token)
        named = camera_in(request.path)
        is_below = named is not None
        parts = (named, *reversed(request.path.split("/")))
        name = next((it for it in parts if it in self._names), None)
        if name is None:
            name = (camera_in(path) or "").partition("/")[0]
        elif cause is Cause.UNKNOWN_NAME:
            cause = Cause.WRONG_PATH
        token = self._tokens.camera(request.headers.get("authorization", ""), request.query)
        self._observe(
            DeviceContact(
                CAMERA,
                name,
                request.host,
                cause=cause,
                detail=detail,
                has_token=is_below and token is not None,  # Elsewhere it may be any other client.
                message=f"{request.method[:16]} {path}",
            )
        )

    def _expire(self, key: tuple[str, str], request: Request) -> None:
        del self._challenges[key][0]
        if not self._challenges[key]:
            del self._challenges[key]
        self.refuse(request, Cause.MISSING_TOKEN)
