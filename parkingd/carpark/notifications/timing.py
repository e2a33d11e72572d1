"""When a warning is old enough for a message, and when it has ended.

A warning is *due* after `LASTED_MS`. A fault that may be only the restart of a device is due after
`RESTART_MS`, unless it returns so often that its outages add up to that time.
"""

from dataclasses import dataclass, field
from typing import Final

LASTED_MS: Final = 60_000
RESTART_MS: Final = 300_000
"""The time that a device gets to start. If halved, the scheduled restart of a camera calls
somebody. If doubled, an outside monitor reports a dead camera before the message comes."""
HIDDEN_DRIVERS_MS: Final = 30_000
"""The time that a broker gets to restart while a lane is busy. No node sees the drivers who come
meanwhile, so only this warning can alert somebody within their first minute."""
QUIET_MS: Final = 20_000
"""A warning that returns within this time has not ended."""
FLAPS: Final = 3
FLAPPING_MS: Final = 3_600_000
"""How long a flapping warning must be absent before it counts as ended. A warning is flapping if it
has occurred `FLAPS` times with shorter gaps than this."""


@dataclass(slots=True)
class Incident:
    """The times of one warning, in monotonic milliseconds. An *episode* is one occurrence."""

    since_ms: int
    seen_ms: int
    """When the warning was last reported, or its end could not be verified."""
    began_ms: int
    """When its fault began, which may be long before the warning."""
    began_alone: bool = False
    """Whether the node had no member when the episode began."""
    delay_ms: int = LASTED_MS
    """How long the fault must last to be due."""
    is_due: bool = False
    episodes: int = 0
    """How many of the warning's episodes have lasted long enough to be due."""
    short_episodes: list[range] = field(default_factory=list)
    """The recent episodes that ended before they were due."""

    @property
    def lasted_ms(self) -> int:
        """The length of the warning's latest occurrence."""
        return self.seen_ms - self.since_ms

    @property
    def is_flapping(self) -> bool:
        """Whether the warning keeps returning."""
        return self.episodes >= FLAPS

    def has_ended(self, now_ms: int) -> bool:
        """Whether the warning has been absent for long enough."""
        return now_ms - self.seen_ms >= (FLAPPING_MS if self.is_flapping else QUIET_MS)

    def note_unverified(self, now_ms: int) -> None:
        """Note that the warning is absent, but that nobody can verify its end."""
        self.seen_ms = now_ms

    def note_active(self, age_ms: int, delay_ms: int, now_ms: int, *, is_alone: bool) -> None:
        """Note that the warning is active, and that its fault is at least ``age_ms`` old. The
        warning is due when the fault has lasted for ``delay_ms``.

        To a node that is cut off, every device seems dead. So if an episode began while this node
        was alone, its wait restarts when a member is back.
        """
        self.delay_ms = delay_ms
        if now_ms - self.seen_ms >= QUIET_MS:
            self._begin_episode(now_ms, is_alone=is_alone)
        if self.began_alone and not is_alone:
            self.since_ms, self.began_alone, self.is_due = now_ms, False, False
            self.short_episodes.clear()
        self.seen_ms = now_ms
        self.began_ms = min(self.began_ms, now_ms - age_ms)
        if self.is_due:
            return
        fault_ms = now_ms - self.began_ms
        if fault_ms >= self.delay_ms and self.lasted_ms >= min(self.delay_ms, LASTED_MS):
            self.is_due = True
            self.episodes += 1
        elif self.delay_ms == RESTART_MS and self._has_added_up(fault_ms):
            self.is_due = True
            self.episodes = FLAPS

    def _has_added_up(self, fault_ms: int) -> bool:
        earlier_ms = [len(it) for it in self.short_episodes]
        return len(earlier_ms) + 1 >= FLAPS and sum(earlier_ms) + fault_ms >= RESTART_MS

    def _begin_episode(self, now_ms: int, *, is_alone: bool) -> None:
        if not self.is_due:
            self.short_episodes.append(range(self.since_ms, self.seen_ms))
        self.short_episodes = [it for it in self.short_episodes if now_ms - it.stop < FLAPPING_MS]
        if now_ms - self.seen_ms >= FLAPPING_MS:
            self.episodes = 0
        self.since_ms = self.began_ms = now_ms
        self.began_alone, self.is_due = is_alone, False
