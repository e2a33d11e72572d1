"""Keeps gates away from a member whose disk stalls again and again.

Each stall of a gate's owner makes a driver wait for a takeover. If the gate returned after every
stall, the next stall would make the next driver wait.
"""

from typing import Final, NamedTuple

SAME_STALL_MS: Final = 2_000
"""Reports of a stall that are at most this far apart belong to one stall."""

HOLD_OFF_MS: Final = 60_000
"""How long a member receives no gate after its second stall. Each further stall doubles this."""

HOLD_OFF_MS_MAX: Final = 3_600_000
"""The longest hold-off. The stalls are forgotten when this much more time has passed."""


class _Stalls(NamedTuple):
    hold_off_ms: int
    last_ms: int


class DiskStalls:
    """The recent stalls that the members' heartbeats have reported."""

    def __init__(self) -> None:
        self._stalls: dict[str, _Stalls] = {}

    def note(self, name: str, now_ms: int) -> None:
        """Record a heartbeat that reports an overdue commit or a failing disk."""
        hold_off_ms = 0
        if (earlier := self._stalls.get(name)) is not None:
            gap_ms = now_ms - earlier.last_ms
            if gap_ms <= SAME_STALL_MS:
                hold_off_ms = earlier.hold_off_ms
            elif gap_ms < earlier.hold_off_ms + HOLD_OFF_MS_MAX:
                hold_off_ms = min(max(HOLD_OFF_MS, 2 * earlier.hold_off_ms), HOLD_OFF_MS_MAX)
        self._stalls[name] = _Stalls(hold_off_ms, now_ms)

    def is_held_off(self, name: str, now_ms: int) -> bool:
        """Whether this member must not receive a gate from a live owner."""
        stalls = self._stalls.get(name)
        return stalls is not None and now_ms - stalls.last_ms < stalls.hold_off_ms
