"""The second readings that a node could not tell from a new passage of their car."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from parkingd.core.events.kinds import Enter, Event, Exit, Removal
from tests.sim.excuses import Excuse

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine
    from tests.sim.workload import Car


class Rereads:
    """Tracks where each request was recorded, and which machines its node did not know then."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._recorders: dict[bytes | None, set[int]] = defaultdict(set)
        self._unknown: dict[bytes, set[int]] = defaultdict(set)
        """The request of a second reading -> the machines of which its node had no address."""

    def minted(self, machine: Machine, event: Event) -> None:
        """Note a new event of this machine."""
        match event.body:
            case Enter(cause=request) | Exit(request=request):
                self._recorders[request].add(machine.index)
            case Removal(request=bytes() as request, covers=()):
                others = (it for it in self._cluster.machines if it is not machine)
                self._unknown[request] |= {it.index for it in others if not _knows(machine, it)}

    def excuse_for(self, car: Car) -> Excuse | None:
        """The excuse if one of the car's last two passages counted as a second reading, and only
        unknown machines had recorded the passage in between."""
        for index in range(len(car.events))[-2:]:
            event = car.events[index]
            opposite = (it for it in reversed(car.events[:index]) if it.entering != event.entering)
            recorders = next(filter(None, (self._recorders[it.request] for it in opposite)), None)
            if recorders and recorders <= self._unknown[event.request]:
                return Excuse.UNMET_REREAD
        return None


def _knows(machine: Machine, other: Machine) -> bool:
    assert machine.node is not None
    peering = machine.node._peering
    is_proposed = any(it.address == other.address for it in peering.table.entries)
    return is_proposed or peering.book.get(other.name) is not None
