"""Attendants, booking programs and imports write to one list, in an order that a seed draws.

A run is one of three `KINDS`:
  - ``modelled``: after each step, the list and the barrier agree with `writers_reference`. Writes
    that the model cannot predict are not sent.
  - ``free``: every write is sent, and a file may have several rows and spellings of a plate.
  - ``crowded``: the same, with small limits for the list.

In every run, each import keeps the promises in `import_checks`, and an export changes nothing when
it is imported.
"""

import csv
from contextlib import ExitStack, suppress
from copy import deepcopy
from itertools import product
from random import Random
from unittest.mock import patch

from parkingd.carpark.operator import list_writes
from parkingd.core.events.kinds import ACCESS_DENIED, Listing
from parkingd.formats.lists import import_rows, known_conflicts, known_plan, known_removals
from tests.sim.models.import_checks import CheckedImport, check_changes_nothing
from tests.sim.models.list_files import DIALECTS, SPELLINGS, File
from tests.sim.models.list_imports import ROUTES, Import
from tests.sim.models.listed_days import ListedDays, clipped
from tests.sim.models.writers_reference import LAST_DAY, Entry, Intricate, Page, imported

KINDS = ("modelled", "free", "crowded")
STEPS = 40
JOBS = {"import_file": 9, "book": 4, "block": 3, "pass_a_day": 2, "sell": 2, "export": 2}
JOBS |= {"cancel": 1, "remove_period": 1, "remove": 1, "plant_old_block": 1}

PLATES = ("KAPI314", "MUXY907", "HDRT2265", SPELLINGS[0])
HOLDERS = ("Example Ltd", "Sample Ltd", "Model Ltd")
SMALL_LIMITS = {"LISTED_MAX": 3, "PERIODS_MAX": 4, "ALL_PERIODS_MAX": 7}


class Writers:
    """Each job first changes the model, if there is one, and then the node."""

    def __init__(self, kind, seed, folder):
        self.rng, self.days = Random(f"{kind} {seed}"), ListedDays(folder)
        self.node, self.is_crowded = self.days.node, kind == "crowded"
        self.pages = {it: Page(self.days.today) for it in PLATES} if kind == "modelled" else {}
        self.plates = PLATES if self.pages else (*PLATES, SPELLINGS[1])
        self.holders = dict(zip(self.plates, HOLDERS * 2, strict=False))

    def dates(self, starts=(-2, 0, 0, 0, 1, 2, 3, 5), *, may_be_endless=True):
        first = self.days.today + self.rng.choice(starts)
        ends = [first + it for it in (1, 2, 3, 6, 9)] + [LAST_DAY] * may_be_endless
        return first, self.rng.choice(ends)

    def predict(self, plate, write, *args):
        """Make a write in the model. Raises Intricate, and the model is then unchanged."""
        if self.pages:
            page = deepcopy(self.pages[plate])
            write(page, *args)
            self.pages[plate] = page

    def write(self, action, plate, *switches, first=None, end=None, **flags):
        """`list add` or `list remove`. Only a crowded list may refuse it."""
        flags |= {"from": self.days.stamp(first), "until": self.days.stamp(end)}
        words = [f"--{name.replace('_', '-')}={it}" for name, it in flags.items() if it]
        words = ["list", action, plate, *words, *(f"--{it}" for it in switches)]
        print("  ", *words)
        status, _, err = self.node.run(*words)
        assert status == 0 or self.is_crowded, err

    # --- people and booking programs -----------------------------------------------------

    def pass_a_day(self, _):
        self.days.go_to(self.days.today + 1)
        for page in self.pages.values():
            page.pass_a_day()

    def sell(self, plate):
        group = self.rng.choice(("staff", "staff", "season", ""))
        self.add(plate, Entry(*self.dates((0, 0, 0, 1, 3)), group), holder=self.holders[plate])

    def block(self, plate):
        group = self.rng.choice(("", "staff", "banned"))
        entry = Entry(*self.dates((0, 0, 1, 2, 3)), group, "explicit")
        self.add(plate, entry, "deny", reason=self.rng.choice(("", "rude driver")))

    def add(self, plate, entry, *switches, **flags):
        way = self.rng.choice([["replace"], ["keep-rest"], ["keep-rest"], ["keep-rest"], []])
        if not way and self.pages:
            entry = entry._replace(first=0, end=LAST_DAY)
            self.predict(plate, Page.require_one_period)
        if way != ["keep-rest"]:
            self.predict(plate, Page.clear)
        self.predict(plate, Page.insert, entry)
        flags |= {"first": entry.first or None, "end": entry.end, "group": entry.group}
        self.write("add", plate, *switches, *way, **flags)

    def plant_old_block(self, plate):
        """Store a block as version 0.7.0 did."""
        entry = Entry(0, self.dates((0,))[1], self.rng.choice(("", "staff")), source="")
        self.remove(plate)
        if not self.is_crowded or len(self.days.stored()) < SMALL_LIMITS["LISTED_MAX"]:
            self.predict(plate, Page.write, entry)
            print("  ", plate, entry)
            event = Listing(plate, ACCESS_DENIED, (), self.days.ms(entry.end), entry.group)
            self.node.box.node._shared.replica.mint(event, self.node.box.now.wall_ms)

    def remove(self, plate):
        self.predict(plate, Page.clear)
        if plate in self.days.stored():
            self.write("remove", plate)

    def remove_period(self, plate):
        """Lift a block by hand, or remove another period."""
        periods = clipped(self.days.stored().get(plate, []))
        if periods and (days := self.days.days_of(self.rng.choice(periods))):
            self.predict(plate, Page.remove, days)
            self.write("remove", plate, first=days[0])

    def book(self, plate):
        group = self.rng.choice(("hotel", "hotel", "spa"))
        first, end = self.dates(may_be_endless=False)
        self.predict(plate, Page.book, group, first, end)
        guest = {"reason": "room 7", "holder": f"Guest with {plate[:2]}"}
        self.write("add", plate, first=first, end=end, only_group=group, **guest)

    def cancel(self, plate):
        if names := sorted(self.days.bookings(plate)):
            group, first = name = self.rng.choice(names)
            self.predict(plate, Page.cancel, group, first)
            self.write("remove", plate, first=first, only_group=group)
            assert name not in self.days.bookings(plate)

    # --- imports -------------------------------------------------------------------------

    def draw_file(self):
        rng = self.rng
        columns = {it for it in ("group", "note", "holder", "holder") if rng.random() < 0.4}
        dates = [(), (), ("from", "until"), ("from", "until"), ("until",)]
        columns.update(rng.choice(dates if self.pages else [*dates, ("from",)]))
        group = rng.choice(("", "staff", "staff", "staff", "hotel"))
        file = File(rng.choice(DIALECTS), columns, group, bool(group) and rng.random() < 0.5)
        plates = rng.sample(self.plates, rng.randint(1, 4))
        if rng.random() < 0.3 and (others := [it for it in self.plates if it not in plates]):
            self.holders[plates[0]] = self.holders[rng.choice(others)]  # A holder changes car.
        if not self.pages:
            plates += rng.choices(plates, k=rng.choice((0, 0, 1, 2)))
        rows = [file.draw_row(rng, it, self.holders[it], *self.dates()) for it in plates]
        return file._replace(rows=tuple(rows))

    def import_file(self, _):
        file, codes = self.draw_file(), None
        if self.pages:
            file, self.pages, codes = imported(self.pages, file)
        route = self.rng.choice(ROUTES)
        checked = CheckedImport(self.days, file, route, is_crowded=self.is_crowded)
        if self.pages:
            self.check_output(file, codes, checked.status, checked.dry_run)
        checked.run(has_failures=self.rng.random() < 0.25)

    def export(self, _):
        group = self.rng.choice(("", "", "staff", "hotel"))
        only = ["--group", group] if group and self.rng.random() < 0.5 else []
        _, text, _ = self.node.run("list", "export", *only)
        rows = list(csv.DictReader(text.splitlines()))
        allows_group = any((it["group"], it["access"]) == (group, "allow") for it in rows)
        if not (allows_group and all(it["group"] for it in rows)):  # The flag fills empty cells.
            group = ""
        if rows:
            job, route = Import(text, group or None, replace=bool(group)), self.rng.choice(ROUTES)
            print("  ", route, *job.flags, "\n", text)
            assert check_changes_nothing(self.days, route, job) in ((0, []), (None, []))

    # --- checks --------------------------------------------------------------------------

    def check(self):
        days, cells = self.days, self.days.cells()
        for item in self.node.http("list")["items"]:
            shown = {(it["group"], it["valid_from"]) for it in item.get("bookings", ())}
            booked = {(group, days.stamp(first)) for group, first in days.bookings(item["plate"])}
            assert booked <= shown, item["plate"]
        for plate, page in self.pages.items():
            expected = {day: (it.source, it.group, it.booking) for day, it in page.cells.items()}
            assert {day: it[:3] for day, it in cells[plate].items()} == expected, plate
            allowed = page.days_with(lambda it: not it.is_block)
            assert days.gets_in(plate) == (days.today in allowed), plate
            for day in range(days.today, days.today + 10):
                assert days.has_access(plate, day) == (day in allowed), (plate, day)

    def check_output(self, file, codes, status, result):
        if codes is None:
            assert status == 2, "the file is not refused"
            return
        lines = [n for n, it in enumerate(file.rows, 2) if codes.get(it.plate) == "stays_denied"]
        assert status == (1 if lines else 0)
        assert [it["line"] for it in result["failed"]] == lines
        warnings = {it["code"]: it["text"] for it in result.get("remarks", ())}
        for plate, code in codes.items():
            assert (plate in warnings.get("blocks_stay", "")) == (code == "blocks_stay"), plate


def play(kind, seed, folder):
    """One run. Its output is the story of a failure."""
    with ExitStack() as patches:
        patches.enter_context(patch.object(import_rows, "IMPORT_ROWS_MAX", 2))
        modules = (list_writes, known_conflicts, known_plan, known_removals)
        for module, (name, limit) in product(modules, SMALL_LIMITS.items()):
            if kind == "crowded" and hasattr(module, name):
                patches.enter_context(patch.object(module, name, limit))
        writers = Writers(kind, seed, folder)
        days, rng = writers.days, writers.rng
        for job in rng.choices(list(JOBS), list(JOBS.values()), k=STEPS):
            print(f"day {days.today} ({days.stamp(days.today)[:10]}): {job}")
            with suppress(Intricate):
                getattr(writers, job)(rng.choice(writers.plates))
                writers.check()
