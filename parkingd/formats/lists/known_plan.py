"""What a file does to the list of known plates: the one computation behind previews and imports.

The rows are merged with the present list by the node's own rules. An import then sends the
removals, and after them the complete periods of each plate, which older daemons understand too.

Invariant: a denial is lifted only by a row that states the access, and a warning names the plate.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import chain
from typing import NamedTuple

from parkingd.carpark.operator.list_warnings import (
    EXPIRED,
    PlateWrite,
    kept_periods,
    lifts_denial,
    naming,
    new_dates,
    other_entries,
    side_effects,
)
from parkingd.carpark.operator.list_writes import DETAILED_MAX, LIST_FULL
from parkingd.core.cars.tickets import Ticket, clipped, effective, losses, written
from parkingd.core.events.terms import holder_key
from parkingd.core.lot.groups import is_same_group
from parkingd.core.plates.normalization import may_be_same_car, normalise_plate, without_region
from parkingd.core.remarks import Coded
from parkingd.core.time.zones import zone_name
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document, period_item, periods_of
from parkingd.formats.lists.known_conflicts import resolve
from parkingd.formats.lists.known_list import NO_CAR, PLATE_MISSING, KnownList, PlateRow
from parkingd.formats.lists.missing_cars import missing_cars
from parkingd.formats.lists.records import BadRow, SkippedRow, shortened
from parkingd.protocol.values.limits import LISTED_MAX
from parkingd.system.time_zones import stored_zone, used_zone


class PlannedPlate(NamedTuple):
    """The periods of one plate before and after the import."""

    plate: str
    before: Sequence[Ticket]
    after: Sequence[Ticket] = ()
    lines: Sequence[int] = ()
    """Its lines in the file."""

    def change_item(self, *, takes_away: bool) -> Document:
        """The plate as an item of ``changes`` in a preview."""
        if not self.after:
            change = "removed"
        elif not self.before:
            change = "added"
        else:
            change = "changed"
        return {
            "plate": self.plate,
            "change": change,
            "takes_away": takes_away,
            "before": list(map(period_item, clipped(self.before))),
            "after": list(map(period_item, clipped(self.after))),
        }


class ImportPlan:
    """The effect of one file on the list."""

    def __init__(
        self, file: KnownList, entries: Iterable[Document], now_ms: int, replaced: str | None = None
    ) -> None:
        """``replaced``: the group that becomes equal to the file. Raises UsageError."""
        self._file = file
        self._now_ms = now_ms
        self._replaced = replaced
        self._listed = {it["plate"]: periods_of(it) for it in entries}
        self.stored_zone = cache(partial(stored_zone, environ=os.environ))
        self.writes: list[PlannedPlate] = []
        """The plates of the file, including the unchanged ones."""
        self.dropped: dict[str, PlannedPlate] = {}
        """The other plates that lose periods."""
        self.removals: list[tuple[str, int | None]] = []
        """The plate and the period of each `list_remove`."""
        self.left_out = [it for it in file.rows if not isinstance(it, PlateRow)]
        self.warnings = list(file.warnings)
        self._warned_plates: defaultdict[str, list[str]] = defaultdict(list)
        """The plates that each warning names, by the text that comes before them."""
        self._rows: dict[str, list[PlateRow]] = {}
        for row in file.rows:
            if isinstance(row, PlateRow):
                self._rows.setdefault(normalise_plate(row.plate) or row.plate, []).append(row)
        self._keys_by_text: defaultdict[str, list[str]] = defaultdict(list)
        for key in {**self._listed, **self._rows}:
            self._keys_by_text[without_region(key)].append(key)
        if replaced:
            self._remove_missing()
        self._write_all()
        self._make_room()
        self.left_out.sort()
        lost_access = self._lost_access()
        self.warnings += [
            naming(start, shortened(keys)) for start, keys in self._warned_plates.items()
        ]
        self.warnings += lost_access

    def summary(self, collect: Callable[[Iterator[Document]], object] = list) -> Document:
        """The fields ``changes`` and ``unchanged`` of a preview. The changes that take access away
        come first."""
        changed = (it for it in (*self.dropped.values(), *self.writes) if it.before != it.after)
        with_losses, without_losses = [], []
        for planned in changed:
            if not planned.after or any(losses(planned.before, planned.after, self._now_ms)):
                with_losses.append(planned)
            else:
                without_losses.append(planned)
        changes = chain(
            (it.change_item(takes_away=True) for it in with_losses),
            (it.change_item(takes_away=False) for it in without_losses),
        )
        unchanged = sum(1 for it in self.writes if it.before == it.after)
        return {"changes": collect(changes), "unchanged": unchanged}

    def _lost_access(self) -> list[str]:
        """Give the new dates of the first shortened tickets, and name the entries outside the file
        that still admit the holder of a blocked, shortened or removed plate. Any other plate that
        loses time outside the periods of its rows joins the warned plates."""
        now_ms = self._now_ms
        outside: defaultdict[str, list[tuple[str, list[Ticket]]]] = defaultdict(list)
        for key, periods in self._listed.items():
            if key not in self._rows and key not in self.dropped and periods[-1].end > now_ms:
                for holder in {holder_key(it.holder) for it in periods}:
                    outside[holder].append((key, periods))
        dates: list[str] = []
        others: dict[str, None] = {}
        for plate, before, after, _ in (*self.writes, *self.dropped.values()):
            if before == after:
                continue
            if after and len(dates) < DETAILED_MAX and losses(before, after, now_ms).access_ms:
                dates.append(new_dates(plate, before, after, now_ms, used_zone()))
            else:
                named = [it.ticket for it in self._rows.get(normalise_plate(plate) or plate, ())]
                write = PlateWrite(plate, before, after, named, merges=True)
                for start, text in side_effects(write, now_ms, used_zone()):
                    self._warned_plates[start].append(text)
            found = other_entries(before, after, lambda it: outside[holder_key(it)], now_ms)
            others |= dict.fromkeys(found)
        return [*dates, *others]

    def _same_car(self, key: str) -> list[str]:
        return [it for it in self._keys_by_text[without_region(key)] if may_be_same_car(it, key)]

    def _is_replaced(self, period: Ticket) -> bool:
        group = self._replaced
        return group is not None and not period.is_denied and is_same_group(period.group, group)

    def _holders(self) -> dict[str, str]:
        """The holder of each plate with an unexpired ticket in the replaced group."""
        return {
            key: period.holder
            for key, periods in self._listed.items()
            for period in periods
            if self._is_replaced(period) and period.end > self._now_ms
        }

    def _remove_missing(self) -> None:
        if any(isinstance(it, BadRow) for it in self.left_out):
            self.warnings.append(
                Coded("nothing is removed, because some rows cannot be read", "nothing_removed")
            )
            self._replaced = None
        elif not any(self._is_replaced(it.ticket) for rows in self._rows.values() for it in rows):
            reason = Coded(
                f"the file allows no plate of the group {self._replaced}", "group_not_in_file"
            )
            raise UsageError(reason, "nothing was removed; check the file and the group")
        elif loss := missing_cars(self._file, self._holders()):
            self.warnings.append(loss)
            self.left_out = [
                BadRow(it.line, PLATE_MISSING) if it.reason == NO_CAR else it
                for it in self.left_out
            ]
            self._replaced = None
        for key, before in self._listed.items():
            gone = list(filter(self._is_replaced, before))
            if key in self._rows or not gone:
                continue
            listed_keys = [it for it in self._same_car(key) if it in self._listed]
            if len(listed_keys) > 1:  # Both would be removed.
                self._warned_plates["kept, because listed with and without a region: "].append(key)
                continue
            rest = [it for it in before if it not in gone]
            self.dropped[key] = PlannedPlate(key, before, rest)
            if rest:
                self.removals += [(key, max(it.start, self._now_ms)) for it in reversed(gone)]
            else:
                self.removals.append((key, None))

    def _write_all(self) -> None:
        for key, same in self._rows.items():
            rows, left_out = resolve(key, same, self._now_ms)
            self.left_out += left_out
            try:
                self._write(key, rows)
            except (ValueError, UsageError) as error:
                self.left_out += [BadRow(it.line, str(error)) for it in rows]

    def _write(self, key: str, rows: list[PlateRow]) -> None:
        now_ms = self._now_ms
        before = self._listed.get(key, [])
        rows = [it._replace(is_denied=False) if self._ends_own(it, before) else it for it in rows]
        after = self._merged(before, rows)
        write = PlateWrite(key, before, after, [it.ticket for it in rows], merges=True)
        if effective(after) == effective(before):  # An export has the effective periods.
            after = before
        lifts = losses(before, after, now_ms).denial_ms > 0
        denial = next(filter(self._is_denied, self._same_car(key)), key if lifts else None)
        is_stated = not lifts and any(it.is_denied for it in rows)
        if denial and not is_stated and any(it.is_denied is None for it in rows):
            text = f"{denial} stays denied: only a row that says allow, or `list remove`, ends that"
            reason = Coded(text, "stays_denied", plate=denial)
            for row in rows:
                is_taught = row.line in self._file.taught_lines
                self.left_out.append((SkippedRow if is_taught else BadRow)(row.line, reason))
            return
        named = f"{key} (line {rows[0].line})"
        is_other_key_denied = denial not in (None, key)
        admits_other_key = is_other_key_denied and not after[0].is_denied and before != after
        if admits_other_key or lifts_denial(before, after, (), now_ms):
            warning = Coded("the file lifts the denial of ", "denial_lifted_by_file")
            self._warned_plates[warning].append(named)
        if after[-1].end <= now_ms:
            self._warned_plates[EXPIRED].append(named)
        for start, plate in kept_periods(write, now_ms, used_zone()):
            self._warned_plates[start].append(plate)
        self.writes.append(PlannedPlate(rows[0].plate, before, after, [it.line for it in rows]))
        # A write can leave a later period in place that the merge has ended.
        later = [it for it in before if it.start > now_ms and it not in after]
        if later:
            without_removals = before
            for period in after:
                without_removals = written(without_removals, period, (), now_ms)
            if without_removals != after:
                self.removals += [(key, it.start) for it in later]

    def _ends_own(self, row: PlateRow, periods: Sequence[Ticket]) -> bool:
        """Whether this row says no in the chosen column of blocks, and the plate has a block as an
        earlier file would have set it. A block with another group or note is somebody else's."""
        blocks = [it for it in periods if it.is_denied]
        if not (blocks and self._file.has_chosen_blocks and row.line in self._file.taught_lines):
            return False
        return all(
            is_same_group(it.group, row.group or it.group) and it.reason in ("", row.reason)
            for it in blocks
        )

    def _merged(self, periods: list[Ticket], rows: list[PlateRow]) -> list[Ticket]:
        """The periods of one plate after its rows have been applied. Raises ValueError, or
        UsageError for an unknown zone."""
        lacking = []
        if "from_ms" not in self._file.unmentioned[rows[0].line]:
            starts = {it.ticket.start for it in rows}
            later = (it for it in periods if it.start > self._now_ms and self._is_replaced(it))
            lacking = [it for it in later if it.start not in starts]
        # The first period supplies the fields that the file does not mention.
        periods = [*periods[:1], *(it for it in periods[1:] if it not in lacking)]
        for row in rows:
            keeps = self._file.unmentioned[row.line]
            keeps_hours = "hours" in keeps and any(it.hours for it in periods)
            # The days and hours of a file are in its own zone, which is local time by default.
            has_zone = row.terms.zone or (row.terms.is_weekly and not keeps_hours)
            keeps = tuple(it for it in keeps if it != "zone")
            if not has_zone:
                keeps += ("zone",)
            periods = written(periods, self._with_zone(row.ticket), keeps, self._now_ms)
        return [self._with_zone(it) for it in periods if it not in lacking]

    def _with_zone(self, period: Ticket) -> Ticket:
        if not period.terms.is_weekly:
            return period
        return period._replace(zone=zone_name(self.stored_zone(period.zone)))

    def _is_denied(self, key: str) -> bool:
        """Whether the list or the file denies this key, now or later."""
        periods = (*self._listed.get(key, ())[:1], *(it.ticket for it in self._rows.get(key, ())))
        return any(it.is_denied and it.end > self._now_ms for it in periods)

    def _make_room(self) -> None:
        """Keep the list within `LISTED_MAX`. As in the node, expired entries are dropped, the
        earliest first. New plates that still do not fit are left out."""
        removed_count = sum(1 for it in self.dropped.values() if not it.after)
        room = max(0, LISTED_MAX - len(self._listed) + removed_count)
        added = [it for it in self.writes if not it.before]
        surplus = added[room:]
        others = self._listed.keys() - self._rows.keys() - self.dropped.keys()
        ends = sorted((self._listed[key][-1].end, key) for key in others)
        expired = [key for end, key in ends if end <= self._now_ms][: len(surplus)]
        for key in expired:
            self.dropped[key] = PlannedPlate(key, self._listed[key])
            self._warned_plates[
                Coded("the list is full, so these expired entries are removed: ", "expired_removed")
            ].append(key)
        unfit = {it.plate: it.lines for it in surplus[len(expired) :]}
        self.left_out += [BadRow(line, LIST_FULL) for lines in unfit.values() for line in lines]
        self.writes = [it for it in self.writes if it.plate not in unfit]
