"""The rows of a large table, between reading them and building the node from them.

As tuples they would take three times the memory, and the process could not return it: the objects
of the node are allocated among them. A node might then be unable to start within a memory limit
under which it has run.
"""

import marshal
from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any, Final

from parkingd.storage.state.checksums import Row

PAGE_ROWS: Final = 10_000
"""The rows that exist as tuples at one time: about 2 MB."""


class LoadedRows:
    """Keeps each page of rows as one serialized value, and frees it when it is read."""

    def __init__(self, pages: Iterable[list[Row]]) -> None:
        self._pages = deque(map(marshal.dumps, pages))
        self._count = len(self._pages)

    def __bool__(self) -> bool:
        return self._count > 0

    def __iter__(self) -> Iterator[Any]:
        """The rows, in order. A second reader fails, instead of taking the table for empty."""
        if len(self._pages) < self._count:
            raise RuntimeError("the rows have been read before")
        while self._pages:
            yield from marshal.loads(self._pages.popleft())
