"""Lists of JSON objects: one per line, or in an array.

The keys of all objects are the columns. A key in a nested object is a column such as
``vehicle.plate``. A nested array is one cell, such as ``[van, blocked]``.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import batched, chain, count
from operator import itemgetter
from typing import Any, Final

from parkingd.errors import UsageError
from parkingd.formats.lists.records import BLOCK_ROWS, BadRow, Block, Line, Sheet, require_width
from parkingd.formats.lists.text_source import LINE_LENGTH_MAX, UNDECODED, TextSource, is_too_long

ARRAY_LENGTH_MAX: Final = 64 * 1024 * 1024
"""The maximum length of a file with a JSON array, which has to be read into memory as a whole."""
DEPTH_MAX: Final = 3

_SURROGATE: Final = re.compile("[\ud800-\udfff]")
"""JSON can name half a surrogate pair, which no encoding can carry."""
_COMMENTS: Final = ("//", "#", "```")

type _Objects = Callable[[], Iterable[Sequence[Any]]]
"""Gives the values of the list in batches. A line that is not JSON has its error, and an empty line
or a comment has `Ellipsis`."""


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
    found = _decoded(first)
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
    found, title = _decoded("\n".join(lines)), ""
    if isinstance(found, ValueError):
        raise UsageError(f"the file is {found}", "save it again as JSON")
    if isinstance(found, dict) and (array := _array_in(found, known_count)):
        title = _cell({key: "" if it is array else it for key, it in found.items()})
        found = array
    objects = found if isinstance(found, list) else [found]
    return _sheet(lambda: batched(objects, BLOCK_ROWS, strict=False), title)


def _array_in(found: dict[str, Any], known_count: Callable[[Sequence[str]], int]) -> list[Any]:
    """The only array of objects in an object that is not itself a car; otherwise empty."""
    arrays = [it for it in found.values() if isinstance(it, list) and it and type(it[0]) is dict]
    return arrays[0] if len(arrays) == 1 and not known_count(tuple(found)) else []


def _line_values(source: TextSource) -> Iterator[Sequence[object]]:
    for lines in batched(source.lines(), BLOCK_ROWS, strict=False):
        found = _decoded(f"[{','.join(lines)}]")
        if (
            isinstance(found, list)
            and len(found) == len(lines)
            and not any(map(is_too_long, lines))
        ):
            yield found
        else:
            yield list(map(_line_value, lines))


def _line_value(line: str) -> object:
    if is_too_long(line):
        return ValueError(f"longer than {LINE_LENGTH_MAX} characters")
    text = line.strip().removesuffix(",")
    return _decoded(text) if text and not text.startswith(_COMMENTS) else ...


def _decoded(text: str) -> object:
    try:
        return json.loads(text)
    except json.JSONDecodeError as error:
        where = f"line {error.lineno}, " if error.lineno > 1 else ""
        return ValueError(f"not JSON: {error.msg} ({where}column {error.colno})")
    except ValueError, RecursionError:
        return ValueError("not JSON")


def _sheet(objects: _Objects, title: str) -> Sheet:
    keys: dict[str, object] = {}
    for batch in objects():
        for found in batch[:1] if _are_alike(batch) else batch:
            keys |= _flat(found) if isinstance(found, dict) else {}
        require_width(len(keys))

    def lines() -> Iterator[Line | Block | BadRow]:
        for first, batch in zip(count(1, BLOCK_ROWS), objects()):
            if _are_alike(batch) and batch[0].keys() == keys.keys():
                columns = [_cells(list(map(itemgetter(key), batch))) for key in keys]
                yield Block(range(first, first + len(batch)), columns)
                continue
            for number, found in enumerate(batch, first):
                if isinstance(found, dict):
                    values = _flat(found)
                    lacks = {at for at, key in enumerate(keys) if key not in values}
                    yield Line(number, _cells(list(map(values.get, keys))), lacks=lacks)
                elif found is not ...:
                    reason = found if isinstance(found, ValueError) else "not a JSON object"
                    yield BadRow(number, str(reason))

    return Sheet(lines, _cells([title])[0], tuple(_cells(list(keys))))


def _are_alike(batch: Sequence[Any]) -> bool:
    """Whether these values are flat objects with the same keys."""
    if set(map(type, batch)) != {dict} or not batch[0]:
        return False
    is_flat = dict not in set(map(type, chain.from_iterable(map(dict.values, batch))))
    return is_flat and list(chain.from_iterable(batch)) == [*batch[0]] * len(batch)


def _cells(values: Sequence[object]) -> list[str]:
    is_plain = set(map(type, values)) <= {str, int}
    cells = list(map(str.strip, map(str, values)) if is_plain else map(_cell, values))
    return cells if "".join(cells).isascii() else [_SURROGATE.sub(UNDECODED, it) for it in cells]


def _flat(found: dict[str, object], path: str = "", depth: int = DEPTH_MAX) -> dict[str, object]:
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
        case None | dict() | list():
            try:
                return json.dumps(value, ensure_ascii=False).replace('"', "") if value else ""
            except RecursionError:
                return "[...]"
        case float() if value.is_integer():
            return str(int(value))
        case _:
            return str(value)
