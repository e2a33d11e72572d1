"""The periods of one known plate, and what a write does to them.

The periods of a plate are ordered by their start. Each *governs* from its start until the next one
begins, so an earlier period never returns, whatever end it has stored. People therefore see only
the `effective` periods. To interrupt a ticket, `inserted` stores its rest as a further period. The
node and the preview of an import share these rules.

A *renewal* is a period that follows another without a gap, and differs from it only in its dates.
It extends that period: people see the two `joined`, and what edits or shortens the first also
changes or ends the renewal. They are still stored apart. So a request or a nightly file can repeat
either part without deleting the other, and `list remove --from` can take a renewal back.
"""

from collections.abc import Collection, Iterable, Sequence
from itertools import pairwise, takewhile
from typing import Final, NamedTuple

from parkingd.core.events.terms import Booking, Terms, group_key
from parkingd.core.remarks import Coded

NEVER_MS: Final = 2**63

type Span = tuple[int, int]
"""A start and an end, in the form of `Ticket.start` and `Ticket.end`."""

EXPLICIT: Final = "explicit"
BY_WORD: Final = "word"
"""The values of `Ticket.block_source`."""

NEVER_VALID: Final = Coded("the entry would expire before it begins", "never_valid")

_SPAN: Final = frozenset({"from_ms", "until_ms"})
_LIMITS: Final = ("days", "hours", "permit")


class Ticket(NamedTuple):
    """One period of a plate. The last fields are those of `Terms`."""

    is_denied: bool = False
    until_ms: int | None = None
    group: str = ""
    reason: str = ""
    from_ms: int | None = None
    days: str = ""
    hours: str = ""
    zone: str = ""
    permit: str = ""
    holder: str = ""
    booking: Booking | None = None
    block_source: str = ""
    unknown: tuple[object, ...] = ()

    @property
    def terms(self) -> Terms:
        """The fields that are stored as terms."""
        return Terms._make(self[-len(Terms._fields) :])

    @property
    def known_values(self) -> tuple[object, ...]:
        """The values of `KNOWN_FIELDS`."""
        return self[: len(KNOWN_FIELDS)]

    @property
    def start(self) -> int:
        """When the period begins, in wall milliseconds; 0 if it has no start."""
        return self.from_ms or 0

    @property
    def end(self) -> int:
        """The first wall millisecond after the period; `NEVER_MS` if it has no end."""
        return NEVER_MS if self.until_ms is None else self.until_ms

    @property
    def booked(self) -> Booking | None:
        """The booking of which this period is a piece. Version 0.6.0 has stored the field in other
        periods of the plate too, so it counts only if the period allows what was booked."""
        if self.booking is None or self.is_denied:
            return None
        group, from_ms, until_ms = self.booking
        is_within = from_ms <= self.start and (until_ms is None or self.end <= until_ms)
        return self.booking if is_within and group_key(group) == group_key(self.group) else None

    @property
    def visible(self) -> Ticket:
        """This period without the fields that say who has written it."""
        return self._replace(booking=None, block_source="")

    def during(self, span: Span) -> Ticket:
        """This period with other dates."""
        start, end = span
        return self._replace(from_ms=start or None, until_ms=None if end == NEVER_MS else end)


KNOWN_FIELDS: Final = Ticket._fields[: Ticket._fields.index("booking")]
"""The fields that every row of a request has. Every write keeps the unknown ones."""


class Losses(NamedTuple):
    """What a plate loses by a write to the list: time of access, time of denial, and field
    values."""

    access_ms: int
    """For how long the plate is no longer allowed. More than half of `NEVER_MS` means for ever."""
    denial_ms: int
    """For how long the plate is no longer denied, in the same form as `access_ms`."""
    fields: dict[str, str]
    """The old value of each field that was emptied, or whose change can restrict the plate."""
    access_from_ms: int | None = None
    """The first time at which the plate is no longer allowed."""


def governing(periods: Sequence[Ticket], at_ms: int) -> int:
    """The index of the last period that has begun; 0 if none has."""
    return sum(1 for period in periods[1:] if period.start <= at_ms)


def starting_at(periods: Sequence[Ticket], at_ms: int, now_ms: int) -> Ticket | None:
    """The period with this start. Any past time means a period that has begun."""
    return next((it for it in periods if max(it.start, now_ms) == max(at_ms, now_ms)), None)


def outdated(periods: Sequence[Ticket], now_ms: int) -> int:
    """How many of the first periods are in the past. The last period is never among them."""
    index = governing(periods, now_ms)
    has_successor = index + 1 < len(periods)
    if has_successor and periods[index].end <= now_ms:
        return index + 1
    return index


def replaces(new: Ticket, old: Ticket, now_ms: int) -> bool:
    """Whether writing the period ``new`` now deletes the period ``old``.

    If ``old`` has begun, it is replaced only if ``new`` has begun too. If ``old`` is in the future,
    it is replaced in three cases:
      - The two periods mostly overlap.
      - One period contains the other.
      - ``old`` would cut ``new`` short, and one allows the plate while the other denies it.
    """
    if old.start <= now_ms:
        return new.start <= now_ms
    if _mostly_overlap(new, old):
        return True
    if new.start > old.start:
        return new.end <= old.end
    is_contrary = new.is_denied != old.is_denied and new.end > old.start
    return new.start == old.start or new.end >= old.end or is_contrary


def _mostly_overlap(one: Ticket, other: Ticket) -> bool:
    overlap = min(one.end, other.end) - max(one.start, other.start)
    return 2 * overlap > max(one.end - one.start, other.end - other.start)


def written(
    periods: Sequence[Ticket],
    row: Ticket,
    keeps: Collection[str],
    now_ms: int,
    period_ms: int | None = None,
    *,
    replaces_all: bool = False,
) -> list[Ticket]:
    """The periods of a plate after ``row`` has been written. Raises ValueError.

    - ``keeps`` names the fields that the row does not mention. A row that mentions neither date
      changes every period.
    - With ``period_ms``, the row edits the period that applies at that time: see `governing`.
    - With ``replaces_all``, only the periods that the row writes remain. If the row does not
      mention its start, the earlier periods remain too.
    """
    result = [] if replaces_all else list(periods)
    if period_ms is not None and periods:
        edited = with_renewals(periods[governing(periods, period_ms) :])
        if not _SPAN.issubset(keeps):
            result = [it for it in result if it not in edited]
            edited = joined(edited)
        for old in edited:
            result = _with(result, _merged(old, row, keeps), now_ms, old)
    else:
        bases, keeps = _merge_bases(periods, row, keeps, now_ms)
        if not _SPAN.issubset(keeps):
            given_ms = row.end - 1 if "from_ms" in keeps else row.start
            bases = [bases[governing(bases, given_ms)]]
        if replaces_all and "from_ms" in keeps:
            result = [it for it in periods if it.start < bases[0].start]
        for base in bases:
            result = _with(result, _merged(base, row, keeps), now_ms)
    result = _without_cut_renewals(periods, result)
    return result[outdated(result, now_ms) :]


def attributed(row: Ticket, periods: Sequence[Ticket]) -> Ticket:
    """The row with its writer. A row that only repeats or shortens the period that governs at its
    start keeps that period's booking and source. Any other block without a source is explicit."""
    if row.block_source:
        return row
    if periods:
        old = periods[governing(periods, row.start)]
        is_within = old.start <= row.start and row.end <= old.end
        if is_within and have_equal_terms(row._replace(unknown=old.unknown), old):
            source = old.block_source if old.is_denied else ""
            return row._replace(booking=old.booked, block_source=source)
    return row._replace(block_source=EXPLICIT) if row.is_denied else row


def inserted(
    periods: Sequence[Ticket],
    row: Ticket,
    keeps: Collection[str],
    now_ms: int,
    period_ms: int | None = None,
) -> list[Ticket]:
    """Like `written`, but the row replaces other periods only from its start until its end. A new
    period without a start begins at once. Raises ValueError."""
    if period_ms is not None and periods:
        from_edited = periods[governing(periods, period_ms) :]
        new = _merged(effective(from_edited)[0], row, keeps)
        others = [it for it in periods if it not in with_renewals(from_edited)]
    else:
        bases, keeps = _merge_bases(periods, row, set(keeps) - _SPAN, now_ms)
        new = _merged(bases[governing(bases, row.start)], row, keeps)
        # If `written` has cut a ticket with the same row, that ticket regains its stored end.
        cutting = [later for it, later in pairwise(periods) if later.end < it.end]
        others = [it for it in periods if not (it in cutting and _mostly_overlap(it, new))]
    if new.end <= now_ms:
        return others or [new]
    earlier = [it for it in clipped(others) if max(it.start, now_ms) < new.start]
    rest = [
        it._replace(from_ms=max(it.start, new.end)) for it in clipped(others) if it.end > new.end
    ]
    *earlier, new = clipped([*earlier, new])
    if rest and _is_renewed(new, rest[0]):  # The row interrupts nothing, so it needs no own entry.
        result = [*earlier[:-1], *joined([*earlier[-1:], new, rest[0]]), *rest[1:]]
    else:
        result = [*earlier, new, *rest]
    return result[outdated(result, now_ms) :]


def effective(periods: Sequence[Ticket]) -> list[Ticket]:
    """The periods with the dates on which they apply, each extended by its renewals."""
    return clipped(joined(periods))


def clipped(periods: Sequence[Ticket]) -> list[Ticket]:
    """The periods, each ending no later than the next one begins."""
    cut = [it._replace(until_ms=min(it.end, later.start)) for it, later in pairwise(periods)]
    return [*cut, *periods[-1:]]


def uncovered(span: Span, periods: Iterable[Ticket]) -> list[Span]:
    """The parts of this span that lie in none of these periods, in order."""
    start, end = span
    parts = []
    for period in sorted(periods, key=lambda it: it.start):
        parts.append((start, min(period.start, end)))
        start = max(start, period.end)
    return [(first, last) for first, last in (*parts, (start, end)) if first < last]


def have_equal_terms(period: Ticket, other: Ticket) -> bool:
    """Whether two periods differ only in their dates, as far as people can see."""
    dates = other.start, other.end
    return period.during(dates).visible == other.during(dates).visible


def with_renewals(periods: Sequence[Ticket]) -> list[Ticket]:
    """The first of these periods, and the renewals that extend it."""
    renewing = takewhile(lambda pair: _is_renewed(*pair), pairwise(periods))
    return [periods[0], *(renewal for _, renewal in renewing)]


def joined(periods: Sequence[Ticket]) -> list[Ticket]:
    """The periods, each extended by its renewals. They give the same rights at every time."""
    extended: list[Ticket] = []
    for period in periods:
        if extended and _is_renewed(extended[-1], period):
            extended[-1] = extended[-1]._replace(until_ms=period.until_ms)
        else:
            extended.append(period)
    return extended


def _is_renewed(period: Ticket, later: Ticket) -> bool:
    return not period.is_denied and later.start <= period.end and have_equal_terms(period, later)


def _without_cut_renewals(before: Sequence[Ticket], after: list[Ticket]) -> list[Ticket]:
    """The periods ``after`` a write, without the renewals that the write has cut off.

    A renewal is a period that continued the previous one without a gap. It is cut off if the
    previous period now ends before the renewal begins. A period that denies the plate for some days
    cuts off no renewal.
    """
    renewals = [later for period, later in pairwise(before) if _is_renewed(period, later)]
    kept = after[:1]
    for period in after[1:]:
        is_cut_off = kept[-1].end < period.start and not kept[-1].is_denied
        if not (is_cut_off and period in renewals):
            kept.append(period)
    return kept


def _merge_bases(
    periods: Sequence[Ticket], row: Ticket, keeps: Collection[str], now_ms: int
) -> tuple[list[Ticket], Collection[str]]:
    """The periods from which a new row can take the fields that it lacks, and those fields.

    A row that gives dates or another group prefers the plate's tickets to its bookings, and a row
    that gives both takes nothing from a booking. Otherwise a renewal would begin only with it."""
    bases = [it for it in periods if not it.is_denied or it.end > now_ms]
    has_dates, has_group = not _SPAN.issubset(keeps), "group" not in keeps
    if has_dates or has_group:
        group = group_key(row.group) if has_group else None
        preferred = [it for it in bases if not it.booked or group_key(it.group) == group]
        if preferred or (has_dates and has_group):
            bases = preferred
    bases = bases or [row]
    if row.is_denied and "is_denied" not in keeps and not all(it.is_denied for it in bases):
        keeps = set(keeps) - _SPAN - {"days", "hours"}  # A ticket's times do not limit a block.
    return bases, keeps


def _merged(old: Ticket, row: Ticket, keeps: Collection[str]) -> Ticket:
    new = row._replace(**{name: getattr(old, name) for name in (*keeps, "unknown")})
    if new.from_ms and new.start >= new.end:
        raise ValueError(NEVER_VALID)
    if "is_denied" in keeps and old.is_denied:
        new = new._replace(block_source=old.block_source)
    if old.booked and not row.booked:
        # A piece stays one, unless it gets more time, another group or a denial.
        is_within = old.start <= new.start and new.end <= old.end
        new = new._replace(booking=new._replace(booking=old.booked).booked if is_within else None)
    if new.days or new.hours:
        return new._replace(zone=new.zone or row.zone or old.zone)
    return new._replace(zone="")


def _with(
    periods: list[Ticket], new: Ticket, now_ms: int, edited: Ticket | None = None
) -> list[Ticket]:
    span = new.is_denied, new.start, new.end
    rest = [it for it in periods if (it.is_denied, it.start, it.end) != span]
    if len(rest) == len(periods):
        rest = [it for it in periods if not replaces(new, it, now_ms)]
    return sorted([*(it for it in rest if it is not edited), new], key=lambda it: it.start)


def losses(
    before: Sequence[Ticket], after: Sequence[Ticket], now_ms: int, end_ms: int = NEVER_MS
) -> Losses:
    """What a plate loses when its periods change from ``before`` to ``after``. Only the time from
    now until ``end_ms`` counts, which must be the start of some period."""
    if not before:
        return Losses(0, 0, {})
    access_ms = denial_ms = 0
    access_from_ms = None
    fields: dict[str, str] = {}
    after = after or [Ticket(until_ms=0)]
    edges = {max(now_ms, at) for it in (*before, *after) for at in (0, it.start, it.end, NEVER_MS)}
    for at, until in pairwise(sorted(edges)):
        old, new = before[governing(before, at)], after[governing(after, at)]
        if not old.start <= at < end_ms:
            continue
        is_kept = new.start <= at < new.end and new.is_denied == old.is_denied
        if at < old.end and not is_kept:
            if old.is_denied:
                denial_ms += until - at
            else:
                access_ms += until - at
                access_from_ms = access_from_ms or at
        for name in ("holder", "group", "reason", *_LIMITS):
            old_value, new_value = getattr(old, name), getattr(new, name)
            may_restrict = name in _LIMITS or (name == "group" and old_value != "")
            if old_value != new_value and (may_restrict or not new_value):
                fields.setdefault(name, old_value)
    return Losses(access_ms, denial_ms, fields, access_from_ms)
