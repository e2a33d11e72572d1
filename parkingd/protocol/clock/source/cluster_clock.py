"""Which wall time a node believes, and by which time it may forget something for its age.

No single clock decides. While a node has members, it believes what most clocks say
(`protocol.clock.source.selection`). Alone, it goes on by its monotonic clock from the time about
which clocks agreed last. If no clocks have agreed, it goes on from the time that it believed last
beside a member, until its own clock is set. A node that has had no member in this run believes its
own clock, unless that is behind the record on its disk: then time goes on from the record until the
clock has been put right.
"""

from __future__ import annotations

from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.clock.source.lower_bound import TimeLowerBound
from parkingd.protocol.clock.source.selection import EARLIEST_MS, Clock, select_clock
from parkingd.protocol.members import Members
from parkingd.protocol.settings import DAY_MS, NodeSettings

STEADY_MS: Final = DAY_MS
"""A clock that nobody confirms counts as right when it has not jumped for this long. Half: a
machine that runs with a wrong date over a weekend forgets what is new. Double: a lane that is
always alone keeps exit marks for a day longer after its clock was set."""

LASTING_MS: Final = 3_600_000
"""When clocks have agreed about the same time for this long, what is old by it may be forgotten.
Half: two machines that start with the same wrong date forget exits sooner. Double: a new node keeps
what is old for an hour longer."""

RECORD_AHEAD_MS_MAX: Final = 365 * DAY_MS
"""A record that is further ahead of the clock than this was written by a wrong clock."""


class ClusterClock:
    """One per node."""

    def __init__(
        self,
        settings: NodeSettings,
        members: Members,
        trusted: TimeLowerBound,
        recorded_ms: int,
        recorded_at_ms: int | None = None,
    ) -> None:
        """``recorded_ms``: the latest time in the record that was on disk when this run of the
        machine began; 0: there was none. ``recorded_at_ms``: when that was, by the own monotonic
        clock; None: now."""
        self._name = settings.name
        self._spread_ms_max = settings.clock_spread_ms_max
        self._heartbeat_ms = settings.heartbeat_ms
        self._members = members
        self._trusted = trusted
        self._base: tuple[int, int] | None = None
        """(own monotonic, wall) milliseconds of a moment whose time was confirmed."""
        self._recorded_ms, self._recorded_at_ms = recorded_ms, recorded_at_ms
        self._began_ms: int | None = None
        """Own monotonic milliseconds at which this object was first asked."""
        self._agreed_ms: int | None = None
        """The offset of the wall clock about which clocks agreed last; None: never in this run."""
        self._chosen_ms: tuple[int, int] | None = None
        """The offset that was believed last beside a member, and that of the own clock then."""
        self.is_agreed = False
        """At least one living member agrees with the time that is believed."""
        self._offset_ms = 0
        self._steady_since_ms: int | None = None
        self._consensus: tuple[int, int] | None = None
        """About which offset clocks agree, and since when: own monotonic milliseconds."""

    # --- what is believed ----------------------------------------------------------------

    def cluster_time_ms(self, now: Now) -> int:
        """Wall milliseconds for a new event: by the own clock unless that is wrong."""
        return max(0, now.mono_ms + self.offset_ms(now))

    def offset_ms(self, now: Now) -> int:
        """What is believed, minus the own monotonic clock."""
        if self._began_ms is None:
            self._began_ms = now.mono_ms
            if self._recorded_at_ms is None:
                self._recorded_at_ms = now.mono_ms
        own_ms, spread_ms = now.wall_ms - now.mono_ms, self._spread_ms_max
        alive = self._members.alive()
        self.is_agreed = bool(alive)
        if not alive:
            return self._alone_ms(now, own_ms)
        for member in alive:
            if not -spread_ms <= member.clock_offset_ms - own_ms <= spread_ms:
                break
        else:
            self._agreed_ms = own_ms  # The usual case.
            return own_ms
        offset_ms, self.is_agreed = select_clock(
            Clock(own_ms, now.mono_ms - self._began_ms),
            [
                Clock(m.clock_offset_ms, m.beat * self._heartbeat_ms, m.is_clock_wrong)
                for m in alive
            ],
            now_ms=now.mono_ms,
            agreed_ms=self._agreed_ms,
            spread_max_ms=spread_ms,
        )
        if self.is_agreed:
            self._agreed_ms = offset_ms
        self._chosen_ms = offset_ms, own_ms
        return offset_ms

    def _alone_ms(self, now: Now, own_ms: int) -> int:
        if self._agreed_ms is not None:
            is_near = abs(own_ms - self._agreed_ms) <= self._spread_ms_max
            return own_ms if is_near else self._agreed_ms
        if self._chosen_ms is not None:
            chosen_ms, then_ms = self._chosen_ms
            was_set = abs(own_ms - then_ms) > self._spread_ms_max
            return own_ms if was_set else chosen_ms
        if self._is_behind_record(now):
            assert self._recorded_at_ms is not None
            return self._recorded_ms - self._recorded_at_ms
        return own_ms

    def _is_behind_record(self, now: Now) -> bool:
        behind_ms = self._recorded_ms - now.wall_ms
        if behind_ms <= self._spread_ms_max:
            return False
        return behind_ms <= RECORD_AHEAD_MS_MAX or now.wall_ms < EARLIEST_MS

    @property
    def was_agreed(self) -> bool:
        """Whether clocks have agreed about the time in this run."""
        return self._agreed_ms is not None

    def is_own_wrong(self, now: Now) -> bool:
        """Whether the own clock is not believed."""
        return abs(now.wall_ms - now.mono_ms - self.offset_ms(now)) > self._spread_ms_max

    def is_guess(self, now: Now) -> bool:
        """Whether nothing says what time it is: only that it is later than the record."""
        is_alone = self._agreed_ms is None and not self._members.alive()
        return is_alone and self._is_behind_record(now)

    # --- what may be forgotten -----------------------------------------------------------

    def expiry_time_ms(self, now: Now) -> int:
        """Wall milliseconds by which something may be forgotten for its age."""
        return self._trusted.limit(self.confirmed_ms(now))

    def confirmed_ms(self, now: Now) -> int:
        """Wall milliseconds that the members, the record or the monotonic clock agree with.

        To be asked about once a second: it also notices when the clock jumps.
        """
        own_ms = now.wall_ms - now.mono_ms
        if self._steady_since_ms is None or abs(own_ms - self._offset_ms) > self._spread_ms_max:
            self._offset_ms, self._steady_since_ms = own_ms, now.mono_ms
        is_sure = now.mono_ms - self._steady_since_ms >= STEADY_MS and not self._members.alive()
        if is_sure:
            self._agreed_ms = own_ms
        cluster_time_ms = self.cluster_time_ms(now)
        if self._base is None:
            self._base = now.mono_ms, self._trusted.at_start_ms or EARLIEST_MS
            if self.is_agreed and not self._recorded_ms:
                self._base = now.mono_ms, cluster_time_ms
        if is_sure or self._is_lasting(now, cluster_time_ms - now.mono_ms):
            self._trusted.end_probation()
            self._base = now.mono_ms, cluster_time_ms
        since_ms, base_ms = self._base
        confirmed_ms = min(cluster_time_ms, base_ms + now.mono_ms - since_ms)
        if not self.is_agreed:
            # Any clock may be the right one. By the earliest of them nothing is forgotten too soon.
            shown_ms = [now.mono_ms + m.clock_offset_ms for m in self._members.alive()]
            confirmed_ms = min([confirmed_ms, *(ms for ms in shown_ms if ms >= EARLIEST_MS)])
            self._base = now.mono_ms, confirmed_ms
        self._trusted.follow(now.mono_ms, cluster_time_ms, confirmed_ms)
        return confirmed_ms

    def _is_lasting(self, now: Now, offset_ms: int) -> bool:
        """Whether clocks agree about this offset, and have done so for long."""
        if not self.is_agreed:
            return False
        if self._consensus is None or abs(offset_ms - self._consensus[0]) > self._spread_ms_max:
            self._consensus = offset_ms, now.mono_ms
        return now.mono_ms - self._consensus[1] >= LASTING_MS

    # --- what people are told ------------------------------------------------------------

    def warnings(self, now: Now) -> list[NodeWarning]:
        """One per node whose wall clock is too far off the time that is believed."""
        offset_ms = self.offset_ms(now)
        clocks = {member.name: member.clock_offset_ms for member in self._members.alive()}
        clocks[self._name] = now.wall_ms - now.mono_ms
        return [
            WarningKind.CLOCK_SKEW.of(name=name, offset_s=round((clock_ms - offset_ms) / 1000))
            for name, clock_ms in sorted(clocks.items())
            if abs(clock_ms - offset_ms) > self._spread_ms_max
        ]
