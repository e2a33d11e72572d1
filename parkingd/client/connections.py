"""The connection pool of the Python interface.

Connections are opened on demand and reused. A request has exclusive use of its connection, so the
pool is thread-safe. A request that fails is repeated by the rule of `control.retries`.

A program may also retry a request itself, after an exception. If the first attempt was long ago,
the request is recorded with the time of that attempt.

Invariants: a request ends within its timeout, or when `close` is called; nothing is sent after
that; every error is raised as `Refused` or `NoAnswer`.
"""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from parkingd.client.control.choice import NodeChoice
from parkingd.client.control.client import ControlClient, Endpoint, timed_out
from parkingd.client.control.codes import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_NOT_PERMITTED,
    CODE_PROTOCOL_VERSION,
    CODE_TIMED_OUT,
)
from parkingd.client.control.retries import SAID, TRANSIENT, Retries, decided
from parkingd.client.control.target import ONE_ADDRESS
from parkingd.client.errors import Error, NoAnswer, Refused
from parkingd.client.operations.conventions import may_have
from parkingd.errors import LocalError
from parkingd.formats.documents.document_values import Document
from parkingd.system.clock import boot_ms
from parkingd.system.rundir import await_end

CODE_CLOSED: Final = "closed"

_UNANSWERED: Final = frozenset(
    {
        CODE_CLOSED,
        CODE_NOT_PERMITTED,
        CODE_PROTOCOL_VERSION,
        CODE_TIMED_OUT,
        "not_answered",
        *TRANSIENT,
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


class Connections:
    """A pool of connections to one endpoint."""

    def __init__(self, endpoint: Endpoint, choice: NodeChoice | None = None) -> None:
        self.choice = choice
        """Set if the daemon was chosen among several."""
        self._endpoint = endpoint
        self._idle: list[ControlClient] = []
        self._lock = threading.Lock()
        self._first: dict[bytes, int] = {}
        """Unanswered request id -> the time of its first attempt, by `clock.boot_ms`."""
        self.is_closed = False

    @property
    def name(self) -> str:
        """The name of the daemon, or the address in use."""
        return self._endpoint.stem if isinstance(self._endpoint, Path) else self._endpoint.name

    def require_name(self, call: str) -> None:
        """Raise NoAnswer if the program has left the choice among several nodes to `connect`."""
        if not isinstance(self._endpoint, Path) and self._endpoint.has_several:
            raise NoAnswer("usage", f"{call} concerns one node", ONE_ADDRESS)
        if self.choice:
            names = ", ".join(it.name for it in self.choice.among)
            reason = f"{call} concerns one node, and several run here: {names}"
            raise NoAnswer("usage", reason, "choose one with connect(name=...)")

    def await_end(self) -> None:
        """After `leave`, wait up to a few seconds for the daemon's process to exit."""
        if isinstance(self._endpoint, Path):
            await_end(self._endpoint)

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
        return ControlClient.connect(self._endpoint, timeout_s)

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
        retries = Retries(until_s, lambda: not self.is_closed and is_wanted())

        def take(items: list[Document]) -> None:
            nonlocal once
            once = True
            assert take_items is not None
            take_items(items)

        while True:
            client = None
            try:
                left_s = until_s - time.monotonic()
                if not is_wanted() or (left_s <= 0 and verb != "wait"):  # 0 s check once.
                    raise timed_out(self.name)
                client = self.take(left_s)
                client.is_wanted = lambda: not self.is_closed and is_wanted()
                with self._using(client):
                    left_s = until_s - time.monotonic()
                    answer = client.call(verb, args, left_s, first_ms, take if take_items else None)
                decided(answer)
            except LocalError as error:
                raise invalid_request(error) from None
            except Error as error:
                if not retries.pause_after(error, client, () if once else TRANSIENT):
                    doubt = may_have(verb) if retries.doubt else ""
                    failure = closed() if self.is_closed else error
                    raise error_of(failure, args.get("request"), doubt) from None
            else:
                self._first.pop(request, None)
                return answer

    def _first_ms(self, request: bytes, began_ms: int) -> int:
        """The time of this program's first attempt at this request, by `clock.boot_ms`."""
        if not request:
            return began_ms
        with self._lock:
            if request not in self._first and len(self._first) >= UNANSWERED_MAX:
                del self._first[next(iter(self._first))]
            return self._first.setdefault(request, began_ms)

    @contextmanager
    def _using(self, client: ControlClient) -> Iterator[None]:
        """Return the connection to the pool, unless a late reply may still arrive on it."""
        is_idle = False
        try:
            yield
            is_idle = True
        except Error as error:
            is_idle = error.node is not None
            raise
        finally:
            if is_idle:
                self.give_back(client)
            else:
                client.close()


def closed() -> Error:
    """The error for a request after the program has closed the client."""
    return Error(CODE_CLOSED, "the program has closed this car park", "connect again")


def invalid_request(error: LocalError) -> Refused:
    """Build the exception for an invalid request that was never sent."""
    return Refused("usage", str(error), error.hint)


def error_of(error: Error, request: bytes | None = None, doubt: str = "") -> Error:
    """Convert this error to `Refused` or `NoAnswer`. ``doubt`` describes the effect that the
    request may have had."""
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
