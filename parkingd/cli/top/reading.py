"""Converts the daemon's documents to the objects that the dashboard shows.

The classes are those of the Python client. Unlike the client, the dashboard accepts any document: a
field that is missing or has the wrong type gets its default or an empty value, and nothing here
raises. All text is made printable, so that it cannot move the cursor.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final, NamedTuple

from parkingd.cli.top.phrases import phrase_of
from parkingd.client.records import Record, answer_of
from parkingd.formats.documents.last_day import LastDay
from parkingd.formats.documents.printable import printable
from parkingd.protocol.api.event_types import WARNING_DEBOUNCE_MS

MINUTE_MS: Final = 60_000
"""Traffic is counted per minute."""

HOUR_MINUTES: Final = 60

WARNING_ENDED: Final = "warning_ended"
"""A node records this event when a warning has stayed away for `WARNING_DEBOUNCE_MS`. The dashboard
lists it at the time of the end, so that it does not seem to end a later fault."""


class EventLine(Record, kw_only=False):
    """One line of the events panel."""

    seq: int
    type: str
    at_ms: int
    plate: str | None
    gate: int | None
    member: str | None
    phrase: str
    masked_phrase: str
    dot: tuple[str, int] | None = None
    """The replicated event that this line reports."""


class CarsAtGate(NamedTuple):
    """The cars of one gate."""

    gate: int
    hour_in: int
    hour_out: int
    day_in: int
    day_out: int


@dataclass(frozen=True, slots=True)
class Traffic:
    """The cars of the last 24 hours."""

    ends_ms: int
    """When the last minute ends."""
    grown: tuple[int | None, ...]
    """For each minute, oldest first: by how much the occupancy has grown since its end; None if
    that is not known."""
    gates: tuple[CarsAtGate, ...]
    """The gates with cars, by number."""
    peak_excess: int = 0
    """By how many cars the day's peak exceeds the current occupancy. Unlike `levels`, this includes
    a peak that lasted less than a minute."""

    def levels(self, inside: int) -> list[int | None]:
        """The cars inside at the end of each minute. ``inside``: the cars that are inside now."""
        return [None if more is None else max(0, inside - more) for more in self.grown]

    def peak(self, inside: int) -> int:
        """The peak occupancy. It has no time, because the shared counts know only its quarter of an
        hour."""
        return max((inside + self.peak_excess, *filter(None, self.levels(inside))))


def read_traffic(day: LastDay, now_ms: int) -> Traffic:
    """The traffic of the 24 hours up to ``now_ms``."""
    numbers = day.numbers(now_ms)
    hour_in, hour_out = Counter[int](), Counter[int]()
    day_in, day_out = Counter[int](), Counter[int]()
    for number in numbers:
        minute = day.slot(number)
        day_in.update(minute.entries)
        day_out.update(minute.exits)
        if number > numbers[-1] - HOUR_MINUTES:
            hour_in.update(minute.entries)
            hour_out.update(minute.exits)
    gates = tuple(
        CarsAtGate(gate, hour_in[gate], hour_out[gate], day_in[gate], day_out[gate])
        for gate in sorted(day_in.keys() | day_out.keys())
    )
    ends_ms = (numbers[-1] + 1) * day.slot_ms
    return Traffic(ends_ms, tuple(day.grown(now_ms)), gates, day.peak_excess)


def read_event(item: Mapping[str, Any], arrived_ms: int) -> EventLine:
    """One event. An event without a readable time gets the time of its arrival."""
    at_ms = read_time_ms(item.get("time"), arrived_ms)
    if item.get("type") == WARNING_ENDED:
        at_ms -= WARNING_DEBOUNCE_MS
    phrases = {"phrase": phrase_of(item), "masked_phrase": phrase_of(item, is_masked=True)}
    return read(EventLine, {**item, "at_ms": at_ms, **phrases})


def read_time_ms(text: object, default_ms: int) -> int:
    """The wall milliseconds of an RFC 3339 time."""
    moment = _time(text)
    return default_ms if moment is None else int(moment.timestamp() * 1_000)


def read[T: Record](kind: type[T], document: Mapping[str, Any]) -> T:
    """The document as an object of this class."""
    return answer_of(kind, _printable(document), is_tolerant=True)


def _printable(value: Any) -> Any:
    match value:
        case str():
            return printable(value)
        case list() | tuple():
            return list(map(_printable, value))
        case Mapping():
            return {printable(str(key)): _printable(it) for key, it in value.items()}
        case _:
            return value


def _time(text: object) -> datetime | None:
    try:
        moment = datetime.fromisoformat(str(text))
    except ValueError:
        return None
    return moment if moment.tzinfo else None
