"""Claims that are known to exist but have not arrived at this node.

A claim may be delayed by a trimmed log, a link that loses large messages, or a slow disk. Two other
sources reveal that a greater claim exists:

    a heartbeat  names (gate, epoch) of each gate that its sender serves; those claims are on the
                 sender's disk. A greater claim takes effect at once, and is tracked until it
                 arrives, its owner is gone, or the owner stops naming the gate
    a barrier    remembers the greatest fencing token that it was opened with,
                 even if that token's claim was lost with a disk
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from parkingd.core.events.kinds import Claim
from parkingd.core.lot.gates import PHASE_OWNED, FencingToken, fence_of
from parkingd.core.time.ids import Now
from parkingd.protocol.members import Member

UNNAMED_MS: Final = 2_000
"""A live member with an unseen claim has given the gate up if its heartbeats have not named the
gate for this long. If halved, a claim that waits for a slow disk is overtaken. If doubled, the gate
or its barrier stays shut for 4 s."""


@dataclass(slots=True)
class NamedClaim:
    """A claim that is known only from its owner's heartbeat, and exceeds the local one."""

    fence: FencingToken
    owner: str
    incarnation: int
    unnamed_ms: int | None = None
    """When the owner's heartbeats stopped naming the gate."""


class UnseenClaims:
    """Claims to gates that outrank the known ones, and whose events have not arrived yet."""

    def __init__(
        self, claim: Callable[[int], Claim | None], up: Callable[[], Iterator[Member]]
    ) -> None:
        """Begin without unseen claims. ``claim`` returns the greatest local claim to a gate, and
        ``up`` the members that are not known to be dead."""
        self._claim = claim
        self._up = up
        self._named: dict[int, NamedClaim] = {}
        self._seen: dict[int, tuple[FencingToken, int]] = {}
        """By gate: the fencing token that its barrier has seen, and since when this node has waited
        for the claim. The claimant is alive and may still send it."""

    def __len__(self) -> int:
        return len(self._named)

    def __contains__(self, gate: int) -> bool:
        return gate in self._named

    def owner(self, gate: int) -> str:
        """The owner of the unseen claim to this gate, which must exist."""
        return self._named[gate].owner

    def epoch(self, gate: int) -> int:
        """The epoch of the unseen claim to this gate; 0 if there is none."""
        named = self._named.get(gate)
        return 0 if named is None else named.fence.epoch

    def on_heartbeat(self, member: Member, gates: Mapping[int, int], now: Now) -> set[int]:
        """Process the gates and epochs in a member's heartbeat. Returns the gates whose claim is
        greater than every claim known here."""
        for gate, named in self._named.items():
            if named.owner == member.name and gate not in gates and named.unnamed_ms is None:
                named.unnamed_ms = now.mono_ms
        return {gate for gate, epoch in gates.items() if self._is_greater(member, gate, epoch)}

    def _is_greater(self, member: Member, gate: int, epoch: int) -> bool:
        fence = _fence(gate, epoch, member)
        claim = self._claim(gate)
        named = self._named.get(gate)
        if claim is not None and fence <= fence_of(claim):
            return False
        if named is not None and fence <= named.fence:
            if fence == named.fence:
                named.unnamed_ms = None
            return False
        self._named[gate] = NamedClaim(fence, member.name, member.incarnation)
        return True

    def prune(self, now: Now) -> bool:
        """Drop the claims that have arrived or expired. Returns whether there were any."""
        if not self._named:
            return False
        up = {(member.name, member.incarnation) for member in self._up()}
        before = len(self._named)
        for gate, named in list(self._named.items()):
            claim = self._claim(gate)
            has_arrived = claim is not None and fence_of(claim) >= named.fence
            unnamed_ms = 0 if named.unnamed_ms is None else now.mono_ms - named.unnamed_ms
            is_given_up = unnamed_ms >= UNNAMED_MS
            if has_arrived or is_given_up or (named.owner, named.incarnation) not in up:
                del self._named[gate]
        return len(self._named) < before

    def may_come(self, gate: int, seen: FencingToken, now: Now) -> bool:
        """Whether the claim behind a token that a barrier has seen may still arrive: its node is
        alive, and the wait has not timed out."""
        if not any(_fence(gate, seen.epoch, member) == seen for member in self._up()):
            self._seen.pop(gate, None)
            return False
        known, since_ms = self._seen.get(gate, (None, 0))
        if known != seen:
            self._seen[gate] = (seen, now.mono_ms)
            return True
        return now.mono_ms - since_ms < UNNAMED_MS


def _fence(gate: int, epoch: int, member: Member) -> FencingToken:
    """The fencing token of a claim by the current incarnation of this member."""
    return fence_of(Claim(gate, epoch, member.name, member.incarnation, PHASE_OWNED, None))
