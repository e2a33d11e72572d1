"""The connection pool for one daemon, and the retry policy.

Connections are opened on demand and reused. A request has exclusive use of its connection, so the
pool is thread-safe.

While the daemon is restarting, overloaded or unable to write to its disk, a request is retried with
backoff until its timeout. Every retry of a write has the same request id, so it is idempotent.

A program may also retry a request itself, after an exception. If the first attempt was long ago,
the request is recorded with the time of that attempt.

Invariants: a request ends within its timeout, or when `close` is called; nothing is sent after
that; every error is raised as `Refused` or `NoAnswer`.
"""

import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from parkingd.carpark.api.denials import UNDECIDED, WARNING_UNKNOWN_MODE, Denial
from parkingd.client.control.choice import Choice
from parkingd.client.control.client import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_NOT_PERMITTED,
    CODE_PROTOCOL_VERSION,
    CODE_TIMED_OUT,
    ControlClient,
    timed_out,
)
from parkingd.client.errors import Error, NoAnswer, Refused
from parkingd.client.operations.conventions import SAID, UNCERTAIN, may_have
from parkingd.errors import LocalError
from parkingd.formats.documents.document_values import Document
from parkingd.system.clock import boot_ms
from parkingd.system.rundir import await_end

CODE_CLOSED: Final = "closed"

_TRANSIENT: Final = frozenset(
    {
        CODE_NO_DAEMON,
        CODE_DAEMON_STOPPED,
        *SAID,
        "draining",
        "overloaded",
        *UNDECIDED,
    }
)
"""The codes of transient errors, after which a request is retried."""

_UNANSWERED: Final = frozenset(
    {
        CODE_CLOSED,
        CODE_NOT_PERMITTED,
        CODE_PROTOCOL_VERSION,
        CODE_TIMED_OUT,
        "not_answered",
        *_TRANSIENT,
    }
)
"""The codes of `NoAnswer`. Every other code belongs to `Refused`."""

_DEFAULT_HINTS: Final = {
    CODE_TIMED_OUT: "give it a longer timeout, or ask another node",
    CODE_DAEMON_STOPPED: "start it again, or ask another node",
    CODE_NO_DAEMON: "start it, or ask another node",
}
"""The default hint for each code, for errors that have none."""

UNANSWERED_MAX: Final = 1_000
"""The number of unanswered requests whose first attempt is remembered. The oldest are evicted, and
their next retry counts as a first attempt."""

PAUSE_S_MIN: Final = 0.05
PAUSE_S_MAX: Final = 0.5
"""The bounds of the exponential backoff between attempts."""


class Connections:
    """A pool of connections to one control socket."""

    def __init__(self, socket: Path, choice: Choice | None = None) -> None:
        self.choice = choice
        """Set if the daemon was chosen among several."""
        self._socket = socket
        self._idle: list[ControlClient] = []
        self._lock = threading.Lock()
        self._first: dict[bytes, int] = {}
        """Unanswered request id -> the time of its first attempt, by `clock.boot_ms`."""
        self.is_closed = False

    @property
    def name(self) -> str:
        """The name of the daemon."""
        return self._socket.stem

    def require_name(self, call: str) -> None:
        """Raise NoAnswer if the program has left the choice among several nodes to `connect`."""
        if self.choice:
            names = ", ".join(it.name for it in self.choice.among)
            reason = f"{call} concerns one node, and several run here: {names}"
            raise NoAnswer("usage", reason, "choose one with connect(name=...)")

    def await_end(self) -> None:
        """After `leave`, wait up to a few seconds for the daemon's process to exit."""
        await_end(self._socket)

    def take(self, timeout_s: float) -> ControlClient:
        """Check out a connection for exclusive use."""
        with self._lock:
            if self.is_closed:
                raise closed()
            while self._idle:
                client = self._idle.pop()
                if client.is_usable():
                    return client
                client.close()
        return ControlClient.connect(self._socket, timeout_s)

    def give_back(self, client: ControlClient) -> None:
        """Return a connection to the pool."""
        with self._lock:
            if not self.is_closed:
                self._idle.append(client)
                return
        client.close()

    def close(self) -> None:
        """Close all connections. Pending requests abort shortly afterwards."""
        with self._lock:
            self.is_closed = True
            idle, self._idle = self._idle, []
        for client in idle:
            client.close()

    def ask(
        self,
        verb: str,
        args: dict[str, Any],
        timeout_s: float,
        is_wanted: Callable[[], bool],
        *,
        once: bool = False,
        waited_s: float = 0,
        take_items: Callable[[list[Document]], None] | None = None,
    ) -> Document:
        """Send a request, with retries, and return the reply. Raises Refused or NoAnswer.

        ``is_wanted``: polled while waiting for the reply; False cancels the wait.
        ``once``: do not retry, because the request is not idempotent.
        ``waited_s``: the part of the timeout that has passed already.
        ``take_items``: see `ControlClient.call`. After the first page there is no retry.
        """
        until_s = time.monotonic() + timeout_s - waited_s
        request = args.get("request", b"")
        first_ms = self._first_ms(request, boot_ms() - round(waited_s * 1_000))
        pause_s = PAUSE_S_MIN
        doubt = ""

        def take(items: list[Document]) -> None:
            nonlocal once
            once = True
            assert take_items is not None
            take_items(items)

        while True:
            try:
                answer = self._ask_once(
                    verb, args, until_s, is_wanted, first_ms, take if take_items else None
                )
            except LocalError as error:
                raise senseless(error) from None
            except Error as error:
                failure = error
            else:
                self._first.pop(request, None)
                return answer
            if failure.code in UNCERTAIN or (verb == "enter" and failure.code in UNDECIDED):
                doubt = may_have(verb)
            if self.is_closed:
                failure = closed()
            is_late = time.monotonic() + pause_s >= until_s
            may_retry = not once and failure.code in _TRANSIENT and not is_late and is_wanted()
            if may_retry:
                time.sleep(pause_s)
            if not may_retry or time.monotonic() >= until_s:  # A busy machine sleeps longer.
                raise error_of(failure, args.get("request"), doubt)
            pause_s = min(2 * pause_s, PAUSE_S_MAX)

    def _first_ms(self, request: bytes, began_ms: int) -> int:
        """The time of this program's first attempt at this request, by `clock.boot_ms`."""
        if not request:
            return began_ms
        with self._lock:
            if request not in self._first and len(self._first) >= UNANSWERED_MAX:
                del self._first[next(iter(self._first))]
            return self._first.setdefault(request, began_ms)

    def _ask_once(
        self,
        verb: str,
        args: dict[str, Any],
        until_s: float,
        is_wanted: Callable[[], bool],
        first_ms: int,
        take_items: Callable[[list[Document]], None] | None,
    ) -> Document:
        left_s = until_s - time.monotonic()
        if not is_wanted() or (left_s <= 0 and verb != "wait"):  # A wait of 0 s checks once.
            raise timed_out(self.name)
        client = self.take(left_s)
        client.is_wanted = lambda: not self.is_closed and is_wanted()
        is_idle = False
        try:
            answer = client.call(verb, args, until_s - time.monotonic(), first_ms, take_items)
            is_idle = True
        except Error as error:
            is_idle = error.node is not None
            raise
        finally:
            if is_idle:
                self.give_back(client)
            else:
                client.close()  # A late reply may still arrive on this connection.
        _require_decision(answer)
        return answer


def _require_decision(answer: Document) -> None:
    """Treat a denial that only means "no node decided in time" as an error."""
    if answer["kind"] != "Decision" or WARNING_UNKNOWN_MODE in answer["warnings"]:
        return
    if answer["reason"] in (*UNDECIDED, Denial.DRAINING):
        reason = "no node has decided whether this car may come in"
        raise Error(answer["reason"], reason, answer["hint"], answer["node"])


def closed() -> Error:
    """The error for a request after the program has closed the client."""
    return Error(CODE_CLOSED, "the program has closed this car park", "connect again")


def senseless(error: LocalError) -> Refused:
    """The exception for an invalid request that was never sent."""
    return Refused("usage", str(error), error.hint)


def error_of(error: Error, request: bytes | None = None, doubt: str = "") -> Error:
    """This error as `Refused` or `NoAnswer`. ``doubt``: describes the effect that the request may
    have had."""
    code, reason, hint, node = error.code, error.reason, error.hint, error.node
    id_ = None if request is None else request.hex()
    if code not in _UNANSWERED:
        return Refused(code, reason, hint, node, id_)
    if doubt and id_ is not None:
        if code not in SAID:
            reason += f"; {doubt}"
        hint = f'repeat it with request="{id_}": it takes effect only once'
    else:
        hint = hint or _DEFAULT_HINTS.get(code, "")
    return NoAnswer(code, reason, hint, node, id_)
