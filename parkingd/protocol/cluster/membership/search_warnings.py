"""Warnings for a node that cannot reach the peers that it expects.

    isolated           this node has known members before, and none of them is alive
    no_peer_found      ``--peer`` or ``--srv`` is configured, and no node was ever reached
    inviter_not_found  the same, for a node that was started with an invitation
    peer_rejected      a node that this one expects has another cookie or another cluster name

This node expects a node at a configured address, and at the last address of a member. Any other
node with another cookie is a *stranger*, such as a colleague's trial on the same network. A
stranger causes a warning only while this node has reached no member, because its own cookie may be
the wrong one. An announcement outlives a killed node by 75 minutes, so the stranger must also
answer a probe.

A warning is raised when its cause has lasted for `WARN_AFTER_MS`, and is cleared with its cause.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Level, Probe
from parkingd.protocol.api.facts import LinkFailure
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.cluster.membership.candidates import CandidateEntry, Candidates
from parkingd.protocol.cluster.membership.first_contact import FirstContact
from parkingd.protocol.context.node_context import NodeContext

WARN_AFTER_MS: Final = 10_000
"""How long a cause must last before its warning is raised. Nodes that start together, and a member
that restarts, need a few seconds to connect."""
CHECK_INTERVAL_MS: Final = 1_000
PROBE_INTERVAL_MS: Final = 8_000
"""The interval between the probes of a stranger. It is shorter than `WARN_AFTER_MS`, so that a
warning rests on two probes."""
NAMES_MAX: Final = 3
"""The number of names that a warning lists. The rest are only counted."""

_LOG_EVENTS: Final = {
    WarningKind.ISOLATED: "alone",
    WarningKind.NO_PEER_FOUND: "unmet",
    WarningKind.INVITER_NOT_FOUND: "unmet",
    WarningKind.PEER_REJECTED: "refusing",
}

_OTHER_COOKIE: Final = LinkFailure.OTHER_COOKIE.value
_OTHER_CLUSTER: Final = LinkFailure.OTHER_CLUSTER.value


class SearchWarnings:
    """Checks once a second whether discovery has found the expected nodes."""

    def __init__(self, shared: NodeContext, table: Candidates, first: FirstContact) -> None:
        self._shared = shared
        self._book = shared.address_book
        self._table = table
        self._first = first
        self._since_ms: dict[WarningKind, int] = {}
        """When the cause of each warning was first seen."""
        self._next_ms = 0
        self._next_probe_ms = 0

    def tick(self, now: Now) -> None:
        """Raise the warnings whose cause has lasted for `WARN_AFTER_MS`, and clear resolved
        ones."""
        if now.mono_ms < self._next_ms and not self._has_found_member():
            return
        self._next_ms = now.mono_ms + CHECK_INTERVAL_MS
        shared = self._shared
        if not shared.members.all():
            self._probe_strangers(now)
        present = {warning.kind: warning for warning in self._causes()}
        for kind in [kind for kind in self._since_ms if kind not in present]:
            del self._since_ms[kind]
            if kind in shared.warnings.by_kind:
                shared.warnings.clear(kind)
                shared.outbox.notice(Level.INFO, f"{_LOG_EVENTS[kind]}_ended")
        for kind, warning in present.items():
            if now.mono_ms - self._since_ms.setdefault(kind, now.mono_ms) >= WARN_AFTER_MS:
                if kind not in shared.warnings.by_kind:
                    shared.outbox.notice(
                        Level.WARNING, _LOG_EVENTS[kind], reason=warning.text, hint=warning.remedy
                    )
                shared.warnings.show(warning)

    def _has_found_member(self) -> bool:
        """Whether a member is alive although this node counts as isolated. The warning is then
        cleared at once, or `status` would contradict itself until the next check."""
        is_alone = any(kind is not WarningKind.PEER_REJECTED for kind in self._since_ms)
        return is_alone and bool(self._shared.members.alive())

    def _probe_strangers(self, now: Now) -> None:
        strangers = [it.address for it in self._table.entries if not it.dialled]
        if strangers and now.mono_ms >= self._next_probe_ms:
            self._next_probe_ms = now.mono_ms + PROBE_INTERVAL_MS
            self._shared.outbox.outgoing.extend(Probe(it, is_stranger=True) for it in strangers)

    def _causes(self) -> Iterator[NodeWarning]:
        """The warnings whose cause is present now."""
        if not self._shared.members.alive():
            left = self._shared.goodbyes()
            missing = [name for name in self._book.missing() if name not in left]
            if missing:
                yield WarningKind.ISOLATED.of(names=_listed(missing))
            elif self._first.is_missed and self._shared.settings.is_invited:
                yield WarningKind.INVITER_NOT_FOUND.of()
            elif self._first.is_missed:
                yield WarningKind.NO_PEER_FOUND.of()
        if refusing := [_describe(it) for it in self._table.entries if self._is_refusing(it)]:
            yield WarningKind.PEER_REJECTED.of(names=_listed(refusing))

    def _is_refusing(self, entry: CandidateEntry) -> bool:
        """Whether the node at this address refuses this one, and that may be a fault."""
        if entry.state not in (_OTHER_COOKIE, _OTHER_CLUSTER):
            return False
        is_alone = not self._shared.members.all()
        is_running = entry.dialled or entry.is_listening
        return entry.is_configured or self._was_member(entry) or (is_alone and is_running)

    def _was_member(self, entry: CandidateEntry) -> bool:
        """Whether this is the last address of a member that is not alive, and no node of another
        name has announced it."""
        away = self._book.away(None)
        return any(it.address == entry.address and entry.name in (None, it.name) for it in away)


def _describe(entry: CandidateEntry) -> str:
    at = str(entry.address)
    return at if entry.name is None else f"{entry.name} at {at}"


def _listed(names: Sequence[str]) -> str:
    """The first names, and the number of the others."""
    shown = ", ".join(names[:NAMES_MAX])
    more = len(names) - NAMES_MAX
    return shown if more <= 0 else f"{shown} and {more} more"
