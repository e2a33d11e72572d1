"""Reduces the body of a camera's POST to its text, piece by piece while the body arrives.

Nearly all of a large message is pictures, which `pictures` reads. Here they are dropped at once, so
an upload needs little memory however large or slow it is. A picture is a part with an image type,
or any value that is longer than `VALUE_BYTES_MAX`; such a value becomes empty.

Cameras send JSON, XML or form fields, alone or as the parts of a multipart body. The format is
detected from the body, because camera headers are often wrong. The first field or part that is JSON
or XML is the message; without one, the fields are.

Invariant: the result does not depend on how the body is divided into pieces.
"""

import re
from typing import Final
from urllib.parse import unquote_to_bytes

from parkingd.errors import UsageError

VALUE_BYTES_MAX: Final = 4 * 1024
TEXT_BYTES_MAX: Final = 256 * 1024
"""The size of a message without its pictures. Parsed, it can take 40 times as much memory."""

FIELDS_MAX: Final = 256
"""The maximum number of fields in a form, or of parts in a multipart body."""

EMPTY: Final = b" \t\r\n\0\xef\xbb\xbf"
"""White space, the NUL terminator of a C string, and the UTF-8 byte order mark."""

_PADDED_BYTES_MAX: Final = 64
_DOCUMENT_STARTS: Final = b"{[<"
_MARKUP: Final = b"\"'<>[]{}"
"""The characters around a value of JSON or XML. No text encoding of a picture contains them."""
_PLAIN: Final = b"[^" + re.escape(_MARKUP) + b"]"
_LONG_VALUE: Final = re.compile(b"(?<!%b)%b{%d,}" % (_PLAIN, _PLAIN, VALUE_BYTES_MAX + 1))

_BINARY: Final = re.compile(rb"[\x00-\x08]")
_BOUNDARY: Final = re.compile(r'boundary *= *(?:"([^"]{1,70})"|"?([^";,]{1,70}))', re.IGNORECASE)
_HEAD_END: Final = re.compile(rb"\n\r?\n")
_NAME: Final = re.compile(rb'[; ]name="?([^";\r\n]*)"?', re.IGNORECASE)
_PICTURE: Final = re.compile(rb"^content-type: *(image|video)/", re.IGNORECASE | re.MULTILINE)

Text = bytes | dict[bytes, bytes]
"""A JSON or XML document, or form fields."""


class BodyReducer:
    """Removes the pictures from one body while it arrives, and keeps its text."""

    def __init__(self, content_type: str) -> None:
        self._content_type = content_type
        self._format: _Value | _Fields | None = None
        self._problem = ""
        self._is_finished = False
        self.shown: Text = b""
        """The text to show to people: the result of `finish`, or else the beginning of a body that
        is text."""

    def feed(self, data: bytes) -> None:
        """Take the next piece of the body. Only `finish` reports errors, because a camera reads no
        response while it is sending."""
        if self._problem:
            return
        try:
            if self._format is None:
                if not (data := data.lstrip(EMPTY)):
                    return
                self.shown = (
                    b"" if _BINARY.search(data, 0, VALUE_BYTES_MAX) else data[:VALUE_BYTES_MAX]
                )
                self._format = _format_of(self._content_type, data)
            self._format.feed(data)
        except UsageError as error:
            self._format, self._problem = None, str(error)

    def finish(self) -> Text:
        """The text of the complete body. Raises UsageError."""
        if self._is_finished:  # Several cameras of a gate may try one body.
            return self.shown
        reduced, self._format = self._format, None
        if isinstance(reduced, _Multipart):
            self._problem = "no part of the message is JSON, XML or a form field"
        if reduced is None or not (text := reduced.finish()):
            raise UsageError(self._problem or "the message is neither JSON nor XML nor a form")
        self.shown, self._is_finished = text, True
        return text


def _format_of(content_type: str, start: bytes) -> _Value | _Fields:
    if not content_type.lower().startswith("multipart/"):
        return _Value(_DOCUMENT_STARTS) if start[0] in _DOCUMENT_STARTS else _Form()
    if (boundary := boundary_of(content_type)) is None:
        raise UsageError("the Content-Type header has no boundary")
    return _Multipart(boundary)


def boundary_of(content_type: str) -> bytes | None:
    """The boundary between the parts of a multipart body."""
    found = _BOUNDARY.search(content_type)
    return (found[1] or found[2]).strip().encode("latin-1") if found else None


def _check_size(size: int) -> None:
    if size > TEXT_BYTES_MAX:
        raise UsageError(f"the message has more than {TEXT_BYTES_MAX} bytes besides its pictures")


class _Value:
    """Collects one document or one plain value. The long values in a document are dropped, and a
    long plain value is dropped as a whole."""

    def __init__(self, document_starts: bytes) -> None:
        self._document_starts = document_starts
        self.is_document = False
        self.is_dropped = False
        self._kept = bytearray()
        self._tail = b""
        """What a document has after its last markup character."""

    def feed(self, data: bytes) -> None:
        if self.is_dropped:
            return
        if not self._kept:
            data = data.lstrip(EMPTY)
            self.is_document = bool(data) and data[0] in self._document_starts
        if not self.is_document:
            self._kept += data[: VALUE_BYTES_MAX + 1]
            self.is_dropped = len(self._kept) > VALUE_BYTES_MAX
            return
        if end := max(map(data.rfind, _MARKUP)) + 1:
            self._kept += _LONG_VALUE.sub(_emptied, self._tail + data[:end])
            self._tail = b""
            _check_size(len(self._kept))
        self._tail = _abridged(self._tail + data[end:])

    def finish(self) -> bytes:
        return b"" if self.is_dropped else (bytes(self._kept) + self._tail).rstrip(EMPTY)


def _abridged(value: bytes) -> bytes:
    """The two ends of a long value."""
    if len(value) <= 2 * VALUE_BYTES_MAX:
        return value
    return value[:VALUE_BYTES_MAX] + value[-VALUE_BYTES_MAX:]


def _emptied(match: re.Match[bytes]) -> bytes:
    """What must stay of a long value: a short text within white space, or a backslash that
    escapes the next character."""
    value = _abridged(match[0])
    if len(content := value.strip(EMPTY)) <= _PADDED_BYTES_MAX:
        return content
    return b"\\" * ((len(value) - len(value.rstrip(b"\\"))) % 2)


class _Fields:
    """Collects the fields of a form or the parts of a multipart body. The first one that is a
    document is the result."""

    def __init__(self) -> None:
        self._fields: dict[bytes, bytes] = {}
        self._document = b""
        self._count = self._size = 0
        self._name: bytes | None = None
        self._value: _Value | None = None
        self._pending = b""
        """Input that cannot be interpreted before more has arrived."""

    def feed(self, data: bytes) -> None:
        if not self._document:
            self._split(self._pending + data, is_last=False)

    def finish(self) -> Text:
        if not self._document:
            self._split(self._pending, is_last=True)
        return self._document or self._fields

    def _split(self, data: bytes, *, is_last: bool) -> None:
        raise NotImplementedError

    def _end_field(self) -> None:
        self._count += 1
        if self._count > FIELDS_MAX:
            raise UsageError(f"the message has more than {FIELDS_MAX} fields")
        name, value, self._name, self._value = self._name, self._value, None, None
        if value is not None and value.is_document:
            self._document, self._fields = value.finish(), {}
        elif value is not None and name is not None:
            self._fields[name] = text = value.finish()
            self._size += len(name) + len(text)
            _check_size(self._size)


class _Form(_Fields):
    """Parses a body of the type ``application/x-www-form-urlencoded``."""

    def _split(self, data: bytes, *, is_last: bool) -> None:
        *complete, rest = data.split(b"&", FIELDS_MAX + 1)
        for field in (*complete, rest) if is_last else complete:
            self._take(field, is_complete=True)
            self._end_field()
            if self._document:
                return
        self._take(rest, is_complete=False)

    def _take(self, data: bytes, *, is_complete: bool) -> None:
        if self._value is None:
            name, has_value, data = data.partition(b"=")
            self._pending = name = name[:VALUE_BYTES_MAX]
            if not has_value:
                return
            self._name, self._value = _unquoted(name), _Value(b"{<")
        escape = -1 if is_complete else data.find(b"%", max(0, len(data) - 2))
        data, self._pending = (data, b"") if escape < 0 else (data[:escape], data[escape:])
        if not self._value.is_dropped:
            self._value.feed(_unquoted(data))


def _unquoted(data: bytes) -> bytes:
    return unquote_to_bytes(data.replace(b"+", b" "))


class _Multipart(_Fields):
    """``multipart/form-data`` and its relatives. Lines may end in a bare LF."""

    def __init__(self, boundary: bytes) -> None:
        super().__init__()
        self._delimiter = b"--" + boundary
        self._head: bytes | None = None
        """The incomplete head of the current part."""

    def _split(self, data: bytes, *, is_last: bool) -> None:
        *complete, rest = data.split(self._delimiter, FIELDS_MAX + 1)
        for part in (*complete, rest) if is_last else complete:
            self._take(part)
            self._end_field()
            if self._document:
                return
            self._head = b""
        self._pending = rest[1 - len(self._delimiter) :]
        self._take(rest[: 1 - len(self._delimiter)])

    def _take(self, data: bytes) -> None:
        if self._head is not None:
            data = self._head + data
            if (end := _HEAD_END.search(data, 0, VALUE_BYTES_MAX)) is None:
                self._head = data[:VALUE_BYTES_MAX]
                return
            head, data, self._head = data[: end.start()], data[end.end() :], None
            if _PICTURE.search(head) is None:
                name = _NAME.search(head)
                self._name, self._value = name and name[1], _Value(_DOCUMENT_STARTS)
        if self._value is not None:
            self._value.feed(data)
