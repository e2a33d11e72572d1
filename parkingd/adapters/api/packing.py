"""Responses that may be long. They wait for a slow reader in compressed form.

A list of 100,000 cars is 17 MB of JSON and several times that as objects. It is encoded and
compressed page by page, and expanded again only as fast as its client reads.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import AsyncGenerator, Mapping
from functools import partial
from typing import Final

from parkingd.adapters.documents.document_values import Document
from parkingd.adapters.http.messages import JSON, Response

CSV: Final = "text/csv; charset=utf-8"
PIECE_BYTES: Final = 64 * 1024
"""A list up to this size is not compressed; a longer one is sent in pieces of this size."""

LONG_LISTS: Final = frozenset({"VehicleList", "ConflictList", "UnmatchedList", "PlateList"})
"""The kinds of answers that grow with the number of cars."""

_FASTEST: Final = 1


class PackedText:
    """The body of one response."""

    def __init__(self) -> None:
        self._packed: list[bytes] = []
        self._plain = b""
        self.length = 0

    def add(self, text: bytes) -> None:
        """Append this text."""
        self.length += len(text)
        self._plain += text
        if len(self._plain) > PIECE_BYTES:
            self._packed.append(zlib.compress(self._plain, _FASTEST))
            self._plain = b""

    def response(self, content_type: str, head: bytes = b"", tail: bytes = b"") -> Response:
        """A 200 response with the text between ``head`` and ``tail``."""
        if not self._packed:
            return Response(200, head + self._plain + tail, content_type)
        pieces = partial(_pieces, self._packed, self._plain + tail)
        length = len(head) + self.length + len(tail)
        return Response(200, head, content_type, stream=pieces, length=length)


class PackedItems:
    """The ``items`` of one JSON response."""

    def __init__(self) -> None:
        self._text = PackedText()

    def add(self, items: list[Document]) -> None:
        """Append these items."""
        if items:
            self._text.add((b", " if self._text.length else b"") + _encoded(items)[1:-1])

    def response(self, document: Mapping[str, object]) -> Response:
        """A 200 response with this document, whose own items follow those that were added."""
        if not isinstance(items := document.get("items"), list):
            return Response(200, _encoded(document) + b"\n", JSON)
        self.add(items)
        before = {key: value for key, value in document.items() if key < "items"}
        after = {key: value for key, value in document.items() if key > "items"}
        head = _encoded(before | {"items": []})[:-2]
        tail = _encoded({"items": []} | after)[len('{"items": [') :] + b"\n"
        return self._text.response(JSON, head, tail)


async def _pieces(packed: list[bytes], tail: bytes) -> AsyncGenerator[bytes, None]:
    for block in packed:
        inflater, rest = zlib.decompressobj(), block
        while not inflater.eof:
            yield inflater.decompress(rest, PIECE_BYTES)
            rest = inflater.unconsumed_tail
    yield tail


def _encoded(value: object) -> bytes:
    return json.dumps(value, sort_keys=True).encode()
