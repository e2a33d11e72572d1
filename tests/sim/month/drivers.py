"""Drives the traffic through a car park, and compares its count with the cars that are there."""

from collections import Counter
from dataclasses import dataclass, field
from statistics import mean
from typing import Protocol

from tests.sim.month.traffic import DAY, Passage, gates_for

SAMPLE_S = 900


class CarPark(Protocol):
    """Scripted nodes, or a real daemon."""

    def advance(self, time: float) -> None: ...

    def read(self, plate: str, gate: int) -> str:
        """Report a reading. Returns ``ok``, or the reason of the denial."""

    def inside(self) -> int: ...


@dataclass
class Result:
    errors: list[int] = field(default_factory=list)
    """The counted cars minus the real ones, every `SAMPLE_S`."""
    drivers: int = 0
    wronged: Counter[str] = field(default_factory=Counter)
    """The drivers who were denied beside a free space, by reason, or admitted without one."""

    def mean_error(self, days: int) -> float:
        """The mean absolute error of the last days."""
        return mean(map(abs, self.errors[-days * DAY // SAMPLE_S :]))

    @property
    def wronged_per_1000(self) -> float:
        return 1_000 * self.wronged.total() / self.drivers


def device_file(spaces: int) -> str:
    """A camera for each gate, and no other setting."""
    return "".join(
        f'[gates.{gate}]\ndirection = "{"in" if gate % 2 else "out"}"\n'
        'plates = { format = "platerecognizer" }\n'
        for gate in range(1, gates_for(spaces) + 1)
    )


def drive(lot: CarPark, passages: list[Passage], spaces: int) -> Result:
    """A denied driver goes away. One who finds no space waits inside for the next."""
    result, parked = Result(), set()
    for time, visit, gate, readings in passages:
        while (due := len(result.errors) * SAMPLE_S) < time:
            lot.advance(due)
            result.errors.append(lot.inside() - len(parked))
        if gate % 2 == 0 and visit not in parked:
            continue
        lot.advance(time)
        reasons = [lot.read(plate, gate) for plate in readings]
        if gate % 2 == 0:
            parked.remove(visit)
            continue
        result.drivers += 1
        has_space = len(parked) < spaces
        if "ok" in reasons or not readings:
            parked.add(visit)
            result.wronged["no_space"] += bool(readings) and not has_space
        elif has_space:
            result.wronged[reasons[-1]] += 1
    return result
