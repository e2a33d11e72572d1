"""Converts the daemon's documents to the objects that the dashboard shows.

The classes are those of the Python client. Unlike the client, the dashboard accepts any document: a
field that is missing or has the wrong type gets its default or an empty value, and nothing here
raises. All text is made printable, so that it cannot move the cursor.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import MISSING, dataclass, fields, is_dataclass, replace
from datetime import UTC, datetime
from functools import cache
from itertools import cycle
from types import UnionType
from typing import Any, Final, NamedTuple, get_args, get_origin, get_type_hints

from parkingd.cli.top.phrases import phrase_of
from parkingd.formats.documents.last_day import LastDay
from parkingd.formats.documents.printable import printable
from parkingd.protocol.api.event_types import WARNING_DEBOUNCE_MS

MINUTE_MS: Final = 60_000
"""Traffic is counted per minute."""

HOUR_MINUTES: Final = 60

WARNING_ENDED: Final = "warning_ended"
"""A node records this event when a warning has stayed away for `WARNING_DEBOUNCE_MS`. The dashboard
lists it at the time of the end, so that it does not seem to end a later fault."""


@dataclass(frozen=True, slots=True)
class Event:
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


class GateCars(NamedTuple):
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
    """The growth in occupancy since the end of each minute, oldest minute first; None: not
    known."""
    gates: tuple[GateCars, ...]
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
        GateCars(gate, hour_in[gate], hour_out[gate], day_in[gate], day_out[gate])
        for gate in sorted(day_in.keys() | day_out.keys())
    )
    ends_ms = (numbers[-1] + 1) * day.slot_ms
    return Traffic(ends_ms, tuple(day.grown(now_ms)), gates, day.peak_excess)


def read_event(item: Mapping[str, Any], arrived_ms: int) -> Event:
    """One event. An event without a readable time gets the time of its arrival."""
    at_ms = read_time_ms(item.get("time"), arrived_ms)
    if item.get("type") == WARNING_ENDED:
        at_ms -= WARNING_DEBOUNCE_MS
    phrases = {"phrase": phrase_of(item), "masked_phrase": phrase_of(item, is_masked=True)}
    event = read(Event, {**item, "at_ms": at_ms, **phrases, "dot": None})
    match item.get("dot"):
        case [str(replica), int(seq)]:
            return replace(event, dot=(replica, seq))
        case _:
            return event


def read_time_ms(text: object, default_ms: int) -> int:
    """The wall milliseconds of an RFC 3339 time."""
    moment = _time(text)
    return default_ms if moment is None else int(moment.timestamp() * 1_000)


def read[T](kind: type[T], document: Mapping[str, Any]) -> T:
    """The document as an object of this dataclass."""
    record: type = kind
    values = {}
    for name, hint, is_required in _fields(record):
        value = _value(hint, document.get(name))
        if value is not None or is_required:
            values[name] = _empty(hint) if value is None else value
    return kind(**values)


@cache
def _fields(kind: type) -> list[tuple[str, Any, bool]]:
    """The name and type of each field, and whether it lacks a default."""
    hints = get_type_hints(kind)
    return [
        (each.name, hints[each.name], each.default is MISSING and each.default_factory is MISSING)
        for each in fields(kind)
    ]


def _value(hint: Any, value: object) -> Any:
    """A JSON value as this type; None if it does not fit."""
    origin, arguments = get_origin(hint), [each for each in get_args(hint) if each is not ...]
    match value:
        case _ if origin is UnionType:
            return next((it for each in arguments if (it := _value(each, value)) is not None), None)
        case str() if hint is str:
            return printable(value)
        case int() | float() if hint in (type(value), float):
            return hint(value)
        case list() | tuple() if origin is tuple:
            return tuple(it for it in map(_value, cycle(arguments), value) if it is not None)
        case Mapping() if origin is Mapping:
            pairs = ((printable(str(key)), _value(arguments[1], it)) for key, it in value.items())
            return {key: it for key, it in pairs if it is not None}
        case Mapping() if isinstance(hint, type) and is_dataclass(hint):
            return read(hint, value)
        case _:
            return _time(value) if hint is datetime else None


def _empty(hint: Any) -> object:
    """The value of a required field that cannot be read."""
    if hint in (str, int, float, bool):
        return hint()
    if hint is datetime:
        return datetime.fromtimestamp(0, UTC)
    if get_origin(hint) is UnionType:
        return None
    return _value(hint, () if get_origin(hint) is tuple else {})


def _time(text: object) -> datetime | None:
    try:
        moment = datetime.fromisoformat(str(text))
    except ValueError:
        return None
    return moment if moment.tzinfo else None
