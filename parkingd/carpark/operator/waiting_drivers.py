"""The commands with which an attendant deals with a waiting driver. `context.gate_cars` says who
waits."""

from parkingd.carpark.access.audit_lines import record_action
from parkingd.carpark.api.commands import AtGate, DismissDriver, PulseGate
from parkingd.carpark.api.outcomes import Change
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import dismissal_key
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Dot, Now
from parkingd.protocol.api.event_types import DENIED
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext


def refusal_of_click(shared: NodeContext, command: AtGate, now: Now) -> Failure | None:
    """Refuse a command that names a waiting car, if another car is now at the gate."""
    if command.waiting is None:
        return None
    if command.request and shared.replica.state.stays.request_effect(command.request):
        return None  # A retry gets the response of the first attempt.
    cars = shared.journal.gate_cars()
    now_ms = shared.clock.cluster_time_ms(now)
    if not cars.is_replaced(command.gate, command.waiting, command.denied_ms or 0, now_ms):
        return None
    reason = f"{command.waiting} no longer waits at gate {command.gate}: nothing was done"
    hint = "look at the gate, then decide again"
    return Failure(ErrorCode.NOT_CURRENT, Coded(reason, "other_car"), hint)


def dismiss_driver(shared: NodeContext, command: DismissDriver, now: Now) -> Change:
    """Record that the driver has left, and who says so."""
    gate = f"gate {command.gate}"
    warnings: tuple[str, ...] = ()
    denied_ms = wait_ms(shared, command, now)
    if not denied_ms:
        # The office may show a denial from before this node's start.
        denied_ms = shared.clock.cluster_time_ms(now)
        warnings = (Coded(f"this node knows of no driver at {gate}", "nobody_waits"),)
    created = end_wait(shared, command.gate, denied_ms, command.request, now)
    record_action(shared, "dismiss", command.by, now, gate, command.reason)
    return Change((), (created,), warnings, f"{gate}: nobody waits now")


def wait_ms(shared: NodeContext, command: DismissDriver | PulseGate, now: Now) -> int:
    """The time at which the command's driver began to wait; 0 if there is no such driver. A command
    that names no driver means the driver who waits at its gate."""
    now_ms = shared.clock.cluster_time_ms(now)
    line = shared.journal.gate_cars().waiting(command.gate, now_ms)
    denied_ms = command.denied_ms or 0
    if line is not None and command.waiting in (None, line.plate):
        # The same car may have been denied again. Each node dates a failed opening itself.
        denied_ms = max(denied_ms, line.at_ms if line.type == DENIED else now_ms)
    return denied_ms


def end_wait(
    shared: NodeContext, gate: int, denied_ms: int, request: bytes | None, now: Now
) -> Dot:
    """End the waits that have begun at this gate up to this time."""
    body = Setting(dismissal_key(gate), str(denied_ms), request)
    event = shared.replica.mint(body, shared.event_time_ms(now))
    return event.origin, event.seq
