"""Follows the warnings of all nodes, and says which of them have lasted and which are over.

Every node does this, so that it can take over from the sender without waiting again.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning, Severity, WarningKind
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.notifications.board import WARNING, Board
from parkingd.protocol.notifications.ledger import tag
from parkingd.protocol.values.limits import DEVICE_MESSAGE_BYTES_MAX
from parkingd.protocol.wire.layout import shortened
from parkingd.protocol.wire.messages import DeviceState

LASTED_MS: Final = 60_000
QUIET_MS: Final = 20_000
"""A warning that returns within this time has not ended."""
FLAPS: Final = 3
FLAPPING_MS: Final = 3_600_000
"""A warning that has lasted `FLAPS` times, with shorter gaps, ends only after this gap."""

_SUBJECTS: Final = ("gate", "name", "key", "path")
"""The values that tell warnings of one kind apart. Each has few forms, which bounds the ledger."""
_WITNESSES_MAX: Final = 10

_ABOUT_FAILOVER: Final = (
    WarningKind.CAMERA_NO_STANDBY,
    WarningKind.ADDRESS_NO_STANDBY,
    WarningKind.ADDRESS_CONTESTED,
)
_NEEDS_ALL: Final = "a"
"""Begins the key of a warning `_ABOUT_FAILOVER`, which is hidden unless all members run."""


class News(NamedTuple):
    """One paragraph of a message."""

    headline: str
    detail: str = ""
    key: str = ""
    entry: str = ""
    """What the ledger gets under ``key``: the nodes that saw the warning, and its text."""


@dataclass(slots=True)
class _Incident:
    since_ms: int
    seen_ms: int
    """When the warning was last reported, or its end could not be verified."""
    message: str = ""
    nodes: list[str] = field(default_factory=list)
    """Those that report it now."""
    has_lasted: bool = False
    episodes: int = 0


class Incidents:
    """The warnings of the last `FLAPPING_MS`, by key."""

    def __init__(self, shared: NodeContext, board: Board) -> None:
        self._shared = shared
        self._board = board
        self._known: dict[str, _Incident] = {}

    def update(self, warnings: Sequence[NodeWarning], now: Now) -> None:
        """Publish this node's warnings, and read those of all nodes."""
        if any(it.kind is WarningKind.MEMBER_MISSING for it in warnings):
            warnings = [it for it in warnings if it.kind is not WarningKind.ISOLATED]
        shown = (it for it in warnings if it.kind.severity > Severity.INFO)
        states = map(self._state, sorted(shown, key=lambda it: -it.kind.severity))
        self._board.replace(WARNING, list({it.name: it for it in states}.values()), now)
        now_ms = now.mono_ms
        for key, it in list(self._known.items()):
            it.nodes.clear()
            it.episodes *= now_ms - it.seen_ms < FLAPPING_MS
            if now_ms - it.seen_ms > 24 * FLAPPING_MS:
                del self._known[key]
        for node, state in self._board.read(WARNING):
            it = self._known.setdefault(state.name, _Incident(now_ms, now_ms))
            if now_ms - it.seen_ms >= QUIET_MS:
                it.since_ms, it.has_lasted = now_ms, False
            if not it.has_lasted and now_ms - it.since_ms >= LASTED_MS:
                it.has_lasted, it.episodes = True, it.episodes + 1
            it.seen_ms, it.message = now_ms, state.message or it.message
            it.nodes.append(node)

    def _state(self, warning: NodeWarning) -> DeviceState:
        """A warning that is not derived from the shared state is about this machine alone."""
        is_own = warning.kind in self._shared.warnings.keys() - {WarningKind.NOTIFICATION_FAILED}
        machine = self._shared.settings.name if is_own else ""
        key = tag(repr((warning.kind.code, machine, *map(warning.values.get, _SUBJECTS))), 9)
        key = _NEEDS_ALL + key[1:] if warning.kind in _ABOUT_FAILOVER else key
        text = " ".join(f"{machine and machine + ':'} {warning.text}".split())
        message = f"{text}\n{warning.remedy}".encode(errors="replace")[:DEVICE_MESSAGE_BYTES_MAX]
        return DeviceState(WARNING, key, False, message=message.decode(errors="ignore"))

    def begun(self, told: Collection[str]) -> Iterator[News]:
        """The warnings that have lasted, and are not in the ledger."""
        for key, it in self._known.items():
            if it.has_lasted and it.nodes and key not in told:
                text, _, remedy = it.message.partition("\n")
                if it.episodes >= FLAPS:
                    remedy += " This keeps returning, so its end is reported after a quiet hour."
                witnesses = ",".join(tag(node, 4) for node in it.nodes[:_WITNESSES_MAX])
                yield News(text, remedy, key, shortened(f"{witnesses} {text}"))

    def ended(self, told: Mapping[str, str], settled: Collection[str], now: Now) -> Iterator[News]:
        """The entries of the ledger that are over. The death of a machine does not end the warnings
        that name it, or that only it saw. ``settled``: the nodes that have run all their checks."""
        shared = self._shared
        absent = set(shared.absent_nodes().values()) - shared.heard_by_others if told else set()
        members = {shared.settings.name, *absent, *(it.name for it in shared.peers_in_lot())}
        for key, entry in told.items():
            it = self._known.setdefault(key, _Incident(now.mono_ms, now.mono_ms))
            tags, _, text = entry.partition(" ")
            witnesses = {name for name in members if tag(name, 4) in tags}
            is_unseen = bool(witnesses) and witnesses.isdisjoint(settled)
            is_unseen |= key[0] == _NEEDS_ALL and not members.issubset(settled)
            if is_unseen or not absent.isdisjoint(re.split("[ ,:;]", text)):
                it.seen_ms = now.mono_ms
            if now.mono_ms - it.seen_ms >= (FLAPPING_MS if it.episodes >= FLAPS else QUIET_MS):
                yield News(f"resolved: {text}", "", key)
