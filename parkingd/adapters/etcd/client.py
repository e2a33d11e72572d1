"""etcd as the engine: the only module that knows its keys and its transactions.

How it works. Under `/parkingd/<cluster>/` the key `head` holds what the log ends with, and
`log/<position of the last event>` holds a run. `turn` holds the last wish to be next. A question is
one transaction: it compares the value of `head`, and then either appends, or reads what is new.
Values are compared and never revisions. So an engine that was restored from a backup, or belongs to
another car park, cannot match by accident.

Invariant: both branches of every transaction hold a range or a put that needs a majority. A member
that is cut off answers a transaction that only compares.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import ssl
from base64 import b64decode, b64encode
from collections.abc import Callable
from types import TracebackType
from typing import Any, Final

from parkingd.adapters.etcd.access import EtcdAccess
from parkingd.adapters.etcd.gateway import Gateway
from parkingd.errors import ConfigError
from parkingd.protocol.effects import Consult
from parkingd.protocol.facts import Consulted, ConsultFailed, LogRun
from parkingd.protocol.replica.saved_values import framed, unframed

ANSWER_S: Final = 0.5
"""Half: a busy disk of the engine looks like a majority that is gone. Double: it takes longer until
another member is asked."""
SLOW_ANSWER_S: Final = 1.4
"""So long is waited for an engine that is slow and not gone: a little less than the node waits."""
LATE_MAX: Final = 4
"""After so many questions in a row without an answer in time the engine may be slow. Half: it takes
longer until a new leader is asked. Double: clients are refused before a slow engine is heard."""
PARTS: Final = 5
"""In so many parts that time is waited for: see `Patience`."""
RUNS_MAX: Final = 64
"""Runs in one answer: at most 4 MB."""
KEPT_EVENTS: Final = 100_000
"""So many of the last events stay in etcd, some 40 MB. A node that lacks more gets them from
another node."""
TRIM_EVERY: Final = 1_000
"""After so many events the older ones are deleted."""

FORMAT: Final = b"1"

_FULL: Final = 8
"""The gRPC code for "no space left"."""
_UNAUTHENTICATED: Final = 16
_NO_TLS: Final = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
"""What OpenSSL says of an answer in plain text, by its version."""


class Refused(OSError):
    """etcd has answered, and has not carried the request out."""

    def __init__(self, code: int, reason: str) -> None:
        super().__init__(reason)
        self.code = code


class Etcd:
    """The log of one cluster in etcd."""

    def __init__(
        self,
        access: EtcdAccess,
        cluster: str,
        observe: Callable[[Consulted | ConsultFailed], None],
        ended: Callable[[asyncio.Task[None]], None],
    ) -> None:
        """``ended`` is told of each task that is done. Raises ConfigError."""
        tls = tls_context(access)
        self._access = access
        self._gateways = [Gateway(address, tls) for address in access.addresses]
        """The address that is asked comes first."""
        self._prefix = f"/parkingd/{cluster}/"
        self._observe = observe
        self._ended = ended
        self._late = 0
        """How many questions in a row had no quick answer."""
        self._token: str | None = None
        self._tasks: set[asyncio.Task[None]] = set()
        self._lock = asyncio.Lock()
        """One request at a time: each address has one connection."""

    def ask(self, question: Consult) -> None:
        """A fact with the number of this question follows."""
        task = asyncio.get_running_loop().create_task(self._ask(question), name="etcd")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(self._ended)

    async def close(self) -> None:
        """Give up what is under way."""
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=1.0)
        for gateway in self._gateways:
            gateway.close()

    async def _ask(self, question: Consult) -> None:
        async with self._lock:
            fact = await self._answer(question)
        self._observe(fact)  # The node may ask the next question within this call.
        run = question.run
        if (
            run is not None
            and isinstance(fact, Consulted)
            and fact.is_agreed
            and _ends_stretch(run)
        ):
            async with self._lock:
                await self._trim(run.last - KEPT_EVENTS)

    async def _answer(self, question: Consult) -> Consulted | ConsultFailed:
        """What the first address says; if it does not answer, the next one is the first then."""
        gateway = self._gateways[0]
        begun_s = asyncio.get_running_loop().time()
        try:
            with Patience(SLOW_ANSWER_S if self._late >= LATE_MAX else ANSWER_S):
                answer = await self._post(gateway, "/v3/kv/txn", self._transaction(question))
            if asyncio.get_running_loop().time() - begun_s < ANSWER_S / 2:
                self._late = 0
            return _fact_of(question, answer)
        except Refused as error:
            is_full = error.code == _FULL and question.run is not None
            if not is_full:
                self._turn()
            return ConsultFailed(question.number, f"{gateway.address}: {error}", is_full)
        except (OSError, TimeoutError, ValueError, LookupError, TypeError) as error:
            self._turn()
            self._late += isinstance(error, TimeoutError)
            return ConsultFailed(question.number, f"{gateway.address}: {_reason(error)}")

    def _turn(self) -> None:
        """Ask the next address from now on."""
        self._gateways.append(self._gateways.pop(0))

    async def _trim(self, upto: int) -> None:
        """Delete the runs up to this position. If that fails, a later run does it."""
        body = {"key": self._run_key(0), "range_end": self._run_key(upto + 1)}
        with contextlib.suppress(OSError, TimeoutError), Patience(ANSWER_S):
            await self._post(self._gateways[0], "/v3/kv/deleterange", body)

    # --- requests ------------------------------------------------------------------------

    async def _post(self, gateway: Gateway, path: str, body: dict[str, Any]) -> dict[str, Any]:
        """Ask as the configured user. OSError, or `Refused`."""
        if self._access.user is not None and self._token is None:
            await self._sign_in(gateway)
        status, answer = await gateway.post(path, body, self._token)
        if status != 200 and self._token is not None and answer.get("code") == _UNAUTHENTICATED:
            await self._sign_in(gateway)  # The token is too old: nothing was carried out.
            status, answer = await gateway.post(path, body, self._token)
        return _accepted(status, answer)

    async def _sign_in(self, gateway: Gateway) -> None:
        self._token = None
        body = {"name": self._access.user, "password": self._access.password}
        answer = _accepted(*await gateway.post("/v3/auth/authenticate", body, None))
        self._token = str(answer["token"])

    def _transaction(self, question: Consult) -> dict[str, Any]:
        head, turn = _text(f"{self._prefix}head"), _text(f"{self._prefix}turn")
        run = question.run
        compare: dict[str, Any] = {"key": head, "result": "EQUAL"}
        if question.end == "":
            compare |= {"target": "CREATE", "create_revision": "0"}  # There is no such key.
        else:
            # No log ends with "?": a node that asks this wants to hear what is there.
            compare |= {"target": "VALUE", "value": _text(question.end or "?")}
        read_head = {"request_range": {"key": head}}
        news = {
            "key": self._run_key(question.position + 1),
            "range_end": _text(f"{self._prefix}log0"),
            "limit": str(RUNS_MAX),
            "sort_target": "KEY",
            "sort_order": "ASCEND",
        }
        success: list[dict[str, Any]] = [read_head]
        if run is not None:
            value = _bytes(pack_run(run))
            success = [
                {"request_range": {"key": turn}},
                {"request_put": {"key": head, "value": _text(question.new_end)}},
                {"request_put": {"key": self._run_key(run.last), "value": value}},
            ]
        failure: list[dict[str, Any]] = [read_head, {"request_range": news}]
        if question.wish:
            failure.append({"request_put": {"key": turn, "value": _text(question.wish)}})
        return {"compare": [compare], "success": success, "failure": failure}

    def _run_key(self, last: int) -> str:
        return _text(f"{self._prefix}log/{last:016}")


class Patience:
    """Work within this context ends with TimeoutError if it takes too long.

    The time is waited for in parts. So a loop that was busy for longer than that still finds the
    answer that has come meanwhile.
    """

    def __init__(self, seconds: float) -> None:
        self._part_s = seconds / PARTS

    def __enter__(self) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._task = task
        self._parts = PARTS
        self._plan()

    def _plan(self) -> None:
        self._timer = self._task.get_loop().call_later(self._part_s, self._look)

    def _look(self) -> None:
        self._parts -= 1
        if self._parts:
            self._plan()
        else:
            self._task.cancel()

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._timer.cancel()
        is_over = not self._parts
        if is_over and self._task.uncancel() == 0 and kind is asyncio.CancelledError:
            raise TimeoutError from error


def _ends_stretch(run: LogRun) -> bool:
    """Whether it is time to delete old runs."""
    is_due = run.last // TRIM_EVERY > (run.first - 1) // TRIM_EVERY
    return is_due and run.last > KEPT_EVENTS


def _accepted(status: int, answer: dict[str, Any]) -> dict[str, Any]:
    if status != 200:
        code = answer.get("code")
        reason = answer.get("message") or answer.get("error") or f"HTTP status {status}"
        raise Refused(code if isinstance(code, int) else 0, str(reason))
    return answer


def _reason(error: Exception) -> str:
    """Why there is no answer, for people."""
    if isinstance(error, TimeoutError):
        return "no answer in time"
    if isinstance(error, ConnectionError) and error.errno is not None:
        return os.strerror(error.errno)  # asyncio's own text repeats the address.
    if isinstance(error, ssl.SSLError) and error.reason in _NO_TLS:
        return "it has no certificate: write http:// in --etcd"
    if not isinstance(error, OSError):
        return f"no answer of etcd: {error!r}"
    # This is how asyncio begins when a name has several addresses, such as localhost.
    is_nowhere = str(error).startswith("Multiple exceptions")
    return "no connection to any address of that name" if is_nowhere else str(error)


def _fact_of(question: Consult, answer: dict[str, Any]) -> Consulted:
    """What etcd has said. ValueError, LookupError or TypeError if this is no answer of etcd."""
    responses = answer["responses"]
    if answer.get("succeeded", False):
        wish = _value_of(responses[0]) if question.run is not None else ""
        return Consulted(question.number, True, wish=wish)
    end, news = _value_of(responses[0]), responses[1]["response_range"].get("kvs", ())
    runs = tuple(unpack_run(b64decode(each["value"])) for each in news)
    return Consulted(question.number, False, end, runs)


def _value_of(response: dict[str, Any]) -> str:
    """The value of the one key that was read; empty if there is none."""
    found = response["response_range"].get("kvs", ())
    return b64decode(found[0]["value"]).decode() if found else ""


def pack_run(run: LogRun) -> bytes:
    """A run as the value of a key."""
    return framed(
        (FORMAT, *(t.encode() for t in (run.after, run.head, str(run.first))), *run.events)
    )


def unpack_run(value: bytes) -> LogRun:
    """The inverse of `pack_run`. ValueError if no node has written this."""
    mark, after, head, first, *events = unframed(value)
    if mark != FORMAT or not events:
        raise ValueError("a run in etcd was written by a later version of parkingd, or is damaged")
    return LogRun(after.decode(), head.decode(), int(first), tuple(events))


def tls_context(access: EtcdAccess) -> ssl.SSLContext | None:
    """What is shown to the engine, and expected of it. ConfigError if that cannot be read. None: no
    address wants it."""
    if not any(each.is_tls for each in access.addresses):
        return None
    try:
        context = ssl.create_default_context(cafile=access.ca)
        if access.cert is not None:
            context.load_cert_chain(access.cert, access.cert_key, password="")
    except (OSError, ValueError) as error:
        given = [
            str(path) for path in (access.ca, access.cert, access.cert_key) if path is not None
        ]
        raise ConfigError(
            f"cannot use the certificates for etcd ({', '.join(given)}): {error}",
            "give PEM files that this user can read, and a key without a password",
        ) from error
    return context


def _text(text: str) -> str:
    return _bytes(text.encode())


def _bytes(data: bytes) -> str:
    return b64encode(data).decode()
