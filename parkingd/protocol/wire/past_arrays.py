"""The journal lines and traffic counts inside messages. Each is a tuple, and needs no conversion.

A journal line may have been written by any version, and one refused line would block all later
lines. So the fields of a line are only checked for their types and sizes; the store skips a line
that makes no sense.
"""

from collections.abc import Callable
from typing import Final, cast

from parkingd.core.time.ids import SEQ_MAX
from parkingd.protocol.values import past as values
from parkingd.protocol.values.anchors import EPOCHS_SUMMED
from parkingd.protocol.values.limits import NAME_LENGTH_MAX, RAW_LENGTH_MAX, TEXT_LENGTH_MAX
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.wire import checks
from parkingd.protocol.wire.layout import (
    BOOLEAN,
    REQUEST,
    WALL_MS,
    FieldType,
    Layout,
    array,
    checked,
    integer,
    layout,
    optional,
    table,
    text,
)
from parkingd.protocol.wire.part_arrays import ARRAY_LENGTH_MAX

GROUPS_MAX: Final = 2_000
"""The groups in one request, over all its quarters: 40 KB."""
PUSH_LINES_MAX: Final = 100
"""The lines in one push: about 10 KB."""
DETAILS_MAX: Final = 32

_INTEGER: Final = (-(2**63), 2**63 - 1)
_COUNT: Final = (-(2**48), 2**48)
"""The range of a count. Sums of many counts still fit into a database's integer."""
_DIGEST: Final = (0, 2**63 - 1)
_QUARTER: Final = (0, 2**28)
"""The range of the number of a quarter. It ends in the year 9625, so that every date can be
shown."""
_WALL_MS: Final = (0, checks.WALL_MS_MAX)


def _integers(*ranges: tuple[int, int], required: int = 0) -> Callable[[object], tuple[int, ...]]:
    """The reader of an array with one integer for each range, or at least ``required`` of them."""

    def read(value: object) -> tuple[int, ...]:
        items = zip(checks.fields(value, required or len(ranges), "integers"), ranges, strict=False)
        return tuple([checks.integer(item, low, high, "integers") for item, (low, high) in items])

    return read


def _reader[T](inner: Layout[T]) -> Callable[[object], T]:
    return lambda value: inner.unpack(checks.fields(value, inner.required, "array"), 0)


def _group(value: object) -> values.Group:
    origin, is_denials, digest = checks.fields(value, 3, "group")[:3]
    return (
        checks.replica_id(origin),
        checks.boolean(is_denials, "group"),
        checks.integer(digest, *_DIGEST, "group"),
    )


def _detail(item: object) -> tuple[str, str | int | None]:
    name, value = checks.fields(item, 2, "detail")[:2]
    if not (value is None or type(value) in (str, bool)):
        checks.integer(value, *_INTEGER, "detail")
    return checks.text(name, "detail", NAME_LENGTH_MAX), cast("str | int | None", value)


def _totals_key(value: object) -> values.TotalsKey:
    quarter, name = checks.fields(value, 2, "totals")[:2]
    return checks.integer(quarter, *_QUARTER, "totals"), checks.text(
        name, "totals", NAME_LENGTH_MAX
    )


def _lines(count_max: int) -> FieldType:
    fields = (
        integer(0, 0), WALL_MS, text(NAME_LENGTH_MAX),  # seq, at_ms, type
        optional(text(RAW_LENGTH_MAX)), optional(integer(*_COUNT)),  # plate, gate
        optional(text(NAME_LENGTH_MAX)), checked(checks.replica_id),  # member, replica
        integer(-SEQ_MAX, SEQ_MAX),  # event
        optional(text(TEXT_LENGTH_MAX)), optional(REQUEST),  # reason, request
        array(_detail, DETAILS_MAX),
    )  # fmt: skip
    return table(fields, Occurrence._make, count_max)


_POSITION: Final = optional(checked(_integers(_INTEGER, _INTEGER)))
_WANT: Final = layout(
    values.WantedQuarter, 3,
    quarter=integer(*_QUARTER), groups=optional(array(_group, GROUPS_MAX)), after=_POSITION,
)  # fmt: skip
_ANCHOR: Final = _integers(_WALL_MS, _COUNT, (0, 1), *[_COUNT] * (EPOCHS_SUMMED + 1), required=3)
_COUNTS: Final = layout(
    values.QuarterCounts, 6,
    lines=integer(*_COUNT), more=integer(*_COUNT), rise=integer(*_COUNT),
    gates=array(_integers(*[_COUNT] * 6), ARRAY_LENGTH_MAX), is_closed=BOOLEAN,
    anchor=optional(checked(_ANCHOR)),
)  # fmt: skip
_PART: Final = layout(
    values.Part, 4,
    quarter=integer(*_QUARTER), counts=checked(_reader(_COUNTS)),
    lines=_lines(values.PAGE_LINES_MAX), next=_POSITION,
)  # fmt: skip

SUMMARIES: Final = array(_integers(_QUARTER, _DIGEST), values.SUMMARIES_MAX)
WANTS: Final = array(_reader(_WANT), values.PAGE_PARTS_MAX)
PARTS: Final = array(_reader(_PART), values.PAGE_PARTS_MAX)
PUSHED: Final = _lines(PUSH_LINES_MAX)

_TOTALS_ROW: Final = (integer(*_QUARTER), text(NAME_LENGTH_MAX), *[integer(*_COUNT)] * 6)
READ_TOTALS: Final = checked(_reader(layout(
    values.ReadTotals, 3,
    lacking=integer(*_QUARTER), oldest_ms=WALL_MS, after=optional(checked(_totals_key)),
)))  # fmt: skip
TOTALS_PAGE: Final = checked(_reader(layout(
    values.TotalsPage, 3,
    rows=table(_TOTALS_ROW, tuple, values.PAGE_TOTALS_MAX), until_ms=WALL_MS,
    digest=integer(*_DIGEST),
)))  # fmt: skip
