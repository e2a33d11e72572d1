"""`enter`: a car asks to be let in, and the owner of the gate decides.

A node that is asked about a gate of another node passes the question on to the owner that it knows,
with the request id and the time that is left. A node that gets such a question and is not the owner
answers `not_owner`, and names the owner that it knows. The first node asks again, always with the
same id: when the gate changes hands, after `not_owner`, and when no answer came for a while. At the
deadline the answer is `no_owner`, with the id to repeat. One request id has one effect, so none of
this can let a car in twice.

A barrier may have seen a greater fence than any node knows, because the only disk with that claim
is lost. The barrier then refuses the fence of the answer. The client asks again, with the fence
that the barrier has seen, and the owner claims the gate anew above it, unless the node that made
the lost claim may still be serving.

Only effects are remembered: a car that was denied may ask again. An admission is answered when it
is on disk. If the gate was lost meanwhile, the answer carries the fence of the greatest claim that
is known by then, and never an older one. See docs/protocol-admission.md#admission."""

from __future__ import annotations

from bisect import insort
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from parkingd.core.cars.plate_list import is_denied
from parkingd.core.cars.stays import VERB_ENTER
from parkingd.core.events.kinds import FLAG_ADMITTED, Claim
from parkingd.core.events.records import REASON
from parkingd.core.lot.gates import FencingToken, fence_of
from parkingd.core.lot.registers import CLOSED, OPEN
from parkingd.core.plates.normalization import UNREAD_WORDS, unreadable_key
from parkingd.core.time.ids import REQUEST_ID_BYTES, Now, ReplicaId
from parkingd.protocol.admission.misread_exits import is_inside, settle_exit, way_out
from parkingd.protocol.admission.modes import AdmissionMode, Verdict
from parkingd.protocol.admission.pending import PendingEnter
from parkingd.protocol.api.commands import AskToEnter
from parkingd.protocol.api.denials import WARNING_MISREAD_EXIT, WARNING_UNKNOWN_MODE, Denial
from parkingd.protocol.api.outcomes import Decision, ErrorCode, Failure, Outcome
from parkingd.protocol.car_events.entries import mint_entry
from parkingd.protocol.car_events.idempotency import WARNING_REPEATED, repeated
from parkingd.protocol.car_events.plate_keys import key_of
from parkingd.protocol.consensus.requests import Request
from parkingd.protocol.consensus.rounds import Consensus, drafted_entries
from parkingd.protocol.gates.serving import Gates
from parkingd.protocol.limits import GATES_MAX
from parkingd.protocol.members import GONE
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.outbox import draining, storage_failure
from parkingd.protocol.requests.changes.recounting import Recounting
from parkingd.protocol.settings import ADMISSION_MODES
from parkingd.protocol.wire.messages import EnterAnswer, EnterAsk, Route, Sender

ADMITTED: Final = "admitted"
DENIED: Final = "denied"
NOT_OWNER: Final = "not_owner"
FAILED: Final = "failed"

READ_FROM_STATE: Final = (
    Denial.ALREADY_INSIDE,
    Denial.FULL,
    Denial.GATE_CLOSED,
    Denial.PLATE_DENIED,
)
"""Denials that rest on what this node has recorded: they are told when that is on its disk."""

CARS_MAX: Final = 4_096
"""So many cars may wait for a decision at one node. More are refused at once."""
LOOK_AGAIN_MS: Final = 20
"""A car is considered again after this time when the answer was `not_owner`, and while the
admission mode cannot tell yet: a few round trips."""
NONCES_MAX: Final = 64
"""So many of a member's last questions are remembered, and older ones count as repeated. Fewer than
that overtake each other on their way."""
LATE_MS: Final = 250
"""The age of a question is known this well. Half: a question that overtook a change of the sender's
clock is asked again. Double: a car may be let in so much later than its client has given up."""
OWNER_LOOK_MS: Final = 200
"""A car at a gate without an owner is considered again after this time. The next claim to the gate
is noticed at once; this is for everything else that may help."""


class Entering:
    """The cars that clients of this node, and other nodes, ask about."""

    def __init__(
        self,
        shared: NodeContext,
        gates: Gates,
        modes: Mapping[str, AdmissionMode],
        may_mint: Callable[[Now], bool],
        consensus: Consensus,
        recounting: Recounting,
    ) -> None:
        """``modes``: every admission mode that this version knows, by its name in a lot."""
        assert tuple(modes) == ADMISSION_MODES, "what `status` warns of must be what is decided"
        self._shared = shared
        self._gates = gates
        self._modes = modes
        self._may_mint = may_mint
        self._consensus = consensus
        self._recounting = recounting
        self.waiting: dict[PendingEnter, None] = {}
        """Cars that have no answer yet, in the order in which they came; read only."""
        self._asked: dict[int, PendingEnter] = {}
        """By the nonce of this node's question to the owner: the car that waits for the answer."""
        self._nonces: dict[str, tuple[tuple[ReplicaId, int], list[int]]] = {}
        """By member: its process, and the nonces of its last questions, ascending."""
        self.has_news = False
        """Something has changed that may decide about a waiting car."""

    # --- questions -----------------------------------------------------------------------

    def on_request(self, handle: int, command: AskToEnter, deadline_ms: int, now: Now) -> None:
        """A client asks. It gets exactly one answer, by the deadline."""
        request = command.request
        if request is None:
            request = self._shared.rng.randbytes(REQUEST_ID_BYTES)
        car = PendingEnter(
            command.plate, command.gate, request, deadline_ms, handle, seen=command.seen
        )
        if len(self.waiting) >= CARS_MAX:
            reason = "too many cars wait for a decision at this node"
            self._tell(car, Failure(ErrorCode.OVERLOADED, reason, "try later"))
            return
        self._consider(car, now)

    def receive_ask(self, sender: Sender, ask: EnterAsk, now: Now) -> None:
        """Another node asks about a car at a gate that this node serves, as far as the other
        knows."""
        if not isinstance(sender.link, Route) or len(self.waiting) >= CARS_MAX:
            self._shared.counters["enter_asks_dropped"] += 1
            return
        if self._is_late_copy(sender, ask.nonce):
            self._shared.counters["enter_asks_repeated"] += 1
            return
        if self._has_waited_too_long(sender, ask, now):
            self._shared.counters["enter_asks_late"] += 1
            return
        deadline_ms = now.mono_ms + ask.remaining_ms
        believed = (ask.epoch, ask.owner)
        car = PendingEnter(
            ask.plate,
            ask.gate,
            ask.request,
            deadline_ms,
            None,
            sender.link,
            ask.nonce,
            believed,
            ask.seen,
        )
        self._consider(car, now)

    def _is_late_copy(self, sender: Sender, nonce: int) -> bool:
        """Whether this very question has arrived before. Only effects are remembered. So a late
        copy of a question that was denied, because the car was inside, would admit the car after it
        has left."""
        process = sender.replica, sender.incarnation
        known, nonces = self._nonces.get(sender.name, (process, []))
        if known != process:
            nonces = []
        self._nonces[sender.name] = process, nonces
        if nonce in nonces or (len(nonces) == NONCES_MAX and nonce < nonces[0]):
            return True
        insort(nonces, nonce)
        del nonces[:-NONCES_MAX]
        return False

    def _has_waited_too_long(self, sender: Sender, ask: EnterAsk, now: Now) -> bool:
        """Whether the client has given up by now, because the question was held up on its way. The
        car may have come in at another gate since then."""
        member = self._shared.members.get(sender.name)
        if member is None or ask.wall_ms is None:
            return False
        return member.age_ms(ask.wall_ms, now) > ask.remaining_ms + LATE_MS

    def receive_answer(self, answer: EnterAnswer, now: Now) -> None:
        """The node that was asked has decided, or it is not the owner. A second answer to one
        question is ignored."""
        car = self._asked.pop(answer.nonce, None)
        if car is None or car not in self.waiting:
            self._shared.counters["enter_answers_unasked"] += 1
            return
        car.asked = None
        if answer.answer == NOT_OWNER or (answer.answer == DENIED and self._is_recorded(car)):
            self._shared.counters["enter_not_owner"] += 1
            car.asked_fence, car.next_ms = None, now.mono_ms + LOOK_AGAIN_MS
            return  # The owner is asked again then, or as soon as news arrive.
        del self.waiting[car]
        if answer.answer == FAILED:
            # The words are the owner's: its "this node" is not the node that the client asked.
            whose = f"{answer.owner}, which serves gate {car.gate}, says: " if answer.owner else ""
            self._tell(car, Failure(answer.reason, whose + answer.detail, answer.hint))
            return
        claim = Claim(car.gate, answer.epoch, answer.owner, answer.incarnation, 0, None)
        is_admitted = answer.answer == ADMITTED
        is_own_repeat = is_admitted and car.questions > 1
        warnings = () if is_own_repeat else answer.warnings  # `repeated` by this node itself.
        self._tell(
            car,
            Decision(
                ADMITTED if is_admitted else DENIED,
                answer.reason,
                car.key,
                car.gate,
                answer.epoch,
                answer.owner,
                answer.free,
                fence_of(claim) if is_admitted else None,
                warnings,
                answer.hint,
                answer.group,
                car.request,
            ),
        )

    # --- considering ---------------------------------------------------------------------

    def _consider(self, car: PendingEnter, now: Now) -> None:
        """Answer this car, or ask the owner and let the car wait."""
        if not self._settle(car, now):
            if car.asked is None:
                is_ours = self._gates.served_under(car.gate) is not None
                car.next_ms = now.mono_ms + (LOOK_AGAIN_MS if is_ours else OWNER_LOOK_MS)
            self.waiting[car] = None

    def _settle(self, car: PendingEnter, now: Now) -> bool:
        """Answer this car if that is possible now. False: the car has to wait."""
        shared = self._shared
        if not self._is_plate(car):
            return self._deny(car, Denial.INVALID_PLATE, now)
        if shared.is_strong:
            return self._ask_majority(car, now)
        if not shared.has_lot:
            return self._expire(car, Denial.NOT_READY, now)
        self._look_up(car, now)
        if not self._is_gate(car.gate):
            return self._deny(car, Denial.UNKNOWN_GATE, now)
        is_served = self._is_served(car, now)
        is_shut = self._is_shut(car) or self._is_fence_awaited(car, now)
        if (is_served or not is_shut) and self._is_repeated(car):
            return True
        return self._settle_new(car, now, is_served=is_served)

    def _settle_new(self, car: PendingEnter, now: Now, *, is_served: bool) -> bool:
        """As `_settle`, for a request that has admitted nobody yet."""
        shared = self._shared
        if now.mono_ms > car.deadline_ms + LATE_MS:
            # This process stood still. The car may have come in at another gate since then.
            return self._expire(car, Denial.NO_OWNER, now)
        if self._gates.is_leaving and not shared.peers_in_lot():
            return self._deny(car, Denial.DRAINING, now)
        if is_served:
            return self._decide(car, now)
        if shared.replica.failing and self._gates.is_own(car.gate):
            self._tell(car, storage_failure(recorded=False))
            return True
        if car.handle is None:
            self._answer(car, NOT_OWNER, NOT_OWNER)
            return True
        self._pass_on(car, now)
        if self._mode is None and not car.questions:
            is_late = now.mono_ms >= car.deadline_ms
            if is_late or not shared.peers_in_lot():
                return self._deny_in_unknown_mode(car, now)
        return self._expire(car, Denial.NO_OWNER, now)

    def _is_plate(self, car: PendingEnter) -> bool:
        """Find the key of the plate that was given, if it is one."""
        key = key_of(self._shared, car.plate)
        if key in UNREAD_WORDS:
            key = unreadable_key(car.request)
        car.key = key if key is not None else car.plate
        return key is not None

    def _look_up(self, car: PendingEnter, now: Now) -> None:
        """Find what the list of known plates says of the car."""
        now_ms = self._shared.clock.cluster_time_ms(now)
        car.listed = self._shared.replica.state.plate_list.find(car.key, now_ms)

    def _is_gate(self, gate: int) -> bool:
        return 1 <= gate <= min(self._shared.replica.state.metadata.gates, GATES_MAX)

    def _is_served(self, car: PendingEnter, now: Now) -> bool:
        """Whether this node may decide, under a fence that the barrier will not refuse."""
        fence = self._gates.served_under(car.gate)
        if fence is None or self._gates.is_leaving or self._is_stale(car, fence):
            return False
        return car.seen is None or self._gates.claim_above(car.gate, car.seen, now)

    def _is_shut(self, car: PendingEnter) -> bool:
        """Whether the barrier would refuse the greatest fence that this node could answer with."""
        claim = self._shared.replica.state.metadata.claim(car.gate)
        return car.seen is not None and (claim is None or fence_of(claim) < car.seen)

    def _is_fence_awaited(self, car: PendingEnter, now: Now) -> bool:
        """Whether a greater claim to the gate exists that has not arrived here. The barrier may
        refuse a smaller fence, and the owner's answer or that claim will tell the right one. At the
        deadline the greatest claim that this node knows has to do."""
        return self._gates.is_claim_awaited(car.gate) and now.mono_ms < car.deadline_ms

    def _is_stale(self, car: PendingEnter, fence: FencingToken) -> bool:
        """Whether the asking node knows a later claim of another owner. This node may have lost the
        gate then, and must not decide."""
        epoch, owner = car.believed
        is_other = owner not in ("", self._shared.settings.name)
        return epoch > fence.epoch and is_other

    def _is_recorded(self, car: PendingEnter) -> bool:
        """This node's own record shows that this request has admitted the car already. Then a
        denial means only that the owner has not received that event yet, and the owner is asked
        again."""
        return self._shared.replica.state.stays.request_effect(car.request) is not None

    def _is_repeated(self, car: PendingEnter) -> bool:
        """If this request has had its effect already: give the same answer, under the greatest
        claim that is known now."""
        state = self._shared.replica.state
        effect = repeated(state, car.request, VERB_ENTER, car.key)
        if effect is None:
            return False
        if isinstance(effect, Failure):
            self._tell(car, effect)
            return True
        _, _, _, _, _, car.gate, *_ = effect
        claim = state.metadata.claim(car.gate)
        self._admit(car, claim, () if car.questions else (WARNING_REPEATED,))
        return True

    def _decide(self, car: PendingEnter, now: Now) -> bool:
        """This node owns the gate: apply the rules of every mode, then the mode of the lot."""
        if not self._shared.is_strong and not self._may_mint(now):
            # The state cannot be read either: a snapshot may be half joined.
            return self._expire(car, Denial.NOT_READY, now)
        mode = self._mode
        assert mode is not None, "a node that does not know the mode serves no gate"
        verdict = self._denied_by_rules(car) or mode.judge(car, now)
        if isinstance(verdict, Denial):
            state = self._shared.replica.state
            if verdict is Denial.ALREADY_INSIDE:
                hint = way_out(state, car.key, car.gate)
            elif verdict is Denial.PLATE_DENIED and car.listed is not None:
                hint = car.listed[REASON]
            else:
                hint = mode.hint(verdict)
            return self._deny(car, verdict, now, hint)
        if verdict is Verdict.WAIT:
            return self._expire(car, Denial.NOT_READY, now)
        left_with = settle_exit(self._shared, car.key, now)
        if left_with is not None:
            self._recounting.was_settled(left_with, now)
        mode.admitted(self._record(car, now))
        warnings = (WARNING_MISREAD_EXIT,) if left_with is not None else ()
        self._admit(car, self._shared.replica.state.metadata.claim(car.gate), warnings)
        return True

    def _ask_majority(self, car: PendingEnter, now: Now) -> bool:
        """In a lot of the mode `strong` every node decides about every gate, as a majority has to
        agree anyway. The owner of the gate only sees to it that the barrier accepts the answer.
        False: the car has to wait for that."""
        failure = self._consensus.refusal() or self._refusal()
        if failure is not None:
            self._tell(car, failure)
        elif car.handle is None:
            self._raise_fence(car, now)
            self._answer(car, NOT_OWNER, NOT_OWNER)  # The other node has the client, and decides.
        elif self._shared.has_lot and self._is_gate(car.gate) and not self._raise_fence(car, now):
            self._pass_on(car, now)
            return self._expire(car, Denial.NO_OWNER, now)
        else:
            decide, refuse = partial(self._decide_agreed, car), partial(self._tell, car)
            self._consensus.ask(Request(decide, refuse, car.deadline_ms), now)
        return True

    def _refusal(self) -> Failure | None:
        if self._gates.is_leaving:
            return draining()
        return storage_failure(recorded=False) if self._shared.replica.failing else None

    def _raise_fence(self, car: PendingEnter, now: Now) -> bool:
        """Whether the barrier will accept the greatest fence that is known here. The owner of the
        gate claims it anew if nothing else helps."""
        gate = car.gate
        if not self._shared.has_lot or self._shared.replica.state.metadata.claim(gate) is None:
            return False
        if car.seen is not None and self._gates.served_under(gate) is not None:
            self._gates.claim_above(gate, car.seen, now)
        return not self._is_shut(car)

    def _decide_agreed(self, car: PendingEnter, now: Now) -> None:
        """Decide on a state that a majority may confirm."""
        self._look_up(car, now)
        if not self._is_gate(car.gate):
            self._deny(car, Denial.UNKNOWN_GATE, now)
        elif not self._is_repeated(car):
            self._decide(car, now)

    @property
    def _mode(self) -> AdmissionMode | None:
        """The admission mode of the lot; None if this version does not know it."""
        return self._modes.get(self._shared.replica.state.metadata.admission)

    def _denied_by_rules(self, car: PendingEnter) -> Denial | None:
        """The rules that hold in every admission mode. A raised barrier stops no car that the list
        of known plates denies."""
        state = self._shared.replica.state
        mode = state.metadata.mode(car.gate)
        if mode == CLOSED:
            return Denial.GATE_CLOSED
        if car.listed is not None and is_denied(car.listed) and mode != OPEN:
            return Denial.PLATE_DENIED
        return Denial.ALREADY_INSIDE if is_inside(state, car.key) else None

    def _record(self, car: PendingEnter, now: Now) -> int:
        """Record that the car is inside; returns the seq of the event."""
        shared = self._shared
        event = mint_entry(
            shared.replica,
            car.key,
            car.plate,
            car.gate,
            car.request,
            physical_ms=shared.event_time_ms(now),
            flags=FLAG_ADMITTED,
        )
        return event.seq

    def _admit(self, car: PendingEnter, claim: Claim | None, warnings: tuple[str, ...]) -> None:
        """Answer when the admission is on disk, under the greatest claim that is known by then."""
        decision = Decision(
            ADMITTED,
            "ok",
            car.key,
            car.gate,
            None if claim is None else claim.epoch,
            None if claim is None else claim.owner,
            self._shared.replica.state.free - drafted_entries(self._shared.replica.drafts),
            None if claim is None else fence_of(claim),
            warnings,
            group=car.group,
            request=car.request,
        )
        self._shared.replies.when_durable(decision, partial(self._tell, car))

    def _deny_in_unknown_mode(self, car: PendingEnter, now: Now) -> bool:
        """No other node serves the gate, and this node may not (`NodeContext.knows_admission`)."""
        hint = (
            f"{self._shared.settings.name} does not know the admission mode"
            f" '{self._shared.replica.state.metadata.admission}' of this lot,"
            " and no other node serves"
            f" gate {car.gate}: upgrade parkingd there"
        )
        return self._deny(car, Denial.NOT_READY, now, hint, (WARNING_UNKNOWN_MODE,))

    def _deny(
        self,
        car: PendingEnter,
        reason: Denial,
        now: Now,
        hint: str = "",
        warnings: tuple[str, ...] = (),
    ) -> bool:
        shared = self._shared
        plate = None if reason is Denial.INVALID_PLATE else car.key
        note = partial(shared.journal.note_denied, plate, car.gate, reason, car.request, now)
        shared.replies.when_decided(note)
        is_served = shared.is_strong or self._gates.served_under(car.gate) is not None
        claim = shared.replica.state.metadata.claim(car.gate) if is_served else None
        decision = Decision(
            DENIED,
            reason,
            car.key,
            car.gate,
            None if claim is None else claim.epoch,
            None if claim is None else claim.owner,
            shared.replica.state.free if shared.has_lot else None,
            None,
            warnings,
            hint,
            car.group,
            car.request,
        )
        if reason in READ_FROM_STATE:
            shared.replies.when_durable(decision, partial(self._tell, car), is_read=True)
        else:
            self._tell(car, decision)
        return True

    def _pass_on(self, car: PendingEnter, now: Now) -> None:
        """Ask the owner of the gate, unless it was asked under this claim and may still answer."""
        shared = self._shared
        claim = shared.replica.state.metadata.claim(car.gate)
        owner = self._gates.owner_of(car.gate, now)
        if claim is None or owner is None:
            return
        member = shared.members.get(owner)
        fence = fence_of(claim)
        if member is None or member.state in GONE:
            return
        if car.asked_fence == fence and now.mono_ms < car.next_ms:
            return
        if car.asked is not None:
            self._asked.pop(car.asked, None)
        car.questions += 1
        car.asked, car.asked_fence = shared.next_nonce(), fence
        car.next_ms = now.mono_ms + shared.settings.forward_retry_ms
        self._asked[car.asked] = car
        remaining_ms = max(0, car.deadline_ms - now.mono_ms)
        shared.counters["enters_passed_on"] += 1
        shared.outbox.send(
            member.address,
            EnterAsk(
                car.asked,
                car.plate,
                car.gate,
                car.request,
                claim.epoch,
                owner,
                remaining_ms,
                car.seen,
                now.wall_ms,
            ),
        )

    def _expire(self, car: PendingEnter, reason: Denial, now: Now) -> bool:
        """Deny the car if its deadline has passed without a decision. False: it may wait longer."""
        if now.mono_ms < car.deadline_ms:
            return False
        if car.asked is not None:
            self._asked.pop(car.asked, None)
        hint = "repeat it with the same request id: it may have been admitted"
        return self._deny(car, reason, now, hint)

    # --- answers -------------------------------------------------------------------------

    def _tell(self, car: PendingEnter, outcome: Outcome) -> None:
        assert isinstance(outcome, Decision | Failure), outcome
        if isinstance(outcome, Decision) and outcome.decision == ADMITTED:
            outcome = self._renewed(car, outcome)
        is_inside = isinstance(outcome, Decision) and outcome.reason == Denial.ALREADY_INSIDE
        if is_inside and self._is_repeated(car):
            return  # The same request was admitted by another way, while the disk was busy.
        if car.handle is not None:
            self._shared.outbox.reply(car.handle, outcome)
        elif isinstance(outcome, Failure):
            self._answer(car, FAILED, outcome.code, outcome)
        else:
            self._answer(car, outcome.decision, outcome.reason, outcome)

    def _renewed(self, car: PendingEnter, decision: Decision) -> Decision:
        """The gate may have changed hands while the disk was busy. The claim that an owner has
        answered under may also be greater than every claim that has arrived here."""
        claim = self._shared.replica.state.metadata.claim(car.gate)
        if claim is None or (decision.fence is not None and decision.fence >= fence_of(claim)):
            return decision
        return replace(decision, epoch=claim.epoch, owner=claim.owner, fence=fence_of(claim))

    def _answer(
        self, car: PendingEnter, answer: str, reason: str, outcome: Decision | Failure | None = None
    ) -> None:
        assert car.route is not None
        shared = self._shared
        claim = shared.replica.state.metadata.claim(car.gate) if shared.has_lot else None
        failure = outcome if isinstance(outcome, Failure) else None
        shared.outbox.send(
            car.route,
            EnterAnswer(
                car.nonce,
                answer,
                reason,
                0 if claim is None else claim.epoch,
                "" if claim is None else claim.owner,
                0 if claim is None else claim.incarnation,
                self._shared.replica.state.free if shared.has_lot else 0,
                "" if failure is None else failure.reason,
                "" if outcome is None else outcome.hint,
                outcome.warnings if isinstance(outcome, Decision) else (),
                outcome.group if isinstance(outcome, Decision) else "",
            ),
        )

    # --- time ----------------------------------------------------------------------------

    def look_again(self, now: Now) -> None:
        """Consider waiting cars again: all after news, else those whose time has come."""
        if not self.waiting:
            return
        is_news, self.has_news = self.has_news, False
        for car in list(self.waiting):
            if is_news or now.mono_ms >= min(car.next_ms, car.deadline_ms):
                del self.waiting[car]
                self._consider(car, now)
        if not self.waiting and self._mode is not None:
            self._mode.nobody_waits()

    def ask_for_room(self, now: Now) -> None:
        """Ask the other owners what the admission mode has to know for the cars that wait."""
        if self._mode is not None:
            self._mode.tick(now)

    def next_deadline(self, now_ms: int) -> int | None:
        """When to look again, monotonic milliseconds."""
        if not self.waiting:
            return None
        return min(min(car.next_ms, car.deadline_ms) for car in self.waiting)
