"""Lane commands and outcomes with a value in every field, derived from their classes; and those
in the messages that a node has sent."""

from dataclasses import is_dataclass
from inspect import signature
from itertools import count
from types import NoneType
from typing import Annotated, Union, get_args, get_origin, get_type_hints

from parkingd.carpark.api.commands import VERB_OF_COMMAND, AskToEnter
from parkingd.carpark.api.field_types import MONOTONIC
from parkingd.carpark.calls.lane_codec import (
    LaneCommand,
    LaneOutcome,
    unpack_command_untrusted,
    unpack_outcome_untrusted,
)
from parkingd.core.remarks import Coded
from parkingd.protocol.api.json_forms import Form
from parkingd.protocol.api.outcome import Outcome
from parkingd.protocol.wire.layout import FieldType

COMMANDS = get_args(LaneCommand)
OUTCOMES = get_args(LaneOutcome)


def is_record(cls):
    return isinstance(cls, type) and (is_dataclass(cls) or hasattr(cls, "_fields"))


def full(cls, mono_ms=0):
    """An instance in which no field has its default, and no two have the same value. Its monotonic
    times lie shortly before ``mono_ms``, and each text of an outcome has a code."""
    numbers = count(2)

    def value_of(hint, default=None, *, has_code):
        origin, parts, n = get_origin(hint), get_args(hint), next(numbers)
        if origin is Annotated and (MONOTONIC in parts or Form.DOT in parts):
            return mono_ms - n if MONOTONIC in parts else (2**64 - n, n)
        if origin in (Annotated, Union):
            has_code = has_code and not any(isinstance(it, FieldType) for it in parts)
            types = parts[:1] if origin is Annotated else [it for it in parts if it is not NoneType]
            return value_of(types[n % len(types)], default, has_code=has_code)
        if origin is tuple:
            return tuple(value_of(parts[0], has_code=has_code) for _ in range(2))
        if is_record(hint):
            hints = get_type_hints(hint, include_extras=True)
            has_code = has_code and is_dataclass(hint)  # The owner in a fence is a bare name.
            fields = signature(hint).parameters.values()
            return hint(
                **{
                    it.name: value_of(hints[it.name], it.default, has_code=has_code)
                    for it in fields
                }
            )
        text = Coded(f"T{n}", f"code{n}", plate="AB1", max=n) if has_code else f"T{n}"
        # False differs from a default of None, and is the value that a careless test would lose.
        return {bool: default is False, int: n, float: n + 0.5, str: text, bytes: bytes([n]) * 16}[
            hint
        ]

    return value_of(cls, has_code=issubclass(cls, Outcome))


def spelt_out(value):
    """The value as plain data, with what ``==`` ignores: types, codes, and fields such as `by`."""
    if isinstance(value, Coded):
        return value[:], value.code, value.values
    if is_record(type(value)):
        names = signature(type(value)).parameters
        return type(value), {name: spelt_out(getattr(value, name)) for name in names}
    return tuple(map(spelt_out, value)) if type(value) is tuple else (type(value), value)


def command_with(outcome_class):
    """A command that can have an outcome of this class."""
    answered = (it for it in COMMANDS if VERB_OF_COMMAND[it].answer == outcome_class.__name__)
    return full(next(answered, COMMANDS[0]))


def asked(message):
    """The command in a question, with its monotonic times relative to the sending."""
    return unpack_command_untrusted(message.command, 0)


def age_of_reading(ask):
    return -asked(ask).read_ms


def outcomes_sent(box, kind):
    """The outcomes of `enter` in the answers of this kind."""
    enter = AskToEnter("", 1, None)
    return [unpack_outcome_untrusted(it.outcome, enter) for it in box.has_sent(kind)]
