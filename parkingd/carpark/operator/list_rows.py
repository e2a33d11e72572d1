"""`list_rows`: stores the rows of an import, one plate at a time."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from itertools import islice
from typing import Final

from parkingd.carpark.api.list_arguments import ADD, DROP, ListRow
from parkingd.carpark.api.outcomes import ImportResult, RowFailure, SkippedRows
from parkingd.carpark.operator.list_warnings import DETAILED_MAX, EXPIRED, naming, without_hours
from parkingd.carpark.operator.list_writes import ListWrite
from parkingd.carpark.readings.imports import NOT_A_PLATE
from parkingd.core.cars import ticket_changes
from parkingd.core.cars.ticket_changes import Row
from parkingd.core.cars.tickets import PERSON, Ticket
from parkingd.core.events.kinds import REASON_ENTRY_REMOVED, REASON_UNBLOCKED
from parkingd.core.events.terms import group_key
from parkingd.core.lot.groups import is_same_group
from parkingd.core.plates.normalization import UNREAD_WORDS, has_several_plates, normalise_plate
from parkingd.core.remarks import Coded
from parkingd.core.time.zones import zone_name
from parkingd.protocol.context.node_context import NodeContext

ENTRY_CHANGED: Final = Coded(
    "the entry has been changed or removed meanwhile; read the list again", "entry_changed"
)
SEVERAL_PLATES: Final = Coded(
    "these are several plates: give one at a time, or write a single plate without signs",
    "several_plates",
)

PERMIT_PLATES_USUAL_MAX: Final = 5
"""The number of plates for one permit above which an import warns. The column then probably holds
the kind of a permit, and not its number."""


class RowImport:
    """The rows of one request. The rows of a plate take effect together, or fail together."""

    def __init__(
        self, shared: NodeContext, rows: Sequence[ListRow], now_ms: int, *, is_trial: bool = False
    ) -> None:
        self._all_rows = rows
        self._unchanged: list[int] = []
        self._failed: list[RowFailure] = []
        self._expired: list[str] = []
        self._without_hours: dict[str, None] = {}
        """The warnings about written entries whose days and hours never occur within their
        dates."""
        self.rows: defaultdict[str, list[ListRow]] = defaultdict(list)
        """The rows of each key."""
        for row in rows:
            key = normalise_plate(row.plate)
            if key is None or key in UNREAD_WORDS:
                self._failed.append(RowFailure(row.line, NOT_A_PLATE))
            elif has_several_plates(row.plate):
                self._failed.append(RowFailure(row.line, SEVERAL_PLATES))
            else:
                self.rows[key].append(row)
        self.write = ListWrite(shared, now_ms, self.rows, is_trial=is_trial)

    def store(self, key: str) -> None:
        """Apply the rows of this key."""
        rows, write = self.rows[key], self.write
        before = write.tickets(key)
        lifts_block = all(it.is_denied for it in rows)
        reason = REASON_UNBLOCKED if lifts_block else REASON_ENTRY_REMOVED
        given = [Row(it.ticket, it.keeps, it.merges, regroups=True) for it in rows if not it.change]
        try:
            for row in (it for it in rows if it.change != DROP):
                write.check_end(key, row.until_ms)
            entries = _apply_rows(before, rows, write.now_ms)
            entries = ticket_changes.imported(entries, given, write.now_ms)
            if not write.change(key, entries, reason):
                self._unchanged += [it.line for it in rows]
        except ValueError as error:
            self._failed += [RowFailure(it.line, str(error)) for it in rows]
            return
        for entry in (it for it in entries if it.end > write.now_ms and it not in before):
            self._without_hours |= dict.fromkeys(without_hours(entry, write.now_ms))
        is_removal = all(it.change == DROP for it in rows)
        if not is_removal and all(it.end <= write.now_ms for it in entries):
            self._expired.append(key)

    def store_all(self) -> ImportResult:
        """Apply all rows, and return the response."""
        for key in self.rows:
            self.store(key)
        return self.result()

    def result(self) -> ImportResult:
        """The response, once every key has been stored."""
        rows, unchanged = self._all_rows, tuple(sorted(self._unchanged))
        written = [it for it in rows if it.change != DROP]
        warnings: list[str] = []
        if zones := sorted({zone_name(it.terms.zone) for it in written if it.terms.is_weekly}):
            text = f"days and hours are in the time zone {', '.join(zones)}"
            warnings.append(Coded(text, "schedule_zone"))
        warnings += [*islice(self._without_hours, DETAILED_MAX), *self.write.warnings()]
        if self._expired:
            warnings.append(naming(EXPIRED, ", ".join(self._expired)))
        permit_by_plate = {it.plate: it.terms.permit for it in written}
        for permit, count in Counter(filter(None, permit_by_plate.values())).most_common(1):
            if count > PERMIT_PLATES_USUAL_MAX:
                text = f"{count} plates share the permit {permit}, for one car at a time"
                warnings.append(Coded(text, "permit_shared", count=count, permit=permit))
        failed = tuple(sorted(self._failed, key=lambda it: it.line))
        skipped = (SkippedRows("the entry is unchanged", unchanged),) if unchanged else ()
        accepted = len(rows) - len(unchanged) - len(failed)
        return ImportResult(accepted, len(unchanged), failed, tuple(warnings), skipped)


def _apply_rows(entries: Sequence[Ticket], rows: Sequence[ListRow], now_ms: int) -> list[Ticket]:
    """Apply the rows to a plate's entries: drop some and add others. Raises ValueError if an entry
    to drop has been changed meanwhile, because the changed entry would stay."""
    dropped = {_shown_fields(it.ticket) for it in rows if it.change == DROP}
    added = [it for it in rows if it.change == ADD]
    listed = {_shown_fields(it) for it in entries}
    old = [it for it in entries if _shown_fields(it) in dropped]
    kept = [it for it in entries if _shown_fields(it) not in dropped]
    missing = [it for it in dropped - listed if it.end > now_ms]
    if added:
        is_repeated = all(_shown_fields(it.ticket) in listed for it in added)
    else:
        is_repeated = {*map(_identity, missing)}.isdisjoint(map(_identity, kept))
    if missing and not is_repeated:
        raise ValueError(ENTRY_CHANGED)
    present = {_shown_fields(it) for it in kept}
    new = [it for it in added if _shown_fields(it.ticket) not in present]
    starts = {it.start for it in old}
    new.sort(key=lambda it: (not it.is_booking, it.ticket.start not in starts))
    return kept + [_successor(it, old) for it in new]


def _successor(row: ListRow, dropped: list[Ticket]) -> Ticket:
    """Build the entry that a row adds. It inherits from the entry that it replaces what no row can
    express: the booking, and the terms of a later version. The replaced entry is taken out of
    ``dropped``."""
    new = row.ticket
    if new.is_denied:
        new = new._replace(block_source=new.block_source or PERSON)

    def distance(old: Ticket) -> tuple[bool, bool, int]:
        is_other_kind = (old.booked is not None) != row.is_booking
        return is_other_kind, not is_same_group(old.group, new.group), abs(old.start - new.start)

    old = min((it for it in dropped if it.is_denied == new.is_denied), key=distance, default=None)
    if old is None:
        return ticket_changes.checked(new)
    dropped.remove(old)
    return ticket_changes.merged(old if row.is_booking else old._replace(booking=None), Row(new))


def _identity(entry: Ticket) -> tuple[object, ...]:
    """The fields by which an edited entry is recognised, because an edit seldom changes them."""
    return entry.is_denied, entry.owner, group_key(entry.group), entry.start


def _shown_fields(entry: Ticket) -> Ticket:
    """Reduce an entry to the fields that `list` shows. A row identifies an entry by those."""
    zone = zone_name(entry.zone)
    return entry._replace(zone=zone, booking=None, block_source=entry.owner, unknown=())
