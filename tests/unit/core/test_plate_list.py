"""Which entries of the list apply to a car or a holder, and what an erasure does to them."""

import pytest

from parkingd.core.events.erased import ALL_PLATES, erased_event, erased_key, erasure_register
from parkingd.core.events.kinds import ACCESS_ALLOWED, ACCESS_NONE, Listing, Setting
from parkingd.core.events.terms import BookedPeriod, Terms
from parkingd.core.plates.normalization import REGION_MARK
from tests.support.sites import START_MS, dot, sites

GERMAN, FRENCH = (f"KA1{REGION_MARK}{it}" for it in "DF")


def allow(site, plate, group="", until=None, **terms):
    return site.mint(Listing(plate, ACCESS_ALLOWED, (), until, group, terms=Terms(**terms)))


def erase(site, plate):
    return site.mint(Setting(erasure_register(erased_key(plate)), 1, None))


@pytest.mark.parametrize(("car", "group"), [(GERMAN, "staff"), ("KA1", "staff"), (FRENCH, None)])
def test_the_only_entry_of_a_text_does_not_apply_to_a_car_of_another_region(car, group):
    (a,) = sites(1)
    allow(a, GERMAN, "staff")
    assert a.state.rights_of(car, START_MS).group == group


@pytest.mark.parametrize(("own_group", "group"), [("hotel", "guests"), ("staff", "staff")])
def test_only_a_piece_of_a_booking_yields_to_the_ticket_of_another_spelling(own_group, group):
    """Version 0.6.0 copies the field ``booking`` to periods of other groups."""
    (a,) = sites(1)
    allow(a, "KA1", "guests")
    allow(a, GERMAN, own_group, booking=BookedPeriod("hotel", 0, None))
    assert a.state.rights_of(GERMAN, START_MS).group == group


def test_a_holder_has_each_plate_once_and_no_expired_one():
    (a,) = sites(1)
    allow(a, "OLD1", until=START_MS, holder="Flat 1")
    allow(a, "KA1", until=START_MS + 1, holder="Flat 1")
    allow(a, "KA1", from_ms=2 * START_MS, holder="Flat 1")
    found = a.state.plate_list.of_holder("Flat 1", START_MS)
    assert [(key, len(periods)) for key, periods in found] == [("KA1", 2)]


def test_a_change_under_the_erased_key_removes_the_entry_before_the_erasure_arrives():
    a, b = sites(2)
    b.take(entry := allow(a, "KA1"))
    b.take(a.mint(Listing(erased_key("KA1"), ACCESS_NONE, (dot(entry),))))
    assert b.state.plate_list.of_text("KA1") == ()


def test_an_erasure_that_arrives_late_keeps_the_entries_written_after_it():
    a, b = sites(2)
    allow(b, "KA1", "old")
    erasure = erase(a, "KA1")
    allow(b, "KA1", "new")
    b.take(erasure)
    assert [it.group for it in b.state.plate_list.of_text("KA1")] == ["new"]


def test_an_entry_under_an_erased_key_is_not_taken_from_a_snapshot():
    a, b = sites(2)
    allow(a, erased_key("KA1"))
    assert not b.join_snapshot(a.snapshot()).state.plate_list.entries


def test_the_list_has_no_checksum_while_an_erasure_is_ahead_of_the_clock():
    a, b = sites(2, skews=(100_000, 0))
    b.state.clock.limit(START_MS)
    b.take(erasure := erase(a, "KA1"))
    allow(b, "KA1")
    assert b.state.list_checksum() is None
    b.state.erasures.finish(erasure.time)
    assert not b.state.plate_list.entries
    b.state.erasures.extend(erasure.time)
    assert b.state.list_checksum() == a.state.list_checksum() == 0


def test_the_list_has_no_checksum_while_an_erased_entry_awaits_its_erasure():
    """B and C have the same events, but C got the entry from a log without the plate."""
    a, b, c = sites(3)
    b.take(entry := allow(a, "KA1"))
    c.take(erased_event(entry, ALL_PLATES))
    assert b.state.context == c.state.context
    assert b.state.list_checksum()
    assert c.state.list_checksum() is None
    erasure = erase(a, "KA1")
    assert b.take(erasure).state.list_checksum() == c.take(erasure).state.list_checksum() == 0
