"""Clocks that are wrong at boot and are corrected later.

A lane computer without a clock battery starts in 1970, or at the time of its last shutdown. A clock
set by hand may be an hour or ten years ahead. A time server corrects such clocks. A node can
restamp the events that it recorded with a wrong time, unless its machine is powered off before it
detects the error. The times of those plates cannot be trusted.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from parkingd.core.events.kinds import FLAG_REDATED, Correction, Enter, Event
from parkingd.core.time.causal import CausalContext
from parkingd.core.time.hybrid import from_ms, physical_ms
from parkingd.core.time.ids import Dot, HybridTime
from tests.sim.clock import EPOCH_MS
from tests.sim.excuses import Excuse
from tests.sim.history import covers_of
from tests.sim.options import FAULTS_MS

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

RESTAMP_MS: Final = 10_000
"""How long a node may take to restamp its events after all clocks were corrected."""

OFF_MS: Final = 60_000
"""An event whose time is off by more than this was stamped by a wrong clock."""

SLIGHTLY_OFF_MS: Final = 1_500
"""Replaces `OFF_MS` beside a deviating clock, or for a node that continues from the time on its
disk. Both can be off by any amount. It exceeds the skew of the other clocks."""


class BootClocks:
    """Injects boot-time clock errors into one cluster and tracks their effects."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._errors = cluster.options.boot_errors_ms
        self._wrong: set[int] = set()
        """Machines whose clock is wrong."""
        self._corrected_ms = -RESTAMP_MS
        """When the last clock was corrected."""
        self._misstamped: dict[int, dict[Dot, str]] = {}
        """By machine: the events that its process recorded with a wrong time, with their plates."""
        self._restamps: dict[int, list[tuple[Dot, Dot, str]]] = {}
        """By machine: (event of its process, wrongly stamped record that it covers, plate)."""
        self._stored_restamps: list[tuple[Dot, Dot, str]] = []
        """Those of ended processes that reached the disk, which may be lost later."""
        self._reported: set[Dot] = set()
        """The events whose time came from a client, a list or a corrected stay."""
        self._distrusted: dict[str, Excuse] = {}
        """Plates that have a record with a wrong time which no node will correct."""
        self._never_corrected: dict[Dot, Excuse] = {}
        """The records that will never be corrected."""

    def booted(self, machine: Machine) -> None:
        """The machine is powered on, for the first time or after a power loss."""
        cluster = self._cluster
        error_ms = self._errors[machine.index] if self._errors else 0
        if not error_ms or cluster.time_ms >= FAULTS_MS or machine.index in self._wrong:
            return
        self._wrong.add(machine.index)
        machine.clock.skew_ms += error_ms
        cluster.trace_line(machine, "clock", f"is {error_ms} ms off")
        corrected_ms = min(cluster.time_ms + cluster.options.boot_error_lasts_ms, FAULTS_MS)
        cluster.at(corrected_ms, self._correct, machine, error_ms)

    def _correct(self, machine: Machine, error_ms: int) -> None:
        machine.clock.skew_ms -= error_ms
        self._wrong.discard(machine.index)
        self._corrected_ms = self._cluster.time_ms
        self._cluster.trace_line(machine, "clock", "is corrected")

    def restamping_pending(self) -> str | None:
        """Why records may still have wrong times; None if every node has had time to restamp."""
        if not self._are_clocks_settled():
            return "clocks were corrected too recently"
        if self._errors and self._cluster.time_ms < FAULTS_MS + RESTAMP_MS:
            return "a node may have started, or compared its clock with others, too recently"
        return None

    def _are_clocks_settled(self) -> bool:
        return not self._wrong and self._cluster.time_ms >= self._corrected_ms + RESTAMP_MS

    def recorded(self, machine: Machine, event: Event) -> None:
        """Track a new entry, exit or plate correction. A corrected stay keeps the time of its
        entry, so the node that recorded the entry can restamp it.
        """
        owner, covers = machine.index, covers_of(event)
        dot, plate = (event.origin, event.seq), event.body.plate  # type: ignore[union-attr]
        for index, misstamped in self._misstamped.items():
            restamps = [(dot, old, misstamped.pop(old)) for old in covers if old in misstamped]
            if index == machine.index:
                self._restamps.setdefault(index, []).extend(restamps)
            if restamps and isinstance(event.body, Correction):
                owner = index
        off_ms = physical_ms(event.time) - EPOCH_MS - self._cluster.time_ms
        assert machine.node is not None
        is_correction = isinstance(event.body, Correction)
        if is_correction or dot in machine.node._shared.replica.intended_times_ms:
            self._reported.add(dot)
        inherited = [self._never_corrected[old] for old in covers if old in self._never_corrected]
        is_clock_wrong = self._cluster.options.deviant_ms or self.is_time_unknown(machine)
        if is_correction and inherited:
            self._give_up({dot: plate}, inherited[0])
        elif abs(off_ms) > (SLIGHTLY_OFF_MS if is_clock_wrong else OFF_MS):
            self._misstamped.setdefault(owner, {})[dot] = plate

    def _give_up(self, plates: dict[Dot, str], excuse: Excuse) -> None:
        """No node will correct the times of these records."""
        self._never_corrected.update(dict.fromkeys(plates, excuse))
        self._distrusted.update(dict.fromkeys(plates.values(), excuse))

    def excuse_for(self, plate: str, context: CausalContext) -> Excuse | None:
        """Why this plate may keep a wrong time in a converged state with this context, if so."""
        if self._cluster.options.deviant_ms and any(
            plate in misstamped.values() for misstamped in self._misstamped.values()
        ):
            return Excuse.UNCORRECTED_CLOCK  # No time server corrects a deviating clock.
        if self._is_restamp_lost(plate, context):
            return Excuse.LOST_RESTAMP
        return self._distrusted.get(plate)

    def _is_restamp_lost(self, plate: str, context: CausalContext) -> bool:
        """Whether the event that replaced a wrongly stamped record of this plate was lost with the
        only disk that held it."""
        for restamp, old, of in self._stored_restamps:
            if of == plate and context.contains(*old) and not context.contains(*restamp):
                return True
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
        return any(isinstance(it, Enter) and it.flags & FLAG_REDATED for it in lost)

    def _is_off(self, time: HybridTime) -> bool:
        """Whether this time lies outside the true time span of the run so far."""
        return not -OFF_MS <= physical_ms(time) - EPOCH_MS <= self._cluster.time_ms + OFF_MS

    def is_time_unknown(self, machine: Machine) -> bool:
        """Whether the node is alone, and rejects its own clock for the time in its stored data or
        for a wrong time that it took from a member. Nobody has outvoted that time yet."""
        assert machine.node is not None
        shared, now = machine.node._shared, machine.clock.now(self._cluster.time_ms)
        if shared.members.alive():
            return False
        is_off = self._is_off(from_ms(shared.clock.cluster_time_ms(now)))
        return shared.clock.is_time_unknown(now) or (is_off and shared.clock.is_own_wrong(now))

    def died(
        self, machine: Machine, ran_until_ms: int, *, can_restamp: bool, is_time_unknown: bool
    ) -> None:
        """The machine's process has ended. ``ran_until_ms``: that time, or the start of its pause.

        ``can_restamp``: the next process can restamp this one's events, but does not know which
        times came from an import or a correction. ``is_time_unknown``: see that method.
        """
        cluster = self._cluster
        for restamp, old, plate in self._restamps.pop(machine.index, ()):
            if restamp not in cluster.checkers.history.events:  # It never reached the disk.
                self._misstamped.setdefault(machine.index, {})[old] = plate
            else:
                self._stored_restamps.append((restamp, old, plate))
        misstamped = self._misstamped.pop(machine.index, {})
        if can_restamp:
            kept = {dot: plate for dot, plate in misstamped.items() if dot not in self._reported}
            self._misstamped[machine.index] = kept
            misstamped = {dot: plate for dot, plate in misstamped.items() if dot not in kept}
        due_ms = max(machine.awake_ms, self._corrected_ms) + RESTAMP_MS
        had_time = not self._wrong and ran_until_ms >= due_ms
        had_time = had_time and not cluster.options.deviant_ms
        if is_time_unknown or not had_time or machine.is_degraded(cluster.time_ms):
            excuse = Excuse.REPORTED_TIME if can_restamp else Excuse.UNCORRECTED_CLOCK
            self._give_up(misstamped, excuse)
