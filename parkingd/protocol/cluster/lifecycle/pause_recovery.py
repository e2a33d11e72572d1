"""Recovery from a pause of this process, as under SIGSTOP or on a suspended machine.

After a short pause the node only suspends failure detection for a moment (`failure_detector`).
After a pause long enough for a failover, it stops serving gates until an exchange has brought it up
to date. Overdue timers and queued messages arrive in any order, so whichever method of `Node` is
called first detects the pause.
"""

from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.cluster.gates.ownership import GateOwnership
from parkingd.protocol.cluster.membership.failure_detector import FailureDetector
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.replication.replication import Replication


class PauseRecovery:
    """Stops and resumes the serving of gates around a pause."""

    def __init__(
        self,
        shared: NodeContext,
        failure_detector: FailureDetector,
        gates: GateOwnership,
        replication: Replication,
    ) -> None:
        self._shared = shared
        self._thinning = failure_detector.thinning
        self._failure_detector = failure_detector
        self._gates = gates
        self._replication = replication
        self._exchanges_at_stop = 0
        self._woke_ms = 0

    def on_pause(self, gap_ms: int, now: Now) -> None:
        """Handle a gap of ``gap_ms``, more than `pause_guard_ms`, between two calls of the node.
        Call this before anything else."""
        self._shared.last_pause.record(gap_ms, now.mono_ms)
        self._failure_detector.on_pause(now)
        self._gates.on_view_changed(now)
        settings = self._shared.settings
        is_thinning = self._thinning.every > 1
        if gap_ms <= (settings.pause_stop_among_many_ms if is_thinning else settings.pause_stop_ms):
            return
        self._shared.outbox.notice(Level.WARNING, "paused", ms=gap_ms)
        self._gates.stop()
        self._replication.forget_pulls()
        self._exchanges_at_stop = self._replication.full_exchanges
        self._woke_ms = now.mono_ms
        self._replication.pull_all()

    def resume(self, now: Now) -> None:
        """Resume serving gates after a long pause, once an exchange has completed or all other
        nodes are declared dead. The sockets must have been read first, because a queued message may
        show that a node is back. Silence alone is not enough: this node may be the partitioned one,
        while the others serve its gates."""
        if not self._gates.is_stopped:
            return
        has_read = now.mono_ms - self._woke_ms >= self._shared.settings.pause_quiet_ms
        is_alone = has_read and not self._gates.has_live_peers()
        if is_alone or self._replication.full_exchanges > self._exchanges_at_stop:
            self._gates.resume(now)
