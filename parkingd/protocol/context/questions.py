"""The table of the questions that this node has put to its members.

A question and its answers carry the same *nonce*. The table maps a nonce to the callback for an
answer, and to a timeout if the question has one. Whether to ask again, and whom, is the decision of
the part that has asked.

A question stays open until that part closes it. Neither an answer nor the timeout does that,
because a poll has many answers, and a late answer may still be useful.

HashiCorp's memberlist keeps the acknowledgements of its probes in such a table.
"""

from collections.abc import Callable
from typing import Final, Protocol

from parkingd.core.time.ids import Now
from parkingd.protocol.members import Member


class HasNonce(Protocol):
    """A message that answers a question."""

    @property
    def nonce(self) -> int:
        """The nonce of the question."""


type Kinds[Answer] = type[Answer] | tuple[type[Answer], ...]
type OnAnswer[Answer] = Callable[[Member, Answer, Now], None]
type OnTimeout = Callable[[Now], None]


class Questions:
    """The open questions of one node."""

    def __init__(self, incarnation: int) -> None:
        self._incarnation = incarnation
        self._nonce = 0
        self._open: dict[int, tuple[Kinds[HasNonce], OnAnswer[HasNonce]]] = {}
        self.timeouts: Final[dict[int, tuple[int, OnTimeout, bool]]] = {}
        """By nonce: the arguments of `set_timeout`; read only."""

    def next_nonce(self) -> int:
        """A new number that correlates a response with its request. Only this node interprets
        it."""
        self._nonce += 1
        return self._nonce

    def make_nonces_unique(self) -> None:
        """From now on, use nonces that no other process of this node uses. This is needed for a
        request that is sent on a connection which the peer has opened. The response goes to this
        node's address, where a later process may get it."""
        self._nonce = max(self._nonce, (self._incarnation % 2**42) << 21)

    def expect[Answer: HasNonce](
        self, nonce: int, kinds: Kinds[Answer], on_answer: OnAnswer[Answer]
    ) -> None:
        """Open a question. ``on_answer`` gets every message of these kinds with this nonce."""
        self._open[nonce] = kinds, on_answer  # type: ignore[assignment]  # `answer` checks them.

    def set_timeout(
        self, nonce: int, deadline_ms: int, on_timeout: OnTimeout, *, is_exact: bool = True
    ) -> None:
        """Call ``on_timeout`` once, in the first tick from this monotonic time on, unless the
        question is closed first. An earlier timeout of the question is replaced. A timeout that
        is not exact causes no tick, and so may be late by one heartbeat."""
        assert nonce in self._open
        self.timeouts[nonce] = deadline_ms, on_timeout, is_exact

    def close(self, nonce: int) -> None:
        """Stop expecting answers to this question. It may be closed already."""
        if nonce in self._open:
            del self._open[nonce]
        if nonce in self.timeouts:
            del self.timeouts[nonce]

    def close_all(self, kinds: Kinds[HasNonce]) -> None:
        """Close the questions that were opened with these kinds."""
        for nonce in [nonce for nonce, (its, _) in self._open.items() if its == kinds]:
            self.close(nonce)

    def answer(self, member: Member, message: HasNonce, now: Now) -> bool:
        """Pass a message to its question. Returns False if no open question expects it."""
        if message.nonce not in self._open:
            return False
        kinds, on_answer = self._open[message.nonce]
        if not isinstance(message, kinds):
            return False  # It answers an earlier process, which used the same nonce.
        on_answer(member, message, now)
        return True

    def tick(self, now: Now) -> None:
        """Run the timeouts that are due, those of the oldest questions first."""
        for nonce in sorted(self.timeouts):
            # An earlier callback may have closed this question.
            if nonce in self.timeouts and self.timeouts[nonce][0] <= now.mono_ms:
                _, on_timeout, _ = self.timeouts.pop(nonce)
                on_timeout(now)

    def next_deadline(self, now_ms: int) -> int | None:
        """The earliest exact timeout."""
        exact_ms = [at_ms for at_ms, _, is_exact in self.timeouts.values() if is_exact]
        return min(exact_ms) if exact_ms else None
