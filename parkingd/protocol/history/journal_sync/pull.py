"""Anti-entropy of the combined journal. In one *round* at a time, this node copies from a member.

    member  PastAsk -> PastChanges    the quarters that changed there since the last round
    store   Compare -> Wants          those that differ here
    member  PastWant -> PastPage      their counts and lines; repeated until no want is left
    store   TakePage -> Taken

Some rounds then copy the groups' totals, if this node lacks any and the member lacks fewer:

    store   CountLacking -> Lacking
    member  PastTotalsAsk -> PastTotals    repeated until a page is empty
    store   TakeTotals -> TotalsTaken

Invariants: one step is in progress at any time, so copying cannot delay the cars at the gates. A
page is stored only once this node has applied every event of its sender, so no event gets a second
journal line. A member's cursor moves only when everything before it is stored, so a round may end
at any step.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import accumulate
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.cluster_outcomes import ONLY_DISK, PastState
from parkingd.protocol.context.node_context import NodeContext, from_wire
from parkingd.protocol.history.journal_sync.sync_context import RETRY_MS, SyncContext
from parkingd.protocol.members import Member
from parkingd.protocol.values.past import (
    PAGE_PARTS_MAX,
    SUMMARIES_MAX,
    Census,
    Compare,
    CountLacking,
    Lacking,
    Part,
    PastAnswer,
    ReadTotals,
    TakeTotals,
    TotalsPage,
    TotalsTaken,
    WantedQuarter,
    Wants,
)
from parkingd.protocol.wire.messages import (
    PastAsk,
    PastChanges,
    PastPage,
    PastTotals,
    PastTotalsAsk,
    PastWant,
)
from parkingd.protocol.wire.past_arrays import GROUPS_MAX

ROUND_MS: Final = 10_000
"""The interval between routine rounds, which visit all members in turn. If halved, the idle traffic
doubles. If doubled, a line that a push has missed reaches the other nodes later."""

BUSY_LINES: Final = 100
"""The routine round is postponed if more lines than this were added between two ticks. The digests
of the current quarter then differ by the events in flight, and the round would fetch all its lines
for nothing."""

CATCHING_UP_EVENTS: Final = 2_000
"""No round runs between two nodes whose version vectors differ by more events than this. Those
events bring their own lines, so a round would copy them twice, and slow the catching up down."""

POSTPONED_MS_MAX: Final = 60_000
"""The longest time that a round is postponed because a node is busy or catching up."""

STEP_MS_MAX: Final = 10_000
"""A round is abandoned if a response, or the events of a page, take longer than this."""

TOTALS_MS: Final = 3_600_000
"""The interval at which a node looks again for totals that it lacks and a member has."""

TOTALS_STEP_MS_MAX: Final = 300_000
"""The timeout for the first page of totals, in place of `STEP_MS_MAX`. The member replays its whole
journal for that page."""

ALONE_MS: Final = 10_000
"""A node that may lack lines waits this long for a neighbour. Then it trusts its own count of cars:
see `JournalPull.census`."""

_NEVER: Final = -(2**62)

type _Request = PastAsk | PastWant | PastTotalsAsk
type _Response = PastChanges | PastPage | PastTotals
_RESPONSES: Final = (PastChanges, PastPage, PastTotals)


@dataclass(slots=True)
class _Progress:
    """How far the journal of one member was copied. Times are monotonic milliseconds."""

    epoch: int = 0
    after: int = 0
    asked_ms: int = _NEVER
    """When the last round began."""
    copied_ms: int = _NEVER
    """The start of the last round that ended with no lines left to copy."""
    totals_ms: int = _NEVER
    """The start of the last round that left no totals to copy."""
    is_filling: bool = False
    """Whether the member has reported that it is still copying journal lines from its own
    neighbours."""
    apart_since_ms: int | None = None
    """Since when the version vectors differ by more than `CATCHING_UP_EVENTS`."""


@dataclass(slots=True)
class _Round:
    name: str
    progress: _Progress
    changes: PastChanges | None = None
    wants: tuple[WantedQuarter, ...] = ()
    totals: ReadTotals | None = None
    """The page of totals that is being copied."""
    request: _Request | None = None
    """The request that awaits its response."""
    sent_ms: int = 0
    until_ms: int | None = None
    """When the current step times out; None while it waits for the store, which always answers."""


class JournalPull:
    """Runs the rounds in which this node copies journal lines and counts from its members."""

    def __init__(
        self, shared: NodeContext, sync: SyncContext, pull: Callable[[Member], None], now: Now
    ) -> None:
        """Begin with nothing copied. ``pull`` asks a member for the events that this node lacks."""
        self._shared = shared
        self._sync = sync
        self._pull = pull
        self._progress: dict[str, _Progress] = {}
        self._round: _Round | None = None
        self._page: PastPage | PastTotals | None = None
        """The page of the round, while it waits for its events."""
        self._next_round_ms = now.mono_ms + ROUND_MS
        self._journal_seq = shared.journal.used_seq
        """The highest seq of the journal at the last tick."""
        self._busy_until_ms = _NEVER
        self._missed_ms = now.mono_ms
        """When this node may last have missed lines."""
        self._has_copied = False
        """Whether a whole round has run since this node may last have missed lines."""
        self._alone_ms = now.mono_ms
        """Since when this node has had no member to ask, while it has yet to copy the journal."""
        self._is_census_due = False
        self._clock_offset_ms = now.wall_ms - now.mono_ms

    # --- progress ------------------------------------------------------------------------

    def on_lines_missed(self, now: Now) -> None:
        """Treat the journal as incomplete until it has been copied again. Call this when the node
        has received events without their journal lines, as in a snapshot."""
        self._missed_ms = self._alone_ms = now.mono_ms + 1
        self._has_copied = self._is_census_due = False

    def restart(self, now: Now) -> None:
        """Compare the whole journal with the members again, because the earlier rounds may have
        left lines out."""
        self._progress.clear()
        self._drop_round()
        self.on_lines_missed(now)

    def unread(self) -> list[Member]:
        """The neighbouring members whose journal must still be copied: it was not copied since the
        member became alive, or since this node last missed lines."""
        return [
            it
            for it in self._sync.neighbours()
            if self._of(it).copied_ms < max(it.alive_since_ms, self._missed_ms)
        ]

    def awaited(self) -> list[Member]:
        """The members whose journal this node still waits for. These are the `unread` neighbours,
        or else the neighbours whose own journal was incomplete when this node copied it."""
        return self.unread() or [it for it in self._sync.neighbours() if self._of(it).is_filling]

    def _of(self, member: Member) -> _Progress:
        return self._progress.setdefault(member.name, _Progress())

    def state(self) -> PastState:
        """Whether this node has the whole combined journal of all nodes."""
        shared = self._shared
        if shared.settings.ephemeral or shared.disk.is_failing:
            return PastState(False, "this node has no working disk")
        if awaited := self.awaited():
            return PastState(False, f"copying from {_names(awaited)}")
        peers = shared.peers_in_lot()
        if neighbours := self._sync.neighbours():
            return PastState(True, f"compared with {_names(neighbours)}")
        is_only_disk = not shared.absent_nodes() and all(it.ephemeral for it in peers)
        if shared.has_lot and is_only_disk:
            return PastState(True, ONLY_DISK)
        return PastState(False, "no other node with a disk can be reached")

    def census(self, now: Now) -> Census | None:
        """The present number of cars inside, with which the store checks the counts of the journal;
        None while this node may lack lines, or does not know the time. See `Persist.census`."""
        shared = self._shared
        if self._is_census_due and self._sync.is_usable(now):
            state = shared.replica.state
            at_ms = shared.clock.cluster_time_ms(now)
            peak = shared.journal.peak(at_ms) if state.metadata.is_likely else None
            return Census(at_ms, state.inside, peak)
        return None

    # --- rounds --------------------------------------------------------------------------

    def tick(self, now: Now) -> None:
        """Begin a round, repeat its request or abandon it. Call this about once a second."""
        shared, round_ = self._shared, self._round
        if shared.journal.used_seq - self._journal_seq > BUSY_LINES:
            self._busy_until_ms = now.mono_ms + RETRY_MS
        self._journal_seq = shared.journal.used_seq
        offset_ms = shared.clock.offset_ms(now)
        if abs(offset_ms - self._clock_offset_ms) > shared.settings.clock_spread_ms_max:
            self._clock_offset_ms = offset_ms
            self.restart(now)  # By the earlier time, lines may have seemed too old.
        elif round_ is None:
            self._begin(now)
        elif self._is_hopeless(round_, now):
            self._abandon()
        elif round_.request is not None and now.mono_ms - round_.sent_ms >= RETRY_MS:
            self._send(round_, round_.request, now)
        if not self._has_copied and self._sync.sources():
            self._alone_ms = now.mono_ms
        is_caught_up = self._has_copied or now.mono_ms - self._alone_ms >= ALONE_MS
        self._is_census_due = is_caught_up and not shared.clock.is_time_unknown(now)

    def on_pause(self, gap_ms: int) -> None:
        """Extend the timeouts by a pause of this process, which says nothing about the members."""
        self._alone_ms += gap_ms
        if self._round is not None and self._round.until_ms is not None:
            self._round.until_ms += gap_ms

    def _is_hopeless(self, round_: _Round, now: Now) -> bool:
        if round_.until_ms is None:
            return False
        member = next((it for it in self._sync.sources() if it.name == round_.name), None)
        return member is None or now.mono_ms >= round_.until_ms or self._is_catching_up(member, now)

    def _is_catching_up(self, member: Member, now: Now) -> bool:
        """Whether this node or the member lacks many events of the other, and has done so for less
        than `POSTPONED_MS_MAX`."""
        own = self._shared.replica.state.context.vector
        theirs = self._shared.durable_at(member)
        apart = sum(abs(own.get(it, 0) - theirs.get(it, 0)) for it in own.keys() | theirs.keys())
        progress = self._of(member)
        if apart <= CATCHING_UP_EVENTS:
            progress.apart_since_ms = None
            return False
        if progress.apart_since_ms is None:
            progress.apart_since_ms = now.mono_ms
        return now.mono_ms - progress.apart_since_ms < POSTPONED_MS_MAX

    def _begin(self, now: Now) -> None:
        """Begin a round with the member that has waited longest, if one is due."""
        delay_ms = POSTPONED_MS_MAX if now.mono_ms < self._busy_until_ms else 0
        is_routine = now.mono_ms >= self._next_round_ms + delay_ms
        due = self._sync.sources() if is_routine else self.awaited()
        due = [it for it in due if not self._is_catching_up(it, now)]
        if not (due and self._sync.is_usable(now)):
            return
        member = min(due, key=lambda it: self._of(it).asked_ms)
        progress = self._of(member)
        if now.mono_ms - progress.asked_ms < RETRY_MS:
            return
        if is_routine:
            self._next_round_ms = now.mono_ms + ROUND_MS
        progress.asked_ms = now.mono_ms
        self._round = _Round(member.name, progress)
        self._advance(self._round, now)

    def _advance(self, round_: _Round, now: Now) -> None:
        """Send the next request, or end the round."""
        progress = round_.progress
        changes = round_.changes
        nonce = self._shared.questions.next_nonce()
        round_.until_ms = now.mono_ms + STEP_MS_MAX
        if round_.wants:
            self._send(round_, PastWant(nonce, _first_wants(round_.wants)), now)
            return
        if round_.totals is not None:
            if round_.totals.after is None:
                round_.until_ms = now.mono_ms + TOTALS_STEP_MS_MAX
            self._send(round_, PastTotalsAsk(nonce, round_.totals), now)
            return
        if changes is not None:
            progress.epoch, progress.after = changes.epoch, changes.upto
        if changes is None or len(changes.quarters) == SUMMARIES_MAX:
            self._send(round_, PastAsk(nonce, progress.epoch, progress.after), now)
            return
        if changes.serves_totals and not changes.is_filling and self._are_totals_due(round_):
            round_.until_ms = None
            self._sync.query(CountLacking(), partial(self._on_answer, round_))
            return
        progress.copied_ms, progress.is_filling = progress.asked_ms, changes.is_filling
        self._has_copied |= progress.copied_ms >= self._missed_ms and not changes.is_filling
        self._shared.counters["past_rounds"] += 1
        self._round = None
        self._begin(now)

    def _are_totals_due(self, round_: _Round) -> bool:
        progress, member = round_.progress, self._shared.members.get(round_.name)
        assert member is not None
        due_ms = max(member.alive_since_ms, self._missed_ms, progress.asked_ms - TOTALS_MS)
        return progress.totals_ms < due_ms <= progress.asked_ms

    def _send(self, round_: _Round, request: _Request, now: Now) -> None:
        round_.request, round_.sent_ms = request, now.mono_ms
        member = self._shared.members.get(round_.name)
        assert member is not None
        self._shared.questions.expect(request.nonce, _RESPONSES, partial(self._on_response, round_))
        self._shared.outbox.send(member.link, request)

    def _abandon(self) -> None:
        self._shared.counters["past_rounds_failed"] += 1
        self._drop_round()

    def _drop_round(self) -> None:
        self._shared.questions.close_all(_RESPONSES)
        self._round = self._page = None

    def _on_response(self, round_: _Round, member: Member, response: _Response, now: Now) -> None:
        if member.name != round_.name or not _answers(response, round_.request):
            return
        self._shared.questions.close(response.nonce)
        round_.request = None
        if isinstance(response, PastPage | PastTotals):
            self._page = response
            self.take_if_covered(now)
            if self._page is not None:
                self._pull(member)
            return
        round_.changes, round_.until_ms = response, None
        if response.quarters:
            compare = Compare(response.quarters, self._sync.oldest_ms(now))
            self._sync.query(compare, partial(self._on_answer, round_))
        else:
            self._advance(round_, now)

    def take_if_covered(self, now: Now) -> None:
        """Store the waiting page if all its events have been applied."""
        round_, page = self._round, self._page
        if round_ is None or page is None:
            return
        context = self._shared.replica.state.context
        if self._sync.is_usable(now) and context.covers(from_wire(page.context)):
            round_.until_ms = None
            self._page = None
            if isinstance(page, PastTotals):
                self._take_totals(round_, page.page, now)
                return
            round_.wants = _remaining(round_.wants, page.parts)
            self._sync.take(page.parts, now, partial(self._on_answer, round_))

    def _take_totals(self, round_: _Round, page: TotalsPage, now: Now) -> None:
        asked = round_.totals
        assert asked is not None
        is_first = asked.after is None
        if self._missed_ms > round_.progress.asked_ms:
            self._abandon()  # The totals may include lines that are still to be copied.
            return
        round_.totals = asked._replace(after=page.rows[-1][:2]) if page.rows else None
        if is_first and not page.rows:
            self._on_answer(round_, TotalsTaken(is_torn=False), now)
        else:
            self._sync.query(TakeTotals(page, is_first), partial(self._on_answer, round_))

    def _on_answer(self, round_: _Round, answer: PastAnswer | None, now: Now) -> None:
        if round_ is not self._round:
            return
        match answer:
            case None | TotalsTaken(is_torn=True):
                self._abandon()
                return
            case Wants(wants=wants):
                round_.wants = wants
            case Lacking(quarters=quarters) if quarters:
                round_.totals = ReadTotals(quarters, self._sync.oldest_ms(now))
            case Lacking() | TotalsTaken() if round_.totals is None:
                round_.progress.totals_ms = round_.progress.asked_ms
            case _:
                pass
        self._advance(round_, now)


def _answers(response: _Response, request: _Request | None) -> bool:
    """Whether this response fits the request, and advances the round."""
    match request, response:
        case PastAsk(), PastChanges():
            is_stuck = response.epoch == request.epoch and response.upto <= request.after
            return not (is_stuck and response.quarters)
        case PastWant(), PastPage():
            quarters = [part.quarter for part in response.parts]
            asked = [want.quarter for want in request.wants[: len(quarters)]]
            return quarters == asked and _remaining(request.wants, response.parts) != request.wants
        case PastTotalsAsk(), PastTotals():
            after, rows = request.query.after, response.page.rows
            return not (after and rows and rows[-1][:2] <= after)
        case _:
            return False


def _first_wants(wants: tuple[WantedQuarter, ...]) -> tuple[WantedQuarter, ...]:
    """The first of the wanted quarter-hours, as many as fit into one request. Each carries the
    digests of its groups of journal lines. If a digest does not fit, the member sends that group's
    lines even if this node has them."""
    first = [
        want._replace(groups=want.groups and want.groups[:GROUPS_MAX])
        for want in wants[:PAGE_PARTS_MAX]
    ]
    totals = accumulate(len(want.groups or ()) for want in first)
    return tuple(want for want, total in zip(first, totals, strict=True) if total <= GROUPS_MAX)


def _remaining(
    wants: tuple[WantedQuarter, ...], parts: tuple[Part, ...]
) -> tuple[WantedQuarter, ...]:
    """The quarter-hours that are still wanted after these parts have arrived."""
    answered = zip(wants, parts, strict=False)
    begun = [want._replace(after=part.next) for want, part in answered if part.next is not None]
    return (*begun, *wants[len(parts) :])


def _names(members: list[Member]) -> str:
    return ", ".join(sorted(it.name for it in members))
