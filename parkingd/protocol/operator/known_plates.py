"""The commands that read and change the list of known plates.

Each change is one event that replaces the plate's entries (see `core.cars.plate_list`). A change
without effect is skipped, so importing a file is idempotent.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from parkingd.core.cars.plate_list import is_denied, is_over, terms_of
from parkingd.core.events.kinds import ACCESS_ALLOWED, ACCESS_DENIED, ACCESS_NONE, Listing
from parkingd.core.events.records import ACCESS, GROUP, Listed, dot_of
from parkingd.core.events.terms import NO_TERMS
from parkingd.core.lot.groups import is_same_group
from parkingd.core.plates.normalization import UNREAD_WORDS, normalise_plate
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Dot, Now
from parkingd.core.time.zones import zone_name
from parkingd.protocol.api.commands import ListChange, ListPlate, ListPlates, UnlistPlate
from parkingd.protocol.api.list_arguments import LIFTS_DENIAL, ListRow
from parkingd.protocol.api.outcomes import (
    Change,
    ErrorCode,
    Failure,
    ImportResult,
    ListedRow,
    PlateList,
    RowFailure,
    SkippedRows,
)
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.readings.car_repairs import invalid_plate
from parkingd.protocol.readings.imports import NOT_A_PLATE
from parkingd.protocol.values.limits import COVERS_MAX, LISTED_MAX

PAGE_ROWS: Final = 2_000
"""Rows per page. One page is built per turn of the event loop."""

LIST_FULL: Final = f"the list is full: {LISTED_MAX:,} plates at most"
LISTED_TWICE: Final = "the last row is used for plates that come twice with different facts: "
STILL_ERASED: Final = "a `forget` that is dated in the future will erase these entries again: "
NEVER_VALID: Final = "the entry would expire before it begins"

PERMIT_PLATES_USUAL_MAX: Final = 5
"""More plates for one permit suggest a column that holds the kind of a permit, not its number."""


class KnownPlates:
    """Reads and changes the list of known plates at one node."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared

    # --- changes -------------------------------------------------------------------------

    def perform(self, command: ListChange, now: Now) -> Change | ImportResult | Failure:
        """Validate and mint. The caller sends the returned response once the events are on disk."""
        match command:
            case ListPlate(row=row):
                return self._put_one(row, now)
            case ListPlates(rows=rows):
                return self._put_all(rows, now)
            case UnlistPlate(plate=plate):
                return self._remove(plate, now)

    def _put_one(self, row: ListRow, now: Now) -> Change | Failure:
        lifts = self._lifts_denial(row, now)
        created = self._put(row, now)
        if created == NOT_A_PLATE:
            return invalid_plate(row.plate)
        if created == NEVER_VALID:
            return Failure(ErrorCode.USAGE, NEVER_VALID, "give an earlier start or a later expiry")
        if isinstance(created, str):
            hint = "remove unused entries: `parkingd-ctl list remove PLATE`"
            return Failure(ErrorCode.LIST_FULL, created, hint)
        is_expired = row.until_ms is not None and row.until_ms <= self._shared.event_time_ms(now)
        key = normalise_plate(row.plate)
        warnings = ("the entry has already expired and has no effect",) * is_expired
        warnings += (f"{LIFTS_DENIAL}{key}",) * lifts
        warnings += self._erasure_warnings([key or ""])
        what = f"{key} " + ("is denied" if row.is_denied else "is known")
        what += f", of the group {row.group}" if row.group else ""
        terms = row.terms
        what += f", {terms.schedule}" if terms.is_weekly else ""
        what += f", with the permit {terms.permit} (one car at a time)" if terms.permit else ""
        if (terms.from_ms or 0) > self._shared.event_time_ms(now):
            what += "; the entry has not begun yet"
        return Change((), () if created is None else (created,), warnings, what)

    def _put_all(self, rows: tuple[ListRow, ...], now: Now) -> ImportResult:
        accepted = 0
        unchanged: list[int] = []
        failed: list[RowFailure] = []
        lifted: list[str] = []
        versions: Counter[str] = Counter()
        for row in rows:
            key, lifts = normalise_plate(row.plate) or "", self._lifts_denial(row, now)
            created = self._put(row, now)
            if isinstance(created, str):
                failed.append(RowFailure(row.line, created))
            elif created is None:
                unchanged.append(row.line)
                versions.setdefault(key, 1)
            else:
                accepted += 1
                versions[key] += 1
                lifted += [key] * lifts
        zones = sorted({zone_name(row.terms.zone) for row in rows if row.terms.is_weekly})
        warnings = [f"days and hours are in the time zone {', '.join(zones)}"] if zones else []
        warnings += [LIFTS_DENIAL + ", ".join(lifted)] if lifted else []
        warnings += self._erasure_warnings(versions)
        if twice := [key for key, count in versions.items() if count > 1]:
            warnings.append(LISTED_TWICE + ", ".join(twice))
        permits = Counter(row.terms.permit for row in rows if row.terms.permit)
        for permit, count in permits.most_common(1):
            if count > PERMIT_PLATES_USUAL_MAX:
                warnings.append(f"{count} plates share the permit {permit}, for one car at a time")
        skipped = (SkippedRows("the entry is unchanged", tuple(unchanged)),) if unchanged else ()
        return ImportResult(accepted, len(unchanged), tuple(failed), tuple(warnings), skipped)

    def _erasure_warnings(self, keys: Iterable[str]) -> tuple[str, ...]:
        """The warning that names those of these plates that were forgotten under a fast clock."""
        erased = list(filter(self._shared.replica.state.is_erasure_ahead, keys))
        return (STILL_ERASED + ", ".join(erased),) if erased else ()

    def _lifts_denial(self, row: ListRow, now: Now) -> bool:
        """Whether this row allows a plate whose denial has not expired."""
        known = self._shared.replica.state.plate_list.of(normalise_plate(row.plate) or "")
        if row.is_denied or not known:
            return False
        return is_denied(known[0]) and not is_over(known[0], self._shared.event_time_ms(now))

    def _put(self, row: ListRow, now: Now) -> Dot | str | None:
        """Store one row. Returns the dot of its event, None if the list already has that entry, or
        an error message."""
        key = normalise_plate(row.plate)
        if key is None or key in UNREAD_WORDS:
            return NOT_A_PLATE
        if row.terms.from_ms and row.until_ms is not None and row.terms.from_ms >= row.until_ms:
            return NEVER_VALID
        replica = self._shared.replica
        plates = replica.state.plate_list
        known = plates.of(key)
        access = ACCESS_DENIED if row.is_denied else ACCESS_ALLOWED
        facts, details = (row.until_ms, row.group), (row.reason, row.terms)
        if len(known) == 1 and known[0][ACCESS:] == (access, *facts, details):
            return None
        if not known and len(plates.entries) + len(replica.drafts or ()) >= LISTED_MAX:
            return LIST_FULL
        return self._mint(Listing(key, access, _dots(known), *facts, *details), now)

    def _remove(self, text: str, now: Now) -> Change | Failure:
        key = normalise_plate(text)
        if key is None:
            return invalid_plate(text)
        known = self._shared.replica.state.plate_list.entries_matching(key)
        if not known:
            hint = "`parkingd-ctl list` shows the listed plates"
            return Failure(ErrorCode.NOT_LISTED, f"{key} is not on the list", hint)
        created = self._mint(Listing(key, ACCESS_NONE, _dots(known)), now)
        return Change((), (created,), (), f"{key} is not on the list any more")

    def _mint(self, body: Listing, now: Now) -> Dot:
        event = self._shared.replica.mint(body, self._shared.event_time_ms(now))
        return event.origin, event.seq

    # --- reading -------------------------------------------------------------------------

    def pages(self, group: str) -> Iterator[PlateList]:
        """The plates of this group, or all plates, in pages. Expired entries are listed until an
        operator removes them."""
        entries = self._shared.replica.state.plate_list.counting()
        if group:
            entries = [each for each in entries if is_same_group(each[GROUP], group)]
        for start in range(0, max(1, len(entries)), PAGE_ROWS):
            yield self._page(entries[start : start + PAGE_ROWS])

    def entry(self, key: str) -> PlateList:
        """The entry for a car with this key, if there is one. It need not be in effect."""
        return self._page(self._shared.replica.state.plate_list.candidates(key)[:1])

    def _page(self, entries: list[Listed]) -> PlateList:
        terms = [
            (index, *it._replace(zone=zone_name(it.zone)))
            for index, it in enumerate(map(terms_of, entries))
            if it != NO_TERMS
        ]
        return PlateList(tuple(map(self._row, entries)), tuple(terms))

    def _row(self, entry: Listed) -> ListedRow:
        _, origin, time, plate, _, until, group, (reason, _) = entry
        name = self._shared.replica.state.metadata.name_of(origin)
        access = "deny" if is_denied(entry) else "allow"
        return (plate, access, until, group, reason, name, physical_ms(time))


def _dots(entries: tuple[Listed, ...]) -> tuple[Dot, ...]:
    """The dots that one event can cover. Any further entries are left to the next change."""
    return tuple([dot_of(entry) for entry in entries[:COVERS_MAX]])
