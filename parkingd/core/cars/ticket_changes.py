"""What a request or the rows of a file do to the entries of one plate.

Invariant: a write changes only the entries and fields that it names. A block never changes a
ticket, and a ticket never changes a block. The node and the preview of an import share these rules.

The functions raise ValueError with a coded reason if they refuse a write.
"""

from collections.abc import Collection, Sequence
from operator import attrgetter
from typing import Final, NamedTuple

from parkingd.core.cars.tickets import KNOWN_FIELDS, PERSON, Ticket, precedence
from parkingd.core.events.terms import BookedPeriod
from parkingd.core.lot.groups import is_same_group
from parkingd.core.remarks import Coded

NEVER_VALID: Final = Coded("the entry would expire before it begins", "never_valid")
NO_SUCH_ENTRY: Final = Coded("the plate has no such entry", "no_such_entry")
SEVERAL_ENTRIES: Final = Coded("the request may mean several entries", "several_entries")
SEVERAL_BLOCKS: Final = Coded("the request may mean several blocks", "several_blocks")
TICKET_AND_BLOCK: Final = Coded("this start names both a ticket and a block", "ticket_and_block")
ONLY_BLOCKED: Final = Coded("the plate has a block, and no ticket to change", "only_blocked")
OTHER_GROUP: Final = Coded(
    "the row would shorten a ticket of another group; name the file's group with --group",
    "other_group",
)

_DATES: Final = ("from_ms", "until_ms")
_end_of: Final = attrgetter("end")


class Row(NamedTuple):
    """An entry as a request or a file gives it."""

    ticket: Ticket
    omitted: Collection[str] = ()
    """The fields of the entry that the row does not mention."""
    merges: bool = False
    """Whether the row also matches the tickets that have expired or not begun."""
    regroups: bool = False
    """Whether the row moves a ticket to its group, if the plate has no entry of that group."""

    def gives(self, field: str) -> bool:
        """Whether the row mentions this field of `Ticket`."""
        return field not in self.omitted


class Edit(NamedTuple):
    """The entries of a plate after a write."""

    kept: list[Ticket]
    written: list[Ticket]


def added(
    entries: Sequence[Ticket],
    row: Row,
    now_ms: int,
    *,
    always_adds: bool = False,
    replaces: bool = False,
) -> Edit:
    """Apply `list add`: change the entries that the row matches, or else add one. ``replaces``: the
    caller will apply `without_others`, so the row is meant for every group."""
    new = row.ticket
    pool = _pool(entries, row, now_ms)
    if always_adds or (new.is_denied and not row.merges):
        entry = _new_entry(entries, pool, row, now_ms)
        # An equal block of an earlier version has another source.
        return Edit([it for it in entries if it._replace(block_source=it.owner) != entry], [entry])
    is_blocked = any(it.is_denied and it.end > now_ms for it in entries)
    if row.merges and not new.is_denied and is_blocked and all(it.is_denied for it in entries):
        raise ValueError(ONLY_BLOCKED)
    if row.merges and not (pool or new.is_denied or new.start) and not _is_other_ticket(row):
        # Otherwise a note for a guest would give the guest an endless ticket.
        pool = _deciding_first([it for it in entries if it.booked], row, now_ms)
    named = [it for it in pool if _names(row, it, now_ms)]
    if not replaces and new.is_denied and len(named) > 1:
        raise ValueError(SEVERAL_BLOCKS)
    if not replaces and _cuts_two_groups(named, row, now_ms):
        raise ValueError(SEVERAL_ENTRIES)
    if named:
        return _changed(entries, named, row)
    return Edit(list(entries), [_new_entry(entries, pool, _with_kept_dates(row, pool), now_ms)])


def edited(entries: Sequence[Ticket], row: Row, start_ms: int, now_ms: int) -> Edit:
    """Apply `list_add` with a ``period``: change the entry with this start."""
    kinds = (row.ticket.is_denied,) if row.gives("is_denied") else (False, True)
    pool = [it for it in entries if it.is_denied in kinds]
    own = [it for it in pool if row.gives("group") and is_same_group(it.group, row.ticket.group)]
    named = starting_at(own, start_ms, now_ms) or starting_at(pool, start_ms, now_ms)
    if len(named) != 1:
        raise ValueError(SEVERAL_ENTRIES if named else NO_SUCH_ENTRY)
    return Edit([it for it in entries if it not in named], [merged(named[0], row)])


def without_others(edit: Edit, row: Row) -> Edit:
    """Apply ``--replace``: remove the other entries of the same kind (ticket or block) as the
    written entry. Blocks that came from a file are kept.

    If the row gives an end but no start, the other entries keep their time before that end.
    """
    keeps_past = row.gives("until_ms") and not row.gives("from_ms")
    end_ms = row.ticket.end if keeps_past else 0
    kept = []
    for entry in edit.kept:
        if entry.is_denied != edit.written[0].is_denied or entry.owner != PERSON:
            kept.append(entry)
        elif entry.start < end_ms:
            kept.append(entry.during((entry.start, min(entry.end, end_ms))))
    return Edit(kept, edit.written)


def starting_at(entries: Sequence[Ticket], start_ms: int, now_ms: int) -> list[Ticket]:
    """Find the entries that a request with this start refers to: those that begin at that time. If
    there are none and the time is in the past, it refers to the entries that have begun.

    Raises ValueError unless all found entries are blocks, or all are tickets of one group.
    """
    named = [it for it in entries if it.start == start_ms]
    if not named and start_ms <= now_ms:
        running = [it for it in entries if it.includes(now_ms)]
        named = running or [it for it in entries if it.start <= now_ms]
    if len({it.is_denied for it in named}) > 1:
        raise ValueError(TICKET_AND_BLOCK)
    if any(not it.is_denied and not is_same_group(it.group, named[0].group) for it in named):
        raise ValueError(SEVERAL_ENTRIES)
    return named


def cancelled(entries: Sequence[Ticket], group: str, starts: Collection[int]) -> list[Ticket]:
    """Remove the group's bookings that have asked for one of these starts. Returns the other
    entries."""
    return [
        it
        for it in entries
        if it.is_denied or not is_same_group(it.group, group) or it.asked_start not in starts
    ]


def as_booking(ticket: Ticket) -> Ticket:
    """The entry that a request with ``only_group`` writes."""
    return checked(
        ticket._replace(booking=BookedPeriod(ticket.group, ticket.start, ticket.until_ms))
    )


def imported(
    entries: Sequence[Ticket], rows: Sequence[Row], now_ms: int, replaced: str | None = None
) -> list[Ticket]:
    """Apply a file's rows for this plate, and return the new entries. No two rows match the same
    ticket. The tickets of the group ``replaced`` are removed unless a row matches them."""
    blocks = [it for it in entries if it.is_denied]
    free = [it for it in entries if not it.is_denied]
    """The tickets that no row has matched yet."""
    written: list[Ticket] = []
    changing = []
    for row in dict.fromkeys(it for it in rows if not it.ticket.is_denied):
        if (old := _repeated(free, row, now_ms)) is None:
            changing.append(row)
        else:
            free.remove(old)
            written.append(old)
    last_end_ms = max((it.ticket.end for it in rows if not it.ticket.is_denied), default=0)
    # The rows choose their tickets in the order of their dates, whatever their order in the file.
    changing.sort(key=lambda it: (it.ticket.end <= now_ms, it.ticket.start, it.ticket.end))
    for row in changing:
        pool = _pool(entries, row, now_ms)
        # The file may also list the holder's earlier tickets, which must not end the present one.
        is_history = row.ticket.end <= now_ms and row.ticket.end < last_end_ms
        named = _named_by_file([it for it in pool if it in free], row, now_ms)
        if is_history:
            named = [it for it in named if it.from_ms and it.from_ms == row.ticket.from_ms]
        if not named:
            written.append(_new_entry(entries, pool, _with_kept_dates(row, pool), now_ms))
            continue
        if len(changing) > 1 and row.ticket.end > now_ms:
            named = named[:1]  # The other rows may mean the other tickets.
        if any(_is_taken_over(it, row, now_ms) for it in named):
            raise ValueError(OTHER_GROUP)
        if _cuts_two_groups(named, row, now_ms):
            raise ValueError(SEVERAL_ENTRIES)
        free, changed = _changed(free, named, row)
        written += changed
    if replaced is not None:
        free = [it for it in free if not is_same_group(it.group, replaced)]
    tickets = [*free, *written]
    for row in (it for it in rows if it.ticket.is_denied):
        # A row without a source, as in an export, may stand for the block of any owner.
        own = (it for it in blocks if not row.ticket.block_source or it.owner == row.ticket.owner)
        if not any(_repeats(row._replace(omitted=_no_dates(row)), it) for it in own):
            blocks.append(_new_entry(tickets, [], row, now_ms))
    return [*blocks, *tickets]


def merged(old: Ticket, row: Row) -> Ticket:
    """Overwrite the fields of an entry with those that the row mentions."""
    new = row.ticket._replace(**{it: getattr(old, it) for it in (*row.omitted, "unknown")})
    new = new._replace(block_source=row.ticket.block_source or old.block_source)
    # A booking stays one, unless it gets more time or another group.
    booking = new._replace(booking=old.booked).booked
    return checked(new._replace(booking=booking, zone=new.zone or row.ticket.zone or old.zone))


def checked(entry: Ticket) -> Ticket:
    """Validate an entry, and drop its time zone unless it has days or hours. An entry that covers
    no time is refused."""
    if entry.from_ms and entry.start >= entry.end:
        raise ValueError(NEVER_VALID)
    return entry if entry.days or entry.hours else entry._replace(zone="")


def _pool(entries: Sequence[Ticket], row: Row, now_ms: int) -> list[Ticket]:
    """The entries that the row may match: those of its kind and group. The entry that decides at
    the row's start comes first.

    A booking is included only if the row names the booking's group. An expired ticket is included
    only if the group has no unexpired ticket.
    """
    new = row.ticket
    kind = [it for it in entries if it.is_denied == new.is_denied and it.owner == PERSON]
    pool = [it for it in kind if not it.booked]
    if row.gives("group"):
        own = [it for it in kind if is_same_group(it.group, new.group)]
        pool = own if own or not row.regroups else pool
    pool = [it for it in pool if it.end > now_ms] or [it for it in pool if not it.is_denied]
    return _deciding_first(pool, row, now_ms)


def _deciding_first(entries: Sequence[Ticket], row: Row, now_ms: int) -> list[Ticket]:
    """Sort the entries by `precedence`, but put first those whose dates include the row's start."""
    at_ms = max(row.ticket.start, now_ms)
    return sorted(entries, key=lambda it: (not it.includes(at_ms), precedence(it)))


def _names(row: Row, entry: Ticket, now_ms: int) -> bool:
    """Whether the row matches this entry of its `_pool`. A row with a start matches the entries
    with that start. Any other row matches the running entries and, if it merges, every ticket."""
    if row.ticket.start:
        return entry.start == row.ticket.start
    return entry.includes(now_ms) or (row.merges and not entry.is_denied)


def _named_by_file(pool: Sequence[Ticket], row: Row, now_ms: int) -> list[Ticket]:
    """Find the entries that a row of a file matches. If the file gives starts, each row matches one
    ticket. Within the row's group all past starts count as equal, because a billing program moves
    the start with each payment."""
    new = row.ticket
    named = [it for it in pool if _names(row, it, now_ms)]
    if not row.gives("from_ms"):
        return named
    has_begun = bool(new.group) and new.start <= now_ms
    alike = [
        it for it in pool if has_begun and it.start <= now_ms and is_same_group(it.group, new.group)
    ]
    if new.end <= now_ms:  # No entry will remember this row, so each import would end one more.
        return [*named, *(it for it in alike if it not in named and it.start < new.end)]
    return sorted(named or alike, key=attrgetter("start"))[:1]


def _changed(entries: Sequence[Ticket], named: Sequence[Ticket], row: Row) -> Edit:
    """Apply the row to the entries that it matches (``named``).

    A new end applies only to the group of the first matched entry. The tickets that end later are
    shortened. If there are none, the last ticket that begins before the new end is extended.
    """
    kept = [it for it in entries if it not in named]
    if not row.gives("until_ms"):
        return Edit(kept, [merged(it, row) for it in named])
    end_ms = row.ticket.end
    own = [it for it in named if is_same_group(it.group, named[0].group)]
    earlier = [it for it in own if it.start < end_ms] or own
    cut = [it for it in earlier if it.end > end_ms]
    ending = cut or [max(earlier, key=_end_of)]
    renewals = _renewals(cut, [it for it in own if it not in earlier])
    without_end = row._replace(omitted=(*row.omitted, "until_ms"))
    others = [merged(it, without_end) for it in named if it not in (*ending, *renewals)]
    return Edit([*kept, *others], [merged(it, row) for it in ending])


def _cuts_two_groups(named: Sequence[Ticket], row: Row, now_ms: int) -> bool:
    """Whether running tickets of two groups end after the row's end. If only one of them were
    shortened, the car would still come in, and a retry would shorten the other."""
    longer = [it for it in named if it.includes(now_ms) and it.end > row.ticket.end]
    return any(not is_same_group(it.group, longer[0].group) for it in longer)


def _with_kept_dates(row: Row, pool: Sequence[Ticket]) -> Row:
    """If a merging row omits a date, copy that date from the first ticket of ``pool``. Otherwise a
    row that only gives new terms from some day on would make a ticket endless."""
    if not row.merges or not pool or row.ticket.is_denied:
        return row
    dates = {it: getattr(pool[0], it) for it in _DATES if not row.gives(it)}
    return row._replace(ticket=row.ticket._replace(**dates))


def _renewals(tickets: Sequence[Ticket], later: Sequence[Ticket]) -> list[Ticket]:
    """Select the ``later`` tickets that continue one of ``tickets`` without a gap, on the same
    terms."""
    chain = list(tickets)
    for ticket in sorted(later, key=attrgetter("start")):
        dates = ticket.start, ticket.end
        if any(ticket.start <= it.end and it.during(dates) == ticket for it in chain):
            chain.append(ticket)
    return chain[len(tickets) :]


def _new_entry(entries: Sequence[Ticket], pool: Sequence[Ticket], row: Row, now_ms: int) -> Ticket:
    """Build the entry for a row that matches none. A new ticket takes the omitted fields, except
    the dates, from the first ticket of the pool. A new block takes only the holder and the group of
    the plate's ticket."""
    if row.ticket.is_denied:
        tickets = _deciding_first([it for it in entries if not it.is_denied], row, now_ms)
        ticket = tickets[0] if tickets else Ticket()
        base = Ticket(True, group=ticket.group, holder=ticket.holder, block_source=PERSON)
    else:
        base = pool[0]._replace(booking=None) if pool else Ticket()
    return merged(base, row._replace(omitted=_no_dates(row)))


def _no_dates(row: Row) -> tuple[str, ...]:
    """The fields that the row omits, except the dates. With this result as `Row.omitted`, a missing
    date means no start or no end, and is not taken from another entry."""
    return tuple(it for it in row.omitted if it not in _DATES)


def _repeated(tickets: Sequence[Ticket], row: Row, now_ms: int) -> Ticket | None:
    """Find a ticket that already has all the values of this row. A row without dates means the
    holder's whole ticket, so neither a booking of another group nor an earlier ticket matches
    it."""
    has_dates = any(map(row.gives, _DATES)) and row.gives("group")
    pool = tickets if has_dates else _pool(tickets, row, now_ms)
    if not row.merges and not row.gives("from_ms"):
        pool = [it for it in pool if _names(row, it, now_ms)]
    return next((it for it in pool if _repeats(row, it)), None)


def _repeats(row: Row, entry: Ticket) -> bool:
    given = (it for it in KNOWN_FIELDS if row.gives(it) and it != "zone")
    has_values = all(getattr(row.ticket, it) == getattr(entry, it) for it in given)
    return has_values and merged(entry, row).zone == entry.zone


def _is_other_ticket(row: Row) -> bool:
    """Whether the row has a group and an end, and so describes a ticket by itself."""
    return row.gives("group") and row.gives("until_ms")


def _is_taken_over(ticket: Ticket, row: Row, now_ms: int) -> bool:
    """Whether the row would give an unexpired ticket both another group and an earlier end."""
    is_shorter = max(row.ticket.end, now_ms) < ticket.end
    is_regrouped = not is_same_group(ticket.group, row.ticket.group)
    return _is_other_ticket(row) and is_shorter and is_regrouped
