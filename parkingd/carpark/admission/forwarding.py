"""Gets an `enter` request to the owner of its gate, whichever links are broken.

The node that has the client sends the request to the owner. If it has no working link to the owner,
or gets no response within `forward_retry_ms`, it sends the request to another member, which
*relays* it: to the owner if it can, otherwise to a further member. The response returns on the same
path. Relays never retry, so only the latest attempt of the first node can produce a denial that
reaches the client. For the owner a relayed request is an ordinary one, so the owner may run any
version.

If no owner has responded for `takeover_ms`, there is no usable path, and the node claims the gate
itself, as it would in a partition. A car in front of a barrier waits only until the owner has
been silent for `barrier_takeover_ms`. See docs/internals/admission.md#broken-links.
"""

from collections import deque
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial
from typing import Final

from parkingd.carpark import previous_release
from parkingd.carpark.admission.pending import PendingEnter
from parkingd.carpark.api.outcomes import Decision
from parkingd.carpark.calls import lane_codec
from parkingd.core.lot.gates import fence_of
from parkingd.core.remarks import reworded
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.cluster.gates.ownership import GateOwnership
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import GONE, Member
from parkingd.protocol.values.limits import HOPS_MAX
from parkingd.protocol.wire.messages import EnterAnswer, EnterAsk
from parkingd.protocol.wire.previous_release import OldEnterAnswer

RETRY_MS: Final = 20
"""Retry delay after a `not_owner` response, and while the admission mode is undecided: a few round
trips."""
OWNER_POLL_MS: Final = 200
"""Polling interval for a request at a gate without a reachable owner. A new claim to the gate
triggers a retry at once; polling covers every other change."""
RELAYED_MAX: Final = 4_096
"""A relay remembers the return paths of its latest requests, up to this number."""

type _Answer = EnterAnswer | OldEnterAnswer
_ANSWERS: Final = (EnterAnswer, OldEnterAnswer)


class Forwarding:
    """The requests that this node has sent on, for its own clients and as a relay."""

    def __init__(
        self,
        shared: NodeContext,
        gates: GateOwnership,
        has_barrier: Callable[[int], bool],
        on_outcome: Callable[[PendingEnter, Decision | Failure, Now], None],
    ) -> None:
        """``on_outcome`` is called with the response to the latest attempt for a client of this
        node."""
        self._shared = shared
        self._state = shared.replica.state
        self._gates = gates
        self._has_barrier = has_barrier
        self._on_outcome = on_outcome
        self._relayed: deque[int] = deque()
        """The nonces of the latest requests of other nodes."""
        self._unanswered: dict[int, tuple[int, int]] = {}
        """For each gate whose owner does not respond: when clients began to wait, and when one last
        waited."""

    # --- requests of this node's clients ---------------------------------------------------

    def send(self, car: PendingEnter, now: Now) -> None:
        """Send the request towards the gate's owner, unless it is already in flight and the claim
        to the gate has not changed."""
        claim = self._state.metadata.claim(car.command.gate)
        fence = None if claim is None else fence_of(claim)
        attempts = car.attempts
        if attempts.fence != fence:
            attempts.tried.clear()
        elif now.mono_ms < attempts.resend_ms:
            return
        owner, hops = self._route(car.command.gate, now)
        if claim is None or not hops:
            return
        if all(hop.name in attempts.tried for hop in hops):
            attempts.tried.clear()
        hop = next(hop for hop in hops if hop.name not in attempts.tried)
        attempts.tried.append(hop.name)
        self.cancel(car)
        may_relay = bool(attempts.count) or hop.name != owner
        via = (self._shared.settings.name,) if may_relay else ()
        nonce = self._ask(hop, car, (claim.epoch, owner), via, now)
        attempts.note_sent(nonce, fence, now.mono_ms + self._shared.settings.forward_retry_ms)
        self._shared.questions.expect(nonce, _ANSWERS, partial(self._on_answer, car))
        self._shared.counters["enters_passed_on"] += 1

    def is_answer_due(self, car: PendingEnter, now: Now) -> bool:
        """Whether the response to the latest attempt is about to arrive. The events of the gate's
        owner may arrive first, but only the response has the warnings."""
        sent_ms = car.attempts.resend_ms - self._shared.settings.forward_retry_ms
        is_recent = now.mono_ms < min(sent_ms + OWNER_POLL_MS, car.deadline_ms)
        return is_recent and car.attempts.nonce is not None

    def cancel(self, car: PendingEnter) -> None:
        """Ignore the response to the latest attempt."""
        if car.attempts.nonce is not None:
            self._shared.questions.close(car.attempts.nonce)
            car.attempts.close()

    def receive_answer(self, member: Member, answer: _Answer, now: Now) -> None:
        """Handle the response to a forwarded or relayed request. A duplicate is dropped."""
        if not self._shared.questions.answer(member, answer, now):
            self._shared.counters["enter_answers_unasked"] += 1

    def _on_answer(self, car: PendingEnter, member: Member, answer: _Answer, now: Now) -> None:
        if isinstance(answer, OldEnterAnswer):
            answer = previous_release.new_enter_answer(self._state, answer, car.command, car.key)
        self.cancel(car)
        outcome = lane_codec.unpack_outcome_untrusted(answer.outcome, car.command)
        if not isinstance(outcome, Decision | Failure):
            self._shared.counters["enter_answers_unasked"] += 1
            return
        if isinstance(outcome, Failure) and answer.owner:
            # The owner wrote the message, so "this node" in it is not the client's node.
            said = f"{answer.owner}, which serves gate {car.command.gate}, says: {outcome.reason}"
            outcome = replace(outcome, reason=reworded(outcome.reason, said))
        self._on_outcome(car, outcome, now)

    def retry_soon(self, car: PendingEnter, now: Now) -> None:
        """Schedule a retry, because the latest attempt has found no node that may decide. If the
        gate's owner responded, it is reachable and is asked again. If a relay responded, it is a
        dead end, and the next relay is tried."""
        owner = self._gates.owner_of(car.command.gate, now)
        is_direct = bool(car.attempts.tried) and car.attempts.tried[-1] == owner
        if is_direct:
            car.attempts.tried.pop()
        retry_ms = now.mono_ms + (RETRY_MS if is_direct else OWNER_POLL_MS)
        car.attempts.resend_at(retry_ms)
        car.retry_at(retry_ms)

    # --- takeover ------------------------------------------------------------------------

    def await_owner(self, car: PendingEnter, now: Now) -> bool:
        """Note that a client waits for the gate's owner, and set the time of the request's next
        retry. Returns True if the wait has timed out and this node has claimed the gate.

        The timeout counts from when this request began to wait, or from when earlier requests for
        the gate began an unbroken wait. So it does not restart when a client with a short timeout
        retries. A pause of this process does not count.
        """
        settings, now_ms = self._shared.settings, now.mono_ms
        since_ms, last_ms = self._unanswered.get(car.command.gate, (now_ms, now_ms))
        if now_ms - last_ms > settings.forward_retry_ms:
            since_ms = now_ms  # No client has waited meanwhile.
        self._unanswered[car.command.gate] = since_ms, now_ms
        asked_ms = car.command.asked_ms
        waiting_ms = car.attempts.begin_wait(now_ms if asked_ms is None else asked_ms)
        since_ms = max(min(since_ms, waiting_ms), self._shared.last_pause.ended_ms or 0)
        due_ms = since_ms + settings.takeover_ms
        if self._has_barrier(car.command.gate):
            owner_name, _ = self._route(car.command.gate, now)
            owner = self._shared.members.get(owner_name)
            silent_ms = since_ms if owner is None else max(since_ms, owner.last_heard_ms)
            due_ms = min(due_ms, silent_ms + settings.barrier_takeover_ms)
        if now_ms >= due_ms and self._gates.take_over(car.command.gate, car.command.seen, now):
            self.on_decided(car.command.gate)
            return True
        times = now_ms + OWNER_POLL_MS, car.attempts.resend_ms, due_ms
        car.retry_at(min(ms for ms in times if ms > now_ms))
        return False

    def on_decided(self, gate: int) -> None:
        """Note that the gate has a working owner."""
        self._unanswered.pop(gate, None)

    # --- requests of other nodes -----------------------------------------------------------

    def answer(self, car: PendingEnter, outcome: Decision | Failure) -> None:
        """Send the outcome of another node's request back."""
        assert car.route is not None
        shared = self._shared
        claim = self._state.metadata.claim(car.command.gate) if shared.has_lot else None
        answer: EnterAnswer | OldEnterAnswer
        if car.has_old_form:
            answer = previous_release.old_enter_answer(car.nonce, outcome, claim)
        else:
            owner = "" if claim is None else claim.owner
            answer = EnterAnswer(car.nonce, lane_codec.pack_outcome(outcome), owner)
        shared.outbox.send(car.route, answer)

    def relay(self, car: PendingEnter, now: Now) -> bool:
        """Send another node's request on towards the gate's owner. Returns False at a dead end."""
        shared = self._shared
        if not 0 < len(car.via) < HOPS_MAX or not shared.has_lot:
            return False
        epoch, owner = car.known_claim
        claim = self._state.metadata.claim(car.command.gate)
        if claim is not None and claim.epoch >= epoch:
            epoch = claim.epoch
            owner = self._gates.owner_of(car.command.gate, now) or claim.target or owner
        if owner == shared.settings.name or owner in car.via:
            return False
        hops = self._hops(owner, car.via)
        if not hops:
            return False
        is_near = hops[0].name == owner or not _suspects(hops[0], owner)
        hop = hops[0] if is_near else shared.rng.choice(hops)  # A retry may take another branch.
        if len(self._relayed) >= RELAYED_MAX:
            shared.questions.close(self._relayed.popleft())
        via = (*car.via, shared.settings.name)
        nonce = self._ask(hop, car, (epoch, owner), via, now)
        shared.questions.expect(nonce, _ANSWERS, partial(self._relay_answer, car))
        self._relayed.append(nonce)
        shared.counters["enters_relayed"] += 1
        return True

    def _relay_answer(self, car: PendingEnter, member: Member, answer: _Answer, now: Now) -> None:
        assert car.route is not None
        self._shared.questions.close(answer.nonce)
        if isinstance(answer, OldEnterAnswer) and not car.has_old_form:
            answer = previous_release.new_enter_answer(self._state, answer, car.command, car.key)
        self._shared.outbox.send(car.route, replace(answer, nonce=car.nonce))

    # --- paths ---------------------------------------------------------------------------

    def _route(self, gate: int, now: Now) -> tuple[str, list[Member]]:
        """The presumed owner of the gate, and the members that may reach it, the best one first."""
        shared = self._shared
        owner = self._gates.owner_of(gate, now)
        if owner is not None:
            return owner, self._hops(owner, ())
        claim = self._state.metadata.claim(gate)
        if claim is None:
            return "", []
        # The gate is about to get a new owner, unless its owner is only out of this node's reach.
        owner = claim.target or claim.owner
        member = shared.members.get(owner)
        is_in_sight = member is not None and (
            shared.is_linked(member)
            or (member.has_ended and owner not in shared.members.heard_by_others)
        )
        if is_in_sight or owner == shared.settings.name:
            return owner, []
        return owner, self._hops(owner, ())

    def _hops(self, owner: str, visited: Collection[str]) -> list[Member]:
        """The members to which a request for this gate owner can be sent, the best one first.

        The order is: the owner if the link to it works, the relays that hear the owner, the other
        relays, and last an owner that may not hear this node.
        """
        shared = self._shared
        peers = [m for m in shared.peers_in_lot() if m.name != owner and m.name not in visited]
        relays = sorted(filter(shared.is_linked, peers), key=lambda it: _suspects(it, owner))
        member = shared.members.get(owner)
        if member is None or member.state in GONE:
            return relays
        return [member, *relays] if shared.is_linked(member) else [*relays, member]

    def _ask(
        self, hop: Member, car: PendingEnter, claim: tuple[int, str], via: tuple[str, ...], now: Now
    ) -> int:
        """Send one attempt with the time that the request has left. Returns its nonce."""
        nonce = self._shared.questions.next_nonce()
        # A relay adds the delay so far, so that the owner sees the age of the whole attempt.
        sent_ms = now.mono_ms if car.sent_ms is None else car.sent_ms
        ask = EnterAsk(
            nonce,
            lane_codec.pack_command(car.command, sent_ms),
            *claim,
            max(0, car.deadline_ms - now.mono_ms),
            max(0, now.wall_ms - (now.mono_ms - sent_ms)),
            via,
        )
        is_old = car.has_old_form or previous_release.is_old(hop)
        self._shared.outbox.send(hop.link, previous_release.old_ask(ask) if is_old else ask)
        return nonce


def _suspects(member: Member, name: str) -> bool:
    """Whether the member's last heartbeat suspects a node of this name."""
    return any(suspect == name for suspect, _ in member.suspicions)
