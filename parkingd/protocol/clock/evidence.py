"""Decides whether this machine's wall clock has been set since the boot.

A clock that the system reports as not set becomes set in two ways only: a time server answers, or
the clock is stepped, as by ``date --set``. A step is a change of the wall clock against the
monotonic clock. Slewing and a suspension move both, so they are no step.

The result is saved under the boot id, so a restart of the daemon does not change it. The system
itself forgets: it has no record of a step, and a time service that stops removes its state.
"""

import json
from contextlib import suppress
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.settings import NodeSettings
from parkingd.protocol.clock.offsets import STEP_MS_MIN
from parkingd.protocol.replica.saved_cells import SavedCells, Urgency

META_CLOCK_EVIDENCE: Final = "clock_evidence"


class ClockEvidence:
    """What one node knows about the origin of its wall clock's time."""

    def __init__(self, cells: SavedCells, settings: NodeSettings) -> None:
        self._cell = cells.register(META_CLOCK_EVIDENCE, Urgency.STARTS_BATCH)
        self._boot = settings.boot
        self.is_set = settings.is_clock_set
        """Whether the clock has been set; None if that is unknown."""
        self._first_offset_ms: int | None = None
        """The wall time minus the monotonic time, when a node first read them in this boot."""
        with suppress(ValueError, TypeError):
            boot, is_set, offset_ms = json.loads(self._cell.value)
            if boot == self._boot and not self.is_set:
                self._first_offset_ms, self.is_set = int(offset_ms), is_set

    def detect_step(self, now: Now) -> bool:
        """Whether a clock that was not set has been stepped. Call this about once a second."""
        offset_ms = now.wall_ms - now.mono_ms
        if self._first_offset_ms is None:
            self._first_offset_ms = offset_ms
            self._save(now)
        return self.is_set is False and abs(offset_ms - self._first_offset_ms) > STEP_MS_MIN

    def note_set(self, now: Now) -> None:
        """Count the clock as set until the next boot."""
        self.is_set = True
        self._save(now)

    def _save(self, now: Now) -> None:
        if self._boot:
            saved = self._boot, self.is_set, now.wall_ms - now.mono_ms
            self._cell.set(json.dumps(saved).encode())
