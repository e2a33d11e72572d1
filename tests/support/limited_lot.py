"""Two scripted nodes of a car park in which a group has a limit."""

from parkingd.carpark.api.commands import ReadLot
from parkingd.carpark.api.outcomes import Lot
from tests.support.counted_lot import PLATES, CountedLot
from tests.support.ruled_lots import put
from tests.support.scripted import Stage
from tests.support.watching import ask_in, decision, serves, wait_until

OK, FULL = "ok", "group_full"


class Company(CountedLot):
    """A car park for known plates, in which the group Acme has a limit."""

    def __init__(self, limit, plates=PLATES, admission="local", **rules):
        super().__init__(Stage(), admission=admission)
        for plate in plates:
            put(self.a, plate, group="ACME")
        for name, value in ({"admit": "known"} | rules).items():
            self.do(f"set_{name}", **{name: value})
        self.limit(limit)

    def limit(self, limit, group="Acme"):
        return self.do("set_limit", group=group, limit=limit)

    def reasons(self, *plates):
        return [self.enter(it).reason for it in plates]

    def row(self):
        """The use of the limit, on which both nodes must agree."""
        self.after()
        ((row,),) = {box.ask(ReadLot(), Lot).limits for box in (self.a, self.b)}
        return row

    def use(self):
        """The cars within and beyond the limit."""
        row = self.row()
        return row.used, row.beyond


def rush(lot, plates):
    """Request entry for all cars, at both nodes in turn. Returns the nodes and handles."""
    gates = [(box, min(serves(box))) for box in (lot.a, lot.b)] * len(plates)
    return [(box, ask_in(box, it, gate)) for it, (box, gate) in zip(plates, gates, strict=False)]


def admitted(lot, asked):
    wait_until(lot.stage, lambda: all(box.answer(handle) for box, handle in asked))
    reasons = [decision(*it).reason for it in asked]
    assert set(reasons) == {OK, FULL}
    return reasons.count(OK)
