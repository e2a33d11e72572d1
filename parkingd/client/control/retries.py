"""The rule by which every client repeats a request, and leaves a node that cannot serve it.

While a daemon is restarting, overloaded or unable to write to its disk, a request is repeated with
backoff until its timeout. A client with several addresses repeats it at the next one. Every attempt
of a write has the same request id, so the write takes effect once.
"""

import time
from collections.abc import Callable, Container
from typing import Final

from parkingd.carpark.api.denials import UNDECIDED, WARNING_UNKNOWN_MODE, Denial
from parkingd.client.control.client import ControlClient
from parkingd.client.control.codes import CODE_DAEMON_STOPPED, CODE_NO_DAEMON, CODE_TIMED_OUT
from parkingd.client.errors import Error
from parkingd.formats.documents.document_values import Document

STORAGE_FAILED: Final = "storage_failed"
SAID: Final = frozenset({STORAGE_FAILED, "no_majority", "internal_error"})
"""The codes with which the daemon itself reports an unknown outcome."""
UNCERTAIN: Final = frozenset({CODE_TIMED_OUT, CODE_DAEMON_STOPPED, *SAID})
"""After one of these codes, the client cannot know whether its request was recorded."""

TRANSIENT: Final = frozenset(
    {CODE_NO_DAEMON, CODE_DAEMON_STOPPED, *SAID, "draining", "overloaded", *UNDECIDED}
)
"""The codes after which a later attempt, or another node, may succeed."""

PAUSE_S_MIN: Final = 0.05
PAUSE_S_MAX: Final = 0.5
"""The bounds of the exponential backoff between attempts."""


class UndecidedDenial(Error):
    """A denial that only means that no node has decided in time."""

    def __init__(self, denial: Document) -> None:
        reason = "no node has decided whether this car may come in"
        super().__init__(denial["reason"], reason, denial["hint"], denial["node"])
        self.denial = denial


def decided(answer: Document) -> Document:
    """Return the answer, or raise `UndecidedDenial` if no node has decided."""
    is_decision = answer["kind"] == "Decision" and WARNING_UNKNOWN_MODE not in answer["warnings"]
    if is_decision and answer["reason"] in (*UNDECIDED, Denial.DRAINING):
        raise UndecidedDenial(answer)
    return answer


class Retries:
    """The attempts of one request."""

    def __init__(self, until_s: float, is_wanted: Callable[[], bool] = lambda: True) -> None:
        """``until_s``: the end of its timeout, by `time.monotonic`."""
        self._until_s = until_s
        self._is_wanted = is_wanted
        self._pause_s = PAUSE_S_MIN
        self.doubt: Error | None = None
        """The last failure after which the request may have had its effect."""

    def pause_after(
        self, error: Error, client: ControlClient | None, repeated: Container[str] = TRANSIENT
    ) -> bool:
        """Note a failed attempt, and return whether to make another; if so, after a pause.
        ``client``: the connection of the attempt, if it had one. ``repeated``: the codes after
        which this request may be repeated."""
        if error.code in UNCERTAIN or (
            isinstance(error, UndecidedDenial) and error.code in UNDECIDED
        ):
            self.doubt = error
        if not self._is_wanted():
            return False
        if client is not None and error.code in (*TRANSIENT, CODE_TIMED_OUT):
            client.pass_over()
        if error.code not in repeated or time.monotonic() + self._pause_s >= self._until_s:
            return False
        time.sleep(self._pause_s)
        self._pause_s = min(2 * self._pause_s, PAUSE_S_MAX)
        return time.monotonic() < self._until_s  # A busy machine sleeps longer.
