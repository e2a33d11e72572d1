"""Workload and checker for the erasure of plates while their cars enter and leave.

The reference function ignores erasure, because erasing a plate changes no visible stay. After the
cluster has healed, the checker searches every node for remains of the plate.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from parkingd.carpark.api import outcomes
from parkingd.carpark.api.commands import ForgetPlate
from parkingd.core.events.erased import (
    erased_effect,
    erased_event,
    erased_key,
    erased_record,
    is_entry_erased,
)
from parkingd.core.events.records import Listed
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.protocol.wire.codec import unpack_event_untrusted
from tests.sim.options import Tier
from tests.sim.promises.admissions import Acknowledged
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from collections.abc import Callable

    from parkingd.node.node import Node
    from tests.sim.workloads.workload import ClientCall, Workload


ROUND_MS: Final = 12_000
"""A node copies the lines of one member in this time. An earlier erasure is a limit of P16."""

REGIONS: Final = ("CA", "NV")
"""A messy plate has one of these regions, or none. Some plates use Cyrillic letters."""


@dataclass(slots=True)
class Forgotten:
    """An erased plate and the acknowledgement of its erasure."""

    plate: str
    acknowledged: Acknowledged


class Erasures:
    """Sends the erasure requests of one cluster and checks their effect."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("erasures")
        self.forgotten: list[Forgotten] = []

    def begin(self, every_ms: int) -> None:
        """Schedule erasures of random plates at this mean interval."""
        if every_ms:
            self._workload.cluster.at(8_000, self._forget, every_ms)

    def _forget(self, every_ms: int) -> None:
        workload, cluster = self._workload, self._workload.cluster
        if workload.is_over:
            return
        plates = [car.plate for car in workload.cars] + workload.messy
        if cluster.options.tier is Tier.EXACT and cluster.options.keeps_lines:
            before_ms = cluster.time_ms - ROUND_MS * (cluster.options.nodes - 1)
            plates = [it.plate for it in workload.cars if it.rests_since_ms < before_ms] or ["NONE"]
        plate = self._rng.choice(plates)
        regional = (f"{plate}{REGION_MARK}{region}" for region in REGIONS)
        for key in (plate, plate.replace("ME", "\u041c\u0415"), *regional):
            cluster.checkers.history.erased[erased_key(key)] = key

        def answered(call: ClientCall) -> None:
            if isinstance(call.outcome, outcomes.Change) and call.by is not None:
                by = call.by
                self.forgotten += [
                    Forgotten(
                        plate, Acknowledged(dot, by.index, by.disk_generation, cluster.time_ms)
                    )
                    for dot in call.outcome.created
                ]

        workload.ask(ForgetPlate(plate), answered)
        pause_ms = 1 + int(self._rng.expovariate(1 / every_ms))
        cluster.at(cluster.time_ms + pause_ms, self._forget, every_ms)

    def check_final(self, name: str, node: Node, survives: Callable[[Acknowledged], bool]) -> None:
        """Check that no record older than an erasure still contains the plate."""
        state = node.state
        erased = state.stays.erased
        for each in self.forgotten:
            if survives(each.acknowledged) and not erased.get(erased_key(each.plate)):
                raise Violation("erased", f"{name} never erased {each.plate}", each.plate)
        left: list[tuple[str, object]] = [
            ("a record", record)
            for record in state.records()
            if (
                is_entry_erased(record, erased)
                if isinstance(record, Listed)
                else erased_record(record, erased) is not record
            )
        ]
        left += [
            ("a request", effect)
            for effect in state.stays.requests.values()
            if erased_effect(effect, erased) is not effect
        ]
        for origin, seq, packed in node._shared.replica.log.entries():
            event = unpack_event_untrusted(origin, seq, packed)
            if erased_event(event, erased) is not event:
                left.append(("the log", event))
        if left:
            raise Violation("erased", f"{name} still has an erased plate in {left[0]}")
