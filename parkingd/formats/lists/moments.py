"""Parses times as people, cameras and spreadsheets write them.

Year-month-day, dots (always day.month.year), names of months and seconds since 1970 each have one
meaning. ``01/08/2026`` has two: the other dates of the list decide (`DateOrders`), and if they do
not, the user must.
"""

import re
from datetime import UTC, datetime, time, timedelta, timezone
from enum import Enum, auto
from typing import Final

from parkingd.formats.documents.document_values import WALL_MS_MAX, end_of_day_ms, ms_of
from parkingd.formats.lists.choices import DAY_FIRST, MONTH_FIRST
from parkingd.system.time_zones import is_ambiguous

BEFORE_1970: Final = "is before 1970"
MINUTE_MS: Final = 60_000
PLACEHOLDER_MS: Final = 2 * 24 * 60 * MINUTE_MS
"""A time this close to the start of 1970 or the end of 9999 is a placeholder. That covers the first
and the last day of the calendar in every zone."""

_YEAR_FIRST: Final = re.compile(
    r"(?P<year>\d{4})(?:(?P<mark>[-/.]|[年년] ?) ?)(?P<month>\d{1,2})(?:[-/.]|[月월]) ?"
    r"(?P<day>\d{1,2})(?:[日일]|\.(?!\d))?"
)
_YEAR_LAST: Final = re.compile(
    r"(?P<one>\d{1,2})(?P<mark>[-/.]) ?(?P<two>\d{1,2})(?P=mark) ?(?P<year>\d{4})"
)
_SHORT_YEAR: Final = re.compile(r"(?P<day>\d{1,2})\.(?P<month>\d{1,2})\.(?P<year>\d{2})(?!\d)")
_UNCLEAR_YEAR: Final = re.compile(r"(\d{1,2}([-/])\d{1,2}\2)(\d{2})(?!\d)")
_DAY_MONTH: Final = re.compile(
    r"(?P<day>\d{1,2})(?:st|nd|rd|th|\.)?[- /]?(?P<month>[^\W\d]{3,10})\.?[-, /:]{1,2}"
    r"(?P<year>\d{4})"
)
_MONTH_DAY: Final = re.compile(
    r"(?P<month>[^\W\d]{3,10})\.? (?P<day>\d{1,2})(?:st|nd|rd|th)?,? (?P<year>\d{4})"
)
_WEEKDAY: Final = re.compile(
    r"[^\W\d]{2,10}[.,]{1,2} ?(?=\d)|(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? "
)
_CLOCK: Final = re.compile(
    r"(?P<before>上午|下午|午前|午後|오전|오후)? ?(?P<hour>\d{1,2})"
    r"(?:[:.h時时시] ?(?P<minute>\d{2})[分분]?"
    r"(?:[:.] ?(?P<second>\d{2})(?:[.,](?P<part>\d{1,9}))?)?)?"
    r"(?: ?(?P<half>[ap])\.? ?m\.?)?(?: ?(?:uhr|h))?"
    r"(?: ?(?P<zone>z|(?:utc|gmt)?[+-]\d{2}:?(?:\d{2})?|utc|gmt))?"
)
_AFTERNOON: Final = ("p", "下午", "午後", "오후")
_COMPACT: Final = re.compile(r"(\d{4})(\d{2})(\d{2})[t ]?(\d{2})(\d{2})(\d{2})(z?)")
_COMPACT_DATE: Final = re.compile(r"(\d{4})(\d{2})(\d{2})(?!\d)")
_UNIX: Final = re.compile(r"\d{10}(?:\d{3}){0,2}(?:\.\d+)?")
_SERIAL: Final = re.compile(r"[3-6]\d{4}(?:[.,]\d+)?")
"""Days since 1900, or since 1904: the serial dates of spreadsheets."""
_UNIX_MAX_S: Final = 1e10
_ZERO: Final = re.compile(r"0|-1|0{1,4}[-/.]00?[-/.]0{1,4}(?:[ T][0:.]+Z?)?")
"""The zero dates of databases."""
_SOME_CLOCK: Final = re.compile(r"\d[:h時时시] ?\d|\d ?[ap]\.? ?m\b|\d{4}[ t]\d{1,2}\.?\d\d|\d{14}")
_MIDNIGHT: Final = re.compile(r"[ T]00:00(?::00(?:\.0+)?)?$")

_MONTHS: Final = {
    name: number
    for number, names in enumerate(
        (
            "jan ene gen jän sty led",
            "feb fév fev",
            "mar mär maa mrz mrt",
            "apr avr abr",
            "may mai mag maj mei",
            "jun giu juin cze",
            "jul lug juil",
            "aug ago aoû aou",
            "sep set wrz",
            "oct okt ott out",
            "nov",
            "dec dez déc dic gru",
        ),
        1,
    )
    for name in names.split()
}
"""Month names by their first letters."""

_NOT_A_TIME: Final = (
    "is not a time such as 2026-08-01 08:00, 01.08.2026 08:00 or 2026-08-01T08:00:00Z"
)
_AMBIGUOUS: Final = (
    "has no offset, and this machine is not in the car park's time zone: add --zone with the zone "
    "of the file"
)


class NaiveTimes(Enum):
    """What a time without an offset means."""

    LOCAL = auto()
    UTC = auto()
    UNAMBIGUOUS = auto()
    """Local time, which is refused where the machine and the car park disagree about it."""


class DateOrders:
    """Infers the order of day and month from dates such as ``13/01/2026``."""

    def __init__(self, given: str | None = None) -> None:
        """``given`` is the order from the command line. If it is None, the order is inferred from
        the dates."""
        self.given = given
        self.day_first: str | None = None
        """A date that can only begin with the day."""
        self.month_first: str | None = None
        self.ambiguous: str | None = None
        """An ambiguous date."""

    def observe(self, text: str) -> None:
        """Learn from one more time of the list."""
        found = None if text[4:5] == "-" else _YEAR_LAST.match(text)
        if found is None or found["mark"] == ".":
            return
        one, two = int(found["one"]), int(found["two"])
        if one > 12:
            self.day_first = text
        elif two > 12:
            self.month_first = text
        elif one != two:
            self.ambiguous = text

    def example(self, text: str) -> str:
        """The one ambiguous date that every question about this list shows."""
        self.ambiguous = self.ambiguous or text
        return self.ambiguous

    @property
    def is_ambiguous(self) -> bool:
        """Whether the list has an ambiguous date."""
        return self.ambiguous is not None

    @property
    def order(self) -> str | None:
        """`DAY_FIRST`, `MONTH_FIRST`, or None if the order is unknown."""
        if self.given is not None:
            return self.given
        if (self.day_first is None) == (self.month_first is None):
            return None
        return DAY_FIRST if self.day_first is not None else MONTH_FIRST


def is_clock(text: str) -> bool:
    """Whether this is a time of day without a date."""
    found = _CLOCK.fullmatch(text.lower()) if len(text) <= 24 else None
    return found is not None and bool(found["minute"] or found["half"] or found["before"])


def has_clock(text: str) -> bool:
    """Whether this valid time has a time of day, and is not only a date."""
    return bool(_SOME_CLOCK.search(text.lower()) or _UNIX.fullmatch(text))


def joined(date: str, time: str) -> str:
    """One time from a column with dates and one with times; either may hold both."""
    if not date or not time or not is_clock(time):
        return time or date
    return f"{_MIDNIGHT.sub('', date)} {time}"


def wall_ms(text: str, order: str | None, naive: NaiveTimes = NaiveTimes.LOCAL) -> int | str:
    """The time in milliseconds since 1970, or an error text that continues a sentence about the
    time."""
    moment = _moment(text, order)
    if isinstance(moment, str):
        return moment
    is_utc = naive is NaiveTimes.UTC and moment.tzinfo is None
    at_ms = ms_of(moment.replace(tzinfo=UTC) if is_utc else moment)
    if naive is NaiveTimes.UNAMBIGUOUS and is_ambiguous(moment) and not is_placeholder(at_ms):
        return _AMBIGUOUS
    return at_ms if at_ms >= 0 else BEFORE_1970


def is_placeholder(at_ms: int | str) -> bool:
    """Whether this parsed time is at an end of the calendar. Programs write such a time to mean "no
    time"."""
    if isinstance(at_ms, str):
        return at_ms == BEFORE_1970
    return not PLACEHOLDER_MS < at_ms < WALL_MS_MAX - PLACEHOLDER_MS


def next_clock_ms(clock: str, after_ms: int, naive: NaiveTimes) -> tuple[int | str, bool]:
    """The first moment from ``after_ms`` on with this time of day, as `wall_ms` returns it, and
    whether that is on the next day."""
    day = datetime.fromtimestamp(after_ms / 1_000, UTC if naive is NaiveTimes.UTC else None).date()
    at_ms = wall_ms(f"{day} {clock}", None, naive)
    if isinstance(at_ms, str) or at_ms > after_ms - MINUTE_MS:  # The clock may lack the seconds.
        return at_ms if isinstance(at_ms, str) else max(at_ms, after_ms), False
    return wall_ms(f"{day + timedelta(days=1)} {clock}", None, naive), True


def needs_order(text: str) -> bool:
    """Whether this is a time only if the order of day and month is given."""
    results = [isinstance(wall_ms(text, it), int) for it in (None, DAY_FIRST, MONTH_FIRST)]
    return any(results) and not results[0]


def end_ms(text: str, order: str | None) -> int | str:
    """An expiry time, as `wall_ms` returns it. A date means the end of its day, even if a
    spreadsheet has appended midnight; a time with a zone is exact."""
    moment = _moment(text, order)
    if isinstance(moment, str):
        return moment
    is_day = moment.tzinfo is None and moment.time() == time()
    at_ms = end_of_day_ms(moment.date()) if is_day else ms_of(moment)
    return at_ms if at_ms >= 0 else BEFORE_1970


def _moment(text: str, order: str | None) -> datetime | str:
    if text[4:5] == "-":
        try:
            return datetime.fromisoformat(text)
        except ValueError:
            pass  # Another form that begins with the year.
    if _ZERO.fullmatch(text):
        return BEFORE_1970
    try:
        return _parse(" ".join(text.lower().split()), order)
    except ValueError, OverflowError:
        return _NOT_A_TIME


def _parse(text: str, order: str | None) -> datetime | str:
    """The time in this text, or an error text. Raises ValueError for a date that does not exist."""
    if _UNIX.fullmatch(text):
        seconds = float(text)
        while seconds >= _UNIX_MAX_S:  # Milliseconds or microseconds.
            seconds /= 1_000
        return datetime.fromtimestamp(seconds, UTC)
    if _SERIAL.fullmatch(text):
        return (
            "is a spreadsheet's serial number: format the column as a date in the spreadsheet, and"
            " save the list again"
        )
    if compact := _COMPACT.fullmatch(text):
        text = "{}-{}-{} {}:{}:{}{}".format(*compact.groups())
    text = _COMPACT_DATE.sub(r"\1-\2-\3", text, count=1) if text[:8].isdecimal() else text
    text = _WEEKDAY.sub("", text, count=1).replace(" de ", " ")
    if unclear := _UNCLEAR_YEAR.match(text):
        if order is None:
            return f"has a two-digit year: add --dates {DAY_FIRST} or {MONTH_FIRST}"
        text = f"{unclear[1]}{_full_year(unclear[3])}{text[unclear.end() :]}"
    date = _date(text, order)
    if date is None:
        return "has no date" if _CLOCK.fullmatch(text) else _NOT_A_TIME
    if isinstance(date, str):
        return date
    (year, month, day), end = date
    midnight = datetime(year, month, day)  # noqa: DTZ001 - a zone may follow; else it is local
    clock = text[end:].removeprefix("t").strip(" ,:")
    return _with_clock(midnight, clock) if clock else midnight


def _date(text: str, order: str | None) -> tuple[tuple[int, int, int], int] | str | None:
    """(year, month, day) and where the date ends; or an error text; None if there is no date."""
    if found := _YEAR_FIRST.match(text):
        return (int(found["year"]), int(found["month"]), int(found["day"])), found.end()
    if found := _SHORT_YEAR.match(text):
        return (_full_year(found["year"]), int(found["month"]), int(found["day"])), found.end()
    if found := _YEAR_LAST.match(text):
        one, two, year = int(found["one"]), int(found["two"]), int(found["year"])
        if found["mark"] == "." or one > 12 or one == two:
            return (year, two, one), found.end()
        if two > 12:
            return (year, one, two), found.end()
        if order is None:
            return f"may begin with the day or the month: add --dates {DAY_FIRST} or {MONTH_FIRST}"
        return (year, two, one) if order == DAY_FIRST else (year, one, two), found.end()
    if found := _DAY_MONTH.match(text) or _MONTH_DAY.match(text):
        month = _MONTHS.get(found["month"][:4]) or _MONTHS.get(found["month"][:3])
        if month is not None:
            return (int(found["year"]), month, int(found["day"])), found.end()
    return None


def is_month(word: str) -> bool:
    """Whether this word is the short name of a month."""
    return word.lower() in _MONTHS


def _full_year(digits: str) -> int:
    """The year for two digits. ``70`` is 1970, the zero of Unix time. Any other year is in this
    century, as in ``31.12.99``."""
    return 1970 if digits == "70" else 2000 + int(digits)


def _with_clock(midnight: datetime, clock: str) -> datetime | str:
    found = _CLOCK.fullmatch(clock.replace("\N{MINUS SIGN}", "-"))
    half = found and (found["half"] or found["before"])
    if found is None or not (found["minute"] or half):
        return _NOT_A_TIME
    hour = int(found["hour"])
    if half:
        if not 1 <= hour <= 12:
            return _NOT_A_TIME
        hour = hour % 12 + (12 if half in _AFTERNOON else 0)
    moment = midnight.replace(
        hour=hour,
        minute=int(found["minute"] or 0),
        second=int(found["second"] or 0),
        microsecond=int((found["part"] or "").ljust(6, "0")[:6]),
    )
    return moment if found["zone"] is None else _in_zone(moment, found["zone"])


def _in_zone(moment: datetime, zone: str) -> datetime:
    digits = "".join(filter(str.isdigit, zone)).ljust(4, "0")
    offset = timedelta(hours=int(digits[:2]), minutes=int(digits[2:]))
    return moment.replace(tzinfo=timezone(-offset if "-" in zone else offset))
