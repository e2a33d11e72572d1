"""Decides who owns each gate: fencing tokens order claims, and rendezvous hashing assigns gates.

The owner of a gate is the node with the greatest claim to it. Claims are compared by their fencing
token: the epoch, then a deterministic score, then the owner's name. The score also depends on the
incarnation, so two incarnations never share a token, even if they have the same name and the first
lost its disk.

The plan is a pure function of the current owners and the live nodes
(docs/internals/membership.md#gates). It moves fewer gates than plain, ring and bounded-load hashing
do. Live owners keep their gates, and gates without a live owner (*orphans*) go to the least loaded
node. Then one gate at a time moves from the most to the least loaded node while their loads differ
by more than one. Rendezvous hashing (highest random weight; Thaler and Ravishankar, 1998) breaks
ties, so the order of the inputs does not matter.
"""

from collections.abc import Collection, Mapping
from functools import lru_cache
from hashlib import blake2b
from typing import Final, NamedTuple

from parkingd.core.events.kinds import Claim

PHASE_OWNED = 0
PHASE_RELEASED = 1

SCORE_MAX: Final = 2**64 - 1


class FencingToken(NamedTuple):
    """Ranks the claims to a gate; the greatest wins. An admission returns it, so that a client's
    barrier controller can refuse a stale owner. The pulses that nodes send to relays carry no
    token."""

    epoch: int
    score: int
    """A hash that breaks ties between claims of one epoch, from 0 to `SCORE_MAX`."""
    owner: str


def fence_of(claim: Claim) -> FencingToken:
    """The fencing token of this claim."""
    return FencingToken(
        claim.epoch, _score(claim.gate, claim.owner, claim.incarnation), claim.owner
    )


def assign_orphans(owners: Mapping[int, str | None], live: Collection[str]) -> dict[int, str]:
    """Keep the gates of live owners, and give each other gate to the least loaded node."""
    if not live:
        return {}
    assigned = {gate: owner for gate, owner in owners.items() if owner in live and owner}
    if len(assigned) == len(owners):
        return assigned
    loads = _loads(assigned, live)
    for gate in sorted(owners.keys() - assigned.keys()):
        least = min(loads.values())
        least_loaded = [name for name, load in loads.items() if load == least]
        new_owner = max(least_loaded, key=lambda name: (_weight(str(gate), name), name))
        assigned[gate] = new_owner
        loads[new_owner] += 1
    return assigned


def is_balanced(assigned: Mapping[int, str], live: Collection[str]) -> bool:
    """Whether the loads of the live nodes differ by at most one, so `balance` moves no gate."""
    loads = _loads(assigned, live).values()
    return not loads or max(loads) - min(loads) <= 1


def balance(
    assigned: Mapping[int, str], live: Collection[str], receivers: Collection[str] | None = None
) -> dict[int, str]:
    """Move gates from the most to the least loaded node while their loads differ by more than one.

    ``receivers``: the nodes that may be given gates; None means all live nodes.
    """
    loads = _loads(assigned, live)
    targets = sorted(live if receivers is None else receivers)
    if not targets or max(loads.values()) - min(loads[name] for name in targets) <= 1:
        return dict(assigned)
    gates_of = {name: {g for g, owner in assigned.items() if owner == name} for name in loads}
    while True:
        source = max(gates_of, key=lambda name: len(gates_of[name]))
        target = min(targets, key=lambda name: len(gates_of[name]))
        if len(gates_of[source]) - len(gates_of[target]) <= 1:
            break
        gate = max(gates_of[source], key=lambda gate: (_weight(str(gate), target), gate))
        gates_of[source].remove(gate)
        gates_of[target].add(gate)
    return {gate: name for name, gates in gates_of.items() for gate in sorted(gates)}


def _loads(assigned: Mapping[int, str], live: Collection[str]) -> dict[str, int]:
    loads = dict.fromkeys(sorted(live), 0)
    for owner in assigned.values():
        loads[owner] += 1
    return loads


@lru_cache(maxsize=2**16)
def _score(gate: int, owner: str, incarnation: int) -> int:
    return _weight(str(gate), owner, str(incarnation))


@lru_cache(maxsize=2**16)
def _weight(*parts: str) -> int:
    """Break a tie in the same way on every node, by a 64-bit hash of these strings."""
    return int.from_bytes(blake2b("\0".join(parts).encode(), digest_size=8).digest(), "big")
