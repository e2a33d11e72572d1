"""Annotations that say how a field of an outcome appears in JSON.

A field needs none if JSON has its name and its value. Without an annotation, a tuple becomes a
list, a dataclass or a named tuple an object, bytes hex digits, and a fencing token
``[epoch, score, owner]``. A `TypedDict` is JSON already. `parkingd.formats.documents.documents`
applies these rules.
"""

from collections.abc import Iterable
from enum import Enum, auto
from typing import Annotated, NamedTuple, TypeVar

from parkingd.core.json_keys import Key
from parkingd.core.remarks import Coded
from parkingd.core.time.ids import Dot, ReplicaId


class Form(Enum):
    """How a value is written."""

    TIME = auto()
    """Wall milliseconds, as RFC 3339."""
    LOCAL_MINUTE = auto()
    """A text in ISO 8601, with an offset and without seconds."""
    REPLICA = auto()
    """16 hex digits."""
    DOT = auto()
    """``[replica, seq]``."""
    OBJECT = auto()
    """Pairs of key and value, as one object."""
    ROWS = auto()
    """Bulk data, sent unconverted. `document_values.page_items` converts it to ``items``."""
    BINARY = auto()
    """Bytes as they are. Only the control socket can send them."""


class Written(NamedTuple):
    """Marks a value that is JSON already, and is sent as it is."""

    hint: object
    """The type whose JSON form the value has."""


class Remark(NamedTuple):
    """A sentence of the answer, with a code and values from which a program can translate it."""

    code: str
    text: str
    values: Annotated[tuple[tuple[str, str | int], ...], Form.OBJECT]
    """What a translation needs. ``field`` names the argument or key that was refused."""


def remark_of(text: str) -> Remark | None:
    """The code and the values of a sentence; None if it has no code."""
    return Remark(text.code, text, tuple(text.values.items())) if isinstance(text, Coded) else None


def remarks_of(texts: Iterable[str]) -> tuple[Remark, ...]:
    """The remark of each sentence that has a code."""
    return tuple(filter(None, map(remark_of, texts)))


_T = TypeVar("_T")  # `documents` reads the annotations, which a `type` statement would hide.
Omitted = Annotated[_T | None, Key("", omit_empty=True)]
Reason = Annotated[str, Key(""), Key("remark", omit_empty=True, view=remark_of)]
Warnings = Annotated[tuple[str, ...], Key(""), Key("remarks", omit_empty=True, view=remarks_of)]
WallMs = Annotated[int, Form.TIME]
HexReplica = Annotated[ReplicaId, Form.REPLICA]
HexDot = Annotated[Dot, Form.DOT]
