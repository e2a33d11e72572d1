"""Shows the entries of known plates in responses, the deciding entry first."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from heapq import heapify, heappop
from typing import Final

from parkingd.carpark.api.commands import ReadList
from parkingd.carpark.api.outcomes import ListedRow, Outlook, PlateEntry, PlateList
from parkingd.carpark.readings.car_repairs import invalid_plate
from parkingd.core.cars.key_entries import KeyEntries, ticket_of
from parkingd.core.cars.rights import decide, next_change
from parkingd.core.cars.tickets import Ticket, uncovered
from parkingd.core.events.records import Listed
from parkingd.core.events.terms import BookedPeriod
from parkingd.core.lot.groups import is_same_group
from parkingd.core.plates.normalization import normalise_plate
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.zones import zone_name
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire import previous_release

PAGE_ENTRIES: Final = 500
"""A page is closed after the plate with which it reaches this many entries. One page is built per
turn of the event loop, in about 5 ms."""


def read_list(state: LotState, command: ReadList, now_ms: int) -> Iterator[PlateList] | Failure:
    """The response to `list`, in pages."""
    if command.plate is None:
        return _pages(state, command.group, now_ms)
    if (key := normalise_plate(command.plate)) is None:
        return invalid_plate(command.plate)
    return iter([_page_of_car(state, key, command.group, now_ms)])


def _pages(state: LotState, group: str, now_ms: int) -> Iterator[PlateList]:
    """The plates with an entry of this group, or all plates. Expired plates are listed until an
    operator removes them, or until a full list needs their place."""
    views: list[KeyEntries] = []
    count = 0
    keys = list({entry.plate for entry in state.plate_list.of_group(group)})
    heapify(keys)  # Sorting them all at once would take as long as three pages.
    while keys:
        if count >= PAGE_ENTRIES:
            yield page(state, _of_group(views, group, now_ms), now_ms)
            views, count = [], 0
        views.append(state.plate_list.view(heappop(keys)))
        count += len(views[-1].stored)
    yield page(state, _of_group(views, group, now_ms), now_ms)


def _page_of_car(state: LotState, key: str, group: str, now_ms: int) -> PlateList:
    """Build the page for one car: the plate keys that may be this car, the deciding one first, and
    the rights that they give it."""
    views = state.plate_list.views(key)
    standing, entry = decide(views, key, now_ms)
    until_ms, following = next_change(views, key, now_ms) or (None, None)
    outlook = Outlook(standing.value, until_ms, following and following.value)
    views.sort(key=lambda it: entry is not None and it.key != entry.plate)
    return replace(page(state, _of_group(views, group, now_ms), now_ms), outlook=outlook)


def page(state: LotState, views: Iterable[KeyEntries], now_ms: int) -> PlateList:
    """Build a page of the response from the entries of these plate keys."""
    rows: list[ListedRow] = []
    terms, holders, entries, bookings = [], [], [], []
    timelines = previous_release.ListedTimelines()
    for view in views:
        first, tickets = _ordered(view, now_ms)
        written = state.metadata.name_of(first.origin), physical_ms(first.time)
        if len(tickets) > 1 or not tickets[0].is_plain_ticket:
            entries.append((len(rows), *map(_entry_values, tickets)))
            if found := list(_bookings(tickets, now_ms)):
                bookings.append((len(rows), *found))
        for it in timelines.first_entries(len(rows), tickets, now_ms):
            if it.from_ms is not None or it.days or it.hours or it.permit:
                terms.append((len(rows), it.from_ms, it.days, it.hours, it.zone, it.permit))
            if it.holder:
                holders.append((len(rows), it.holder))
            rows.append((view.key, _access(it), it.until_ms, it.group, it.reason, *written))
    return PlateList(
        tuple(rows), tuple(terms), tuple(holders), tuple(entries), tuple(bookings),
        tuple(timelines.periods), tuple(timelines.sources),
    )  # fmt: skip


def plate_entries(views: Sequence[KeyEntries], key: str, now_ms: int) -> tuple[PlateEntry, ...]:
    """The entries of a car, as the response to a write lists them."""
    deciding = decide(views, key, now_ms).in_effect
    found = [
        PlateEntry(
            _access(it), it.until_ms, it.group, it.reason, it.from_ms, it.days, it.hours, it.zone,
            it.permit, it.holder, view.key,
            block_source=it.block_source, is_booking=it.booked is not None,
            decides=index == 0 and deciding is not None and deciding.plate == view.key,
        )
        for view in views
        for index, it in enumerate(_ordered(view, now_ms)[1])
    ]  # fmt: skip
    return tuple(sorted(found, key=lambda it: not it.decides))


def _of_group(views: Sequence[KeyEntries], group: str, now_ms: int) -> list[KeyEntries]:
    """Select the plates that have an entry of this group. Without a group, select those that have
    any entry, because a plate may be removed between pages."""
    if not group:
        return [it for it in views if it.stored]
    return [
        it for it in views if any(is_same_group(each.group, group) for each in it.tickets(now_ms))
    ]


def _ordered(view: KeyEntries, now_ms: int) -> tuple[Listed, list[Ticket]]:
    """Order the entries of a plate for display: the entry that decides its `Rights`, then the
    unexpired ones by their start, then the expired ones. They get the names of their zones. The
    first entry is also returned as it is stored."""
    first, ticket = view.applying[0]
    tickets = [ticket]
    if len(view.applying) > 1:
        entry = decide([view], view.key, now_ms).entry
        deciding = entry and ticket_of(entry)

        def place(it: Ticket) -> tuple[bool, bool, int]:
            return it != deciding, it.end <= now_ms, -it.end if it.end <= now_ms else it.start

        tickets = sorted(view.tickets(now_ms), key=place)
        first = next(stored for stored, it in view.applying if it == tickets[0])
    return first, [it._replace(zone=zone_name(it.zone)) if it.zone else it for it in tickets]


def _access(entry: Ticket) -> str:
    return "deny" if entry.is_denied else "allow"


def _entry_values(entry: Ticket) -> tuple[object, ...]:
    return entry.booked is not None, entry.block_source, *entry.known_values


def _bookings(entries: Sequence[Ticket], now_ms: int) -> Iterator[tuple[object, ...]]:
    """List each booking, with whether it still has all of its remaining time. In a timeline, other
    entries may have cut it."""
    parts: dict[BookedPeriod, list[Ticket]] = {}
    for entry in sorted(entries, key=lambda it: it.start):
        if booking := entry.booked:
            parts.setdefault(booking, []).append(entry)
    for booking, own in parts.items():
        asked = Ticket(until_ms=booking.until_ms, from_ms=max(booking.from_ms, now_ms))
        yield *booking, not uncovered((asked.start, asked.end), own)
