"""The files that the writers of the list import, and what they mean by `list_reference`."""

from typing import NamedTuple

from parkingd.protocol.values.limits import ALL_ENTRIES_MAX
from tests.sim.models import list_reference as model
from tests.sim.models.list_imports import Import
from tests.sim.models.list_reference import PERSON

BLOCKING, IGNORED = ("deny", "stolen", "overdue", "yes"), "cancelled"


class Dialect(NamedTuple):
    """How a file says who may come in."""

    column: str | None
    cells: tuple[str, ...]
    columns: tuple[str, ...] = ()
    words: tuple[str, ...] = ()


PLAIN, DENY = Dialect(None, ("",)), Dialect(None, ("deny",))
ACCESS = Dialect("access", ("allow", "allow", "deny", "stolen"))
PAYMENTS = Dialect("status", ("paid", "paid", "overdue"), words=("paid=allow", "overdue=deny"))
HOLDS = Dialect("hold", ("no", "no", "yes"), columns=("blocked=hold",))
HOTEL = Dialect("status", ("ok", "ok", IGNORED), words=("ok=allow", f"{IGNORED}=ignore"))
DIALECTS = (PLAIN, PLAIN, PLAIN, DENY, ACCESS, PAYMENTS, PAYMENTS, PAYMENTS, HOLDS, HOTEL)


class Line(NamedTuple):
    plate: str
    word: str
    cells: dict


class File(NamedTuple):
    dialect: Dialect
    group: str
    replace: bool
    lines: list[Line]

    def job(self, texts):
        """The text and the flags. ``texts`` turns a line's cells into those of the file."""
        column, _, columns, words = self.dialect
        rows = []
        for plate, word, cells in self.lines:
            text, _, region = plate.partition(model.REGION_MARK)
            row = {"plate": text, "region": region, **texts(cells)}
            row |= {"zone": "UTC" if cells["hours"] else ""} if "hours" in cells else {}
            rows.append(row | ({column: word} if column else {}))
        text = "".join(",".join(it) + "\n" for it in (rows[0], *map(dict.values, rows)))
        text = text.replace("permit", "shared permit")
        named = (it for it in ("group", "reason") if it in rows[0])
        columns += tuple(f"{it}={it}" for it in named)
        words += ("only-a-car=allow",)  # An empty cell is never a merged one here.
        flags = self.dialect is DENY, self.replace, ALL_ENTRIES_MAX if self.replace else None
        return Import(text, self.group or None, columns, words, *flags)

    def imported(self, listed, day, unfit=(), *, may_remove=True):
        """The list after the import, and the plates whose rows fail. Raises Refused. ``unfit`` has
        the plates for which the list has no room."""
        allowing = [it for plate in listed for it in self._rows(plate)[0]]
        if self.replace and all(it["group"] != self.group for it in allowing):
            raise model.Refused
        flags = {"group": self.group, "owner": self._owner, "replace": self.replace and may_remove}
        after, failed = dict(listed), set(unfit)
        for plate in listed.keys() - failed:
            try:
                if any(rows := self._rows(plate)):
                    after[plate] = model.import_rows(listed[plate], day, *rows, **flags)
                elif flags["replace"]:
                    after[plate] = model.without_group(listed[plate], self.group)
            except model.Refused:
                failed.add(plate)
        lost = [row for plate in failed for row in self._rows(plate)[0]]
        if flags["replace"] and any(it.get("end", model.NO_END) > day for it in lost):
            return self.imported(listed, day, unfit, may_remove=False)
        return after, failed

    def may_revive(self, listed, day):
        """Whether several rows take their end from an expired ticket. The plate keeps only one of
        the results, so the next import adds a ticket for the other row."""
        plates = [it.plate for it in self.lines if "end" not in it.cells]
        repeated = {it for it in plates if plates.count(it) > 1}
        return any(it.end <= day for plate in repeated for it in model.tickets(listed[plate]))

    @property
    def _owner(self):
        return f"file:{self.group}/{self.dialect.column}"

    def _rows(self, plate):
        """The fields of the rows that allow this plate, and of those that block it."""
        allowing, blocking = [], []
        for _, word, cells in (it for it in self.lines if it.plate == plate):
            given = ({"group": self.group} if self.group else {}) | cells
            if word in BLOCKING:
                # Except for `deny`, the dates and hours belong to a ticket.
                given |= (
                    {}
                    if word == "deny"
                    else {"first": model.NO_START, "end": model.NO_END, "hours": ""}
                )
                blocking.append(given | {"owner": self._owner if self.dialect.column else PERSON})
            elif word != IGNORED:
                allowing.append(given)
        return allowing, blocking
