"""Draws a true list, and one of the ways in which its keeper may write it down.

Nothing here comes from the product, so that the truth cannot share a fault with the importer.
"""

import csv
import io
from dataclasses import dataclass
from datetime import date, timedelta
from random import Random
from string import digits
from typing import NamedTuple

from tests.sim.lists.advice import Flag
from tests.support.workbooks import Formatted, Formula, open_document, workbook

_LETTERS = {"A": "BCDFGHJKLMNPRSTVWXZ", "0": digits, "1": digits[1:], "H": "ABCDF"}
_PLATES = ("AA10 AAA", "AAA1000", "AA-AA 100", "1000AAA", "AA-100-AA", "1AAA000", "AA 10000")
_RARE_PLATES = ("DL 10C AA 1000", "100000")
_TAGS = ("0H1H0H0H", "1H 0H H0 01", "zz10000000", "1000000", "1" * 24)
"""In these patterns, a key of `_LETTERS` stands for one of its characters, and z for a zero."""
_USUAL_NAMES = {
    "plate": ("Plate", "License Plate", "Kennzeichen", "Kenteken", "Matrícula"),
    "tag": ("UID", "RFID", "Card number"),
    "until": ("Valid until", "Expiry Date", "gültig bis"),
    "from": ("Valid from", "Start date"),
    "holder": ("Holder", "Name", "Unit"),
}
_ODD_NAMES = {
    "plate": ("Car", "Wagen", "Motor", "Bil", "Xe"),
    "tag": ("Token number", "Card code", "Credential", "Tarjeta", "卡号"),
    "until": ("Departure", "Paid up to", "Lease ends", "Hết hạn"),
    "from": ("Arrival", "Moves in"),
    "holder": ("Household", "Partei", "Address 1"),
}
_ACCESS = (
    ("Blocked", "yes", "no"),
    ("Blocked", "x", ""),
    ("gesperrt", "ja", "nein"),
    ("Active", "no", "yes"),
    ("Access", "deny", "allow"),
    ("Status", "suspended", "active"),
    ("Status", "in arrears", "paid"),
    ("Standing", "blocked", "ok"),
)
"""The name of the column, its word for a blocked car, and its word for the others."""
_ODD_ACCESS = (("On hold", "yes", "no"), ("Locked out", "x", ""))
_OTHER_COLUMNS = {"Phone 1": "z10 1000000", "Bay": "10", "Contract": "100000", "Space": "A-10"}
_TITLES = ("Residents", "Parking list 2027", "Garage 2, as of 3 March")
_HEADING = "Floor 2"


class Household(NamedTuple):
    holder: str
    plates: list[str]
    tags: list[str]
    is_blocked: bool
    first_day: date | None
    last_day: date | None

    @property
    def keys(self):
        """What the cameras and the tag readers send."""
        texts = (*self.plates, *(f"RFID{it}" for it in self.tags))
        return ["".join(filter(str.isalnum, it)) for it in texts]


@dataclass
class Column:
    name: str
    meaning: str


class KeptList:
    """The truth, and the file."""

    def __init__(self, rng: Random, today: date):
        self._rng, self.today = rng, today
        self.suffix = rng.choice(("csv", "csv", "xlsx", "xlsx", "ods"))
        self.traits = [self.suffix]
        self.date_order, self._date_form = rng.choice(
            (("", "%Y-%m-%d"), ("day-first", "%d/%m/%Y"), ("month-first", "%m/%d/%Y"))
        )
        self._is_typed = self.suffix != "csv" and self._has("typed cells", 0.7)
        self._draw_columns()
        self.households = [self._household(n) for n in range(rng.randint(3, 8))]
        self._rows, self._merged = [], []
        self._household_by_row = {}
        self._write_top()
        self._write_households()
        self.damaged: dict[int, Household] = {}
        """By line, the households of which the file has lost a value."""
        self._damage()
        self.content = self._saved()

    @property
    def facts(self):
        """The flags that are true of the file."""
        yes_blocks = "deny" in map(self.words.get, ("yes", "ja", "x"))
        fields = {"holder": ("holder", "ignore"), "access": ["blocked" if yes_blocks else "access"]}
        words = self.words | dict.fromkeys((*_TITLES, _HEADING), "allow")
        return [
            *(
                Flag("column", f"{field}={label}")
                for number, it in enumerate(self.columns, 1)
                for label in filter(None, (it.name, number))
                for field in fields.get(it.meaning, [it.meaning])
            ),
            *(Flag("word", f"{word}={meaning}") for word, meaning in words.items()),
            Flag("dates", self.date_order),
        ]

    def _has(self, trait, chance):
        if has_it := self._rng.random() < chance:
            self.traits.append(trait)
        return has_it

    def _text(self, pattern):
        return "".join(self._rng.choice(_LETTERS.get(it, it)) for it in pattern).replace("z", "0")

    def _name(self, meaning):
        names = _ODD_NAMES if self._has(f"odd name of {meaning}", 0.3) else _USUAL_NAMES
        return self._rng.choice(names[meaning])

    def _draw_columns(self):
        rng = self._rng
        cars = rng.choice(("plate", "plate", "plate", "tag", "plate and tag"))
        self._layout = "one car"
        if "plate" in cars:
            self._layout = rng.choice(("one car", "car columns", "car rows", "cars in a cell"))
        self.traits += [cars, self._layout]
        self._plate = rng.choice(
            _RARE_PLATES
            if self._layout != "cars in a cell" and self._has("rare plates", 0.15)
            else _PLATES
        )
        self._holder = rng.choice(("Flat {number}", "Tenant {letter}", "Company {letter} Ltd"))
        self._tag = rng.choice(_TAGS)
        self._meanings = cars.split(" and ")
        chances = {"holder": 0.8, "until": 0.7, "from": 0.2}
        self._meanings += [it for it, chance in chances.items() if rng.random() < chance]
        groups = [[Column(self._name(it), it)] for it in self._meanings]
        if self._layout == "car columns":
            form = rng.choice(("{} {}", "{} #{}", "{}{}", "{1}. {0}"))
            groups[0] = [Column(form.format(groups[0][0].name, n), "plate") for n in (1, 2)]
        self.words = {}
        if rng.random() < 0.8:
            is_odd = self._has("odd name of access", 0.1)
            name, self._blocked, self._allowed = rng.choice(_ODD_ACCESS if is_odd else _ACCESS)
            self.words = {self._blocked: "deny", self._allowed: "allow"}
            groups.append([Column(name, "access")])
        groups += [[Column(it, "ignore")] for it in _OTHER_COLUMNS if self._has(it, 0.15)]
        rng.shuffle(groups)
        self.columns = [column for group in groups for column in group]

    def _household(self, number):
        """The first household has a valid ticket, and a car for each column."""
        rng, meanings = self._rng, self._meanings
        count = 1 if self._layout == "one car" else rng.choice((1, 2) if number else (2,))
        if self._layout == "cars in a cell" and self._has("fleet", 0.02):
            count = 80
        plates = [self._text(self._plate) for _ in range(count) if "plate" in meanings]
        tags = [self._text(self._tag)] if "tag" in meanings else []
        if number > 1 and "holder" in meanings and self._has("no car", 0.08):
            plates, tags = [], []
        state = rng.choice(("valid", "open", "blocked", "expired", "early")) if number else "valid"
        start = {"expired": -800, "early": 5}.get(state, -200) + rng.randrange(150)
        first_day = self.today + timedelta(start)
        last_day = first_day + timedelta(rng.randint(300, 600))
        return Household(
            self._holder.format(number=number + 1, letter="ABCDEFGH"[number]),
            plates,
            tags,
            state == "blocked" and bool(self.words),
            first_day if "from" in meanings else None,
            last_day if "until" in meanings and state != "open" else None,
        )

    def _write_top(self):
        width, can_merge = len(self.columns), self.suffix != "csv"
        if self._has("no header", 0.3 if width < 3 else 0.03):
            for column in self.columns:
                column.name = ""
            return
        if self._has("title", 0.3):
            self._rows += [[self._rng.choice(_TITLES), *[""] * (width - 1)]]
            self._rows += [[]] * self._rng.randrange(2)
            if can_merge and width > 1:
                self._merged.append((0, 0, 0, width - 1))
        top = len(self._rows)
        self._rows.append([it.name for it in self.columns])
        if can_merge and self._layout == "car columns" and self._has("wide name", 0.4):
            self._merge_names_of_plates(top)
        elif can_merge and self._has("tall header", 0.1):
            self._rows.append([""] * width)
            self._merged += [(top, x, top + 1, x) for x in range(width)]
        if can_merge and width > 1 and self._has("heading", 0.1):
            self._merged.append((len(self._rows), 0, len(self._rows), width - 1))
            self._rows.append([_HEADING, *[""] * (width - 1)])

    def _merge_names_of_plates(self, top):
        """One name stands above both columns, perhaps with their numbers in a second row."""
        left, right = (x for x, it in enumerate(self.columns) if it.meaning == "plate")
        name, width = self.columns[left].name.strip("1#. "), len(self.columns)
        self._rows[top][left : right + 1] = name, ""
        self._merged.append((top, left, top, right))
        numbers = {left: "", right: ""}
        if width > 2 and self._has("two header rows", 0.5):
            numbers = {left: 1, right: 2}
            self._rows.append([numbers.get(x, "") for x in range(width)])
            self._merged += [(top, x, top + 1, x) for x in range(width) if x not in numbers]
        for x, number in numbers.items():
            self.columns[x].name = f"{name} {number}".strip()

    def _write_households(self):
        has_rows = self._layout == "car rows"
        merges = has_rows and self.suffix != "csv" and self._has("merged", 0.8)
        has_gaps = self._has("empty rows", 0.2)
        between = self._rng.choice((", ", " / ", "\n", "; ", " and ", " y ", " i "))
        for household in self._rng.sample(self.households, len(self.households)):
            plates, top = household.plates, len(self._rows)
            if self._layout == "cars in a cell":
                plates = [between.join(plates)]
            self._write_row(household, plates, household.tags)
            if has_rows and len(plates) > 1:
                self._write_row(household, plates[1:], [])
                for x, column in enumerate(self.columns):
                    if merges and column.meaning != "plate":
                        self._rows[-1][x] = ""
                        self._merged.append((top, x, top + 1, x))
            elif household.keys:
                self._household_by_row[top] = household
            if has_gaps and self._rng.random() < 0.4:
                self._rows.append([""] * len(self.columns))

    def _write_row(self, household, plates, tags):
        cars = {"plate": iter(plates), "tag": iter(tags)}
        days = {"from": household.first_day, "until": household.last_day}
        row = []
        for column in self.columns:
            match column.meaning:
                case "plate" | "tag":
                    row.append(self._typed(next(cars[column.meaning], "")))
                case "from" | "until":
                    row.append(self._typed(days[column.meaning] or ""))
                case "access":
                    row.append(self._blocked if household.is_blocked else self._allowed)
                case "holder":
                    row.append(household.holder)
                case _:
                    row.append(self._typed(self._text(_OTHER_COLUMNS.get(column.name, "10"))))
        self._rows.append(row)

    def _typed(self, value):
        if isinstance(value, date):
            return value if self._is_typed else value.strftime(self._date_form)
        if not (self._is_typed and value.isdecimal() and len(value) <= 15):
            return value
        return Formatted(int(value), "0" * len(value), value) if value[0] == "0" else int(value)

    def _damage(self):
        """Destroys one value, as spreadsheets do."""
        rng, is_text = self._rng, self.suffix == "csv"
        rows = [y for y, it in self._household_by_row.items() if it is not self.households[0]]
        if not (rows and self.columns[0].name and self._has("damaged", 0.12)):
            return
        y = rng.choice(rows)
        decisive = ("plate", "tag", "until", "access")
        x = rng.choice([x for x, it in enumerate(self.columns) if it.meaning in decisive])
        ways = ["#N/A", "#REF!"] if is_text else [Formula("#N/A"), Formula("#REF!"), Formula()]
        if self.columns[x].meaning in ("plate", "tag"):
            ways += (
                ["1.23457E+23", "1,23E+23", "12-Mar"]
                if is_text
                else [1.23456789012345e23, self.today]
            )
        self._rows[y][x] = rng.choice(ways)
        breaks = sum(it.count("\n") for row in self._rows[:y] for it in row) if is_text else 0
        self.damaged[y + 1 + breaks] = self._household_by_row[y]

    def _saved(self):
        if self.suffix == "csv":
            text = io.StringIO()
            quoting = csv.QUOTE_ALL if len(self.columns) == 1 else csv.QUOTE_MINIMAL
            csv.writer(text, delimiter=self._rng.choice(",;\t"), quoting=quoting).writerows(
                self._rows
            )
            return text.getvalue().encode(self._rng.choice(("utf-8", "utf-8-sig", "utf-16")))
        sheets = [self._rows]
        if self._has("notes first", 0.15):
            sheets.insert(0, [["Read me"], ["Ask at the desk before you change this list."]])
        save = workbook if self.suffix == "xlsx" else open_document
        return save(*sheets, merged=self._merged).getvalue()

    def __str__(self):
        rows = (f"{line:3} {row}" for line, row in enumerate(self._rows, 1))
        meanings = [it.meaning for it in self.columns]
        return "\n".join(
            (", ".join(self.traits), f"    {meanings}", *rows, f"merged: {self._merged}")
        )
