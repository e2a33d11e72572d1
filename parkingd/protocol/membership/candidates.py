"""The table of candidate addresses: when each is greeted, and what became of it.

How it works. Discovery proposes addresses, and members propose the addresses of other members. Each
address gets a hello, again and again with growing pauses, until a node answers. The table is
bounded. A candidate that finds the table full waits until it can take the place of another one: of
a node that belongs elsewhere, or of an address that has had its turn. A member that falls silent is
greeted again at its address.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.outcomes import CandidateList, CandidateRow
from parkingd.protocol.facts import Candidate, ConnectionFailed, LinkFailure, LookUp
from parkingd.protocol.limits import CANDIDATES_MAX, CANDIDATES_WAITING_MAX, LOOK_UPS_MAX
from parkingd.protocol.members import ALIVE, DEAD, LEFT, SUSPECT
from parkingd.protocol.membership.address_book import AddressBook
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.wire.messages import Address

STATE_TRYING = "trying"
STATE_CONNECTED = "connected"
STATE_SELF = "self"

_SILENT = (SUSPECT, DEAD)

TURN_HELLOS: Final = 5
"""While other candidates wait for a place, each one gets this number of hellos in its turn, which
takes 8 s. Half: 2 s, and a node that starts slowly is missed until its next turn. Double: a turn
takes 30 s, because the pauses grow."""


@dataclass(slots=True)
class Greeting:
    """One candidate address and what became of it."""

    address: Address
    source: str
    name: str | None
    state: str
    detail: str
    next_ms: int
    """When to greet this address next, in monotonic milliseconds."""
    pause_ms: int
    asked: int = 0
    greeted_ms: int = 0
    """When this address was greeted last, in monotonic milliseconds."""
    dialled: bool = True
    """False: the source says already that the node there has another cluster, cookie or version."""
    origin: str = ""
    """The question and the answer of the source."""


class Candidates:
    """The addresses, and the look-ups that gave none."""

    def __init__(
        self, shared: NodeContext, book: AddressBook, greet: Callable[[Address, Now], None]
    ) -> None:
        """``greet``: send a hello to this address."""
        self._shared = shared
        self._book = book
        self._greet = greet
        self._greetings: dict[Address, Greeting] = {}
        self._waiting: dict[Address, Candidate] = {}
        """Candidates that have found the table full, in the order of their turns."""
        self._look_ups: dict[tuple[str, str], tuple[LookUp, int]] = {}
        """(source, question) -> the failure, and when it was last seen, in monotonic ms."""
        self._due_ms: int | None = None
        self._is_news = False
        """The table or a member has changed since `greet_due` last looked."""
        self._lot = shared.lot
        """The own lot at that time."""

    # --- what others say of addresses ----------------------------------------------------

    def propose(self, candidate: Candidate, now: Now) -> None:
        """A source has found this address, or has withdrawn it."""
        self._is_news = True
        known = self._greetings.get(candidate.address)
        if candidate.gone:
            self._waiting.pop(candidate.address, None)
            if self._book.holds(candidate.address):
                return  # A missing member may come back there, so the address stays.
            if known is not None and known.state != STATE_CONNECTED:
                del self._greetings[candidate.address]
            return
        if known is None:
            is_full = len(self._greetings) >= CANDIDATES_MAX
            if is_full and (self._waiting or not self._make_room()):
                self._wait(candidate)
                return
            known = Greeting(
                candidate.address,
                candidate.source,
                candidate.name,
                STATE_TRYING,
                "",
                now.mono_ms,
                self._shared.settings.hello_retry_ms,
            )
            self._greetings[candidate.address] = known
            self._due_ms = now.mono_ms
        known.name = candidate.name or known.name
        known.origin = candidate.detail or known.origin
        known.dialled = candidate.mismatch is None
        if candidate.mismatch is not None:
            known.state = candidate.mismatch.value
            known.detail = "its announcement says so"

    def told(self, address: Address, name: str, now: Now) -> None:
        """The member ``name`` says that a node listens at this address.

        The node that we knew there may have moved, and a node that has not answered us may answer
        now. So the address is greeted soon, and not after the long pause of a dead address.
        """
        self.propose(Candidate(address, f"from {name}"), now)
        known = self._greetings.get(address)
        if known is None or not known.dialled or known.state == STATE_SELF:
            return
        member = self._shared.members.get(known.name or "")
        is_elsewhere = member is not None and member.address != address
        if known.state == STATE_CONNECTED and not is_elsewhere:
            return
        if now.mono_ms - known.greeted_ms >= self._shared.settings.hello_retry_ms:
            if known.state == STATE_CONNECTED:
                known.state, known.name = STATE_TRYING, None
            known.next_ms = self._due_ms = now.mono_ms

    def asked_from(self, host: str, name: str, now: Now) -> None:
        """A node at this host has met us, but its answer was lost, so we have not met that node.
        The node that we knew at this host may have moved."""
        for address in [address for address in self._greetings if address.host == host]:
            self.told(address, name, now)

    def _wait(self, candidate: Candidate) -> None:
        """Keep this candidate until it is its turn. A candidate that is not to be greeted gets
        none."""
        is_known = candidate.address in self._waiting
        has_room = len(self._waiting) < CANDIDATES_WAITING_MAX and candidate.mismatch is None
        if is_known or has_room:
            self._waiting[candidate.address] = candidate
        else:
            self._shared.counters["candidates_refused"] += 1

    def _make_room(self) -> bool:
        """Free the place of an address that is not greeted any more, else of one that has had its
        turn. False if there is none."""
        for greeting in self._greetings.values():
            if self._is_over(greeting):
                del self._greetings[greeting.address]
                return True
        for address, tried in self._greetings.items():
            if tried.asked >= TURN_HELLOS and tried.state not in (STATE_CONNECTED, STATE_SELF):
                del self._greetings[address]
                self._wait(Candidate(address, tried.source, tried.name, detail=tried.origin))
                return True
        return False

    def _is_over(self, greeting: Greeting) -> bool:
        """Whether this address need not be greeted any more: the node there belongs elsewhere, or
        the member that answered there has left or moved."""
        if not greeting.dialled or greeting.state != STATE_CONNECTED:
            return not greeting.dialled
        member = self._shared.members.get(greeting.name or "")
        if member is None or member.state is LEFT:
            return True
        return member.address != greeting.address

    def _take_turns(self, now: Now) -> None:
        for address in list(self._waiting):
            if len(self._greetings) >= CANDIDATES_MAX and not self._make_room():
                return
            self.propose(self._waiting.pop(address), now)

    def failed(self, fact: ConnectionFailed) -> None:
        """A link broke or never came up."""
        self._is_news = True
        known = self._greetings.get(fact.address)
        if known is not None and known.state != STATE_SELF and known.dialled:
            known.state = fact.failure.value
            known.detail = {
                LinkFailure.REFUSED: "nobody listens there",
                LinkFailure.TIMEOUT: "no answer",
                LinkFailure.OTHER_COOKIE: "the handshake failed: another cookie or cluster",
                LinkFailure.PROTOCOL_VERSION: "it speaks another protocol version",
                LinkFailure.OTHER_CLUSTER: "it belongs to another cluster",
                LinkFailure.OTHER_ADMISSION: "it was started with another --admission",
            }[fact.failure]

    @property
    def is_any_silent(self) -> bool:
        """Whether a greeted address has neither answered nor failed yet."""
        return any(g.state == STATE_TRYING and g.dialled for g in self._greetings.values())

    @property
    def greetings(self) -> Iterable[Greeting]:
        """Every address in the table, and what became of it."""
        return self._greetings.values()

    @property
    def has_failed_look_ups(self) -> bool:
        """Whether a source got no addresses for a name that it was given."""
        return bool(self._look_ups)

    def in_handshake(self, now: Now) -> bool:
        """Whether a candidate was greeted for the first time and may still answer."""
        timeout = self._shared.settings.request_timeout_ms
        return any(
            g.state == STATE_TRYING
            and g.dialled
            and g.asked <= 2
            and now.mono_ms < g.next_ms + timeout
            for g in self._greetings.values()
        )

    def looked_up(self, fact: LookUp, now: Now) -> None:
        """A source got no addresses for a name, or has got them after an earlier failure."""
        key = (fact.source, fact.question)
        if fact.gone:
            self._look_ups.pop(key, None)
        elif key in self._look_ups or len(self._look_ups) < LOOK_UPS_MAX:
            self._look_ups[key] = (fact, now.mono_ms)
        else:
            self._shared.counters["look_ups_refused"] += 1

    def listed(self, now: Now) -> CandidateList:
        """For `discover`: addresses and what became of them, then look-ups that failed."""
        greetings = sorted(self._greetings.values(), key=lambda g: (str(g.address), g.source))
        rows = [
            CandidateRow(
                g.source,
                str(g.address),
                g.name,
                g.state,
                "; ".join(said for said in (g.origin, g.detail) if said),
            )
            for g in greetings
        ]
        for _, (look_up, at_ms) in sorted(self._look_ups.items()):
            ago = f"last asked {(now.mono_ms - at_ms) / 1000:.0f} s ago"
            detail = f"{look_up.detail}; {ago}"
            rows.append(CandidateRow(look_up.source, look_up.question, None, look_up.state, detail))
        return CandidateList(tuple(rows))

    # --- what became of them -------------------------------------------------------------

    def greet_after(self, address: Address, news_ms: int, now: Now) -> None:
        """Greet this address once more if the last hello from here left before ``news_ms``."""
        greeting = self._greetings.get(address)
        if greeting is not None and 0 < greeting.greeted_ms < news_ms:
            greeting.greeted_ms = now.mono_ms
            self._greet(address, now)

    def name_at(self, address: Address) -> str | None:
        """The name of the node at this address, if any source or the node itself has said it."""
        greeting = self._greetings.get(address)
        return greeting.name if greeting is not None else None

    def is_taken(self, address: Address) -> bool:
        """Whether this node itself or a living member answers at this address."""
        greeting = self._greetings.get(address)
        if greeting is not None and greeting.state == STATE_SELF:
            return True
        member = self._shared.members.at(address)
        return member is not None and member.state is ALIVE

    def mark(self, address: Address, state: str, detail: str) -> None:
        """Show this state and detail for the address, if it is in the table."""
        self._is_news = True
        greeting = self._greetings.get(address)
        if greeting is not None:
            greeting.state, greeting.detail = state, detail

    def connected(self, address: Address, name: str) -> None:
        """This member has answered from this address, or has greeted us."""
        self._is_news = True
        settings = self._shared.settings
        greeting = self._greetings.get(address)
        if greeting is None:
            if len(self._greetings) >= CANDIDATES_MAX and not self._make_room():
                return
            greeting = Greeting(address, "hello", name, STATE_CONNECTED, "", 0, 0)
            self._greetings[address] = greeting
        greeting.state, greeting.detail, greeting.name = STATE_CONNECTED, "", name
        greeting.asked, greeting.pause_ms = 0, settings.hello_retry_ms

    def look_soon(self) -> None:
        """A member fell silent, came back or left."""
        self._is_news = True

    # --- time ----------------------------------------------------------------------------

    def greet_due(self, now: Now) -> None:
        """Greet every address that is due."""
        if self._waiting:
            self._take_turns(now)
        lot, get, due_ms = self._shared.lot, self._shared.members.get, self._due_ms
        is_due = due_ms is not None and now.mono_ms >= due_ms
        if not is_due and not self._is_news and lot == self._lot:
            return
        self._is_news, self._lot, due_ms = False, lot, None
        for greeting in self._greetings.values():
            if greeting.state == STATE_CONNECTED:
                member = get(greeting.name or "")
                if member is not None and member.state is ALIVE and member.lot == lot:
                    continue  # The usual case: there is no reason to greet it.
            if not self._is_open(greeting):
                continue
            if now.mono_ms >= greeting.next_ms:
                self._greet_again(greeting, now)
            due_ms = greeting.next_ms if due_ms is None else min(due_ms, greeting.next_ms)
        self._due_ms = due_ms

    def _greet_again(self, greeting: Greeting, now: Now) -> None:
        greeting.asked += 1
        greeting.greeted_ms = now.mono_ms
        greeting.next_ms = now.mono_ms + greeting.pause_ms
        pause_ms_max = self._shared.settings.hello_retry_ms_max
        greeting.pause_ms = min(2 * greeting.pause_ms, pause_ms_max)
        self._note_silence(greeting)
        self._greet(greeting.address, now)

    def _note_silence(self, greeting: Greeting) -> None:
        member = self._shared.members.get(greeting.name or "")
        is_silent = member is not None and member.state in _SILENT
        if greeting.state == STATE_CONNECTED and is_silent:
            greeting.state, greeting.detail = STATE_TRYING, "it fell silent"

    def _is_open(self, greeting: Greeting) -> bool:
        if not greeting.dialled or greeting.state == STATE_SELF:
            return False
        if greeting.state != STATE_CONNECTED:
            return True
        member = self._shared.members.get(greeting.name or "")
        if member is None or member.state is LEFT:
            return False
        if member.address != greeting.address:
            return member.state in _SILENT  # Another way to the same node.
        # A member of another lot is greeted too: the hello that told it our lot, or us its lot, may
        # have been lost.
        return member.state in _SILENT or member.lot != self._shared.lot

    def next_deadline(self, now_ms: int) -> int | None:
        """When the next address is due, in monotonic milliseconds, as `greet_due` last saw it."""
        return self._due_ms
