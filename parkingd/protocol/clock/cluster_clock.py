"""Cluster time: the wall time that a node stamps events with, and the time by which data expires.

No single clock decides. A node with live members uses the time on which most clocks agree (see
`selection`). A node that is alone *extrapolates*: it takes an earlier time, and adds the monotonic
time that has passed since. The first case that applies decides:

- Clocks have agreed since the node started. It extrapolates from the last agreed time.
- The node has had a member, but clocks never agreed. It extrapolates from the last time that it
  selected then. Once its own wall clock is set to another time, it uses that clock.
- The node's wall clock is behind the latest time on disk. It extrapolates from the time on disk.
- Otherwise the node uses its own wall clock.
"""

from typing import Final, NamedTuple

from parkingd.core.lot.timetables import SiteTime
from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.api.settings import DAY_MS, NodeSettings
from parkingd.protocol.clock.evidence import ClockEvidence
from parkingd.protocol.clock.lower_bound import TimeLowerBound
from parkingd.protocol.clock.selection import EARLIEST_MS, Clock, select_clock
from parkingd.protocol.members import Member, Members

STEADY_MS: Final = DAY_MS
"""An unconfirmed clock is trusted when it has not jumped for this long. If halved, a machine that
runs with a wrong date over a weekend expires new data. If doubled, a node that is always alone
keeps tombstones for a day longer after its clock was set."""

LASTING_MS: Final = 3_600_000
"""Data may expire by a time on which clocks have agreed for this long. If halved, two machines that
start with the same wrong date expire tombstones sooner. If doubled, a new node keeps old data for
an hour longer."""

RECORD_AHEAD_MS_MAX: Final = 365 * DAY_MS
"""A saved time that is further ahead of the clock than this was written by a wrong clock."""


class _Consensus(NamedTuple):
    """An offset on which clocks agree, and the monotonic time since when they do."""

    offset_ms: int
    since_ms: int


class ClusterClock:
    """The cluster time as one node sees it."""

    def __init__(
        self,
        settings: NodeSettings,
        members: Members,
        trusted: TimeLowerBound,
        evidence: ClockEvidence,
        recorded_ms: int,
        recorded_at_ms: int | None = None,
    ) -> None:
        """Start from the time on disk. ``recorded_ms`` is the latest time on disk when the machine
        booted, or 0. ``recorded_at_ms`` is the monotonic time of that moment; None means now."""
        self._name = settings.name
        self._spread_ms_max = settings.clock_spread_ms_max
        self._heartbeat_ms = settings.heartbeat_ms
        self._members = members
        self._trusted = trusted
        self._base: tuple[int, int] | None = None
        """The monotonic time and the wall time of the last confirmed moment."""
        self._recorded_ms, self._recorded_at_ms = recorded_ms, recorded_at_ms
        self._began_ms: int | None = None
        """The monotonic time of the first call of `offset_ms`."""
        self._agreed_ms: int | None = None
        """The last offset on which clocks agreed; None: they have not agreed since the start."""
        self._chosen_ms: tuple[int, int] | None = None
        """The last offset selected while a member was alive, and the local offset at that time."""
        self.is_agreed = False
        """Whether at least one live member agrees with the cluster time."""
        self._evidence = evidence
        self._vouched_ms: int | None = None
        """The last offset of the cluster time that was the offset of a clock which is set."""
        self._offset_ms = 0
        self._steady_since_ms: int | None = None
        self._consensus: _Consensus | None = None
        self._has_lasted = False
        """Whether, since this node started, some time has remained stable for long enough to be
        trusted."""

    # --- cluster time --------------------------------------------------------------------

    def cluster_time_ms(self, now: Now) -> int:
        """The wall time for a new event. It is the local time unless the local clock is wrong."""
        return max(0, now.mono_ms + self.offset_ms(now))

    def offset_ms(self, now: Now) -> int:
        """The cluster time minus the local monotonic time."""
        if self._began_ms is None:
            self._began_ms = now.mono_ms
            if self._recorded_at_ms is None:
                self._recorded_at_ms = now.mono_ms
        own_ms = now.wall_ms - now.mono_ms
        spread_ms = self._spread_ms_max
        alive = self._members.alive()
        self.is_agreed = bool(alive)
        if not alive:
            return self._alone_ms(now, own_ms)
        for member in alive:
            if not -spread_ms <= member.clock.offset_ms - own_ms <= spread_ms:
                break
        else:
            self._agreed_ms = own_ms  # The usual case.
            return own_ms
        offset_ms, self.is_agreed = select_clock(
            Clock(own_ms, now.mono_ms - self._began_ms, self._is_own_unset(now)),
            [
                Clock(m.clock.offset_ms, m.beat * self._heartbeat_ms, m.is_clock_wrong)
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
        """Whether clocks have agreed on the time since this node started."""
        return self._agreed_ms is not None

    def is_own_wrong(self, now: Now) -> bool:
        """Whether the local clock disagrees with the cluster time, or is not set."""
        error_ms = now.wall_ms - now.mono_ms - self.offset_ms(now)
        return abs(error_ms) > self._spread_ms_max or self._is_own_unset(now)

    def site_time(self, now: Now) -> SiteTime:
        """The cluster time, and whether timetables may follow it.

        Agreement is not enough: machines without a battery lose the same time in a power cut. The
        time must come from a clock that is set.
        """
        offset_ms = self.offset_ms(now)
        members = self._members.alive()
        if not self.is_own_wrong(now) or any(self._vouches(m, offset_ms) for m in members):
            self._vouched_ms = offset_ms
        time_ms = max(0, now.mono_ms + offset_ms)
        is_trusted = (
            self._vouched_ms is not None
            and abs(offset_ms - self._vouched_ms) <= self._spread_ms_max
            and time_ms >= EARLIEST_MS
        )
        return SiteTime(time_ms if is_trusted else max(time_ms, self._recorded_ms), is_trusted)

    def _vouches(self, member: Member, offset_ms: int) -> bool:
        """Whether the member trusts its clock, and that clock has this offset. The member may have
        selected another cluster time than this node, or have just set its clock back."""
        errors_ms = (abs(it - offset_ms) for it in member.clock.possible_offsets_ms(None))
        is_trusted = member.beat > 0 and not member.is_clock_wrong
        return is_trusted and max(errors_ms) <= self._spread_ms_max

    def _is_own_unset(self, now: Now) -> bool:
        """Whether the local clock has lost the time. Unless the system knows that, the evidence is
        that by this clock the machine booted before the latest time on its disk. That counts only
        for `STEADY_MS`, because the time on disk may be the wrong one."""
        if self._evidence.is_set is not None:
            return not self._evidence.is_set
        assert self._recorded_at_ms is not None
        behind_ms = self._recorded_ms + now.mono_ms - self._recorded_at_ms - now.wall_ms
        is_recent = now.mono_ms - self._recorded_at_ms < STEADY_MS
        return is_recent and self._spread_ms_max < behind_ms <= RECORD_AHEAD_MS_MAX

    def note_own_set(self, now: Now) -> None:
        """Note that the local clock has been set. It outweighs a time that no set clock gave."""
        if not self.site_time(now).is_trusted:
            self._agreed_ms = self._chosen_ms = None
        self._evidence.note_set(now)

    def tick(self, now: Now) -> None:
        """Notice that the local clock has been set by hand. Call this once a second."""
        if self._evidence.detect_step(now):
            self.note_own_set(now)

    def is_time_unknown(self, now: Now) -> bool:
        """Whether the node knows only that the time is later than the latest time on disk."""
        is_alone = self._agreed_ms is None and not self._members.alive()
        return is_alone and self._is_behind_record(now)

    # --- expiry --------------------------------------------------------------------------

    def expiry_time_ms(self, now: Now) -> int:
        """The wall time against which the age of data is measured for expiry. Until the cluster
        time has been stable for long, the local clock limits the result, because its earlier time
        may be the right one."""
        expiry_ms = self._trusted.limit(self.confirmed_ms(now))
        if self._has_lasted or now.wall_ms < EARLIEST_MS:
            return expiry_ms
        return min(expiry_ms, now.wall_ms + self._spread_ms_max)

    def confirmed_ms(self, now: Now) -> int:
        """A wall time that the members, the disk or the monotonic clock confirm.

        Call this about once a second, because it also detects jumps of the local clock.
        """
        own_ms = now.wall_ms - now.mono_ms
        if self._steady_since_ms is None or abs(own_ms - self._offset_ms) > self._spread_ms_max:
            self._offset_ms, self._steady_since_ms = own_ms, now.mono_ms
        is_trusted = now.mono_ms - self._steady_since_ms >= STEADY_MS and not self._members.alive()
        if is_trusted:
            self._agreed_ms = own_ms
        cluster_time_ms = self.cluster_time_ms(now)
        if self._base is None:
            self._base = now.mono_ms, self._trusted.at_start_ms or EARLIEST_MS
            if self.is_agreed and not self._recorded_ms:
                self._base = now.mono_ms, cluster_time_ms
        if is_trusted or self._is_lasting(now, cluster_time_ms - now.mono_ms):
            self._has_lasted = True
            self._trusted.end_probation()
            self._base = now.mono_ms, cluster_time_ms
        since_ms, base_ms = self._base
        confirmed_ms = min(cluster_time_ms, base_ms + now.mono_ms - since_ms)
        if not self.is_agreed:
            # Any of the clocks may be right. The earliest one expires nothing too soon.
            shown_ms = [now.mono_ms + m.clock.offset_ms for m in self._members.alive()]
            confirmed_ms = min([confirmed_ms, *(ms for ms in shown_ms if ms >= EARLIEST_MS)])
            self._base = now.mono_ms, confirmed_ms
        self._trusted.follow(now.mono_ms, cluster_time_ms, confirmed_ms)
        return confirmed_ms

    def _is_lasting(self, now: Now, offset_ms: int) -> bool:
        """Whether clocks have agreed on this offset for `LASTING_MS`."""
        if not self.is_agreed:
            return False
        if (
            self._consensus is None
            or abs(offset_ms - self._consensus.offset_ms) > self._spread_ms_max
        ):
            self._consensus = _Consensus(offset_ms, now.mono_ms)
        return now.mono_ms - self._consensus.since_ms >= LASTING_MS

    # --- warnings ------------------------------------------------------------------------

    def warnings(self, now: Now) -> list[NodeWarning]:
        """One warning for each node whose clock is too far from the cluster time."""
        offset_ms = self.offset_ms(now)
        clocks = {member.name: member.clock.offset_ms for member in self._members.alive()}
        clocks[self._name] = now.wall_ms - now.mono_ms
        return [
            WarningKind.CLOCK_SKEW.of(name=name, offset_s=round((clock_ms - offset_ms) / 1000))
            for name, clock_ms in sorted(clocks.items())
            if abs(clock_ms - offset_ms) > self._spread_ms_max
        ]
