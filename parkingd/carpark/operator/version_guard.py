"""Keeps version 0.5.0 from deciding by settings that it does not know.

Such a setting is refused while a member is too old. A node can also be added later, so the first
write marks the admission mode, and 0.5.0 serves no gate under a mode that it does not know.

That version still answers a loop beside a camera by itself, unless only known plates are admitted.
So while it is a member, the register ``admit`` is restated as ``known``: see `stored_value`.
"""

from __future__ import annotations

from collections.abc import Callable

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.levels import LEVEL_OF_TIMETABLES, level_of
from parkingd.core.lot.registers import ADMIT, ALL, GUARD_REASON, KNOWN, LEVEL_6_RULES
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext


def require_level_6(shared: NodeContext, now: Now) -> Failure | None:
    """Call before writing such a setting. Returns the refusal if a member is too old."""
    metadata = shared.replica.state.metadata
    # The hello of a running member is newer than the record.
    running = {it.name: it.level for it in shared.members.alive()}
    if old := [name for name, level in running.items() if level < LEVEL_OF_TIMETABLES]:
        return _refusal(old, is_absent=False)
    roster = metadata.names.keys() - metadata.released
    names = {metadata.name_of(it) for it in roster if level_of(metadata, it) < LEVEL_OF_TIMETABLES}
    if old := list(names - {shared.settings.name, *running}):
        return _refusal(old, is_absent=True)
    _write_guard(shared, now)
    return None


def keep_guard(shared: NodeContext, may_mint: Callable[[Now], bool], now: Now) -> None:
    """Write what the guard lacks, as after a merge of lots. Call this once a second."""
    metadata = shared.replica.state.metadata
    if not metadata.needs_level_6 or not may_mint(now):
        return
    _write_guard(shared, now)
    last = metadata.setting_event(ADMIT) or metadata.founding_event()
    if last is not None and shared.barred_members():
        value = last.body.value if isinstance(last.body, Setting) else ALL
        if value != KNOWN:  # The time lets any later write of an operator win.
            body = Setting(ADMIT, KNOWN, None, GUARD_REASON, secret=str(value))
            shared.replica.mint_at(body, last.time + 1)


def _write_guard(shared: NodeContext, now: Now) -> None:
    metadata = shared.replica.state.metadata
    if not metadata.has_version_guard:
        body = Setting("admission", metadata.admission + LEVEL_6_RULES, None, GUARD_REASON)
        with shared.replica.acting(""):
            shared.replica.mint(body, shared.event_time_ms(now))


def _refusal(members: list[str], *, is_absent: bool) -> Failure:
    names = ", ".join(sorted(members))
    text = f"this setting needs version 0.6.0 on {names}: nothing was changed"
    if not is_absent:
        reason = Coded(text, "upgrade_first", names=names)
        return Failure(ErrorCode.OLD_MEMBER, reason, "upgrade every member first")
    name = min(members)
    hint = f"{name} is absent: upgrade and start it, or run `parkingd-ctl members forget {name}`"
    return Failure(ErrorCode.OLD_MEMBER, Coded(text, "upgrade_absent_first", names=names), hint)
