"""Decides which blocks a row of an imported file may lift.

Each block stores its *source*. A *flag's word* is a cell of an imported file whose meaning comes
from ``--word`` or ``--column blocked=``. Every other block is *explicit*: that of a person, a
program, ``--deny`` or a word such as ``stolen``. Versions before 0.8.0 stored no source.

Invariant: a flag's word changes only the blocks that a flag's word has set in its group. All other
blocks keep their dates and fields, and the row applies in the time that they leave.
"""

from collections.abc import Sequence

from parkingd.core.cars.tickets import BY_WORD, Ticket, clipped, have_equal_terms, uncovered
from parkingd.core.lot.groups import is_same_group


def protected(
    periods: Sequence[Ticket], group: str, now_ms: int, *, has_blocking_flag: bool
) -> list[Ticket]:
    """The clipped, unexpired blocks that a flag's word must leave alone, if its row names this
    group or none. A block without a source counts as set by a flag's word, unless the import has no
    flag that could have set it."""
    sources = (BY_WORD, "") if has_blocking_flag else (BY_WORD,)
    return [
        it
        for it in clipped(periods)
        if it.is_denied
        and it.end > now_ms
        and not (it.block_source in sources and is_same_group(it.group, group or it.group))
    ]


def beneath(periods: Sequence[Ticket], blocks: Sequence[Ticket]) -> list[Ticket]:
    """The periods as they were before these clipped blocks interrupted them. A period that resumes
    at the end of a block begins with that block, or continues the equal period before it."""
    if not blocks:
        return list(periods)
    starts_by_end = {it.end: it.start for it in blocks}
    result: list[Ticket] = []
    for period in (it for it in clipped(periods) if it not in blocks):
        start = period.start
        while start in starts_by_end and not period.booked:
            start = starts_by_end[start]
        last = result[-1] if result else None
        if last and last.end == start != period.start and have_equal_terms(last, period):
            start = result.pop().start
        result.append(period.during((start, period.end)))
    return result


def around(fixed: Sequence[Ticket], periods: Sequence[Ticket], now_ms: int) -> list[Ticket]:
    """The unexpired ``fixed`` periods, and the unexpired parts of the others that lie outside them.
    If nothing is unexpired, the result is ``fixed``."""
    applying = [it for it in fixed if it.end > now_ms]
    parts = [
        period.during(span)
        for period in clipped(periods)
        for span in uncovered((period.start, period.end), clipped(applying))
        if span[1] > now_ms
    ]
    return sorted([*applying, *parts], key=lambda it: it.start) if parts else list(fixed)
