"""Which booking and which source of a block a written period has."""

import pytest

from parkingd.core.cars.tickets import BY_WORD, EXPLICIT, Ticket, attributed, written
from parkingd.core.events.terms import Booking

NOW_MS = 10
BLOCK = Ticket(True, 50, from_ms=20)


def piece(start, end):
    return Ticket(group="hotel", booking=Booking("hotel", start, end)).during((start, end))


@pytest.mark.parametrize(
    ("change", "source"),
    [
        ({}, BY_WORD),
        ({"until_ms": 40}, BY_WORD),
        ({"until_ms": 60}, EXPLICIT),
        ({"from_ms": 15}, EXPLICIT),
        ({"reason": "stolen"}, EXPLICIT),
    ],
)
def test_a_block_keeps_its_source_only_if_a_row_repeats_or_shortens_it(change, source):
    listed = [BLOCK._replace(block_source=BY_WORD)]
    assert attributed(BLOCK._replace(**change), listed).block_source == source


def test_a_write_drops_the_source_that_an_old_version_has_copied_to_a_ticket():
    listed, row = [Ticket(block_source=BY_WORD)], Ticket(reason="bay 2")
    assert written(listed, row, ("is_denied",), NOW_MS) == [row]


def test_a_piece_that_replaces_the_piece_of_another_booking_keeps_its_own_booking():
    assert written([piece(20, 50)], piece(30, 50), (), NOW_MS) == [piece(30, 50)]
