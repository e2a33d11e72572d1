"""Clocks that are wrong when a machine boots, and are put right some time later.

A lane computer without a battery for its clock begins in 1970, or when it was last switched off. A
clock that was set by hand is an hour or ten years ahead. A time server puts such clocks right. What
a node has recorded at a wrong time it can mend, unless its machine is switched off before it knows
better: such cars are in doubt.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from parkingd.core.events.kinds import FLAG_REDATED, Correction, Enter, Event
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Dot, HybridTime
from tests.sim.clock import EPOCH_MS
from tests.sim.history import covers_of
from tests.sim.options import FAULTS_MS

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

MEND_MS: Final = 10_000
"""So long after all clocks were put right a node may still be at mending its record."""

OFF_MS: Final = 60_000
"""An event whose time is further off than this has the time of a wrong clock."""


class BootClocks:
    """The clocks of one cluster that are wrong from boot."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._errors = cluster.options.boot_errors_ms
        self._wrong: set[int] = set()
        """Machines whose clock is wrong."""
        self._right_ms = -MEND_MS
        """When the last clock was put right."""
        self._misdated: dict[int, dict[Dot, str]] = {}
        """By machine: the plates of which its process has recorded something at a wrong time."""
        self._mends: dict[int, list[tuple[Dot, Dot, str]]] = {}
        """By machine: (event of its process, misdated record that the event covers, plate)."""
        self.doubted: set[str] = set()
        """Plates of which a node recorded something at a wrong time that nobody mends."""
        self._never_mended: set[Dot] = set()
        """The records that made these plates doubted."""

    def booted(self, machine: Machine) -> None:
        """Its power came back, or it is switched on for the first time."""
        cluster = self._cluster
        error_ms = self._errors[machine.index] if self._errors else 0
        if not error_ms or cluster.time_ms >= FAULTS_MS or machine.index in self._wrong:
            return
        self._wrong.add(machine.index)
        machine.clock.skew_ms += error_ms
        cluster.say(machine, "clock", f"is {error_ms} ms off")
        right_ms = min(cluster.time_ms + cluster.options.boot_error_lasts_ms, FAULTS_MS)
        cluster.at(right_ms, self._put_right, machine, error_ms)

    def _put_right(self, machine: Machine, error_ms: int) -> None:
        machine.clock.skew_ms -= error_ms
        self._wrong.discard(machine.index)
        self._right_ms = self._cluster.time_ms
        self._cluster.say(machine, "clock", "is put right")

    def unmended(self) -> str | None:
        """Why records may still have wrong times; None: every node had the time to mend them."""
        if not self._are_long_right():
            return "clocks were put right a moment ago"
        if self._errors and self._cluster.time_ms < FAULTS_MS + MEND_MS:
            return "a node may have started, or met the other clocks, a moment ago"
        return None

    def _are_long_right(self) -> bool:
        return not self._wrong and self._cluster.time_ms >= self._right_ms + MEND_MS

    def recorded(self, machine: Machine, event: Event) -> None:
        """A node has recorded an entry or an exit, or has corrected a plate. A corrected stay keeps
        the time of the entry, so it can be mended by the node that had recorded the entry."""
        owner, covers = machine.index, covers_of(event)
        dot, plate = (event.origin, event.seq), event.body.plate  # type: ignore[union-attr]
        for index, misdated in self._misdated.items():
            mends = [(dot, old, misdated.pop(old)) for old in covers if old in misdated]
            if index == machine.index:
                self._mends.setdefault(index, []).extend(mends)
            if mends and isinstance(event.body, Correction):
                owner = index
        off_ms = physical_ms(event.time) - EPOCH_MS - self._cluster.time_ms
        if isinstance(event.body, Correction) and not self._never_mended.isdisjoint(covers):
            self.doubted.add(plate)
            self._never_mended.add(dot)
        elif abs(off_ms) > OFF_MS:
            self._misdated.setdefault(owner, {})[dot] = plate

    def is_distrusted(self, plate: str, context: CausalContext) -> bool:
        """Whether a stay of this plate may keep a wrong time, in a healed record with this context.
        It does so too if the mend of its entry was lost with the only disk that had it."""
        history = self._cluster.checkers.history
        causes = {
            stay.cause
            for stay in history.stays.get(plate, ())
            if history.is_open(context, stay) and self._is_off(stay.time)
        }
        lost = (
            history.events[peer.origin, peer.seq].body
            for cause in causes
            for peer in history.by_cause[cause]
            if not context.contains(peer.origin, peer.seq)
        )
        is_lost = any(isinstance(it, Enter) and it.flags & FLAG_REDATED for it in lost)
        return is_lost or plate in self.doubted

    def _is_off(self, time: HybridTime) -> bool:
        """Whether no right clock has shown this time in this run."""
        return not -OFF_MS <= physical_ms(time) - EPOCH_MS <= self._cluster.time_ms + OFF_MS

    def died(self, machine: Machine, *, goes_on: bool, is_guess: bool) -> None:
        """Its process has ended. ``goes_on``: the next one can mend what this one has recorded. But
        it does not know which times a list or a correction had told. ``is_guess``: the node was
        alone, and went by its record and not by its clock."""
        cluster = self._cluster
        options = cluster.options
        for mend, old, plate in self._mends.pop(machine.index, ()):
            if mend not in cluster.checkers.history.events:  # It has never reached the disk.
                self._misdated.setdefault(machine.index, {})[old] = plate
        is_told = options.lists_every_ms or options.imports or options.misread or options.turned
        if goes_on and not is_told:
            return
        misdated = self._misdated.pop(machine.index, {})
        had_time = cluster.time_ms >= machine.awake_ms + MEND_MS and self._are_long_right()
        if is_guess or not had_time or machine.is_hampered(cluster.time_ms):
            self.doubted.update(misdated.values())
            self._never_mended.update(misdated)
