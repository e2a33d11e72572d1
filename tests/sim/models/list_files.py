"""The files that the model of all writers imports, and the flags that go with them."""

from itertools import product
from typing import NamedTuple

from parkingd.core.plates.normalization import REGION_MARK
from tests.sim.models.list_imports import Import
from tests.sim.models.writers_reference import FLAG_WORDS, LAST_DAY, Row

SPELLINGS = (f"WOBN581{REGION_MARK}D", "WOBN581")
"""One plate with and without a region."""


class Dialect(NamedTuple):
    """How a file says who may come in."""

    cells: tuple[str, ...]
    columns: tuple[str, ...] = ()
    words: tuple[str, ...] = ()


PLAIN, DENY = Dialect(("",)), Dialect(("deny",))
EXPLICIT = Dialect(("allow", "allow", "stolen", ""))
PAYMENTS = Dialect(
    ("paid", "paid", "paid", "overdue", "overdue", "stolen", "allow", ""),
    words=("paid=allow", "overdue=deny"),
)
HOTEL = Dialect(
    ("confirmed", "confirmed", "cancelled"), words=("confirmed=allow", "cancelled=ignore")
)
HOLDS = Dialect(("no", "no", "yes"), columns=("blocked=status",))
DIALECTS = (PLAIN, PLAIN, DENY, EXPLICIT, *[PAYMENTS] * 4, HOTEL, HOTEL, HOLDS)


class File(NamedTuple):
    dialect: Dialect
    columns: set[str]
    """Those besides the plate, the region and the access."""
    group: str
    replace: bool
    rows: tuple[Row, ...] = ()

    @property
    def has_blocking_flag(self):
        return self.dialect in (PAYMENTS, HOLDS)

    def rows_of(self, plate):
        return [it for it in self.rows if it.plate == plate and not it.is_ignored]

    def draw_row(self, rng, plate, holder, first, end):
        """A row that has only what the columns and flags can say."""
        columns = self.columns
        groups = ("staff", "season", self.group or "staff") if "group" in columns else [self.group]
        return Row(
            plate,
            rng.choice(self.dialect.cells),
            first if "from" in columns and rng.random() < 0.9 else None,
            end if "until" in columns else LAST_DAY,
            rng.choice(groups),
            rng.choice(("", "has key 12")) if "note" in columns else "",
            holder if "holder" in columns else "",
        )

    def job(self, stamp):
        """The text and the flags. ``stamp`` gives the text for a day."""
        header = ["plate", "region", *sorted(self.columns)]
        header += [] if self.dialect in (PLAIN, DENY) else ["status"]
        lines = [header]
        for row in self.rows:
            plate, _, region = row.plate.partition(REGION_MARK)
            cells = row._asdict() | {"plate": plate, "region": region, "status": row.word}
            cells |= {"from": stamp(row.first), "until": stamp(row.end)}
            lines.append([cells[it] for it in header])
        text = "".join(",".join(it) + "\n" for it in lines)
        _, columns, words = self.dialect
        return Import(text, self.group or None, columns, words, self.dialect is DENY, self.replace)

    def unsettled(self, today, stored):
        """The plates that a second import of this file may change again. ``stored`` has the periods
        after the first."""
        # An expired block passes no field on, not even to itself.
        plates = {it.plate for it in self.rows if it.blocks and it.end <= today}
        # A row yields to a block of the other spelling, even if the same file ends that block.
        if all(map(self.rows_of, SPELLINGS)):
            plates.update(SPELLINGS)
        # An explicit block ends an earlier row of its file. Later, a flag's word goes around it.
        for one, other in product(self.rows, repeat=2):
            is_explicit_block = other.blocks and other.word not in FLAG_WORDS
            if one.plate == other.plate and one.word in FLAG_WORDS and is_explicit_block:
                plates.add(one.plate)
        # A row with one date takes the other from a period, and may now meet another period.
        if len(self.columns & {"from", "until"}) == 1:
            plates.update(it.plate for it in self.rows if len(stored.get(it.plate, ())) > 1)
        return plates
