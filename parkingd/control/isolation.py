"""Serves the verb `isolate`: cuts the transport off for a time, and reports that.

The protocol is not told, so it behaves as in any other partition. The daemon gives the node notices
for its journal and its warnings, and adds the remaining time to the node's status.
"""

from collections.abc import Callable
from dataclasses import replace
from math import ceil
from typing import Final

from parkingd.carpark.api.outcomes import Isolation, Status, Verdict
from parkingd.carpark.api.verdict import CRITICAL, OK, WAITING
from parkingd.peers.transport.transport import Transport
from parkingd.protocol.api.facts import Fact, MachineNotice
from parkingd.protocol.api.node_warnings import WarningKind

_CONSEQUENCES: Final = frozenset(
    kind.code
    for kind in (
        WarningKind.MEMBER_MISSING,
        WarningKind.ISOLATED,
        WarningKind.CAMERA_UNREACHABLE,
        WarningKind.SPACES_RESERVED,
        WarningKind.AWAITING_SHARE,
    )
)
"""The warnings about members that do not respond, which an isolation causes. Their usual remedies
would repair nothing."""


class IsolationSwitch:
    """Starts and ends the isolation of one daemon."""

    def __init__(self, transport: Transport, observe: Callable[[Fact], None]) -> None:
        self._transport = transport
        self._observe = observe

    def set(self, duration_s: int) -> Isolation:
        """Isolate the node for this time from now; 0 ends the isolation."""
        if duration_s:
            self._transport.isolate(duration_s, self._note_end)
            self._observe(MachineNotice(WarningKind.ISOLATION_STARTED.of(duration_s=duration_s)))
            return Isolation(float(duration_s))
        if self._transport.isolated_s is not None:
            self._transport.end_isolation()
            self._note_end()
        return Isolation(None)

    def annotate(self, status: Status) -> Status:
        """The node's status, with the remaining time of the isolation added. The summary line
        (``verdict``) then names the isolation, because that explains the missing members. Only a
        critical warning keeps its place in that line."""
        remaining_s, verdict = self._transport.isolated_s, status.verdict
        if remaining_s is None:
            return status
        if verdict is not None and verdict.state != CRITICAL:
            text = f"`isolate` cuts this node off from its peers for another {ceil(remaining_s)} s"
            verdict = Verdict(WAITING if verdict.state == OK else verdict.state, text)
        # A lane that is down has the remedy of its cause.
        pairs = zip(status.warning_codes, status.warning_remedies, strict=True)
        useless = {remedy for code, remedy in pairs if code in _CONSEQUENCES}
        undo = WarningKind.ISOLATION_STARTED.of(duration_s=ceil(remaining_s)).remedy
        remedies = tuple(undo if it in useless else it for it in status.warning_remedies)
        return replace(
            status, verdict=verdict, warning_remedies=remedies, isolated_s=round(remaining_s, 1)
        )

    def _note_end(self) -> None:
        self._observe(MachineNotice(WarningKind.ISOLATION_ENDED.of()))
