"""The values of the shared past, and the queries that a store answers about it.

The *shared past* is the combined journal of all nodes, with its counts. A *shared line* is a
journal line that reports an event, or a denial. Outside the store it is an `Occurrence` with
``seq`` 0, identified by ``replica`` and ``event``. A denial has no dot, so its ``event`` is the
negated seq that it has at its origin.

Time is divided into quarters of an hour, numbered since 1970. Two nodes compare one digest for each
quarter, then one for each group of its lines, and copy the groups that differ.
"""

from typing import Final, NamedTuple

from parkingd.core.time.ids import ReplicaId
from parkingd.protocol.values.lines import ErasedLines, LineFilter, Occurrence

SUMMARIES_MAX: Final = 500
"""Quarters in one `Changes`."""
PAGE_LINES_MAX: Final = 500
PAGE_PARTS_MAX: Final = 100
PAGE_TOTALS_MAX: Final = 500

type Position = tuple[int, int]
"""A place in one node's journal: the time and the row number of a line."""

type Group = tuple[ReplicaId, bool, int]
"""An origin, whether the lines are its denials or its events, and their digest (63 bits)."""

type Summary = tuple[int, int]
"""A quarter, and the digest of its lines and counts (63 bits)."""


type Anchor = tuple[int, ...]
"""The result of comparing the counts with the record: see `anchors`.

The numbers are the wall time of the comparison, the offset that it found, 1 for a baseline (which
corrects nothing) or else 0, and the offsets for later epochs. Under `count likely` a last number
says by how much the offset was greater at the peak of the quarter.
"""


class Census(NamedTuple):
    """The number of cars inside at a wall time."""

    at_ms: int
    inside: int
    peak: int | None = None
    """Under `count likely`, the greatest number so far in that quarter."""


class QuarterCounts(NamedTuple):
    """The counts of one quarter-hour. They contain no plate, and outlive its journal lines."""

    lines: int = 0
    """The number of shared lines, including repeats."""
    more: int = 0
    """The net change in occupancy."""
    rise: int = 0
    """The highest occupancy, relative to the start of the quarter."""
    gates: tuple[tuple[int, ...], ...] = ()
    """One row for each gate, ascending: (gate, entries, exits, denials, stays, seconds of the
    stays)."""
    is_closed: bool = False
    """The counts include lines that this node lacks, so the quarter cannot be counted again."""
    anchor: Anchor | None = None


class ListChanges(NamedTuple):
    """Asks for the quarter-hours of the journal that changed after this change number; 0: for
    all."""

    after: int


class Changes(NamedTuple):
    """The quarter-hours that have changed up to the change number ``upto``, in answer to
    `ListChanges`. If there are `SUMMARIES_MAX` of them, more may follow."""

    upto: int
    quarters: tuple[Summary, ...]


class Compare(NamedTuple):
    """Asks which quarter-hours of the journal have another digest here than at another node."""

    quarters: tuple[Summary, ...]
    oldest_ms: int
    """Lines from before this wall time have expired."""


class WantedQuarter(NamedTuple):
    """A request for one quarter-hour of the journal that differs between two nodes."""

    quarter: int
    groups: tuple[Group, ...] | None
    """The groups that the asking node has. None: it wants only the counts."""
    after: Position | None = None
    """The ``next`` of the previous part of this quarter."""


class Wants(NamedTuple):
    """The quarter-hours of the journal that differ here, oldest first, in answer to `Compare`."""

    wants: tuple[WantedQuarter, ...]


class ReadPage(NamedTuple):
    """Asks for the lines and counts that another node wants."""

    wants: tuple[WantedQuarter, ...]
    lines_max: int = PAGE_LINES_MAX


class Part(NamedTuple):
    """The counts of one quarter-hour, and journal lines of those groups whose digests differ
    between the two nodes. A group is the events, or the denials, of one origin."""

    quarter: int
    counts: QuarterCounts
    lines: tuple[Occurrence, ...]
    next: Position | None
    """Where the next part of this quarter begins; None if the quarter is complete."""


class Page(NamedTuple):
    """The answer to `ReadPage`: one `Part` for each of the first requested quarter-hours. Only the
    last part may be incomplete."""

    parts: tuple[Part, ...]


class TakePage(NamedTuple):
    """Asks the store to save a page of another node's journal lines and counts. Every event that
    this node had applied must have been submitted to the store before, or the event would get a
    second line."""

    parts: tuple[Part, ...]
    oldest_ms: int
    erased: ErasedLines
    """Every erasure that this node knows."""


class Taken(NamedTuple):
    """Confirms that the page of a `TakePage` is stored."""

    lines: int
    """The number of new lines."""


type PastKey = tuple[int, ReplicaId, int]
"""The time, origin and number of a shared line. Every node orders its lines by this key."""


class ReadPast(NamedTuple):
    """Asks for lines of the combined journal of all nodes. A request that was recorded twice
    appears once."""

    filter: LineFilter
    limit: int
    gate: int | None = None
    after: PastKey | None = None
    """The ``next`` of the previous slice."""
    is_newest_first: bool = True
    only_copies: bool = False
    """Only the lines that this node's own journal lacks."""
    manual: bool = False
    """Only what people did at gates."""


class PastSlice(NamedTuple):
    """Shared lines with their corrected times, in answer to `ReadPast` or `FindPlates`."""

    lines: tuple[Occurrence, ...]
    next: PastKey | None
    """Where the next slice begins; None if no further line matches."""
    begins_ms: int = 0
    """For `ReadPast`: the wall time at which the stored lines begin."""


class FindPlates(NamedTuple):
    """Asks for the latest line at a gate of each plate that matches: see `plate_search`. The answer
    is a `PastSlice` with the best ``limit`` plates, and one more."""

    text: str
    limit: int
    since_ms: int


class ReadLatest(NamedTuple):
    """Asks for the latest cars of each gate, the latest changes by people since yesterday, and
    today's counts."""

    midnight_ms: int


class GateTraffic(NamedTuple):
    """The cars that passed one gate in one quarter-hour."""

    quarter: int
    gate: int
    entries: int
    exits: int


class Latest(NamedTuple):
    """The latest lines and today's counts, in answer to `ReadLatest`."""

    lines: tuple[Occurrence, ...]
    """The latest cars of each gate and the latest changes by people, newest first."""
    barrier_lines: tuple[Occurrence, ...]
    """This node's latest lines about each barrier, newest first."""
    counts: list[GateTraffic]


class CarInside(NamedTuple):
    """A car that counts as inside."""

    since_ms: int
    group: str


class ReadGroupUsage(NamedTuple):
    """Asks how each group has used the car park in a period."""

    since_ms: int
    until_ms: int
    inside: dict[str, CarInside]
    """By plate. The journal may be newer."""


class GroupUsage(NamedTuple):
    """The numbers of one group: see `document_shapes.GroupTraffic`."""

    group: str
    entries: int
    parked_ms: int
    peak: int
    inside: int
    inside_ms: int
    no_exit: int


class GroupUsages(NamedTuple):
    """The answer to `ReadGroupUsage`."""

    since_ms: int
    until_ms: int
    """The period. A bound within the stored totals is moved outwards to a whole quarter-hour."""
    known_ms: int
    """The start of the first quarter-hour with counts; 0 if there is none."""
    missing_ms: int
    """The numbers lack cars from before this time; 0 if they are complete."""
    groups: list[GroupUsage]


type TotalsKey = tuple[int, str]
"""A quarter, and the name of a group."""

type TotalsRow = tuple[int, str, int, int, int, int, int, int]
"""A `TotalsKey`, and the fields of `group_totals.QuarterTotals`."""


class CountLacking(NamedTuple):
    """Asks how many quarter-hours have counts, but neither all their lines nor their totals."""


class Lacking(NamedTuple):
    """The answer to `CountLacking`."""

    quarters: int


class ReadTotals(NamedTuple):
    """Asks for a page of the groups' totals, for a node that lacks some."""

    lacking: int
    """The `Lacking.quarters` of that node. Totals that lack as many are not sent."""
    oldest_ms: int
    """That node has no lines from before this wall time, so the totals must include them."""
    after: TotalsKey | None = None
    """The last row of the previous page."""


class TotalsPage(NamedTuple):
    """The answer to `ReadTotals`. A page without rows is the last."""

    rows: tuple[TotalsRow, ...]
    until_ms: int = 0
    digest: int = 0
    """In the first page: the end of the totals, and the digest of all their rows (63 bits)."""


class TakeTotals(NamedTuple):
    """Asks the store to save a page of another node's totals. Every line that they include must
    have been submitted to the store before the first page, or its stay could count twice."""

    page: TotalsPage
    is_first: bool


class TotalsTaken(NamedTuple):
    """The answer to `TakeTotals`."""

    is_torn: bool
    """The totals have changed between their pages, so the copy was dropped."""


type PastQuery = (
    ListChanges
    | Compare
    | ReadPage
    | TakePage
    | ReadPast
    | FindPlates
    | ReadLatest
    | ReadGroupUsage
    | CountLacking
    | ReadTotals
    | TakeTotals
)
type PastAnswer = (
    Changes
    | Wants
    | Page
    | Taken
    | PastSlice
    | Latest
    | GroupUsages
    | Lacking
    | TotalsPage
    | TotalsTaken
)
