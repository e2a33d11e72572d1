"""Strangers: nodes that claims and suspicions name, and that are not, or no longer, members here.

A claim may name a node that was never met here: such a stranger is suspected and confirmed by the
rules of `failure_detector`, else the gates of a machine that is gone for good would wait for ever.

An incarnation has ended when its node has left or was started again. A member that missed this
still suspects that incarnation. The nodes that know of the end confirm the suspicion.

The numbers of two incarnations alone do not tell which one is the later: a node may have lost its
disk, and its clock may have been set back.
"""

from __future__ import annotations

from dataclasses import dataclass
from operator import itemgetter
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.limits import SUSPICIONS_MAX
from parkingd.protocol.members import LEFT, Member
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.wire.messages import Sender, Suspicion

ECHO_MS: Final = 5_000
"""A node repeats the others' suspicion of a stranger, or of an incarnation that has ended, for this
long, then says nothing of it for as long, and so on. Without the pause two nodes would keep each
other's suspicion alive for ever."""
ASKED_MS: Final = 5_000
"""A stranger counts as alive for this long after one of its messages has arrived. Its heartbeats do
not come here, only its requests: in a lot of two nodes one in 2.4 s at most. Half: a stranger is
taken for dead after one lost request."""
STRANGER_MS: Final = 15_000
"""A stranger that no claim and no suspicion has named for this long is forgotten."""

_by_key: Final = itemgetter(0)


@dataclass(slots=True)
class Stranger:
    """A node that a claim or a suspicion names and that is no member here."""

    refutation: int
    since_ms: int
    """When the stranger was first named."""
    named_ms: int
    """When the stranger was last named."""
    said_ms: int | None = None
    """Up to when a member says that it suspects the stranger: now, or as long as the member may
    leave heartbeats out."""
    said_since_ms: int = 0
    """Since when at least one member has said so, without a break."""
    heard_ms: int | None = None
    """When a message of the stranger last arrived. It is no member all the same, because our hellos
    or its answers are lost."""
    accused_ms: int = 0
    """When the latest of these members began to say so."""
    owner_ms: int | None = None
    """When a claim last named the stranger. Suspicions of other members do not count here."""
    refused: bool = False


class UnknownNodes:
    """All strangers that one node has heard of."""

    def __init__(self, shared: NodeContext) -> None:
        self._shared = shared
        self._strangers: dict[tuple[str, int], Stranger] = {}
        """The strangers, by name and incarnation."""
        self._doubted: dict[tuple[str, int], tuple[int, int]] = {}
        """Incarnations that have ended and that a member still suspects: (name, incarnation) ->
        (refutation, up to when a member says so)."""

    def get(self, name: str, incarnation: int) -> Stranger | None:
        """The stranger of this name and incarnation; None if there is none."""
        return self._strangers.get((name, incarnation))

    # --- what arrives --------------------------------------------------------------------

    def suspected(
        self, known: Member | None, suspicion: Suspicion, by: Member, accused_ms: int, now: Now
    ) -> None:
        """The member ``by`` suspects this node, and has said so since ``accused_ms``. ``known``:
        the member that has the name here."""
        said_ms = now.mono_ms + by.pause_ms
        if known is not None and _is_over(known, suspicion.incarnation):
            if _is_repeated(now.mono_ms - accused_ms):
                key = suspicion.name, suspicion.incarnation
                self._doubted[key] = suspicion.refutation, said_ms
        elif known is None or known.incarnation < suspicion.incarnation:
            self._note(suspicion, accused_ms, said_ms, now)

    def _note(self, suspicion: Suspicion, accused_ms: int, said_ms: int, now: Now) -> None:
        key = suspicion.name, suspicion.incarnation
        stranger = self._strangers.get(key)
        if stranger is None:
            if len(self._strangers) >= SUSPICIONS_MAX:
                return
            stranger = self._strangers[key] = Stranger(0, now.mono_ms, now.mono_ms)
        stranger.named_ms = now.mono_ms
        if not self._is_said(stranger, now):
            stranger.said_since_ms = now.mono_ms
        stranger.said_ms = max(said_ms, stranger.said_ms or said_ms)
        stranger.accused_ms = max(stranger.accused_ms, accused_ms)
        stranger.refutation = max(stranger.refutation, suspicion.refutation)
        stranger.refused |= suspicion.refused

    def owner(self, name: str, incarnation: int, now: Now) -> Stranger:
        """A claim names this node: it is a stranger from now on, if it was not one before."""
        stranger = self._strangers.get((name, incarnation))
        if stranger is None:
            stranger = Stranger(0, now.mono_ms, now.mono_ms)
            self._strangers[name, incarnation] = stranger
        stranger.owner_ms = stranger.named_ms = now.mono_ms
        return stranger

    def heard(self, sender: Sender, now: Now) -> None:
        """A message of this sender has arrived."""
        stranger = self._strangers.get((sender.name, sender.incarnation))
        if stranger is not None:
            stranger.heard_ms = now.mono_ms

    def admitted(self, member: Member) -> None:
        """This node is a member now, and no longer a stranger."""
        self._strangers.pop((member.name, member.incarnation), None)

    def stood_still(self, now: Now) -> None:
        """This node itself stood still: the silence of strangers counts from now on."""
        for stranger in self._strangers.values():
            stranger.since_ms = now.mono_ms

    # --- what is thought of them ---------------------------------------------------------

    def is_silent(self, stranger: Stranger, now: Now) -> bool:
        """Whether the stranger has been silent for so long that it may be dead.

        What other members say counts too: when they begin to suspect the stranger, they have heard
        nothing from it for a while already.
        """
        settings = self._shared.settings
        is_silent = now.mono_ms - stranger.since_ms >= settings.dead_after_ms
        if self._is_said(stranger, now):
            more_ms = settings.dead_after_ms - settings.suspect_after_ms
            is_silent |= now.mono_ms - stranger.said_since_ms >= more_ms
        return is_silent and not has_asked(stranger, now)

    def suspicions(self, now: Now) -> list[Suspicion]:
        """For the own heartbeat: strangers that do not answer us, and incarnations that have ended
        and that a member still suspects."""
        if not (self._strangers or self._doubted):
            return []
        said = [
            Suspicion(name, incarnation, each.refutation, each.refused)
            for (name, incarnation), each in sorted(self._strangers.items(), key=_by_key)
            if self._is_echoed(each, now)
        ]
        said += [
            Suspicion(name, incarnation, refutation, False)
            for (name, incarnation), refutation in self._still_doubted(now)
        ]
        return said

    def _still_doubted(self, now: Now) -> list[tuple[tuple[str, int], int]]:
        """Incarnations that have ended, though a member has missed that. That member waits until
        others suspect the incarnation too."""
        fresh_ms = self._shared.settings.suspicion_fresh_ms
        for key, (_, said_ms) in list(self._doubted.items()):
            member = self._shared.members.get(key[0])
            is_over = member is not None and _is_over(member, key[1])
            if now.mono_ms - said_ms > fresh_ms or not is_over:
                del self._doubted[key]
        return [(key, refutation) for key, (refutation, _) in sorted(self._doubted.items())]

    def _is_said(self, stranger: Stranger, now: Now) -> bool:
        fresh_ms = self._shared.settings.suspicion_fresh_ms
        return stranger.said_ms is not None and now.mono_ms - stranger.said_ms <= fresh_ms

    def _is_echoed(self, stranger: Stranger, now: Now) -> bool:
        """Whether to repeat the suspicion of this stranger. A member that waits until all living
        members suspect the stranger waits for this node too, though this node never met it."""
        if has_asked(stranger, now):
            return False
        is_owner = stranger.owner_ms is not None and now.mono_ms - stranger.owner_ms < ECHO_MS
        if self._is_said(stranger, now):
            return is_owner or _is_repeated(now.mono_ms - stranger.accused_ms)
        known_ms = now.mono_ms - stranger.since_ms
        return is_owner and known_ms >= self._shared.settings.suspect_after_ms

    def forget(self, now: Now) -> None:
        """Forget the strangers that were not named for `STRANGER_MS`."""
        if not self._strangers:
            return
        for key, stranger in list(self._strangers.items()):
            if now.mono_ms - stranger.named_ms >= STRANGER_MS:
                del self._strangers[key]


def has_asked(stranger: Stranger, now: Now) -> bool:
    """Whether a message of the stranger has arrived lately, which means that it lives."""
    return stranger.heard_ms is not None and now.mono_ms - stranger.heard_ms < ASKED_MS


def _is_over(member: Member, incarnation: int) -> bool:
    """Whether this incarnation of the member has ended: it has left, or another incarnation, or a
    later one, was admitted here in its place."""
    if member.incarnation == incarnation:
        return member.state is LEFT
    return incarnation < member.incarnation or incarnation in member.replaced


def _is_repeated(said_for_ms: int) -> bool:
    return said_for_ms % (2 * ECHO_MS) < ECHO_MS
