"""Names the person or token on whose behalf a node mints events."""

from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext

from parkingd.core.events.kinds import WITH_AUTHOR, Body, Correction, Enter

type _Kinds = tuple[type[Body], ...]


class Authorship:
    """The author of the events that are being minted. All fields are read only."""

    def __init__(self) -> None:
        self.author = ""
        """The name of the person or token; empty if the node acts by itself."""
        self.kinds: _Kinds = ()
        """The kinds of events that get the author."""

    def acting(
        self, by: str, kinds: _Kinds = (*WITH_AUTHOR, Correction)
    ) -> AbstractContextManager[None]:
        """Name ``by`` as the author of new events of these kinds, within a ``with`` block."""
        return self._acting(by, kinds) if by or self.author else nullcontext()

    @contextmanager
    def _acting(self, by: str, kinds: _Kinds) -> Iterator[None]:
        outer = self.author, self.kinds
        self.author, self.kinds = by, kinds
        try:
            yield
        finally:
            self.author, self.kinds = outer

    def signed(self, body: Body) -> Body:
        """The body with the author's name, if its kind has a field for that."""
        if isinstance(body, Enter):
            return body if body.by else body._replace(later=(self.author, *body.later[1:]))
        return body._replace(by=self.author) if isinstance(body, WITH_AUTHOR) else body
