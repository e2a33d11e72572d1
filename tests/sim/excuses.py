"""The cases in which a checker does not apply its strict rule, and how often each one occurs.

Every excuse is a limit of a promise. Its value is the wording of that limit in docs/promises.md,
and a test checks that the page has it. A checker skips or weakens a rule only through `Excuses`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import Enum, unique

from tests.sim.history import Violation


@unique
class Excuse(Enum):
    """A limit of a promise that a checker respects."""

    # P2
    LOST_DISK = "The disk that acknowledged it must survive"

    TOO_OLD = "An import skips entries that are older than the exits that the node still knows"

    # P3
    UNCORRECTED_CLOCK = "A machine that recorded with a wrong clock must run until the clock is"
    REPORTED_TIME = "the daemon must keep running too"
    LOST_RESTAMP = "its disk must survive until another node has the repaired times"
    READ_APART = "Two readings of one car are a conflict if neither node knew of the other reading"
    UNMET_REREAD = "in between was recorded by a node whose address this one does not know"
    UNUSED_ADMISSION = "A car that was admitted but did not drive in stays recorded"

    # P5
    HEAVY_LOSS = "A network that loses more than one message in twenty can move gates needlessly"
    LOSS = "Every lost message can add a retry to that time"
    LASTING_FAULT = "The time of P5 starts only when such a fault has ended"
    LOST_HELLOS = "Nodes may also take longer to connect"
    UNANSWERED_CAR = "a node takes a gate over if its owner has not answered a car for 2.4 s"
    UNDISCOVERED = "A node that knows no address of the owner may claim its gates"
    ONE_WAY_LINK = "A gate can lack an owner while a link works in one direction only"
    LATE_SUSPICION = "a node that is cut off may need up to 3 s more"
    THINNED_HEARTBEATS = "a node that its members cannot hear may take them for dead"

    # P7
    RULE_UNKNOWN = "Every node must have received the rule"

    # P12
    NO_WAY_TO_RELAY = "A node that knows of the decision must live and reach the relay"

    # P13 and P14
    AWAITED_BARRIER = "At a gate with a barrier the response also waits for the relay"
    NOT_SERVING = "A node is healthy if it may serve gates"
    NO_HEALTHY_MEMBER = "The members that the node hears must be healthy and hear it too"
    LOST_DELEGATION = "and no lost message"
    CLOCK_SET_BACK = "Requests may fail for some seconds after the clock of the node is set back"
    SLOW_COMMIT = "The time assumes commits of at most 0.15 s"

    # P16
    INEXACT_PEAK = "After a fault, peaks can be wrong by some cars"
    EXPIRED_PEAK = "A line that arrives after its quarter of an hour has expired"
    MISDATED_LINE = "A line with a wrong time can be missing from the counts, or count twice"
    EXPIRED_APART = "Lines that expire before they have reached every node"
    ERASED_REPEAT = "counts twice if its plate is forgotten before any node has both lines"

    # Others
    MERGE_RESTART = "at least one node of the larger lot must keep running until the merge is over"


class Tally(Counter[tuple[Excuse, str]]):
    """(excuse, "granted" or "needed") -> a count."""

    def lines(self) -> Iterable[str]:
        """A table with a row for every excuse."""
        yield f"{'excuse':<24}{'granted':>9}{'needed':>9}"
        for excuse in Excuse:
            granted, needed = self[excuse, "granted"], self[excuse, "needed"]
            yield f"{excuse.name.lower().replace('_', '-'):<24}{granted:>9}{needed:>9}"


class Excuses:
    """Counts the excuses of one run."""

    def __init__(self) -> None:
        self.tally = Tally()

    def grant(self, excuse: Excuse, *, is_needed: bool) -> None:
        """Count one use of the excuse. ``is_needed`` means that the strict rule fails here."""
        self.tally[excuse, "granted"] += 1
        self.tally[excuse, "needed"] += is_needed

    @contextmanager
    def under(self, excuse: Excuse | None) -> Iterator[None]:
        """Run a strict check. With an excuse, a `Violation` is counted instead of raised."""
        if excuse is None:
            yield
            return
        try:
            yield
        except Violation:
            self.grant(excuse, is_needed=True)
        else:
            self.grant(excuse, is_needed=False)
