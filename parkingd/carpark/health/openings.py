"""What the drivers have met at each barrier: the recent openings, and those that have failed.

A relay on a bad link may answer every periodic check, and still miss cars. So failed openings are
counted over an hour. The count is an open fault, which outlasts a restart and ends with a change of
the gate's table. Every node sees each failure, so a failure is stored with a tag of its request.

A failure is counted when the relay works again. If the relay instead stays down for so long that
`LANE_DOWN` has been sent, the failures of that outage are dropped: one fault makes one message.
"""

from __future__ import annotations

import re
from collections import defaultdict, deque
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Final

from parkingd.carpark.device_status.endpoints import gate_subject
from parkingd.core.time.ids import Now
from parkingd.protocol.context.alarm_registers import tag
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.context.open_faults import OpenFaults

FAILURES_MIN: Final = 3
WINDOW_MS: Final = 3_600_000
"""`FAILURES_MIN` failures within this time raise the warning. This time without one ends it."""
LATE_MS: Final = 6_000
"""How long after a failure a slow relay may still confirm the pulse."""
SAME_DRIVER_MS: Final = 30_000
"""A driver who is read again and again counts once in this time."""
NOTIFIED_MS: Final = 90_000
"""By this time after its first failed opening, an outage has caused a message."""
BUSY_CARS: Final = 3
BUSY_MS: Final = 600_000
"""A lane is busy if it has opened for `BUSY_CARS` cars within this time."""

_STORED_FAILURE: Final = re.compile(r"(\w+):([0-9]{1,11})")
"""The tag of a request, and the cluster time in seconds."""


@dataclass(slots=True)
class _Gate:
    """The openings of one gate. Times are monotonic."""

    recent_ms: deque[int] = field(default_factory=lambda: deque(maxlen=BUSY_CARS))
    uncounted: dict[bytes, int] = field(default_factory=dict)
    """Request id -> when its opening failed. It has at most `FAILURES_MIN` entries."""
    failed_ms: int | None = None
    is_notified: bool = False
    """The present outage has caused a message."""


class Openings:
    """The recent openings of all barriers, as one node has seen them."""

    def __init__(self, shared: NodeContext, faults: OpenFaults) -> None:
        self._shared, self._faults = shared, faults
        self._gates: defaultdict[int, _Gate] = defaultdict(_Gate)

    def note_car(self, gate: int, now: Now) -> None:
        """Note that the barrier must open for a new car."""
        self._gates[gate].recent_ms.append(now.mono_ms)

    def note_failure(self, gate: int, request: bytes, now: Now, *, is_again: bool) -> None:
        """Note that no node got a confirmation in time. ``is_again``: the car was read before."""
        seen = self._gates[gate]
        is_soon = seen.failed_ms is not None and now.mono_ms - seen.failed_ms < SAME_DRIVER_MS
        if len(seen.uncounted) < FAILURES_MIN and not (is_again and is_soon):
            seen.uncounted[request] = seen.failed_ms = now.mono_ms

    def note_late_confirmation(self, gate: int, request: bytes) -> None:
        """Withdraw a failure, because the relay has switched after all."""
        self._gates[gate].uncounted.pop(request, None)

    def has_just_failed(self, gate: int) -> bool:
        """Whether an opening has failed in the present outage of this gate's relay."""
        return bool(self._gates[gate].uncounted)

    def is_busy(self, gate: int, now: Now) -> bool:
        """Whether so many cars have come lately that more are likely to follow."""
        recent_ms = self._gates[gate].recent_ms
        return len(recent_ms) == BUSY_CARS and now.mono_ms - recent_ms[0] < BUSY_MS

    def count_failures(self, relays_down: Collection[int], now: Now) -> None:
        """Count the failures whose outage is over. ``relays_down``: the gates whose relay no node
        can switch now."""
        for gate, seen in self._gates.items():
            if gate in relays_down:
                first_ms = min(seen.uncounted.values(), default=now.mono_ms)
                seen.is_notified = now.mono_ms - first_ms >= NOTIFIED_MS
            elif seen.is_notified:
                seen.uncounted.clear()
                seen.is_notified = False
            else:
                for request, failed_ms in list(seen.uncounted.items()):
                    if now.mono_ms - failed_ms >= LATE_MS:
                        del seen.uncounted[request]
                        self._store(gate, request, now)

    def keeps_failing(self, gate: int, now: Now) -> bool:
        """Whether the failed openings of this gate have added up to a warning."""
        return len(self._stored(gate, now)) >= FAILURES_MIN

    def _store(self, gate: int, request: bytes, now: Now) -> None:
        time_ms = self._shared.clock.cluster_time_ms(now)
        failures = self._stored(gate, now)
        if len(failures) < FAILURES_MIN:
            failures = {key: ms for key, ms in failures.items() if time_ms - ms < WINDOW_MS}
        failures.setdefault(tag(request.hex(), 6), time_ms)
        latest = list(failures.items())[-FAILURES_MIN:]
        text = " ".join(f"{key}:{max(0, ms) // 1000}" for key, ms in latest)
        self._faults.open(self._subject(gate), text, time_ms)

    def _stored(self, gate: int, now: Now) -> dict[str, int]:
        """The counted failures: the tag of each request -> its cluster time."""
        subject = self._subject(gate)
        window_start_ms = self._shared.clock.cluster_time_ms(now) - WINDOW_MS
        self._faults.close_if_older(subject, window_start_ms, now)
        stored = _STORED_FAILURE.findall(self._faults.get(subject))
        return {key: int(time_s) * 1000 for key, time_s in stored}

    def _subject(self, gate: int) -> str:
        return gate_subject("openings", gate, self._shared.replica.state.metadata)
