"""The lines of a text file, in any encoding and with any line endings."""

import io
import re
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import IO, Final

from parkingd.errors import UsageError
from parkingd.formats.lists.choices import CODE_PAGES

LINE_LENGTH_MAX: Final = 65_536
UNDECODED: Final = "\N{REPLACEMENT CHARACTER}"
"""Replaces bytes that are invalid in the encoding."""

_BYTE_ORDER_MARK: Final = "\N{ZERO WIDTH NO-BREAK SPACE}"
_UNICODE: Final = ("ascii", "utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32")
_DEPENDS_ON_PAGE: Final = re.compile(r"[^\x00-\x7fÄÖÜäöüß]")
"""The umlauts have the same bytes in the code pages of all countries that use them on plates."""


class TextSource:
    """A text file."""

    def __init__(self, source: IO[bytes], encoding: str | None) -> None:
        """``encoding`` is the command-line option. Raises UsageError."""
        self._source = source
        self.encoding = encoding or _detected(source)
        self.is_guessed = not encoding and self.encoding not in _UNICODE

    def is_certain(self, text: str) -> bool:
        """Whether this text is the same in every encoding that the file may have."""
        return UNDECODED not in text and not (self.is_guessed and _DEPENDS_ON_PAGE.search(text))

    def lines(self) -> Iterator[str]:
        """The lines with their ends. Only the beginning of a line that `is_too_long` is given."""
        with self._opened() as text:
            read = partial(text.readline, LINE_LENGTH_MAX + 1)
            line = read().lstrip(_BYTE_ORDER_MARK)
            while line:
                yield line
                while line and line[-1] != "\n":
                    line = read()
                line = line and read()

    def text(self, length_max: int) -> str | None:
        """The whole text; None if it is longer than this."""
        with self._opened() as text:
            read = text.read(length_max + 1)
        return read.lstrip(_BYTE_ORDER_MARK) if len(read) <= length_max else None

    @contextmanager
    def _opened(self) -> Iterator[IO[str]]:
        self._source.seek(0)
        text = io.TextIOWrapper(self._source, self.encoding, errors="replace", newline=None)
        try:
            yield text
        finally:
            text.detach()


def is_too_long(line: str) -> bool:
    """Whether `TextSource.lines` has cut this line."""
    return len(line) > LINE_LENGTH_MAX and line[-1] != "\n"


def _detected(source: IO[bytes]) -> str:
    import chardet  # noqa: PLC0415 - it takes 0.1 s and 27 MB, and only an import needs it

    source.seek(0)
    content = source.read()
    found = chardet.detect(
        content,
        max_bytes=len(content) + 1,
        compat_names=False,
        prefer_superset=False,
        include_encodings=(*_UNICODE, *CODE_PAGES),
    )
    if found["encoding"] is None:
        raise UsageError(
            f"the file is not text, but {found['mime_type']}",
            "give a CSV, .xlsx or JSON file; if it is text, add --encoding, such as utf-8",
        )
    return found["encoding"]
