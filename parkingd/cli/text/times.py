"""Parses the times in flags such as --since and --until into milliseconds since 1970.

The accepted forms are an age (``90s``, ``15m``, ``2h``, ``3d``), ``today`` and ``yesterday`` (the
midnight at which that day began), and ISO 8601 dates and times. A time without a zone is in this
process's local time. A suffix such as ``Z`` or ``+01:00`` gives the zone, so a time from any output
can be pasted.
"""

import re
from datetime import UTC, datetime, timedelta
from typing import Final

from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import WALL_MS_MAX, end_of_day_ms, ms_of, rfc3339
from parkingd.system.time_zones import is_ambiguous, machine_zone

_AGO: Final = re.compile(r"(?P<count>[0-9]{1,9}) ?(?P<unit>[smhd])")
_UNIT_MS: Final = {"s": 1_000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
_UTC: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]{8,12}Z")
_DAYS_AGO: Final = {"today": 0, "yesterday": 1}

_DAY: Final = re.compile(r"[0-9]{4}-?[0-9]{2}-?[0-9]{2}")

_TIME_OF_DAY: Final = re.compile(r"([01]?[0-9]|2[0-3]|24(?=:00)):([0-5][0-9])")

END_FORMS: Final = "2026-12-31 (to the end of that day), 2026-12-31T18:00, 12h or 30d (from now)"
FORMS: Final = "15m, 2h, 3d, today, yesterday, 2026-08-01, 2026-08-01T12:30 or 2026-08-01T12:30:00Z"


def local_time(time: datetime | str) -> str:
    """Convert a UTC time of an answer to local time, in a form that `parse_time` accepts. Any
    other text is returned unchanged.
    """
    text = time if isinstance(time, str) else rfc3339(ms_of(time))
    if not _UTC.fullmatch(text):
        return text
    try:
        moment = datetime.fromisoformat(text).astimezone()
    except ValueError, OverflowError:
        return text
    return moment.replace(tzinfo=None).isoformat(timespec="milliseconds")


def duration_s(text: str) -> int | None:
    """The seconds of a duration such as ``90s`` or ``2h``; None for any other text."""
    found = _AGO.fullmatch(text.strip().lower())
    return None if found is None else int(found["count"]) * _UNIT_MS[found["unit"]] // 1_000


def is_local_time(text: str) -> bool:
    """Whether this is a day or a time without an offset, whose meaning depends on the time zone."""
    try:
        return _moment("", text, 0, FORMS).tzinfo is None
    except UsageError:
        return _TIME_OF_DAY.fullmatch(text.strip()) is not None


def parse_start(flag: str, text: str, now_ms: int) -> int:
    """Parse a start time like `parse_end`, except that a date means the start of that day."""
    word = text.strip().lower()
    is_day = word in _DAYS_AGO or _DAY.fullmatch(word)
    return (parse_time if is_day else parse_end)(flag, text, now_ms)


def parse_end(flag: str, text: str, now_ms: int) -> int:
    """Parse an expiry time into milliseconds since 1970. A date means the end of that day, and
    ``30d`` means 30 days from now. Raises UsageError.
    """
    word = text.strip().lower()
    ahead = _AGO.fullmatch(word)
    if ahead is not None:
        return min(now_ms + int(ahead["count"]) * _UNIT_MS[ahead["unit"]], WALL_MS_MAX)
    moment = _moment(flag, text, now_ms, END_FORMS)
    is_day = word in _DAYS_AGO or _DAY.fullmatch(word)
    return max(0, end_of_day_ms(moment.date()) if is_day else ms_of(moment))


def parse_next(flag: str, text: str, now_ms: int) -> int:
    """Like `parse_end`, but a time of day such as ``23:00`` means the next time that the clock
    shows it. A time that a clock change skips is one hour later."""
    clock = _TIME_OF_DAY.fullmatch(text.strip())
    if clock is None:
        try:
            return parse_end(flag, text, now_ms)
        except UsageError as error:
            raise UsageError(str(error), f"23:00, {END_FORMS}") from None
    midnight = _moment(flag, "today", now_ms, END_FORMS)
    today = midnight + timedelta(hours=int(clock[1]), minutes=int(clock[2]))
    moments = today, today.replace(fold=1), today + timedelta(days=1)
    return next(ms for it in moments if (ms := int(it.timestamp()) * 1_000) > now_ms)


def parse_time(flag: str, text: str, now_ms: int) -> int:
    """A bound of a period in milliseconds since 1970. No record is older, so an earlier time counts
    as 0. Raises UsageError."""
    return max(0, _signed_ms(flag, text, now_ms))


def parse_event_time(flag: str, text: str, now_ms: int) -> int:
    """The time of an event in milliseconds since 1970. Raises UsageError."""
    at_ms = _signed_ms(flag, text, now_ms)
    if at_ms < 0:
        raise UsageError(f"{flag}: {text!r} is before 1970", f"omit {flag} to use the current time")
    if duration_s(text) is None and is_ambiguous(moment := _moment(flag, text, now_ms, FORMS)):
        raise UsageError(
            f"{flag}: {text!r} has no offset, and this machine is not in the car park's time zone",
            f"write {moment.astimezone().isoformat()} for the car park's time, or "
            f"{moment.replace(tzinfo=machine_zone()).isoformat()} for the machine's",
        )
    return at_ms


def _signed_ms(flag: str, text: str, now_ms: int) -> int:
    ago = _AGO.fullmatch(text.strip().lower())
    if ago is not None:
        return now_ms - int(ago["count"]) * _UNIT_MS[ago["unit"]]
    return ms_of(_moment(flag, text, now_ms, FORMS))


def _moment(flag: str, text: str, now_ms: int, forms: str) -> datetime:
    word = text.strip().lower()
    if word in _DAYS_AGO:
        today = datetime.fromtimestamp(now_ms / 1_000, UTC).astimezone()
        return datetime.fromordinal(today.toordinal() - _DAYS_AGO[word])
    try:
        return datetime.fromisoformat(word.upper())
    except ValueError:
        raise UsageError(f"{flag}: {text!r} is not a valid time", forms) from None
