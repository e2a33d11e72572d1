"""A lower bound of the current time, kept on disk. Data does not expire by a later time until that
time is confirmed.

The latest event time is not such a bound: a clock that is years ahead stamps events, and would then
confirm itself at the next start. So the disk also keeps a *trusted* time. It follows the cluster
time, but leaps far ahead only when the new time is confirmed or has lasted for a day of uptime.

A new disk has no earlier time to compare with. It is on *probation* until its time is confirmed, or
for a day of uptime. During probation, expiry treats the lot as newly founded.
"""

import struct
from typing import Final

from parkingd.core.lot.metadata import founded_ms
from parkingd.protocol.api.settings import DAY_MS
from parkingd.protocol.replica.durability import DiskState
from parkingd.protocol.replica.replica import Replica

META_TIME_LOWER_BOUND: Final = "trusted_time"

LEAP_MS_MAX: Final = 7 * DAY_MS
"""The longest unconfirmed leap. If halved, a machine that was off for a long weekend keeps old
journal lines a day longer. If doubled, a wrong clock may expire half of the journal."""

DOUBT_MS: Final = DAY_MS
"""How long a node must run with a doubtful time before it trusts that time. The uptime is summed
over restarts, so a lone machine that is off each night trusts its clock again."""

YOUNG_MS: Final = DAY_MS // 2
"""The greatest assumed age of a lot during probation. It is less than every retention time."""

STEP_MS: Final = 60_000
"""The trusted time advances this often. An idle node saves it once in 15 minutes."""

_SAVED: Final = struct.Struct(">QQQ")


class TimeLowerBound:
    """The trusted time of one node. A change is saved with the next batch."""

    def __init__(self, replica: Replica, disk: DiskState, recorded_ms: int) -> None:
        """Load the saved bound. ``recorded_ms`` is the latest event time on disk, or 0."""
        self._replica = replica
        self._disk = disk
        self._cell = replica.cells.register(META_TIME_LOWER_BOUND)
        self._trusted_ms, self._doubted_ms = 0, 0
        self._probation_ms = 0 if recorded_ms else DOUBT_MS
        """The remaining time of the probation."""
        if len(self._cell.value) == _SAVED.size:
            saved = _SAVED.unpack(self._cell.value)
            self._trusted_ms, self._doubted_ms, self._probation_ms = saved
        self._checked_ms: int | None = None
        self._trusted_ms = self._trusted_ms or recorded_ms
        is_leap = recorded_ms > self._trusted_ms + LEAP_MS_MAX
        self.at_start_ms: int = self._trusted_ms if is_leap else recorded_ms
        """The lower bound when the node started, in wall milliseconds; 0: there is none."""
        self._save()

    def follow(self, mono_ms: int, cluster_time_ms: int, confirmed_ms: int) -> None:
        """Advance the trusted time. Call this about once a second."""
        is_due = self._checked_ms is None or mono_ms - self._checked_ms >= STEP_MS
        # A time that was far ahead must not confirm the same wrong clock at the next start.
        is_set_back = cluster_time_ms < self._trusted_ms - LEAP_MS_MAX
        if not (is_due or is_set_back):
            return
        passed_ms = 0 if self._checked_ms is None else mono_ms - self._checked_ms
        self._doubted_ms += passed_ms
        self._probation_ms = max(0, self._probation_ms - passed_ms)
        self._checked_ms = mono_ms
        is_near = cluster_time_ms <= max(self._trusted_ms, confirmed_ms) + LEAP_MS_MAX
        if not is_near:  # The time in doubt is summed over restarts.
            self._disk.save_within_a_minute()
        if is_near or not self._trusted_ms or self._doubted_ms >= DOUBT_MS:
            self._trusted_ms, self._doubted_ms = cluster_time_ms, 0
        self._save()

    def end_probation(self) -> None:
        """End the probation, because the time is confirmed."""
        self._probation_ms = 0

    def limit(self, confirmed_ms: int) -> int:
        """The time for expiry: ``confirmed_ms``, or an earlier time during probation."""
        lot = self._replica.lot
        if not self._probation_ms or lot is None:
            return confirmed_ms
        return min(confirmed_ms, founded_ms(lot) + YOUNG_MS)

    def _save(self) -> None:
        saved = self._trusted_ms, self._doubted_ms, self._probation_ms
        self._cell.set(_SAVED.pack(*saved))
