"""How late it is at least, by the record on the disk. Nothing is forgotten by a later time before
that time is confirmed.

The latest time in the record cannot say it alone: a clock that is years ahead writes its time
there, and would confirm itself at the next start. So the disk also keeps a *trusted* time. It
follows the believed time, but makes no great leap until that is confirmed, or has lasted for a day
of running.

A new disk has no earlier time with which to compare its first one. It is on *probation* until its
time is confirmed, or for a day of running: meanwhile its lot counts as just founded.
"""

from __future__ import annotations

import struct
from typing import Final

from parkingd.core.lot.metadata import founded_ms
from parkingd.protocol.replica.replica import Replica
from parkingd.protocol.replica.saved_values import META_TIME_LOWER_BOUND
from parkingd.protocol.settings import DAY_MS

LEAP_MS_MAX: Final = 7 * DAY_MS
"""Half: a machine that was off for a long weekend keeps old lines a day longer. Double: a wrong
clock may take half of the journal."""

DOUBT_MS: Final = DAY_MS
"""All runs count together, so a machine that is alone and off each night trusts its clock again."""

YOUNG_MS: Final = DAY_MS // 2
"""The greatest age of a lot during the probation: less than the time for which anything is kept."""

STEP_MS: Final = 60_000
"""The trusted time is written at most this often."""

_SAVED: Final = struct.Struct(">QQQ")


class TimeLowerBound:
    """One per node. Its value goes to the disk with the next batch."""

    def __init__(self, replica: Replica, recorded_ms: int) -> None:
        """``recorded_ms``: the latest time in the record; 0: there is none."""
        self._replica = replica
        self._trusted_ms, self._doubted_ms = 0, 0
        self._probation_ms = 0 if recorded_ms else DOUBT_MS
        """How much of the probation is left."""
        if len(replica.saved_values[META_TIME_LOWER_BOUND]) == _SAVED.size:
            saved = _SAVED.unpack(replica.saved_values[META_TIME_LOWER_BOUND])
            self._trusted_ms, self._doubted_ms, self._probation_ms = saved
        self._looked_ms: int | None = None
        self._trusted_ms = self._trusted_ms or recorded_ms
        is_leap = recorded_ms > self._trusted_ms + LEAP_MS_MAX
        self.at_start_ms: int = self._trusted_ms if is_leap else recorded_ms
        """Wall milliseconds; 0: the record says nothing."""
        self._save()

    def follow(self, mono_ms: int, cluster_time_ms: int, confirmed_ms: int) -> None:
        """To be called about once a second."""
        if self._looked_ms is not None and mono_ms - self._looked_ms < STEP_MS:
            return
        passed_ms = 0 if self._looked_ms is None else mono_ms - self._looked_ms
        self._doubted_ms += passed_ms
        self._probation_ms = max(0, self._probation_ms - passed_ms)
        self._looked_ms = mono_ms
        is_near = cluster_time_ms <= max(self._trusted_ms, confirmed_ms) + LEAP_MS_MAX
        if is_near or not self._trusted_ms or self._doubted_ms >= DOUBT_MS:
            self._trusted_ms, self._doubted_ms = cluster_time_ms, 0
        self._save()

    def end_probation(self) -> None:
        """The time is confirmed."""
        self._probation_ms = 0

    def limit(self, confirmed_ms: int) -> int:
        """This time, or an earlier one during the probation."""
        lot = self._replica.lot
        if not self._probation_ms or lot is None:
            return confirmed_ms
        return min(confirmed_ms, founded_ms(lot) + YOUNG_MS)

    def _save(self) -> None:
        saved = self._trusted_ms, self._doubted_ms, self._probation_ms
        self._replica.saved_values[META_TIME_LOWER_BOUND] = _SAVED.pack(*saved)
