"""What a node does after a pause of its own, as under SIGSTOP or on a machine that was asleep.

After a short pause the node only judges no other node for a moment (`failure_detector`). After a
pause so long that others may serve its gates, the node stops serving gates, and goes on when an
exchange has told what happened meanwhile. Overdue timers and full sockets come in any order: the
first verb that is called notices the pause.
"""

from __future__ import annotations

from parkingd.core.time.ids import Now
from parkingd.protocol.effects import Level
from parkingd.protocol.gates.serving import Gates
from parkingd.protocol.membership.failure_detector import FailureDetector
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.replication.replication import Replication


class Pausing:
    """One per node."""

    def __init__(
        self,
        shared: NodeContext,
        failure_detector: FailureDetector,
        gates: Gates,
        replication: Replication,
    ) -> None:
        self._shared = shared
        self._sparing = failure_detector.thinning
        self._failure_detector = failure_detector
        self._gates = gates
        self._replication = replication
        self._exchanges_at_stop = 0
        self._woke_ms = 0

    def stood_still(self, gap_ms: int, now: Now) -> bool:
        """No verb was called for ``gap_ms``, which is longer than `pause_guard_ms`. To be called
        before anything else is done. True if the pause was so long that this node stops serving
        gates."""
        self._failure_detector.stood_still(now)
        self._gates.unsettle(now)
        settings = self._shared.settings
        is_sparing = self._sparing.every > 1
        if gap_ms <= (settings.pause_stop_among_many_ms if is_sparing else settings.pause_stop_ms):
            return False
        self._shared.outbox.notice(Level.WARNING, "paused", ms=gap_ms)
        self._gates.stop()
        self._replication.forget_pulls()
        self._exchanges_at_stop = self._replication.full_exchanges
        self._woke_ms = now.mono_ms
        self._replication.pull_all()
        return True

    def resume(self, now: Now) -> None:
        """Serve gates again after a long pause. An exchange must have told what happened meanwhile,
        or this node must judge all others dead, after it has read its sockets: a message there may
        say that another node is back. The silence of the others is not enough: this node itself may
        be cut off, while they serve its gates."""
        if not self._gates.is_stopped:
            return
        has_read = now.mono_ms - self._woke_ms >= self._shared.settings.pause_quiet_ms
        is_alone = has_read and not self._gates.is_accompanied()
        if is_alone or self._replication.full_exchanges > self._exchanges_at_stop:
            self._gates.resume(now)
