"""The interface of an admission mode, which decides whether there is room for one more car.

A lot keeps the mode in which it was founded. `GateAdmission` first applies the checks common to all
modes (closed gate, denied plate, anti-passback), and then calls the mode.

docs/internals/recipes.md#an-admission-mode says how to add a mode.
"""

from enum import Enum
from typing import Protocol

from parkingd.carpark.admission.pending import PendingEnter
from parkingd.carpark.api.denials import Denial
from parkingd.core.time.ids import Now


class ModeResult(Enum):
    """The result for a car that the mode does not deny."""

    ADMIT = "admit"
    WAIT = "wait"
    """The mode cannot decide yet. The request is retried until its deadline."""


class AdmissionMode(Protocol):
    """A strategy by which the owners of all gates together enforce the capacity."""

    def decide(self, car: PendingEnter, now: Now) -> ModeResult | Denial:
        """Decide whether this car may enter now."""

    def hint(self, denial: Denial) -> str:
        """Explain the latest denial, where its reason alone is not enough."""

    def admitted(self, seq: int) -> None:
        """Note that the local event ``seq`` has admitted the car from the latest call of
        `decide`."""

    def tick(self, now: Now) -> None:
        """Send or retry the queries that the pending requests depend on."""

    def on_idle(self) -> None:
        """Note that no request is pending any more."""
