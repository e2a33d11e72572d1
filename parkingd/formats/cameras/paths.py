"""Addresses the values of a message by paths.

A *path* is dotted, as in ``ANPR.licensePlate``. ``A|B`` means A, or B if A is absent. A number in a
path is an index; otherwise the first item of a list is used. A condition is met by any item.

If the path of the plate passes through a list, each item is one car, and the other paths are
resolved with only that item in the list.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from parkingd.formats.cameras.messages import ELEMENT_TEXT, Message

_ABSENT: Final = object()


def text_at(message: Message, path: str) -> str | None:
    """The value at this path as text; None if there is none."""
    return next(_texts(_values(message, path)), None)


def texts_at(message: Message, path: str) -> list[str]:
    """All values at this path as texts, through all items of its lists."""
    return list(_texts(_first_items(message, path)))


def _texts(values: Iterable[object]) -> Iterator[str]:
    for value in values:
        scalar = value.get(ELEMENT_TEXT) if isinstance(value, dict) else value
        if isinstance(scalar, str | int | float):
            # JSON can contain a lone surrogate, which cannot be encoded.
            yield str(scalar).strip().encode("utf-8", "replace").decode()


def has(message: Message, path: str) -> bool:
    """Whether there is a value or an object at this path."""
    return any(value is not None and value is not _ABSENT for value in _values(message, path))


def is_null(message: Message, path: str) -> bool:
    """Whether the message has null at this path or above it, so that the path is not mistyped."""
    return any(value is None for value in _values(message, path))


def mismatch(message: Message, conditions: Mapping[str, str]) -> str | None:
    """Describes the first condition that the message does not meet; None if it meets all.

    A condition maps a path to a value, in any case. ``a|b`` is either value, and ``*`` is any.
    """
    for path, wanted in conditions.items():
        items = _first_items(message, path)
        if not items:
            return f"{shown(path)} is missing"
        found = list(_texts(items)) or [""]
        accepted = {wanted.lower(), *wanted.lower().split("|")}
        if wanted != "*" and accepted.isdisjoint(map(str.lower, found)):
            return f"{shown(path)} is {redacted(found[0])}, not {wanted!r}"
    return None


def meets(message: Message, conditions: Mapping[str, str]) -> bool:
    """Whether there are conditions, and the message meets them."""
    return bool(conditions) and mismatch(message, conditions) is None


def each_car(message: Message, plate: str, count_max: int) -> list[Message]:
    """One copy of the message per car, each without the other cars; ``count_max`` at most."""
    for path in plate.split("|"):
        found: list[Message] = _each_item(message, path.split("."), count_max)
        if len(found) > 1:
            return found
    return [message]


def shown(path: str) -> str:
    """The first alternative of a path, which stands for all in a sentence."""
    return path.partition("|")[0]


def redacted(text: str) -> str:
    """A camera's value, quoted for a message to people; "something else" if it could be a plate."""
    is_word = text.replace("_", "").isalpha() and len(text) <= 32
    return repr(text) if is_word else "something else"


def _values(message: Message, path: str) -> Iterator[object]:
    """The value of each alternative of the path, or `_ABSENT`."""
    for each in path.split("|") if path else ():
        value: Any = message
        for name in each.split("."):
            if not name.isdecimal():
                value = _first(value)
            if isinstance(value, dict):
                value = value.get(name, _ABSENT)
            elif isinstance(value, list) and int(name) < len(value):
                value = value[int(name)]
            elif value is not None:
                value = _ABSENT
        yield _first(value)


def _first_items(message: Message, path: str) -> list[object]:
    """The values at the first alternative of the path that has any."""
    return next(filter(None, (_items(message, it) for it in path.split("|"))), [])


def _items(message: Message, path: str) -> list[object]:
    """The values at a path without alternatives, through all items of its lists."""
    found: list[object] = []
    todo: list[tuple[object, list[str]]] = [(message, path.split("."))]
    for value, names in todo:
        if isinstance(value, list) and names and names[0].isdecimal():
            index = int(names[0])
            if index < len(value):
                todo.append((value[index], names[1:]))
        elif isinstance(value, list):
            todo += [(it, names) for it in value]
        elif names and isinstance(value, dict):
            todo.append((value.get(names[0]), names[1:]))
        elif not names and value is not None:
            found.append(value)
    return found


def _first(value: Any) -> Any:
    """The first item of a list, descending into nested lists; any other value is unchanged."""
    while isinstance(value, list):
        value = value[0] if value else _ABSENT
    return value


def _each_item(value: Any, names: list[str], count_max: int) -> list[Any]:
    """One copy of the value per item of the outermost list on this path, with only that item in the
    list. A text that is followed by a number is one plate with its score."""
    if isinstance(value, list):
        is_chosen = bool(names) and names[0].isdecimal()
        is_scored = [type(item) for item in value[:3]] in ([str, float], [str, int])
        return [value] if is_chosen or is_scored else [[item] for item in value[:count_max]]
    if not names or not isinstance(value, dict) or names[0] not in value:
        return [value]
    name, *rest = names
    return [value | {name: inner} for inner in _each_item(value[name], rest, count_max)]
