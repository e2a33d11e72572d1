"""The lines of the journal as values, and what selects, moves and erases them."""

from typing import Final, NamedTuple

from parkingd.core.events.erased import erased_key
from parkingd.core.plates.normalization import region_of, without_region
from parkingd.core.time.ids import ReplicaId

type Detail = tuple[tuple[str, str | int | tuple[str, ...] | None], ...]
"""The type-specific values of an occurrence, as (name, value)."""


class Occurrence(NamedTuple):
    """One line of the journal and of the event stream (see `journal`)."""

    seq: int
    """The number of the line. It increases from 1 on this node, and continues across restarts."""
    at_ms: int
    """Wall milliseconds: the time of the event or, without an event, when this node noticed it."""
    type: str
    plate: str | None = None
    gate: int | None = None
    member: str | None = None
    """The node that recorded the event, or the node that the line is about."""
    replica: ReplicaId | None = None
    """The replica id of the node in ``member``."""
    event: int | None = None
    """The seq of the replicated event that this line reports. ``replica`` is its origin."""
    reason: str | None = None
    request: bytes | None = None
    detail: Detail = ()


WAS: Final = "was"
READ_AS: Final = "read_as"
LIKE: Final = "like"
SECOND_PLATES: Final = (WAS, READ_AS, LIKE)
"""The detail keys that may hold another plate than the line's: the plate before a correction, the
reading of a near match, and a listed plate that a reading is like."""
USED_BY: Final = LIKE
"""In a denial, the detail key for the car that uses the permit. An erasure finds the plate under
this key."""
MOVED_TO: Final = LIKE
"""In the type ``unlisted``, the detail key for the plate that has got the entry."""
LIKE_SHOWN_AS: Final = {"denied": "used_by", "unlisted": "moved_to"}
"""Line type -> the name under which readers get the detail `LIKE`."""
PERMIT: Final = "permit"
"""The detail key for the name of that permit. It may identify either car, so it is erased with
`USED_BY`."""
GROUP: Final = "group"
"""The detail key for the group of a car, as its entry has recorded it."""
HOLDER: Final = "holder"
"""The detail key for the holder that a car had then. It is erased with the plate."""
CAUSE: Final = "cause"
"""The detail key for why a plate counts as unknown, such as ``expired``."""
AFTER: Final = "after_ms"
"""The detail key for the time from an entry to the correction of its plate, or from a reading to
its failed opening, in milliseconds."""
MISSED_EXIT: Final = "missed_exit"
"""The detail key of an entry that has replaced an earlier stay of its car."""
DIRECTION: Final = "direction"
"""The detail key for the way of a car that may have no entry or exit: ``in`` or ``out``."""
TEXT: Final = "text"
"""The detail key for the plate as it was given, if that has letters which its key lacks."""
LOCAL: Final = "local"
"""The detail key that marks a denial over the budget of its gate, which is neither shared nor
counted: see `denial_budget`."""
DENIAL_SUMMARY: Final = "denials_summarized"
"""The type of the shared line that counts the denials over the budget, in the detail `COUNT`."""
COUNT: Final = "count"
FREE_TEXT_REASON_TYPES: Final = frozenset({"removed", "listed", "unlisted"})
"""The types of lines about cars whose reason is free text, which may contain the plate."""


MOVED: Final = "moved_ms"
"""The detail key that holds the correction applied to a line's time, in milliseconds."""
AHEAD: Final = "ahead_ms"
"""The detail key of a line that got its arrival time: how far its event was ahead of that time."""


class MovedLines(NamedTuple):
    """Journal lines that were timestamped by a wrong clock. Their true time is ``by_ms`` later.

    Searches and counts use the corrected times. A line that was already published is always
    returned with its original time, because readers recognise a journal by its lines.

    Lines for events of other nodes keep the times that those nodes assigned. If an import or a
    client gave the time of a local event, the event and its line keep that time too.
    """

    first: int
    last: int
    replica: ReplicaId
    """The replica id under which the node recorded its own events during that period."""
    by_ms: int
    since_ms: int = 0
    """The wrong clock showed no time before this. An earlier event has its time from elsewhere,
    unless it is restamped or `delayed`, or its line has been moved before."""
    delayed: tuple[int, ...] = ()
    """The seqs of own events that the wrong clock has dated back to a client's first attempt."""

    def has(self, line: Occurrence) -> bool:
        """Whether the correction applies to this line."""
        if not self.first <= line.seq <= self.last:
            return False
        if line.event is None:
            return True
        return line.replica == self.replica and (
            line.at_ms >= self.since_ms
            or line.type == "redated"
            or line.event in self.delayed
            or MOVED in dict(line.detail)
        )

    def moved(self, line: Occurrence) -> Occurrence:
        """The line with its corrected time, or the same object if the correction does not apply."""
        if not self.has(line):
            return line
        at_ms = max(0, line.at_ms + self.by_ms)
        detail = dict(line.detail)
        before = detail.get(MOVED, 0)
        assert isinstance(before, int)
        detail[MOVED] = before + at_ms - line.at_ms
        return line._replace(at_ms=at_ms, detail=tuple(detail.items()))


class ErasedLines(NamedTuple):
    """Journal lines from which plates are erased: see `core.events.erased`."""

    upto: int
    """The highest seq of an affected line."""
    until: tuple[tuple[str, int], ...]
    """Erased key, and the wall milliseconds up to which its plate is erased."""
    all_regions: tuple[tuple[str, int], ...] = ()
    """Erased key of a bare plate, and the wall milliseconds up to which that plate is erased in all
    regions."""

    def erases(self, plate: str, at_ms: int) -> bool:
        """Whether this plate is erased from a line of this time."""
        if at_ms <= _cut_off(self.until, plate):
            return True
        bare = without_region(plate)
        cut_offs = self.all_regions if region_of(plate) else self.until
        return bare != plate and at_ms <= _cut_off(cut_offs, bare)

    def without(self, line: Occurrence) -> Occurrence:
        """The journal line without the erased plates; the same object if it has none.

        The details may hold a second plate, such as the plate before a correction. If the line's
        time was corrected, the earlier of its two times decides about that plate, as it does for
        the line's event.
        """
        if line.seq > self.upto:
            return line
        if line.plate is not None and self.erases(line.plate, line.at_ms):
            line = without_plate(line)
        for name, value in line.detail:
            if name in SECOND_PLATES and self.erases(str(value), _earliest_ms(line)):
                line = without_detail(line, name)
        return line


def _earliest_ms(line: Occurrence) -> int:
    moved_ms = dict(line.detail).get(MOVED)
    return line.at_ms - max(0, moved_ms) if isinstance(moved_ms, int) else line.at_ms


def without_detail(line: Occurrence, name: str) -> Occurrence:
    """The line without the detail of this name."""
    names = (name, PERMIT) if name == USED_BY else (name,)
    return line._replace(detail=tuple(it for it in line.detail if it[0] not in names))


def without_plate(line: Occurrence) -> Occurrence:
    """The line without its plate, and without anything else that may identify the car."""
    reason = None if line.type in FREE_TEXT_REASON_TYPES else line.reason
    detail = tuple(it for it in line.detail if it[0] not in (TEXT, READ_AS, LIKE, PERMIT, HOLDER))
    return line._replace(plate=None, request=None, reason=reason, detail=detail)


def _cut_off(cut_offs: tuple[tuple[str, int], ...], plate: str) -> int:
    return dict(cut_offs).get(erased_key(plate), -1)


class LineFilter(NamedTuple):
    """Selects lines of the journal. A line must meet every condition that is given."""

    since_ms: int | None = None
    """The start of the period in wall milliseconds, inclusive."""
    until_ms: int | None = None
    """The end of the period in wall milliseconds, exclusive."""
    types: tuple[str, ...] = ()
    """The types of the wanted lines; empty for all types."""
    plate: str | None = None
    """The normalised plate. It also matches `SECOND_PLATES`, except `USED_BY`: that line is the
    passage of another car."""

    @property
    def has_period(self) -> bool:
        """Whether a start or an end is given."""
        return self.since_ms is not None or self.until_ms is not None

    def begins_before(self, at_ms: int) -> bool:
        """Whether a period is given, and begins before this wall time."""
        return self.has_period and (self.since_ms or 0) < at_ms
