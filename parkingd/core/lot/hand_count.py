"""A count by hand: the number of cars that a person found in the lot.

The count names no plates, so it leaves the stays alone. It is stored as its *difference* from the
recorded cars in one last-writer-wins register, so two people who enter the same count do not
correct twice.

Under `count listed` the difference stands for unknown cars: listed ones that have left (negative),
or unlisted ones that are inside (positive). It shrinks as those cars become known. A second
register holds what remains, and is valid only for the count that it names, so it never overrides a
later count. Its value is absolute: nodes that record the same reading write the same value.

`count likely` starts from the counted cars instead: see `core.count.view`.
"""

import re
from typing import Final, NamedTuple

from parkingd.core.events.kinds import Setting
from parkingd.core.time.ids import HybridTime

COUNTED: Final = "counted"
REMAINING: Final = "countedleft"
ESTIMATING: Final = "estimating"
"""The register that turns the estimate on. It is first written when the lot has `count likely`.
Until then the lot counts its visible stays and the stored corrections. The value is the count that
the view takes over, if any."""
HAND_COUNT_KEYS: Final = (COUNTED, REMAINING, ESTIMATING)


_VALUE: Final = re.compile(r"([0-9]{1,8})/([0-9]{1,20})/(-?[0-9]{1,8})/(-?[0-9]{1,8})", re.ASCII)


class HandCount(NamedTuple):
    """A count by hand, as each of the registers in `HAND_COUNT_KEYS` stores it."""

    cars: int = 0
    time: HybridTime = 0
    """Events up to this time are reflected in ``cars``."""
    first_difference: int = 0
    """The counted cars minus the recorded cars, at the time of the count."""
    difference: int = 0
    """What remains of ``first_difference``."""

    @classmethod
    def of(cls, value: object) -> HandCount:
        """The count in this register value; no count if the value is invalid."""
        found = _VALUE.fullmatch(value) if isinstance(value, str) else None
        return cls() if found is None else cls(*map(int, found.groups()))

    @property
    def value(self) -> str:
        """The text with which this count is stored in its register."""
        return "/".join(map(str, self))

    def updated_by(self, remaining: HandCount) -> HandCount:
        """This count with the difference from the register `REMAINING`, if that register refers to
        this count. Otherwise this count unchanged."""
        is_same_count = remaining._replace(difference=self.difference) == self
        return remaining if is_same_count else self

    def adjusted(self, change: int) -> Setting | None:
        """The write that moves the difference by ``change``, but neither past zero nor past its
        first value; None if it cannot move."""
        low, high = sorted((0, self.first_difference))
        difference = min(max(self.difference + change, low), high)
        if difference == self.difference:
            return None
        value = self._replace(difference=difference).value
        return Setting(REMAINING, value, None, old=self.difference)

    def floor(self, recorded: int) -> Setting | None:
        """The register write that raises the difference so that the number of cars is not below
        zero; None if there is no need. Below zero, the next entries would not raise the displayed
        number."""
        deficit = -recorded - self.difference
        return self.adjusted(deficit) if deficit > 0 else None
