"""The rounds in which a majority agrees: nothing about cars is told or recorded without one.

How it works. The engine keeps one log for the lot, and appends to it only for a node that names the
end of the log. So an event exists when the engine has appended it, and a node that was told "yes,
that is the end" had everything that existed when it asked.

1. One question is on its way at a time. Requests that come meanwhile wait for the next question.
2. All that wait are decided on the state in memory. What they would record are drafts, which take
   no effect, and the answers are held back.
3. A run has one draft for each plate, and no more admissions than there are free spaces. A setting
   is a run of its own. Requests that do not fit wait for the next round.
4. *Yes*: the drafts are events. They take effect, and everything that was decided is answered, as
   a majority has the events on its disks. The disk of this node follows.
5. *No*: the news take effect. What was asked before the question and needs no event is answered on
   that state. All else is decided anew.
6. *No answer*: nothing is known. The next question settles it, because one run can follow one head.
7. A request id that has had its effect has no other, so a request may be in several questions.
8. Agreed events take effect in the order of the log only, whichever node brings them (`Replica`).
9. A request past its deadline is in no further question.
10. A node whose runs are refused again and again, because it is farther from the engine than the
    others, tells its wish to be next. A node that reads a new wish lets that node go first.
11. An engine that names an earlier end than this node held when it asked, or another log, has lost
    what was agreed. Then this node refuses everything about cars until the engine knows it again.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from itertools import islice
from typing import Final

from parkingd.core.events.kinds import Enter, Event
from parkingd.core.lot.agreed_log import AGREED, EMPTY, Head, head_of
from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.api.outcomes import ErrorCode, Failure, Majority
from parkingd.protocol.consensus.requests import Act, Decided, Request, is_alone, subjects
from parkingd.protocol.effects import Consult, Level
from parkingd.protocol.facts import Consulted, ConsultFailed, LogRun
from parkingd.protocol.lifecycle.founding import Founding
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.replica.replica import head_after
from parkingd.protocol.replication.replication import Replication
from parkingd.protocol.wire.codec import pack_event
from parkingd.protocol.wire.messages import Delta, Run

WAITING_MAX: Final = 4_096
"""So many requests may wait. More are refused at once."""
REQUESTS_MAX: Final = 1_024
"""So many requests are decided in one round, which takes a few milliseconds."""
RUN_EVENTS_MAX: Final = 256
"""Events of one run. The list of one import may have more."""
LOOK_MS: Final = 1_000
"""How often the node asks when no client does: it hears news, and notices a silent engine."""
ANSWER_MS: Final = 1_500
"""A question without any fact for this long was lost. The adapter gives up much earlier."""
AGAIN_MS: Final = 20
"""Pause after a question that nobody answered."""
REFUSALS_MAX: Final = 2
"""After so many refused runs in a row a node tells its wish to be next."""
GIVE_WAY_MS: Final = 150
"""For so long a node that reads a new wish asks nothing. Half: a node that is 60 ms away is refused
again. Double: cars wait longer at the other nodes."""
BEHIND_MS: Final = 200
"""Pause while members bring the events that the engine does not keep any more."""
SILENT_MS: Final = 3_000
"""After this time without an answer the node refuses at once, so that clients ask another node, and
serves no gate. Half: a new leader of the engine costs refusals. Double: cars wait longer at the
gates of a node that is cut off."""

_FAILURE_WARNINGS: Final[dict[str, WarningKind]] = {
    ErrorCode.ENGINE_LOST: WarningKind.ENGINE_LOST,
    ErrorCode.ENGINE_FULL: WarningKind.ENGINE_FULL,
}


@dataclass(frozen=True, slots=True)
class Round:
    """One question on its way."""

    number: int
    asked_ms: int
    head: Head | None
    """The end of the log as it was held here."""
    position: int
    run: LogRun | None
    requests: tuple[Request, ...]
    """All that had asked before the question."""
    decided: dict[Request, Decided]
    founds: bytes | None
    """The lot that the run founds."""


class Consensus:
    """One per node. It rests unless the lot is in the mode `strong`."""

    def __init__(
        self,
        shared: NodeContext,
        founding: Founding,
        replication: Replication,
        may_ask: Callable[[], bool],
        now: Now,
    ) -> None:
        """``may_ask``: whether the state can be read and changed now."""
        self._shared = shared
        self._founding = founding
        self._replication = replication
        self._may_ask = may_ask
        self.waiting: dict[Request, None] = {}
        """Requests without an answer, in the order in which they came; read only."""
        self._round: Round | None = None
        self._last_run = ""
        """The head of the run that this node proposed last, until it is known to be agreed."""
        self._refusals = 0
        """How many runs of this node were refused since the last one that was agreed."""
        self._wish_heard = ""
        """The last wish for which this node gave way."""
        self._next_ms = now.mono_ms
        """Not before this time is there another question."""
        self._look_ms = now.mono_ms
        """When to ask although no request waits."""
        self._why = ""
        """Why the last question that failed has no answer."""
        self._silent_since_ms: int | None = None
        """When the first question failed that has had no answer after it."""
        self._failure: Failure | None = None
        """Why the engine cannot be used, beyond its silence."""
        self.round_ms: int | None = None
        """How long the last answer took."""
        self.behind = 0
        """How many agreed events were missing here when the engine answered last."""

    # --- requests ------------------------------------------------------------------------

    def ask(self, request: Request, now: Now) -> None:
        """Decide about this request when a majority has said on which state."""
        failure = self.refusal()
        if failure is None and len(self.waiting) >= WAITING_MAX:
            reason = "too many requests wait for a majority at this node"
            failure = Failure(ErrorCode.OVERLOADED, reason, "try later")
        if failure is None:
            self.waiting[request] = None
        else:
            request.refuse(failure)

    def refusal(self) -> Failure | None:
        """Why this node refuses everything about cars now; None: it does not."""
        if self._failure is not None and self._failure.code == ErrorCode.ENGINE_LOST:
            return self._failure
        return no_majority() if self._shared.is_quorum_lost else None

    def majority(self, exits_waiting: int) -> Majority | None:
        """What people are shown of the engine."""
        shared = self._shared
        if not shared.is_strong:
            return None
        is_heard = self.round_ms is not None and self.refusal() is None
        return Majority(is_heard, self.round_ms, self.behind, exits_waiting)

    # --- questions -----------------------------------------------------------------------

    def consult(self, now: Now) -> Consult | None:
        """The next question, if it is time for one. To be called at the end of each turn."""
        if self._round is not None or now.mono_ms < self._next_ms or not self._may_ask():
            return None
        is_wanted = self.waiting or self._shared.is_quorum_wanted
        if not is_wanted and now.mono_ms < self._look_ms:
            return None
        self._shared.is_quorum_wanted = False
        replica = self._shared.replica
        self._expire(now)
        asked = tuple(islice(self.waiting, REQUESTS_MAX))
        head, position = replica.agreed_head, replica.agreed_position
        drafts: list[Event] = []
        decided: dict[Request, Decided] = {}
        founds = None
        if head == EMPTY and not self._shared.has_lot and not self._shared.peers_in_lot():
            # The first node founds the lot: the engine takes this run only if it has no log.
            founds = self._founding.new_lot(now)
            drafts = self._drafts_of(lambda: self._founding.mint_founding(founds, now))
        elif head is not None and self._shared.has_lot:
            drafts, decided = self._decide(asked, now)
        lot = (founds or replica.lot or b"").hex()
        run = None
        new_end = ""
        if drafts:
            assert head is not None
            events = tuple([pack_event(event) for event in drafts])
            new_head = head_after(head, *drafts)
            run = LogRun(str(head), str(new_head), position + 1, events)
            new_end = f"{new_head} {lot}"
            self._last_run = run.head
        number = self._shared.next_nonce()
        self._round = Round(number, now.mono_ms, head, position, run, asked, decided, founds)
        self._shared.counters["engine_questions"] += 1
        end = None if head is None else "" if head == EMPTY else f"{head} {lot}"
        wishes = run is not None and self._refusals >= REFUSALS_MAX
        wish = f"{self._shared.settings.name} {position}" if wishes else ""
        return Consult(number, end, position, run, new_end, wish)

    def _decide(
        self, requests: tuple[Request, ...], now: Now
    ) -> tuple[list[Event], dict[Request, Decided]]:
        """Decide about all of these on the state in memory: rules 2 and 3."""
        replica, replies = self._shared.replica, self._shared.replies
        decided: dict[Request, Decided] = {}
        taken: set[str | bytes] = set()
        drafts: list[Event] = []
        replica.drafts = drafts
        try:
            for request in requests:
                if len(drafts) >= RUN_EVENTS_MAX:
                    break
                count, is_full = len(drafts), is_alone(drafts)
                acts: list[Act] = []
                replies.acts = acts
                request.decide(now)
                new = drafts[count:]
                is_full = is_full or (count > 0 and is_alone(new))
                about = subjects(new)
                if new and (is_full or taken & about):
                    del drafts[count:]
                elif new or acts:
                    taken |= about
                    decided[request] = Decided(acts, bool(new))
        finally:
            replica.drafts = replies.acts = None
        return drafts, decided

    def _drafts_of(self, mint: Callable[[], None]) -> list[Event]:
        replica = self._shared.replica
        drafts: list[Event] = []
        replica.drafts = drafts
        try:
            mint()
        finally:
            replica.drafts = None
        return drafts

    # --- answers -------------------------------------------------------------------------

    def consulted(self, fact: Consulted, now: Now) -> None:
        """A majority has answered."""
        asked = self._round
        if asked is None or fact.number != asked.number:
            self._shared.counters["engine_answers_late"] += 1
            return
        self._round = None
        self._heard(asked, now)
        if not self._may_ask():
            return  # A snapshot is being joined. The engine tells all of this again.
        if fact.is_agreed:
            if asked.run is not None or not self._is_full:
                self._settle_failure(None)
            self.behind = 0
            if asked.run is not None:
                self._give_way(fact.wish, now)
                self._take_own(asked.run, now)
                if asked.founds is not None:
                    self._shared.replica.belong_to(asked.founds)
                    self._founding.has_founded(asked.founds)
            elif self.waiting and not asked.decided:
                self._next_ms = now.mono_ms + AGAIN_MS  # None of them can be decided yet.
            self._give(asked.decided)
        else:
            self._learn(asked, fact, now)

    def _heard(self, asked: Round, now: Now) -> None:
        self._next_ms = now.mono_ms
        self._silent_since_ms = None
        self._look_ms = now.mono_ms + LOOK_MS
        self.round_ms = now.mono_ms - asked.asked_ms
        self._shared.quorum_confirmed_ms = asked.asked_ms
        if self._shared.is_quorum_lost:
            self._shared.is_quorum_lost = False
            self._shared.clear_warnings(WarningKind.NO_QUORUM)
            self._shared.outbox.notice(Level.WARNING, "majority_heard")

    def _give_way(self, wish: str, now: Now) -> None:
        """A run of this node is agreed. Let the node go first that was refused meanwhile."""
        self._refusals = 0
        if wish != self._wish_heard:
            self._wish_heard = wish
            if wish.partition(" ")[0] != self._shared.settings.name:
                self._next_ms = now.mono_ms + GIVE_WAY_MS

    @property
    def _is_full(self) -> bool:
        """The engine has refused a run, and has not taken one since."""
        return self._failure is not None and self._failure.code == ErrorCode.ENGINE_FULL

    def _take_own(self, run: LogRun, now: Now) -> None:
        """The run of this node is agreed: rule 4."""
        self._last_run = ""
        replica = self._shared.replica
        before = replica.state.fullness()
        self._take(run, now)
        for part in replica.runs_of(AGREED, run.first, run.last):
            self._shared.outbox.publish(Delta((part,)))
        if replica.state.fullness_writes(before):
            self._remember_fullness(before, now)

    def _take(self, run: LogRun, now: Now) -> None:
        self._replication.take((Run(AGREED, run.first, run.events),), now)

    def _remember_fullness(self, before: tuple[bool, bool], now: Now) -> None:
        """Write down that the lot has become full, or is not full any more: see `registers`."""
        replica = self._shared.replica

        def decide(now: Now) -> None:
            self._shared.replies.when_decided(lambda: None)
            replica.remember_fullness(before, self._shared.event_time_ms(now))

        self.ask(Request(decide, lambda _: None, now.mono_ms + SILENT_MS), now)

    def _learn(self, asked: Round, fact: Consulted, now: Now) -> None:
        """The log goes on behind what was held here: rule 5, or rule 10."""
        shared, replica = self._shared, self._shared.replica
        text, _, lot = fact.end.rpartition(" ")
        end = head_of(text)
        is_other_lot = asked.position > 0 and lot != (shared.lot or b"").hex()
        if is_other_lot or self._is_lost(asked, fact, end):
            self._settle_failure(self._lost(asked))
            self._look_ms = now.mono_ms + LOOK_MS
            return
        if not self._is_full:
            self._settle_failure(None)
        assert end is not None
        shared.counters["engine_news"] += 1
        self._refusals += asked.run is not None
        if replica.agreed_position == 0 and shared.lot != bytes.fromhex(lot):
            replica.belong_to(bytes.fromhex(lot))
        self.behind = max(0, end.position - replica.agreed_position)
        for run in fact.runs:
            if run.head == self._last_run:
                self._take_own(run, now)  # Its question had no answer.
            else:
                self._take(run, now)
        position = replica.agreed_position
        if position < end.position:
            if position == asked.position:  # The engine does not keep these events any more.
                self._next_ms = now.mono_ms + BEHIND_MS
                self._replication.pull_all()
            self._look_ms = self._next_ms
        elif position == end.position:
            if replica.agreed_head is None:
                replica.set_agreed_head(end)
            if replica.agreed_head != end:
                self._settle_failure(self._lost(asked))
            elif shared.has_lot:
                self.behind = 0
                still = tuple(each for each in asked.requests if each in self.waiting)
                _, decided = self._decide(still, now)
                self._give({r: each for r, each in decided.items() if not each.has_drafts})

    @staticmethod
    def _is_lost(asked: Round, fact: Consulted, end: Head | None) -> bool:
        """Whether the engine no longer has the log that this node held when it asked."""
        if end is None or end.position < asked.position:
            return True
        if asked.head is None:
            return False
        follows = [run.after for run in fact.runs if run.first == asked.position + 1]
        is_other_end = end.position == asked.position and end != asked.head
        return is_other_end or any(after != str(asked.head) for after in follows)

    def _lost(self, asked: Round) -> Failure:
        shared = self._shared
        held = f"{asked.head or asked.position} {(shared.lot or b'').hex()}"
        return Failure(
            ErrorCode.ENGINE_LOST,
            f"the engine has lost what was agreed: here the log ended with '{held}'",
            "see docs/howto-strong.md: the engine has to know that log again",
        )

    def _settle_failure(self, failure: Failure | None) -> None:
        """Remember why the engine cannot be used, and tell the clients that wait."""
        shared = self._shared
        shared.clear_warnings(*_FAILURE_WARNINGS.values())
        if failure is not None and (self._failure is None or self._failure.code != failure.code):
            shared.outbox.notice(Level.ERROR, failure.code, reason=failure.reason)
        self._failure = failure
        if failure is not None:
            shared.warn(
                _FAILURE_WARNINGS[failure.code].of(reason=failure.reason, hint=failure.hint)
            )
            if failure.code == ErrorCode.ENGINE_LOST:
                self._refuse(list(self.waiting), failure)

    def _give(self, decided: dict[Request, Decided]) -> None:
        """These decisions stand."""
        replies = self._shared.replies
        replies.is_agreed = True
        try:
            for request, each in decided.items():
                if request in self.waiting:
                    del self.waiting[request]
                    for act in each.acts:
                        act()
        finally:
            replies.is_agreed = False

    def unanswered(self, fact: ConsultFailed, now: Now) -> None:
        """Nobody knows what became of the question: rule 6."""
        asked = self._round
        if asked is None or fact.number != asked.number:
            return
        self._shared.counters["engine_unanswered"] += 1
        self._why = fact.reason
        self._round = None
        self._next_ms = now.mono_ms + (BEHIND_MS if self._shared.is_quorum_lost else AGAIN_MS)
        self._look_ms = min(self._look_ms, self._next_ms)
        if self._silent_since_ms is None:
            self._silent_since_ms = now.mono_ms
        if fact.is_full:
            self._heard(asked, now)
            hint = "see docs/howto-strong.md: compact it, defragment it and disarm the alarm"
            failure = Failure(ErrorCode.ENGINE_FULL, fact.reason, hint)
            self._settle_failure(failure)
            self._next_ms = now.mono_ms + BEHIND_MS
            self._refuse([r for r, each in asked.decided.items() if each.has_drafts], failure)

    # --- time ----------------------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Refuse what has waited for too long, and notice that no majority answers."""
        shared = self._shared
        if not shared.is_strong:
            return
        if self._round is not None and now.mono_ms - self._round.asked_ms >= ANSWER_MS:
            self.unanswered(ConsultFailed(self._round.number, "lost"), now)
        since_ms = self._silent_since_ms
        if (
            since_ms is not None
            and now.mono_ms - since_ms >= SILENT_MS
            and not shared.is_quorum_lost
        ):
            shared.is_quorum_lost = True
            shared.warn(WarningKind.NO_QUORUM.of(reason=self._why))
            shared.outbox.notice(Level.ERROR, "majority_silent", reason=self._why)
            self._refuse(list(self.waiting), no_majority())
        self._expire(now)

    def _expire(self, now: Now) -> None:
        late = [request for request in self.waiting if now.mono_ms >= request.deadline_ms]
        if late:
            is_heard = self._silent_since_ms is None and self.round_ms is not None
            self._refuse(late, not_ready() if is_heard and self.behind else no_majority())

    def _refuse(self, requests: list[Request], failure: Failure) -> None:
        for request in requests:
            if request in self.waiting:
                del self.waiting[request]
                request.refuse(failure)

    def next_deadline(self, now_ms: int) -> int | None:
        """When to look again, monotonic milliseconds."""
        if not self._shared.is_strong:
            return None
        due_ms = [request.deadline_ms for request in self.waiting]
        if self._round is not None:
            due_ms.append(self._round.asked_ms + ANSWER_MS)
        elif self._may_ask():
            is_wanted = self.waiting or self._shared.is_quorum_wanted
            due_ms.append(max(self._next_ms, 0 if is_wanted else self._look_ms))
        return min(due_ms, default=None)


def no_majority() -> Failure:
    """The answer while no majority can be heard."""
    return Failure(
        ErrorCode.NO_MAJORITY,
        "no majority has agreed in time: it is not known whether this was recorded",
        "repeat it with the same --request-id, here or on another node",
    )


def not_ready() -> Failure:
    """The answer while the engine is heard, and other nodes still have to bring the record."""
    return Failure(
        ErrorCode.NOT_READY,
        "this node still lacks a part of what was agreed",
        "see `parkingd-ctl status`; ask another node",
    )


def drafted_entries(drafts: list[Event] | None) -> int:
    """How many cars the events that are being drafted let in."""
    return sum(isinstance(event.body, Enter) for event in drafts or ())
