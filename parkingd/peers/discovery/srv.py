"""Discovery by DNS SRV records: ``--srv NAME``.

The name is resolved at the start, every 2 s while no other member is alive, and every 10 s
otherwise. The intervals have jitter, so that daemons that start together do not query together.
Every address of every target is proposed; the hello exchange reveals whether two addresses belong
to one node. One lookup runs at a time, and the source waits for it with a timeout.

Invariants: a failed, empty or unusable response withdraws nothing. An address is withdrawn after
several consecutive successful responses without it, but not while its target cannot be resolved.
Responses are untrusted: targets and addresses are bounded, and only unicast addresses are proposed.
No response raises an exception: every failure is reported as a `LookUp`, which is cleared when the
query succeeds.

Source: RFC 2782.
"""

import asyncio
import logging
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from parkingd.peers.discovery.addresses import dialable
from parkingd.peers.discovery.look_up import look_up_in_thread
from parkingd.peers.discovery.resolver import ROUND_S, DnsFailure, SrvAnswer, SrvTarget
from parkingd.protocol.api.facts import Candidate, Finding, LookUp
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX

ALONE_INTERVAL_S: Final = 2.0
"""The interval between lookups while no other member is alive. Half the interval would double the
queries of every starting node. Twice the interval would delay discovery accordingly."""
INTERVAL_S: Final = 10.0
"""The interval between lookups while another member is alive. Members gossip each other's
addresses, so these queries only find nodes that no member knows."""
JITTER: Final = 0.2
"""The fraction by which an interval varies at random, in either direction."""
ROUND_WAIT_S: Final = ROUND_S + 1.0
"""How long the source waits for a lookup. A lookup takes longer than this only while it parses a
very long response."""
WITHDRAW_AFTER: Final = 6
"""Consecutive responses without an address before it is withdrawn: servers may rotate subsets."""
ADDRESSES_PER_TARGET_MAX: Final = 8

Query = Callable[[], SrvAnswer | DnsFailure]
"""One blocking lookup."""

_log = logging.getLogger("parkingd.discovery.srv")


@dataclass(slots=True)
class _Proposal:
    target: tuple[str, int]
    """The target that most recently resolved to this address."""
    candidate: Candidate
    absences: int = 0
    """The number of successful responses since one contained this address."""


class SrvSource:
    """Polls the SRV records of one service and proposes the addresses of their targets."""

    name: Final = "srv"

    def __init__(self, service: str, query: Query, is_alone: Callable[[], bool]) -> None:
        """``is_alone`` returns whether no other member is alive, which shortens the interval."""
        self._service = service
        self._query = query
        self._is_alone = is_alone
        self._proposals: dict[Address, _Proposal] = {}
        self._failures: dict[str, LookUp] = {}
        self._state = ""
        self._found: Callable[[Finding], None] = _discard
        self._pending: asyncio.Future[SrvAnswer | DnsFailure] | None = None
        self._task: asyncio.Task[None] | None = None

    async def start(self, found: Callable[[Finding], None]) -> None:
        """Resolve once, within 6 s, and keep polling in the background."""
        self._found = found
        await self._round()
        self._task = asyncio.get_running_loop().create_task(self._poll(), name="srv")

    async def stop(self) -> None:
        """Stop polling. A running lookup is abandoned to its thread."""
        self._found = _discard
        if self._pending is not None:
            self._pending.cancel()
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait({self._task}, timeout=1.0)
            self._task = None

    async def _poll(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            due_s = loop.time() + jittered(INTERVAL_S)
            while True:
                await asyncio.sleep(jittered(ALONE_INTERVAL_S))
                if self._is_alone() or loop.time() >= due_s:
                    break
            await self._round()

    async def _round(self) -> None:
        """Start a lookup, unless one is running, and wait for its result."""
        if self._pending is None:
            self._pending = look_up_in_thread(self._query, "srv look-up")
            self._pending.add_done_callback(self._on_lookup_done)
        await asyncio.wait({self._pending}, timeout=ROUND_WAIT_S)
        if self._pending is not None:
            late = f"no answer within {ROUND_WAIT_S:.0f} s, still waiting"
            self._failed(DnsFailure(self._service, "timeout", late))

    def _on_lookup_done(self, future: asyncio.Future[SrvAnswer | DnsFailure]) -> None:
        self._pending = None
        if future.cancelled():
            return
        match future.result():
            case DnsFailure() as failure:
                self._failed(failure)
            case SrvAnswer() as answer:
                self._on_response(answer)

    def _failed(self, failure: DnsFailure, others: Sequence[DnsFailure] = ()) -> None:
        """Report a failed or unusable lookup. All candidates remain."""
        self._report_failures([failure, *others])
        if self._update_state(failure.state):
            values = {"service": self._service, "state": failure.state, "reason": failure.detail}
            _log.warning("srv_failed", extra={"values": values, "limit_key": failure.state})

    def _on_response(self, answer: SrvAnswer) -> None:
        """Process a response: report its failures, and propose and withdraw addresses."""
        proposals: dict[Address, _Proposal] = {}
        errors: list[DnsFailure] = []
        for target in answer.targets:
            match self._usable(target):
                case DnsFailure() as failure:
                    errors.append(failure)
                case candidates:
                    where = (target.host, target.port)
                    for candidate in candidates:
                        proposals.setdefault(candidate.address, _Proposal(where, candidate))
        if not proposals:
            what = f"asked {answer.servers}: of {answer.named} targets none has a usable address"
            self._failed(DnsFailure(self._service, "unusable", what), errors)
            return
        if answer.named > len(answer.targets):
            what = f"{answer.named} targets, of which {len(answer.targets)} are used"
            errors.insert(0, DnsFailure(self._service, "too_many", what))
        self._report_failures(errors)
        if self._update_state("answered"):
            values = {"service": self._service, "addresses": len(proposals)}
            _log.info("srv_answered", extra={"values": values, "limit_key": "answered"})
        unresolved = {(t.host, t.port) for t in answer.targets if isinstance(t.found, DnsFailure)}
        self._withdraw(proposals, unresolved)
        self._propose(proposals)

    def _withdraw(
        self, proposals: dict[Address, _Proposal], unresolved: set[tuple[str, int]]
    ) -> None:
        """Withdraw addresses that `WITHDRAW_AFTER` consecutive responses did not contain.
        ``unresolved``: targets whose addresses could not be looked up this time."""
        for address, known in list(self._proposals.items()):
            if address in proposals or known.target in unresolved:
                continue
            known.absences += 1
            if known.absences >= WITHDRAW_AFTER:
                del self._proposals[address]
                self._found(Candidate(address, self.name, gone=True))

    def _propose(self, proposals: dict[Address, _Proposal]) -> None:
        for address, proposal in proposals.items():
            known = self._proposals.get(address)
            if known is None and len(self._proposals) >= CANDIDATES_MAX:
                continue
            self._proposals[address] = proposal
            if known is None or known.candidate != proposal.candidate:
                self._found(proposal.candidate)

    def _usable(self, target: SrvTarget) -> list[Candidate] | DnsFailure:
        """The candidates of one target, or the reason why there are none."""
        if isinstance(target.found, DnsFailure):
            return target.found
        where = f"{target.host}:{target.port}"
        detail = f"SRV {self._service} -> {where}"
        hosts = [host for host in dict.fromkeys(target.found) if dialable(host)]
        if not hosts:
            shown = ", ".join(target.found[:ADDRESSES_PER_TARGET_MAX])
            return DnsFailure(where, "unusable", f"it resolves to {shown}, which is not usable")
        return [
            Candidate(Address(host, target.port), self.name, detail=detail)
            for host in hosts[:ADDRESSES_PER_TARGET_MAX]
        ]

    def _report_failures(self, errors: Sequence[DnsFailure]) -> None:
        """Report the current failures, and clear those that no longer occur."""
        failures = {
            failure.question: LookUp(self.name, failure.question, failure.state, failure.detail)
            for failure in errors
        }
        for question, before in self._failures.items():
            if question not in failures:
                self._found(LookUp(self.name, question, before.state, before.detail, gone=True))
        self._failures = failures
        for failure in failures.values():
            self._found(failure)

    def _update_state(self, state: str) -> bool:
        """Record the state, and return whether it has changed and should be logged."""
        is_new, self._state = state != self._state, state
        return is_new


def jittered(interval_s: float) -> float:
    """The interval, give or take `JITTER`."""
    return interval_s * random.uniform(1 - JITTER, 1 + JITTER)


def _discard(_: Finding) -> None:
    """The callback before the start and after the stop: it discards the result."""
