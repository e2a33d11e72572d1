"""The base of the classes in `answers`, and the conversion between them and JSON documents.

`answer_to` sends a verb and returns its answer as a class. `answer_of` reads a document that has
arrived otherwise, and `as_document` returns that document, with the fields that this version does
not know.

Invariant: defining, reading and writing a record loads no `dataclasses` and compiles no method,
because a one-shot command has no time for that.
"""

from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from functools import cache
from types import NoneType, UnionType
from typing import (
    TYPE_CHECKING,
    Any,
    ClassVar,
    Final,
    Literal,
    TypeAliasType,
    cast,
    dataclass_transform,
    get_args,
    get_origin,
)

from parkingd.client.errors import NoAnswer
from parkingd.formats.documents.document_values import Document, ms_of, rfc3339

_DOCUMENT: Final = "_document"
"""The attribute in which a record keeps the document that it was read from."""

_REQUIRED: Final = object()
"""The default of a field that has none."""

_MISFIT: Final = object()
"""What a reader returns for a value that lacks its type."""


class _OfDataclass:
    """Stands in for an attribute that `dataclasses` generates. The first use of any such attribute
    generates them all."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, record: object, kind: type) -> object:
        if isinstance(record, type):  # `inspect.signature` binds a method to its own class.
            kind = record
        found = getattr(_dataclass_of(kind), self._name)
        return found.__get__(record, kind) if callable(found) else found


@dataclass_transform(frozen_default=True, kw_only_default=True)
class Record:
    """A frozen dataclass with keyword arguments, which is cheap to define."""

    _is_keyword_only: ClassVar[bool] = True
    _secrets: ClassVar[tuple[str, ...]] = ()
    """The fields that `repr` omits."""

    def __init_subclass__(cls, *, kw_only: bool = True) -> None:
        super().__init_subclass__()
        if not kw_only:
            cls._is_keyword_only = False

    if not TYPE_CHECKING:
        __init__ = _OfDataclass()
        __eq__ = _OfDataclass()
        __hash__ = _OfDataclass()
        __repr__ = _OfDataclass()
        __replace__ = _OfDataclass()
        __match_args__ = _OfDataclass()
        __dataclass_fields__ = _OfDataclass()
        __dataclass_params__ = _OfDataclass()

        def __setattr__(self, name, value=None):
            from dataclasses import FrozenInstanceError  # noqa: PLC0415

            raise FrozenInstanceError(f"cannot change the field {name!r}")

        __delattr__ = __setattr__

    @staticmethod
    def _values_in(document: Mapping[str, Any]) -> Mapping[str, Any]:
        """The JSON value of each field."""
        return document


@cache
def _dataclass_of(kind: Any) -> type:
    """A real dataclass with the fields of this class."""
    from dataclasses import MISSING, field, make_dataclass  # noqa: PLC0415

    def declared(name: str, default: Any) -> Any:
        if isinstance(default, dict):
            return field(default_factory=dict)
        default = MISSING if default is _REQUIRED else default
        return field(default=default, repr=name not in kind._secrets)

    fields = [(name, hint, declared(name, default)) for name, hint, default in _declared(kind)]
    return make_dataclass(kind.__name__, fields, frozen=True, kw_only=kind._is_keyword_only)


@cache
def _declared(kind: Any) -> list[tuple[str, Any, Any]]:
    """The name, the type and the default of each field."""
    hints: dict[str, Any] = {}
    for base in reversed(kind.__mro__):
        if issubclass(base, Record) and base is not Record:
            hints |= base.__annotations__
    return [(name, hint, getattr(kind, name, _REQUIRED)) for name, hint in hints.items()]


# --- asking --------------------------------------------------------------------------------------


def answer_to[T: Record](
    kind: type[T],
    ask: Callable[..., Any],
    verb: str,
    args: dict[str, Any] | None = None,
    take_items: Callable[[list[Any]], None] | None = None,
) -> T:
    """Send the verb through ``ask``, which works like `asking.Ask`, and return the answer.
    ``take_items`` receives the items of each page as objects, and the answer then lacks them."""
    if take_items is None:
        return answer_of(kind, ask(verb, args or {}))
    read = _reader(kind.__annotations__["items"], False)
    return answer_of(kind, ask(verb, args or {}, lambda items: take_items(list(read(items)))))


# --- reading -------------------------------------------------------------------------------------

type _Reader = Callable[[Any], Any]


def answer_of[T: Record](
    kind: type[T], document: Mapping[str, Any], *, is_tolerant: bool = False
) -> T:
    """The document as an object of this class. A value of another type stays as it is. Raises
    NoAnswer if a field without a default is missing.

    ``is_tolerant``: raise nothing. A field that is missing or has another type gets its default or
    an empty value, and such an item of a list is dropped.
    """
    record: T = _record_reader(cast("type", kind), is_tolerant)(document)
    return record


@cache
def _record_reader(kind: Any, is_tolerant: bool) -> _Reader:
    """Build the function that reads a document as this class. A record stores only the fields of
    its document. It gets the others from its class, unless they have no default there, or a mutable
    one."""
    declared = _declared(kind)
    readers = {name: (_plain_types(hint), _reader(hint, is_tolerant)) for name, hint, _ in declared}
    needed = [(name, hint, it) for name, hint, it in declared if it is _REQUIRED or it == {}]

    def read_record(document: Any) -> object:
        if not isinstance(document, (dict, Mapping)):  # The first is checked faster.
            return _MISFIT
        record = object.__new__(kind)
        values = vars(record)
        for name, value in kind._values_in(document).items():
            if name not in readers:
                continue
            plain_types, read = readers[name]
            if type(value) in plain_types:
                values[name] = value
            elif (converted := read(value)) is not _MISFIT:
                values[name] = converted
            elif not is_tolerant:
                values[name] = value
        for name, hint, default in needed:
            if name not in values:
                if default is _REQUIRED and not is_tolerant:
                    raise _incomplete(kind, name)
                values[name] = _empty(hint)
        values[_DOCUMENT] = document
        return record

    return read_record


def _incomplete(kind: type, field: str) -> NoAnswer:
    reason = f"the node's answer {kind.__name__} lacks the field {field!r}"
    return NoAnswer("protocol_version", reason, "use a client of the node's version")


def _alternatives(hint: Any) -> list[Any]:
    """The members of a union, or the type alone. A later version may add words to a `Literal`."""
    if isinstance(hint, TypeAliasType):
        return _alternatives(hint.__value__)
    if isinstance(hint, UnionType):
        return [it for each in get_args(hint) for it in _alternatives(each)]
    return [str if get_origin(hint) is Literal else hint]


def _plain_types(hint: Any) -> frozenset[type]:
    """The types of the JSON values that need no conversion."""
    plain = (str, bytes, int, float, bool, NoneType)
    return frozenset(it for it in _alternatives(hint) if it in plain)


def _reader(hint: Any, is_tolerant: bool) -> _Reader:
    """The function that converts a JSON value to this type, or returns `_MISFIT`."""
    plain_types = _plain_types(hint)
    converters = [it for each in _alternatives(hint) if (it := _converter(each, is_tolerant))]
    if converters and not plain_types:
        return converters[0]

    def read(value: object) -> object:
        if type(value) in plain_types:
            return value
        return converters[0](value) if converters else _MISFIT

    return read


def _converter(hint: Any, is_tolerant: bool) -> _Reader | None:
    """The reader for a type that is no union; None if only a value of that very type fits."""
    if hint is datetime:
        return _time
    if hint is float:
        return lambda value: float(value) if type(value) is int else _MISFIT
    if hint is str:
        return lambda value: value if isinstance(value, str) else _MISFIT
    if hint is Any:
        return lambda value: value
    if _is_record(hint):
        return _record_reader(hint, is_tolerant)
    match get_origin(hint), get_args(hint):
        case origin, (_, item) if origin is Mapping:
            return _mapping_reader(_reader(item, is_tolerant), is_tolerant)
        case origin, (item, last) if origin is tuple and last is ...:
            return _list_reader(_reader(item, is_tolerant), is_tolerant)
        case origin, parts if origin is tuple:
            return lambda value: tuple(value) if _has_types(value, parts) else _MISFIT
        case _:
            return None


def _is_record(hint: Any) -> bool:
    return isinstance(hint, type) and issubclass(hint, Record)


def _has_types(value: object, types: tuple[type, ...]) -> bool:
    return isinstance(value, list | tuple) and tuple(map(type, value)) == types


def _list_reader(read: _Reader, is_tolerant: bool) -> _Reader:
    def read_list(values: object) -> object:
        if not isinstance(values, list | tuple):
            return _MISFIT
        pairs = zip(map(read, values), values, strict=True)
        if is_tolerant:
            return tuple(item for item, _ in pairs if item is not _MISFIT)
        return tuple(value if item is _MISFIT else item for item, value in pairs)

    return read_list


def _mapping_reader(read: _Reader, is_tolerant: bool) -> _Reader:
    def read_mapping(values: object) -> object:
        if not isinstance(values, Mapping):
            return _MISFIT
        items = {key: item for key, value in values.items() if (item := read(value)) is not _MISFIT}
        return items if is_tolerant else {**values, **items}

    return read_mapping


def _time(text: Any) -> object:
    try:
        moment = datetime.fromisoformat(text)
    except TypeError, ValueError:
        return _MISFIT
    return moment if moment.tzinfo else _MISFIT


def _empty(hint: Any) -> object:
    """The value for a field that cannot be read, and whose class has no immutable default."""
    first, *others = _alternatives(hint)
    if NoneType in others:
        return None
    if first is datetime:
        return datetime.fromtimestamp(0, UTC)
    if get_origin(first) is Mapping:
        return {}
    if _is_record(first):
        return answer_of(first, {}, is_tolerant=True)
    return (get_origin(first) or first)()


# --- writing -------------------------------------------------------------------------------------


def as_document(record: Record) -> Document:
    """The document that the record was read from. A record that was built by its constructor has
    its fields instead, without the optional ones that are None."""
    document: Document | None = vars(record).get(_DOCUMENT)
    if document is not None:
        return document
    return {
        name: _json(value)
        for name, _, default in _declared(cast("type", type(record)))
        if (value := getattr(record, name)) is not None or default is not None
    }


def amended[T: Record](record: T, **changes: object) -> T:
    """A copy with these fields changed. Unlike `dataclasses.replace`, it keeps the document."""
    copy = object.__new__(type(record))
    document = as_document(record) | {name: _json(value) for name, value in changes.items()}
    vars(copy).update(vars(record), **changes, **{_DOCUMENT: document})
    return copy


def _json(value: object) -> object:
    match value:
        case Record():
            return as_document(value)
        case datetime():
            return rfc3339(ms_of(value))
        case tuple():
            return list(map(_json, value))
        case _:
            return value
