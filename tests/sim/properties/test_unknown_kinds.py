"""Events of an unknown kind take effect once the site is upgraded.

Some events of a random script have a kind that the older sites do not know. Those sites receive all
events in any order, and join snapshots of each other and of a site that knows every kind. After
their upgrade, the view must equal that of the naive reference in `test_state`.
"""

from hypothesis import given
from hypothesis import strategies as st

from parkingd.core.events.kinds import Correction, Enter, Event, Exit, Removal, Unknown
from parkingd.core.time.ids import Dot
from tests.sim.properties.state_model import Act, acts, assert_shows, play, skews
from tests.support.sites import Clock, Site, dot


def unread(event: Event) -> Event:
    """The event as seen by a site that does not know its kind."""
    return event._replace(body=Unknown(13, b"its bytes"))


def upgrade(site: Site, known: dict[Dot, Event]) -> None:
    for each in list(site.state.unknown.events):
        site.state.apply_unknown(known[each])
    assert not site.state.unknown.events
    assert site.state.unknown.is_checksum_complete


@given(acts, skews, st.data())
def test_unknown_events_take_effect_as_if_they_had_just_arrived(
    script: list[Act], skew: list[int], data: st.DataObject
) -> None:
    world = play(script, skew)
    known = {dot(event): event for event in world.events}
    cars = [e for e in world.events if isinstance(e.body, Enter | Exit | Removal | Correction)]
    later = {dot(event) for event in cars if data.draw(st.booleans())}
    newer, *older = (Site(100 + number, Clock()) for number in range(3))
    for event in data.draw(st.permutations(world.events)):
        for site in (newer, *older):
            if data.draw(st.booleans()):
                is_unread = site is not newer and dot(event) in later
                site.state.apply(unread(event) if is_unread else event)
    for source, target in data.draw(
        st.lists(st.sampled_from([(0, 1), (1, 0), (1, 2), (2, 1), (2, 0), (0, 2)]), max_size=4)
    ):
        three = (newer, *older)
        three[target].join_snapshot(three[source].snapshot())
        if target == 0:
            upgrade(newer, known)
    for site in (newer, *older):
        upgrade(site, known)
        for event in world.events:
            site.state.apply(event)
        assert_shows(site.state, world.events)
        assert not site.state.stays.early
