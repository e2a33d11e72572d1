"""The lines of a text file, in any encoding and with any line endings.

A byte order mark determines the encoding. Without one, a file is UTF-8 if most of its non-ASCII
characters are valid UTF-8. Otherwise it has a Windows code page: the one in which its column names
have a meaning, if there is exactly one. Failing that, only the letters Ä, Ö and Ü are trusted,
which have the same bytes in the code pages of all countries that use them on plates.
"""

import codecs
import io
import re
from collections.abc import Callable, Iterator
from itertools import chain
from typing import IO, Final

from parkingd.system.text_files import encoding_of

LINE_LENGTH_MAX: Final = 65_536
BLOCK_LENGTH: Final = 16_384
"""The number of characters that are read at once; at most `LINE_LENGTH_MAX`."""
BEGINNING_BYTES: Final = 65_536
"""Enough to see how a file is encoded and which columns it has."""

CODE_PAGES: Final = (
    "cp1252", "cp1250", "cp1251", "cp1253", "cp1254", "cp932", "gb18030", "cp949", "cp950",
    "cp1255", "cp1256",
)  # fmt: skip
"""The Windows code pages for Western and Central Europe, Cyrillic, Greek, Turkish, Japanese,
Chinese, Korean, traditional Chinese, Hebrew and Arabic."""

_UNDECODED: Final = "\N{REPLACEMENT CHARACTER}"
"""Replaces bytes that are invalid in the encoding."""
_AMBIGUOUS: Final = re.compile(r"[^\x00-\x7fÄÖÜäöü]")


class TextSource:
    """A text file whose encoding is known."""

    def __init__(
        self, source: IO[bytes], named_by: Callable[[str], int], encoding: str | None = None
    ) -> None:
        """``named_by`` counts the known column names in a text. ``encoding`` is the command-line
        option."""
        self._source = source
        self._is_certain = True
        source.seek(0)
        beginning = source.read(BEGINNING_BYTES)
        self.encoding = encoding or encoding_of(beginning)
        if self.encoding == "utf-8" and encoding is None and not self._is_utf8():
            self.encoding, self._is_certain = _code_page(beginning, named_by)

    def is_known(self, cell: str) -> bool:
        """Whether every character of this cell was decoded reliably."""
        return _UNDECODED not in cell and (self._is_certain or not _AMBIGUOUS.search(cell))

    def lines(self) -> Iterator[tuple[int, str | None]]:
        """Line numbers from 1 and lines without their ends; None for a line that is too long."""
        return enumerate(chain.from_iterable(self.blocks()), 1)

    def blocks(self) -> Iterator[list[str | None]]:
        """The lines of the file in blocks, without their numbers. A line that is too long is None,
        and is always the first of its block."""
        self._source.seek(0)
        text = io.TextIOWrapper(self._source, self.encoding, errors="replace", newline=None)
        try:
            partial = ""
            while block := text.read(BLOCK_LENGTH):
                read = block.replace("\0", "").split("\n")
                # Only this line can be too long: the other lines are shorter than their block.
                read[0] = (partial + read[0])[: LINE_LENGTH_MAX + 1]
                partial = read.pop()
                if read:
                    yield [_unless_long(read[0]), *read[1:]]
            if partial:
                yield [_unless_long(partial)]
        finally:
            text.detach()

    def text(self, length_max: int) -> str | None:
        """The whole text; None if it is longer than this."""
        self._source.seek(0)
        text = io.TextIOWrapper(self._source, self.encoding, errors="replace", newline=None)
        read = text.read(length_max + 1)
        text.detach()
        return read if len(read) <= length_max else None

    def _is_utf8(self) -> bool:
        """Whether the file has at least as many valid non-ASCII characters in UTF-8 as invalid
        bytes."""
        decoder = codecs.getincrementaldecoder("utf-8")(errors="replace")
        self._source.seek(0)
        balance = 0
        while block := self._source.read(BEGINNING_BYTES):
            text = decoder.decode(block)
            if not text.isascii():
                beyond = len(text) - len(text.encode("ascii", errors="ignore"))
                balance += beyond - 2 * text.count(_UNDECODED)
        return balance >= 0


def _unless_long(line: str) -> str | None:
    return line if len(line) <= LINE_LENGTH_MAX else None


def _code_page(beginning: bytes, named_by: Callable[[str], int]) -> tuple[str, bool]:
    """The code page, and whether it is certain."""
    found = {page: named_by(beginning.decode(page, errors="replace")) for page in CODE_PAGES}
    most = max(found.values())
    pages = [page for page, count in found.items() if count == most]
    return pages[0], len(pages) == 1
