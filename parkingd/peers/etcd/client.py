"""The agreed log in etcd, appended by compare-and-swap. Only this module knows the etcd keys.

The keys under `/parkingd/<cluster>/` are:

- `head`: identifies the end of the log.
- `log/<position of the last event>`: a *run*, which is a batch of consecutive events.
- `turn`: the latest request of a node to be the next that appends.
- `erased`: the digest of the erasures that were last applied to the runs: see `erasure`.

Each `Consult` is one transaction: it compares the value of `head`, and then either appends or reads
the new runs. It compares values and never revisions, so an etcd that was restored from a backup, or
that belongs to another car park, cannot match by accident.

Invariant: both branches of every transaction contain a range or a put that needs a quorum. A
partitioned member would answer a transaction that only compares.
"""

import asyncio
import contextlib
import os
import ssl
from base64 import b64decode, b64encode
from collections.abc import Callable, Coroutine
from types import TracebackType
from typing import Any, Final

from parkingd.core.time.ids import SEQ_MAX
from parkingd.peers.etcd.credentials import EtcdCredentials
from parkingd.peers.etcd.gateway import Gateway
from parkingd.protocol.api.effects import Consult
from parkingd.protocol.api.facts import Consulted, ConsultFailed, LogRun
from parkingd.protocol.replica.meta_rows import framed, unframed
from parkingd.system.host_names import UNRESOLVED

TIMEOUT_S: Final = 0.5
"""The request timeout. If it were half as long, a busy etcd disk would look like a lost quorum. If
it were twice as long, failover to another member would take longer."""
SLOW_TIMEOUT_S: Final = 1.4
"""The timeout once etcd may be slow rather than down: a little less than the node's timeout."""
TIMEOUTS_MAX: Final = 4
"""The number of timeouts before the longer timeout is used. With half, reaching a new leader takes
longer. With twice as many, clients are refused before a slow etcd gets to respond."""
TIMEOUT_STEPS: Final = 5
"""The number of steps into which a timeout is divided: see `SteppedTimeout`."""
RUNS_MAX: Final = 64
"""The maximum number of runs in one response: at most 4 MB."""
KEPT_EVENTS: Final = 100_000
"""The number of recent events retained in etcd, about 40 MB. A node that is further behind catches
up from another node."""
TRIM_EVERY: Final = 1_000
"""The number of events between two deletions of old runs."""
MESSAGE_LENGTH_MAX: Final = 300
"""The maximum length of an error message in a response. Those of etcd are shorter; a proxy may send
a whole page."""

FORMAT: Final = b"1"

# etcd gives one gRPC code to several errors, so its own client compares the messages too.
_NO_SPACE: Final = "database space exceeded"
_AUTH_DISABLED: Final = "authentication is not enabled"
_STALE_TOKEN: Final = ("invalid auth token", "revision of auth store is old", "user name is empty")
"""The errors of etcd that require a new token: the token has expired, users or roles have changed,
or authentication was enabled."""
_UNAUTHENTICATED: Final = 16
_NO_TLS: Final = ("WRONG_VERSION_NUMBER", "RECORD_LAYER_FAILURE")
"""The errors that different OpenSSL versions report for a plain-text response."""
_MALFORMED: Final = (ValueError, LookupError, TypeError, AttributeError)
"""The exceptions that reading a JSON document of another shape raises."""


class EtcdRefusal(OSError):
    """etcd has responded with an error."""

    def __init__(self, code: int, reason: str) -> None:
        super().__init__(reason)
        self.is_token_stale = code == _UNAUTHENTICATED or any(it in reason for it in _STALE_TOKEN)


class Etcd:
    """The log of one cluster in etcd."""

    def __init__(
        self,
        credentials: EtcdCredentials,
        cluster: str,
        observe: Callable[[Consulted | ConsultFailed], None],
        ended: Callable[[asyncio.Task[None]], None],
    ) -> None:
        """``ended`` is the done callback of every task."""
        self._credentials = credentials
        self._gateways = [Gateway(address) for address in credentials.access.addresses]
        """A connection for each endpoint. The first is the one in use."""
        self._prefix = f"/parkingd/{cluster}/"
        self._observe = observe
        self._ended = ended
        self._timeouts = 0
        """The number of timeouts since the last fast response."""
        self._token: str | None = None
        """The authentication token. None: the client must authenticate. Empty: etcd has no
        authentication enabled."""
        self._tasks: set[asyncio.Task[None]] = set()
        self._lock = asyncio.Lock()
        """Serializes requests, because each endpoint has one connection."""

    def submit(self, request: Consult) -> None:
        """Start a request. Its result is reported as a fact with the same number."""
        self.start(self._run_request(request))

    def start(self, work: Coroutine[None, None, None]) -> None:
        """Run this work in a task that `close` cancels."""
        task = asyncio.get_running_loop().create_task(work, name="etcd")
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(self._ended)

    async def close(self) -> None:
        """Cancel the requests in flight and close the connections."""
        for task in self._tasks:
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=1.0)
        for gateway in self._gateways:
            gateway.close()

    async def _run_request(self, request: Consult) -> None:
        async with self._lock:
            fact = await self._transact(request)
        self._observe(fact)  # The node may send its next request within this call.
        run = request.run
        if run is not None and isinstance(fact, Consulted) and fact.is_agreed and _is_trim_due(run):
            async with self._lock:
                await self._trim(run.last - KEPT_EVENTS)

    async def _transact(self, request: Consult) -> Consulted | ConsultFailed:
        """Send the transaction to the current endpoint. On failure, fail over to the next one."""
        gateway = self._gateways[0]
        begun_s = asyncio.get_running_loop().time()
        try:
            with SteppedTimeout(SLOW_TIMEOUT_S if self._timeouts >= TIMEOUTS_MAX else TIMEOUT_S):
                response = await self._post(gateway, "/v3/kv/txn", self._transaction(request))
            if asyncio.get_running_loop().time() - begun_s < TIMEOUT_S / 2:
                self._timeouts = 0
            return _fact_of(request, response)
        except EtcdRefusal as error:
            is_full = _NO_SPACE in str(error) and request.run is not None
            if not is_full:
                self._fail_over()
            return ConsultFailed(request.number, f"{gateway.address}: {error}", is_full)
        except (OSError, *_MALFORMED) as error:
            self._fail_over()
            if isinstance(error, TimeoutError):
                self._timeouts += 1
            reason = _reason(error) if gateway.name.is_resolved else f"{UNRESOLVED}; check DNS"
            return ConsultFailed(request.number, f"{gateway.address}: {reason}")

    def _fail_over(self) -> None:
        """Make the next endpoint the current one."""
        self._gateways.append(self._gateways.pop(0))

    async def _trim(self, upto: int) -> None:
        """Delete the log's events up to this position. If that fails, the next trim deletes
        them."""
        body = {"key": self._run_key(0), "range_end": self._run_key(upto + 1)}
        with contextlib.suppress(OSError), SteppedTimeout(TIMEOUT_S):
            await self._post(self._gateways[0], "/v3/kv/deleterange", body)

    # --- erasure -------------------------------------------------------------------------

    async def read_runs(self, after: int) -> list[LogRun]:
        """The next runs after this position. Like the other methods here, it raises OSError."""
        return await self._call(
            "range",
            self._runs_after(after),
            lambda it: [unpack_run(b64decode(each["value"])) for each in it.get("kvs", ())],
        )

    async def replace_run(self, old: LogRun, new: LogRun) -> bool:
        """Replace a run, unless it has changed or is gone. Returns whether it was replaced."""
        key = self._run_key(old.last)
        compare = {"key": key, "result": "EQUAL", "target": "VALUE", "value": _bytes(pack_run(old))}
        put = {"request_put": {"key": key, "value": _bytes(pack_run(new))}}
        body = {"compare": [compare], "success": [put]}
        return await self._call("txn", body, lambda it: bool(it.get("succeeded")))

    async def read_erased(self) -> str:
        """The value of the key ``erased``; empty if there is none."""
        body = {"key": _text(f"{self._prefix}erased")}
        return await self._call("range", body, lambda it: _value_of({"response_range": it}))

    async def write_erased(self, digest: str) -> None:
        """Set the key ``erased``."""
        body = {"key": _text(f"{self._prefix}erased"), "value": _text(digest)}
        await self._call("put", body, bool)

    async def _call[T](
        self, method: str, body: dict[str, Any], parse: Callable[[dict[str, Any]], T]
    ) -> T:
        gateway = self._gateways[0]
        try:
            with SteppedTimeout(SLOW_TIMEOUT_S):
                return parse(await self._post(gateway, f"/v3/kv/{method}", body))
        except (OSError, *_MALFORMED) as error:
            self._fail_over()
            raise OSError(f"{gateway.address}: {_reason(error)}") from error

    # --- requests ------------------------------------------------------------------------

    async def _post(self, gateway: Gateway, path: str, body: dict[str, Any]) -> dict[str, Any]:
        """Send a request as the configured user. Raises OSError or `EtcdRefusal`."""
        tls = self._credentials.tls
        if self._credentials.access.user is None:
            return _accepted(*await gateway.post(path, body, None, tls))
        if self._token is not None:
            try:
                return _accepted(*await gateway.post(path, body, self._token, tls))
            except EtcdRefusal as error:
                if not error.is_token_stale:
                    raise
                self._token = None  # The request had no effect, so it can be sent again.
        self._token = await self._authenticate(gateway)
        return _accepted(*await gateway.post(path, body, self._token, tls))

    async def _authenticate(self, gateway: Gateway) -> str:
        credentials = self._credentials
        body = {"name": credentials.access.user, "password": credentials.password}
        try:
            response = await gateway.post("/v3/auth/authenticate", body, None, credentials.tls)
            token = _accepted(*response).get("token")
        except EtcdRefusal as error:
            if _AUTH_DISABLED in str(error):
                return ""
            raise
        if not (isinstance(token, str) and token.isascii() and token.isprintable()):
            raise OSError("invalid response from etcd: it has no valid token")
        return token

    def _transaction(self, request: Consult) -> dict[str, Any]:
        head, turn = _text(f"{self._prefix}head"), _text(f"{self._prefix}turn")
        run = request.run
        compare: dict[str, Any] = {"key": head, "result": "EQUAL"}
        if request.end == "":
            compare |= {"target": "CREATE", "create_revision": "0"}  # There is no such key.
        else:
            # No log ends with "?", so the comparison fails and the transaction reads the log.
            compare |= {"target": "VALUE", "value": _text(request.end or "?")}
        read_head = {"request_range": {"key": head}}
        new_runs = self._runs_after(request.position)
        success: list[dict[str, Any]] = [read_head]
        if run is not None:
            value = _bytes(pack_run(run))
            success = [
                {"request_range": {"key": turn}},
                {"request_put": {"key": head, "value": _text(request.new_end)}},
                {"request_put": {"key": self._run_key(run.last), "value": value}},
            ]
        failure: list[dict[str, Any]] = [read_head, {"request_range": new_runs}]
        if request.wish:
            failure.append({"request_put": {"key": turn, "value": _text(request.wish)}})
        return {"compare": [compare], "success": success, "failure": failure}

    def _runs_after(self, position: int) -> dict[str, str]:
        # etcd returns keys in ascending order. With a sort order it would read the whole range.
        end = _text(f"{self._prefix}log0")
        return {"key": self._run_key(position + 1), "range_end": end, "limit": str(RUNS_MAX)}

    def _run_key(self, last: int) -> str:
        return _text(f"{self._prefix}log/{last:016}")


class SteppedTimeout:
    """A timeout context that raises TimeoutError, and tolerates a stalled event loop.

    The timeout elapses in several steps. So an event loop that was stalled for longer than the
    timeout still processes a response that has arrived in the meantime.
    """

    def __init__(self, seconds: float) -> None:
        self._step_s = seconds / TIMEOUT_STEPS

    def __enter__(self) -> None:
        task = asyncio.current_task()
        assert task is not None
        self._task = task
        self._steps_left = TIMEOUT_STEPS
        self._schedule()

    def _schedule(self) -> None:
        self._timer = self._task.get_loop().call_later(self._step_s, self._step)

    def _step(self) -> None:
        self._steps_left -= 1
        if self._steps_left:
            self._schedule()
        else:
            self._task.cancel()

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._timer.cancel()
        is_expired = not self._steps_left
        if is_expired and self._task.uncancel() == 0 and kind is asyncio.CancelledError:
            raise TimeoutError from error


def _is_trim_due(run: LogRun) -> bool:
    """Whether old events should be deleted now: this batch of events crosses a multiple of
    `TRIM_EVERY`, and the log is longer than `KEPT_EVENTS`."""
    is_due = run.last // TRIM_EVERY > (run.first - 1) // TRIM_EVERY
    return is_due and run.last > KEPT_EVENTS


def _accepted(status: int, response: dict[str, Any]) -> dict[str, Any]:
    if status != 200:
        code = response.get("code")
        reason = _message(response.get("message") or response.get("error"))
        raise EtcdRefusal(code if isinstance(code, int) else 0, reason or f"HTTP status {status}")
    return response


def _message(value: object) -> str:
    """The text of an error, fit for a warning. JSON can contain a lone surrogate."""
    text = value[:MESSAGE_LENGTH_MAX] if isinstance(value, str) else ""
    return text.encode("utf-8", "replace").decode()


def _reason(error: Exception) -> str:
    """Describe a failed request for people."""
    if isinstance(error, TimeoutError):
        return "no answer in time"
    if isinstance(error, ConnectionError) and error.errno is not None:
        return os.strerror(error.errno)  # asyncio's own text repeats the address.
    if isinstance(error, ssl.SSLError) and error.reason in _NO_TLS:
        return "it does not use TLS: write http:// in --etcd"
    if not isinstance(error, OSError):
        return f"invalid response from etcd: {_message(repr(error))}"
    return str(error)


def _fact_of(request: Consult, response: dict[str, Any]) -> Consulted:
    """Parse etcd's response. Raises one of `_MALFORMED`."""
    responses = response["responses"]
    if response.get("succeeded", False):
        wish = _value_of(responses[0]) if request.run is not None else ""
        return Consulted(request.number, True, wish=wish)
    end, new_runs = _value_of(responses[0]), responses[1]["response_range"].get("kvs", ())
    runs = tuple(unpack_run(b64decode(each["value"])) for each in new_runs)
    return Consulted(request.number, False, end, runs)


def _value_of(response: dict[str, Any]) -> str:
    """The value of the one key that was read; empty if there is none."""
    found = response["response_range"].get("kvs", ())
    return b64decode(found[0]["value"]).decode() if found else ""


def pack_run(run: LogRun) -> bytes:
    """Encode a batch of events as an etcd value."""
    return framed(
        (FORMAT, *(t.encode() for t in (run.after, run.head, str(run.first))), *run.events)
    )


def unpack_run(value: bytes) -> LogRun:
    """The inverse of `pack_run`. Raises ValueError for an unknown format or a damaged value."""
    mark, after, head, first, *events = unframed(value)
    if mark != FORMAT or not events or not 1 <= int(first) <= SEQ_MAX - len(events):
        raise ValueError("a run in etcd was written by a later version of parkingd, or is damaged")
    return LogRun(after.decode(), head.decode(), int(first), tuple(events))


def _text(text: str) -> str:
    return _bytes(text.encode())


def _bytes(data: bytes) -> str:
    return b64encode(data).decode()
