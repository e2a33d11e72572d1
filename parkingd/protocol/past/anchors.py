"""Anchors keep the occupancy of the past from drifting away from the record.

A report computes the occupancy backwards from the cars that are inside now, so one wrong verdict
would shift every earlier peak. A node therefore compares the cars inside with the sum of the
counted changes. Their difference, the *drift*, is equal on all nodes that have the lines of their
record, and a late line leaves it unchanged. When it changes, the node stores it as the anchor of
the current quarter. A reader adds the change between two anchors to the quarter of the second.

An anchor is an absolute value. So two nodes that find the same error correct it once, and the next
anchor undoes a wrong one.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import pairwise
from typing import Final

from parkingd.protocol.past.values import Anchor

EPOCH_QUARTERS: Final = 32 * 96
"""The start of the sum moves once in an epoch. Only anchors of one epoch can be compared."""

EPOCHS_SUMMED: Final = 11
"""The earlier epochs in the sum. With more, expired counts would change it. With fewer, an error in
the lines of a member that was away for long would stay undetected."""


def epoch_start(quarter: int) -> int:
    """The first quarter of this quarter's epoch."""
    return quarter - quarter % EPOCH_QUARTERS


def sum_start(quarter: int) -> int:
    """The first quarter of the sum for an anchor of this quarter."""
    return epoch_start(quarter) - EPOCHS_SUMMED * EPOCH_QUARTERS


def corrections(anchors: Iterable[tuple[int, Anchor]]) -> dict[int, int]:
    """Quarter -> the change in occupancy that its lines lack. ``anchors``: ascending by quarter."""
    return {
        quarter: drift - earlier
        for (previous, (_, earlier, _)), (quarter, (_, drift, is_baseline)) in pairwise(anchors)
        if drift != earlier and not is_baseline and previous >= epoch_start(quarter)
    }
