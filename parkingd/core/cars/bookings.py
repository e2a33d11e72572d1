"""Bookings: periods that a program adds to a plate without touching the entries of others.

A booking is named by its plate, its group and the start that it asked for. It gets the time that no
block and no period of another group covers, so it may be stored as several periods, its *pieces*.
Each piece carries the `Booking`, which keeps the name when the start is left out or has passed. Any
other period that allows the plate counts as a booking of its group, named by its stored start.

Where two bookings of a group overlap, the one with the later start has the time, in any order of
the requests. So a repeated request changes nothing.

Invariant: after a write, every block and every period of another group applies as before. If such
an entry was written concurrently, the pieces yield to it when the list is read.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from parkingd.core.cars.tickets import NEVER_MS, Span, Ticket, clipped, uncovered
from parkingd.core.events.terms import Booking
from parkingd.core.lot.groups import is_same_group


class Rebooking(NamedTuple):
    """A request that adds, moves or cancels one booking."""

    group: str
    starts: Collection[int]
    """The names of the bookings that it replaces or cancels."""
    new: Ticket | None = None
    """The period that it asks for."""

    def names(self, period: Ticket) -> bool:
        """Whether this period belongs to a booking that the request replaces or cancels."""
        return not is_foreign(period, self.group) and booking_of(period).from_ms in self.starts


def is_foreign(period: Ticket, group: str) -> bool:
    """Whether the bookings of this group must leave the period alone."""
    return period.is_denied or not is_same_group(period.group, group)


def booking_of(period: Ticket) -> Booking:
    """The booking of which this period is a piece, or else the one that equals the period."""
    return period.booked or Booking(period.group, period.start, period.until_ms)


def rebooked(
    periods: Sequence[Ticket],
    request: Rebooking,
    elsewhere: Sequence[Ticket],
    past_ms: int,
    now_ms: int,
) -> tuple[list[Ticket], list[Ticket]]:
    """The unexpired periods of a plate after this request, and the parts of other periods for which
    the new booking was left out.

    ``elsewhere`` has the clipped periods of the other keys that may be the same car. ``past_ms`` is
    the latest end of an expired entry that stays stored. No new piece begins before it, because
    that entry would then govern.
    """
    group, new = request.group, request.new
    old = [it for it in periods if request.names(it)]
    others = [it for it in periods if not request.names(it) and it.end > now_ms]
    if not (old or new):
        return others, []
    foreign = [it for it in (*clipped(others), *elsewhere) if is_foreign(it, group)]
    own = [it for it in clipped(others) if not is_foreign(it, group)]
    pieces, obstacles = own, []
    if new is not None:
        obstacles = foreign + [it for it in own if booking_of(it).from_ms > new.start]
        added = list(_pieces(new, uncovered((max(new.start, past_ms), new.end), obstacles)))
        pieces = [*added, *(it for period in own for it in _without(period, added))]
        obstacles = list(_parts_within(obstacles, (max(new.start, now_ms), new.end)))
    for heir in sorted(own, key=lambda it: booking_of(it).from_ms, reverse=True):
        for freed in _parts_within(old, _span_of(booking_of(heir))):
            span = max(freed.start, past_ms), freed.end
            pieces = [*pieces, *_pieces(heir, uncovered(span, [*foreign, *pieces]))]
    pieces = [_as_stored(it, periods, now_ms) for it in _joined(pieces) if it.end > now_ms]
    result = [*pieces, *_foreign_beside(pieces, others, group)]
    return sorted(result, key=lambda it: it.start), obstacles


def yielded(periods: Sequence[Ticket]) -> list[tuple[int, Ticket]]:
    """The periods in order, after the pieces have yielded to blocks and other groups. A piece that
    begins within such a period begins at its end instead, or is omitted. Each period comes with its
    index in the argument."""
    result = []
    fixed = clipped([it for it in periods if not it.booked])
    for index, period in enumerate(periods):
        start = period.start
        for other in fixed if period.booked else ():
            if other.start <= start < other.end and is_foreign(other, period.group):
                start = other.end
        if start == period.start:
            result.append((index, period))
        elif start < period.end:
            result.append((index, period._replace(from_ms=start)))
    return sorted(result, key=lambda it: it[1].start)


def bookings_in(periods: Sequence[Ticket], now_ms: int) -> Iterator[tuple[Booking, bool]]:
    """The bookings that have a piece among these periods, and whether each has all of its remaining
    time."""
    applying = clipped(periods)
    for booking in dict.fromkeys(it.booked for it in periods if it.booked):
        start, end = _span_of(booking)
        pieces = [it for it in applying if it.booked == booking]
        yield booking, not uncovered((max(start, now_ms), end), pieces)


def _foreign_beside(
    pieces: Sequence[Ticket], periods: Sequence[Ticket], group: str
) -> list[Ticket]:
    """The foreign ones of these periods, as they must be stored beside the group's new pieces. If a
    replaced period had cut one short, they are clipped, or it would regain its stored end."""
    is_uncut = any(
        is_foreign(it, group) and it.end > later.start
        for it, later in pairwise(periods)
        if not is_foreign(later, group) and later not in pieces
    )
    return [it for it in (clipped(periods) if is_uncut else periods) if is_foreign(it, group)]


def _span_of(booking: Booking) -> Span:
    return booking.from_ms, NEVER_MS if booking.until_ms is None else booking.until_ms


def _pieces(period: Ticket, spans: Iterable[Span]) -> Iterator[Ticket]:
    """Pieces of this period's booking, with its fields."""
    piece = period._replace(booking=booking_of(period))
    return map(piece.during, spans)


def _without(period: Ticket, taken: Sequence[Ticket]) -> Iterable[Ticket]:
    """What remains of a period outside the ``taken`` ones."""
    span = period.start, period.end
    rest = uncovered(span, taken)
    return [period] if rest == [span] else _pieces(period, rest)


def _parts_within(periods: Iterable[Ticket], span: Span) -> Iterator[Ticket]:
    for period in sorted(periods, key=lambda it: it.start):
        start, end = max(period.start, span[0]), min(period.end, span[1])
        if start < end:
            yield period.during((start, end))


def _joined(pieces: Iterable[Ticket]) -> list[Ticket]:
    """The pieces in order, with the adjacent ones of one booking as one."""
    result: list[Ticket] = []
    for piece in sorted(pieces, key=lambda it: it.start):
        last = result[-1] if result else None
        if last and last.booked and last.during((last.end, piece.end)) == piece:
            result[-1] = last._replace(until_ms=piece.until_ms)
        else:
            result.append(piece)
    return result


def _as_stored(piece: Ticket, periods: Sequence[Ticket], now_ms: int) -> Ticket:
    """The stored period that differs from this piece only in the past, or else the piece."""
    for period in periods:
        have_begun = max(period.start, piece.start) <= now_ms
        if have_begun and period == piece._replace(from_ms=period.from_ms):
            return period
    return piece
