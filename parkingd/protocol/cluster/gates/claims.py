"""One node's view of gate ownership: the claims, their owners and their age.

The greatest claim to a gate decides which node serves it (`core.lot.gates`). This module also
tracks when that claim arrived, whether the owner's heartbeats name the gate, which greater claims
have not arrived yet (`unseen_claims`), and which gates two nodes have served at once (`disputes`).
`ownership` acts on this view. The rules are in docs/internals/membership.md#gates.
"""

from collections.abc import Iterator
from typing import Final, NamedTuple

from parkingd.core.events.kinds import Claim
from parkingd.core.lot.gates import PHASE_OWNED, FencingToken, fence_of
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.cluster.gates.disputes import Disputes
from parkingd.protocol.cluster.gates.unseen_claims import UnseenClaims
from parkingd.protocol.cluster.membership.failure_detector import FailureDetector
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, GONE, SUSPECT, Member

RAN_FRACTION: Final = 0.5
"""A member that sent at least this fraction of its heartbeats while it was not heard was running
behind a partition. A member that sent fewer was paused."""
BACKLOG_MS: Final = 2_000
"""The time within which a member's old heartbeats arrive, when it is heard again after it was
declared dead."""


class HeartbeatUpdate(NamedTuple):
    """The change in gate ownership that a heartbeat reports."""

    has_changed: bool
    """Whether the heartbeat differs from its sender's previous one, or names a greater claim."""
    greater: set[int]
    """Gates that the heartbeat names under a greater claim than this node has."""


class _UnnamedClaim(NamedTuple):
    """A claim whose gate is missing from its owner's heartbeats, and since when it has been
    missing."""

    fence: FencingToken
    since_ms: int


class Claims:
    """Tracks the greatest claim to each gate, and compares it with the owner's heartbeats."""

    def __init__(self, shared: NodeContext, failure_detector: FailureDetector) -> None:
        self._shared = shared
        self._state = shared.replica.state
        self._failure_detector = failure_detector
        self.unseen = UnseenClaims(self.greatest, self.up)
        self.disputes = Disputes(shared)
        self._known: dict[int, Claim] = {}
        """The greatest claims at the last `notice_changes`."""
        self._known_ms: dict[int, int] = {}
        """By gate: when this node first saw that claim, in monotonic milliseconds."""
        self._moved_ms: dict[int, int] = {}
        """When the claimant of a gate last changed."""
        self._last_epochs: dict[tuple[int, str], int] = {}
        """By (gate, owner): the greatest epoch under which the owner has claimed the gate. It
        identifies heartbeats that are older than the owner's events."""
        self._unnamed: dict[int, _UnnamedClaim] = {}
        """For each gate that is missing from its live owner's heartbeats: the fencing token of the
        claim, and since when."""
        self._taken_over: dict[int, tuple[str, int, str, int]] = {}
        """Gates that were taken from a member presumed dead, although its last heartbeat still
        named them: (old owner, its incarnation, new owner, when this was noticed). Later owners are
        not recorded."""
        self._heard: dict[str, tuple[tuple[tuple[int, int], ...] | None, bool]] = {}
        """By member: the gates in its last heartbeat, and whether it is leaving."""
        self._ineligible_ms: dict[tuple[str, int], int] = {}
        """By (member, incarnation): since when its heartbeats say that it cannot serve gates."""
        self._owned: tuple[object, list[tuple[Dot, Claim]]] = (None, [])
        """A cache: the state that it is valid for, and this node's claims as (dot, claim)."""
        self._changes = 0
        """Incremented when a greatest claim or the number of gates changes, or an unseen claim is
        dropped."""
        self._known_count = 0
        self._checked_at: dict[str, int] = {}
        """By member: the value of `_changes` when its heartbeat was last checked."""

    # --- queries -------------------------------------------------------------------------

    @property
    def count(self) -> int:
        """The number of gates in the lot, which are numbered from 1; 0 without a lot."""
        return self._state.metadata.gates

    def gates(self) -> range:
        """The numbers of all gates."""
        return range(1, self.count + 1)

    def greatest(self, gate: int) -> Claim | None:
        """The greatest claim to this gate; None if no node has ever claimed it."""
        return self._state.metadata.claim(gate)

    def is_own(self, claim: Claim) -> bool:
        """Whether the current incarnation of this node made the claim."""
        shared = self._shared
        return claim.owner == shared.settings.name and claim.incarnation == shared.incarnation

    def owned(self) -> list[tuple[Dot, Claim]]:
        """(dot, claim) of the gates that this node owns, by gate. Gates with a greater claim that
        has not arrived yet are left out."""
        metadata = self._state.metadata
        key = (metadata, metadata.gates, metadata.claims_changed)
        cached_key, owned = self._owned
        if cached_key != key:
            owned = self._owned_of(metadata)
            self._owned = (key, owned)
        if not self.unseen:
            return owned
        return [(dot, claim) for dot, claim in owned if claim.gate not in self.unseen]

    def _owned_of(self, metadata: LotMetadata) -> list[tuple[Dot, Claim]]:
        owned = []
        for gate in self.gates():
            event = metadata.claim_event(gate)
            if event is None:
                continue
            assert isinstance(event.body, Claim)
            if event.body.phase == PHASE_OWNED and self.is_own(event.body):
                owned.append(((event.origin, event.seq), event.body))
        return owned

    def up(self) -> Iterator[Member]:
        """The members of the lot that are alive or suspect."""
        lot = self._shared.lot
        if lot is None:
            return
        for member in self._shared.members.all():
            state = member.state
            if (state is ALIVE or state is SUSPECT) and member.lot == lot:
                yield member

    def is_gone(self, claim: Claim, now: Now) -> bool | None:
        """Whether the incarnation that made this claim has ended; None if that is not known yet."""
        has_ended = self._has_ended(claim)
        if has_ended is None and self._failure_detector.is_unknown_node_gone(*claimant(claim), now):
            return True
        return has_ended

    def is_heard_by_others(self, claim: Claim) -> bool:
        """Whether only other nodes hear the incarnation that made this claim."""
        return self._failure_detector.indirect_nodes.is_alive(*claimant(claim))

    def watch_owners(self, now: Now) -> list[int]:
        """Let the failure detector track every gate owner that the membership table does not know.
        Returns the time since which each is tracked."""
        return [
            self._failure_detector.watch_owner(*claimant(claim), now)
            for claim in filter(None, map(self.greatest, self.gates()))
            if self._has_ended(claim) is None
        ]

    def _has_ended(self, claim: Claim) -> bool | None:
        """Whether the claimant's incarnation has ended, according to the membership table; None if
        the table cannot tell."""
        shared = self._shared
        if claim.owner == shared.settings.name and not shared.has_name_conflict:
            return claim.incarnation != shared.incarnation
        member = shared.members.get(claim.owner)
        if member is None or member.incarnation < claim.incarnation:
            return None
        if member.incarnation == claim.incarnation:
            return member.state in GONE
        # A claim that arrived after the member's end may be from a successor with an earlier clock.
        is_known = claim is self._known.get(claim.gate)
        is_earlier = is_known and self._known_ms[claim.gate] <= member.last_heard_ms
        return True if is_earlier or member.state not in GONE else None

    def are_all_named(self) -> bool:
        """Whether heartbeats and claims agree: each owner lists its gates in its heartbeats, and
        every claim that is known to exist has arrived here."""
        return not (self._unnamed or self.unseen)

    def is_named(self, gate: int) -> bool:
        """Whether the owner's heartbeats name this gate. A gate of a dead owner counts as named."""
        return gate not in self._unnamed

    def is_unnamed(self, gate: int, claim: Claim, after_ms: int, now: Now) -> bool:
        """Whether the live owner's heartbeats have not named this gate for ``after_ms``."""
        fence, since_ms = self._unnamed.get(gate, (None, 0))
        return fence == fence_of(claim) and now.mono_ms - since_ms >= after_ms

    def is_owner_ineligible(self, claim: Claim, after_ms: int, now: Now) -> bool:
        """Whether the claimant's heartbeats have said, for at least ``after_ms``, that it cannot
        serve gates."""
        return now.mono_ms - self._ineligible_ms.get(claimant(claim), now.mono_ms) >= after_ms

    def is_unmoved(self, gate: int, pause_ms: int, now: Now) -> bool:
        """Whether this gate has kept its owner for ``pause_ms``."""
        moved_ms = self._moved_ms.get(gate)
        return moved_ms is None or now.mono_ms - moved_ms >= pause_ms

    def note_moved(self, gate: int, now: Now) -> None:
        """Treat this gate as moved now, although no claim from another node has arrived."""
        self._moved_ms[gate] = now.mono_ms

    def is_past(self, member: Member, gate: int, epoch: int) -> bool:
        """Whether the member's heartbeat, which names the gate under this epoch, is older than the
        known claim. For example, the last heartbeat of a dead member still names gates that other
        nodes have taken over."""
        if epoch < self._last_epochs.get((gate, member.name), 0):
            return True
        claim = self.greatest(gate)
        if claim is None or claim.owner == member.name:
            return False
        return claim is not self._known.get(gate) or member.beat_ms <= self._known_ms[gate]

    # --- incoming claims and heartbeats --------------------------------------------------

    def on_claim(self, claim: Claim) -> None:
        """Handle a claim from another node."""
        self._note(claim)
        gate = claim.gate
        greatest = self.greatest(claim.gate)
        if greatest is None or gate not in self._known_ms:
            return
        if claim.epoch == greatest.epoch and claimant(claim) != claimant(greatest):
            # Two nodes had claimed the gate at once: it has moved from one to the other.
            self._moved_ms[gate] = max(self._known_ms[gate], self._moved_ms.get(gate, 0))

    def on_snapshot_joined(self) -> None:
        """Treat every gate as possibly moved since its last known claim, because a snapshot carries
        only the greatest claim to each gate."""
        for gate, known_ms in self._known_ms.items():
            self._moved_ms[gate] = max(known_ms, self._moved_ms.get(gate, 0))

    def notice_changes(self, now: Now) -> list[tuple[Claim | None, Claim]]:
        """(old claim, new claim) of each gate whose greatest claim changed since the last call."""
        self._notice_count()
        changes: list[tuple[Claim | None, Claim]] = []
        known, greatest = self._known.get, self._state.metadata.claim
        for gate in self.gates():
            before = known(gate)
            claim = greatest(gate)
            if claim is None or claim is before:
                continue
            self._known[gate], self._known_ms[gate] = claim, now.mono_ms
            self._changes += 1
            self._note(claim)
            changes.append((before, claim))
            if before is not None and claimant(before) != claimant(claim):
                self._note_new_owner(before, claim, now)
            if gate in self._unnamed and self._unnamed[gate].fence != fence_of(claim):
                del self._unnamed[gate]
        for claim in self._state.metadata.claims_to_removed_gates():
            if claim is not known(claim.gate):  # Its age matters when the gate returns.
                self._known[claim.gate], self._known_ms[claim.gate] = claim, now.mono_ms
                self._note(claim)
        return changes

    def _notice_count(self) -> None:
        """Handle a new number of gates. No heartbeat names a removed gate, but its claim is valid
        again when the gate returns."""
        if (count := self._state.metadata.gates) != self._known_count:
            self._known_count = count
            self._changes += 1
            self._unnamed = {gate: it for gate, it in self._unnamed.items() if gate <= count}

    def _note_new_owner(self, before: Claim, claim: Claim, now: Now) -> None:
        """Record that a gate has changed its owner."""
        gate = claim.gate
        self._moved_ms[gate] = now.mono_ms
        is_next = before.phase == PHASE_OWNED and claim.epoch == before.epoch + 1
        if is_next and not self.is_unnamed(gate, before, 0, now):
            self._taken_over[gate] = (*claimant(before), claim.owner, now.mono_ms)

    def prune_unseen(self, now: Now) -> bool:
        """Drop the entries of `UnseenClaims` whose claim has arrived, or that have expired. Returns
        whether there were any."""
        has_pruned = self.unseen.prune(now)
        if has_pruned:
            self._changes += 1  # Every heartbeat has to be compared with the claims again.
        return has_pruned

    def _note(self, claim: Claim) -> None:
        key = (claim.gate, claim.owner)
        self._last_epochs[key] = max(claim.epoch, self._last_epochs.get(key, 0))

    def on_heartbeat(self, member: Member, now: Now) -> HeartbeatUpdate | None:
        """Compare the gates in a member's heartbeat with the claims. Returns None if neither has
        changed since the member's last heartbeat."""
        if member.lost_beat is not None:
            self._detect_past_disputes(member, now)
        self._notice_count()
        if member.gates is None:
            self._ineligible_ms.setdefault((member.name, member.incarnation), now.mono_ms)
        elif self._ineligible_ms:
            self._ineligible_ms = {
                key: since_ms
                for key, since_ms in self._ineligible_ms.items()
                if key[0] != member.name
            }
        reported = (member.gates, member.leaving)
        has_changed = self._heard.get(member.name) != reported
        if has_changed:
            self._heard[member.name] = reported
        elif self._checked_at.get(member.name) == self._changes:
            return None
        self._checked_at[member.name] = self._changes
        named = dict(member.gates or ())
        greater = self.unseen.on_heartbeat(member, named, now)
        for gate in self.gates():
            claim = self.greatest(gate)
            if claim is None or claim.phase != PHASE_OWNED or claim.owner != member.name:
                continue
            if gate in named or claim.incarnation != member.incarnation:
                self._unnamed.pop(gate, None)
                continue
            fence = fence_of(claim)
            if gate not in self._unnamed or self._unnamed[gate].fence != fence:
                self._unnamed[gate] = _UnnamedClaim(fence, now.mono_ms)
        return HeartbeatUpdate(has_changed or bool(greater), greater)

    def _detect_past_disputes(self, member: Member, now: Now) -> None:
        """Detect disputes when a member that was declared dead is heard again. Its heartbeat number
        shows whether it kept running, and so kept serving its gates."""
        settings = self._shared.settings
        assert member.lost_beat is not None
        ran_ms = (member.beat - member.lost_beat) * settings.heartbeat_ms
        did_run = ran_ms >= (now.mono_ms - member.lost_ms) * RAN_FRACTION
        if not did_run and now.mono_ms - member.alive_since_ms < BACKLOG_MS:
            return  # These may be old heartbeats; newer ones with greater numbers may follow.
        member.on_silence_explained()
        for gate, (name, incarnation, by, taken_ms) in list(self._taken_over.items()):
            if name != member.name:
                continue
            del self._taken_over[gate]
            is_meanwhile = incarnation == member.incarnation and taken_ms >= member.lost_ms
            # In the mode `strong`, an isolated node has no quorum and serves no gate.
            if did_run and is_meanwhile and not self._shared.is_strong:
                self.disputes.notice(gate, {name, by}, now)


def claimant(claim: Claim) -> tuple[str, int]:
    """(name, incarnation) of the node that made this claim."""
    return claim.owner, claim.incarnation
