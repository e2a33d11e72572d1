"""What an import does to one plate."""

from collections.abc import Sequence
from typing import NamedTuple

from parkingd.core.cars.tickets import Ticket, clipped
from parkingd.formats.documents.document_values import Document, period_item


class PlannedPlate(NamedTuple):
    """The periods of one plate before and after the import."""

    plate: str
    before: Sequence[Ticket]
    after: Sequence[Ticket] = ()
    lines: Sequence[int] = ()
    """Its lines in the file."""

    @property
    def growth(self) -> int:
        """The number of periods that the plate gains."""
        return len(self.after) - len(self.before)

    def change_item(self, *, takes_away: bool) -> Document:
        """The plate as an item of ``changes`` in a preview."""
        if not self.after:
            change = "removed"
        elif not self.before:
            change = "added"
        else:
            change = "changed"
        return {
            "plate": self.plate,
            "change": change,
            "takes_away": takes_away,
            "before": list(map(period_item, clipped(self.before))),
            "after": list(map(period_item, clipped(self.after))),
        }
