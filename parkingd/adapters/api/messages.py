"""Parses the body of a camera's POST into dictionaries, usually a single one.

Cameras send JSON, XML or form fields, alone or as one part of a multipart body with images. The
encoding is detected from the body, because camera headers are often wrong. Images are skipped.

XML entities are not supported: they need a DOCTYPE, which is rejected. Namespaces and the name of
the root element are dropped. A repeated element becomes a list. A JSON array is several messages.
"""

from __future__ import annotations

import json
import re
from typing import Any, Final
from urllib.parse import parse_qsl
from xml.parsers import expat

from parkingd.errors import UsageError

Message = dict[str, Any]

PARTS_MAX: Final = 32
FIELDS_MAX: Final = 256
DEPTH_MAX: Final = 32
"""The maximum nesting depth of XML elements."""

FIELD_BYTES_MAX: Final = 64 * 1024
"""A part that is neither JSON nor XML is a form field up to this size, else an untyped image."""

_BOUNDARY: Final = re.compile(r'boundary="?([^";,]{1,70})"?', re.IGNORECASE)
_NAME: Final = re.compile(rb'[; ]name="?([^";\r\n]*)"?', re.IGNORECASE)
_PICTURE: Final = re.compile(rb"^content-type: *(image|video)/", re.IGNORECASE | re.MULTILINE)
_EMPTY: Final = b" \t\r\n\0\xef\xbb\xbf"
"""White space, the NUL terminator of a C string, and the UTF-8 byte order mark."""


def read_messages(content_type: str, body: bytes) -> list[Message]:
    """The messages in the body. Raises UsageError if the body cannot be parsed."""
    if content_type.lower().startswith("multipart/"):
        return _multipart(content_type, body)
    text = body.strip(_EMPTY)
    found = _structured(text)
    if found is not None:
        return found
    fields = _form(text)
    if not fields:
        raise UsageError("the message is neither JSON nor XML nor a form")
    return _inner(fields)


def _structured(text: bytes) -> list[Message] | None:
    """Parse JSON or XML; None if the text is neither."""
    if text[:1] in (b"{", b"["):
        return _json(text)
    return [_xml(text)] if text[:1] == b"<" else None


def _json(text: bytes) -> list[Message]:
    try:
        found = json.loads(text.decode(json.detect_encoding(text), "replace"))
    except (ValueError, RecursionError):
        raise UsageError("the message is not valid JSON") from None
    messages = found if isinstance(found, list) else [found]
    if not messages or not all(isinstance(message, dict) for message in messages):
        raise UsageError("the message is not a JSON object")
    return messages


def _form(text: bytes) -> Message:
    try:
        pairs = parse_qsl(text.decode("utf-8", "replace"), True, max_num_fields=FIELDS_MAX)
    except ValueError:
        raise UsageError(f"the message has more than {FIELDS_MAX} fields") from None
    return dict(pairs) if b"=" in text else {}


def _inner(fields: Message) -> list[Message]:
    """The JSON or XML embedded in a form field, if any; otherwise the fields themselves."""
    for value in fields.values():
        if isinstance(value, str) and value[:1] in ("{", "<"):
            return _structured(value.encode()) or [fields]
    return [fields]


def _multipart(content_type: str, body: bytes) -> list[Message]:
    boundary = _BOUNDARY.search(content_type)
    if boundary is None:
        raise UsageError("the Content-Type header has no boundary")
    parts = body.split(b"--" + boundary[1].strip().encode("latin-1"), PARTS_MAX)
    fields: Message = {}
    for part in parts[1:]:
        head, _, content = part.partition(b"\r\n\r\n")
        if _PICTURE.search(head) is not None:
            continue
        text = content.strip(_EMPTY)
        found = _structured(text)
        if found is not None:
            return found
        name = _NAME.search(head)
        if name is not None and len(text) <= FIELD_BYTES_MAX:
            fields[name[1].decode("utf-8", "replace")] = text.decode("utf-8", "replace")
    if not fields:
        raise UsageError("no part of the message is JSON, XML or a form field")
    return [fields]


def _xml(text: bytes) -> Message:
    tree = _Tree()
    parser = expat.ParserCreate()
    parser.buffer_text = True
    parser.StartDoctypeDeclHandler = _refuse_doctype
    parser.StartElementHandler = tree.begin
    parser.CharacterDataHandler = tree.add_text
    parser.EndElementHandler = tree.end
    try:
        parser.Parse(text, True)
    except (expat.ExpatError, LookupError, ValueError) as error:
        where = f" (line {error.lineno})" if isinstance(error, expat.ExpatError) else ""
        raise UsageError(f"the message is not valid XML{where}") from None
    (found,) = tree.open[0].values()
    return found if isinstance(found, dict) else tree.open[0]


def _refuse_doctype(*_: object) -> None:
    raise UsageError("the message is XML with a DOCTYPE, which is not allowed")


class _Tree:
    """Builds nested dictionaries from expat's callbacks."""

    def __init__(self) -> None:
        self.open: list[Message] = [{}]
        """The stack of open elements, outermost first."""
        self._texts: list[list[str]] = [[]]

    def begin(self, _name: str, _attributes: dict[str, str]) -> None:
        """Open an element."""
        if len(self.open) > DEPTH_MAX:
            raise UsageError(f"the message is nested more than {DEPTH_MAX} elements deep")
        self.open.append({})
        self._texts.append([])

    def add_text(self, text: str) -> None:
        """Append text to the innermost element."""
        self._texts[-1].append(text)

    def end(self, name: str) -> None:
        """Close the innermost element and store it in its parent."""
        value = self.open.pop() or "".join(self._texts[-1]).strip()
        self._texts.pop()
        parent, key = self.open[-1], name.rpartition(":")[2]
        if key not in parent:
            parent[key] = value
        elif isinstance(parent[key], list):
            parent[key].append(value)
        else:
            parent[key] = [parent[key], value]
