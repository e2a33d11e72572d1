"""The promises of an import that need no model, because they compare the list before and after."""

from collections import Counter
from itertools import product

from parkingd.carpark.operator.list_writes import LIST_FULL, PERIODS_FULL
from parkingd.formats.documents.document_values import period_item
from tests.sim.models.list_files import SPELLINGS
from tests.sim.models.list_imports import Failing
from tests.sim.models.listed_days import clipped
from tests.sim.models.writers_reference import is_foreign_booking, is_protected


def check_changes_nothing(days, route, job, excused=()):
    """The import creates no event, except that a node deletes the past periods of a plate that it
    receives. Returns the result of the import."""
    stored, entries = days.stored(), days.entries()
    result = days.node.send(route, job)
    counts = Counter(it.plate for it in entries)
    for plate in {it.plate for it in days.entries() ^ entries}.difference(excused):
        assert days.stored().get(plate) == stored.get(plate), f"{plate} has changed"
        assert counts[plate] > len(stored[plate]), f"there is an event for {plate}"
    return result


class CheckedImport:
    """One import. Creating it makes the dry run."""

    def __init__(self, days, file, route, *, is_crowded):
        self.days, self.file, self.route, self.is_crowded = days, file, route, is_crowded
        self.job = job = file.job(days.stamp)
        print("  ", route, *job.flags, "\n    ", job.text.replace("\n", "\n     "))
        self.stored, self.before, self.entries = days.stored(), days.cells(), days.entries()
        self.status, self.dry_run = days.node.command(job, "--dry-run")
        assert days.entries() == self.entries, "the dry run has changed the list"

    def run(self, *, has_failures):
        days, route = self.days, self.route
        start = days.checkpoint() if has_failures else None
        status, failed = days.node.send(route, self.job)
        verbs = days.node.verbs
        if self.dry_run is None:
            assert (failed, days.entries()) == (None, self.entries), "a refused file has an effect"
            return
        self._check_blocks_stay()
        has_past_periods = len(self.entries) > sum(map(len, self.stored.values()))
        if self.is_crowded and has_past_periods and any(map(_lacks_room, failed)):
            return  # They count towards the node's limit, but `list` does not show them.
        expected = (self.status, self.dry_run["failed"]) if route == "command" else (None, [])
        assert (status, failed) == expected, "the dry run has not predicted the result"
        self._check_prediction()
        self._check_bookings_stay()
        self._check_nothing_is_inherited()
        has_both_spellings = all(map(self.file.rows_of, SPELLINGS))
        if self.is_crowded and (
            has_both_spellings or any(map(_lacks_room, self.dry_run["failed"]))
        ):
            return  # A second import may take a row that the first has left out, and needs room.
        unsettled, after = self.file.unsettled(days.today, days.stored()), days.cells()
        check_changes_nothing(days, route, self.job, unsettled)
        if start:
            self._fail_each_request(start, verbs, after, unsettled)

    def _fail_each_request(self, start, verbs, after, unsettled):
        days = self.days
        days.restore(start)
        preview = days.node.preview(self.job)
        plates = [it["plate"] for it in preview["removals"]]
        early, late = plates[: preview["early_removals"]], plates[preview["early_removals"] :]
        assert self.is_crowded or not any(after[it] for it in early), "a removal comes first"
        excused = unsettled if self.route == "program" else unsettled | self._forgotten(late)
        for (index, verb), is_carried_out in product(enumerate(verbs), (False, True)):
            failing = Failing(verb, verbs[: index + 1].count(verb), is_carried_out)
            print("  ", failing)
            days.restore(start)
            days.node.send(self.route, self.job, failing)
            if self.route != "program":
                self._check_holders_keep_a_plate(after, early)
            days.node.send(self.route, self.job)
            self._check_prediction(excused)

    def _forgotten(self, late):
        """The plates with a late removal that a repeated import may not find again."""
        file, before = self.file, self.before
        # The row has ended a later period, which afterwards looks like an independent one.
        plates = {it for it in late if file.rows_of(it)}
        if file.replace and "from" in file.columns:
            plates = {
                it for it in plates if any(c.group != file.group for c in before[it].values())
            }
        # The row of the other spelling is then left out for its block, so both spellings stay.
        if any(cell.is_block for it in SPELLINGS for cell in before[it].values()):
            plates.update(it for it in late if it in SPELLINGS)
        return plates

    def _check_prediction(self, excused=()):
        predicted = {plate: _items(it) for plate, it in self.stored.items()}
        predicted |= {it["plate"]: it["after"] for it in self.dry_run["changes"]}
        found = self.days.stored()
        for plate in {*predicted, *found}.difference(excused):
            assert _items(found.get(plate, [])) == predicted.get(plate), f"{plate} is not predicted"

    def _check_blocks_stay(self):
        """Only an explicit word, or a flag's word with the right to, changes a block."""
        after = self.days.cells()
        for plate, cells in self.before.items():
            rows = [it for it in self.file.rows_of(plate) if it.word]
            for day, cell in cells.items():
                if cell.is_block and all(is_protected(cell, it, self.file) for it in rows):
                    assert after[plate].get(day) == cell, f"the block of {plate} on day {day}"

    def _check_bookings_stay(self):
        """A booking of another group loses only the days that a row has got."""
        file, after = self.file, self.days.cells()
        for plate, periods in self.stored.items():
            rows = file.rows_of(plate)
            if file.replace and not rows and clipped(periods) != periods:
                continue  # As with `list remove`, a period that was cut short may regain its end.
            covered = {
                day for it in rows for day in it.days(self.days.today) if day in after[plate]
            }
            for day, cell in self.before[plate].items():
                is_replaced = file.replace and cell.group == file.group
                is_foreign = cell.booking and all(is_foreign_booking(cell, it) for it in rows)
                if is_foreign and not is_replaced and day not in covered:
                    assert after[plate].get(day) == cell, f"the booking of {plate} on day {day}"

    def _check_nothing_is_inherited(self):
        """If a plate has only bookings of other groups, its row gives exactly what it says."""
        left_out = {it["line"] for it in self.dry_run["failed"]}
        left_out.update(line for it in self.dry_run.get("skipped_rows", ()) for line in it["lines"])
        after = self.days.cells()
        for line, row in enumerate(self.file.rows, 2):
            is_guest = all(
                it.booked and it.group != row.group for it in self.stored.get(row.plate, ())
            )
            if is_guest and self.file.rows_of(row.plate) == [row] and line not in left_out:
                for day in row.days(self.days.today):
                    found = after[row.plate].get(day, ())[1:]
                    assert found == (row.group, None, row.note, row.holder), (row.plate, day)

    def _check_holders_keep_a_plate(self, after, early):
        """A holder who gets in before and after an import does so in between, with the old plate or
        the new one. The exceptions are an old plate that has to make room, and a new plate that
        loses other days: two such rows have no right order."""
        between = self.days.cells()
        old_plates, new_plates = (
            _plates_by_holder_and_day(self.before),
            _plates_by_holder_and_day(after),
        )
        for holder, day in old_plates.keys() & new_plates.keys():
            old, new = old_plates[holder, day], new_plates[holder, day]
            is_shortened = any(_open_days(self.before[it]) - _open_days(after[it]) for it in new)
            if old.isdisjoint(early) and not is_shortened:
                assert any(day in _open_days(between[it]) for it in old | new), (holder, day)


def _lacks_room(failure):
    return failure["reason"] in (LIST_FULL, PERIODS_FULL)


def _open_days(cells):
    return {day for day, it in cells.items() if not it.is_block}


def _plates_by_holder_and_day(cells):
    found = {}
    for plate, days in cells.items():
        for day in _open_days(days):
            if holder := days[day].holder:
                found.setdefault((holder, day), set()).add(plate)
    return found


def _items(periods):
    return list(map(period_item, clipped(periods)))
