"""Records who asked for a change that has no journal line of its own, such as `invite`.

Most changes carry their author in the event (`Authorship.acting`). The others write the register
`registers.ACTION`, whose value is the verb and, for a token or an account, its name.
"""

from collections.abc import Callable
from typing import Final

from parkingd.core.events.kinds import Setting
from parkingd.core.lot.registers import ACTION
from parkingd.core.time.hybrid import physical_ms
from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level
from parkingd.protocol.api.facts import ActionTaken
from parkingd.protocol.context.node_context import NodeContext

IMPORT_MS: Final = 60_000
"""The requests of an import within this time share one journal line."""


def record_action(
    shared: NodeContext, verb: str, by: str, now: Now, name: str = "", reason: str = ""
) -> None:
    """Create the event that records who performed the command ``verb``. Does nothing if ``by`` is
    empty."""
    if by:
        body = Setting(ACTION, f"{verb} {name}".strip(), None, reason, by=by)
        shared.replica.mint(body, shared.event_time_ms(now))


def record_import(shared: NodeContext, by: str, now: Now) -> None:
    """Record who is importing, unless an earlier request has done so within `IMPORT_MS`."""
    last = shared.replica.state.metadata.setting_event(ACTION)
    is_same = last is not None and last.body == Setting(ACTION, "import_rows", None, by=by)
    if not (last and is_same and shared.event_time_ms(now) - physical_ms(last.time) < IMPORT_MS):
        record_action(shared, "import_rows", by, now)


class ActionAudit:
    """Records the actions that are performed even while this node may not create events. Each
    action goes to the service log at once, and to the journal when the node may create events."""

    def __init__(self, shared: NodeContext, may_mint: Callable[[Now], bool]) -> None:
        self._shared = shared
        self._may_mint = may_mint
        self._unrecorded: dict[ActionTaken, None] = {}

    def add(self, action: ActionTaken, now: Now) -> None:
        """Log the action, and record it as soon as possible."""
        if action.by:
            self._shared.outbox.notice(Level.INFO, "action", verb=action.verb, by=action.by)
            self._unrecorded[action] = None
            self.tick(now)

    def tick(self, now: Now) -> None:
        """Record the actions that had to wait."""
        if self._unrecorded and self._shared.has_lot and self._may_mint(now):
            for action in self._unrecorded:
                record_action(self._shared, action.verb, action.by, now)
            self._unrecorded.clear()
