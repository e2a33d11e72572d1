"""The checksums are part of the wire protocol: their values are fixed, and cover every field."""

import pytest

from parkingd.core.events.canonical import METADATA_FIELDS
from parkingd.core.events.kinds import (
    ACCESS_ALLOWED,
    Claim,
    Enter,
    Event,
    Found,
    Join,
    Listing,
    Setting,
)
from parkingd.core.events.terms import BookedPeriod, Terms
from parkingd.core.state.lot_state import LotState

HEART = "\U0001fa77"
"""Python 3.11 escapes this character in a `repr`, and later versions do not."""

TERMS = Terms(5, "mon-fri", "07:00-19:00", "UTC", "P17", "Example Ltd")
JOIN = Join("gary", False, 5, 7)
FOUND = Found(b"lot-0123456789ab", 100, 4, "local")
CLAIM = Claim(1, 2, "gary", 3, 0, "joe")
SETTING = Setting("title", "Märkt's", b"set-0123456789ab", "renamed", "old", "desk", "hash")
ENTER = Enter("KA1", 1, b"car-0123456789ab", (), None, 9, 1, ("anna", "red"))
LISTING = Listing("KB2", ACCESS_ALLOWED, (), 99, "season", "bäy '12'", TERMS)
BODIES = (JOIN, FOUND, CLAIM, SETTING, ENTER, LISTING)


def state_of(*changed):
    """The state after `BODIES`, with these in place of the bodies of their kinds."""
    state, by_kind = LotState(), {type(body): body for body in (*BODIES, *changed)}
    for seq, body in enumerate(by_kind.values(), 1):
        state.apply(Event(7, seq, 1_000 + seq, body))
    return state


def test_the_checksums_do_not_depend_on_the_version_of_python():
    state = state_of(SETTING._replace(value=HEART), LISTING._replace(reason=HEART))
    assert (state.checksum().hex(), state.list_checksum()) == (
        "3c6f8ddcb66c563d29030044468a1778",
        12183315339976323149,
    )


def other(value):
    if value is None:
        return BookedPeriod("season", 5, None)
    if value == ():
        return (0,)
    if isinstance(value, bool):
        return not value
    return value + 1 if isinstance(value, int) else value[::-1] or "word"


def with_each_field_changed(body, *fields):
    return [body._replace(**{it: other(getattr(body, it))}) for it in fields or body._fields]


@pytest.mark.parametrize(
    "changed",
    [
        *(it for body in (JOIN, FOUND, CLAIM, SETTING) for it in with_each_field_changed(body)),
        *with_each_field_changed(ENTER, "plate", "gate", "cause", "since", "flags", "later"),
        *with_each_field_changed(LISTING, "plate", "access", "until", "group", "reason"),
        *(LISTING._replace(terms=it) for it in with_each_field_changed(TERMS)),
    ],
)
def test_a_change_of_any_field_changes_the_checksum(changed):
    assert state_of(changed).combined_checksum() != state_of().combined_checksum()


@pytest.mark.parametrize("kind", METADATA_FIELDS)
def test_the_canonical_encoding_names_every_field_of_the_metadata(kind):
    """A new field needs a new level before the checksums may cover it."""
    _, names = METADATA_FIELDS[kind]
    assert names == kind._fields
