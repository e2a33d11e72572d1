"""The causal join of a snapshot: traces in which a simpler transfer would resurrect stays."""

from parkingd.core.events.erased import erased_key, erasure_register
from parkingd.core.events.kinds import Removal, Setting, Unknown
from parkingd.core.time.causal import CausalContext
from tests.support.sites import Site, dot, dots, sites


def empty(site: Site, replica: int = 9, skew: int = 0) -> Site:
    """A replica that holds nothing but its own join, which ``site`` has applied."""
    joiner = Site(replica, site.clock, skew)
    site.take(joiner.join())
    return joiner


def test_a_snapshot_brings_the_senders_early_removals() -> None:
    """E0@A; B gets 0; E1@A covers 0; C gets 1; snapshot C -> B."""
    a, b, c = sites(3)
    zero = a.enter()
    b.take(zero)
    one = a.enter()
    c.take(one)
    assert set(c.state.stays.early) == dots(zero)
    b.join_snapshot(c.snapshot())
    assert b.shown() == dots(one)


def test_an_early_removal_that_a_snapshot_brings_applies_to_what_arrives_later() -> None:
    """E0, E1 covers 0 at A; C gets 1; snapshot C -> B; B gets 0."""
    a, b, c = sites(3)
    zero, one = a.enter(), a.enter()
    c.take(one)
    b.join_snapshot(c.snapshot())
    assert set(b.state.stays.early) == dots(zero)
    b.take(zero)
    assert b.shown() == dots(one)


def test_the_receivers_early_removals_are_honoured() -> None:
    """The same start; snapshot B -> C: C has applied the removal of 0 already."""
    a, b, c = sites(3)
    zero = a.enter()
    b.take(zero)
    one = a.enter()
    c.take(one)
    c.join_snapshot(b.snapshot())
    assert c.shown() == dots(one)
    assert not c.state.stays.early
    assert c.state.checksum() == a.state.checksum()


def test_what_was_covered_while_the_snapshot_was_in_flight_is_not_inserted() -> None:
    """Freeze A -> B with 0; E1@A covers 0; B gets 1; the snapshot arrives."""
    a, b, _ = sites(3)
    a.enter()
    frozen = a.snapshot()
    one = a.enter()
    b.take(one)
    b.join_snapshot(frozen)
    assert b.shown() == dots(one)
    assert b.state.context == a.state.context


def test_what_arrived_before_a_frozen_snapshot_and_was_covered_in_it_is_dropped() -> None:
    """E0, E1 covers 0 at A; freeze A -> B; B gets 0; the snapshot arrives."""
    a, b, _ = sites(3)
    zero, one = a.enter(), a.enter()
    frozen = a.snapshot()
    b.take(zero)
    assert b.shown() == dots(zero)
    b.join_snapshot(frozen)
    assert b.shown() == dots(one)


def test_a_snapshot_from_a_site_that_has_dropped_a_tombstone_hides_what_the_tombstone_hid() -> None:
    """E0@A; X1@B; A gets 1, closes 0 and drops 1; snapshot A -> B; B gets 0."""
    a, b = sites(2)
    zero, one = a.enter(), b.exit()
    a.take(one).learn_vectors(b)
    a.mint(Removal("P", None, (dot(zero),)))
    assert a.collect() == 1
    b.join_snapshot(a.snapshot())
    assert b.state.stays.tombstone_count == 0
    b.take(zero)
    assert b.shown() == set()


def test_the_highest_hybrid_time_travels_with_the_snapshot() -> None:
    """Clocks (0, +4, 0): X0@B; A gets and collects it; snapshot to C; E1@C follows the exit."""
    a, b = sites(2, skews=(0, 4))
    zero = b.exit()
    a.take(zero).learn_vectors(b)
    assert a.collect() == 1
    c = empty(a, 3)
    frozen = a.snapshot()
    assert frozen.hybrid_high >= zero.time
    assert all(record.time < zero.time for record in frozen.records), "no record has that time"
    c.join_snapshot(frozen)
    one = c.enter()
    b.take(one)
    assert one.time > zero.time
    assert b.shown() == dots(one)


def test_the_join_of_the_receiver_is_in_the_senders_context_before_it_freezes() -> None:
    """Otherwise a node that joins from the snapshot could collect tombstones that the joiner has
    not seen."""
    a, b = sites(2)
    c = empty(a, 3)
    c.join_snapshot(a.snapshot())
    zero, one = c.enter(), a.exit()
    b.take(one)
    a.learn_vectors(b)
    assert a.collect() == 0
    a.take(zero)
    assert a.shown() == set()


def test_a_snapshot_adds_every_replica_of_the_sender_to_the_receivers_roster() -> None:
    a, b = sites(2)
    c = empty(a, 3)
    c.join_snapshot(a.snapshot())
    roster, vector = c.state.roster, c.state.context.vector
    assert roster.members(vector, {}) == [a.id, b.id, c.id]
    assert c.learn_vectors(a).collect() == 0


def test_a_snapshot_preserves_the_gaps_of_its_context() -> None:
    a, b, c = sites(3)
    zero, one = a.enter("P"), a.enter("Q")
    b.take(one)
    c.join_snapshot(b.snapshot())
    assert not c.state.context.contains(a.id, zero.seq)
    assert c.state.context.contains(a.id, one.seq)
    c.take(zero)
    assert c.shown("P") == dots(zero)


def test_the_join_of_two_states_is_commutative() -> None:
    a, b = sites(2)
    a.enter("P")
    b.enter("P")
    a.enter("Q")
    b.exit("Q")
    one_way, other_way = a.snapshot(), b.snapshot()
    a.join_snapshot(other_way)
    b.join_snapshot(one_way)
    assert a.state.context == b.state.context
    assert a.state.checksum() == b.state.checksum()
    assert a.shown("P") == b.shown("P")
    assert len(a.shown("P")) == 2
    assert a.shown("Q") == b.shown("Q") == set()


def test_a_snapshot_joined_twice_changes_nothing() -> None:
    a, b = sites(2)
    a.enter("P")
    a.exit("Q")
    frozen = a.snapshot()
    b.join_snapshot(frozen)
    before = b.snapshot()
    b.join_snapshot(frozen)
    after = b.snapshot()
    assert before == after


def test_an_older_snapshot_does_not_revert_newer_state() -> None:
    a, b = sites(2)
    frozen = b.snapshot()
    one = a.enter()
    context = CausalContext(dict(a.state.context.vector))
    a.join_snapshot(frozen)
    assert a.shown() == dots(one)
    assert a.state.context == context


def test_a_snapshot_includes_the_effects_of_requests() -> None:
    a, b = sites(2)
    request = b"r" * 16
    leave = a.exit(request=request)
    b.join_snapshot(a.snapshot())
    effect = b.state.stays.request_effect(request)
    assert effect is not None
    assert (effect.origin, effect.seq) == (leave.origin, leave.seq)


def test_a_snapshot_brings_the_request_of_a_stay_that_was_covered_early() -> None:
    """E0@A; B gets 0; E1@A covers 0; C gets 1; snapshot B -> C: the retry of 0 is known to C."""
    a, b, c = sites(3)
    request = b"r" * 16
    zero = a.enter(cause=request)
    b.take(zero)
    c.take(a.enter())
    c.join_snapshot(b.snapshot())
    assert c.state.stays.request_effect(request) == a.state.stays.request_effect(request)


def test_a_snapshot_does_not_bring_back_an_erased_plate() -> None:
    a, b = sites(2)
    a.enter("P")
    b.mint(Setting(erasure_register(erased_key("P")), 1, None))
    b.join_snapshot(a.snapshot())
    assert [it.plate for it in b.state.stays.all_stays()] == [erased_key("P")]


def test_an_event_of_an_unknown_kind_is_kept_although_it_was_covered_early() -> None:
    a, b = sites(2)
    unknown = a.mint(Unknown(99, b"packed"))
    b.take(a.mint(Removal("P", None, (dot(unknown),))))
    b.join_snapshot(a.snapshot())
    assert set(b.state.unknown.events) == dots(unknown)
