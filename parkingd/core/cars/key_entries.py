"""The stored entries of one plate key, and the dates at which each applies.

Invariant: a decision reads only the entries whose dates include its time. So it is as fast for a
plate with hundreds of bookings as for a plate with one.
"""

from bisect import bisect_right
from collections.abc import Iterable
from typing import NamedTuple

from parkingd.core.cars import timeline
from parkingd.core.cars.tickets import BY_WORD, NEVER_MS, Ticket, precedence, retained
from parkingd.core.events.kinds import ACCESS_DENIED, ACCESS_NONE, Event, Listing
from parkingd.core.events.records import Listed
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import HybridTime, ReplicaId


def listed_by(event: Event) -> Listed | None:
    """The entry that this event adds to the list, if any."""
    origin, seq, time, body = event
    if not isinstance(body, Listing) or body.access == ACCESS_NONE:
        return None
    plate, access, _, until, group, reason, terms, _, _ = body
    return Listed(seq, origin, time, plate, access, until, group, reason, terms)


def ticket_of(entry: Listed) -> Ticket:
    """The content of this entry. It does not show whether the entry is part of a timeline."""
    ticket = Ticket(is_denied(entry), entry.until, entry.group, entry.reason, *entry.terms)
    if owner := ticket.timeline_owner:
        # Version 0.8.0 keeps that field when it makes the entry a ticket or a person's block.
        source = owner if ticket.block_source == BY_WORD else ticket.block_source
        ticket = ticket._replace(block_source=source, timeline_owner="")
    if ticket.block_source and not ticket.is_denied:
        return ticket._replace(block_source="")
    return ticket


def is_denied(entry: Listed) -> bool:
    """Whether this entry is a block."""
    return entry.access == ACCESS_DENIED


def is_independent(entry: Listed) -> bool:
    """Whether this entry is not part of a `timeline`."""
    return timeline.is_independent(entry.terms.block_source)


def is_over(entry: Listed, now_ms: int) -> bool:
    """Whether this entry has expired at these wall milliseconds."""
    return entry.until is not None and entry.until <= now_ms


def recency(entry: Listed) -> tuple[HybridTime, ReplicaId, int]:
    """A sort key by which an entry that was written later is greater."""
    return entry.time, entry.origin, entry.seq


def hides(later: Listed, earlier: Listed) -> bool:
    """Whether the ``later`` entry makes the ``earlier`` entry of the same key superfluous."""
    new, old = ticket_of(later), ticket_of(earlier)
    if is_independent(later) or is_independent(earlier):
        # Equal times mark a repaired copy, whose content may differ.
        return new == old or (later.time, later.access) == (earlier.time, earlier.access)
    return timeline.hides(new, old, physical_ms(later.time))


class Stretch(NamedTuple):
    """The period between two consecutive dates at which an entry of a key starts or ends."""

    since_ms: int
    until_ms: int
    entries: tuple[Listed, ...]
    """The entries whose dates include this stretch, by `precedence`. If none is a ticket, one more
    entry follows to explain a denial: the next ticket, or else the last one, or else such a
    block."""


class KeyEntries:
    """A view of the entries that one key has at one moment. A write makes a new view."""

    __slots__ = ("_dates_ms", "_stretch", "applying", "key", "stored")

    def __init__(self, key: str, stored: Iterable[Listed]) -> None:
        self.key = key
        self.stored = sorted(stored, key=recency, reverse=True)
        """The entries as they are stored, the latest first."""
        self.applying = [(it, ticket_of(it)) for it in self.stored]
        """The entries that apply at some time, each cut to those dates, and each with its
        content."""
        if len(self.stored) > 1:
            self._read_timeline()
            self.applying.sort(key=lambda it: precedence(it[1]))
        self._dates_ms: list[int] = []
        self._stretch = Stretch(0, 0, ())

    def _read_timeline(self) -> None:
        old = [it for it in self.applying if not is_independent(it[0])]
        if len(old) < 2:
            return
        self.applying = [it for it in self.applying if is_independent(it[0])]
        for index, ticket in timeline.applying([(it, physical_ms(e.time)) for e, it in old]):
            entry, _ = old[index]
            terms = entry.terms._replace(from_ms=ticket.from_ms)
            self.applying.append((entry._replace(until=ticket.until_ms, terms=terms), ticket))

    def tickets(self, now_ms: int) -> list[Ticket]:
        """The content of the `retained` entries, by `precedence`."""
        return retained((ticket for _, ticket in self.applying), now_ms)

    def stretch_at(self, at_ms: int) -> Stretch:
        """The stretch that includes this time."""
        if not self._stretch.since_ms <= at_ms < self._stretch.until_ms:
            if not self._dates_ms:
                dates = {date for _, it in self.applying for date in (it.start, it.end)}
                self._dates_ms = sorted({0, NEVER_MS, *dates})
            index = bisect_right(self._dates_ms, at_ms, lo=1)
            since_ms, until_ms = self._dates_ms[index - 1 : index + 1]
            self._stretch = Stretch(since_ms, until_ms, self._entries_at(since_ms))
        return self._stretch

    def _entries_at(self, at_ms: int) -> tuple[Listed, ...]:
        def distance(pair: tuple[Listed, Ticket]) -> tuple[bool, bool, int]:
            _, it = pair
            has_ended = it.end <= at_ms
            return it.is_denied, has_ended, -it.end if has_ended else it.start

        running = [entry for entry, it in self.applying if it.includes(at_ms)]
        others = [pair for pair in self.applying if not pair[1].includes(at_ms)]
        if others and all(map(is_denied, running)):
            running.append(min(others, key=distance)[0])
        return tuple(running)
