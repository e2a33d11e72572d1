"""Out-of-order events and tombstone collection: the shortest traces that break a weaker rule.

Each trace was found by exhaustive exploration of a model; operations are numbered as they happen:
E0@A is an entry at A, X1@B an exit at B. The simulator rarely reaches them, because tombstones mask
the errors, so each is written down here.
"""

import pytest

from parkingd.core.cars.old_tombstones import hidden_by
from parkingd.core.cars.request_retention import (
    FORGOTTEN_MAX,
    forget_requests,
    load_requests,
    retention_start,
)
from parkingd.core.cars.stays import Stays
from parkingd.core.events.kinds import MATCHED_EXACT, Enter, Event, Exit, Removal
from parkingd.core.events.records import VERB_EXIT, Record, RequestEffect
from parkingd.core.lot.roster import Roster
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import from_ms
from tests.support.sites import Site, dot, dots, sites

REQUEST = b"r" * 16


def kept(site: Site) -> list[Record]:
    return site.state.stays.records()


# --- covers and early events -------------------------------------------------------------------


def test_a_stay_covered_before_it_arrived_is_never_visible() -> None:
    """E0, E1 covers 0 at A; B gets 1, then 0."""
    a, b = sites(2)
    zero, one = a.enter(), a.enter()
    b.take(one)
    assert b.shown() == dots(one)
    assert set(b.state.stays.early) == dots(zero)
    b.take(zero)
    assert b.shown() == dots(one)
    assert not b.state.stays.early
    assert b.state.checksum() == a.state.checksum()


def test_the_covers_of_an_early_event_still_count() -> None:
    """E0, E1 covers 0, E2 covers 1 at A; B gets 0, 2, 1."""
    a, b = sites(2)
    zero, one, two = a.enter(), a.enter(), a.enter()
    b.take(zero, two)
    assert b.shown() == dots(zero, two)
    b.take(one)
    assert b.shown() == dots(two)
    assert b.state.checksum() == a.state.checksum()


def test_every_exit_leaves_a_tombstone_even_if_it_covered_a_stay() -> None:
    """E0@A; E1@B; X2@A covers 0; A gets 1."""
    a, b = sites(2)
    a.enter()
    one = b.enter()
    a.exit()
    a.take(one)
    assert a.shown() == set()


# --- collection --------------------------------------------------------------------------------


def test_a_tombstone_that_hides_a_stay_is_kept_until_that_stay_is_closed() -> None:
    """E0@A; X1@B; A, C get 1; A must not drop 1 before a removal of 0 has reached all replicas."""
    a, b, c = sites(3)
    zero, one = a.enter(), b.exit()
    a.take(one)
    c.take(one)
    assert a.learn_vectors(b, c).collect() == 0
    (tombstone,) = a.state.stays.tombstones_of("P")
    assert hidden_by(a.state.stays, tombstone) == {"P": [dot(zero)]}
    removal = a.mint(Removal("P", None, (dot(zero),)))
    assert a.collect() == 1
    assert kept(a) == []
    b.take(removal, zero)
    assert b.shown() == a.shown() == set()


def test_a_tombstone_also_hides_a_stay_of_a_closed_cause_on_another_plate() -> None:
    a, b = sites(2)
    zero = a.enter("P", cause=b"c" * 16)
    b.take(zero)
    corrected = a.correct("P", "Q")
    b.exit("P")
    a.take(*b.log.values())
    (tombstone,) = a.state.stays.tombstones_of("P")
    assert hidden_by(a.state.stays, tombstone) == {"Q": [dot(corrected)]}


def test_an_exit_replaces_the_tombstone_that_it_covers_and_can_be_collected() -> None:
    a, b = sites(2)
    a.exit()
    a.exit()
    b.take(*a.log.values())
    for site in (a, b):
        assert site.state.stays.tombstone_count == 1
        assert site.learn_vectors(a, b).learn_vectors(a, b).collect() == 1
        assert site.state.stays.tombstone_count == 0


def test_a_tombstone_is_collected_only_when_it_is_durable_on_every_replica() -> None:
    """Collection must use durable vectors, because a crash loses a tombstone that is only in
    memory."""
    a, b, c = sites(3)
    before = dict(c.state.context.vector)
    one = b.exit()
    a.take(one)
    c.take(one)
    b.learn_vectors(a)
    b.state.roster.heard(c.id, before)
    assert b.collect() == 0
    b.learn_vectors(c)
    assert b.collect() == 1


# --- the roster --------------------------------------------------------------------------------


def test_a_silent_replica_stays_in_the_roster() -> None:
    """E0@B unsent; X1@A: whatever happens, A keeps 1 until B has reported that it holds it."""
    a, b, c = sites(3)
    zero, one = b.enter(), a.exit()
    c.take(one)
    for _ in range(100):
        a.learn_vectors(c)
        assert a.collect() == 0
    a.take(zero)
    assert a.shown() == set()


def test_a_replica_named_in_any_vector_heard_must_have_seen_the_tombstone() -> None:
    """C joined at B, and A has seen it only in B's vector: E0@C; X1@A; B gets 1."""
    a, b = sites(2)
    c = Site(3, a.clock)
    c.take(*b.log.values())
    joined, zero = c.join(), c.enter()
    b.take(joined)
    a.learn_vectors(b)
    one = a.exit()
    b.take(one)
    a.learn_vectors(b)
    assert a.collect() == 0
    a.take(joined, zero)
    assert a.shown() == set()


def test_a_roster_covers_nothing_until_every_replica_has_reported() -> None:
    roster = Roster()
    roster.heard(1, {1: 5, 2: 5})
    assert roster.members({1: 5, 2: 5}, frozenset()) == [1, 2]
    assert roster.covered_by_all({1: 5, 2: 5}, frozenset()) == {}
    roster.heard(2, {1: 4, 2: 5})
    assert roster.covered_by_all({1: 5, 2: 5}, frozenset()) == {1: 4, 2: 5}


def test_a_released_replica_is_not_waited_for() -> None:
    roster = Roster()
    roster.heard(1, {1: 5, 2: 3})
    roster.add_replicas([2])
    assert roster.covered_by_all({1: 5, 2: 3}, frozenset({2})) == {1: 5, 2: 3}


def test_a_stale_vector_does_not_lower_the_durable_vector() -> None:
    roster = Roster()
    roster.heard(1, {1: 5})
    roster.heard(1, {1: 3})
    assert roster.durable[1] == {1: 5}


def test_a_duplicate_event_is_not_applied_again_after_collection() -> None:
    a, b = sites(2)
    zero = a.enter()
    b.take(zero)
    b.exit()
    a.take(*b.log.values())
    assert a.learn_vectors(b).learn_vectors(b).collect() == 1
    a.take(zero)
    assert a.shown() == set()
    assert dot(zero) in a.log


def test_requests_expire_oldest_first_in_slices_and_a_future_one_does_not_block_them() -> None:
    stays = Stays()
    ids = [number.to_bytes(16, "big") for number in range(2 * FORGOTTEN_MAX + 2)]
    for time, request in enumerate(ids):
        stays.remember(request, RequestEffect(time, VERB_EXIT, "KA1", 1, time + 1))
    ahead = b"ahead".ljust(16)
    stays.requests = {ahead: RequestEffect(10**9, VERB_EXIT, "KA1", 1, 1)} | stays.requests
    last = len(ids) - 1
    forget_requests(stays, last, latest=last)
    assert len(stays.requests) == len(ids) + 2 - FORGOTTEN_MAX
    for _ in range(2):
        forget_requests(stays, last, latest=last)
    assert list(stays.requests) == [ids[-1], ahead]
    assert stays.unsaved.expired == ids[:-1]


def test_requests_expire_at_least_as_fast_as_they_arrive() -> None:
    stays = Stays()
    for time in range(3 * FORGOTTEN_MAX):
        stays.remember(time.to_bytes(16, "big"), RequestEffect(time, VERB_EXIT, "KA1", 1, time + 1))
    forget_requests(stays, 10**9, arrived=FORGOTTEN_MAX)
    assert len(stays.requests) == FORGOTTEN_MAX


@pytest.mark.parametrize(
    "end",
    [
        Exit("KA1", 1, None, ((1, 1),), (REQUEST,), MATCHED_EXACT),
        Removal("KA1", None, ((1, 1),), (REQUEST,)),
    ],
)
def test_the_id_of_an_entry_expires_by_the_time_at_which_its_stay_ended(end) -> None:
    """The entry may have the time of a slow clock, and no node restamps a stay that has ended."""
    state, ended = LotState(), from_ms(10**9)
    state.apply(Event(1, 1, from_ms(1), Enter("KA1", 1, REQUEST)))
    state.apply(Event(2, 1, ended, end))
    forget_requests(state.stays, ended)
    assert state.stays.request_effect(REQUEST) is not None
    forget_requests(state.stays, ended + 1)
    assert state.stays.request_effect(REQUEST) is None


def test_loaded_requests_are_in_the_order_in_which_they_expire() -> None:
    state = LotState()
    left, removed, inside, exit_ = (bytes([it]) * 16 for it in range(4))
    events = (
        Enter("KA1", 1, left),
        Enter("KA2", 1, removed),
        Enter("KA3", 1, inside),
        Removal("KA2", None, ((1, 2),), (removed,)),
        Exit("KA1", 1, exit_, ((1, 1),), (left,), MATCHED_EXACT),
    )
    for seq, body in enumerate(events, 1):
        state.apply(Event(1, seq, from_ms(1_000 * seq), body))
    stays = state.stays
    ids = [left, removed, inside, exit_]
    effects = [stays.request_effect(it) for it in ids]
    stays.requests.clear()
    load_requests(stays, ids, effects)
    assert list(stays.requests) == [inside, removed, left, exit_]
    starts = [retention_start(stays, *it) for it in stays.requests.items()]
    assert starts == [from_ms(it) for it in (3_000, 4_000, 5_000, 5_000)]
