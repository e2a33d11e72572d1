"""How a procedure sends its requests.

A *procedure* is a command that needs several requests, or that computes its response from one: a
search, a report, an export. Each is written once, against `Ask`, and `parkingd-ctl`, the Python
interface and the HTTP API all call it.

A procedure sends each request with `records.answer_to`, and returns a class of `answers`. If it
can return many items, it passes their documents to ``take_items`` page by page, as
`ControlClient.call` does. Procedures raise UsageError for invalid arguments.
"""

from collections.abc import Callable
from typing import Any, Protocol

from parkingd.formats.documents.document_values import Document

type TakeItems = Callable[[list[Document]], None]


class Ask(Protocol):
    """Sends one request to the daemon."""

    def __call__(
        self, verb: str, args: dict[str, Any], /, take_items: TakeItems | None = None
    ) -> Document:
        """The response. It lacks the items that ``take_items`` has received. Raises Error."""
