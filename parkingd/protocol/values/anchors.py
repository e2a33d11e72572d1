"""Anchors keep the reported occupancy of earlier times consistent with the cars inside now.

A report computes the occupancy backwards from the cars that are inside now, so one miscounted
journal line would shift every earlier peak. A node therefore computes the *occupancy offset*: the
cars inside minus the sum of the counted changes. The offset is equal on all nodes that have the
journal lines of all their events, and a late line leaves it unchanged. When the offset changes, the
node stores it as the *anchor* of the current quarter-hour. A reader adds the difference between two
anchors to the quarter-hour of the second.

An anchor is an absolute value. So two nodes that find the same error correct it once, and the next
anchor undoes a wrong one.

Under `count likely` the offset changes all day, because stays stop counting without a journal line.
The anchor then also says how much of the change came before the peak of its quarter-hour.

Counts expire, so the start of the sum moves once in an *epoch* (32 days), and that changes the
offset. An anchor therefore has one offset for each of the next epochs as well. Two anchors are
compared by the offsets whose sums have the same start.
"""

from collections.abc import Iterable, Sequence
from itertools import accumulate, pairwise
from typing import Final, NamedTuple

from parkingd.protocol.values.past import Anchor

EPOCH_QUARTERS: Final = 32 * 96

EPOCHS_SUMMED: Final = 11
"""The number of earlier epochs in the sum. With more, expired counts would change it. With fewer,
an error in the lines of a member that was away for long would stay undetected."""


class AnchorFields(NamedTuple):
    """The numbers of an `Anchor` by name. The wire and the disk have them as one flat array."""

    at_ms: int
    offset: int
    is_baseline: int
    """1 if the anchor corrects nothing, else 0."""
    later_offsets: tuple[int, ...]
    """The offsets for the next epochs."""
    peak_excess: tuple[int, ...]
    """Empty, unless the lot has `count likely`. The first number then says by how much the offset
    was greater at the peak of the quarter."""

    @classmethod
    def of(cls, anchor: Anchor) -> AnchorFields:
        """Split a flat anchor into its fields."""
        at_ms, offset, is_baseline, *rest = anchor
        later_offsets, peak_excess = rest[:EPOCHS_SUMMED], rest[EPOCHS_SUMMED:]
        return cls(at_ms, offset, is_baseline, tuple(later_offsets), tuple(peak_excess))

    def flat(self) -> Anchor:
        """The anchor as it is stored and sent."""
        return self.at_ms, self.offset, self.is_baseline, *self.later_offsets, *self.peak_excess


def sum_start(quarter: int) -> int:
    """The quarter-hour from which an anchor of ``quarter`` adds up the changes in occupancy."""
    return (quarter // EPOCH_QUARTERS - EPOCHS_SUMMED) * EPOCH_QUARTERS


def epochs_between(earlier: int, later: int) -> int:
    """The number of epoch boundaries between these two quarter-hours. The start of an anchor's sum
    moves at each boundary."""
    return later // EPOCH_QUARTERS - earlier // EPOCH_QUARTERS


def offsets_of(inside: int, changes: Sequence[int]) -> tuple[int, ...]:
    """The occupancy offset for this epoch and for the next ones. ``changes`` has the net change in
    occupancy of each epoch in the sum."""
    return tuple(accumulate(changes[:-1], initial=inside - sum(changes)))


def offsets_in(anchor: Anchor) -> tuple[int, ...]:
    """The anchor's occupancy offsets, one for each epoch, beginning with its own."""
    fields = AnchorFields.of(anchor)
    return fields.offset, *fields.later_offsets


def before_peak(anchor: Anchor, correction: int) -> int:
    """The part of this anchor's correction that applies to the peak occupancy of its quarter-hour.
    It is clamped, because a node that has just started or caught up has not seen the true peak."""
    excess = AnchorFields.of(anchor).peak_excess
    if not excess:
        return 0
    low, high = sorted((0, correction))
    return min(max(correction + excess[0], low), high)


def horizon(quarter: int) -> int:
    """The last quarter-hour whose anchor can be compared with an anchor of ``quarter``."""
    return (quarter // EPOCH_QUARTERS + EPOCHS_SUMMED + 1) * EPOCH_QUARTERS - 1


def corrections(anchors: Iterable[tuple[int, Anchor]]) -> dict[int, int]:
    """Quarter-hour -> the change in occupancy that its journal lines fail to show. ``anchors`` must
    ascend by quarter-hour."""
    changes = {}
    for (previous, earlier), (quarter, (_, offset, is_baseline, *_)) in pairwise(anchors):
        expected_offsets = offsets_in(earlier)
        epoch = epochs_between(previous, quarter)
        if is_baseline or epoch >= len(expected_offsets):
            continue
        if offset != expected_offsets[epoch]:
            changes[quarter] = offset - expected_offsets[epoch]
    return changes
