"""Tickets are written through every entrance, and every reader agrees with `ticket_reference`."""

import csv
from base64 import b64encode
from random import Random

import pytest

from parkingd.carpark.notifications.arrivals import WatchedArrivals
from parkingd.client.operations.export import export_list
from parkingd.core.lot.devices import Recipient
from parkingd.formats.documents.document_values import rfc3339
from parkingd.formats.documents.office import search_item
from parkingd.protocol.wire.reports import Arrival
from tests.sim.models.entrances import Entrances
from tests.sim.models.ticket_reference import LAST_DAY, Calendar
from tests.support.ruled_lots import lot_with

HOUR_MS, DAY_MS = 3_600_000, 86_400_000
PLATES = ("KAPI314", "MUXY907", "HDRT2265", "WOBN581")
FACTS = {
    "group": ("staff", "guests"),
    "permit": ("", "P1", "P1"),
    "hours": ("", "", "08:00-18:00"),
    "holder": ("Example Ltd", "Sample Ltd"),
}
FORMS, FILES = ("command", "http", "office"), ("file", "upload")
ADMISSIONS = (
    ("known", ()),
    ("known --hours 16-9 --zone UTC", range(9, 16)),
    ("all --hours 6-13 --zone Asia/Tokyo", (21, 22, 23, 0, 1, 2, 3)),
)
"""The words of `set admit`, and the hours in UTC at which they admit visitors."""
RECIPIENT = Recipient(name="desk", kind="json", blocked=True, marked="guests")


class Manager:
    """Each job changes the node through some entrance, and the calendar by hand."""

    def __init__(self, seed, folder):
        self.rng, self.file = Random(seed), folder / "list.csv"
        policy = ("forgiving", "soft", "strict")[seed % 3]
        (self.box,) = lot_with("a", admit="known", count="likely", policy=policy)
        self.node, self.calendar = Entrances(self.box), Calendar()
        self.node.http("set_stay_hours", stay_hours=720)
        for group in FACTS["group"]:
            self.node.http("set_group_spaces", group=group, spaces=5)
        self.cut_days = set()
        self.midnight_ms = (self.box.now.wall_ms // DAY_MS + 1) * DAY_MS
        self.pass_time()

    @property
    def today(self):
        return self.calendar.hour // 24

    def stamp(self, day):
        return rfc3339(self.midnight_ms + day * DAY_MS)

    def write(self, entrance, plate, *switches, first=None, end=LAST_DAY, **fields):
        """Returns the warnings, as one text."""
        fields |= {} if first is None else {"valid_from": self.stamp(first)}
        fields |= {} if end == LAST_DAY else {"until": self.stamp(end)}
        fields |= {"zone": "UTC"} if fields.get("hours") else {}
        text = f"plate,{','.join(fields)}\n{plate},{','.join(fields.values())}\n"
        text = text.replace("permit", "shared permit")
        print(" ", entrance, switches, fields)
        if entrance == "file":
            self.file.write_text(text)
            answer = self.node.ctl("list", "import", self.file)
        elif entrance == "upload":
            answer = self.node.upload(b64encode(text.encode()).decode())
        elif entrance == "command":
            switches += ("deny",) if fields.pop("access", None) else ()
            flags = [f"{name.removeprefix('valid_')}={it}" for name, it in fields.items()]
            flags += [it.replace("_", "-") for it in switches]
            answer = self.node.ctl("list", "add", plate, *(f"--{it}" for it in flags))
        else:
            answer = self.node.http(
                "list_add", plate=plate, **fields, **dict.fromkeys(switches, True)
            )
        return " ".join(answer["warnings"])

    def starts(self, plate):
        """The starts of the parts of a ticket that has been extended."""
        (entry,) = (it for it in self.node.http("list")["items"] if it["plate"] == plate)
        return [it["valid_from"] for it in entry.get("parts", ())]

    def is_customer(self, plate):
        cells = self.calendar.ahead(plate).values()
        return bool(cells) and not any("access" in it for it in cells)

    # --- jobs ----------------------------------------------------------------------------

    def sell(self, plate):
        rng, pages = self.rng, self.calendar.pages
        first = self.today + rng.choice((-3, 0, 0, 1, 2))
        end = rng.choice((first + 1, first + 2, first + 4, first + 5, LAST_DAY))
        facts = {name: rng.choice(values) for name, values in FACTS.items()}
        entrance = rng.choice(FORMS if plate in pages else FORMS + FILES)
        said = self.write(entrance, plate, "replace", first=first, end=end, **facts)
        assert ("expired" in said) == (end <= self.today)
        pages[plate] = {}
        self.calendar.write(plate, first, end, facts)

    def share(self, plate):
        """Sell one permit for two cars, and drive the first."""
        facts = {"group": "staff", "permit": "P2", "hours": "", "holder": "Example Ltd"}
        first, end = self.today, self.today + 4
        for car in (plate, self.rng.choice([it for it in PLATES if it != plate])):
            self.write(self.rng.choice(FORMS), car, "replace", first=first, end=end, **facts)
            self.calendar.pages[car] = {}
            self.calendar.write(car, first, end, facts)
        self.drive(plate)

    def renew(self, plate):
        rng, calendar = self.rng, self.calendar
        if not (self.is_customer(plate) and (last := calendar.end_day(plate))):
            return
        old = calendar.pages[plate][last - 1]
        first, group = last + rng.choice((0, 0, 1)), rng.choice((old["group"], "staff"))
        extends = (first, group) == (last, old["group"]) and len(calendar.periods(plate)) == 1
        entrance, period = rng.choice(FORMS + FILES), {"first": first, "end": first + 2}
        said = self.write(entrance, plate, "merge", **period, group=group)
        assert ("earlier period stays" in said) != extends
        if rng.random() < 0.3:  # The response was lost.
            self.write(entrance, plate, "merge", **period, group=group)
        calendar.write(plate, first, first + 2, old | {"group": group})
        if rng.random() < 0.3:
            self.check()
            self.shorten(plate)

    def shorten(self, plate):
        calendar, entrance = self.calendar, self.rng.choice(FORMS + FILES)
        if not self.is_customer(plate):
            return
        first, old_end, _ = calendar.periods(plate)[0]
        if (end := first + self.rng.choice((1, 2, 3))) >= old_end:
            return
        if entrance == "office":
            said = self.write(entrance, plate, "merge", "replace", end=end, period=rfc3339(0))
            calendar.erase(plate, end)
        elif entrance in FORMS and self.rng.random() < 0.5:
            said = self.write(entrance, plate, "merge", "replace", end=end)
            calendar.erase(plate, end)
        else:
            repeats_old_end = self.stamp(end) in self.starts(plate)
            said = self.write(entrance, plate, "merge", end=end)
            if not repeats_old_end:
                calendar.erase(plate, end, old_end)
        later = [day for day in calendar.ahead(plate) if day >= end]
        assert self.stamp(later[0])[:10] in said if later else "later period" not in said

    def interrupt(self, plate):
        """Give a ticket other terms for one day, and keep its rest."""
        if self.is_customer(plate):
            day = self.rng.choice(list(self.calendar.ahead(plate))[:4])
            if day not in self.cut_days:  # That would restore the rest, as in `cut`.
                self.extra_day(plate, day, self.rng.choice(FORMS), "keep_rest")

    def cut(self, plate):
        """The same without keeping the rest. The warning gives the new end."""
        calendar, day = self.calendar, self.today + 1
        is_running = self.is_customer(plate) and calendar.today(plate)
        if is_running and len(calendar.periods(plate)) == 1 and day + 1 in calendar.ahead(plate):
            if self.starts(plate):  # A renewal that begins with the next day would stay.
                return
            said = self.extra_day(plate, day, self.rng.choice(FORMS + FILES))
            assert f"now valid until the end of {self.stamp(day)[:10]}" in said
            if "rest, repeat this request with --keep-rest" in said and self.rng.random() < 0.5:
                self.extra_day(plate, day, "command", "keep_rest")
            else:
                calendar.erase(plate, day + 1)
                self.cut_days.add(day)

    def extra_day(self, plate, day, entrance, *switches):
        cell = self.calendar.pages[plate][day] | {"group": self.rng.choice(FACTS["group"])}
        self.calendar.write(plate, day, day + 1, cell)
        period = {"first": day, "end": day + 1, "group": cell["group"]}
        return self.write(entrance, plate, "merge", *switches, **period)

    def edit(self, plate):
        if self.is_customer(plate):
            name = self.rng.choice(list(FACTS))
            change = {name: self.rng.choice(FACTS[name])}
            self.write(self.rng.choice(FORMS + FILES), plate, "merge", **change)
            for day, cell in self.calendar.ahead(plate).items():
                self.calendar.pages[plate][day] = cell | change

    def block(self, plate):
        first = self.today + self.rng.choice((0, 1, 2))
        if self.calendar.today(plate) and self.is_customer(plate):
            # Without the switch, the block would replace the whole of a later period.
            switches = ["keep_rest"] if len(self.calendar.periods(plate)) > 1 else []
            self.write(self.rng.choice(FORMS), plate, *switches, first=first, access="deny")
            cell = {"access": "deny"}
            self.calendar.write(plate, first, LAST_DAY, cell)

    def move(self, plate):
        pages, new = self.calendar.pages, self.rng.choice(PLATES)
        if plate in pages and new != plate and not self.calendar.ahead(new):
            self.node.ctl("list", "move", plate, new)
            pages[new] = pages.pop(plate)
        else:
            assert self.node.http("list_move", old=plate, new=new).code in ("usage", "not_listed")

    def remove(self, plate):
        if self.calendar.pages.pop(plate, None) is not None:
            self.node.ctl("list", "remove", plate)

    def limit(self, _):
        """Change the limit of a group, and drive the cars that are outside."""
        rng, calendar = self.rng, self.calendar
        group, limit = rng.choice(FACTS["group"]), rng.choice((None, 0, 1, 1, 1, 2, 2))
        if rng.random() < 0.5:
            self.node.ctl("set", "limit", str(limit).lower(), "--group", group.upper())
        else:
            self.node.http("set_limit", group=group, limit=limit)
        calendar.limits[group] = limit
        if limit is None:
            del calendar.limits[group]
        for plate in PLATES:
            if plate not in calendar.inside and calendar.today(plate).get("group") == group:
                self.drive(plate)

    def admit(self, _):
        words, hours = self.rng.choice(ADMISSIONS)
        self.node.ctl("set", "admit", *words.split())
        self.calendar.visiting_hours = set(hours)

    def pass_time(self, _=None):
        self.calendar.hour += self.rng.choice((3, 8, 13, 24))
        due_ms = self.midnight_ms + self.calendar.hour * HOUR_MS
        self.box.stage.mono_ms += due_ms - self.box.now.wall_ms
        self.box.stage.pass_ms(3_000)

    def drive(self, plate):
        calendar = self.calendar
        self.box.stage.pass_ms(1_500)
        if plate in calendar.inside:
            self.node.http("exit", plate=plate, gate=2)
            calendar.inside.remove(plate)
            return
        answer = self.node.http("enter", plate=plate, gate=1)
        reason, group = answer["reason"], calendar.today(plate).get("group")
        assert reason == calendar.decision(plate)
        if reason == "ok":
            assert (answer.get("group") or None) == (None if calendar.objection(plate) else group)
        if reason == "group_full":
            shown = self.node.cars_at(1, self.box.lines())[0]
            assert (shown["group"].lower(), shown["limit"]) == (group, calendar.limits[group])
        if reason == "unknown_plate" and self.is_customer(plate):
            assert self.node.cars_at(1, self.box.lines())[0]["cause"] == calendar.standing(plate)
        if reason == "permit_in_use":
            shown = self.node.cars_at(1, self.box.lines())[0]
            assert shown["permit"] == calendar.today(plate)["permit"]
            assert shown["used_by"] == calendar.sharing(plate)[0]
        if reason == "ok" or (
            self.rng.random() < 0.5 and self.node.http("let_in", plate=plate, gate=1)
        ):
            calendar.inside.append(plate)

    def visit_unread(self, _):
        """A visitor comes and goes, and no camera reads the plate."""
        for verb, gate in (("track", 1), ("exit", 2)):
            self.box.stage.pass_ms(1_500)
            self.node.http(verb, plate="NO_PLATE", gate=gate)

    def leave_unread(self, _):
        """A car with a permit leaves unreadable. It has the permit until its stay is removed."""
        calendar = self.calendar
        if not (users := [it for it in calendar.inside if calendar.sharing(it)]):
            return
        plate = self.rng.choice(users)
        self.box.stage.pass_ms(1_500)
        self.node.http("exit", plate="NO_PLATE", gate=2)
        for other in PLATES:
            if other not in calendar.inside and calendar.sharing(other):
                self.drive(other)
        self.box.stage.pass_ms(1_500)
        self.node.http("remove", plate=plate)
        calendar.inside.remove(plate)

    # --- readers -------------------------------------------------------------------------

    def check(self):
        calendar, lot = self.calendar, self.node.http("lot")
        assert lot["inside"] == len(calendar.inside)
        for row in lot["groups"]:
            assert row["inside"] == calendar.cars_of(row["group"])
        use = {it["group"].lower(): (it["used"], it["beyond"]) for it in lot["limits"]}
        assert (use, lot["admit"]) == (calendar.use_of_limits(), calendar.admits())
        ends = {it: calendar.end_day(it) or LAST_DAY for it in PLATES}
        soon = {it: self.stamp(end) for it, end in ends.items() if end <= self.today + 3}
        ending = self.node.ctl("list", "--ending", self.stamp(self.today + 3))["items"]
        assert {it["plate"]: it["ticket_ends"] for it in ending} == soon
        pages = []
        export_list(self.node.call, pages.append, None)
        rows = list(csv.DictReader("".join(pages).splitlines()))
        for plate in PLATES:
            self.check_plate(plate)
            self.check_dates(plate, [it for it in rows if it["plate"] == plate])

    def check_dates(self, plate, shown):
        today, never = self.stamp(self.today), self.stamp(LAST_DAY)
        spans = [(max(it["valid_from"] or "", today), it["until"] or never) for it in shown]
        expected = [(self.stamp(a), self.stamp(b)) for a, b, _ in self.calendar.periods(plate)]
        assert [(start, end) for start, end in spans if end > today] == expected, plate

    def check_plate(self, plate):
        node, now, calendar = self.box.node, self.box.now, self.calendar
        standing, cells = calendar.standing(plate), list(calendar.ahead(plate).values())
        listed = search_item(node.office, plate, "exact", None, now)["listed"]
        assert (listed and listed["state"]) == standing, plate
        if plate in calendar.inside:
            ticket = node.state.count._table.tickets.get(plate)
            assert bool(ticket and ticket.applies) == (standing in ("valid", "outside_hours"))
        if cells:
            self.check_dates(plate, (listed, *listed["later"]))
            periods = [{name: it[name] for name in FACTS} for it in (listed, *listed["later"])]
            expected = (cell for _, _, cell in calendar.periods(plate))
            assert periods == [{name: it.get(name, "") for name in FACTS} for it in expected]
            arrival = Arrival(plate, "", "", now.wall_ms, now.wall_ms)
            told, _ = WatchedArrivals(node._shared, None)._listing(RECIPIENT, arrival) or ("", "")
            marked = "marked" if cells[0].get("group") == "guests" else ""
            assert told == ("blocked" if standing == "blocked" else marked)


def play(seed, folder):
    manager = Manager(seed, folder)
    jobs = {"sell": 4, "renew": 5, "shorten": 3, "edit": 2, "block": 1, "move": 1, "remove": 1}
    jobs |= {"pass_time": 3, "drive": 8, "share": 1, "visit_unread": 1, "leave_unread": 2}
    jobs |= {"interrupt": 2, "cut": 2, "limit": 3, "admit": 1}
    for job in manager.rng.choices(list(jobs), list(jobs.values()), k=110):
        plate = manager.rng.choice(PLATES)
        print(rfc3339(manager.box.now.wall_ms), job, plate)
        getattr(manager, job)(plate)
        manager.check()


ONCE_FAILED = [pytest.param(it, marks=pytest.mark.slow) for it in (60, 190)]


@pytest.mark.parametrize("seed", [*range(8), *ONCE_FAILED])
def test_every_reader_agrees_with_the_calendar(seed, tmp_path):
    play(seed, tmp_path)


@pytest.mark.takes_minutes
@pytest.mark.parametrize("seed", range(8, 200))
def test_further_seeds(seed, tmp_path):
    play(seed, tmp_path)
