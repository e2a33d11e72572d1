"""Keeps version 0.5.0 from deciding by settings that it does not know."""

from __future__ import annotations

from parkingd.core.lot.levels import LEVEL_OF_TIMETABLES, level_of
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext


def require_level_6(shared: NodeContext, now: Now) -> Failure | None:
    """Call before writing such a setting. Returns the refusal if a member is too old."""
    metadata = shared.replica.state.metadata
    members = metadata.names.keys() - metadata.released
    old = {metadata.name_of(it) for it in members if level_of(metadata, it) < LEVEL_OF_TIMETABLES}
    if not old:
        return None
    reason = f"this setting needs version 0.6.0 on {', '.join(sorted(old))}: nothing was changed"
    return Failure(ErrorCode.OLD_MEMBER, reason, "upgrade every member first")
