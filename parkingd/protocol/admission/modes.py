"""The admission mode of a lot decides whether there is room for one more car.

A lot is founded in one mode and keeps it. The owner of a gate first applies the rules that hold in
every mode (`Entering`): the gate is not closed, and the car is not inside. Then it asks the mode.

docs/recipes.md#an-admission-mode says how to add a mode.
"""

from __future__ import annotations

from enum import Enum
from typing import Protocol

from parkingd.core.time.ids import Now
from parkingd.protocol.admission.pending import PendingEnter
from parkingd.protocol.api.denials import Denial


class Verdict(Enum):
    """What a mode says of a car that it does not deny."""

    ADMIT = "admit"
    WAIT = "wait"
    """The mode cannot tell yet. The car is judged again soon, until its deadline."""


class AdmissionMode(Protocol):
    """How the owners of all gates together keep to the number of spaces."""

    def judge(self, car: PendingEnter, now: Now) -> Verdict | Denial:
        """Whether this car may come in now."""

    def hint(self, denial: Denial) -> str:
        """Why the car that was judged last was denied, as far as the reason does not say it."""

    def admitted(self, seq: int) -> None:
        """The car that was judged last is admitted by the own event ``seq``."""

    def tick(self, now: Now) -> None:
        """Time has passed, or something was heard: ask again for what a waiting car needs."""

    def nobody_waits(self) -> None:
        """No car waits for a verdict any more."""
