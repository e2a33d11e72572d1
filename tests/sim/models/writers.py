"""Attendants, booking programs and imports write to one list, while days pass and cars drive.

A seed draws the steps. After each, the entries, the response and the other readers must agree with
`list_reference`. A run is one of two `KINDS`. A ``crowded`` list has small limits, so a write may
fail for lack of room, and an expired plate may lose its place.
"""

import csv
from collections import Counter
from contextlib import ExitStack
from itertools import product
from random import Random
from unittest.mock import patch

from parkingd.carpark.operator import list_limits, list_writes
from parkingd.cli.commands import list_import
from parkingd.formats.lists import known_plan
from tests.sim.models import list_reference as model
from tests.sim.models.list_checks import SMALL_LIMITS, Checks
from tests.sim.models.list_files import DIALECTS, PLAIN, File, Line
from tests.sim.models.list_imports import ROUTES, Import
from tests.sim.models.list_node import ENTRANCES, FIRST_DAY, ListNode
from tests.sim.models.list_reference import NO_END, NO_START, PERSON, REGION_MARK
from tests.support.ruled_lots import lot_with

KINDS = ("roomy", "crowded")
STEPS = 100
JOBS = {"sell": 12, "block": 3, "unblock": 3, "remove": 2, "move": 1, "book": 3, "cancel": 1}
JOBS |= {"import_file": 7, "change_car": 1, "export": 1, "pass_time": 4}
JOBS |= {"drive": 9, "share": 2, "limit": 2, "admit": 1, "leave_unread": 1}

PLATES = ("KAPI314", "MUXY907", "HDRT2265", "WOBN581", f"WOBN581{REGION_MARK}D")
FIELDS = {
    "group": ("staff", "staff", "hotel", "season"),
    "holder": ("Example Ltd", "Sample Ltd", "Model Ltd"),
    "reason": ("", "has key 12"),
    "permit": ("", "P1", "P1"),
    "hours": ("", *model.HOURS),
}
SWITCHES = [[]] * 5 + [["merge"]] * 4 + [["keep_rest"], ["replace"], ["merge", "replace"]]
ADMISSIONS = (
    ("known", ()),
    ("known --hours 16-9 --zone UTC", range(9, 16)),
    ("all --hours 6-13 --zone Asia/Tokyo", (21, 22, 23, 0, 1, 2, 3)),
)
"""The words of `set admit`, and the hours in UTC at which they admit visitors."""


class Writers:
    """Each job changes the node through some entrance, and the model by its rules."""

    def __init__(self, kind, seed, folder):
        self.rng = Random(f"{kind} {seed}")
        policy = ("forgiving", "soft", "strict")[seed % 3]
        self.node = ListNode(*lot_with("a", admit="known", count="likely", policy=policy), folder)
        self.lot = model.Lot(PLATES, FIRST_DAY * 24)
        self.check = Checks(self.node, self.lot, is_crowded=kind == "crowded")
        self.node.http("set_stay_hours", stay_hours=720)
        for group in ("staff", "hotel"):
            self.node.http("set_group_spaces", group=group, spaces=5)
        self.pass_time(None)

    def start(self, plate):
        """A day, and often the start or the end of an entry."""
        bounds = {day for it in self.lot.listed[plate] for day in (it.first, it.end)}
        if (bounds := sorted(bounds - {NO_START, NO_END})) and self.rng.random() < 0.5:
            return self.rng.choice(bounds)
        return self.lot.day + self.rng.choice((-2, 0, 0, 1, 2, 4))

    def fields(self, plate, names):
        given = {it: self.rng.choice(FIELDS[it]) for it in FIELDS if it in names}
        if "first" in names:
            given["first"] = self.start(plate)
        if "end" in names:
            first = given.get("first", self.lot.day)
            given["end"] = self.rng.choice([first + it for it in (1, 1, 2, 3, 5, 8)] + [NO_END])
        return given

    def some(self, **shares):
        return {name for name, share in shares.items() if self.rng.random() < share}

    # --- people and booking programs -----------------------------------------------------

    def write(self, action, plate, given, switches, rule):
        """Send a command. ``rule`` returns the new entries by plate, or raises Refused."""
        response = self.node.write(self.rng.choice(ENTRANCES), action, plate, given, switches)
        self.check.command(response, plate, rule)

    def add(self, plate, given, switches, *, deny=False):
        lot, flags = self.lot, dict.fromkeys(switches, True)
        rule = model.add_block if deny else model.add_ticket

        def added():
            return {plate: rule(lot.listed[plate], lot.day, given, **flags)}

        self.write("add", plate, given, ["deny", *switches] if deny else switches, added)

    def sell(self, plate, *, deny=False):
        shares = dict.fromkeys(FIELDS, 0.25) | {"group": 0.6, "first": 0.4, "end": 0.6}
        given, switches = self.fields(plate, self.some(**shares)), self.rng.choice(SWITCHES)
        self.add(plate, given if "merge" in switches else _filled(given), switches, deny=deny)

    def block(self, plate):
        self.sell(plate, deny=True)

    def remove(self, plate):
        given = self.fields(plate, self.some(first=0.5, group=0.4))
        is_exact = given and self.lot.listed[plate]
        self.take("remove", plate, [plate] if is_exact else self.lot.spellings(plate), given)

    def unblock(self, plate):
        given = self.fields(plate, self.some(first=0.4))
        self.take("unblock", plate, self.lot.spellings(plate), given)

    def take(self, action, plate, spellings, given):
        lot, choose = self.lot, model.removed if action == "remove" else model.lifted

        def rule():
            named = choose([it for name in spellings for it in lot.listed[name]], lot.day, given)
            return {it: model.without(lot.listed[it], named) for it in spellings}

        self.write(action, plate, given, [], rule)

    def move(self, plate):
        new = self.rng.choice(model.without(PLATES, self.lot.spellings(plate)))
        print("   to", new)
        response = self.node.http("list_move", old=plate, new=new)
        self.check.command(response, new, lambda: self.lot.moved(plate, new))

    def book(self, plate):
        lot, group = self.lot, self.rng.choice(("hotel", "hotel", "spa"))
        names = {"first", "end", *self.some(holder=0.5, permit=0.2, hours=0.2)}
        given = _filled(self.fields(plate, names))
        moved = {"period": self.start(plate)} if self.rng.random() < 0.3 else {}

        def rule():
            booking = given | {"group": group}
            return {plate: model.book(lot.listed[plate], lot.day, booking, moved.get("period"))}

        for _ in range(self.rng.choice((1, 1, 2))):
            self.write("add", plate, given | moved | {"only_group": group}, [], rule)

    def cancel(self, plate):
        group, first = self.rng.choice(("hotel", "hotel", "spa")), self.start(plate)
        rest = {plate: model.cancel(self.lot.listed[plate], group, first)}
        self.write("remove", plate, {"first": first, "only_group": group}, [], lambda: rest)

    # --- imports -------------------------------------------------------------------------

    def import_file(self, _):
        rng = self.rng
        names = self.some(group=0.3, holder=0.6, reason=0.2, permit=0.1, hours=0.1)
        names.update(rng.choice([(), (), ("first", "end"), ("first", "end"), ("end",), ("first",)]))
        dialect, group = rng.choice(DIALECTS), rng.choice(("", "staff", "staff", "staff", "hotel"))
        plates = rng.sample(PLATES, rng.randint(1, 4))
        plates += rng.choices(plates, k=rng.choice((0, 0, 1, 2)))
        lines = [Line(it, rng.choice(dialect.cells), self.fields(it, names)) for it in plates]
        file = File(dialect, group, bool(group) and rng.random() < 0.5, lines)
        self.send(file, has_failures=rng.random() < 0.15)

    def change_car(self, plate):
        """A holder's new plate takes the place of the old one in the group's file."""
        self.add(plate, {"group": "staff", "holder": "Moving Ltd"}, ["replace"])
        plates = self.rng.sample(model.without(PLATES, [plate]), 3)
        holders = ("Example Ltd", "Sample Ltd", "Moving Ltd")
        lines = [Line(k, "", {"holder": it}) for k, it in zip(plates, holders, strict=True)]
        self.send(File(PLAIN, "staff", replace=True, lines=lines), has_failures=True)

    def send(self, file, *, has_failures):
        route = self.rng.choice(ROUTES)
        print("  ", route, *file.job(self.node.texts).flags, *file.lines, sep="\n     ")
        self.check.import_file(file, route, has_failures=has_failures)

    def export(self, _):
        group = self.rng.choice(("", "", "staff", "hotel"))
        _, text, _ = self.node.run("list", "export")
        rows = list(csv.DictReader(text.splitlines()))
        for plate, entries in self.lot.listed.items():
            own = (it | {"block_source": PERSON} for it in rows if it["plate"] == plate)
            plain = (it.having(owner=it.owner and PERSON, is_booking=False) for it in entries)
            assert Counter(map(self.node.entry, own)) == Counter(plain)
        allows_group = any((it["group"], it["access"]) == (group, "allow") for it in rows)
        if not (allows_group and all(it["group"] for it in rows)):  # The flag fills empty cells.
            group = ""
        if rows:
            job, route = Import(text, group or None, replace=bool(group)), self.rng.choice(ROUTES)
            print("  ", route, *job.flags, "\n", text)
            assert self.check.changes_nothing(route, job) in ((0, []), (None, []))

    # --- time and cars -------------------------------------------------------------------

    def pass_time(self, _):
        self.lot.hour += self.rng.choice((3, 8, 13, 24, 24))
        self.node.go_to(self.lot.hour)

    def share(self, plate):
        """Sell one permit for two cars, and drive both."""
        for car in (plate, self.rng.choice(PLATES)):
            given = {"group": "staff", "permit": "P2", "end": self.lot.day + 4}
            self.add(car, given | _filled(self.fields(car, {"hours"})), ["replace"])
            self.drive(car)

    def limit(self, _):
        """Change the limit of a group, and drive its cars that are outside."""
        lot, group = self.lot, self.rng.choice(("staff", "staff", "hotel"))
        lot.limits[group] = limit = self.rng.choice((None, 0, 1, 1, 1, 2, 2))
        self.node.ctl("set", "limit", str(limit).lower(), "--group", group.upper())
        if limit is None:
            del lot.limits[group]
        for plate in PLATES:
            if plate not in lot.inside and (ticket := lot.ticket(plate)) and ticket.group == group:
                self.drive(plate)

    def admit(self, _):
        words, self.lot.visiting_hours = self.rng.choice(ADMISSIONS)
        self.node.ctl("set", "admit", *words.split())

    def pass_gate(self, verb, plate, **args):
        print("  ", verb, plate)
        self.node.box.stage.pass_ms(1_500)
        return self.node.http(verb, plate=plate, **args)

    def drive(self, plate):
        lot, node = self.lot, self.node
        if inside := [it for it in lot.spellings(plate) if it in lot.inside]:
            self.pass_gate("exit", inside[0], gate=2)
            lot.inside.remove(inside[0])
            return
        answer, ticket = self.pass_gate("enter", plate, gate=1), lot.ticket(plate)
        reason = answer["reason"]
        assert reason == lot.decision(plate)
        if reason == "ok":
            assert (answer.get("group") or "") == ("" if lot.objection(plate) else ticket.group)
        if reason == "group_full":
            card = node.cars_at(1, node.box.lines())[0]
            assert card["group"].lower() == ticket.group
            assert card["limit"] == lot.limits[ticket.group]
        if reason == "permit_in_use":
            card = node.cars_at(1, node.box.lines())[0]
            assert (card["permit"], card["used_by"]) == (ticket.permit, lot.sharing(plate)[0])
        if reason == "ok" or (self.rng.random() < 0.4 and node.http("let_in", plate=plate, gate=1)):
            lot.inside.append(plate)

    def leave_unread(self, _):
        """A car with a permit leaves unreadable. It has the permit until its stay is removed."""
        lot = self.lot
        if users := [it for it in lot.inside if lot.sharing(it)]:
            self.pass_gate("exit", "NO_PLATE", gate=2)
            for plate in PLATES[:3]:
                if plate not in lot.inside and lot.sharing(plate):
                    self.drive(plate)
            self.pass_gate("remove", users[0])
            lot.inside.remove(users[0])


def _filled(given):
    """Only with ``--merge`` does an empty value clear a field."""
    return {name: it for name, it in given.items() if it not in ("", NO_END)}


def play(kind, seed, folder):
    """One run. Its output is the story of a failure."""
    with ExitStack() as patches:
        # Small requests let an import fail halfway.
        patches.enter_context(patch.object(list_import, "fits_request", lambda rows, _: rows < 3))
        modules = list_limits, list_writes, known_plan
        for module, (name, limit) in product(modules, SMALL_LIMITS.items()):
            if kind == "crowded" and hasattr(module, name):
                patches.enter_context(patch.object(module, name, limit))
        writers = Writers(kind, seed, folder)
        lot, rng = writers.lot, writers.rng
        for job in rng.choices(list(JOBS), list(JOBS.values()), k=STEPS):
            plate = rng.choice(PLATES)
            print(f"day {lot.day}, hour {lot.hour % 24}: {job} {plate} {lot.listed[plate]}")
            getattr(writers, job)(plate)
            writers.check.settle(lot.listed)
            writers.check.figures()
            if rng.random() < 0.25:
                writers.check.readers(plate)
