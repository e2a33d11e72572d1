"""The CRDT, checked against a model that is a pure function of the set of events.

In a random script, two to four sites act on one to three plates and exchange single events,
snapshots and vectors in between, so each minted event covers exactly what its site saw. In whatever
order another replica applies those events, its view must equal that of `specification.cars_inside`.
"""

from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.cars.old_tombstones import hidden_by
from parkingd.core.events.kinds import Correction, Enter, Event
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.ids import Dot
from parkingd.protocol.replica.event_log import EVENT_OVERHEAD_BYTES, RUN_OVERHEAD_BYTES, EventLog
from tests.sim.properties.state_model import (
    Act,
    acts,
    assert_shows,
    play,
    skews,
    view,
)
from tests.support.sites import Site

# --- the specification -------------------------------------------------------------------------


# --- scripts -----------------------------------------------------------------------------------


@given(acts, skews, st.integers(2, 4), st.randoms(use_true_random=False))
def test_the_view_is_a_function_of_the_set_of_events(
    script: list[Act], skew: list[int], count: int, rng: object
) -> None:
    world = play(script, skew, count=count)
    for site in world.sites:
        assert_shows(site.state, list(site.log.values()))
    everything = [*world.events, *world.events[::3]]
    checksums = set()
    for _ in range(3):
        rng.shuffle(everything)  # type: ignore[attr-defined]
        state = LotState()
        for event in everything:
            state.apply(event)
        assert_shows(state, world.events)
        assert not state.stays.early
        assert not state.context.intervals
        checksums.add(state.checksum())
    assert len(checksums) == 1


@given(acts, skews)
def test_a_subset_of_the_events_shows_the_view_of_that_subset(
    script: list[Act], skew: list[int]
) -> None:
    world = play(script, skew)
    for part in (world.events[::2], world.events[1::2], world.events[3:], world.events[:-2]):
        state = LotState()
        for event in reversed(part):
            state.apply(event)
        assert_shows(state, part)
        state.stays.early.clear()  # Early removals concern missing events, not the view.
        assert_shows(state, part)


@given(acts, skews)
def test_collection_at_any_point_changes_no_view(script: list[Act], skew: list[int]) -> None:
    def sync_and_collect(members: list[Site]) -> None:
        for site in members:
            site.learn_vectors(*members)
            site.collect()
            assert_shows(site.state, list(site.log.values()))

    world = play(script, skew, between=sync_and_collect)
    for site in world.sites:
        site.take(*world.events)
        assert_shows(site.state, world.events)
    for _ in range(2):
        for site in world.sites:
            site.learn_vectors(*world.sites)
            site.collect()
    for site in world.sites:
        stays = site.state.stays
        tombstones = [
            tombstone for plate in stays.plates() for tombstone in stays.tombstones_of(plate)
        ]
        assert all(hidden_by(stays, tombstone) for tombstone in tombstones), (
            "all sites have all events, so nothing is pending"
        )
        assert site.state.stays.stay_count <= sum(
            1 for event in world.events if isinstance(event.body, Enter | Correction)
        )
        assert_shows(site.state, world.events)


@given(acts, skews, st.booleans())
def test_a_snapshot_joined_into_any_state_is_the_union_of_their_events(
    script: list[Act], skew: list[int], collects: bool
) -> None:
    def maybe_collect(members: list[Site]) -> None:
        for site in members if collects else ():
            site.learn_vectors(*members)
            site.collect()

    world = play(script, skew, between=maybe_collect)
    for source in world.sites:
        frozen = source.snapshot()
        for target in world.sites:
            if target is source:
                continue
            union = {**target.log, **source.log}
            twin = replayed(target)
            twin.join_snapshot(frozen)
            assert_shows(twin.state, list(union.values()))
            assert twin.state.context == context_of(union)
            assert not set(twin.state.stays.early) & set(union)
            once = (twin.state.checksum(), dict(twin.state.stays.early), twin.state.context.parts())
            twin.join_snapshot(frozen)
            again = (
                twin.state.checksum(),
                dict(twin.state.stays.early),
                twin.state.context.parts(),
            )
            assert once == again
            back = replayed(source)
            back.join_snapshot(target.snapshot())
            assert back.state.checksum() == twin.state.checksum()
            assert set(back.state.stays.early) == set(twin.state.stays.early)
            for event in world.events:
                twin.state.apply(event)
            assert_shows(twin.state, world.events)


@given(acts, skews, st.data())
def test_snapshots_interleaved_with_events_and_collection_keep_every_view_correct(
    script: list[Act], skew: list[int], data: st.DataObject
) -> None:
    """A snapshot is taken at one time and joined later, with events and collection in between."""
    in_flight: list[tuple[int, Site, object]] = []
    moves = data.draw(st.lists(st.tuples(st.integers(0, 2), st.integers(0, 2)), max_size=10))

    def transfer(members: list[Site]) -> None:
        for site in members:
            site.learn_vectors(*members)
            site.collect()
        if moves:
            source, target = (members[place] for place in moves.pop())
            in_flight.append((len(moves) % 3, target, (source.snapshot(), dict(source.log))))
        for waiting in list(in_flight):
            steps, target, (frozen, log) = waiting  # type: ignore[misc]
            in_flight.remove(waiting)
            if steps:
                in_flight.append((steps - 1, target, (frozen, log)))
                continue
            target.join_snapshot(frozen)
            target.log.update(log)
            assert_shows(target.state, list(target.log.values()))

    world = play(script, skew, between=transfer)
    for site in world.sites:
        site.take(*world.events)
        assert_shows(site.state, world.events)


def replayed(site: Site) -> Site:
    """A site with the same id and events, restored from a snapshot."""
    twin = Site(site.id, site.clock)
    twin.join_snapshot(site.snapshot())
    twin.log = dict(site.log)
    assert view(twin.state) == view(site.state)
    return twin


def context_of(events: dict[Dot, Event]) -> CausalContext:
    context = CausalContext()
    for origin, seq in events:
        context.add(origin, seq)
    return context


# --- the log -----------------------------------------------------------------------------------

held_dots = st.lists(st.tuples(st.integers(1, 4), st.integers(1, 12)), max_size=30)


def packed(origin: int, seq: int) -> bytes:
    return b"%d.%d" % (origin, seq) + b"x" * (seq * 7 % 11)


LONGEST_EVENT = max(len(packed(4, seq)) for seq in range(1, 13))
BUDGET_MIN = RUN_OVERHEAD_BYTES + EVENT_OVERHEAD_BYTES + LONGEST_EVENT
"""A run with one event. A node never has a smaller budget."""


@given(held_dots, held_dots, st.integers(BUDGET_MIN, 40 * BUDGET_MIN))
def test_with_any_budget_repeated_replies_bring_a_peer_to_the_holders_context(
    holder_dots: list[Dot], peer_dots: list[Dot], budget: int
) -> None:
    log, holder, peer = EventLog(), CausalContext(), CausalContext()
    for each in (*holder_dots, *peer_dots[::2]):
        holder.add(*each)
        log.add(*each, packed(*each))
    for each in peer_dots:
        peer.add(*each)
    wanted = holder.copy()
    wanted.join(peer)
    for _ in range(len(holder_dots) + len(peer_dots) + 1):
        runs, more, behind = log.missing_runs(holder, peer, budget)
        assert not behind
        size = len(runs) * RUN_OVERHEAD_BYTES
        for run in runs:
            for place, event in enumerate(run.events):
                assert event == packed(run.origin, run.first + place)
                assert peer.add(run.origin, run.first + place), "sent though the peer has it"
                size += len(event) + EVENT_OVERHEAD_BYTES
        assert size <= budget
        assert more == (peer != wanted), "`more` is set exactly if events remain"
        if not more:
            break
        assert runs, "no progress"
    assert peer == wanted


def test_a_peer_that_lacks_trimmed_events_is_behind_and_gets_the_rest() -> None:
    log, holder = EventLog(), CausalContext({1: 5, 2: 5})
    for origin in (1, 2):
        for seq in range(1, 6):
            log.add(origin, seq, packed(origin, seq))
    log.raise_floor(1, 3)
    runs, more, behind = log.missing_runs(holder, CausalContext({1: 2, 2: 3}), 10_000)
    assert behind
    assert not more
    assert [(run.origin, run.first, run.last) for run in runs] == [(2, 4, 5)]
    _, _, behind = log.missing_runs(holder, CausalContext({1: 3, 2: 3}), 10_000)
    assert not behind


def test_a_busy_origin_does_not_starve_the_others() -> None:
    log, holder = EventLog(), CausalContext({1: 500, 2: 2})
    for seq in range(1, 501):
        log.add(1, seq, b"x" * 20)
    for seq in (1, 2):
        log.add(2, seq, b"y" * 20)
    runs, more, _ = log.missing_runs(holder, CausalContext(), 400)
    assert more
    assert {run.origin for run in runs} == {1, 2}


def test_a_holder_without_the_event_in_its_log_reports_the_peer_as_behind() -> None:
    """The holder has the event only from a snapshot with gaps, so its log cannot supply it."""
    log, holder = EventLog(), CausalContext({1: 3})
    log.raise_floor(1, 3)
    holder.add(1, 5)
    runs, _, behind = log.missing_runs(holder, CausalContext({1: 3}), 10_000)
    assert not runs
    assert behind
