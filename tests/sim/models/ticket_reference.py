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

    def decision(self, plate):
        if self.standing(plate) == "valid":
            return "permit_in_use" if self.sharing(plate) else "ok"
        return "plate_denied" if self.standing(plate) == "blocked" else "unknown_plate"

    def cars_of(self, group):
        valid = [it for it in self.inside if self.standing(it) == "valid"]
        first = [
            it
            for it in valid
            if [car for car in self.sharing(it) if car in valid][:1] in ([], [it])
        ]
        return len([it for it in first if self.today(it)["group"] == group])
