"""Gate assignment: which gates the plan moves, and the order of fencing tokens.

The rules are those of docs/internals/membership.md#gates. The plan is a pure function, so they are
stated for all assignments and all sets of live nodes.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.events.kinds import Claim, Event
from parkingd.core.lot.gates import (
    PHASE_OWNED,
    PHASE_RELEASED,
    FencingToken,
    assign_orphans,
    balance,
    fence_of,
)
from parkingd.core.lot.metadata import LotMetadata
from tests.support.fenced_barrier import Barrier

Owners = Mapping[int, str | None]

NAMES = tuple("abcdefghij")
GONE = ("x", "y")
"""Names that own gates and are never alive."""

live_nodes = st.lists(st.sampled_from(NAMES), min_size=1, unique=True)


def plan(owners: Mapping[int, str | None], live: Collection[str]) -> dict[int, str]:
    """Gate -> the node that should serve it; empty if no node is alive.

    ``owners``: the current owner of every gate. An orphan has None, or a name not in ``live``.
    """
    assigned = assign_orphans(owners, live)
    return balance(assigned, live) if assigned else {}


@st.composite
def sites(draw: st.DrawFn) -> tuple[dict[int, str | None], list[str]]:
    """An arbitrary assignment (owners may be live, dead or absent), and the live nodes."""
    live = draw(live_nodes)
    owner = st.sampled_from(live) | st.sampled_from((None, *NAMES, *GONE))
    few = st.sampled_from(draw(st.lists(owner, min_size=1, max_size=4)))  # Some have many gates.
    return draw(st.dictionaries(st.integers(1, 1_000), few, max_size=40)), live


@st.composite
def balanced_sites(draw: st.DrawFn) -> tuple[dict[int, str], list[str]]:
    """A balanced assignment, and the live nodes."""
    owners, live = draw(sites())
    return plan(owners, live), live


def loads(assigned: Mapping[int, str], live: Collection[str]) -> list[int]:
    """How many gates each live node has, fewest first."""
    counts = Counter(assigned.values())
    assert counts.keys() <= set(live)
    return sorted(counts[name] for name in live)


def moved(before: Owners, after: Mapping[int, str]) -> set[int]:
    """Gates whose owner changed."""
    assert before.keys() == after.keys()
    return {gate for gate, owner in before.items() if after[gate] != owner}


# --- the plan ----------------------------------------------------------------------------------


@given(sites())
def test_every_gate_has_a_live_owner_and_loads_differ_by_at_most_one(
    site: tuple[Owners, list[str]],
) -> None:
    owners, live = site
    assigned = plan(owners, live)
    assert assigned.keys() == owners.keys()
    counts = loads(assigned, live)
    assert counts[-1] - counts[0] <= 1


@given(sites())
def test_with_more_nodes_than_gates_no_node_has_two_gates(site: tuple[Owners, list[str]]) -> None:
    owners, live = site
    few = {gate: owners[gate] for gate in sorted(owners)[: len(live) - 1]}
    assert loads(plan(few, live), live)[-1] <= 1


@given(st.dictionaries(st.integers(1, 60), st.none() | st.sampled_from(GONE)))
def test_without_live_nodes_no_gate_is_assigned(owners: Owners) -> None:
    assert plan(owners, ()) == {}
    assert assign_orphans(owners, ()) == {}
    assert balance({}, ()) == {}


@pytest.mark.slow
@given(sites(), st.randoms())
def test_the_plan_does_not_depend_on_the_input_order(
    site: tuple[Owners, list[str]], rng: Random
) -> None:
    owners, live = site
    other_owners, other_live = list(owners.items()), list(live)
    rng.shuffle(other_owners)
    rng.shuffle(other_live)
    assert plan(dict(other_owners), other_live) == plan(owners, live)
    assert plan(owners, frozenset(live)) == plan(owners, dict.fromkeys(live))


@pytest.mark.slow
@given(balanced_sites())
def test_a_balanced_assignment_is_unchanged(site: tuple[dict[int, str], list[str]]) -> None:
    assigned, live = site
    assert plan(assigned, live) == assigned


@pytest.mark.slow
@given(balanced_sites(), st.sampled_from(NAMES))
def test_a_join_moves_the_joiners_share_and_nothing_else(
    site: tuple[dict[int, str], list[str]], joiner: str
) -> None:
    before, live = site
    if joiner in live:
        return
    after = plan(before, [*live, joiner])
    gates = moved(before, after)
    assert len(gates) == len(before) // (len(live) + 1)
    assert {after[gate] for gate in gates} <= {joiner}


@pytest.mark.slow
@given(balanced_sites(), st.sampled_from(NAMES))
def test_a_leave_moves_the_leavers_gates_and_nothing_else(
    site: tuple[dict[int, str], list[str]], leaver: str
) -> None:
    before, live = site
    rest = [name for name in live if name != leaver]
    if not rest:
        return
    assert moved(before, plan(before, rest)) == {
        gate for gate, owner in before.items() if owner == leaver
    }


# --- its two halves ----------------------------------------------------------------------------


@pytest.mark.slow
@given(sites())
def test_live_owners_keep_their_gates_when_orphaned_gates_are_assigned(
    site: tuple[Owners, list[str]],
) -> None:
    owners, live = site
    assigned = assign_orphans(owners, live)
    assert moved(owners, assigned) == {gate for gate, owner in owners.items() if owner not in live}
    assert set(assigned.values()) <= set(live)


@pytest.mark.slow
@given(sites())
def test_orphaned_gates_go_to_the_least_loaded_nodes(site: tuple[Owners, list[str]]) -> None:
    owners, live = site
    had = Counter(owner for owner in owners.values() if owner in live)
    counts = Counter(assign_orphans(owners, live).values())
    recipients = [name for name in live if counts[name] > had[name]]
    fewest = min(counts[name] for name in live)
    assert all(counts[name] - fewest <= 1 for name in recipients)


@pytest.mark.slow
@given(sites(), st.sets(st.sampled_from(NAMES)))
def test_gates_move_to_receivers_only_and_never_beyond_an_even_share(
    site: tuple[Owners, list[str]], chosen: set[str]
) -> None:
    owners, live = site
    before = assign_orphans(owners, live)
    receivers = [name for name in live if name in chosen]
    after = balance(before, live, receivers)
    gates = moved(before, after)
    givers, takers = {before[gate] for gate in gates}, {after[gate] for gate in gates}
    assert takers <= set(receivers)
    assert not givers & takers
    counts = Counter(after.values())
    least = min((counts[name] for name in receivers), default=len(after))
    assert all(counts[name] <= least + 1 for name in takers)
    assert all(counts[name] >= least for name in givers)
    if receivers:
        assert max(counts[name] for name in live) <= least + 1
    else:
        assert after == before


# --- fences ------------------------------------------------------------------------------------

claims = st.builds(
    Claim,
    st.integers(1, 3),
    st.integers(1, 4),
    st.sampled_from(NAMES[:3]),
    st.integers(1, 3),
    st.sampled_from((PHASE_OWNED, PHASE_RELEASED)),
    st.none() | st.sampled_from(NAMES),
)


def claimant(claim: Claim) -> tuple[str, int]:
    return claim.owner, claim.incarnation


@given(claims, claims)
def test_the_greater_epoch_wins_whichever_node_claims(one: Claim, other: Claim) -> None:
    if one.epoch != other.epoch:
        assert (fence_of(one) > fence_of(other)) == (one.epoch > other.epoch)


@given(claims, claims)
def test_a_fencing_token_identifies_one_incarnation_and_epoch_at_a_gate(
    one: Claim, other: Claim
) -> None:
    other = other._replace(gate=one.gate)
    is_same = (one.epoch, claimant(one)) == (other.epoch, claimant(other))
    assert (fence_of(one) == fence_of(other)) == is_same


@given(claims, claims, claims)
def test_fencing_tokens_are_totally_ordered(one: Claim, two: Claim, three: Claim) -> None:
    a, b, c = sorted((fence_of(one), fence_of(two), fence_of(three)))
    assert a <= c
    for less, more in ((a, b), (b, c), (a, c)):
        assert (less < more) + (less == more) == 1
        assert not less > more


@given(claims, st.sampled_from(NAMES))
def test_a_release_has_the_token_of_its_owner_not_of_its_target(claim: Claim, target: str) -> None:
    released = claim._replace(phase=PHASE_RELEASED, target=target)
    assert fence_of(released) == fence_of(claim)


@given(st.lists(claims, max_size=30))
def test_a_barrier_rejects_exactly_the_stale_fencing_tokens(actions: list[Claim]) -> None:
    barrier = Barrier()
    highest: dict[int, FencingToken] = {}
    for action in actions:
        fence = fence_of(action)
        is_stale = action.gate in highest and fence < highest[action.gate]
        assert barrier.admits(action.gate, fence) is not is_stale
        highest[action.gate] = max(fence, highest.get(action.gate, fence))


# --- the record --------------------------------------------------------------------------------


@dataclass(frozen=True)
class ClaimEvents:
    """Claim events, and a permutation of them with duplicates."""

    events: list[Event]
    again: list[Event]


@st.composite
def minted(draw: st.DrawFn) -> ClaimEvents:
    events: list[Event] = []
    heads: Counter[int] = Counter()
    for body in draw(st.lists(claims, min_size=1, max_size=12)):
        origin = draw(st.integers(1, 4))  # A name may have had several replicas.
        heads[origin] += 1
        # Times of one replica ascend; times of two replicas may be equal.
        events.append(Event(origin, heads[origin], heads[origin], body))
    twice = draw(st.lists(st.sampled_from(events), max_size=6))
    return ClaimEvents(events, draw(st.permutations([*events, *twice])))


def metadata_of(events: list[Event]) -> LotMetadata:
    record = LotMetadata()
    for event in events:
        record.absorb(event)
    return record


@pytest.mark.slow
@given(minted())
def test_the_greatest_claim_wins_in_any_delivery_order(made: ClaimEvents) -> None:
    record, other = metadata_of(made.events), metadata_of(made.again)
    assert record.events == other.events
    for gate in {event.body.gate for event in made.events if isinstance(event.body, Claim)}:
        rivals = [
            event.body
            for event in made.events
            if isinstance(event.body, Claim) and event.body.gate == gate
        ]
        greatest = record.claim(gate)
        assert greatest is not None
        assert greatest == other.claim(gate)
        assert greatest in rivals
        assert fence_of(greatest) == max(map(fence_of, rivals))


def test_an_unclaimed_gate_has_no_claim() -> None:
    record = metadata_of([Event(1, 1, 1, Claim(2, 1, "a", 1, PHASE_OWNED, None))])
    assert record.claim(1) is None
    assert record.claim(2) is not None


# --- between machines --------------------------------------------------------------------------


def test_every_version_computes_the_same_scores_and_the_same_plan() -> None:
    """Each node computes them locally, so a different result would be a wire format change."""
    claim = Claim(1, 2, "a", 3, PHASE_OWNED, None)
    assert fence_of(claim) == FencingToken(2, 2_522_238_791_580_885_194, "a")
    for owner, planned in ((None, "cabbcaac"), ("a", "ccababab")):
        assigned = plan(dict.fromkeys(range(1, 9), owner), ("a", "b", "c"))
        assert "".join(assigned[gate] for gate in range(1, 9)) == planned
