"""The content coding of a request body. Source: RFC 9110, 8.4."""

import zlib
from collections.abc import Iterator
from http import HTTPStatus
from typing import Final

from parkingd.web.http.messages import BadRequest

PIECE_BYTES: Final = 32 * 1024
COMPRESSED: Final = ("gzip", "x-gzip", "deflate")
PLAIN: Final = ("", "identity", "none", "utf-8", "utf8")
"""The values of Content-Encoding that mean no compression. Some devices put their character set
into this header."""

_GZIP_OR_ZLIB: Final = 32 + zlib.MAX_WBITS


class Decoder:
    """Decodes one body. Its methods raise BadRequest."""

    def __init__(self, content_encoding: str) -> None:
        coding = content_encoding.lower()
        if coding not in (*COMPRESSED, *PLAIN):
            raise BadRequest(
                HTTPStatus.UNSUPPORTED_MEDIA_TYPE,
                "the Content-Encoding is neither gzip nor deflate",
                ("Accept-Encoding", "gzip, deflate"),
            )
        self._inflater = zlib.decompressobj(_GZIP_OR_ZLIB) if coding in COMPRESSED else None

    def pieces(self, data: bytes) -> Iterator[bytes]:
        """The decoded data. A few bytes can expand to megabytes, so they come in pieces."""
        if self._inflater is None:
            yield data
            return
        try:
            while piece := self._inflater.decompress(data, PIECE_BYTES):
                yield piece
                data = b"" if self._inflater.eof else self._inflater.unconsumed_tail
        except zlib.error:
            raise _mismatch() from None
        if self._inflater.unused_data:
            raise _mismatch()

    def finish(self) -> None:
        """Check that the body was complete."""
        if self._inflater is not None and not self._inflater.eof:
            raise _mismatch()


def _mismatch() -> BadRequest:
    return BadRequest(HTTPStatus.BAD_REQUEST, "the body does not match its Content-Encoding")
