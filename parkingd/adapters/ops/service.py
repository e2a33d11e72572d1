"""The daemon's interface to the ops port: it counts the daemon's activity and serves clients.

A route queries the node with the same commands as a control socket client, using negative handles,
and awaits the reply that the daemon passes back when it executes the node's effects. An HTTP
response has therefore made a full round trip through the event loop and the node. The journal
belongs to the daemon and is read directly.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from parkingd.adapters.documents.document_values import Document
from parkingd.adapters.http.server import HttpServer
from parkingd.adapters.ops.capacity import Router
from parkingd.adapters.ops.routes import OutcomeT, Routes, Unanswered, not_answered
from parkingd.adapters.ops.scrape import DaemonView, MetricsInput, clock_offsets_s
from parkingd.adapters.ops.tally import Tally
from parkingd.adapters.storage.journal import ReplySink
from parkingd.protocol.api.commands import (
    Command,
    ReadCameras,
    ReadCandidates,
    ReadCounts,
    ReadGates,
    ReadJournal,
    ReadMembers,
    ReadStatus,
)
from parkingd.protocol.api.outcomes import (
    CameraList,
    CandidateList,
    Failure,
    GateList,
    MemberList,
    Outcome,
    Status,
)
from parkingd.protocol.effects import Reply
from parkingd.protocol.wire.messages import Address

FIRST_HANDLE: Final = -1_000
"""This service's handles count down from here; higher ones belong to the daemon itself."""

QUERY_DEADLINE_MS: Final = 1_000
"""The deadline of a query to the node. Probes time out after one or two seconds."""

ANSWER_S: Final = 1.5
"""A read may wait for the disk; after this time the client gets a timeout error."""

LINES_S: Final = 4.0
"""The journal searches for up to 2 s, and the disk may have to finish a commit first."""


class OpsService:
    """Binds its address on construction. Raises ConfigError if that fails."""

    def __init__(
        self,
        name: str,
        address: Address,
        *,
        submit: Callable[[int, Command, int], None],
        journal: Callable[[int, ReadJournal, ReplySink], None],
        counts: Callable[[int, ReadCounts, ReplySink], None],
        daemon: Callable[[], DaemonView],
        ended: Callable[[asyncio.Task[None]], None],
    ) -> None:
        """``submit(handle, command, deadline_ms)`` queries the node, and ``journal(handle, query,
        answers)`` queries the journal, as ``counts`` does the counts.
        ``ended``: see `HttpServer`."""
        self.node = name
        self.tally = Tally()
        self.daemon = daemon
        self._submit = submit
        self._journal = journal
        self._counts = counts
        self._pending: dict[int, asyncio.Future[Outcome]] = {}
        self._next_handle = FIRST_HANDLE
        self._server = HttpServer(address, Router(Routes(self).answer).route, ended)
        self.address = Address(address.host, self._server.port)
        """The address where this service listens. The port is never 0."""

    def start(self, loop: asyncio.AbstractEventLoop) -> None:
        """Start serving requests."""
        self._server.start(loop)

    async def stop(self) -> None:
        """Disconnect all clients and release the port."""
        await self._server.stop()

    def owns_handle(self, handle: int) -> bool:
        """Whether a reply with this handle is for this service."""
        return handle <= FIRST_HANDLE

    def reply(self, reply: Reply) -> None:
        """Deliver the node's reply, or discard it if its client is no longer waiting."""
        future = self._pending.pop(reply.handle, None)
        if future is not None and not future.done():
            future.set_result(reply.outcome)

    async def ask(self, command: Command, kind: type[OutcomeT]) -> OutcomeT:
        """Send a command to the node and return its reply. Raises Unanswered."""
        outcome = await self._ask(command)
        if isinstance(outcome, Failure):
            raise Unanswered(outcome)
        assert isinstance(outcome, kind), outcome
        return outcome

    async def _ask(self, command: Command) -> Outcome:
        handle = self._new_handle()
        future: asyncio.Future[Outcome] = asyncio.get_running_loop().create_future()
        self._pending[handle] = future
        try:
            self._submit(handle, command, QUERY_DEADLINE_MS)
            async with asyncio.timeout(ANSWER_S):
                return await future
        except TimeoutError:
            return not_answered(ANSWER_S)
        finally:
            self._pending.pop(handle, None)

    async def read_lines(self, asked: ReadJournal) -> Document:
        """Read one page of the journal. Raises Unanswered."""
        found = await self._read(lambda sink: self._journal(self._new_handle(), asked, sink))
        if isinstance(found, Failure):
            raise Unanswered(found)
        return found

    async def read_counts(self, asked: ReadCounts) -> Document | None:
        """Read the counts; None if the node has none."""
        found = await self._read(lambda sink: self._counts(self._new_handle(), asked, sink))
        return None if isinstance(found, Failure) else found

    async def _read(self, serve: Callable[[ReplySink], None]) -> Document | Failure:
        answer = _JournalReply(asyncio.get_running_loop().create_future())
        try:
            async with asyncio.timeout(LINES_S):
                serve(answer)
                return await answer.future
        except TimeoutError:
            return not_answered(LINES_S)

    def _new_handle(self) -> int:
        self._next_handle -= 1
        return self._next_handle + 1

    async def scrape(self) -> MetricsInput:
        """Collect the input for the metrics. Raises Unanswered."""
        status = await self.ask(ReadStatus(), Status)
        members = await self.ask(ReadMembers(), MemberList)
        candidates = await self.ask(ReadCandidates(), CandidateList)
        cameras = await self.ask(ReadCameras(), CameraList)
        gates = await self._ask(ReadGates()) if status.lot is not None else None
        daemon = self.daemon()
        node = daemon.node
        return MetricsInput(
            status=status,
            members=members.items,
            gates=gates.items if isinstance(gates, GateList) else (),
            candidates=candidates.items,
            cameras=cameras.items,
            clock_offsets_s=clock_offsets_s(daemon),
            exit_marks=node.state.stays.mark_count,
            log_unsaved=node.own_seq - node.durable_seq,
            daemon=daemon,
            tally=self.tally,
        )


class _JournalReply:
    """Resolves a future with the journal's reply, unless the client is no longer waiting."""

    def __init__(self, future: asyncio.Future[Document | Failure]) -> None:
        self.future = future

    def reply(self, handle: int, outcome: Failure) -> None:
        """Deliver a failure."""
        if not self.future.done():
            self.future.set_result(outcome)

    def reply_document(self, handle: int, kind: str, body: Document) -> None:
        """Deliver the page."""
        if not self.future.done():
            self.future.set_result(body)
