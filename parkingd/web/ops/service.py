"""The daemon's interface to the ops port: it counts the daemon's activity and serves clients.

A route queries the node with the same commands as any client. An HTTP response therefore shows that
both the event loop and the node work.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from parkingd.carpark.api.commands import (
    Command,
    Direct,
    ReadCameras,
    ReadCandidates,
    ReadCounts,
    ReadGates,
    ReadJournal,
    ReadMembers,
    ReadStatus,
)
from parkingd.carpark.api.document_shapes import Counts, EventList
from parkingd.carpark.api.outcomes import CameraList, GateList, MemberList, Status
from parkingd.control.calls import NodeCalls
from parkingd.formats.documents.document_values import Document
from parkingd.formats.documents.documents import to_fields
from parkingd.protocol.api.cluster_outcomes import CandidateList
from parkingd.protocol.api.outcome import ErrorCode, Failure, Outcome
from parkingd.protocol.values.addresses import Address
from parkingd.web.http.server import HttpServer
from parkingd.web.ops.capacity import Router
from parkingd.web.ops.routes import Routes, Unanswered, not_answered
from parkingd.web.ops.scrape import DaemonView, MetricsInput, clock_offsets_s
from parkingd.web.ops.tally import ActivityTally

ANSWER_S: Final = 1.5
"""The timeout of a query to the node. Probes time out after one or two seconds."""

GRACE_S: Final = 0.5
"""The node's deadline is this much earlier than the timeout of a query, so that the client learns
why a query has failed."""

LINES_S: Final = 4.0
"""The timeout for reading the journal or the counts. The journal searches for up to 2 s, and the
disk may have to finish a commit first."""


class OpsService:
    """The server of the ops port. It binds its address on construction. Raises ConfigError if that
    fails."""

    def __init__(
        self,
        calls: NodeCalls,
        address: Address,
        *,
        daemon: Callable[[], DaemonView],
        ended: Callable[[asyncio.Task[None]], None],
    ) -> None:
        """``ended`` is called when the server stops accepting connections."""
        self.node = calls.node
        self.tally = ActivityTally()
        self.daemon = daemon
        self._calls = calls
        self._server = HttpServer(address, Router(Routes(self).answer).route, ended)
        self.address = Address(address.host, self._server.port)
        """The address where this service listens. The port is never 0."""

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start serving requests."""
        self._server.start(loop)

    async def stop(self) -> None:
        """Disconnect all clients and release the port."""
        await self._server.stop()

    async def ask[OutcomeT: Outcome](self, command: Command, kind: type[OutcomeT]) -> OutcomeT:
        """Send a command to the node and return its reply. Raises Unanswered."""
        outcome = await self._ask(command)
        if isinstance(outcome, Failure):
            raise Unanswered(outcome)
        assert isinstance(outcome, kind), outcome
        return outcome

    async def read_lines(self, asked: ReadJournal) -> Document:
        """Read one page of the journal. Raises Unanswered."""
        found = await self._ask(asked, LINES_S)
        if isinstance(found, Failure):
            raise Unanswered(found)
        assert isinstance(found, EventList), found
        return to_fields(found)

    async def read_counts(self, asked: ReadCounts) -> Counts | None:
        """Read the counts; None if the node has none. Raises TimeoutError."""
        found = await self._ask(asked, LINES_S)
        if isinstance(found, Failure) and found.code == ErrorCode.TIMED_OUT:
            raise TimeoutError
        return found if isinstance(found, Counts) else None

    async def _ask(self, command: Command | Direct, timeout_s: float = ANSWER_S) -> Outcome:
        try:
            async with asyncio.timeout(timeout_s):
                return await self._calls.query(command, int((timeout_s - GRACE_S) * 1_000))
        except TimeoutError:
            return not_answered(timeout_s)

    async def scrape(self) -> MetricsInput:
        """Collect the input for the metrics. Raises Unanswered."""
        status = await self.ask(ReadStatus(), Status)
        members = await self.ask(ReadMembers(), MemberList)
        candidates = await self.ask(ReadCandidates(), CandidateList)
        cameras = await self.ask(ReadCameras(), CameraList)
        gates = await self._ask(ReadGates()) if status.lot is not None else None
        daemon = self.daemon()
        node = daemon.node
        warnings = tuple(node.office.view(daemon.now).warnings)
        return MetricsInput(
            status=status,
            warnings=warnings,
            deferred_warnings=node.deferred_warnings(warnings),
            members=members.items,
            gates=gates.items if isinstance(gates, GateList) else (),
            candidates=candidates.items,
            cameras=cameras.items,
            clock_offsets_s=clock_offsets_s(daemon),
            tombstones=node.state.stays.tombstone_count,
            log_unsaved=node.own_seq - node.durable_seq,
            daemon=daemon,
            tally=self.tally,
        )
