"""Lists of JSON objects: one per line, or in an array.

The keys of all objects are the columns. A key in a nested object is a column such as
``vehicle.plate``. A nested array is one cell, such as ``[van, blocked]``.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

from parkingd.errors import UsageError
from parkingd.formats.lists.records import BadRow, Line, Sheet
from parkingd.formats.lists.text_source import LINE_LENGTH_MAX, TextSource, is_too_long

ARRAY_LENGTH_MAX: Final = 64 * 1024 * 1024
"""The maximum length of a file with a JSON array, which has to be read into memory as a whole."""
DEPTH_MAX: Final = 3
KEYS_MAX: Final = 1_000

_COMMENTS: Final = ("//", "#", "```")
_DECODER: Final = json.JSONDecoder()

type _Objects = Callable[[], Iterator[tuple[int, object]]]
"""Gives each value of the list with its number. A line that is not JSON has a `BadRow`."""


def first_value(source: TextSource) -> str:
    """The first line that is neither empty nor a comment."""
    texts = map(str.strip, source.lines())
    return next((it.removesuffix(",") for it in texts if it and not it.startswith(_COMMENTS)), "")


def json_sheet(
    source: TextSource, known_count: Callable[[Sequence[str]], int]
) -> tuple[Sheet, str]:
    """The list in this file, and the name of its format. For ``known_count``, see `separator_of`.
    Raises UsageError."""
    first = first_value(source)
    found = _decoded(0, first)
    if not isinstance(found, dict) or _array_in(found, known_count):
        try:
            return _array(source, known_count), "a JSON array, whose objects are counted from 1"
        except UsageError:
            if not first.startswith("{"):  # Otherwise only the first line is broken.
                raise
    return _sheet(partial(_line_values, source), ""), "one JSON object a line"


def _array(source: TextSource, known_count: Callable[[Sequence[str]], int]) -> Sheet:
    text = source.text(ARRAY_LENGTH_MAX)
    if text is None:
        raise UsageError("the JSON array is too long", "write one object per line")
    lines = ("" if it.lstrip().startswith(_COMMENTS) else it for it in text.split("\n"))
    found, title = _decoded(0, "\n".join(lines)), ""
    if isinstance(found, BadRow):
        raise UsageError(f"the file is {found.reason}", "save it again as JSON")
    if isinstance(found, dict) and (array := _array_in(found, known_count)):
        title = _cell({key: "" if it is array else it for key, it in found.items()})
        found = array
    return _sheet(partial(enumerate, found if isinstance(found, list) else [found], 1), title)


def _array_in(found: dict[str, Any], known_count: Callable[[Sequence[str]], int]) -> list[Any]:
    """The only array of objects in an object that is not itself a car; otherwise empty."""
    arrays = [it for it in found.values() if isinstance(it, list) and it and type(it[0]) is dict]
    return arrays[0] if len(arrays) == 1 and not known_count(tuple(found)) else []


def _line_values(source: TextSource) -> Iterator[tuple[int, object]]:
    for number, line in enumerate(source.lines(), 1):
        if is_too_long(line):
            yield number, BadRow(number, f"longer than {LINE_LENGTH_MAX} characters")
        elif (text := line.strip().removesuffix(",")) and not text.startswith(_COMMENTS):
            yield number, _decoded(number, text)


def _decoded(number: int, text: str) -> object:
    try:
        return _DECODER.decode(text)
    except json.JSONDecodeError as error:
        where = f"line {error.lineno}, " if error.lineno > 1 else ""
        return BadRow(number, f"not JSON: {error.msg} ({where}column {error.colno})")
    except ValueError, RecursionError:
        return BadRow(number, "not JSON")


def _sheet(objects: _Objects, title: str) -> Sheet:
    keys: dict[str, object] = {}
    for _, found in objects():
        if isinstance(found, dict):
            keys |= _flat(found)
        if len(keys) > KEYS_MAX:
            raise UsageError(f"the objects have more than {KEYS_MAX:,} keys", "give a list of cars")

    def lines() -> Iterator[Line | BadRow]:
        for number, found in objects():
            if not isinstance(found, dict):
                yield found if isinstance(found, BadRow) else BadRow(number, "not a JSON object")
                continue
            values = _flat(found)
            is_whole = len(values) == len(keys)
            lacks = () if is_whole else {at for at, key in enumerate(keys) if key not in values}
            yield Line(number, list(map(_cell, map(values.get, keys))), True, (), lacks)

    return Sheet(lines, title, tuple(keys))


def _flat(found: dict[str, object], path: str = "", depth: int = DEPTH_MAX) -> dict[str, object]:
    if not path and dict not in map(type, found.values()):
        return found
    values: dict[str, object] = {}
    for name, value in found.items():
        if isinstance(value, dict) and value and depth:
            values |= _flat(value, f"{path}{name}.", depth - 1)
        else:
            values[path + name] = value
    return values


def _cell(value: object) -> str:
    match value:
        case str(text) | [str(text)]:
            return text.strip()
        case bool():
            return json.dumps(value)
        case int():
            return str(value)
        case None | dict() | list():
            try:
                return json.dumps(value, ensure_ascii=False).replace('"', "") if value else ""
            except RecursionError:
                return "[...]"
        case float() if value.is_integer():
            return str(int(value))
        case _:
            return str(value)
