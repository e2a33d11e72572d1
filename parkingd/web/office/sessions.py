"""Sign-in, links, passwords and sign-out. Runs on the event loop; only the hashes run in a thread.

One password is hashed at a time, so sign-ins cannot take more than one core and 16 MiB. Sign-ins
have their own connections: a flood of them blocks no session, link or token.
"""

import asyncio
import logging
import math
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Final

from parkingd.client.errors import Error, usage_error
from parkingd.core.lot.access import LINK_MS, Access, Grant
from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.peers.transport.curve import KeyPair
from parkingd.web.api.answers import Answers, document
from parkingd.web.api.tokens import unconfirmed
from parkingd.web.http.messages import Headers, Request, Response
from parkingd.web.http.pools import ConnectionPool
from parkingd.web.http.server import HttpRoute
from parkingd.web.office.passwords import hash_password, is_password, weakness
from parkingd.web.office.session_paths import SessionPath
from parkingd.web.office.signed_tokens import (
    REMEMBERED_S,
    SESSION_S,
    TokenSigner,
    is_remembered,
    nonce_and_end,
)
from parkingd.web.office.throttle import Throttle

BODY_BYTES_MAX: Final = 4 * 1024
"""The body limit of these requests: enough for the longest password with every character
escaped."""

_WRONG_PASSWORD: Final = "the name or the password is wrong"
_WRONG_OLD_PASSWORD: Final = Coded("the old password is wrong", "wrong_old_password")

_log = logging.getLogger("parkingd")


class _Throttled(Error):
    """An attempt that comes too soon after wrong passwords."""

    def __init__(self, wait_s: int) -> None:
        super().__init__("too_many_attempts", "too many wrong passwords", f"wait {wait_s} s")
        self.wait_s = wait_s


class Sessions:
    """Handles the requests for sign-in, sign-out, links and passwords at one node."""

    def __init__(
        self,
        answers: Answers,
        keys: KeyPair,
        access: Callable[[], Access],
        title: Callable[[], str],
        *,
        has_ca: bool,
    ) -> None:
        self._cookie_name = cookie_name(keys)
        self._answers = answers
        self._access = access
        self._title = title
        self._has_ca = has_ca
        self._sessions = TokenSigner(keys.secret, "session")
        self._links = TokenSigner(keys.secret, "link")
        self._throttle = Throttle()
        self._sign_ins = ConnectionPool("sign-ins", 5)
        self._changes = ConnectionPool("links and sign-outs", 16, per_s=50)
        self._hashing = ThreadPoolExecutor(1, "passwords")

    def close(self) -> None:
        """Drop the hashes that have not begun."""
        self._hashing.shutdown(wait=False, cancel_futures=True)

    def link(self, id_: str) -> str:
        """The text with which a new account sets its password."""
        return self._links.issue(Grant(id_, "", ""), time.time() + LINK_MS / 1_000)

    def account(self, request: Request) -> Grant | None:
        """The account whose valid session cookie the request has."""
        access = self._access()
        if not access.is_confirmed:
            return None
        return self._sessions.holder(self._token(request), access, time.time())

    def _token(self, request: Request) -> str:
        cookies = (it.strip().partition("=") for it in request.headers.get("cookie", "").split(";"))
        return next((token for name, _, token in cookies if name == self._cookie_name), "")

    def route(self, request: Request, path: SessionPath) -> HttpRoute | Response:
        """Serve a request that comes from the page and has the method of its path."""
        if path.name == "session":
            return self._session(self.account(request))
        if not self._access().is_confirmed:
            return self._answers.refusal(unconfirmed())
        pool = self._sign_ins if path.name == "sign_in" else self._changes
        return HttpRoute(pool, partial(self._answer, path), BODY_BYTES_MAX)

    async def _answer(self, path: SessionPath, request: Request) -> Response:
        try:
            serve: Callable[..., Awaitable[Response]] = getattr(self, f"_{path.name}")
            return await serve(request, **path.fields(request))
        except UsageError as error:
            return self._answers.refusal(usage_error(error))
        except _Throttled as error:
            return self._answers.refusal(error, (("Retry-After", str(error.wait_s)),))
        except Error as error:
            return self._answers.refusal(error)

    async def _sign_in(
        self, request: Request, name: str, password: str, remember: bool
    ) -> Response:
        name = name.strip()
        account = await self._verify(request, name, self._access().account_named(name), password)
        if account and (session := self._start(request, account.id, account.secret, remember)):
            return session
        raise _wrong_password(_WRONG_PASSWORD)

    async def _change_password(
        self, request: Request, old_password: str, password: str
    ) -> Response:
        if (signed_in := self.account(request)) is not None:
            if not (
                account := await self._verify(request, signed_in.name, signed_in, old_password)
            ):
                raise _wrong_password(_WRONG_OLD_PASSWORD)
            self._throttle.forgive(account.name)  # A weak new password is not a guess.
            remember = is_remembered(self._token(request), time.time())
            if session := await self._set_password(request, account, password, remember):
                return session
        raise Error("unauthorized", "the session has ended", "sign in again")

    async def _verify(
        self, request: Request, name: str, account: Grant | None, password: str
    ) -> Grant | None:
        """Return the account if this is its password."""
        if wait_s := math.ceil(self._throttle.attempt(name, time.monotonic())):
            _report("sign_in_throttled", request, account)
            raise _Throttled(wait_s)
        stored = "" if account is None else account.secret
        is_right = await asyncio.wrap_future(self._hashing.submit(is_password, password, stored))
        if account is None or not is_right:
            _report("sign_in_refused", request, account)
            return None
        return account

    async def _link_check(self, request: Request, link: str) -> Response:
        account = self._linked(request, link)
        return document(self._answers.wrap("LinkedAccount", {"name": account.name}))

    async def _link_accept(
        self, request: Request, link: str, password: str, remember: bool
    ) -> Response:
        account = self._linked(request, link)
        if session := await self._set_password(request, account, password, remember):
            return session
        raise _invalid_link()

    async def _set_password(
        self, request: Request, account: Grant, password: str, remember: bool
    ) -> Response | None:
        """Store a new password and start a session. Returns None if the account was removed or got
        another password meanwhile."""
        if (reason := weakness(password, account.name)) is not None:
            raise Error("weak_password", reason, "use four or more unrelated words")
        stored = await asyncio.wrap_future(self._hashing.submit(hash_password, password))
        old = {"replaces": account.secret} if account.has_password else {}
        try:
            await self._change(account, "set_password", hash=stored, **old)
        except Error as error:
            if error.code != "usage":
                raise
            return None
        return self._start(request, account.id, stored, remember)

    async def _forget_session(self, request: Request) -> Response:
        if self.account(request) is None:
            return self._session(None, self._cookie("", 0))
        nonce, until_s = nonce_and_end(self._token(request))
        return await self._sign_out(request, session=nonce, until_ms=until_s * 1_000)

    async def _sign_out(self, request: Request, **only: str | int) -> Response:
        no_cookie = self._cookie("", 0)
        if (account := self.account(request)) is not None:
            try:
                await self._change(account, "sign_out", **only)
            except Error as error:
                return self._answers.refusal(error, no_cookie)
            _report("signed_out", request, account, logging.INFO)
        return self._session(None, no_cookie)

    def _linked(self, request: Request, link: str) -> Grant:
        account = self._links.holder(link, self._access(), time.time())
        if account is None or account.has_password:
            _report("link_refused", request, None)
            raise _invalid_link()
        return account

    async def _change(self, account: Grant, verb: str, **args: str | int) -> None:
        await self._answers.acting_as(account.name).call(verb, {"id": account.id, **args})

    def _start(self, request: Request, id_: str, stored: str, remember: bool) -> Response | None:
        """Start a session. Returns None if the account was removed or got another password while
        the hash was being computed."""
        account = self._access().account(id_)
        if account is None or account.secret != stored:
            return None
        self._throttle.forgive(account.name)
        _report("signed_in", request, account, logging.INFO)
        until_s = time.time() + (REMEMBERED_S if remember else SESSION_S)
        token = self._sessions.issue(account, until_s)
        return self._session(account, self._cookie(token, REMEMBERED_S if remember else None))

    def _cookie(self, token: str, age_s: int | None) -> Headers:
        """The Set-Cookie header of a session. If ``age_s`` is None, the cookie lasts until the
        browser is closed."""
        age = "" if age_s is None else f"; Max-Age={age_s}"
        text = f"{self._cookie_name}={token}; Path=/; Secure; HttpOnly; SameSite=Strict{age}"
        return (("Set-Cookie", text),)

    def _session(self, account: Grant | None, headers: Headers = ()) -> Response:
        body = {
            "title": self._title(),
            "name": account and account.name,
            "role": account and account.role,
            "has_accounts": any(it.is_account for it in self._access().grants.values()),
            "has_ca": self._has_ca,
        }
        return document(self._answers.wrap("Session", body), headers)


def _wrong_password(reason: str) -> Error:
    return Error("wrong_password", reason, "an operator can give you a new link")


def _invalid_link() -> Error:
    reason = "this link has expired or has been used"
    return Error("invalid_link", reason, "ask an operator for a new one")


def cookie_name(keys: KeyPair) -> str:
    """The name of the session cookie. Each lot has its own, because browsers do not separate the
    cookies of a host by port."""
    return f"__Host-parkingd-{keys.fingerprint}"


def _report(
    event: str, request: Request, account: Grant | None, level: int = logging.WARNING
) -> None:
    """Log an event about an account, such as a sign-in. An unknown name is not logged, because it
    may be a password in the wrong field."""
    name = account and account.name
    values = {"account": name, "from": request.host}
    _log.log(level, event, extra={"values": values, "limit_key": name or ""})
