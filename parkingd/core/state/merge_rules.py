"""Conflict resolution for settings when two lots with no event in common merge.

Registers are last-writer-wins, so the replicas converge. But the last write is a poor choice here:
a spare machine that was tested on a desk yesterday would close a gate of a car park that was set up
a year ago. So each value is weighted by the size of its lot's history. The value of the heavier lot
wins, and wall clocks decide only between lots of exactly equal weight.
"""

from enum import IntEnum
from typing import Final, NamedTuple

type Values = tuple[int | str, ...]
"""The values of registers that are always written together, in the order of the registers."""

OUTWEIGH_FACTOR: Final = 10
"""A lot outweighs another if it has at least this many times as many events."""

OUTWEIGH_FACTOR_ALONE: Final = 100
"""Replaces `OUTWEIGH_FACTOR` if the larger lot has one node name and the smaller has several: two
machines that were tested together do not outweigh one that has long worked alone."""


class Source(IntEnum):
    """Where a value comes from. A greater source is more deliberate."""

    DEFAULT = 0
    CONFIGURED = 1
    TYPED = 2


class Weight(NamedTuple):
    """The size of a lot's history."""

    names: int
    """The number of distinct node names that ever joined the lot."""
    events: int
    is_used: bool = True
    """Whether cars were recorded, or an operator has changed a setting."""

    def is_heavier(self, other: Weight) -> bool:
        """Whether this lot has more node names than the other, or as many and more events."""
        return (self.names, self.events) > (other.names, other.events)

    def outweighs(self, other: Weight) -> bool:
        """Whether this lot is so much larger that it takes no value from the other, except a
        founding value that replaces a default."""
        if self.names == 1 < other.names:
            return self.events >= OUTWEIGH_FACTOR_ALONE * other.events
        if other.names == 1 < self.names:
            return not other.outweighs(self)
        return self.events >= OUTWEIGH_FACTOR * other.events

    def is_unused_spare(self, other: Weight) -> bool:
        """Whether this is an unused single node and the other lot is in use. Such a node adopts the
        settings of the other lot."""
        return other.is_used and not self.is_used and self.names == 1


class Proposal(NamedTuple):
    """One lot's values for a set of registers that are always written together."""

    values: Values
    source: Source
    behind: Weight
    by: str
    """The node that wrote the values."""
    why: str = ""
    """The operator's reason."""
    set_ms: int = 0
    """Wall milliseconds at which the values were first written; 0 if never."""


def holds(own: Proposal, other: Proposal, *, is_founding: bool, now_ms: int) -> bool:
    """Whether ``own`` wins over ``other``. ``is_founding``: the configuration can set this
    value."""
    mine, theirs = own.behind, other.behind
    if mine.is_unused_spare(theirs) or theirs.is_unused_spare(mine):
        return mine.is_used
    is_against_default = is_founding and Source.DEFAULT in (own.source, other.source)
    is_comparable = not (mine.outweighs(theirs) or theirs.outweighs(mine))
    if own.source != other.source and (is_against_default or is_comparable):
        return own.source > other.source
    if not is_comparable:
        return mine.outweighs(theirs)
    if mine.is_heavier(theirs) or theirs.is_heavier(mine):
        return mine.is_heavier(theirs)
    return _plausible_ms(own.set_ms, now_ms) > _plausible_ms(other.set_ms, now_ms)


def _plausible_ms(set_ms: int, now_ms: int) -> int:
    """The time of a write, or 0 if it is in the future: a fast clock proves no order."""
    return set_ms if set_ms <= now_ms else 0


def needs_warning(dropped: Proposal, kept: Proposal) -> bool:
    """Whether operators must be warned about the dropped values: they were typed or configured, or
    the heavier lot was using them."""
    if dropped.behind.is_unused_spare(kept.behind):
        return False
    was_in_use = dropped.behind.is_used and dropped.behind.is_heavier(kept.behind)
    return dropped.source is not Source.DEFAULT or was_in_use
