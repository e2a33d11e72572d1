"""Cars that request entry: the driver's behaviour, and the ground truth at the barrier.

A car is inside only if a barrier opened for it. The node's decision carries a fencing token, which
the driver presents to the barrier after a random delay. The barrier rejects a stale token, and the
driver retries the request with the highest token that the barrier has seen, as documented. A driver
gives up after no reply or too many rejections. The entry may be on record by then, and the
attendant may record an exit. No entry may be recorded later.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from parkingd.carpark.api import outcomes
from parkingd.carpark.api.commands import AskToEnter, RecordExit
from tests.sim.options import GAP_MS

if TYPE_CHECKING:
    from parkingd.core.lot.gates import FencingToken
    from tests.sim.workloads.workload import Car, ClientCall, GateEvent, Workload

ROUNDS_MAX = 4
"""A driver gives up after this many attempts."""


class Arrival:
    """One car at one gate."""

    def __init__(self, workload: Workload, car: Car, event: GateEvent) -> None:
        self._workload = workload
        self._car = car
        self._event = event
        self._gate = workload.gate()
        self._rounds = 0
        self._seen: FencingToken | None = None

    def ask(self) -> None:
        """Send the request to any node, always with the same request id."""
        self._rounds += 1
        command = AskToEnter(self._car.plate, self._gate, self._event.request, self._seen)
        self._workload.ask(command, self._answered)

    def _answered(self, call: ClientCall) -> None:
        event, workload = self._event, self._workload
        event.acknowledged.extend(call.acknowledged)
        outcome = call.outcome
        if not isinstance(outcome, outcomes.Decision):
            self._give_up("unanswered")
        elif outcome.fence is not None:
            cluster = workload.cluster
            delay_ms = workload.drivers_delay_ms()
            cluster.at(cluster.time_ms + delay_ms, self._drive_up, outcome)
        elif outcome.reason == "unknown_gate" and self._rounds < ROUNDS_MAX:
            self._gate, self._seen = 1, None
            self.ask()
        else:
            event.is_denied = outcome.decision == "denied"
            self._give_up(outcome.reason)

    def _drive_up(self, decision: outcomes.Decision) -> None:
        workload = self._workload
        assert decision.fence is not None
        if workload.barriers.opens(decision.gate, decision.fence, self._car.plate):
            self._event.happened = True
            workload.schedule_next(self._car, workload.leave)
        elif self._rounds < ROUNDS_MAX:
            self._seen = workload.barriers.seen(decision.gate)
            self.ask()
        else:
            self._give_up("barrier")

    def _give_up(self, reason: str) -> None:
        """The car drives away. If its plate may be on record, the attendant may record an exit."""
        workload, car = self._workload, self._car
        workload.driven_off_ms[self._event.request] = workload.cluster.time_ms
        workload.denials[reason] = workload.denials.get(reason, 0) + 1
        if workload.is_over or not (reason == "already_inside" or workload.rng.random() < 0.3):
            workload.schedule_next(car, workload.enter)
            return
        workload.cluster.at(workload.cluster.time_ms + GAP_MS, self._clear)

    def _clear(self) -> None:
        workload, car = self._workload, self._car
        if workload.is_over:
            return
        event = workload.gate_event(car, entering=False)
        command = RecordExit(car.plate, workload.gate(), event.request)
        workload.ask(command, workload.then(car, event, workload.enter))


class LastArrivals:
    """The final liveness check: one car arrives at every gate, and every barrier must open."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self.open: dict[int, str] = {}
        """The gates whose barrier has not opened yet, each with the last reply."""

    def begin(self, gates: int) -> None:
        """Send one car to each gate, through any node."""
        for gate in range(1, gates + 1):
            self.open[gate] = "no reply"
            request = self._workload.rng.randbytes(16)
            self._ask(AskToEnter(f"LAST{gate}", gate, request), ROUNDS_MAX)

    def _ask(self, command: AskToEnter, rounds: int) -> None:
        def answered(call: ClientCall) -> None:
            outcome = call.outcome
            self.open[command.gate] = str(outcome)
            if not isinstance(outcome, outcomes.Decision):
                return
            if outcome.fence is not None:
                barriers = self._workload.barriers
                if barriers.opens(outcome.gate, outcome.fence, command.plate):
                    del self.open[command.gate]
                elif rounds > 1:
                    seen = barriers.seen(outcome.gate)
                    self._ask(replace(command, seen=seen), rounds - 1)

        self._workload.ask(command, answered)
