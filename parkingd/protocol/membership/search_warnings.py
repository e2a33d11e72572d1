"""Warnings of a node that does not find the nodes that it should find, each with the next step.

    isolated       this node knows members from before, and none of them is alive
    no_peer_found  addresses were given with ``--peer`` or ``--srv``, and no node was ever met
    peer_rejected  a node has another cookie, or another cluster name

A warning appears when its cause has lasted for `PATIENCE_MS`, and goes with its cause.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from parkingd.protocol.effects import Level
from parkingd.protocol.facts import LinkFailure
from parkingd.protocol.membership.address_book import AddressBook
from parkingd.protocol.membership.candidates import Candidates, Greeting
from parkingd.protocol.membership.first_contact import FirstContact
from parkingd.protocol.node_context import NodeContext

PATIENCE_MS: Final = 10_000
"""Nodes that start together, or a member that is restarted, need a few seconds."""
LOOK_MS: Final = 1_000
NAMES_MAX: Final = 3
"""Names in one warning. The warning gives only the number of the others."""

_LOG_EVENTS: Final = {
    WarningKind.ISOLATED: "alone",
    WarningKind.NO_PEER_FOUND: "unmet",
    WarningKind.PEER_REJECTED: "refusing",
}

_OTHER_COOKIE: Final = LinkFailure.OTHER_COOKIE.value
_OTHER_CLUSTER: Final = LinkFailure.OTHER_CLUSTER.value


class SearchWarnings:
    """Looks once a second whether the search for other nodes has found them."""

    def __init__(
        self, shared: NodeContext, book: AddressBook, table: Candidates, first: FirstContact
    ) -> None:
        self._shared = shared
        self._book = book
        self._table = table
        self._first = first
        self._since_ms: dict[WarningKind, int] = {}
        """When the cause of each warning was first seen."""
        self._next_ms = 0

    def tick(self, now: Now) -> None:
        """Show the warnings whose causes have lasted for `PATIENCE_MS`; remove those without a
        cause."""
        if now.mono_ms < self._next_ms and not self._has_found_member():
            return
        self._next_ms = now.mono_ms + LOOK_MS
        shared, found = self._shared, {warning.kind: warning for warning in self._causes()}
        for kind in [kind for kind in self._since_ms if kind not in found]:
            del self._since_ms[kind]
            if shared.warnings.pop(kind, None) is not None:
                shared.outbox.notice(Level.INFO, f"{_LOG_EVENTS[kind]}_ended")
        for kind, warning in found.items():
            if now.mono_ms - self._since_ms.setdefault(kind, now.mono_ms) >= PATIENCE_MS:
                if kind not in shared.warnings:
                    shared.outbox.notice(Level.WARNING, _LOG_EVENTS[kind], reason=warning.text)
                shared.warn(warning)

    def _has_found_member(self) -> bool:
        """Whether a member lives although this node counts as alone. That does not wait for the
        next look, or a status would say both."""
        is_alone = any(kind is not WarningKind.PEER_REJECTED for kind in self._since_ms)
        return is_alone and bool(self._shared.members.alive())

    def _causes(self) -> Iterator[NodeWarning]:
        """The warnings that have a cause now."""
        refusing = [each for each in self._table.greetings if each.state == _OTHER_COOKIE]
        if not self._shared.members.alive():
            missing = self._book.missing()
            if missing:
                yield WarningKind.ISOLATED.of(names=_listed(missing))
            elif not self._shared.members.all():
                refusing += [each for each in self._table.greetings if each.state == _OTHER_CLUSTER]
                if self._first.is_missed:
                    yield WarningKind.NO_PEER_FOUND.of()
        if refusing:
            yield WarningKind.PEER_REJECTED.of(names=_listed([_who(each) for each in refusing]))


def _who(greeting: Greeting) -> str:
    at = str(greeting.address)
    return at if greeting.name is None else f"{greeting.name} at {at}"


def _listed(names: Sequence[str]) -> str:
    """The first names, and the number of the others."""
    shown = ", ".join(names[:NAMES_MAX])
    more = len(names) - NAMES_MAX
    return shown if more <= 0 else f"{shown} and {more} more"
