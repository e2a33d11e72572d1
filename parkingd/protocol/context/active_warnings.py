"""The warnings that a part raises, and that last until they are cleared.

`StatusQueries` derives all other warnings from the state.
"""

from collections.abc import Callable

from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.context.outbox import Outbox


class ActiveWarnings:
    """The raised warnings of one node."""

    def __init__(self, outbox: Outbox) -> None:
        self._outbox = outbox
        self.by_kind: dict[WarningKind, tuple[NodeWarning, ...]] = {}
        """The warnings, by kind; read only."""
        self._ends: dict[WarningKind, Callable[[Now], bool] | None] = {}

    def show(
        self, warning: NodeWarning, is_over: Callable[[Now], bool] | None = None
    ) -> NodeWarning:
        """Show this warning in place of an earlier one of its kind, until it is cleared or
        ``is_over`` returns True."""
        self.by_kind[warning.kind] = (warning,)
        self._ends[warning.kind] = is_over
        return warning

    def add(self, warning: NodeWarning) -> None:
        """Show this warning beside the others of its kind."""
        self.by_kind[warning.kind] = (*self.by_kind.get(warning.kind, ()), warning)

    def replace(self, kinds: tuple[WarningKind, ...], warnings: tuple[NodeWarning, ...]) -> None:
        """Show exactly these warnings of these kinds. Logs each new one, and the end of a kind."""
        for kind in kinds:
            before = self.by_kind.pop(kind, ())
            if current := tuple(warning for warning in warnings if warning.kind is kind):
                self.by_kind[kind] = current
            elif before:
                self._outbox.notice(Level.INFO, f"{kind.code}_ended")
            for warning in current:
                if warning not in before:
                    self._outbox.notice(
                        Level.WARNING, kind.code, reason=warning.text, hint=warning.remedy
                    )

    def clear(self, *kinds: WarningKind) -> None:
        """End the warnings of these kinds, if there are any."""
        for kind in kinds:
            self.by_kind.pop(kind, None)

    def expire(self, now: Now) -> None:
        """End the warnings whose ``is_over`` returns True."""
        for kind in list(self.by_kind):
            is_over = self._ends.get(kind)
            if is_over is not None and is_over(now):
                del self.by_kind[kind]
