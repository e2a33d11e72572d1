"""The verdict of `status`: whether an operator has to act, as one word and one line.

The node computes it, and `status`, `top` and the status page show it.
"""

from collections.abc import Sequence
from typing import Final

from parkingd.carpark.api.outcomes import Verdict
from parkingd.protocol.api.node_warnings import Severity

OK: Final = "ok"
WAITING: Final = "waiting"
CRITICAL: Final = "critical"


def verdict_of(
    warnings: Sequence[tuple[Severity, str]],
    *,
    ready: bool,
    synced: bool,
    silent: Sequence[str],
    are_gates_served: bool,
    stopped: Sequence[str] = (),
    is_checking: bool = False,
) -> Verdict:
    """Decide whether an operator has to act. ``warnings``: the severity and text of each.
    ``silent``: the members that do not respond. ``stopped``: the members that have shut down, and
    are expected to return. ``is_checking``: it is not known yet whether some lane works."""
    if warnings:
        severity, text = max(warnings, key=lambda warning: warning[0])
        more = f" (and {len(warnings) - 1} more)" if len(warnings) > 1 else ""
        return Verdict(severity.name.lower(), text + more)
    if silent:
        return Verdict(WAITING, f"no response from {', '.join(silent)}")
    if not ready:
        return Verdict(WAITING, "this node is starting or stopping")
    if not are_gates_served:
        return Verdict(WAITING, "a gate is changing its owner")
    if is_checking:
        return Verdict(WAITING, "a lane is being checked")
    if not synced:
        return Verdict(WAITING, "this node is catching up")
    note = f"; stopped: {', '.join(stopped)}" if stopped else ""
    return Verdict(OK, "nothing needs attention" + note)
