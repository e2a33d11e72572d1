"""Computes the *verdict* of each journal line: what the line adds to the counts.

The change in occupancy that a node has seen for an event depends on the order of arrival, so nodes
cannot copy it. Each node replays the lines of a plate in time order instead, and equal lines give
equal verdicts. A line *repeats* an earlier one with the same request id and direction, and then
counts nothing. A correction is replayed at the time of its entry, as if the plate had been read
right.

Only a verdict that differs from the default of the line's type is stored, with the time of the line
that it depends on, its *basis*. The verdict is final once that line has expired or lost its plate,
and nodes then copy it.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from parkingd.core.plates.normalization import is_unreadable, without_region
from parkingd.core.plates.similarity import plate_distance
from parkingd.protocol.api.event_types import DENIED, ENTRIES, EXITS, RECOUNTED
from parkingd.protocol.context.journal import MORE
from parkingd.protocol.values.lines import AFTER, AHEAD, MISSED_EXIT, MOVED, WAS
from parkingd.protocol.wire.checks import WALL_MS_MAX

VERDICT: Final = "verdict"
"""The detail key of a stored verdict."""

REPEAT_MS: Final = 24 * 3_600_000
REPEAT_LINES: Final = 64
"""A line that repeats a request comes within this time of the original, and within this many lines
of the same plate."""
TWIN_MS: Final = 120_000
TWINS_MAX: Final = 4_096
"""A line that repeats a request under another plate comes within this time of the original, and
within this many requests."""

NO_BASIS: Final = 0
"""The basis of a verdict that depends on no line of the same plate. A replay can change such a
verdict only to say that its line is a repeat."""

_DEFAULT_MORE: Final = ENTRIES | {"exited": -1, "removed": -1}
_IS_INSIDE_AFTER: Final = {"admitted": True, "entered": True, "corrected": True} | dict.fromkeys(
    ("exited", "unmatched_exit", "entry_withdrawn", "removed"), False
)
STATE_TYPES: Final = (*_IS_INSIDE_AFTER, "redated")
"""The types of lines that say whether their car is inside."""
JUDGED_TYPES: Final = (*STATE_TYPES, "exit_withdrawn")

_RANKS: Final = {"corrected": 1, "exited": 2, "unmatched_exit": 2, "removed": 2, "redated": 4}
_RANKS.update(entry_withdrawn=3, exit_withdrawn=3)
_DIRECTIONS: Final = {"admitted": "entered", "unmatched_exit": "exited"}
_TWIN_TYPES: Final = frozenset((*ENTRIES, *EXITS, DENIED))
_NUMBER: Final = "(-?[0-9]{1,15})"
_STORED: Final = re.compile(f"([01]) {_NUMBER} {_NUMBER} {_NUMBER}")
_DETAIL_NUMBER_MAX: Final = 2**40


class SharedLine(NamedTuple):
    """A stored journal line of the kind that nodes exchange. Its fields are those of
    `Occurrence`."""

    seq: int
    at_ms: int
    type: str
    plate: str | None
    gate: int | None
    member: str | None
    replica: int
    number: int
    """The seq of its event, or the negated seq of a denial."""
    reason: str | None
    request: str
    """The request id in hexadecimal; empty if the line has none."""
    detail: dict[str, str | int | None]

    @property
    def has_name(self) -> bool:
        """Whether the line has the name of its origin. If not, the node that wrote it knew only the
        replica id."""
        return self.member != placeholder_name(self.replica)

    @property
    def is_old_plate_erased(self) -> bool:
        """Whether this line is a correction whose old plate has been erased."""
        return self.type == "corrected" and WAS not in self.detail

    def integer(self, key: str, default: int = 0) -> int:
        """The detail of this key, if it is a number that can be summed."""
        value = self.detail.get(key)
        return value if isinstance(value, int) and abs(value) < _DETAIL_NUMBER_MAX else default

    def duration_ms(self, key: str) -> int:
        """The detail of this key, if it is a difference of two wall times; otherwise 0."""
        value = self.detail.get(key)
        return value if isinstance(value, int) and abs(value) <= WALL_MS_MAX else 0


@lru_cache(maxsize=256)
def placeholder_name(replica: int) -> str:
    """The text that stands for a member's name when only its replica id is known."""
    return f"{replica % 2**64:016x}"


class LineVerdict(NamedTuple):
    """What a journal line adds to the counts. If two nodes disagree and can no longer recompute
    their results, the result with the smaller `precedence` wins."""

    is_counted: int
    """1 if the line counts, and 0 if it is a repeat."""
    more: int
    """The change in occupancy."""
    stay_s: int = -1
    """The length of the stay, if an unmatched exit has found its entry."""
    basis_ms: int = NO_BASIS

    @property
    def precedence(self) -> tuple[int, ...]:
        """The sort key among conflicting results for one journal line. The result "repeats a
        request" comes first, then a result that depends on no other line."""
        return self.is_counted, self.basis_ms != NO_BASIS, *self

    @property
    def text(self) -> str:
        """The verdict as it is stored in the details of a line."""
        return " ".join(map(str, self))


DISTANT: Final = LineVerdict(0, 0, basis_ms=-1)
"""The verdict that version 0.3.0 has stored for a repeat far from its original.
Its basis has always expired, so it is final. Such a line is never the original of another
repeat, because a repair may move it before the line that counts."""

type IsGone = Callable[[str, int], bool]
"""Whether the lines of this plate and time have expired or were erased."""


def stored_verdict(line: SharedLine) -> LineVerdict | None:
    """What this journal line counts, as stored with it; None if the default of its type applies."""
    if VERDICT in line.detail and (found := _STORED.fullmatch(str(line.detail[VERDICT]))):
        return LineVerdict(*map(int, found.groups()))
    return LineVerdict(1, line.integer(MORE)) if line.type == RECOUNTED else None


def default_more(line: SharedLine) -> int:
    """The change in occupancy if no earlier line of the car is known."""
    if line.type == "redated":
        return 1 if line.detail.get("what") == "entry" else 0
    return _DEFAULT_MORE.get(line.type, 0)


def rank(line: SharedLine) -> int:
    """The sort key among journal lines of the same millisecond. The end of an earlier stay precedes
    entries."""
    if line.type == "exited" and line.integer("stay_s") > 0:
        return -1
    if line.type == "redated" and WAS in line.detail:  # Otherwise it restores a stay.
        return 0 if default_more(line) else _RANKS["exited"]
    return _RANKS.get(line.type, 0)


def replay_ms(line: SharedLine) -> int:
    """The time by which a journal line is ordered for counting: its own time, or for a plate
    correction the time of the corrected entry."""
    if line.type == "corrected":
        return line.at_ms - max(0, min(line.at_ms, line.duration_ms(AFTER)))
    return line.at_ms


def order(line: SharedLine) -> tuple[int, int, int, int, int]:
    """The key that sorts lines equally on every node."""
    return replay_ms(line), rank(line), line.at_ms, line.replica, abs(line.number)


def plates_of(line: SharedLine) -> tuple[str, ...]:
    """The plates whose journal lines may count differently because of this line."""
    if line.type not in JUDGED_TYPES:
        return ()
    plates = () if line.plate is None else (line.plate,)
    was = line.detail.get(WAS) if line.type == "corrected" else None
    return (*plates, was) if isinstance(was, str) and was != line.plate else plates


def _request_of(line: SharedLine) -> tuple[str, str]:
    return line.request, _DIRECTIONS.get(line.type, line.type)


def _is_inside_after(line: SharedLine) -> bool | None:
    """Whether the car is inside after this journal line; None if the line does not say. A removal
    without a request does not say, because it ends only stays that were already hidden."""
    if line.type == "redated":
        return bool(default_more(line))
    if line.type == "removed" and not line.request:
        return None
    return _IS_INSIDE_AFTER.get(line.type)


def _against(line: SharedLine, was_inside: bool | None, basis_ms: int) -> LineVerdict | None:
    """What this journal line counts, given whether its car was inside before; None if the default
    of its type applies. The line must not repeat an earlier request."""
    is_inside = _is_inside_after(line)
    if is_inside is None:
        return LineVerdict(1, 0) if line.type == "removed" else None
    if was_inside is None:
        return None
    more = 0
    if is_inside != was_inside:
        more = 1 if is_inside else -1
    if line.type == "corrected":
        more -= 1  # The old plate leaves.
    if more == default_more(line):
        return None
    stay_s = (line.at_ms - basis_ms) // 1_000 if line.type == "unmatched_exit" else -1
    return LineVerdict(1, more, stay_s, basis_ms)


def _was_inside(
    line: SharedLine, by_replay: bool | None, last_ms: int, shared_since_ms: int
) -> bool | None:
    """Whether the car was inside before this journal line. ``by_replay`` is the answer according to
    the previous line, which has the time ``last_ms``.

    If nodes no longer share the previous line, the lines after it may be missing permanently. In
    that case, the knowledge of this line's origin overrules the replay. If this line is an entry
    and is no longer shared too, it adds no car in case of doubt. It then loses a tie in
    `merging.merged_counts`.
    """
    if last_ms >= shared_since_ms or default_more(line) == 0:
        return by_replay
    if default_more(line) < 0:
        entered_ms = line.at_ms - 1_000 * line.integer("stay_s")
        return entered_ms > last_ms or by_replay
    has_replaced_stay = MISSED_EXIT in line.detail
    if line.at_ms < shared_since_ms:
        return has_replaced_stay or by_replay
    return has_replaced_stay and by_replay


def judge(
    plate: str, lines: Iterable[SharedLine], since_ms: int, is_gone: IsGone, shared_since_ms: int
) -> Iterator[tuple[SharedLine, LineVerdict | None]]:
    """Recompute the verdicts of a plate's journal lines (what each line counts), by replaying the
    lines in time order. Yields each line from ``since_ms`` on whose verdict changes, with the new
    verdict.

    ``lines`` must be consecutive, and include the earlier lines on which the first recomputed line
    depends. Only the lines before ``shared_since_ms`` may have gaps that no copy will fill.
    """
    requests: dict[tuple[str, str], tuple[int, int]] = {}
    is_inside, last_ms, last_correction = None, NO_BASIS, None
    for place, line in enumerate(sorted(lines, key=order)):
        at_ms = replay_ms(line)
        if line.type == "corrected":
            # Several nodes may make the same correction at once.
            correction = at_ms, line.detail.get(WAS), line.plate
            if correction == last_correction:
                is_inside = False
            last_correction = correction
        if line.plate != plate:  # A correction has given the car another plate.
            is_inside, last_ms = False, at_ms
            continue
        verdict = stored = stored_verdict(line)
        request = _request_of(line)
        if at_ms >= since_ms:
            seen_place, seen_ms = requests.get(request, (-REPEAT_LINES - 1, 0))
            is_final = stored is not None and is_gone(plate, stored.basis_ms)
            if stored is not None and is_final and not stored.is_counted:
                pass
            elif place - seen_place <= REPEAT_LINES and at_ms - seen_ms < REPEAT_MS:
                verdict = LineVerdict(0, 0, basis_ms=seen_ms)
            elif stored is None or not is_final or last_ms > stored.basis_ms != NO_BASIS:
                was_inside = _was_inside(line, is_inside, last_ms, shared_since_ms)
                verdict = _against(line, was_inside, last_ms)
            if verdict != stored:
                yield line, verdict
        if line.request and line.type != "redated" and verdict != DISTANT:
            requests[request] = place, at_ms
        # The exit of a car may have either plate under which its entry was recorded.
        is_ignored = verdict is not None and not verdict.is_counted and verdict.basis_ms
        after = None if is_ignored else _is_inside_after(line)
        if after is not None:
            is_inside, last_ms = after, at_ms


class Twins:
    """Finds the journal lines that repeat a request, in the cases that `judge` misses: denials, and
    requests that two nodes have recorded under different plates or more than `REPEAT_LINES`
    apart."""

    VERDICT: Final = LineVerdict(0, 0)

    def __init__(self) -> None:
        self._firsts: dict[tuple[str, str], tuple[SharedLine, int]] = {}
        """By request: its first line, and the position of that line among the lines of its
        plate."""
        self._places: dict[str | None, int] = {}

    def among(self, lines: Sequence[SharedLine]) -> list[SharedLine]:
        """Find the lines that repeat a request and are not yet marked as repeats. The search covers
        these lines and those of earlier calls. Calls must come in time order."""
        firsts, places, repeats = self._firsts, self._places, []
        for line in lines:
            place = places[line.plate] = places.get(line.plate, 0) + 1
            if not line.request or line.type not in _TWIN_TYPES:
                continue
            verdict = stored_verdict(line) if VERDICT in line.detail else None
            if verdict is not None and not verdict.is_counted:
                continue
            request = _request_of(line)
            first, first_place = firsts.get(request, (None, 0))
            if first is not None and _are_twins(first, line, place - first_place):
                # The choice must agree with `judge`, or else outlast a repair of either time.
                is_judged = line.type != DENIED and first.plate == line.plate
                key = order if is_judged else _original_order
                line, later = sorted((first, line), key=key)
                repeats.append(later)
            firsts[request] = line, place
        if max(len(firsts), len(places)) > 2 * TWINS_MAX:
            self._firsts = dict(list(firsts.items())[-TWINS_MAX:])
            self._places = {it.plate: places[it.plate] for it, _ in self._firsts.values()}
        return repeats


def _original_order(line: SharedLine) -> tuple[int, ...]:
    """The sort key by the time that the origin first gave the line. It is the same on every
    node."""
    return order(
        line._replace(at_ms=line.at_ms - line.duration_ms(MOVED) + line.duration_ms(AHEAD))
    )


def _are_twins(one: SharedLine, other: SharedLine, lines_apart: int) -> bool:
    apart_ms = abs(one.at_ms - other.at_ms)
    if one.type == DENIED:
        is_one_car = apart_ms <= TWIN_MS or one.plate == other.plate
        return apart_ms < REPEAT_MS and (is_one_car or _are_similar(one.plate, other.plate))
    # One node withdraws an entry twice if a correction of its plate arrives in between.
    is_same_withdrawal = one.type == "entry_withdrawn" and not apart_ms
    if (one.replica == other.replica and not is_same_withdrawal) or apart_ms >= REPEAT_MS:
        return False
    # Only a verdict of `judge` changes when a time is repaired. It may count more lines between.
    if one.plate is not None and one.plate == other.plate and lines_apart <= REPEAT_LINES // 2:
        return False
    if apart_ms <= TWIN_MS:
        return True
    return _is_later_copied(one, other) and _are_similar(one.plate, other.plate)


def _is_later_copied(one: SharedLine, other: SharedLine) -> bool:
    """Whether the later of two lines was copied from another node. The time of an own line is less
    certain: it may still be replaced by its time of arrival at another node."""
    return max(one, other, key=order).seq < 0


def _are_similar(one: str | None, other: str | None) -> bool:
    """Whether two different plates may be readings of one plate. Such readings can belong to one
    passage even if they are more than `TWIN_MS` apart."""
    if not one or not other or one == other or not (one + other).isprintable():
        return False  # A copied line may have any text as its plate.
    # Each node may complete a plate without a region from another stay.
    is_same_text = without_region(one) == without_region(other)
    are_unreadable = is_unreadable(one) and is_unreadable(other)
    return is_same_text or are_unreadable or plate_distance(one, other) is not None
