"""The connections of a program to one daemon, and what becomes of a request on them.

A connection is made when one is needed, and used again. While a request waits, no other uses its
connection, so any thread may ask at any time.

While the daemon is restarted, is too busy or cannot write to its disk, a request is repeated until
its time is up. Every repeat of a change has the same request id, so the change has one effect.

A program may also repeat a request itself, after an exception. What was asked for the first time
long ago is recorded as of then.

Invariants: every wait ends, at the latest when `close` is called; what goes wrong is one of the two
families of exceptions.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from parkingd.adapters.client import (
    CODE_DAEMON_STOPPED,
    CODE_NO_DAEMON,
    CODE_NOT_PERMITTED,
    CODE_PROTOCOL_VERSION,
    CODE_TIMED_OUT,
    ControlClient,
    Trouble,
)
from parkingd.adapters.ctl_client.conventions import SAID, UNCERTAIN, may_have
from parkingd.adapters.documents.document_values import Document
from parkingd.adapters.system.clock import boot_ms
from parkingd.adapters.system.rundir import await_end
from parkingd.client.errors import Error, NoAnswer, Refused
from parkingd.errors import LocalError
from parkingd.protocol.api.denials import UNDECIDED, WARNING_UNKNOWN_MODE, Denial

CLOSED: Final = Trouble("closed", "the program has closed this car park", "connect again")

_PASSING: Final = frozenset(
    {
        CODE_NO_DAEMON,
        CODE_DAEMON_STOPPED,
        *SAID,
        "draining",
        "overloaded",
        *UNDECIDED,
    }
)
"""After one of these codes the same request may soon have another answer."""

_UNANSWERED: Final = frozenset(
    {
        CLOSED.code,
        CODE_NOT_PERMITTED,
        CODE_PROTOCOL_VERSION,
        CODE_TIMED_OUT,
        "not_answered",
        *_PASSING,
    }
)
"""The codes of `NoAnswer`. Every other code belongs to `Refused`."""

_NEXT_STEPS: Final = {
    CODE_TIMED_OUT: "give it a longer timeout, or ask another node",
    CODE_DAEMON_STOPPED: "start it again, or ask another node",
    CODE_NO_DAEMON: "start it, or ask another node",
}
"""What to do about a trouble that came without a hint, by code."""

UNANSWERED_MAX: Final = 1_000
"""Of so many requests without an answer a program knows when it first asked. The oldest are
forgotten, and count as of their next repeat."""

PAUSE_S_MIN: Final = 0.05
PAUSE_S_MAX: Final = 0.5
"""The pause between two attempts. It doubles each time."""


class Connections:
    """All connections to the daemon behind one control socket."""

    def __init__(self, socket: Path) -> None:
        self._socket = socket
        self._idle: list[ControlClient] = []
        self._lock = threading.Lock()
        self._first: dict[bytes, int] = {}
        """Request id -> when it was asked for the first time, by `clock.boot_ms`; only those
        without an answer."""
        self.is_closed = False

    @property
    def name(self) -> str:
        """The name of the daemon."""
        return self._socket.stem

    def await_end(self) -> None:
        """Wait until the process of a daemon that has left is gone, some seconds at most."""
        await_end(self._socket)

    def take(self, timeout_s: float) -> ControlClient | Trouble:
        """A connection that nobody else uses until it is given back."""
        with self._lock:
            if self.is_closed:
                return CLOSED
            while self._idle:
                client = self._idle.pop()
                if client.is_usable():
                    return client
                client.close()
        return ControlClient.connect(self._socket, timeout_s)

    def give_back(self, client: ControlClient) -> None:
        """Let others use it."""
        with self._lock:
            if not self.is_closed:
                self._idle.append(client)
                return
        client.close()

    def close(self) -> None:
        """End them all. A request that waits ends a moment later."""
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
    ) -> Document:
        """The answer. Raises Refused and NoAnswer.

        ``is_wanted``: asked again and again while the answer is awaited; False ends the waiting.
        ``once``: never ask again, as a repeat could do the same a second time.
        """
        until_s = time.monotonic() + timeout_s
        request = args.get("request", b"")
        first_ms = self._first_ms(request)
        pause_s = PAUSE_S_MIN
        doubt = ""
        while True:
            try:
                left_s = until_s - time.monotonic()
                answer = self._ask_once(verb, args, left_s, is_wanted, first_ms)
            except LocalError as error:
                raise senseless(error) from None
            if not isinstance(answer, Trouble):
                self._first.pop(request, None)
                return answer
            if answer.code in UNCERTAIN or (verb == "enter" and answer.code in UNDECIDED):
                doubt = may_have(verb)
            if self.is_closed:
                answer = CLOSED
            is_late = time.monotonic() + pause_s >= until_s
            if once or answer.code not in _PASSING or is_late or not is_wanted():
                raise error_of(answer, args.get("request"), doubt)
            time.sleep(pause_s)
            pause_s = min(2 * pause_s, PAUSE_S_MAX)

    def _first_ms(self, request: bytes) -> int:
        """When this program has asked for this the first time, by `clock.boot_ms`."""
        if not request:
            return boot_ms()
        with self._lock:
            if request not in self._first and len(self._first) >= UNANSWERED_MAX:
                del self._first[next(iter(self._first))]
            return self._first.setdefault(request, boot_ms())

    def _ask_once(
        self,
        verb: str,
        args: dict[str, Any],
        timeout_s: float,
        is_wanted: Callable[[], bool],
        first_ms: int,
    ) -> Document | Trouble:
        client = self.take(timeout_s)
        if isinstance(client, Trouble):
            return client
        client.is_wanted = lambda: not self.is_closed and is_wanted()
        answer: Document | Trouble = CLOSED
        try:
            answer = client.call(verb, args, timeout_s, first_ms)
            return answer if isinstance(answer, Trouble) else _undecided(answer) or answer
        finally:
            if isinstance(answer, Trouble) and answer.node is None:
                client.close()  # The answer may still come, and nobody would read it.
            else:
                self.give_back(client)


def _undecided(answer: Document) -> Trouble | None:
    """A decision that no node has taken in time is no answer."""
    if answer["kind"] != "Decision" or WARNING_UNKNOWN_MODE in answer["warnings"]:
        return None
    if answer["reason"] not in (*UNDECIDED, Denial.DRAINING):
        return None
    reason = "no node has decided whether this car may come in"
    return Trouble(answer["reason"], reason, answer["hint"], answer["node"])


def senseless(error: LocalError) -> Refused:
    """The exception for what could not even be asked."""
    return Refused("usage", str(error), error.hint)


def error_of(trouble: Trouble, request: bytes | None = None, doubt: str = "") -> Error:
    """The exception for this trouble. ``doubt``: what may have happened all the same."""
    code, reason, hint, node = trouble
    id_ = None if request is None else request.hex()
    if code not in _UNANSWERED:
        return Refused(code, reason, hint, node, id_)
    if doubt and id_ is not None:
        if code not in SAID:
            reason += f"; {doubt}"
        hint = f'repeat it with request="{id_}": it has one effect, however often it is asked for'
    else:
        hint = hint or _NEXT_STEPS.get(code, "")
    return NoAnswer(code, reason, hint, node, id_)
