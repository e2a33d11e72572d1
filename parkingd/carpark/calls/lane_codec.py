"""Carries a lane command and its outcome to another node, for forwarding and for delegation.

A value is packed as [name, {field: value}], with the name of its verb or of its class. The fields
come from the class, and each one's conversion from its type, so a new field travels without a line
here. It needs a default: the writer omits defaults, and the reader ignores unknown fields. The name
of a field is part of the wire protocol.

| type | on the wire |
|---|---|
| `bool`, `int`, `float` | itself; a number lies within +-`SEQ_MAX` |
| `str` | shortened to `TEXT_LENGTH_MAX`; a `Coded` text of an outcome is [text, code, values] |
| `bytes` | an id of 16 bytes |
| `tuple[T, ...]` | its first `ITEMS_MAX` items |
| a dataclass or a named tuple | a map like that of the value itself |
| a union | None, or the first type that fits |
| `WallMs`, `HexDot`, and the annotations of `field_types` | as they say |

A field of any other type stops the import of this module with a TypeError.

Invariant: for any bytes, a function that ends in ``_untrusted`` returns a value whose fields have
their types and bounds, or None.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import is_dataclass
from inspect import Parameter, signature
from types import NoneType
from typing import Annotated, Final, Union, cast, get_args, get_origin, get_type_hints

from parkingd.carpark.api.commands import VERB_OF_COMMAND, AskToEnter, AtGate, Reading
from parkingd.carpark.api.field_types import MONOTONIC
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.core.lot.gates import FencingToken
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import SEQ_MAX
from parkingd.errors import WireError
from parkingd.protocol.api.json_forms import Form
from parkingd.protocol.api.outcome import Failure, Outcome
from parkingd.protocol.values.limits import NAME_LENGTH_MAX
from parkingd.protocol.wire import checks, codec, layout, part_arrays
from parkingd.protocol.wire.layout import FieldType, checked, shortened
from parkingd.protocol.wire.messages import Passage

LaneCommand = Reading | AskToEnter | AtGate
"""The commands that another node may perform for this one."""
LaneOutcome = Entry | Exit | Decision | Change | Failure

NOT_OWNER: Final = Failure("not_owner", "")
"""The answer of a node that may not decide a forwarded request. It never reaches a client."""

ITEMS_MAX: Final = 64
"""The maximum length of a tuple. One event ends at most this many stays, and there are far fewer
warnings."""


def pack_command(command: LaneCommand, sent_ms: int) -> bytes:
    """The command, for a message that is sent at ``sent_ms`` on this node's monotonic clock."""
    return _pack(_COMMANDS, VERB_OF_COMMAND[type(command)].name, command, sent_ms)


def unpack_command_untrusted(packed: bytes, sent_ms: int) -> LaneCommand | None:
    """The command in a message that was sent at ``sent_ms`` on this node's monotonic clock. It has
    a request id, because without one a retry would count twice."""
    command = cast("LaneCommand | None", _unpack(_COMMANDS, packed, sent_ms))
    return None if command is None or command.request is None else command


def pack_outcome(outcome: Outcome) -> bytes:
    """The outcome of a lane command."""
    return _pack(_OUTCOMES, type(outcome).__name__, outcome, 0)


def unpack_outcome_untrusted(packed: bytes, command: LaneCommand) -> LaneOutcome | None:
    """The outcome, if it is a failure or the kind of answer that this command has."""
    outcome = cast("LaneOutcome | None", _unpack(_OUTCOMES, packed, 0))
    is_answer = type(outcome).__name__ == VERB_OF_COMMAND[type(command)].answer
    return outcome if is_answer or isinstance(outcome, Failure) else None


def _pack(known: Mapping[str, FieldType], name: str, value: object, sent_ms: int) -> bytes:
    return codec.pack_maps((name, _written(known[name], value, sent_ms)))


def _unpack(known: Mapping[str, FieldType], packed: bytes, sent_ms: int) -> object:
    with suppress(WireError):
        name, fields = checks.fields(codec.unpack_maps_untrusted(packed), 2, "value")[:2]
        if type(name) is str and name in known:
            return known[name].read(fields, sent_ms)
    return None


def _written(type_: FieldType, value: object, sent_ms: int) -> object:
    return value if type_.write is None else type_.write(value, sent_ms)


# --- the conversion of each type ---------------------------------------------------------------
# Where a layout passes the origin of an event to a `FieldType`, this module passes ``sent_ms``.

type _Leaves = Mapping[object, FieldType]
"""The conversions of the types and annotations that have no parts."""


def _field_type(hint: object, leaves: _Leaves) -> FieldType:
    origin, parts = get_origin(hint), get_args(hint)
    if origin is Annotated:
        for mark in parts[1:]:
            if isinstance(mark, FieldType):
                return mark
            if mark in leaves:
                return leaves[mark]
        if MONOTONIC not in parts:  # The other marks concern only JSON.
            return _field_type(parts[0], leaves)
    elif hint in leaves:
        return leaves[hint]
    elif origin is Union:
        types = [_field_type(it, leaves) for it in parts if it is not NoneType]
        inner = types[0] if len(types) == 1 else _either(hint, types)
        return layout.optional(inner) if NoneType in parts else inner
    elif origin is tuple and parts[1:] == (...,):
        return _items(_field_type(parts[0], leaves))
    elif isinstance(hint, type) and (is_dataclass(hint) or hasattr(hint, "_fields")):
        return _record(hint, leaves)
    raise TypeError(f"a field of the type {hint} cannot travel between nodes")


def _record(cls: type, leaves: _Leaves) -> FieldType:
    hints = get_type_hints(cls, include_extras=True)
    defaults = {name: it.default for name, it in signature(cls).parameters.items()}
    types = {name: _field_type(hints[name], leaves) for name in defaults}
    required = {name for name, default in defaults.items() if default is Parameter.empty}

    def read(item: object, sent_ms: int) -> object:
        if type(item) is not dict or not required <= item.keys():
            raise checks.malformed(cls.__name__)
        known = {name: types[name].read(it, sent_ms) for name, it in item.items() if name in types}
        return cls(**known)

    def write(record: object, sent_ms: int) -> object:
        return {
            name: _written(types[name], value, sent_ms)
            for name, default in defaults.items()
            if (value := getattr(record, name)) != default
        }

    return FieldType(read, write)


def _items(inner: FieldType) -> FieldType:
    def read(items: object, sent_ms: int) -> object:
        return tuple([inner.read(it, sent_ms) for it in checks.array(items, ITEMS_MAX, "items")])

    def write(values: object, sent_ms: int) -> object:
        return [_written(inner, it, sent_ms) for it in cast("layout.Fields", values)[:ITEMS_MAX]]

    return FieldType(read, write)


def _either(hint: object, types: list[FieldType]) -> FieldType:
    """The conversion for a union of scalars. Records are not supported, because the wire would not
    show which record a map is."""
    scalars = [it for it in get_args(hint) if it is not NoneType]
    if not set(scalars) <= {bool, int, float, str, bytes}:
        raise TypeError(f"a field of the type {hint} cannot travel between nodes")

    def read(item: object, sent_ms: int) -> object:
        for type_ in types:
            with suppress(WireError):
                return type_.read(item, sent_ms)
        raise checks.malformed("union")

    def write(value: object, sent_ms: int) -> object:
        is_text = isinstance(value, str)
        return _written(types[scalars.index(str)], value, sent_ms) if is_text else value

    return FieldType(read, write)


def _read_float(item: object) -> float:
    # NaN fails the comparison too.
    if (type(item) is float or type(item) is int) and -SEQ_MAX <= item <= SEQ_MAX:
        return item
    raise checks.malformed("number")


def _read_sentence(item: object) -> str:
    if type(item) is not tuple:
        return checks.text(item, "text")
    text, code, values = checks.fields(item, 3, "sentence")[:3]
    if type(values) is not dict or len(values) > ITEMS_MAX:
        raise checks.malformed("values")
    named = {checks.text(it, "name", NAME_LENGTH_MAX): _read_value(values[it]) for it in values}
    text, code = checks.text(text, "text"), checks.text(code, "code", NAME_LENGTH_MAX)
    return Coded(text, code, **named)


def _read_value(item: object) -> str | int:
    if type(item) is int:
        return checks.integer(item, -SEQ_MAX, SEQ_MAX, "value")
    return checks.text(item, "value")


def _write_sentence(text: str) -> object:
    if not isinstance(text, Coded):
        return shortened(text)
    values = {
        name: shortened(it) if isinstance(it, str) else it for name, it in text.values.items()
    }
    return shortened(text), text.code, values


_AGE: Final = FieldType(
    lambda age, sent_ms: sent_ms - checks.integer(age, 0, checks.WALL_MS_MAX, "age"),
    lambda at_ms, sent_ms: min(max(0, sent_ms - cast("int", at_ms)), checks.WALL_MS_MAX),
)
_LEAVES: Final[dict[object, FieldType]] = {
    bool: layout.BOOLEAN,
    int: layout.integer(-SEQ_MAX, SEQ_MAX),
    float: checked(_read_float),
    bytes: layout.REQUEST,
    Form.TIME: layout.WALL_MS,
    Form.DOT: checked(part_arrays.last_dot),
    FencingToken: checked(part_arrays.fencing_token),
    Passage: checked(part_arrays.passage),
}
_COMMANDS: Final = {
    VERB_OF_COMMAND[it].name: _record(it, _LEAVES | {str: layout.PROSE, MONOTONIC: _AGE})
    for it in get_args(LaneCommand)
}
"""The conversions of the commands. Their texts travel without codes, because they end up in events,
which hold none."""
_OUTCOMES: Final = {
    it.__name__: _record(it, _LEAVES | {str: checked(_read_sentence, _write_sentence)})
    for it in get_args(LaneOutcome)
}
"""The conversions of the outcomes. An outcome must contain no monotonic time, because its message
does not say when it was sent."""
