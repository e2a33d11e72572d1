"""The types of the arguments of verbs. Each type validates an untrusted value.

``check(value, where)`` returns the value for the command or raises UsageError; ``where`` names the
verb and the argument in that error. The HTTP API derives its schemas from the same bounds.
"""

import re
from collections.abc import Callable
from typing import Final, Literal, NamedTuple

from parkingd.core.events.improbable_terms import unambiguous_hours
from parkingd.core.events.terms import HOLDER_LENGTH_MAX, PERMIT_LENGTH_MAX, parse_days
from parkingd.core.lot import access
from parkingd.core.lot.gates import SCORE_MAX, FencingToken
from parkingd.core.lot.groups import GROUP_LENGTH_MAX
from parkingd.core.lot.registers import DISPLAY_NAME_MAX, HostAddresses
from parkingd.core.plates.normalization import NO_READING, REGION_MARK, normalise_plate
from parkingd.core.remarks import Coded, reworded
from parkingd.core.time.ids import REPLICA_MAX, REQUEST_ID_BYTES, SEQ_MAX
from parkingd.core.time.zones import ZONE_LENGTH_MAX
from parkingd.errors import UsageError, WireError
from parkingd.protocol.api.event_types import EVENT_TYPES
from parkingd.protocol.values.cursors import Cursor
from parkingd.protocol.values.limits import (
    DEVICE_FILE_BYTES_MAX,
    EPOCH_SEEN_MAX,
    RAW_LENGTH_MAX,
    REVISION_MAX,
    TEXT_LENGTH_MAX,
)
from parkingd.protocol.wire import checks

GATE_NUMBER_MAX: Final = 2**31 - 1
"""Any gate number above the lot's count, up to this limit, yields ``unknown_gate``."""

WALL_MS_MAX: Final = 2**48 - 1
"""The maximum of the millisecond part of a hybrid time."""

PASSAGE_LENGTH_MAX: Final = 128

PLATE_CANDIDATES_MAX: Final = 9
"""The maximum number of candidate plates that count beside a camera's best reading. No greater
number was measured."""

CURSOR_PATTERN: Final = r"^([0-9]{1,15})\.([0-9a-f]{16})\.(-?[0-9]{1,18})$"

NAME_RULE: Final = (
    f"a name has 1 to {access.NAME_LENGTH_MAX} letters, digits and ._@- and begins with a letter or"
    f" digit; {access.TERMINAL} is reserved"
)
"""The rule for the names of tokens and accounts, as an error shows it."""

LONG_PLATE_SHOWN: Final = 32
"""The number of characters of an overlong plate that a response echoes."""


class Number(NamedTuple):
    """An integer, bounds included."""

    low: int
    high: int

    def check(self, value: object, where: str) -> int:
        """Return the value if it is valid. Raises UsageError."""
        if type(value) is not int or not self.low <= value <= self.high:
            raise UsageError(
                Coded(
                    f"{where} is not an integer from {self.low} to {self.high}",
                    "out_of_range",
                    min=self.low,
                    max=self.high,
                )
            )
        return value


class Choice(NamedTuple):
    """One of these words."""

    words: tuple[str, ...]

    def check(self, value: object, where: str) -> str:
        """Return the value if it is valid. Raises UsageError."""
        if not isinstance(value, str) or value not in self.words:
            raise UsageError(f"{where} is not one of {', '.join(self.words)}")
        return value


class Text(NamedTuple):
    """A string. ``check`` validates it; the lengths are for its schema."""

    length_min: int
    length_max: int | None
    check: Callable[[object, str], str]
    example: str = ""
    """An example for the schema, if the text has a syntax."""


type Form = Literal[
    "time",
    "dot",
    "fence",
    "types",
    "cars",
    "plates",
    "conditions",
    "flag",
    "passage",
    "cursor",
    "journal_cursor",
]


class Encoded(NamedTuple):
    """A value that the HTTP API encodes differently from the control socket."""

    form: Form | None
    """How the HTTP API encodes the value; None if the API does not have it."""
    check: Callable[[object, str], object]


type ValueType = Number | Choice | Text | Encoded


class Argument(NamedTuple):
    """One argument of one verb. A null value counts as absent."""

    name: str
    type: ValueType
    about: str = ""
    """Its description in the HTTP API. Empty: only the control socket has this argument."""
    is_required: bool = False
    default: object = None
    field: str = ""
    """The field of the command, if that has another name."""


def required(name: str, type_: ValueType, about: str = "", field: str = "") -> Argument:
    """An argument without a default."""
    return Argument(name, type_, about, True, field=field)


def nonempty_text(length_max: int) -> Text:
    """The type of a text of 1 to ``length_max`` characters."""

    def check(value: object, where: str) -> str:
        if not isinstance(value, str) or not 1 <= len(value) <= length_max:
            raise UsageError(f"{where} is not a string of 1 to {length_max} characters")
        return value

    return Text(1, length_max, check)


def check_text(value: object, where: str, length_max: int = RAW_LENGTH_MAX) -> str:
    """Check that the value is a text of at most ``length_max`` characters."""
    if not isinstance(value, str) or len(value) > length_max:
        raise UsageError(
            Coded(
                f"{where} is not a string of at most {length_max} characters",
                "too_long",
                max=length_max,
            )
        )
    return value


def check_list(value: object, length_max: int, where: str) -> list[object]:
    """Check that the value is a list of at most ``length_max`` items. The items are not checked."""
    if not isinstance(value, list) or len(value) > length_max:
        raise UsageError(f"{where} is not a list of at most {length_max} items")
    return value


def check_request_id(value: object, where: str) -> bytes:
    """The id under which a request may be retried."""
    if not isinstance(value, bytes) or len(value) != REQUEST_ID_BYTES:
        raise UsageError(f"{where} is not {REQUEST_ID_BYTES} bytes")
    return value


def _passage(value: object, where: str) -> str | bytes:
    """Check the id of a passage: a text from a client, or the hash that the camera endpoint has
    made."""
    if isinstance(value, bytes):
        return check_request_id(value, where)
    return nonempty_text(PASSAGE_LENGTH_MAX).check(value, where)


def _plate(value: object, where: str) -> str:
    """A plate as typed. The node decides whether it is valid, so an overlong text is replaced by a
    short one that is invalid too: no plate has a question mark."""
    if isinstance(value, str) and len(value) > RAW_LENGTH_MAX:
        return f"{value[:LONG_PLATE_SHOWN]}...? ({len(value)} characters)"
    return check_text(value, where)


def _plate_read(value: object, where: str) -> str:
    """Check the plate of a car at a gate. An invalid plate counts as an unreadable car. An empty
    one is refused, because it probably comes from an unset variable."""
    plate = _plate(value, where)
    if not plate.partition(REGION_MARK)[0].strip():
        hint = f"for a car without a readable plate, give --no-plate, or the plate {NO_READING}"
        raise UsageError(f"{where} is empty", hint)
    return plate


def _plate_candidates(value: object, where: str) -> tuple[str, ...]:
    return tuple(_plate(it, where) for it in check_list(value, PLATE_CANDIDATES_MAX, where))


def _search_text(value: object, where: str) -> str:
    """Check a search text, and cut it to the greatest length that a note can have."""
    return value[:TEXT_LENGTH_MAX] if isinstance(value, str) else check_text(value, where)


def _normalised_plate(value: object, where: str) -> str:
    plate = normalise_plate(check_text(value, where))
    if plate is None:
        raise UsageError(f"{where} is not a plate: expected 1 to 16 letters or digits")
    return plate


def _reason(value: object, where: str) -> str:
    return check_text(value, where, TEXT_LENGTH_MAX).strip()


def _label(value: object, length_max: int, refusal: str) -> str:
    """Check a label, and reduce it to printable words with one space between them."""
    name = " ".join(value.split()) if isinstance(value, str) else None
    if name is None or len(name) > length_max or not name.isprintable():
        raise UsageError(
            Coded(
                f"{refusal} of at most {length_max} printable characters",
                "too_long",
                max=length_max,
            )
        )
    return name


def _group(value: object, where: str) -> str:
    return _label("" if value is None else value, GROUP_LENGTH_MAX, f"{where} is not a name")


def _named_group(value: object, where: str) -> str:
    group = _group(value, where)
    if not group:
        raise UsageError(f"{where} is empty", "name the group")
    return group


def _name(length_max: int) -> Text:
    return Text(0, length_max, lambda it, where: _label(it, length_max, f"{where} is not a name"))


def parsed_text(
    parse: Callable[[str], str], example: str, length_max: int = TEXT_LENGTH_MAX
) -> Text:
    """Declare a text that ``parse`` makes canonical, or refuses with a ValueError."""

    def check(value: object, where: str) -> str:
        try:
            return parse(check_text(value, where, length_max))
        except ValueError as error:
            raise UsageError(reworded(str(error), f"{where}: {error}")) from None

    return Text(0, length_max, check, example)


def typed_text(
    parse: Callable[[str], object], example: str, length_max: int = TEXT_LENGTH_MAX
) -> Text:
    """Declare a text that ``parse`` must accept. The value stays as it was typed, for a later
    step."""

    def unchanged(text: str) -> str:
        parse(text)
        return text

    return parsed_text(unchanged, example, length_max)


def _access_name(value: object, where: str) -> str:
    if not isinstance(value, str) or not access.is_name(value):
        raise UsageError(f"{where} is not valid", NAME_RULE)
    return value


def _shared_address(value: object, where: str) -> str:
    if value not in HostAddresses():
        raise UsageError(
            f"{where} is not the IPv4 address of a host", "such as 10.0.0.100, or none"
        )
    return str(value)


def _display_name(value: object, where: str) -> str:
    return _label(value, DISPLAY_NAME_MAX, f"{where} is not a string")


def _gate_name(value: object, where: str) -> str:
    name = _display_name(value, where)
    if name.isdecimal():
        raise UsageError(
            Coded(f"name_gate: {name} is a number", "only_a_number"), "add a word, as in 'Gate 1'"
        )
    return name


def _absolute_path(value: object, where: str) -> str:
    path = nonempty_text(4_096).check(value, where)
    if not path.startswith("/") or "\0" in path:
        raise UsageError(f"{where} is not an absolute path")
    return path


def _dot(value: object, where: str) -> tuple[int, int]:
    match value:
        case [replica, seq]:
            return (
                Number(0, REPLICA_MAX).check(replica, f"{where}: replica"),
                Number(1, SEQ_MAX).check(seq, f"{where}: seq"),
            )
        case _:
            raise UsageError(f"{where} is not [replica, seq]")


def _fence(value: object, where: str) -> FencingToken:
    parts = check_list(value, 3, where)
    if len(parts) != 3:
        raise UsageError(f"{where} is not [epoch, score, owner]")
    epoch = Number(0, EPOCH_SEEN_MAX).check(parts[0], f"{where} epoch")
    score = Number(0, SCORE_MAX).check(parts[1], f"{where} score")
    try:
        return FencingToken(epoch, score, checks.name(parts[2]))
    except WireError:
        raise UsageError(f"{where} owner is not a valid node name") from None


def past_cursor(key: tuple[int, int, int]) -> str:
    """The text of a position in the combined journal of all nodes, which `PAST_CURSOR` reads."""
    return "{}.{:016x}.{}".format(*key)


def _past_key(value: object, where: str) -> tuple[int, int, int]:
    found = re.fullmatch(CURSOR_PATTERN, value) if isinstance(value, str) else None
    if found is None:
        raise UsageError(f"{where} is not a valid cursor", "give `next` of the previous response")
    return int(found[1]), int(found[2], 16), int(found[3])


def _flag(value: object, where: str) -> bool:
    if not isinstance(value, bool):
        raise UsageError(f"{where} is not true or false")
    return value


def _event_types(value: object, where: str) -> tuple[str, ...]:
    words = check_list(value, len(EVENT_TYPES), where)
    for word in words:
        if word not in EVENT_TYPES:
            shown = repr(word[:32]) if isinstance(word, str) else "that is not a string"
            raise UsageError(
                f"{where.partition(':')[0]}: unknown event type {shown}",
                f"the types are {', '.join(EVENT_TYPES)}",
            )
    return tuple(map(str, words))


GATE: Final = Number(1, GATE_NUMBER_MAX)
WALL_MS: Final = Number(0, WALL_MS_MAX)
ACCESS: Final = Choice(("allow", "deny"))
PLATE: Final = Text(1, None, _plate)
PLATE_READ: Final = Text(1, None, _plate_read)
PLATE_CANDIDATES: Final = Encoded(None, _plate_candidates)
SEARCH_TEXT: Final = Text(0, None, _search_text)
NORMALISED_PLATE: Final = Text(1, None, _normalised_plate)
PAST_CURSOR: Final = Encoded("cursor", _past_key)
JOURNAL_CURSOR: Final = Encoded("journal_cursor", Cursor.parse)
PASSAGE: Final = Encoded("passage", _passage)
REVISION: Final = Number(0, REVISION_MAX)
ACCESS_NAME: Final = Text(1, access.NAME_LENGTH_MAX, _access_name)
DEVICE_FILE: Final = Text(
    0, DEVICE_FILE_BYTES_MAX, lambda value, where: check_text(value, where, DEVICE_FILE_BYTES_MAX)
)
REASON: Final = Text(0, TEXT_LENGTH_MAX, _reason)
GROUP: Final = Text(0, GROUP_LENGTH_MAX, _group)
NAMED_GROUP: Final = Text(1, GROUP_LENGTH_MAX, _named_group)
DAYS: Final = parsed_text(parse_days, "mon-fri")
HOURS: Final = parsed_text(unambiguous_hours, "08:00-18:00")
ZONE: Final = _name(ZONE_LENGTH_MAX)
HOLDER: Final = _name(HOLDER_LENGTH_MAX)
PERMIT: Final = _name(PERMIT_LENGTH_MAX)
DISPLAY_NAME: Final = Text(0, DISPLAY_NAME_MAX, _display_name)
GATE_NAME: Final = Text(0, DISPLAY_NAME_MAX, _gate_name)
SHARED_ADDRESS: Final = Text(4, 15, _shared_address, "10.0.0.100")
ABSOLUTE_PATH: Final = Text(1, None, _absolute_path)
REQUEST_ID: Final = Encoded(None, check_request_id)
TIME: Final = Encoded("time", WALL_MS.check)
DOT: Final = Encoded("dot", _dot)
FENCE: Final = Encoded("fence", _fence)
FLAG: Final = Encoded("flag", _flag)
TYPES: Final = Encoded("types", _event_types)
