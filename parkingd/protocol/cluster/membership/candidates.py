"""The table of candidate addresses, with the state and the hello schedule of each.

Discovery proposes addresses, and members gossip the addresses of other members. Each address gets
hellos with exponential backoff until a node responds. The table is bounded. When it is full, a new
candidate is queued until it can replace an incompatible node, or an address that has not answered
`TURN_HELLOS` hellos. When a member falls silent, hellos to its address resume.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.cluster_outcomes import CandidateList, CandidateRow
from parkingd.protocol.api.facts import Candidate, ConnectionFailed, LinkFailure, LookUp
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, DEAD, LEFT, SUSPECT
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX, CANDIDATES_WAITING_MAX, LOOK_UPS_MAX

STATE_TRYING = "trying"
STATE_CONNECTED = "connected"
STATE_SELF = "self"

CONFIGURED_SOURCES: Final = ("static", "srv")
"""The sources whose addresses the operator has configured."""

_SILENT = (SUSPECT, DEAD)
_UNREACHED = (STATE_TRYING, LinkFailure.REFUSED.value, LinkFailure.TIMEOUT.value)

TURN_HELLOS: Final = 5
"""The number of hellos that a candidate gets before a queued one may replace it; they take 8 s. If
halved, a turn takes 2 s, and a node that starts slowly is missed until its next turn. If doubled, a
turn takes 30 s, because of the backoff."""


@dataclass(slots=True)
class CandidateEntry:
    """One candidate address and its connection state."""

    address: Address
    source: str
    name: str | None
    state: str
    detail: str
    next_ms: int
    """When the next hello is due, in monotonic milliseconds."""
    backoff_ms: int
    attempts: int = 0
    last_hello_ms: int = 0
    """When the last hello was sent, in monotonic milliseconds."""
    dialled: bool = True
    """Whether hellos are sent to this address. They are not if the source reports that the node has
    another cluster, cookie or version."""
    is_listening: bool = False
    """Whether the last probe has found a node at this address, although it is not dialled."""
    origin: str = ""
    """The source's query and its result."""
    is_configured: bool = False
    """Whether one of the `CONFIGURED_SOURCES` has proposed it. `source` is only the first one."""


class Candidates:
    """The candidate addresses, and the lookups that returned none."""

    def __init__(self, shared: NodeContext, send_hello: Callable[[Address, Now], None]) -> None:
        """Begin with an empty table. ``send_hello`` sends a hello to an address."""
        self._shared = shared
        self._book = shared.address_book
        self._send_hello = send_hello
        self._entries: dict[Address, CandidateEntry] = {}
        self._waiting: dict[Address, Candidate] = {}
        """The queue of candidates that did not fit into the table."""
        self._lookups: dict[tuple[str, str], tuple[LookUp, int]] = {}
        """(source, query) -> the failure, and when it was last seen, in monotonic ms."""
        self._due_ms: int | None = None
        self._has_changed = False
        """The table or a member has changed since the last scan by `send_due_hellos`."""
        self._lot = shared.lot
        """This node's lot at the last scan."""

    # --- input from discovery and gossip -------------------------------------------------

    def propose(self, candidate: Candidate, now: Now) -> None:
        """Add an address that a source has found, or remove one that it has withdrawn."""
        self._has_changed = True
        known = self._entries.get(candidate.address)
        if candidate.gone:
            self._waiting.pop(candidate.address, None)
            if self._book.holds(candidate.address):
                return  # A missing member may come back there, so the address stays.
            if known is not None and known.state != STATE_CONNECTED:
                del self._entries[candidate.address]
            return
        if known is None:
            is_full = len(self._entries) >= CANDIDATES_MAX
            if is_full and (self._waiting or not self._make_room()):
                self._enqueue(candidate)
                return
            known = CandidateEntry(
                candidate.address,
                candidate.source,
                candidate.name,
                STATE_TRYING,
                "",
                now.mono_ms,
                self._shared.settings.hello_retry_ms,
            )
            self._entries[candidate.address] = known
            self._due_ms = now.mono_ms
        known.is_configured |= candidate.source in CONFIGURED_SOURCES
        known.name = candidate.name or known.name
        known.origin = candidate.detail or known.origin
        known.dialled = candidate.mismatch is None
        if candidate.mismatch is not None:
            known.state = candidate.mismatch.value
            known.detail = "according to its announcement"

    def on_gossip(self, address: Address, name: str, now: Now, interval_ms: int = 0) -> None:
        """Handle a report from the member ``name`` that a node listens at this address.

        The node that was known there may have moved, and a node that did not respond may respond
        now. So the next hello is sent soon, without the long backoff of a dead address.
        ``interval_ms``: the least time since the last hello; 0: the usual retry interval.
        """
        self.propose(Candidate(address, f"from {name}"), now)
        known = self._entries.get(address)
        if known is None or not known.dialled or known.state == STATE_SELF:
            return
        member = self._shared.members.get(known.name or "")
        is_elsewhere = member is not None and member.address != address
        if known.state == STATE_CONNECTED and not is_elsewhere:
            return
        interval_ms = interval_ms or self._shared.settings.hello_retry_ms
        if now.mono_ms - known.last_hello_ms >= interval_ms:
            if known.state == STATE_CONNECTED:
                known.state, known.name = STATE_TRYING, None
            known.next_ms = self._due_ms = now.mono_ms

    def on_request_from(self, host: str, name: str, now: Now) -> None:
        """Handle a request from a node that has admitted this one, but whose hello reply was lost.
        The node that was known at that host may have moved, so its addresses get a hello."""
        for address in [address for address in self._entries if address.host == host]:
            self.on_gossip(address, name, now)

    def _enqueue(self, candidate: Candidate) -> None:
        """Queue a candidate, unless the queue is full or the candidate is incompatible."""
        is_known = candidate.address in self._waiting
        has_room = len(self._waiting) < CANDIDATES_WAITING_MAX and candidate.mismatch is None
        if is_known or has_room:
            self._waiting[candidate.address] = candidate
        else:
            self._shared.counters["candidates_refused"] += 1

    def _make_room(self) -> bool:
        """Evict an address that needs no more hellos, or else one that has not answered
        `TURN_HELLOS` hellos. Returns False if there is neither."""
        for entry in self._entries.values():
            if self._is_obsolete(entry):
                del self._entries[entry.address]
                return True
        for address, tried in self._entries.items():
            if tried.attempts >= TURN_HELLOS and tried.state not in (STATE_CONNECTED, STATE_SELF):
                del self._entries[address]
                self._enqueue(Candidate(address, tried.source, tried.name, detail=tried.origin))
                return True
        return False

    def _is_obsolete(self, entry: CandidateEntry) -> bool:
        """Whether this address needs no more hellos: its node is incompatible, or the member that
        responded there has left or moved."""
        if not entry.dialled or entry.state != STATE_CONNECTED:
            return not entry.dialled
        member = self._shared.members.get(entry.name or "")
        if member is None or member.state is LEFT:
            return True
        return member.address != entry.address

    def _admit_queued(self, now: Now) -> None:
        for address in list(self._waiting):
            if len(self._entries) >= CANDIDATES_MAX and not self._make_room():
                return
            self.propose(self._waiting.pop(address), now)

    def failed(self, fact: ConnectionFailed) -> None:
        """Record that a link broke or could not be established."""
        self._has_changed = True
        known = self._entries.get(fact.address)
        if known is not None and not known.dialled:
            known.is_listening = fact.failure is LinkFailure.OTHER_COOKIE
        elif known is not None and known.state != STATE_SELF:
            known.state = fact.failure.value
            known.detail = {
                LinkFailure.REFUSED: "nobody listens there",
                LinkFailure.TIMEOUT: "no answer",
                LinkFailure.OTHER_COOKIE: "handshake failed: different cookie or cluster",
                LinkFailure.PROTOCOL_VERSION: "the node uses a different protocol version",
                LinkFailure.OTHER_CLUSTER: "the node belongs to a different cluster",
                LinkFailure.OTHER_ADMISSION: "the node uses a different --admission",
            }[fact.failure]

    @property
    def is_any_silent(self) -> bool:
        """Whether some hello has neither been answered nor failed yet."""
        return any(g.state == STATE_TRYING and g.dialled for g in self._entries.values())

    @property
    def is_any_unreached(self) -> bool:
        """Whether some address that has not responded may belong to a node of this cluster that is
        not a member yet."""
        get, name = self._shared.members.get, self._shared.settings.name
        return any(
            it.dialled and it.state in _UNREACHED and it.name != name and not get(it.name or "")
            for it in self._entries.values()
        )

    @property
    def entries(self) -> Iterable[CandidateEntry]:
        """Every entry of the table."""
        return self._entries.values()

    @property
    def failed_sources(self) -> set[str]:
        """The sources with a lookup that found no addresses."""
        return {source for source, _ in self._lookups}

    def in_handshake(self, now: Now) -> bool:
        """Whether a candidate has just been sent its first hellos and may still respond."""
        timeout = self._shared.settings.request_timeout_ms
        return any(
            g.state == STATE_TRYING
            and g.dialled
            and g.attempts <= 2
            and now.mono_ms < g.next_ms + timeout
            for g in self._entries.values()
        )

    def looked_up(self, fact: LookUp, now: Now) -> None:
        """Record that a lookup has failed, or has succeeded after an earlier failure."""
        key = (fact.source, fact.question)
        if fact.gone:
            self._lookups.pop(key, None)
        elif key in self._lookups or len(self._lookups) < LOOK_UPS_MAX:
            self._lookups[key] = (fact, now.mono_ms)
        else:
            self._shared.counters["look_ups_refused"] += 1

    def listed(self, now: Now) -> CandidateList:
        """The rows of `discover`: the addresses with their states, then the failed lookups."""
        entries = sorted(self._entries.values(), key=lambda g: (str(g.address), g.source))
        rows = [
            CandidateRow(
                g.source,
                str(g.address),
                g.name,
                g.state,
                "; ".join(part for part in (g.origin, g.detail) if part),
            )
            for g in entries
        ]
        for _, (lookup, at_ms) in sorted(self._lookups.items()):
            ago = f"last asked {(now.mono_ms - at_ms) / 1000:.0f} s ago"
            detail = f"{lookup.detail}; {ago}"
            rows.append(CandidateRow(lookup.source, lookup.question, None, lookup.state, detail))
        return CandidateList(tuple(rows))

    # --- the state of an address ---------------------------------------------------------

    def resend_hello(self, address: Address, changed_ms: int, now: Now) -> None:
        """Send another hello to this address if the last one was sent before ``changed_ms``."""
        entry = self._entries.get(address)
        if entry is not None and 0 < entry.last_hello_ms < changed_ms:
            entry.last_hello_ms = now.mono_ms
            self._send_hello(address, now)

    def name_at(self, address: Address) -> str | None:
        """The name of the node at this address, if a source or the node itself has reported it."""
        entry = self._entries.get(address)
        return entry.name if entry is not None else None

    def is_taken(self, address: Address) -> bool:
        """Whether this address belongs to this node or to a live member."""
        entry = self._entries.get(address)
        if entry is not None and entry.state == STATE_SELF:
            return True
        member = self._shared.members.at(address)
        return member is not None and member.state is ALIVE

    def mark(self, address: Address, state: str, detail: str) -> None:
        """Set the state and detail of an address, if it is in the table."""
        self._has_changed = True
        entry = self._entries.get(address)
        if entry is not None:
            entry.state, entry.detail = state, detail

    def connected(self, address: Address, name: str) -> None:
        """Record that the member at this address has sent a hello or a hello reply."""
        self._has_changed = True
        settings = self._shared.settings
        entry = self._entries.get(address)
        if entry is None:
            if len(self._entries) >= CANDIDATES_MAX and not self._make_room():
                return
            entry = CandidateEntry(address, "hello", name, STATE_CONNECTED, "", 0, 0)
            self._entries[address] = entry
        entry.state, entry.detail, entry.name = STATE_CONNECTED, "", name
        entry.attempts, entry.backoff_ms = 0, settings.hello_retry_ms

    def check_soon(self) -> None:
        """Schedule a scan, because a member fell silent, came back or left."""
        self._has_changed = True

    # --- time ----------------------------------------------------------------------------

    def send_due_hellos(self, now: Now) -> None:
        """Send a hello to every address that is due."""
        if self._waiting:
            self._admit_queued(now)
        lot, get, due_ms = self._shared.lot, self._shared.members.get, self._due_ms
        is_due = due_ms is not None and now.mono_ms >= due_ms
        if not is_due and not self._has_changed and lot == self._lot:
            return
        self._has_changed, self._lot, due_ms = False, lot, None
        for entry in self._entries.values():
            if entry.state == STATE_CONNECTED:
                member = get(entry.name or "")
                if member is not None and member.state is ALIVE and member.lot == lot:
                    continue  # The usual case: no hello is needed.
            if not self._needs_hello(entry):
                continue
            if now.mono_ms >= entry.next_ms:
                self._retry_hello(entry, now)
            due_ms = entry.next_ms if due_ms is None else min(due_ms, entry.next_ms)
        self._due_ms = due_ms

    def _retry_hello(self, entry: CandidateEntry, now: Now) -> None:
        entry.attempts += 1
        entry.last_hello_ms = now.mono_ms
        entry.next_ms = now.mono_ms + entry.backoff_ms
        backoff_ms_max = self._shared.settings.hello_retry_ms_max
        entry.backoff_ms = min(2 * entry.backoff_ms, backoff_ms_max)
        self._note_silence(entry)
        self._send_hello(entry.address, now)

    def _note_silence(self, entry: CandidateEntry) -> None:
        member = self._shared.members.get(entry.name or "")
        is_silent = member is not None and member.state in _SILENT
        if entry.state == STATE_CONNECTED and is_silent:
            entry.state, entry.detail = STATE_TRYING, "the node stopped responding"

    def _needs_hello(self, entry: CandidateEntry) -> bool:
        if not entry.dialled or entry.state == STATE_SELF:
            return False
        if entry.state != STATE_CONNECTED:
            return True
        member = self._shared.members.get(entry.name or "")
        if member is None or member.state is LEFT:
            return False
        if member.address != entry.address:
            return member.state in _SILENT  # A second address of the same node.
        # A member of another lot gets hellos too, because the hello that carried either side's lot
        # id may have been lost.
        return member.state in _SILENT or member.lot != self._shared.lot

    def next_deadline(self, now_ms: int) -> int | None:
        """When the next hello is due, in monotonic milliseconds, as of the last
        `send_due_hellos`."""
        return self._due_ms
