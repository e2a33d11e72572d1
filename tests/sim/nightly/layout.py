"""Draws the form of a keeper's nightly file, and the fixed command that imports it."""

import csv
import io
from datetime import timedelta
from random import Random
from typing import NamedTuple

from tests.sim.lists.advice import Flag
from tests.sim.nightly import vocabulary
from tests.support.workbooks import workbook

_CHANCES = {"plate": 1, "holder": 0.7, "from": 0.25, "until": 0.6, "group": 0.15, "region": 0.08}
_DATE_FORMS = (
    *[("%Y-%m-%d", "")] * 3,
    ("%d.%m.%Y", ""),
    ("%d/%m/%Y", "day-first"),
    ("%m/%d/%Y", "month-first"),
)


class Column(NamedTuple):
    name: str
    meaning: str
    """A field of the list, `access`, `booking` or `harmless`."""


class Layout:
    """Most commands explain the limits in their file, and few explain its other columns."""

    def __init__(self, rng: Random):
        self._rng = rng
        self.file_name = "list.xlsx" if self._has(0.1) else "list.csv"
        self.command = ["list", "import", self.file_name]
        self.header = rng.choices(("usual", "mixed", "odd", "missing"), (4, 4, 2, 1))[0]
        self.kind = rng.choices(("billing", "bookings", "plain", "blocks"), (9, 2, 8, 1))[0]
        self.columns: list[Column] = []
        self.keeps_holders = False
        self.explains_limits = not self._has(0.4 if self.header in ("odd", "missing") else 0.08)
        self._draw_columns()
        self._draw_flags()
        self.cameras_send_region = self._has(0.3)
        self.has_rows_without_car = len(self.columns) > 1 and self._has(0.15)
        self._title = rng.choice(vocabulary.TITLES) if self._has(0.15) else ""
        self._repeats_header, self._has_total = self._has(0.08), self._has(0.05)
        self._separator = rng.choice(",,;;\t|")
        self._encoding = rng.choice(("utf-8", "utf-8", "utf-8-sig", "utf-16", "cp1252"))

    def has(self, meaning):
        return any(it.meaning == meaning for it in self.columns)

    def meaning_of(self, label):
        """The meaning of the column with this name or number."""
        numbered = enumerate(self.columns, 1)
        return next((it.meaning for n, it in numbered if label in (it.name, str(n))), None)

    @property
    def own_group(self):
        """The group that a column `List` gives to every ticket. It overrules `--group`, unless the
        job replaces that group."""
        is_listed = Column("List", "access") in self.columns and self.header != "missing"
        return self._words[0] if is_listed and self.group and not self.replaces else None

    @property
    def facts(self):
        """The flags that are true of the file."""
        words = self._words if self.kind in ("billing", "bookings") else ()
        meanings = ("allow", "deny" if self.kind == "billing" else "ignore")
        yes_blocks = words and words[1] in ("yes", "ja", "x", "1")
        fields = {
            "access": ["blocked" if yes_blocks else "access"],
            "booking": ["access"],
            "harmless": ["ignore"],
            "holder": ["holder"] if self.keeps_holders else ["holder", "ignore"],
        }
        return [
            *(
                Flag("column", f"{field}={number if self.header == 'missing' else name}")
                for number, (name, meaning) in enumerate(self.columns, 1)
                for field in fields.get(meaning, [meaning])
            ),
            *(Flag("word", f"{word}={it}") for word, it in zip(words, meanings, strict=False)),
            Flag("dates", "month-first" if self._date_form.startswith("%m") else "day-first"),
            Flag("encoding", self._encoding),
            *([Flag("deny")] if self.kind == "blocks" else []),
        ]

    def facts_about(self, column):
        """The true answers to a question about this column, or about the file if it is None. A
        word has its meaning only in the column of access: a holder's name may be Deny."""
        has_words = not column or self.meaning_of(column) in ("access", "booking")
        return [it for it in self.facts if has_words or it.name != "word"]

    def rows(self, cars, day):
        rows = [[self._cell(column, car, day) for column in self.columns] for car in cars]
        if self.header == "missing":
            return rows
        names = [it.name for it in self.columns]
        if self._repeats_header:
            rows.insert(len(rows) // 2 + 1, names)
        top = [[self._title], []] if self._title else []
        return [*top, names, *rows, *([["Total", str(len(cars))]] if self._has_total else [])]

    def text(self, rows):
        text = io.StringIO()
        csv.writer(text, delimiter=self._separator, lineterminator="\n").writerows(rows)
        return text.getvalue()

    def content(self, rows):
        if self.file_name.endswith(".xlsx"):
            return workbook(rows).getvalue()
        return self.text(rows).encode(self._encoding)

    def _has(self, chance):
        return self._rng.random() < chance

    def _draw_columns(self):
        rng = self._rng
        usual = rng.choice(vocabulary.USUAL_NAMES)
        odd_chance = {"usual": 0, "mixed": 0.4}.get(self.header, 1)
        for field, chance in _CHANCES.items():
            if self._has(chance) and (self.kind != "blocks" or field in ("plate", "holder")):
                is_odd = self._has(odd_chance)
                name = rng.choice(vocabulary.ODD_NAMES[field]) if is_odd else usual[field]
                self.columns.append(Column(name, field))
        if self.kind == "billing":
            odd = [it for it in vocabulary.ACCESS if it[-1] in ("access", "blocked")]
            choices = odd if self.header == "odd" else vocabulary.ACCESS
            name, *self._words, self._explained = rng.choice(choices)
            self.columns.append(Column(name, "access"))
        elif self.kind == "bookings":
            name, *self._words = rng.choice(vocabulary.BOOKINGS)
            self.columns.append(Column(name, "booking"))
        for _ in range(rng.choice((0, 1, 1, 2, 3))):
            name = rng.choice([*vocabulary.HARMLESS_DATES, *vocabulary.HARMLESS_WORDS])
            if all(name != it.name for it in self.columns):
                self.columns.append(Column(name, "harmless"))
        if self._has(0.4):
            rng.shuffle(self.columns)

    def _draw_flags(self):
        for number, (name, meaning) in enumerate(self.columns, 1):
            reference = number if self.header == "missing" else name
            if meaning == "access":
                self._explain_access(reference)
            elif meaning == "booking":
                self._explain_words(allow=self._has(0.7), other="ignore")
            elif meaning == "harmless":
                if self._has(0.1):
                    self.command += ["--column", f"ignore={reference}"]
            else:
                is_odd = name in vocabulary.ODD_NAMES[meaning]
                is_chosen = self._has(0.9 if is_odd or meaning in ("holder", "group") else 0.3)
                is_chosen &= self.explains_limits or meaning not in ("from", "until")
                if is_chosen:
                    self.command += ["--column", f"{meaning}={reference}"]
                self.keeps_holders |= meaning == "holder" and (is_chosen or name == "Holder")
        self._date_form, order = self._rng.choice(_DATE_FORMS)
        if order and (self.has("from") or self.has("until")):
            self.command += ["--dates", order]
        self.group, self.replaces = None, False
        if self.kind == "blocks":
            self.command.append("--deny")
        elif not self.has("group") and self._has(0.7):
            self.group, self.replaces = self._rng.choice(vocabulary.GROUPS), self._has(0.6)
            self.command += ["--group", self.group, *(["--replace"] if self.replaces else [])]

    def _explain_access(self, reference):
        explained = self._explained.split() if self.explains_limits else []
        for field in ("access", "blocked"):
            if field in explained:
                self.command += ["--column", f"{field}={reference}"]
        if "words" in explained or "denial" in explained:
            self._explain_words(allow="words" in explained, other="deny")

    def _explain_words(self, *, allow, other):
        if allow:
            self.command += ["--word", f"{self._words[0]}=allow"]
        self.command += ["--word", f"{self._words[1]}={other}"]

    def _cell(self, column, car, day):
        name, meaning = column
        if meaning == "harmless" and name in vocabulary.HARMLESS_WORDS:
            return Random(name + car.holder).choice(vocabulary.HARMLESS_WORDS[name])
        if meaning == "harmless":
            offset = timedelta(self._rng.randint(*vocabulary.HARMLESS_DATES[name]))
            return (day + offset).strftime(self._date_form)
        if meaning in ("from", "until"):
            limit = car.first_day if meaning == "from" else car.last_day
            return limit.strftime(self._date_form) if limit else ""
        if meaning in ("access", "booking"):
            return self._words[car.is_blocked if meaning == "access" else not car.is_listed]
        return car.written_plate if meaning == "plate" else getattr(car, meaning)
