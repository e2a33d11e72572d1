"""Warnings of a node that does not find the nodes that it should find, each with the next step.

    alone     this node knows members from before, and none of them is alive
    unmet     addresses were given with ``--peer`` or ``--srv``, and no node was ever met
    refusing  a node has another cookie, or another cluster name

A warning appears when its cause has lasted for `PATIENCE_MS`, and goes with its cause.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.ids import Now
from parkingd.protocol.base.node_context import NodeContext
from parkingd.protocol.effects import Level
from parkingd.protocol.facts import LinkFailure
from parkingd.protocol.membership.address_book import AddressBook
from parkingd.protocol.membership.candidates import Candidates, Greeting
from parkingd.protocol.membership.first_meeting import FirstMeeting

PATIENCE_MS: Final = 10_000
"""Nodes that start together, or a member that is restarted, need a few seconds."""
LOOK_MS: Final = 1_000
NAMES_MAX: Final = 3
"""Names in one warning. The warning gives only the number of the others."""

ALONE: Final = "alone"
UNMET: Final = "unmet"
UNMET_WARNING: Final = (
    "no node answers at the addresses that were given with --peer or --srv: "
    "`parkingd-ctl discover` shows why"
)

_OTHER_COOKIE: Final = LinkFailure.OTHER_COOKIE.value
_OTHER_CLUSTER: Final = LinkFailure.OTHER_CLUSTER.value


class SearchWarnings:
    """Looks once a second whether the search for other nodes has found them."""

    def __init__(
        self, shared: NodeContext, book: AddressBook, table: Candidates, first: FirstMeeting
    ) -> None:
        self._shared = shared
        self._book = book
        self._table = table
        self._first = first
        self._since_ms: dict[str, int] = {}
        """When the cause of each warning was first seen, by topic."""
        self._next_ms = 0

    def tick(self, now: Now) -> None:
        """Show the warnings whose causes have lasted for `PATIENCE_MS`; remove those without a
        cause."""
        if now.mono_ms < self._next_ms and not self._has_found_member():
            return
        self._next_ms = now.mono_ms + LOOK_MS
        warnings, found = self._shared.warnings, dict(self._causes())
        for topic in self._since_ms.keys() - found.keys():
            del self._since_ms[topic]
            if warnings.pop(topic, None) is not None:
                self._shared.outbox.notice(Level.INFO, f"{topic}_ended")
        for topic, text in found.items():
            if now.mono_ms - self._since_ms.setdefault(topic, now.mono_ms) >= PATIENCE_MS:
                if topic not in warnings:
                    self._shared.outbox.notice(Level.WARNING, topic, reason=text)
                warnings[topic] = text

    def _has_found_member(self) -> bool:
        """Whether a member lives although this node counts as alone. That does not wait for the
        next look, or a status would say both."""
        is_alone = ALONE in self._since_ms or UNMET in self._since_ms
        return is_alone and bool(self._shared.members.alive())

    def _causes(self) -> Iterator[tuple[str, str]]:
        """Topic and text of each warning that has a cause now."""
        refusing = [each for each in self._table.greetings if each.state == _OTHER_COOKIE]
        if not self._shared.members.alive():
            missing = self._book.missing()
            if missing:
                yield (
                    ALONE,
                    f"this node is alone: {_listed(missing)} cannot be reached. Look at the "
                    "network, and whether parkingd runs there; `parkingd-ctl discover` shows what "
                    "was tried. `parkingd-ctl members forget NAME` is for a machine that is gone "
                    "for good",
                )
            elif not self._shared.members.all():
                refusing += [each for each in self._table.greetings if each.state == _OTHER_CLUSTER]
                if self._first.is_missed:
                    yield UNMET, UNMET_WARNING
        if refusing:
            yield (
                "refusing",
                f"{_listed([_who(each) for each in refusing])} cannot be talked to: the cookie or "
                "the cluster name is another one. If they belong to one car park, type "
                "`parkingd-ctl invite` on the machine whose record is right, and start the other "
                "node with what it prints",
            )


def _who(greeting: Greeting) -> str:
    at = str(greeting.address)
    return at if greeting.name is None else f"{greeting.name} at {at}"


def _listed(names: Sequence[str]) -> str:
    """The first names, and the number of the others."""
    shown = ", ".join(names[:NAMES_MAX])
    more = len(names) - NAMES_MAX
    return shown if more <= 0 else f"{shown} and {more} more"
