"""Keeps an older version from deciding by settings that it does not know.

Such a setting is refused while a member is too old. A node can also be added later, so the first
write marks the admission mode: see `core.lot.guarded_levels`.
"""

from __future__ import annotations

from collections.abc import Callable

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.guarded_levels import GUARDED_LEVELS, NEWEST_GUARDED_LEVEL, guarded_mode
from parkingd.core.lot.levels import level_of
from parkingd.core.lot.registers import GUARD_REASON
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import ErrorCode, Failure
from parkingd.protocol.context.node_context import NodeContext


def require_level(shared: NodeContext, level: int, now: Now) -> Failure | None:
    """Call before writing a setting of this guarded level. Returns the refusal if a member is too
    old."""
    metadata = shared.replica.state.metadata
    # The hello of a running member is newer than the record.
    running = {it.name: it.level for it in shared.members.alive()}
    if old := [name for name, its_level in running.items() if its_level < level]:
        return _refusal(old, level, is_absent=False)
    roster = metadata.names.keys() - metadata.released
    names = {metadata.name_of(it) for it in roster if level_of(metadata, it) < level}
    if old := list(names - {shared.settings.name, *running}):
        return _refusal(old, level, is_absent=True)
    if metadata.guard_level < level:
        _write_guard(shared, level, now)
    return None


def way_back_warnings(shared: NodeContext, level: int) -> tuple[str, ...]:
    """The warning for the first setting of the newest guarded level. Call this before
    `require_level`."""
    if level < NEWEST_GUARDED_LEVEL or shared.replica.state.metadata.needed_level >= level:
        return ()
    version = GUARDED_LEVELS[level].version_before
    text = (
        f"version {version} does not know this setting, so from now on the car park can"
        " go back to that version only from an earlier backup"
    )
    return (Coded(text, "way_back_closed", version=version),)


def keep_guard(shared: NodeContext, may_mint: Callable[[Now], bool], now: Now) -> None:
    """Write the guard again if a merge of lots has replaced it. Call this once a second."""
    metadata = shared.replica.state.metadata
    level = metadata.needed_level
    if metadata.guard_level < level and may_mint(now):
        _write_guard(shared, level, now)


def _write_guard(shared: NodeContext, level: int, now: Now) -> None:
    mode = guarded_mode(shared.replica.state.metadata.admission, level)
    with shared.replica.acting(""):
        shared.replica.mint(
            Setting("admission", mode, None, GUARD_REASON), shared.event_time_ms(now)
        )


def _refusal(members: list[str], level: int, *, is_absent: bool) -> Failure:
    names, version = ", ".join(sorted(members)), GUARDED_LEVELS[level].version
    text = f"this setting needs version {version} on {names}: nothing was changed"
    if not is_absent:
        reason = Coded(text, "upgrade_first", names=names)
        return Failure(ErrorCode.OLD_MEMBER, reason, "upgrade every member first")
    name = min(members)
    hint = f"{name} is absent: upgrade and start it, or run `parkingd-ctl members forget {name}`"
    return Failure(ErrorCode.OLD_MEMBER, Coded(text, "upgrade_absent_first", names=names), hint)
