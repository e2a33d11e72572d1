"""A daemon whose log is trimmed or whole."""

from __future__ import annotations

import sys


def with_log(*, is_trimmed: bool) -> tuple[str, ...]:
    """The command of a daemon whose log lacks the first events, or keeps all of them. With an
    ordinary daemon, that depends on the moment of the join."""
    program = f"""
import sys
from parkingd.cli.parkingd import main
from parkingd.protocol.replica.event_log import EventLog
real = EventLog.missing_runs
EventLog.raise_floor = lambda *_: False
def missing_runs(log, holder, peer, size):
    lacks_first = any(not peer.contains(origin, 1) for origin in holder.replicas())
    return ((), False, True) if {is_trimmed} and lacks_first else real(log, holder, peer, size)
EventLog.missing_runs = missing_runs
sys.exit(main())
"""
    return sys.executable, "-c", program
