"""Checks that every car at the barrier has an outcome (P12), in every tier.

The checker expects an outcome for each `enter` and `exit` that is new and live when it reaches a
running node that knows the barrier. If that process lives on, one of these must follow in time:

- The relay gets a command. The arm opens for the car in front of it, whatever the command's cause.
- A node denies the car.
- A node writes a `barrier_failed` line for the car.
- Such a line or a denial, for another reading of the same visit, already shows the driver.
- A response states why no pulse is due.
- The car was read before, perhaps with a misread character, and the relay has just had a command.
  A failing disk can withhold the response that says so.
- In a storm, a node that does not know the barrier has recorded the car. The others may take their
  copies for old retries, which must open nothing.

No line may report a stranded driver without a cause:

- Without a fault, no opening fails.
- No node gives up on a decision while a pulse could still begin.
- A reading that is new and live never gets the line `barrier_skipped` for being late.

The checker reads only the nodes' effects, their replicated state and the relay.
"""

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from parkingd.carpark.api import reading_warnings as said
from parkingd.carpark.api.commands import AskToEnter, RecordExit
from parkingd.carpark.api.outcomes import Decision, Exit
from parkingd.core.plates.normalization import normalise_plate, without_region
from parkingd.core.plates.similarity import may_be_misreadings
from parkingd.protocol.api.effects import Effects
from parkingd.protocol.api.event_types import BARRIER_FAILED, BARRIER_SKIPPED, DENIED, NO_DECISION
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.values.lines import Occurrence
from tests.sim.options import Tier
from tests.sim.promises.relays import GATE
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.entrances import SentRequest
    from tests.sim.engine.machine import Machine

OUTCOME_MS: Final = 7_000
"""The time from a reading to its outcome."""
LIVE_MS: Final = 4_000
"""A reading of this age is live by every clock."""
VISIT_MS: Final = 60_000
"""The readings of one plate within this time are one waiting driver, who needs only one line."""
SHARED_MS: Final = 5_000
"""A second reading within this time after a command shares that pulse."""
BACKLOG_MS: Final = 500
"""For this long after a pause, a node cannot tell how long a request has waited for it."""
CATCH_UP_MS: Final = 2_000
"""The time in which a process that was paused or overloaded must do its overdue work."""

NO_PULSE_DUE: Final = said.NOT_AT_BARRIER | {
    said.WARNING_OPPOSITE,
    said.WARNING_STANDING,
    said.WARNING_GONE,
}
REFUSALS: Final = (ErrorCode.INVALID_PLATE, ErrorCode.UNKNOWN_GATE, ErrorCode.REQUEST_REUSED)


@dataclass(slots=True)
class _Reading:
    """One request id, with all its copies and retries."""

    plate: str
    """The plate in the form that all its spellings share."""
    first_ms: int
    """When a client first sent the id."""
    outcome: str | None = None
    is_counted: bool = False


class OutcomeChecker:
    """Follows each reading at the barrier from its arrival to its outcome."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._readings: dict[bytes, _Reading] = {}
        self._handles: dict[int, bytes] = {}
        self._expected_ms: dict[tuple[int, int, bytes], int] = {}
        """Machine, process and request id -> when the reading arrived there, new and live."""
        self._shown_ms: dict[str, int] = {}
        """Plate -> when a node last wrote a denial or a failed opening for it."""
        self._command_ms = -SHARED_MS
        """When the relay last got a command."""
        self.counts: Counter[str] = Counter()
        """The readings that were checked, by their first outcome."""
        self.undecided_lines = 0

    def submitted(self, request: SentRequest) -> None:
        """Note that a client has sent a request."""
        command = request.command
        if isinstance(command, AskToEnter | RecordExit) and command.gate == GATE:
            id_ = command.request or b""
            if id_:
                self._handles[request.handle] = id_
                self._readings.setdefault(id_, _Reading(_key(command.plate), request.first_ms))

    def arrived(self, machine: Machine, request: SentRequest) -> None:
        """Expect an outcome, if the request that the node reads now is a new and live reading."""
        cluster, id_ = self._cluster, self._handles.get(request.handle)
        if id_ is None or not _knows_barrier(machine):
            return
        is_dated = isinstance(request.command, RecordExit) and request.command.time_ms is not None
        is_live = cluster.time_ms - self._readings[id_].first_ms < LIVE_MS and not is_dated
        has_resumed = machine.started_ms < machine.awake_ms > cluster.time_ms - BACKLOG_MS
        key = (machine.index, machine.process, id_)
        if is_live and not has_resumed and key not in self._expected_ms:
            self._expected_ms[key] = cluster.time_ms
            cluster.at(cluster.time_ms + OUTCOME_MS, self._check, machine, machine.process, id_)

    def note_command(self) -> None:
        """Note that the relay has got a command."""
        self._command_ms = self._cluster.time_ms
        for reading in self._readings.values():
            reading.outcome = reading.outcome or "pulse"

    def on_effects(self, machine: Machine, effects: Effects) -> None:
        """Note the outcomes among a node's lines and responses, and judge the lines."""
        if not self._readings:
            return
        for line in (it for batch in effects.persist for it in batch.journal if it.gate == GATE):
            self._note_line(machine, line)
        for reply in effects.replies:
            if (id_ := self._handles.pop(reply.handle, None)) is not None:
                reading = self._readings[id_]
                reading.outcome = reading.outcome or _stated_outcome(reply.outcome)
                is_decided = not isinstance(reply.outcome, Failure)
                if is_decided and self._cluster.options.is_storm and not _knows_barrier(machine):
                    reading.outcome = reading.outcome or "unknown_barrier"

    def _note_line(self, machine: Machine, line: Occurrence) -> None:
        reading = self._readings.get(line.request or b"")
        if line.type == BARRIER_FAILED:
            self._judge_failure(machine, line, reading)
        if line.type in (BARRIER_FAILED, DENIED) and line.plate:
            self._shown_ms[_key(line.plate)] = self._cluster.time_ms
        if reading is None:
            return
        if line.type == BARRIER_SKIPPED:
            self._judge_skip(machine, line)
        elif line.type == DENIED:
            reading.outcome = reading.outcome or "denial"
        elif line.type == BARRIER_FAILED:
            outcome = NO_DECISION if line.reason == NO_DECISION else "relay_failure"
            reading.outcome = reading.outcome or outcome

    def _judge_failure(self, machine: Machine, line: Occurrence, reading: _Reading | None) -> None:
        cluster, id_ = self._cluster, (line.request or b"").hex()
        if cluster.options.tier is Tier.EXACT:
            text = f"{machine.name} fails the opening for {id_} without a fault: {line.reason}"
            raise Violation("P12", text, line.plate or id_)
        if reading is None or line.reason != NO_DECISION:
            return
        self.undecided_lines += 1
        age_ms = cluster.time_ms - reading.first_ms
        was_paused = any(it.awake_ms > reading.first_ms - BACKLOG_MS for it in cluster.machines)
        if age_ms < LIVE_MS and not (was_paused or cluster.options.is_storm):
            text = f"{machine.name} gives up {id_} after only {age_ms} ms"
            raise Violation("P12", text, reading.plate)

    def _judge_skip(self, machine: Machine, line: Occurrence) -> None:
        id_ = line.request or b""
        is_expected = (machine.index, machine.process, id_) in self._expected_ms
        reading = self._readings[id_]
        is_live = self._cluster.time_ms - reading.first_ms < LIVE_MS
        if is_expected and is_live and line.reason not in NO_PULSE_DUE:
            text = f"{machine.name} skips the live reading {id_.hex()}: {line.reason}"
            raise Violation("P12", text, reading.plate)

    def _check(self, machine: Machine, process: int, id_: bytes) -> None:
        cluster, reading = self._cluster, self._readings[id_]
        if machine.process != process or not _knows_barrier(machine):
            return
        if self._shown_ms.get(reading.plate, -VISIT_MS) > reading.first_ms - VISIT_MS:
            reading.outcome = reading.outcome or "already_waiting"
        if reading.outcome is None and self._shares_last_pulse(reading):
            reading.outcome = "pulse"
        if reading.outcome is not None:
            self.counts[reading.outcome] += not reading.is_counted
            reading.is_counted = True
        elif machine.paused or cluster.time_ms - machine.awake_ms < CATCH_UP_MS:
            cluster.at(cluster.time_ms + CATCH_UP_MS, self._check, machine, process, id_)
        else:
            age_ms = cluster.time_ms - self._expected_ms[machine.index, process, id_]
            text = f"{id_.hex()} has no outcome {age_ms} ms after it reached {machine.name}"
            raise Violation("P12", text, reading.plate)

    def _shares_last_pulse(self, reading: _Reading) -> bool:
        """Whether the same car was read before a command that this reading closely follows."""
        return reading.first_ms - self._command_ms < SHARED_MS and any(
            it is not reading
            and 0 <= self._command_ms - it.first_ms < SHARED_MS
            and (it.plate == reading.plate or may_be_misreadings(it.plate, reading.plate))
            for it in self._readings.values()
        )


def _key(plate: str) -> str:
    return without_region(normalise_plate(plate) or plate)


def _knows_barrier(machine: Machine) -> bool:
    node = machine.node
    return node is not None and node.state.metadata.devices.barrier(GATE) is not None


def _stated_outcome(outcome: Outcome) -> str | None:
    """The outcome that a response proves. `failed` proves none, because a camera tells nobody."""
    if isinstance(outcome, Failure):
        return "no_pulse_due" if outcome.code in REFUSALS else None
    assert isinstance(outcome, Decision | Exit)
    if isinstance(outcome, Decision) and outcome.decision != "admitted":
        return "denial"
    if outcome.barrier == "opened":
        return "pulse"  # A second reading shares the pulse of the first.
    return None if NO_PULSE_DUE.isdisjoint(outcome.warnings) else "no_pulse_due"
