"""The cases in which a checker does not apply its strict rule, and how often each one occurs.

Every excuse is a limit of a promise. Its value is the wording of that limit in
docs/internals/promises.md, and a test checks that the page has it. A checker skips or weakens a
rule only through `Excuses`.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import Enum, unique
from typing import Final

from tests.sim.options import Tier
from tests.sim.safety.history import Violation


@unique
class Excuse(Enum):
    """A limit of a promise that a checker respects."""

    LOST_DISK = "The disk that acknowledged it must survive"
    WRONG_CLOCK = "The repair has limits"
    LATE_RECORD = "can get the wrong order against another record of the same car"
    QUICK_RETURN = "the third passage can be taken for a second reading of the first"
    READ_APART = "Two readings of one car are a conflict if neither node knew of the other reading"
    UNUSED_ADMISSION = "A car that was admitted but did not drive in stays recorded"
    ADMITTED_COPY = "one copy of a request is denied, and a later copy is admitted"
    HELD_OPEN = "a hold also records a denied car that has left"
    LOSS = "Every lost message can add a retry"
    UNHEALTHY = "The deadlines apply to healthy nodes"
    UNCONNECTED = "until discovery connects them, both sides serve every gate"
    BROKEN_LINK = "A gate can lack an owner while single links are broken"
    LARGE_CLUSTER = "With more than 20 members, a failover may take 3 s longer"
    NO_WAY_TO_RELAY = "A node that knows of the decision must live and reach the relay"
    INEXACT_PEAK = "After a fault, peaks can be wrong by some cars"
    DELETED_LINE = "A line that expires or is erased before every node has it"
    SPLIT_READING = "only one of two nodes takes a misreading for a second reading"
    ERASED_AND_IMPORTED = "a recorded stay is imported again after its plate was erased"


WITHOUT_FAULT: Final = frozenset(
    {Excuse.ADMITTED_COPY, Excuse.HELD_OPEN, Excuse.SPLIT_READING, Excuse.ERASED_AND_IMPORTED}
)
"""The limits that need no fault of a machine or of the network."""


class Tally(Counter[tuple[Excuse, str]]):
    """(excuse, "granted" or "needed") -> a count."""

    def limits_met(self) -> Iterable[str]:
        """A line for each limit without which a checker would have failed."""
        for excuse in Excuse:
            if self[excuse, "needed"]:
                yield f'met a limit of docs/internals/promises.md: "{excuse.value}"'

    def lines(self) -> Iterable[str]:
        """A table with a row for every excuse."""
        yield f"{'excuse':<24}{'granted':>9}{'needed':>9}"
        for excuse in Excuse:
            granted, needed = self[excuse, "granted"], self[excuse, "needed"]
            yield f"{excuse.name.lower().replace('_', '-'):<24}{granted:>9}{needed:>9}"


class Excuses:
    """Counts the excuses of one run. The tier `exact` grants only those of `WITHOUT_FAULT`."""

    def __init__(self, tier: Tier) -> None:
        self._tier = tier
        self.tally = Tally()

    @contextmanager
    def under(self, excuse: Excuse | None) -> Iterator[None]:
        """Run a strict check. With an excuse, a `Violation` is counted instead of raised."""
        if excuse is None or (self._tier is Tier.EXACT and excuse not in WITHOUT_FAULT):
            yield
            return
        self.tally[excuse, "granted"] += 1
        try:
            yield
        except Violation:
            self.tally[excuse, "needed"] += 1
