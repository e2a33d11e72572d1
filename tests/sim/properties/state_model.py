"""Random histories of several replicas, to compare their state with `specification`."""

from collections.abc import Callable
from typing import NamedTuple

from hypothesis import strategies as st

from parkingd.core.cars.stay_hashes import StaySums
from parkingd.core.events.kinds import Event
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Dot
from tests.sim.properties.specification import cars_inside
from tests.support.sites import Site, sites

PLATES = ("P", "Q", "R")
CAUSES = (b"1" * 16, b"2" * 16, None, None, None)


def view(state: LotState) -> dict[str, set[Dot]]:
    shown: dict[str, set[Dot]] = {}
    for stay in state.stays.all_visible():
        shown.setdefault(stay.plate, set()).add((stay.origin, stay.seq))
    return shown


def assert_shows(state: LotState, events: list[Event]) -> None:
    """Assert that the view equals the specification, and that every counter equals a full scan."""
    expected = cars_inside(events)
    stays = state.stays
    assert view(state) == expected
    for plate in PLATES:
        shown = stays.visible(plate)
        assert {(stay.origin, stay.seq) for stay in shown} == expected.get(plate, set())
    assert set(stays.conflicts) == {plate for plate, shown in expected.items() if len(shown) > 1}
    visible = list(stays.all_visible())
    assert stays.visible_count == len(visible)
    assert stays.stay_count == sum(len(stays.stays_of(plate)) for plate in stays.plates())
    assert stays.tombstone_count == sum(len(stays.tombstones_of(plate)) for plate in stays.plates())
    scanned = StaySums()
    scanned.add(visible)
    assert stays.sums == scanned


class World(NamedTuple):
    """The result of a script."""

    sites: list[Site]
    events: list[Event]


Act = tuple[str, int, str, int]
"""(action, site, plate, a number whose meaning depends on the action)."""
acts = st.lists(
    st.tuples(
        st.sampled_from(
            ("enter", "enter", "enter", "exit", "exit", "correct", "remove", "give", "give", "sync")
        ),
        st.integers(0, 3),
        st.sampled_from(PLATES),
        st.integers(0, 2**16),
    ),
    max_size=24,
)
skews = st.lists(st.integers(-3, 3), min_size=4, max_size=4)


def may_correct(members: list[Site], site: Site, old: str, new: str) -> bool:
    """Whether the specification defines the result of this correction. It remembers every exit,
    but a tombstone that was collected cannot hide a stay that gets its plate afterwards."""
    visible = site.state.stays.visible(old)
    if len(visible) != 1:
        return False
    collected = (tombstone for member in members for tombstone in member.collected)
    return not any(
        tombstone.plate == new and tombstone.time >= visible[0].time for tombstone in collected
    )


def play(
    script: list[Act],
    skew: list[int],
    *,
    count: int = 3,
    between: Callable[[list[Site]], None] = lambda _: None,
) -> World:
    """Execute the script. ``between`` is called after each action."""
    members = sites(count, skew)
    events = list(members[0].log.values())
    for what, who, plate, number in script:
        site = members[who % count]
        known = site.seq
        if what == "enter":
            cause = CAUSES[number % len(CAUSES)]
            if cause is None or site.state.stays.request_effect(cause) is None:
                site.enter(plate, cause)  # A node never executes a remembered request again.
        elif what == "exit":
            site.exit(plate)
        elif what == "remove" and site.state.stays.stays_of(plate):
            site.remove(plate)
        elif what == "correct" and may_correct(members, site, plate, PLATES[number % 3]):
            site.correct(plate, PLATES[number % 3])
        elif what == "give":
            site.take(events[number % len(events)])
        elif what == "sync":
            site.take(*members[number % count].log.values())
        events += [site.log[site.id, seq] for seq in range(known + 1, site.seq + 1)]
        between(members)
    return World(members, events)
