"""Collects the members' roots (state checksums), for `digest` and for repair by majority vote."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import Digest, DigestGroup
from parkingd.protocol.members import LEFT, Member, MemberState
from parkingd.protocol.node_context import NodeContext, from_wire
from parkingd.protocol.replication.snapshots import Repair
from parkingd.protocol.wire.messages import RootAnswer, RootQuery, Sender

LEVEL_OF_TIES: Final = 3
"""Members of a lower level repair nothing without a majority."""


@dataclass(slots=True)
class Round:
    """One root query to all members, and their responses."""

    deadline_ms: int
    waiting: set[str]
    unreachable: list[str]
    finish: Callable[[Round], None]
    answers: dict[str, tuple[bytes, CausalContext]] = field(default_factory=dict)


class Roots:
    """Runs rounds of root queries."""

    def __init__(
        self, shared: NodeContext, states: Callable[[Now], dict[str, MemberState]]
    ) -> None:
        """``states``: the state of every member that `members` lists, by name."""
        self._shared = shared
        self._states = states
        self.rounds: dict[int, Round] = {}
        """The rounds that have not ended, by nonce; read only."""

    def ask(self, handle: int, now: Now) -> None:
        """Run `digest`: reply with the nodes grouped by root, when all respond or time runs out."""
        self._start(lambda done: self._reply(handle, done), now)

    def repair(self, take: Callable[[Member, Now, Repair], None], now: Now) -> None:
        """Query all members for their roots. If most nodes with this node's context have another
        root, or another root wins a tie, call ``take`` with a member that has it."""
        if not self.rounds:
            self._start(lambda done: self._vote(done, take, now), now)

    def _start(self, finish: Callable[[Round], None], now: Now) -> None:
        shared = self._shared
        nonce = shared.next_nonce()
        asked = [m for m in shared.members.alive() if m.lot == shared.lot]
        waiting, states = {m.name for m in asked}, self._states(now)
        unreachable = [name for name in states if states[name] is not LEFT and name not in waiting]
        deadline_ms = now.mono_ms + shared.settings.request_timeout_ms
        self.rounds[nonce] = Round(deadline_ms, waiting, unreachable, finish)
        for member in asked:
            shared.outbox.send(member.link, RootQuery(nonce))

    def receive_query(self, sender: Sender, query: RootQuery) -> None:
        """Answer a root query with the root of the events that are on disk."""
        root = self._shared.replica.shown_root()
        if sender.link is not None and root is not None:
            answer = RootAnswer(query.nonce, root, self._shared.context_wire())
            self._shared.outbox.send(sender.link, answer)

    def receive_answer(self, sender: Sender, answer: RootAnswer) -> None:
        """Record a member's root."""
        asked = self.rounds.get(answer.nonce)
        if asked is not None and sender.name in asked.waiting:
            asked.waiting.discard(sender.name)
            asked.answers[sender.name] = (answer.root, from_wire(answer.context))

    def tick(self, now: Now) -> None:
        """Finish the rounds that are complete or have timed out."""
        for nonce, asked in list(self.rounds.items()):
            if not asked.waiting or now.mono_ms >= asked.deadline_ms:
                del self.rounds[nonce]
                asked.finish(asked)

    def next_deadline(self, now_ms: int) -> int | None:
        """When the next round ends, in monotonic milliseconds."""
        if not self.rounds:
            return None
        return min(r.deadline_ms if r.waiting else now_ms for r in self.rounds.values())

    def _reply(self, handle: int, done: Round) -> None:
        shared = self._shared
        groups = {shared.replica.state.root().hex(): [shared.settings.name]}
        for name, (root, _) in sorted(done.answers.items()):
            groups.setdefault(root.hex(), []).append(name)
        unreachable = tuple(sorted([*done.unreachable, *done.waiting]))
        items = tuple(DigestGroup(root, tuple(sorted(names))) for root, names in groups.items())
        shared.replies.answer(handle, Digest(items, unreachable), is_read=True)

    def _vote(self, done: Round, take: Callable[[Member, Now, Repair], None], now: Now) -> None:
        shared = self._shared
        state = shared.replica.state
        votes: dict[bytes, list[str]] = {state.root(): [shared.settings.name]}
        for name, (root, context) in sorted(done.answers.items()):
            if context == state.context:
                votes.setdefault(root, []).append(name)

        def rank(root: bytes) -> tuple[int, bool, bytes]:
            members = filter(None, map(shared.members.get, votes[root]))
            return len(votes[root]), any(it.level < LEVEL_OF_TIES for it in members), root

        best = max(votes, key=rank)
        is_tie = any(len(votes[root]) == len(votes[best]) for root in votes if root != best)
        if is_tie and sum(map(len, votes.values())) <= len(shared.peers_in_lot()):
            return  # A member that did not vote may decide the next round.
        member = shared.members.get(votes[best][0])
        if member is not None and best != state.root():
            take(member, now, Repair.TIED if is_tie else Repair.OUTVOTED)
