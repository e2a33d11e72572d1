"""An induction loop beside a camera records nothing, because the camera counts the same cars.

The loop still opens the barrier, which may depend on it: at an exit always, and at an entrance if a
car without a plate would be admitted. The node that has the client decides that alone, because the
loop's report fills no parking space.
"""

from parkingd.carpark.api.commands import AskToEnter, RecordExit, Track
from parkingd.carpark.api.denials import Denial
from parkingd.carpark.api.outcomes import Decision, Entry, Exit
from parkingd.carpark.api.reading_warnings import WARNING_BESIDE_CAMERA
from parkingd.core.lot.registers import CLOSED, OPEN
from parkingd.core.plates.normalization import NO_READING, UNREADABLE
from parkingd.core.state.lot_state import LotState
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.context.node_context import NodeContext


def is_uncounted(state: LotState, command: AskToEnter | RecordExit | Track) -> bool:
    """Whether this is the report of an induction loop in a lane that has a camera."""
    if command.plate != NO_READING or command.view is None:
        return False
    is_entry = not isinstance(command, RecordExit)
    return state.metadata.devices.reads_plates(command.gate, is_entry=is_entry)


def response(shared: NodeContext, command: AskToEnter | RecordExit | Track, now: Now) -> Outcome:
    """The response to the report of an induction loop that is not counted."""
    gate = command.gate
    no_event = (shared.replica_id, 0)
    warnings = (WARNING_BESIDE_CAMERA,)
    if isinstance(command, RecordExit):
        return Exit(UNREADABLE, gate, "none", None, no_event, warnings)
    if isinstance(command, Track):
        return Entry(UNREADABLE, gate, no_event, shared.event_time_ms(now), warnings)
    denial = _denial(shared, gate, now)
    free = shared.replica.state.free
    decision = "admitted" if denial is None else "denied"
    return Decision(decision, denial or "ok", UNREADABLE, gate, None, None, free, None, warnings)


def _denial(shared: NodeContext, gate: int, now: Now) -> Denial | None:
    state = shared.replica.state
    mode = shared.gate_mode(gate, now)
    if mode == OPEN:
        return None
    if mode == CLOSED:
        return Denial.GATE_CLOSED
    if state.metadata.modes.admits_only_known(gate, shared.site_time(now)):
        return Denial.UNKNOWN_PLATE
    return (
        Denial.FULL if state.group_spaces(shared.clock.cluster_time_ms(now)).room() <= 0 else None
    )
