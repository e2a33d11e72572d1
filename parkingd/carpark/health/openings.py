"""What the drivers have met at each barrier: the recent openings, and those that have failed.

A relay on a bad link may answer every periodic check, and still miss cars. A disk that stalls now
and then may look healthy too. So failed openings are counted over an hour, separately for these two
*culprits*: the relay, and the nodes that decide. Each count is an open fault, which outlasts a
restart and ends with a change of the gate's table. Every node sees each failure, so a failure is
stored with a tag of its request.

A failure is counted when its culprit works again. If it instead stays down for so long that
`LANE_DOWN` has been sent, the failures of that outage are dropped: one fault makes one message.
"""

import re
from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from enum import Enum
from typing import Final

from parkingd.carpark.device_status.alarm_registers import tag
from parkingd.carpark.device_status.endpoints import gate_subject
from parkingd.carpark.device_status.open_faults import OpenFaults
from parkingd.core.lot.metadata import LotMetadata
from parkingd.core.time.ids import Now
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.event_types import BARRIER_FAILED, NO_DECISION
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.context.node_context import NodeContext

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


class Culprit(Enum):
    """The part that has made an opening fail. The value names its stored count."""

    RELAY = "openings"
    NODES = "decisions"


_WARNINGS: Final = {
    Culprit.RELAY: WarningKind.OPENINGS_FAILED,
    Culprit.NODES: WarningKind.OPENINGS_LATE,
}
REPEATED_FAILURES: Final = tuple(it.code for it in _WARNINGS.values())
"""The codes of the warnings about failed openings that have added up."""


@dataclass(slots=True)
class _Failures:
    """The failed openings of one gate and one culprit. Times are monotonic."""

    uncounted: dict[bytes, int] = field(default_factory=dict)
    """Request id -> when its opening failed. It has at most `FAILURES_MIN` entries."""
    failed_ms: int | None = None
    is_notified: bool = False
    """The present outage has caused a message."""


class Openings:
    """The recent openings of all barriers, as one node has seen them."""

    def __init__(self, shared: NodeContext, faults: OpenFaults) -> None:
        self._shared, self._faults = shared, faults
        self._recent_ms: dict[int, deque[int]] = {}
        self._failures: defaultdict[tuple[int, Culprit], _Failures] = defaultdict(_Failures)

    def note_car(self, gate: int, now: Now) -> None:
        """Note that the barrier must open for a new car."""
        self._recent_ms.setdefault(gate, deque(maxlen=BUSY_CARS)).append(now.mono_ms)

    def note_failure(
        self, gate: int, request: bytes, reason: str, now: Now, *, is_again: bool
    ) -> None:
        """Note a failed opening with the reason of its journal line. ``is_again``: the car was read
        before."""
        seen = self._failures[gate, Culprit.NODES if reason == NO_DECISION else Culprit.RELAY]
        is_soon = seen.failed_ms is not None and now.mono_ms - seen.failed_ms < SAME_DRIVER_MS
        if len(seen.uncounted) < FAILURES_MIN and not (is_again and is_soon):
            seen.uncounted[request] = seen.failed_ms = now.mono_ms

    def note_confirmation(self, gate: int, request: bytes) -> None:
        """Withdraw the failure of this request, if any: the relay has switched after all."""
        for (failed_gate, _), seen in self._failures.items():
            if failed_gate == gate:
                seen.uncounted.pop(request, None)

    def has_just_failed(self, gate: int) -> bool:
        """Whether an opening has failed in the present outage of this gate's relay."""
        return bool(self._failures[gate, Culprit.RELAY].uncounted)

    def is_busy(self, gate: int, now: Now) -> bool:
        """Whether so many cars have come lately that more are likely to follow."""
        recent_ms = self._recent_ms.get(gate, deque())
        return len(recent_ms) == BUSY_CARS and now.mono_ms - recent_ms[0] < BUSY_MS

    def count_failures(self, down: Mapping[Culprit, Collection[int]], now: Now) -> None:
        """Count the failures whose outage is over. ``down``: the gates at which each culprit stops
        all cars now."""
        for (gate, culprit), seen in self._failures.items():
            if gate in down[culprit]:
                first_ms = min(seen.uncounted.values(), default=now.mono_ms)
                seen.is_notified = now.mono_ms - first_ms >= NOTIFIED_MS
            elif seen.is_notified:
                seen.uncounted.clear()
                seen.is_notified = False
            else:
                for request, failed_ms in list(seen.uncounted.items()):
                    if now.mono_ms - failed_ms >= LATE_MS:
                        del seen.uncounted[request]
                        self._store(self._subject(gate, culprit), request, now)

    def repeated_failures(self, gate: int, now: Now) -> Iterator[NodeWarning]:
        """The warnings to which the failed openings of this gate have added up."""
        for culprit, kind in _WARNINGS.items():
            if len(self._stored(self._subject(gate, culprit), now)) >= FAILURES_MIN:
                lane = lane_name(self._shared.replica.state.metadata, gate)
                yield kind.of(gate=gate, lane=lane)

    def stranded_drivers(self, now: Now) -> Iterator[NodeWarning]:
        """One warning for each gate at which a driver still waits after a failed opening."""
        shared = self._shared
        for line in shared.journal.gate_cars().all_waiting(shared.clock.cluster_time_ms(now)):
            if line.type == BARRIER_FAILED and line.gate is not None:
                lane = lane_name(shared.replica.state.metadata, line.gate)
                reason = failure_text(line.reason)
                yield WarningKind.DRIVER_STRANDED.of(gate=line.gate, lane=lane, reason=reason)

    def _store(self, subject: str, request: bytes, now: Now) -> None:
        time_ms = self._shared.clock.cluster_time_ms(now)
        failures = self._stored(subject, now)
        if len(failures) < FAILURES_MIN:
            failures = {key: ms for key, ms in failures.items() if time_ms - ms < WINDOW_MS}
        failures.setdefault(tag(request.hex(), 6), time_ms)
        latest = list(failures.items())[-FAILURES_MIN:]
        text = " ".join(f"{key}:{max(0, ms) // 1000}" for key, ms in latest)
        self._faults.open(subject, text, time_ms)

    def _stored(self, subject: str, now: Now) -> dict[str, int]:
        """The counted failures: the tag of each request -> its cluster time."""
        if not self._faults.get(subject):
            return {}
        window_start_ms = self._shared.clock.cluster_time_ms(now) - WINDOW_MS
        self._faults.close_if_older(subject, window_start_ms, now)
        stored = _STORED_FAILURE.findall(self._faults.get(subject))
        return {key: int(time_s) * 1000 for key, time_s in stored}

    def _subject(self, gate: int, culprit: Culprit) -> str:
        return gate_subject(culprit.value, gate, self._shared.replica.state.metadata)


def lane_name(metadata: LotMetadata, gate: int) -> str:
    """How warnings and messages name a gate."""
    name = metadata.gate_name(gate)
    return f"gate {gate} ({name})" if name else f"gate {gate}"


def failure_text(reason: str | None) -> str:
    """The words for the reason of a failed opening."""
    if reason == NO_DECISION:
        return "no machine has decided and stored the car in time"
    fault = next((it for it in BarrierFault if it.code == reason), BarrierFault.NO_ANSWER)
    return f"the relay has confirmed no pulse, because {fault.text}"
