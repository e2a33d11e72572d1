"""What tickets mean, as a wall calendar with one page for each plate. It imports nothing.

Times are hours, and a day's cell has the terms that apply on that day.
"""

LAST_DAY = 99
"""A period that reaches this day has no end."""


class Calendar:
    def __init__(self):
        self.pages = {}
        self.inside = []
        """The plates that count, in the order of their arrival."""
        self.hour = 0
        self.limits = {}
        self.visiting_hours = set()
        """The hours of the day at which everybody may come in."""

    def ahead(self, plate):
        """The cells from today on."""
        page = self.pages.get(plate, {})
        return {day: page[day] for day in sorted(page) if day >= self.hour // 24}

    def write(self, plate, first, end, cell):
        self.pages.setdefault(plate, {}).update(dict.fromkeys(range(first, end), cell))

    def erase(self, plate, first, end=LAST_DAY):
        page = self.pages[plate]
        self.pages[plate] = {day: page[day] for day in page if not first <= day < end}

    def periods(self, plate):
        """The first day, the end and the cell of each row of equal cells."""
        cells = self.ahead(plate)
        firsts = [day for day in cells if cells.get(day - 1) != cells[day]]
        ends = [day + 1 for day in cells if cells.get(day + 1) != cells[day]]
        return [(first, end, cells[first]) for first, end in zip(firsts, ends, strict=True)]

    def today(self, plate):
        return self.pages.get(plate, {}).get(self.hour // 24, {})

    def standing(self, plate):
        if not (cell := self.today(plate)):
            return "not_begun" if self.ahead(plate) else "expired" if plate in self.pages else None
        if cell.get("hours") and not 8 <= self.hour % 24 < 18:
            return "outside_hours"
        return "blocked" if cell.get("access") == "deny" else "valid"

    def end_day(self, plate):
        days = [day for day, cell in self.ahead(plate).items() if cell.get("access") != "deny"]
        return days[-1] + 1 if days and days[-1] + 1 < LAST_DAY else None

    def sharing(self, plate):
        """The cars inside that have this plate's permit."""
        permit = self.today(plate).get("permit")
        return [it for it in self.inside if permit and self.today(it).get("permit") == permit]

    def queue(self, group):
        """The cars inside that count towards this group's limit."""
        cars = [it for it in self.inside if self.today(it).get("group") == group]
        return [it for it in cars if self.sharing(it)[:1] in ([], [it])]

    def objection(self, plate):
        """Why this car, which is outside, cannot come in on a ticket; None if it can."""
        if self.standing(plate) != "valid":
            return "plate_denied" if self.standing(plate) == "blocked" else "unknown_plate"
        if self.sharing(plate):
            return "permit_in_use"
        group = self.today(plate)["group"]
        is_full = group in self.limits and len(self.queue(group)) >= self.limits[group]
        return "group_full" if is_full else None

    def admits(self):
        return "all" if self.hour % 24 in self.visiting_hours else "known"

    def decision(self, plate):
        if self.admits() == "all" and self.standing(plate) != "blocked":
            return "ok"
        return self.objection(plate) or "ok"

    def use_of_limits(self):
        """Group -> its cars within and beyond the limit."""
        return {
            group: (len(self.queue(group)[:limit]), len(self.queue(group)[limit:]))
            for group, limit in self.limits.items()
        }

    def cars_of(self, group):
        valid = [it for it in self.inside if self.standing(it) == "valid"]
        first = [
            it
            for it in valid
            if [car for car in self.sharing(it) if car in valid][:1] in ([], [it])
        ]
        return len(
            [it for it in first if self.today(it)["group"] == group][: self.limits.get(group)]
        )
