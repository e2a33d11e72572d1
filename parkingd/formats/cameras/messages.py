"""Parses the text of a camera's POST (see `bodies`) into dictionaries, usually a single one.

XML entities are not supported: they need a DOCTYPE, which is rejected. Namespaces and the name of
the root element are dropped. A repeated element becomes a list, and an attribute becomes a field
whose name begins with ``@``. A JSON array is several messages.
"""

import json
from typing import Any, Final
from xml.parsers import expat

from parkingd.errors import UsageError
from parkingd.formats.cameras.bodies import Text
from parkingd.formats.charsets import charset

Message = dict[str, Any]

DEPTH_MAX: Final = 32
"""The maximum nesting depth of XML elements."""

ELEMENT_TEXT: Final = "#text"
"""The field with the text of an XML element that has attributes."""


def read_messages(content_type: str, text: Text) -> list[Message]:
    """The messages in this text. Raises UsageError if it cannot be parsed.

    XML declares its own encoding. In other text, an invalid byte becomes U+FFFD, so that it spoils
    only its own field."""
    if isinstance(text, bytes) and text.startswith(b"<"):
        return [_xml(text)]
    codec = charset(content_type)
    if isinstance(text, bytes):
        return _json(text.decode(codec, "replace"))
    return [{key.decode(codec, "replace"): it.decode(codec, "replace") for key, it in text.items()}]


def _json(text: str) -> list[Message]:
    try:
        found = json.loads(text)
    except ValueError, RecursionError:
        raise UsageError("the message is not valid JSON") from None
    messages = found if isinstance(found, list) else [found]
    if not messages or not all(isinstance(message, dict) for message in messages):
        raise UsageError("the message is not a JSON object")
    return messages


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

    def begin(self, _name: str, attributes: dict[str, str]) -> None:
        """Open an element."""
        if len(self.open) > DEPTH_MAX:
            raise UsageError(f"the message is nested more than {DEPTH_MAX} elements deep")
        named = {key.rpartition(":")[2]: it for key, it in attributes.items() if key[:5] != "xmlns"}
        self.open.append({f"@{key}": it for key, it in named.items()})
        self._texts.append([])

    def add_text(self, text: str) -> None:
        """Append text to the innermost element."""
        self._texts[-1].append(text)

    def end(self, name: str) -> None:
        """Close the innermost element and store it in its parent."""
        fields, text = self.open.pop(), "".join(self._texts.pop()).strip()
        if fields and all(key.startswith("@") for key in fields):
            fields[ELEMENT_TEXT] = text
        value = fields or text
        parent, key = self.open[-1], name.rpartition(":")[2]
        if key not in parent:
            parent[key] = value
        elif isinstance(parent[key], list):
            parent[key].append(value)
        else:
            parent[key] = [parent[key], value]
