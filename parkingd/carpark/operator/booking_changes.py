"""The requests with ``only_group``, which add, move or cancel a booking (`core.cars.bookings`)."""

from parkingd.carpark.operator.list_warnings import ENTRY_EXPIRED, without_hours
from parkingd.carpark.operator.list_writes import ListWrite, refusal
from parkingd.carpark.readings.car_repairs import invalid_plate
from parkingd.core.cars.bookings import Rebooking, is_foreign
from parkingd.core.cars.tickets import NEVER_VALID, Ticket, uncovered
from parkingd.core.plates.normalization import UNREAD_WORDS, normalise_plate
from parkingd.core.remarks import Coded
from parkingd.protocol.api.commands import ListPlate, UnlistPlate
from parkingd.protocol.api.outcomes import Change, Failure


def book(write: ListWrite, command: ListPlate, now_ms: int) -> Change | Failure:
    """Add or move a booking. The response names the time that was left out."""
    key, new = normalise_plate(command.row.plate), command.row.ticket
    if key is None or key in UNREAD_WORDS:
        return invalid_plate(command.row.plate)
    if new.start >= new.end:
        return refusal(NEVER_VALID)
    if not new.terms.is_weekly:
        new = new._replace(zone="")
    starts = {new.start, new.start if command.period_ms is None else command.period_ms}
    left_out = write.rebook(key, Rebooking(command.only_group, starts, new))
    if write.failed:
        return refusal(write.failed[0][1])
    warnings = [_left_out(write, key, it, new.group) for it in left_out]
    if new.end <= now_ms:
        warnings.append(ENTRY_EXPIRED)
    else:
        warnings += without_hours(new, now_ms)
    if spans := uncovered((max(new.start, now_ms), new.end), left_out):
        what = f"the booking of {key} is {write.in_words([new.during(it) for it in spans])}"
    else:
        what = f"nothing is booked for {key}"
    return Change((), tuple(write.created), (*warnings, *write.warnings()), what)


def cancel(write: ListWrite, command: UnlistPlate) -> Change | Failure:
    """Cancel a booking. It is no error if there is none, because the request may be a retry."""
    key, group = normalise_plate(command.plate), command.only_group
    if key is None:
        return invalid_plate(command.plate)
    assert command.period_ms is not None
    write.rebook(key, Rebooking(group, {command.period_ms}))
    if not write.created:
        text = f"{key} has no booking of the group {group} with this start"
        warning = Coded(text, "booking_not_found", plate=key, group=group)
        return Change((), (), (warning,), "nothing was changed")
    what = f"the booking of {key} is cancelled"
    if write.periods:
        what += f"; the plate is {write.in_words(write.periods)}"
    return Change((), tuple(write.created), tuple(write.warnings()), what)


def _left_out(write: ListWrite, key: str, obstacle: Ticket, group: str) -> str:
    """The warning that a booking of this group lacks the time of this part of another period."""
    if obstacle.is_denied:
        cause, words = "block", "a block"
    elif not is_foreign(obstacle, group):
        cause, words = "later_booking", "a booking with a later start"
    elif obstacle.group:
        cause, words = "other_group", f"an entry of the group {obstacle.group}"
    else:
        cause, words = "other_group", "an entry without a group"
    if obstacle.terms.is_weekly:
        words += f" for {obstacle.terms.schedule}"
    end = {} if obstacle.until_ms is None else {"until_ms": obstacle.until_ms}
    text = f"left out of the booking: {key} has {words}, and is {write.in_words([obstacle])}"
    return Coded(text, "booking_left_out", plate=key, cause=cause, from_ms=obstacle.start, **end)
