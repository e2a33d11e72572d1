"""How a node merges another node's version of a journal line, or of a quarter-hour's counts, with
its own. Every rule is commutative and idempotent, so nodes converge in any order of exchange."""

from typing import Final

from parkingd.core.events.erased import erased_key
from parkingd.core.plates.normalization import without_region
from parkingd.protocol.history.past.verdicts import (
    VERDICT,
    IsGone,
    LineVerdict,
    SharedLine,
    stored_verdict,
)
from parkingd.protocol.values.anchors import AnchorFields
from parkingd.protocol.values.lines import AFTER, MOVED, SECOND_PLATES, ErasedLines, Occurrence
from parkingd.protocol.values.past import Anchor, QuarterCounts

MOVES: Final = "moves"
"""The detail key for how often its origin has corrected the time of a line."""

LAST_MS: Final = "last_ms"
LAST_MOVES: Final = "last_moves"
"""The detail keys that save the time and the `MOVES` of a local line, when it adopts another node's
time that is not a later correction. Each repair of a time is relative to the previous one, so the
next repair continues from these values."""

NAMED_LATER: Final = "named_later"
"""The detail key of a line that was written with the replica id in place of the member's name."""


class ErasureUnion:
    """The union of erasures, for lines that arrive after them."""

    def __init__(self) -> None:
        self._until: dict[str, int] = {}
        self._all_regions: dict[str, int] = {}

    def add(self, erased: ErasedLines) -> None:
        """Add these erasures."""
        for cut_offs, new in ((self._until, erased.until), (self._all_regions, erased.all_regions)):
            cut_offs.update([(key, at_ms) for key, at_ms in new if at_ms > cut_offs.get(key, -1)])

    def erases(self, plate: str, at_ms: int) -> bool:
        """Whether this plate must be erased from a line with this time."""
        return bool(self._until) and self._of([plate], 0).erases(plate, at_ms)

    def without(self, line: Occurrence) -> Occurrence:
        """The line without the plates that these erasures cover."""
        if not self._until:
            return line
        plates = [str(value) for name, value in line.detail if name in SECOND_PLATES]
        erased = self._of([line.plate or "", *plates], line.seq)
        return erased.without(line) if erased.until else line

    def _of(self, plates: list[str], upto: int) -> ErasedLines:
        keys = map(erased_key, {*plates, *map(without_region, plates)})
        until = tuple([(key, self._until[key]) for key in keys if key in self._until])
        regions = tuple([(key, self._all_regions.get(key, -1)) for key, _ in until])
        return ErasedLines(upto, until, regions)


def identity(line: SharedLine) -> tuple[int, int, int]:
    """The key that is equal for all nodes' versions of one journal line. A denial is numbered by
    its seq in the journal, and a disk that was restored from an image uses seqs twice. So the key
    of a denial also has its original time."""
    is_denial = line.number < 0
    original_ms = line.at_ms - line.duration_ms(MOVED) if is_denial else 0
    return line.replica, line.number, original_ms


def merged_line(own: SharedLine, other: SharedLine, is_gone: IsGone, oldest_ms: int) -> SharedLine:
    """Merge two versions of a journal line. Returns ``own`` with the winning member name, time and
    verdict (what the line counts); the same object if nothing changes.

    A time before ``oldest_ms`` loses, because no node copies so old a line. Otherwise the time that
    was corrected more often wins, then the earlier one.
    """
    line = own
    if other.has_name and not own.has_name:
        line = own._replace(member=other.member, detail=own.detail | {NAMED_LATER: 1})
    if _time_precedence(other, oldest_ms) < _time_precedence(own, oldest_ms):
        moved = {
            MOVED: own.duration_ms(MOVED) + other.at_ms - own.at_ms,
            MOVES: other.integer(MOVES),
        }
        if own.seq > 0 and other.integer(MOVES) <= own.integer(MOVES) and LAST_MS not in own.detail:
            moved |= {LAST_MS: own.at_ms, LAST_MOVES: own.integer(MOVES)}
        line = line._replace(at_ms=other.at_ms, detail=line.detail | moved)
    if AFTER in other.detail and AFTER not in own.detail:  # Version 0.2.0 wrote the own line.
        line = line._replace(detail=line.detail | {AFTER: other.detail[AFTER]})
    verdict, own_verdict = stored_verdict(other), stored_verdict(own)
    if verdict is None or verdict == own_verdict:
        return line

    def is_final(it: LineVerdict) -> bool:
        return own.plate is None or other.plate is None or is_gone(own.plate, it.basis_ms)

    if own_verdict is not None and own_verdict.precedence < verdict.precedence:
        # The other node takes only a final verdict, and its replay keeps one with a later basis.
        is_outdated = (
            own_verdict.is_counted
            and own_verdict.basis_ms <= verdict.basis_ms
            and not is_final(own_verdict)
        )
        if not is_outdated:
            return line
    if is_final(verdict):
        line = line._replace(detail=line.detail | {VERDICT: verdict.text})
    return line


def _time_precedence(line: SharedLine, oldest_ms: int) -> tuple[bool, int, int]:
    """The sort key among versions of one line. The version with the smallest key provides the
    time."""
    return line.at_ms < oldest_ms, -line.integer(MOVES), line.at_ms


def merged_counts(own: QuarterCounts, other: QuarterCounts, *, is_expired: bool) -> QuarterCounts:
    """Merge two nodes' counts of one quarter-hour. ``is_expired``: it began so long ago that this
    node no longer copies journal lines of that time.

    While no lines have expired at either node, the own counts are kept: they converge when the
    lines are exchanged. Otherwise the counts that include more lines win, then the counts with more
    repeated requests, then those that add more cars.
    """
    anchor = merged_anchor(own.anchor, other.anchor)
    if (own.is_closed or other.is_closed or is_expired) and _weight(other) > _weight(own):
        return other._replace(is_closed=True, anchor=anchor)
    return own._replace(anchor=anchor)


def merged_anchor(own: Anchor | None, other: Anchor | None) -> Anchor | None:
    """The later of two anchors (corrections of the occupancy) of one quarter-hour. The result has
    the flag ``is_baseline`` if either anchor has it."""
    if own is None or other is None:
        return own or other
    both = AnchorFields.of(own), AnchorFields.of(other)
    later = max(both, key=lambda it: (it.at_ms, it.offset, it.later_offsets, it.peak_excess))
    return later._replace(is_baseline=max(it.is_baseline for it in both)).flat()


def _weight(counts: QuarterCounts) -> tuple[int, int, tuple[object, ...]]:
    """The sort key among two nodes' counts of one quarter-hour. The counts with the greater key
    win."""
    counted = sum(entries + exits + denials for _, entries, exits, denials, *_ in counts.gates)
    return counts.lines, -counted, (counts.more, counts.rise, counts.gates)
