"""What a write to the list of known plates does or leaves in effect, perhaps against its author's
wish.

The node and the preview of an import share these warnings.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import dropwhile, islice, pairwise
from typing import Final, NamedTuple

from parkingd.core.cars.rights import has_hours_left
from parkingd.core.cars.tickets import (
    NEVER_MS,
    Ticket,
    clipped,
    effective,
    have_equal_terms,
    losses,
    uncovered,
    with_renewals,
)
from parkingd.core.events.terms import holder_key
from parkingd.core.lot.groups import is_same_group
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
EXPIRED: Final = Coded("already expired: ", "plates_expired")
ENTRY_EXPIRED: Final = Coded("the entry has already expired", "entry_expired")
LIFTS_DENIAL: Final = Coded("the request lifts the denial of ", "denial_lifted")
ALSO_REMOVED: Final = Coded("the request also removes these periods: ", "also_removed")
GAP_LEFT: Final = Coded(
    "no entry applies until the ticket resumes (`list add --keep-rest` would fill the gap): ",
    "gap_left",
)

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


def side_effects(write: PlateWrite, now_ms: int, zone: str) -> Iterator[tuple[str, str]]:
    """The warning about the `unnamed_losses` of a write, in the form of `kept_periods`."""
    if lost := unnamed_losses(write, now_ms):
        yield ALSO_REMOVED, _with_dates(write.key, lost, now_ms, zone)


def unnamed_losses(write: PlateWrite, now_ms: int) -> list[Ticket]:
    """The future parts of a plate's periods that a write has removed, or given another access or
    group, outside the periods that it names."""
    after = clipped(write.after)
    lost: list[Ticket] = []
    for old in effective(write.before):
        kept = [
            it
            for it in after
            if it.is_denied == old.is_denied and is_same_group(it.group, old.group)
        ]
        lost += map(old.during, uncovered((max(old.start, now_ms), old.end), [*kept, *write.rows]))
    return lost


def lifts_denial(
    before: Sequence[Ticket], after: Sequence[Ticket], elsewhere: Sequence[Ticket], now_ms: int
) -> bool:
    """Whether a write ends a block or changes its hours, or newly allows the plate during a block
    of ``elsewhere``: the clipped periods of the other keys that may be the same car."""
    if not any(it.is_denied for it in (*before, *elsewhere)):
        return False
    old, new = clipped(before), clipped(after)
    for block in (it for it in old if it.is_denied):
        hours = ("", "", ""), (block.days, block.hours, block.zone)
        kept = [it for it in new if it.is_denied and (it.days, it.hours, it.zone) in hours]
        if uncovered((max(block.start, now_ms), block.end), kept):
            return True
    allowed = [it for it in old if not it.is_denied and not it.booked]
    return any(
        uncovered((max(block.start, it.start, now_ms), min(block.end, it.end)), allowed)
        for block in elsewhere
        for it in new
        if block.is_denied and not it.is_denied and not it.booked
    )


def gaps(write: PlateWrite, now_ms: int, zone: str) -> Iterator[tuple[str, str]]:
    """The warning that a removed period had interrupted a ticket, which does not get its time back.
    It has the form of `kept_periods`. If that period had begun, only the ticket's rest is known."""
    before, after = effective(write.before), clipped(write.after)
    for index, (removed, rest) in enumerate(pairwise(before)):
        resumes = have_equal_terms(before[index - 1], rest) if index else removed.start <= now_ms
        if resumes and removed.end == rest.start and not rest.is_denied:
            spans = uncovered((max(removed.start, now_ms), removed.end), after)
            if spans:
                yield GAP_LEFT, _with_dates(write.key, map(rest.during, spans), now_ms, zone)


def _with_dates(key: str, periods: Iterable[Ticket], now_ms: int, zone: str) -> str:
    """A plate with the groups and dates of these periods. It has no words, so that a translated
    warning can show it."""

    def text(period: Ticket) -> str:
        start = local_text(zone, max(period.start, now_ms))
        end = "..." if period.end == NEVER_MS else local_text(zone, period.end)
        return f"{period.group} {start} - {end}".lstrip()

    return f"{key} ({'; '.join(map(text, periods))})"


def without_hours(period: Ticket, now_ms: int) -> Iterator[str]:
    """A warning if the days and hours of this period do not occur before its end."""
    if period.terms.is_weekly and not has_hours_left(period, now_ms):
        text = f"the period has no effect: it applies only {period.terms.schedule}"
        advice = "give other days and hours, or clear them with --days '' --hours ''"
        yield Coded(f"{text}; {advice}", "days_outside_period")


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
