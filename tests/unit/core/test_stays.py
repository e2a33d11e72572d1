"""Which cars are inside after each pair of entry, exit and correction, ordered or concurrent.

The rules are those of docs/internals/cars.md#stays-and-tombstones. ``a -> b`` is written as one
site doing both, ``a || b`` as two sites that exchange events afterwards.
"""

from random import Random

import pytest

from parkingd.core.events.kinds import Event
from parkingd.core.events.records import Stay
from parkingd.core.plates.normalization import unreadable_key
from tests.support.sites import Site, dot, dots, sites

CAUSE = bytes(range(16))


def exchange(*members: Site) -> None:
    """Deliver all events to all sites, in different orders."""
    events = [event for site in members for event in site.log.values()]
    for place, site in enumerate(members):
        site.take(*(events if place % 2 else reversed(events)))


def shown_everywhere(*members: Site, plate: str = "P") -> set[tuple[int, int]]:
    """The visible stays after an exchange. Fails if the sites have not converged."""
    exchange(*members)
    views = [site.shown(plate) for site in members]
    assert all(view == views[0] for view in views)
    assert len({site.state.checksum() for site in members}) == 1
    return views[0]


def conflicts(*members: Site) -> list[list[str]]:
    return [sorted(site.state.stays.conflicts) for site in members]


# --- one plate, two operations ---------------------------------------------------------------


def test_an_exit_removes_the_entry_that_it_saw_and_a_late_duplicate_does_not_revive_it() -> None:
    a, b = sites(2)
    enter = a.enter()
    leave = a.exit()
    b.take(leave, enter, enter)
    assert shown_everywhere(a, b) == set()


def test_an_entry_after_an_exit_it_saw_is_inside_whatever_the_clocks_say() -> None:
    a, b = sites(2, skews=(20, 0))
    a.enter()
    leave = a.exit()
    b.take(*a.log.values())
    enter = b.enter()
    assert enter.time > leave.time
    assert shown_everywhere(a, b) == dots(enter)


def test_a_later_concurrent_exit_hides_an_entry() -> None:
    a, b = sites(2)
    a.enter()
    b.exit()
    assert shown_everywhere(a, b) == set()


def test_an_entry_later_than_a_concurrent_exit_is_inside() -> None:
    a, b = sites(2)
    b.exit()
    enter = a.enter()
    assert shown_everywhere(a, b) == dots(enter)


def test_an_entry_and_an_exit_with_equal_times_are_ordered_the_same_everywhere() -> None:
    a, b = sites(2, skews=(0, -1))
    enter, leave = a.enter(), b.exit()
    assert enter.time == leave.time
    assert shown_everywhere(a, b) == set()


def test_two_concurrent_entries_are_a_conflict_and_count_twice() -> None:
    a, b = sites(2)
    first, second = a.enter(), b.enter()
    assert shown_everywhere(a, b) == dots(first, second)
    assert conflicts(a, b) == [["P"], ["P"]]
    assert a.state.stays.visible_count == 2


def test_of_two_concurrent_entries_with_an_exit_between_only_the_later_is_inside() -> None:
    a, b = sites(2)
    a.enter()
    b.exit()
    second = b.enter()
    assert shown_everywhere(a, b) == dots(second)
    assert conflicts(a, b) == [[], []]


def test_an_entry_supersedes_the_stay_that_it_saw() -> None:
    a, b = sites(2)
    b.take(a.enter())
    second = b.enter()
    assert shown_everywhere(a, b) == dots(second)
    assert conflicts(a, b) == [[], []]


def test_two_concurrent_exits_of_one_stay_converge() -> None:
    a, b, c = sites(3)
    enter = a.enter()
    b.take(enter)
    c.take(enter)
    b.exit()
    c.exit()
    assert shown_everywhere(a, b, c) == set()


def test_an_exit_closes_both_stays_of_a_conflict_that_it_saw() -> None:
    a, b = sites(2)
    a.enter()
    b.enter()
    exchange(a, b)
    a.exit()
    assert shown_everywhere(a, b) == set()
    assert conflicts(a, b) == [[], []]


def test_an_exit_of_an_unknown_car_is_a_tombstone_and_no_error() -> None:
    a, b = sites(2)
    leave = a.exit()
    assert shown_everywhere(a, b) == set()
    assert [tombstone.seq for tombstone in b.state.stays.tombstones_of("P")] == [leave.seq]


def test_a_removal_leaves_no_tombstone_and_cannot_hide_an_entry_it_did_not_know() -> None:
    a, b = sites(2)
    a.enter()
    unseen = b.enter()
    a.remove()
    assert shown_everywhere(a, b) == dots(unseen)
    assert a.state.stays.tombstone_count == 0


def test_a_removal_of_one_dot_settles_a_conflict() -> None:
    a, b = sites(2)
    wrong, right = a.enter(), b.enter()
    exchange(a, b)
    a.remove(only=wrong)
    assert shown_everywhere(a, b) == dots(right)
    assert conflicts(a, b) == [[], []]


# --- causes ----------------------------------------------------------------------------------


def test_stays_of_one_cause_are_one_car_and_no_conflict() -> None:
    a, b = sites(2)
    a.enter(cause=CAUSE)
    second = b.enter(cause=CAUSE)
    assert shown_everywhere(a, b) == dots(second)
    assert conflicts(a, b) == [[], []]
    assert a.state.stays.visible_count == 1
    assert a.state.stays.stay_count - a.state.stays.visible_count == 1


def test_an_exit_that_saw_one_stay_of_a_cause_closes_the_later_ones_it_did_not_see() -> None:
    a, b = sites(2)
    a.enter(cause=CAUSE)
    a.exit()
    late = b.enter(cause=CAUSE)
    assert late.time > max(event.time for event in a.log.values())
    assert shown_everywhere(a, b) == set()


def test_two_concurrent_corrections_of_one_stay_are_one_car() -> None:
    a, b = sites(2)
    b.take(a.enter("P"))
    _, second = a.correct("P", "Q"), b.correct("P", "R")
    exchange(a, b)
    assert shown_everywhere(a, b, plate="P") == set()
    assert shown_everywhere(a, b, plate="Q") == set()
    assert shown_everywhere(a, b, plate="R") == dots(second)
    assert a.state.stays.visible_count == 1


def test_an_exit_under_the_misread_plate_closes_the_corrected_stay() -> None:
    a, b = sites(2)
    b.take(a.enter("P"))
    a.correct("P", "Q")
    b.exit("P")
    assert shown_everywhere(a, b, plate="Q") == set()
    assert a.state.stays.visible_count == b.state.stays.visible_count == 0


def test_an_exit_under_one_of_two_corrected_plates_closes_the_car_under_both() -> None:
    a, b = sites(2)
    b.take(a.enter("P"))
    a.correct("P", "Q")
    b.correct("P", "R")
    a.exit("Q")
    assert shown_everywhere(a, b, plate="Q") == set()
    assert shown_everywhere(a, b, plate="R") == set()


def test_a_car_that_has_left_stays_outside_when_its_request_is_recorded_again() -> None:
    """C was paused with the request in its socket, and knows neither the entry nor the exit."""
    a, b, c = sites(3)
    a.enter(cause=b"r" * 16)
    b.exit()
    c.enter(cause=b"r" * 16)
    assert shown_everywhere(a, b, c) == set()


def test_a_later_exit_inherits_the_causes_of_the_tombstones_it_replaces() -> None:
    a, b = sites(2)
    a.enter(cause=CAUSE)
    a.exit()
    a.exit()
    assert a.state.stays.tombstone_count == 1
    b.enter(cause=CAUSE)
    assert shown_everywhere(a, b) == set()


@pytest.mark.parametrize("is_corrected_first", [True, False])
@pytest.mark.parametrize("leaves_first", [True, False])
def test_a_corrected_car_that_left_at_another_node_is_not_inside_under_the_misread_plate(
    is_corrected_first: bool, leaves_first: bool
) -> None:
    """One request was recorded at two nodes as P. One of them learns that the car is Q, the other
    one sees Q leave."""
    a, b = sites(2)
    a.enter("P", cause=CAUSE)
    if not is_corrected_first:
        b.enter("P", cause=CAUSE)
    if leaves_first:
        b.exit("Q")
    a.correct("P", "Q")
    if is_corrected_first:
        b.enter("P", cause=CAUSE)
    if not leaves_first:
        b.exit("Q")
    assert shown_everywhere(a, b, plate="P") == set()
    assert shown_everywhere(a, b, plate="Q") == set()


def test_a_removal_also_removes_the_duplicate_of_its_request_on_another_node() -> None:
    a, b = sites(2)
    a.enter(cause=CAUSE)
    b.enter(cause=CAUSE)
    a.remove()
    assert shown_everywhere(a, b) == set()


def test_a_removal_does_not_close_a_concurrent_correction() -> None:
    a, b = sites(2)
    b.take(a.enter("P", cause=CAUSE))
    a.remove("P")
    corrected = b.correct("P", "Q")
    assert shown_everywhere(a, b, plate="Q") == dots(corrected)


def test_a_corrected_car_that_comes_again_leaves_no_misread_plate_behind() -> None:
    a, b = sites(2)
    a.enter("P", cause=CAUSE)
    b.enter("P", cause=CAUSE)
    a.correct("P", "Q")
    again = a.enter("Q")
    assert shown_everywhere(a, b, plate="P") == set()
    assert shown_everywhere(a, b, plate="Q") == dots(again)


@pytest.mark.parametrize("site", [0, 1])
def test_another_car_with_the_misread_plate_does_not_affect_the_corrected_car(site: int) -> None:
    """Also at the node that recorded the misread plate, and has not received the correction."""
    a, b = sites(2)
    a.enter("P", cause=CAUSE)
    b.enter("P", cause=CAUSE)
    corrected = a.correct("P", "Q")
    (a, b)[site].enter("P")
    (a, b)[site].exit("P")
    assert shown_everywhere(a, b, plate="P") == set()
    assert shown_everywhere(a, b, plate="Q") == dots(corrected)


def test_an_exit_of_the_misread_plate_after_an_exchange_keeps_the_corrected_car() -> None:
    a, b = sites(2)
    a.enter("P", cause=CAUSE)
    b.enter("P", cause=CAUSE)
    corrected = a.correct("P", "Q")
    exchange(a, b)
    a.exit("P")
    assert shown_everywhere(a, b, plate="Q") == dots(corrected)


# --- ambiguity -------------------------------------------------------------------------------


def at_once(site: Site, act: str) -> Event:
    """Perform this operation in the same clock step as the previous one."""
    site.clock.steps -= 1
    event = getattr(site, act)()
    assert isinstance(event, Event)
    return event


@pytest.mark.parametrize(("first", "second"), [("enter", "exit"), ("exit", "enter")])
def test_a_concurrent_entry_and_exit_close_in_time_are_reported_as_ambiguous(
    first: str, second: str
) -> None:
    a, b = sites(2)
    getattr(a, first)()
    at_once(b, second)
    exchange(a, b)
    assert set(a.state.stays.anomalies) == set(b.state.stays.anomalies) == {"P"}


@pytest.mark.parametrize(("first", "second"), [("enter", "exit"), ("exit", "enter")])
def test_an_entry_and_an_exit_of_one_node_are_never_ambiguous(first: str, second: str) -> None:
    a, b = sites(2)
    getattr(a, first)()
    at_once(a, second)
    exchange(a, b)
    assert not a.state.stays.anomalies
    assert not b.state.stays.anomalies


def test_an_entry_and_an_exit_ten_seconds_apart_are_not_ambiguous() -> None:
    a, b = sites(2)
    a.enter()
    b.exit()
    exchange(a, b)
    assert not a.state.stays.anomalies


# --- damage ----------------------------------------------------------------------------------


def test_a_record_restored_in_place_of_a_damaged_one_stays_on_the_disk() -> None:
    """A batch applies deletions after insertions, so the dot must not be in both."""
    a, _ = sites(2)
    sound = a.enter(cause=CAUSE)
    stays = a.state.stays
    (stay,) = stays.visible("P")
    stays.discard(stay)
    assert dot(sound) in stays.unsaved.dropped
    assert stays.request_effect(CAUSE) is None, "a discarded record leaves no request effect"
    stays.restore(stay)
    assert dot(sound) not in stays.unsaved.dropped
    assert a.shown() == dots(sound)
    assert stays.request_effect(CAUSE) is not None


# --- idempotence -------------------------------------------------------------------------------


def test_applying_any_event_again_changes_nothing() -> None:
    a, b = sites(2)
    b.take(a.enter())
    b.exit()
    b.enter()
    b.correct("P", "Q")
    exchange(a, b)
    before = (
        a.snapshot(),
        a.state.checksum(),
        a.state.stays.visible_count,
        a.state.stays.tombstone_count,
    )
    a.take(*b.log.values()).take(*a.log.values())
    after = (
        a.snapshot(),
        a.state.checksum(),
        a.state.stays.visible_count,
        a.state.stays.tombstone_count,
    )
    assert before == after
    assert dot(next(iter(b.log.values()))) in a.log


# --- queries -----------------------------------------------------------------------------------


def test_the_cached_oldest_stays_remain_correct_as_cars_enter_and_leave() -> None:
    (a,) = sites(1)
    rng = Random(1)
    inside: dict[str, int] = {}
    for step in range(3_000):
        plate = f"P{rng.randrange(1_500)}"
        if plate in inside:
            a.exit(plate)
            del inside[plate]
        else:
            inside[plate] = a.enter(plate).time
        if step % 97 == 0:
            count = rng.choice((1, 5, 400, 2_000))
            oldest = [stay.plate for stay in a.state.stays.oldest(count)]
            assert oldest == sorted(inside, key=inside.__getitem__)[:count]


def test_a_backdated_stay_is_among_the_oldest() -> None:
    (a,) = sites(1)
    for number in range(2_000):
        a.enter(f"P{number}")
    (first,) = a.state.stays.oldest(1)
    a.state.stays.add_stay(Stay(9_000, 1, first.time - (1 << 16), "EARLIER", 1, None))
    assert [stay.plate for stay in a.state.stays.oldest(2)] == ["EARLIER", first.plate]


def test_cars_without_a_readable_plate_are_found_among_all_others() -> None:
    (a,) = sites(1)
    keys = [unreadable_key(bytes([number])) for number in range(3)]
    for plate in ("KA1", keys[0], "NOPLATE", "NOPLATE1", keys[1], "XNOPLATE12345678", keys[2]):
        a.enter(plate)
    assert a.state.stays.unreadable_plates() == keys
    a.exit(keys[1])
    assert a.state.stays.unreadable_plates() == [keys[0], keys[2]]
