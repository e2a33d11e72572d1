"""Converts outcomes to JSON documents, by the types of their fields.

A document has the fields of its outcome, in the same order; `json_forms` lists the rules. The kind
of a document is the name of the class. No outcome has code of its own here.

`to_document` returns what scripts see. `to_wire` returns what the control socket sends. The two
differ only for paged answers, which are sent as bare rows: that takes a tenth of the time in the
node's event loop, and the client converts the rows with the same function.
"""

from collections.abc import Callable, Iterator
from dataclasses import is_dataclass
from functools import cache
from types import UnionType, get_original_bases
from typing import Annotated, Any, Final, Union, get_args, get_origin, get_type_hints, is_typeddict

from parkingd.carpark.api.outcomes import LogPage, Vehicle
from parkingd.core.json_keys import Key
from parkingd.core.lot.gates import FencingToken
from parkingd.core.time.ids import replica_hex
from parkingd.formats.documents.document_values import (
    SPARSE_COLUMNS,
    Document,
    dot_document,
    fence_document,
    page_items,
    rfc3339,
)
from parkingd.protocol.api.json_forms import Form, Written
from parkingd.protocol.api.outcome import Failure, Outcome

type _Writer = Callable[[Any], Any]

_KINDS: Final = {LogPage: "EventList", Failure: "Error"}
"""The kinds that differ from the name of their class."""

_WRITERS: Final[dict[object, _Writer | None]] = {
    Form.TIME: rfc3339,
    Form.REPLICA: replica_hex,
    Form.DOT: dot_document,
    Form.LOCAL_MINUTE: None,
    Form.BINARY: None,
    Form.ROWS: None,
    FencingToken: fence_document,
    bytes: bytes.hex,
    **dict.fromkeys((str, int, float, bool, type(None))),
}
"""The converter for each form and each simple type; None: JSON has the value as it is."""


def to_wire(outcome: Outcome) -> tuple[str, Document]:
    """The kind and the body of a reply. A paged answer has ``rows`` instead of ``items``."""
    record: type = type(outcome)
    kind, write = _kind_and_writer(record)
    body = write(outcome)
    return kind, _with_items(kind, body) if record is Vehicle else body  # A Vehicle is not paged.


def to_document(outcome: Outcome) -> tuple[str, Document]:
    """The kind and the body of a document, without the envelope."""
    kind, body = to_wire(outcome)
    return kind, _with_items(kind, body) if "rows" in body else body


def to_fields(part: object) -> Document:
    """The JSON object of a dataclass or named tuple."""
    record: type = type(part)
    return dict(_kind_and_writer(record)[1](part))


def json_fields(record: type) -> Iterator[tuple[str, Any, Key]]:
    """For each JSON key of a record: the field's name, its type, and the key."""
    for name, hint in get_type_hints(record, include_extras=True).items():
        keys = [note for note in getattr(hint, "__metadata__", ()) if isinstance(note, Key)]
        for key in keys or [Key(name)]:
            shown = get_type_hints(key.view)["return"] if key.view else hint
            yield name, shown, key._replace(name=key.name or name)


def form_or_type(hint: Any) -> Any:
    """The `Form` of an annotated type if it has one, otherwise the type without annotations."""
    if get_origin(hint) is not Annotated:
        return hint
    bare, *notes = get_args(hint)
    for note in notes:
        if isinstance(note, Written):
            return form_or_type(note.hint)
    return next((note for note in notes if isinstance(note, Form)), bare)


def value_type(hint: Any) -> Any:
    """The type of the values in a field of `Form.OBJECT`."""
    pairs, *_ = get_args(hint)
    pair, _ = get_args(pairs)
    _, value = get_args(pair)
    return value


def is_record(hint: Any) -> bool:
    """Whether values of this type are JSON objects with declared fields."""
    return is_dataclass(hint) or hasattr(hint, "_fields") or is_typeddict(hint)


def lineage(record: type) -> list[type]:
    """The record and the records that it derives from, nearest first."""
    bases = filter(is_record, get_original_bases(record))
    return [record, *(it for base in bases for it in lineage(base))]


@cache
def _kind_and_writer(outcome: type) -> tuple[str, _Writer]:
    return _KINDS.get(outcome, outcome.__name__), _record_writer(outcome)


def _writer(hint: Any) -> _Writer | None:
    """The converter for values of this type. Raises TypeError if the type has no JSON form."""
    if any(isinstance(note, Written) for note in getattr(hint, "__metadata__", ())):
        return None
    if form_or_type(hint) is Form.OBJECT:
        write_value = _writer(value_type(hint))
        if write_value is None:
            return lambda pairs: {str(key): value for key, value in pairs}
        return lambda pairs: {str(key): write_value(value) for key, value in pairs}
    hint = form_or_type(hint)
    if hint in _WRITERS or is_typeddict(hint):
        return _WRITERS.get(hint)
    if is_record(hint):
        return _record_writer(hint)
    origin, arguments = get_origin(hint), get_args(hint)
    if origin in (Union, UnionType):
        write = next(filter(None, map(_writer, arguments)), None)
        return write and (lambda value: None if value is None else write(value))
    if origin is tuple and arguments[1:] == (...,):
        write_item = _writer(arguments[0])
        return list if write_item is None else lambda items: list(map(write_item, items))
    raise TypeError(f"the type {hint} has no JSON form")


def _key_writer(key: Key, hint: Any) -> _Writer | None:
    write: _Writer | None = len if key.is_count else _writer(hint)
    view: _Writer | None = key.view
    if view and write:
        return lambda value: write(view(value))
    return view or write


def _record_writer(record: Any) -> _Writer:
    fields = list(json_fields(record))
    plan = [(key.name, name, _key_writer(key, hint)) for name, hint, key in fields]
    omitted = {key.name for _, _, key in fields if key.omit_empty}

    def write(value: object) -> Document:
        body = {}
        for key, name, convert in plan:
            body[key] = convert(getattr(value, name)) if convert else getattr(value, name)
        for key in omitted:
            if not body[key]:
                del body[key]
        return body

    def write_nested(value: object) -> Document:
        body: Document = {}
        for key, field in write(value).items():
            outer, _, inner = key.rpartition(".")
            (body.setdefault(outer, {}) if outer else body)[inner] = field
        return body

    return write_nested if any("." in key for key, _, _ in plan) else write


def _with_items(kind: str, body: Document) -> Document:
    """The body with ``items`` in the place of its rows."""
    body = body | {"rows": page_items(kind, body)}
    return {
        "items" if key == "rows" else key: body[key] for key in body if key not in SPARSE_COLUMNS
    }
