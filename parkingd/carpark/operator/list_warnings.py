"""What a write to the list of known plates leaves in effect, perhaps against its author's wish.

The node and the preview of an import share these warnings.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import dropwhile, islice, pairwise
from typing import Final, NamedTuple

from parkingd.core.cars.tickets import Ticket, effective, losses, with_renewals
from parkingd.core.events.terms import holder_key
from parkingd.core.remarks import Coded, reworded
from parkingd.core.time.zones import local_text

EARLIER_KEPT: Final = Coded(
    "an earlier period stays in effect until the time shown (`list add --replace` would end it)"
    " for ",
    "earlier_kept",
)
LATER_KEPT: Final = Coded(
    "a later period allows the plate again (`list add --replace` would end it): ", "later_kept"
)
EXPIRED: Final = Coded("already expired, and without effect: ", "plates_expired")

OTHER_ENTRIES_MAX: Final = 10
"""How many of a holder's other entries a warning names."""


class PlateWrite(NamedTuple):
    """The effect of one request on the periods of one plate."""

    key: str
    before: Sequence[Ticket]
    after: Sequence[Ticket]
    rows: Sequence[Ticket]
    """The periods that the request has given."""
    merges: bool


def naming(start: str, plates: str) -> str:
    """A warning that consists of the text ``start`` and a list of plates."""
    return reworded(start, start + plates, plates=plates)


def kept_periods(write: PlateWrite, now_ms: int, zone: str) -> Iterator[tuple[str, str]]:
    """The warnings about a plate's periods of validity that stay in effect after this write. Each
    is a pair: the start of the warning's text, and the plate as that text shows it. ``zone`` is the
    time zone of the lot."""
    if _keeps_earlier(write, now_ms):
        start_ms = min(it.start for it in write.rows)
        earlier = [it for it in write.after if it.start < start_ms]
        yield EARLIER_KEPT, f"{write.key} ({local_text(zone, min(earlier[-1].end, start_ms))})"
    if later := list(_kept_later(write, now_ms)):
        starts = ", ".join(local_text(zone, it.start) for it in later)
        yield LATER_KEPT, f"{write.key} ({starts})"


def other_entries(
    before: Sequence[Ticket],
    after: Sequence[Ticket],
    others_of: Callable[[str], Iterable[tuple[str, Sequence[Ticket]]]],
    now_ms: int,
) -> Iterator[str]:
    """If a write blocks, ends or removes a plate: a warning for each of its holders who can still
    enter then. ``others_of`` gives a holder's other keys, with their periods."""
    starts = [it.start for it in after if it.is_denied and it.end > now_ms and it not in before]
    if lost_from_ms := losses(before, after, now_ms).access_from_ms:
        starts.append(lost_from_ms)
    if after and not starts:
        return
    since_ms = max(now_ms, min(starts, default=0))
    holders = {holder_key(it.holder): it.holder for it in (*after, *before) if it.holder}
    for holder in holders.values():
        valid = (key for key, periods in others_of(holder) if _allows(periods, holder, since_ms))
        if keys := sorted(islice(valid, OTHER_ENTRIES_MAX + 1)):
            if len(keys) > OTHER_ENTRIES_MAX:
                keys[-1] = "..."
            text = f"the holder {holder!r} can still enter with "
            yield naming(Coded(text, "holder_has_others", holder=holder), ", ".join(keys))


def _allows(periods: Sequence[Ticket], holder: str, since_ms: int) -> bool:
    """Whether one of these periods allows this holder at or after this time."""
    return any(
        not it.is_denied and it.end > since_ms and holder_key(it.holder) == holder_key(holder)
        for it in effective(periods)
    )


def new_dates(
    key: str, before: Sequence[Ticket], after: Sequence[Ticket], now_ms: int, zone: str
) -> str:
    """The warning that gives the dates of a plate which has lost access."""
    old, new = (dates_in_words(it, now_ms, zone) for it in (before, after))
    return Coded(f"{key} is now {new}; it was {old}", "dates_changed", plate=key)


def dates_in_words(periods: Sequence[Ticket], now_ms: int, zone: str) -> str:
    """When these periods allow and deny a plate: ``valid until the end of 2027-01-09``."""
    bare = [Ticket(it.is_denied, it.until_ms, from_ms=it.from_ms) for it in periods]
    phrases = []
    for period in effective(bare):
        words = ["denied" if period.is_denied else "valid"]
        if period.start > now_ms:
            words.append(f"from {local_text(zone, period.start)}")
        words.append(_end_in_words(period.until_ms, zone))
        phrases.append(" ".join(words))
    return ", then ".join(phrases)


def _end_in_words(until_ms: int | None, zone: str) -> str:
    if until_ms is None:
        return "without an end"
    last_minute = local_text(zone, until_ms - 1)
    if " 23:59" in last_minute:
        return f"until the end of {last_minute.replace(' 23:59', '')}"
    return f"until {local_text(zone, until_ms)}"


def _keeps_earlier(write: PlateWrite, now_ms: int) -> bool:
    """Whether a period before the new one stays in effect, perhaps by mistake. It is no mistake if
    a merging write continues the ticket exactly at its end."""
    start_ms = min((it.start for it in write.rows), default=0)
    first = write.after[0]
    if not write.before or start_ms <= max(now_ms, first.start):
        return False
    renewals = pairwise(with_renewals(write.after))
    is_extension = any(period.end == renewal.start == start_ms for period, renewal in renewals)
    return not (write.merges and is_extension)


def _kept_later(write: PlateWrite, now_ms: int) -> Iterator[Ticket]:
    """The future periods of access that stay in effect although the request does not mention them.
    A period is returned only if:

    - it begins after a time for which the request takes access away; or
    - it extends the ticket beyond the end that the request gives.
    """
    unmentioned = {it.start for it in write.before} - {it.start for it in write.rows}
    given_end_ms = max((it.end for it in write.rows), default=None)
    from_end = list(dropwhile(lambda it: it.end != given_end_ms, write.after))
    renewals = (
        [it for it in with_renewals(from_end) if it.end > from_end[0].end] if from_end else []
    )
    for it in write.after:
        is_kept = it.start > now_ms and it.start in unmentioned and not it.is_denied
        if is_kept and (
            it in renewals or losses(write.before, write.after, now_ms, it.start).access_ms
        ):
            yield it
