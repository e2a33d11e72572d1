"""Workload and checker for passages: several messages about one car at one gate.

The messages correct the plate, change the direction and back out. They arrive in any order, at any
node, and sometimes at two nodes at once. Without an id, a camera reads the waiting car again, with
the same plate or a look-alike.

- Whatever happens, a passage with an id ends as at most one car, and a withdrawn stay is gone.
- While all nodes have the events of each message before the next is sent, they show exactly what
  the message with the greatest revision says.
"""

from dataclasses import dataclass, field
from itertools import accumulate
from typing import TYPE_CHECKING, Final

from parkingd.carpark.api.commands import AskToEnter, BackOut, Command, RecordExit, Track
from parkingd.carpark.api.outcomes import Decision
from parkingd.carpark.readings.car_events.legs import is_withdrawn, next_leg_id
from parkingd.protocol.api.outcome import Failure
from parkingd.protocol.wire.messages import Passage
from tests.sim.engine.clock import EPOCH_MS
from tests.sim.options import Tier
from tests.sim.promises.excuses import Excuse
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from parkingd.core.time.ids import Dot
    from parkingd.node.node import Node
    from tests.sim.workloads.workload import ClientCall, Workload

MESSAGES_MAX: Final = 5
CLOCK_ERROR_MS: Final = 1_000
SECOND_READING_MS: Final = 3_000
"""With clocks that are this right, a reading this soon is within every window of a node."""


@dataclass(slots=True)
class Crossing:
    """One car at its gate."""

    plates: tuple[str, str]
    gate: int
    id: bytes | None
    messages: list[Command]
    """Those that remain to be sent."""
    began_ms: int
    processes: list[int]
    revision: int = -1
    expected: list[str] = field(default_factory=list)
    """The plates inside, by the messages so far."""
    is_judged: bool = True
    heads: list[Dot] = field(default_factory=list)
    """The last event of each node when the previous message was answered."""


class Passages:
    """The passages of one cluster."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("passages")
        self._crossings: list[Crossing] = []

    def begin(self, every_ms: int) -> None:
        """Schedule cars at this mean interval."""
        if every_ms:
            self._workload.cluster.at(5_000, self._arrive, every_ms)

    def _arrive(self, every_ms: int) -> None:
        workload, cluster, rng = self._workload, self._workload.cluster, self._rng
        if workload.is_over:
            return
        number, gate, has_id = len(self._crossings), workload.gate(), rng.random() < 0.7
        plates = (f"PASS{number}X0", f"PASS{number}X{'7' if has_id else rng.choice('0O')}")
        entry = rng.choice((Track, AskToEnter))
        kinds = (entry, entry, entry, RecordExit, BackOut) if has_id else (entry,)
        id_ = rng.randbytes(16)
        messages: list[Command] = []
        for revision in range(rng.randint(2, MESSAGES_MAX) if has_id else 2):
            passage = Passage(id_, revision) if has_id else None
            car = (rng.choice(plates), gate, rng.randbytes(16))
            messages.append(rng.choice(kinds)(*car, passage=passage))
        if rng.random() < 0.4:
            rng.shuffle(messages)
        processes = [machine.process for machine in cluster.machines]
        self._crossings.append(
            Crossing(plates, gate, id_ if has_id else None, messages, cluster.time_ms, processes)
        )
        self._next(self._crossings[-1])
        cluster.at(cluster.time_ms + 1 + int(rng.expovariate(1 / every_ms)), self._arrive, every_ms)

    def _next(self, crossing: Crossing) -> None:
        workload = self._workload
        self._judge(crossing)
        if not crossing.messages or workload.is_over:
            return
        command = crossing.messages.pop(0)
        open_calls = [2 if crossing.id and self._rng.random() < 0.3 else 1]

        def answered(call: ClientCall) -> None:
            self._note(crossing, call)
            open_calls[0] -= 1
            if not open_calls[0]:
                cluster = workload.cluster
                delay_ms = self._rng.choice((5, 300, 600, 1_200))
                if (
                    cluster.options.tier is Tier.EXACT and cluster.options.keeps_lines
                ):  # P16 needs time for replication.
                    delay_ms = max(delay_ms, 300)
                cluster.at(cluster.time_ms + delay_ms, self._next, crossing)

        for _ in range(open_calls[0]):
            workload.ask(command, answered)

    def _note(self, crossing: Crossing, call: ClientCall) -> None:
        """Update the truth by a message that has been answered."""
        command, outcome = call.command, call.outcome
        assert isinstance(command, Track | AskToEnter | RecordExit | BackOut)
        running = self._workload.cluster.running()
        crossing.heads = [(it.replica, it.node.own_seq) for it in running if it.node]
        revision = command.passage and command.passage.revision
        if revision is not None and revision < crossing.revision:
            return
        is_denied = isinstance(outcome, Decision) and outcome.fence is None
        if outcome is None or isinstance(outcome, Failure) or is_denied or call.attempts > 1:
            if crossing.is_judged and is_denied and outcome.reason == "already_inside":
                self._judge(crossing, is_locked_out=call.attempts == 1)
            crossing.is_judged = False
        elif revision is None:
            crossing.expected = crossing.expected or [command.plate]
        else:
            crossing.revision = revision
            crossing.expected = [command.plate] if isinstance(command, Track | AskToEnter) else []

    def _judge(self, crossing: Crossing, *, is_locked_out: bool = False) -> None:
        crossing.is_judged = crossing.is_judged and self._is_orderly(crossing)
        if not crossing.is_judged:
            return
        if is_locked_out:
            raise Violation(
                "P15", f"the waiting {crossing.plates[0]} is denied", crossing.plates[0]
            )
        for machine in self._workload.cluster.machines:
            assert machine.node is not None
            if (shown := _shown(machine.node, crossing)) != crossing.expected:
                text = f"{machine.name} shows {shown} of a passage, not {crossing.expected}"
                raise Violation("P15", text, crossing.plates[0])

    def _is_orderly(self, crossing: Crossing) -> bool:
        """Whether every node has run since the car came, with a right clock, and has the events of
        all its messages. Without an id, no other car may have passed the gate."""
        cluster = self._workload.cluster
        time_ms, lots = cluster.time_ms, set()
        if cluster.options.is_storm:
            return False
        if [machine.process for machine in cluster.machines] != crossing.processes:
            return False
        for machine in cluster.machines:
            node, now = machine.node, machine.clock.now(time_ms)
            if node is None or node.lot is None or not node.is_ready():
                return False
            lots.add(node.lot)
            error_ms = node._shared.event_time_ms(now) - EPOCH_MS - time_ms
            if abs(error_ms) > CLOCK_ERROR_MS:
                return False
            if not all(node.state.context.upto(origin) >= seq for origin, seq in crossing.heads):
                return False
        if not crossing.id and crossing.heads and not self._is_undisturbed(crossing):
            return False
        return len(lots) == 1

    def _is_undisturbed(self, crossing: Crossing) -> bool:
        cluster = self._workload.cluster
        recent_ms = crossing.began_ms - SECOND_READING_MS
        others = [
            plate
            for gate, plate, time_ms in self._workload.readings
            if gate == crossing.gate and time_ms >= recent_ms and plate not in crossing.plates
        ]
        is_soon = cluster.time_ms - crossing.began_ms < SECOND_READING_MS
        return is_soon and (crossing.plates[0] == crossing.plates[1] or not others)

    def check_final(self, name: str, node: Node) -> None:
        """Check that each passage with an id is at most one car, and none that was withdrawn."""
        stays = node.state.stays
        for crossing in self._crossings:
            inside = [
                stay for plate in sorted(set(crossing.plates)) for stay in stays.visible(plate)
            ]
            text = f"{name} shows {[stay.plate for stay in inside]} of one passage"
            if any(is_withdrawn(stays, stay) for stay in inside):
                raise Violation("P15", f"{text}, which is withdrawn", crossing.plates[0])
            if crossing.id and len(inside) > 1:
                # A node may have taken a message for a second reading of another record.
                is_own = {stay.cause for stay in inside} <= _leg_ids(crossing.id)
                with self._workload.cluster.checkers.excuses.under(
                    None if is_own else Excuse.READ_APART
                ):
                    raise Violation("P15", text, crossing.plates[0])


def _leg_ids(first: bytes) -> set[bytes]:
    """The request ids of the legs of a passage. A message takes at most two."""
    return set(accumulate(range(2 * MESSAGES_MAX), lambda leg, _: next_leg_id(leg), initial=first))


def _shown(node: Node, crossing: Crossing) -> list[str]:
    return [
        stay.plate
        for plate in sorted(set(crossing.plates))
        for stay in node.state.stays.visible(plate)
    ]
