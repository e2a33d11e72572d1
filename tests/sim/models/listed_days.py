"""A scripted node that admits only known plates, and its list as a cell for each plate and day."""

from collections import defaultdict
from itertools import pairwise
from typing import NamedTuple

from parkingd.formats.documents.document_values import rfc3339
from tests.sim.models.list_imports import Importer
from tests.sim.models.writers_reference import LAST_DAY
from tests.support.checkpoint import Checkpoint
from tests.support.ruled_lots import lot_with

DAY_MS = 86_400_000
FIRST_DAY = 5
"""Leaves room for periods that began before the run."""


class Cell(NamedTuple):
    """What the node has for one plate and day."""

    source: str | None
    """None unless it is a block."""
    group: str
    booking: tuple[str, int] | None
    note: str
    holder: str

    @property
    def is_block(self):
        return self.source is not None


def clipped(periods):
    """Each period applies until the next one begins."""
    cut = [it._replace(until_ms=min(it.end, later.start)) for it, later in pairwise(periods)]
    return [*cut, *periods[-1:]]


class ListedDays:
    def __init__(self, folder):
        (box,) = lot_with("a", admit="known")
        self.node, self._stage = Importer(box, folder), box.stage
        self._origin_ms = (box.now.wall_ms // DAY_MS + 1 - FIRST_DAY) * DAY_MS
        self.go_to(FIRST_DAY)

    def go_to(self, day):
        """Set the clock to the noon of this day."""
        self.today = day
        self._stage.mono_ms += self.ms(day) + DAY_MS // 2 - self.node.box.now.wall_ms
        self._stage.pass_ms(1_000)

    def ms(self, day):
        return None if day in (None, LAST_DAY) else self._origin_ms + day * DAY_MS

    def stamp(self, day):
        return "" if self.ms(day) is None else rfc3339(self.ms(day))

    def days_of(self, period):
        return range(max(self.today, self._day_of(period.start)), self._day_of(period.end))

    def _day_of(self, at_ms):
        return min(LAST_DAY, (at_ms - self._origin_ms) // DAY_MS)

    def checkpoint(self):
        self.node.box.replies.clear()
        return Checkpoint(self._stage)

    def restore(self, checkpoint):
        checkpoint.restore(self._stage)
        (self.node.box,) = self._stage.boxes.values()

    def entries(self):
        """The stored entries, each of which names its event."""
        return set(self.node.box.node.state.plate_list.entries.values())

    def stored(self):
        """The periods of each listed plate."""
        plates, now_ms = self.node.box.node.state.plate_list, self.node.box.now.wall_ms
        return {it.plate: plates.tickets(it.plate, now_ms) for it in plates.entries.values()}

    def cells(self):
        """Plate -> day -> cell."""
        found = defaultdict(dict)
        for plate, periods in self.stored().items():
            for it in clipped(periods):
                source = it.block_source if it.is_denied else None
                booking = it.booked and (it.group, self._day_of(it.booked.from_ms))
                cell = Cell(source, it.group, booking, it.reason, it.holder)
                found[plate] |= dict.fromkeys(self.days_of(it), cell)
        return found

    def bookings(self, plate):
        return {it.booking for it in self.cells()[plate].values() if it.booking}

    def has_access(self, plate, day):
        return self.node.box.node.state.rights_of(plate, self.ms(day + 1) - 1).group is not None

    def gets_in(self, plate):
        """Whether the barrier opens now. The car then leaves again."""
        is_admitted = self.node.http("enter", plate=plate, gate=1)["reason"] == "ok"
        if is_admitted:
            self.node.http("exit", plate=plate, gate=2)
        return is_admitted
