"""Lists of JSON objects: one per line, or in an array.

The keys of each object are its column names. A key in a nested object is a column such as
``vehicle.plate``. A nested array is one cell, such as ``[van, blocked]``.
"""

import json
from collections.abc import Iterator, Sequence
from itertools import chain, count
from operator import itemgetter
from typing import Final, cast

from parkingd.errors import UsageError
from parkingd.formats.lists.column_names import Columns
from parkingd.formats.lists.records import (
    BadRow,
    Block,
    Record,
    Records,
    Table,
    block_of,
    in_blocks,
)
from parkingd.formats.lists.text_source import LINE_LENGTH_MAX, TextSource

ARRAY_LENGTH_MAX: Final = 64 * 1024 * 1024
"""The maximum length of a file with a JSON array, which has to be read into memory as a whole."""
DEPTH_MAX: Final = 3

_DECODER: Final = json.JSONDecoder()
_COMMENTS: Final = ("//", "#", "```")


def is_json(first: str) -> bool:
    """Whether a list whose first line has this text is one of JSON objects."""
    return first.lstrip().startswith(("{", "["))


def is_comment(line: str) -> bool:
    """Whether this line is a comment or a code fence."""
    return line.lstrip().startswith(_COMMENTS)


class ObjectLines(Records):
    """One JSON object per line."""

    form = "one JSON object a line"

    def __init__(self, source: TextSource) -> None:
        self._source = source

    def blocks(self) -> Iterator[Block]:
        """The objects."""
        first = 1
        for texts in self._source.blocks():
            table = _table(first, _values(texts))
            yield [table] if table else block_of(filter(None, map(_line, count(first), texts)))
            first += len(texts)


class ObjectArray(Records):
    """Objects in an array, which may itself be the only array of an object. The line number of a
    row is its position in the array."""

    form = "a JSON array, whose objects are counted from 1"

    def __init__(self, source: TextSource) -> None:
        """Raises UsageError."""
        text = source.text(ARRAY_LENGTH_MAX)
        if text is None:
            raise UsageError("the JSON array is too long", "write one object per line")
        text = "\n".join("" if is_comment(line) else line for line in text.split("\n"))
        try:
            found: object = json.loads(text)
        except (ValueError, RecursionError) as error:
            raise UsageError(f"the file is {_not_json(error)}", "save it again as JSON") from error
        self.title = ""
        """The rest of the object that holds the array."""
        if isinstance(found, dict) and (array := _array_in(found)):
            self.title = _cell({key: "" if it is array else it for key, it in found.items()})
            found = array
        self._objects = found if isinstance(found, list) else [found]

    def blocks(self) -> Iterator[Block]:
        """The objects."""
        first = 1
        for objects in in_blocks(self._objects):
            table = _table(first, objects)
            yield [table] if table else block_of(map(_record, count(first), objects))
            first += len(objects)


def objects_of(source: TextSource) -> ObjectLines | ObjectArray:
    """The list in this file. Raises UsageError."""
    texts = ((line or "").strip().removesuffix(",") for _, line in source.lines())
    first = next((text for text in texts if text and not is_comment(text)), "")
    try:
        found: object = json.loads(first)
    except ValueError, RecursionError:
        found = None
    if isinstance(found, dict) and _array_in(found) is None:
        return ObjectLines(source)
    try:
        return ObjectArray(source)
    except UsageError:
        if first.startswith("{"):
            return ObjectLines(source)  # The first line is broken, or is not a car.
        raise


def _array_in(found: dict[str, object]) -> list[object] | None:
    """The only array of objects in this object."""
    arrays = [
        value
        for value in found.values()
        if isinstance(value, list) and value and isinstance(value[0], dict)
    ]
    return arrays[0] if len(arrays) == 1 and Columns.of(tuple(found)) is None else None


def _values(texts: Sequence[str | None]) -> Sequence[object]:
    """The JSON value of each line; empty if a line has anything else."""
    if texts[0] is None:
        return ()
    lines = cast("Sequence[str]", texts)
    try:
        values, ends = zip(*map(_DECODER.raw_decode, lines), strict=True)
    except ValueError, RecursionError:
        return ()
    return values if sum(ends) == sum(map(len, lines)) else ()


def _table(first: int, values: Sequence[object]) -> Table | None:
    """The table of these values; None unless all are flat objects with the same keys."""
    if set(map(type, values)) != {dict}:
        return None
    objects = cast("Sequence[dict[str, object]]", values)
    names = tuple(objects[0])
    if list(chain.from_iterable(objects)) != [*names] * len(objects):
        return None
    columns = []
    for name in names:
        column = list(map(itemgetter(name), objects))
        kinds = set(map(type, column))
        if dict in kinds:
            return None
        cells = map(str.strip, map(str, column)) if kinds <= {str, int} else map(_cell, column)
        columns.append(list(cells))
    return Table(names, range(first, first + len(objects)), [len(names)] * len(objects), columns)


def _line(line: int, text: str | None) -> Record | BadRow | None:
    """The record of this line; None if it is empty or a comment."""
    if text is None:
        return BadRow(line, f"longer than {LINE_LENGTH_MAX} characters")
    text = text.strip().removesuffix(",")
    if not text or text.startswith(_COMMENTS):
        return None
    try:
        return _record(line, _DECODER.decode(text))
    except (ValueError, RecursionError) as error:
        return BadRow(line, _not_json(error))


def _record(line: int, found: object) -> Record | BadRow:
    if not isinstance(found, dict):
        return BadRow(line, "not a JSON object with plate and gate")
    if dict in map(type, found.values()):
        found = dict(_flattened(found, "", DEPTH_MAX))
    cells = list(map(_cell, found.values()))
    return Record(line, tuple(found), cells)


def _flattened(found: dict[str, object], path: str, depth: int) -> Iterator[tuple[str, object]]:
    for name, value in found.items():
        if isinstance(value, dict) and value and depth:
            yield from _flattened(value, f"{path}{name}.", depth - 1)
        else:
            yield path + name, value


def _cell(value: object) -> str:
    match value:
        case str():
            return value.strip()
        case bool():
            return json.dumps(value)
        case int():
            return str(value)
        case [str(text)]:
            return text.strip()
        case None | dict() | list():
            try:
                return json.dumps(value, ensure_ascii=False).replace('"', "") if value else ""
            except RecursionError:
                return "[...]"
        case float() if value.is_integer():
            return str(int(value))
        case _:
            return str(value)


def _not_json(error: Exception) -> str:
    if isinstance(error, json.JSONDecodeError):
        where = f"line {error.lineno}, " if error.lineno > 1 else ""
        return f"not JSON: {error.msg} ({where}column {error.colno})"
    return "not JSON"
