"""Which blocks a flag's word leaves alone, and which periods lie beneath them."""

import pytest

from parkingd.core.cars.blocks import beneath, protected
from parkingd.core.cars.tickets import EXPLICIT, Ticket
from parkingd.core.events.terms import Booking

NOW_MS = 10
TICKET, BLOCK = Ticket(group="staff"), Ticket(True, block_source=EXPLICIT)


def test_only_unexpired_blocks_are_protected():
    periods = [BLOCK.during((0, NOW_MS)), TICKET.during((NOW_MS, 20)), BLOCK.during((20, 30))]
    assert protected(periods, "hotel", NOW_MS, has_blocking_flag=True) == periods[2:]


@pytest.mark.parametrize(("booking", "start"), [(None, 20), (Booking("staff", 20, 40), 30)])
def test_a_ticket_continues_beneath_a_block_and_a_booking_does_not(booking, start):
    block, later = BLOCK.during((20, 30)), TICKET._replace(booking=booking).during((30, 40))
    assert beneath([block, later], [block]) == [later.during((start, 40))]


def test_a_renewal_that_no_block_interrupts_stays_a_period_of_its_own():
    tickets, block = [TICKET.during((0, 20)), TICKET.during((20, 30))], BLOCK.during((40, 50))
    assert beneath([*tickets, block], [block]) == tickets
