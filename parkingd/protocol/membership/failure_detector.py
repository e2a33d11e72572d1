"""Which members are alive: suspicion, confirmation, refutation, refused connections, own pauses.

How it works (docs/protocol-membership.md#membership; the ideas are those of SWIM, Das, Gupta and
Motivala 2002, sections 4.2 and 4.3, and of Lifeguard, Dadgar et al. 2018, with a full mesh of
heartbeats in place of probes). Each node judges for itself; death is never copied from others:

    alive -> suspect    1 s of silence, or its machine refused a connection; told in the heartbeat
    suspect -> dead     2 s of silence, and 3 witnesses (all, if there are fewer) have said within
                        the last second that they suspect the same (incarnation, refutation)
    suspect -> dead     at once, when all witnesses have seen a connection refused as well
    suspect -> alive    a message of the member arrives
    dead -> alive       a message of the same incarnation arrives, or a hello

Witnesses are the other living members, but for those of another lot.

A suspect that others still hear stays a suspect: the link is broken, not the node. A node that
reads a suspicion of itself raises its refutation number and answers at once, so that the old
suspicion confirms nothing any more. A node that stood still itself accuses no other.

Among many members a node publishes only some of its heartbeats (`heartbeat_thinning`), so most
others may not notice its silence in time. Its watchers do, and make a *roll call*: they raise a
number that is in every heartbeat. A node that hears a greater number than its own takes it over and
speaks at once. A member that still has a smaller number half a second later is suspected, and after
a second it is dead. So the others judge it at the same time as its watchers, and also notice
whatever else fell silent with it, as behind a cable that was cut.

`strangers` keeps what is said of nodes that are no members here, and of incarnations that have
ended.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.effects import Probe
from parkingd.protocol.limits import SUSPICIONS_MAX
from parkingd.protocol.members import ALIVE, DEAD, LEFT, SUSPECT, Member, MemberState
from parkingd.protocol.membership.heartbeat_thinning import HeartbeatThinning
from parkingd.protocol.membership.unknown_nodes import UnknownNodes
from parkingd.protocol.node_context import NodeContext
from parkingd.protocol.wire.messages import Address, Heartbeat, Sender, Suspicion

REFUSAL_FRESH_MS: Final = 1_000
"""A refused connection is evidence for this long; after that silence alone counts."""
PROBE_PAUSE_MS: Final = 200
"""The pause between two attempts to connect to a member that refuses connections, as others say."""
ANSWER_MS: Final = 500
"""A member that has not spoken for this long after a roll call is suspected. Half: a busy node is
suspected, and refutes. Double: no time is left to refute."""


class FailureDetector:
    """Judges, for one node, which members are alive."""

    def __init__(self, shared: NodeContext, now: Now) -> None:
        self._shared = shared
        self._strangers = UnknownNodes(shared)
        self.thinning = HeartbeatThinning(shared)
        self.calls = 0
        """The greatest number of a roll call that this node has made or heard."""
        self._call_ms = 0
        """When that was."""
        self._deaths: dict[str, list[int]] = {}
        self._quiet_until_ms = now.mono_ms
        self._is_due = False
        self._next_ms: int | None = None
        self.refutation = 0
        self.beat_wanted = False
        """Something is worth a heartbeat at once."""

    # --- the own pauses ------------------------------------------------------------------

    def stood_still(self, now: Now) -> None:
        """The loop of this node runs again after a pause. Other members may have seemed silent only
        because this node did not read."""
        settings = self._shared.settings
        self._quiet_until_ms = now.mono_ms + settings.pause_quiet_ms
        credit_ms = now.mono_ms - settings.heartbeat_ms
        for member in self._shared.members.all():
            if member.state in (ALIVE, SUSPECT):
                member.last_heard_ms = max(member.last_heard_ms, credit_ms)
                member.called_ms = 0
                member.suspicions.clear()
                member.accused_ms.clear()
        self._strangers.stood_still(now)
        self._shared.counters["pauses"] += 1

    # --- what arrives --------------------------------------------------------------------

    def heartbeat(self, member: Member, beat: Heartbeat, now: Now) -> bool:
        """Take what a new heartbeat says of other members, and of this node. True if something has
        to be done because of it."""
        shared = self._shared
        if beat.refutation > member.refutation:
            member.refutation = beat.refutation
        passed_ms, member.beat_ms = now.mono_ms - member.beat_ms, now.mono_ms
        fresh_ms = shared.settings.suspicion_fresh_ms + member.pause_ms
        is_watched = beat.every == 1 or shared.settings.name in beat.watchers
        member.pause_ms = 0 if is_watched else beat.every * shared.settings.heartbeat_ms
        member.calls = beat.calls
        is_called = beat.calls > self.calls
        if is_called:
            self._call(beat.calls, now)
        had = member.suspicions
        if not (had or beat.suspicions):
            return is_called
        # The dead are named in every heartbeat: only what was not said, or was too old, is news.
        is_news = passed_ms > fresh_ms
        if tuple(had.values()) != beat.suspicions:
            member.suspicions = {(each.name, each.incarnation): each for each in beat.suspicions}
            since_ms = member.accused_ms
            member.accused_ms = {key: since_ms.get(key, now.mono_ms) for key in member.suspicions}
            is_news |= had != member.suspicions
        self._is_due |= is_news
        for key, suspicion in member.suspicions.items():
            if suspicion.name == shared.settings.name:
                self._refute(suspicion, member, now)
                continue
            suspect = shared.members.get(suspicion.name)
            if suspect is not None and suspect.incarnation == suspicion.incarnation:
                suspect.refutation = max(suspect.refutation, suspicion.refutation)
                if suspicion.refused:
                    is_news |= self._probe(suspect, now)
            self._strangers.suspected(suspect, suspicion, member, member.accused_ms[key], now)
        return is_news or self.beat_wanted

    def _call(self, number: int, now: Now) -> None:
        """A roll call: this node speaks at once, and so does every member that has not heard of it
        yet."""
        self.calls = number
        if self.thinning.every == 1:
            return  # Every heartbeat of this node is published anyway.
        self._call_ms = now.mono_ms
        self._is_due = self.beat_wanted = True
        for member in self._shared.members.all():
            if member.calls < number and member.called_ms <= member.last_heard_ms:
                member.called_ms = now.mono_ms

    def _refute(self, suspicion: Suspicion, by: Member, now: Now) -> None:
        shared = self._shared
        is_us = suspicion.incarnation == shared.incarnation
        if is_us and suspicion.refutation >= self.refutation:
            self.refutation = suspicion.refutation + 1
            self.beat_wanted = True
            self.thinning.doubted(by, now)
            shared.counters["suspicions_refuted"] += 1

    def _probe(self, suspect: Member, now: Now) -> bool:
        """Another member says that the suspect refuses connections: try to connect from here. False
        if this is known already, or was tried a moment ago."""
        if suspect.state not in (ALIVE, SUSPECT):
            return False
        if suspect.refused_ms is not None:
            return False
        if suspect.probed_ms is not None and now.mono_ms - suspect.probed_ms < PROBE_PAUSE_MS:
            return False
        suspect.probed_ms = now.mono_ms
        self._shared.outbox.outgoing.append(Probe(suspect.address))
        return True

    def refused(self, address: Address, now: Now) -> None:
        """We tried to connect, and the machine says that nobody listens there."""
        member = self._shared.members.at(address)
        if member is None or member.state not in (ALIVE, SUSPECT):
            return
        if member.refused_ms is None:
            self.beat_wanted = True
        member.refused_ms = now.mono_ms
        self._is_due = True

    def admitted(self, member: Member, known: Member | None, now: Now) -> None:
        """A hello made this a member, in place of ``known``."""
        self._strangers.admitted(member)
        member.alive_since_ms = now.mono_ms
        if known is not None and known is not member:
            is_other = known.replica != member.replica
            member.replaced = known.replaced | ({known.incarnation} if is_other else set())
        self._is_due = True
        was_up = known is not None and known.state in (ALIVE, SUSPECT)
        if was_up and known is not member:
            self._note_death(member.name, now)  # The earlier incarnation died unnoticed.

    # --- strangers -----------------------------------------------------------------------

    def heard_stranger(self, sender: Sender, now: Now) -> None:
        """A message has arrived from a node that is no member here, or not in this incarnation."""
        self._strangers.heard(sender, now)

    def is_stranger_gone(self, name: str, incarnation: int, now: Now) -> bool:
        """Whether an owner of gates that is no member here is dead, by the rules for members.

        The first call makes the owner known here, and its silence counts from then on. What other
        members say counts too: when they begin to suspect the owner, they have heard nothing from
        it for a while already.
        """
        stranger = self._strangers.owner(name, incarnation, now)
        is_silent = self._strangers.is_silent(stranger, now)
        return is_silent and self._is_confirmed(name, incarnation, stranger.refutation, now)

    # --- judging -------------------------------------------------------------------------

    def judge_soon(self) -> None:
        """A member was heard that may count as dead here, so the members are to be judged soon."""
        self._is_due = True

    def judge(self, now: Now) -> Iterator[tuple[Member, MemberState]]:
        """Judge every member by the present time. Yields each member whose state has changed, with
        its old state."""
        self._is_due = False
        members = self._shared.members.all()
        if not self._are_well(members, now):
            yield from self._judge_each(members, now)
        self._strangers.forget(now)
        self._next_ms = self._next_judgement_ms(now.mono_ms)

    def _judge_each(
        self, members: Sequence[Member], now: Now
    ) -> Iterator[tuple[Member, MemberState]]:
        # A member that is heard again comes first: so it is a witness when the others are judged.
        for member in sorted(members, key=lambda m: m.last_heard_ms, reverse=True):
            if member.state is LEFT:
                continue
            state = self._judged(member, now)
            if state is member.state:
                continue
            before, member.state = member.state, state
            if state is DEAD:
                self._note_death(member.name, now)
                member.lost_beat, member.lost_ms = member.beat, member.beat_ms
            elif state is ALIVE and before is DEAD:
                member.alive_since_ms = now.mono_ms
            if state is SUSPECT:
                self.beat_wanted = True
                if self.thinning.every > 1 and member.last_heard_ms >= self._call_ms:
                    self._call(self.calls + 1, now)  # It has spoken since the last one.
            yield member, before

    def _are_well(self, members: Sequence[Member], now: Now) -> bool:
        """Whether every member keeps its state, as is nearly always the case."""
        heard_ms = now.mono_ms - self._shared.settings.suspect_after_ms
        for member in members:
            state = member.state
            if state is ALIVE:
                if member.refused_ms is not None:
                    return False
                if member.last_heard_ms <= heard_ms and self._limits_ms(member)[0] <= now.mono_ms:
                    return False
            elif state is SUSPECT or (state is DEAD and member.last_heard_ms > heard_ms):
                return False
        return True

    def _limits_ms(self, member: Member) -> tuple[int, int]:
        """When this member is to be suspected, and when it is dead if others suspect it too, unless
        it is heard before."""
        settings, heard_ms = self._shared.settings, member.last_heard_ms
        suspect_ms = heard_ms + settings.suspect_after_ms
        dead_ms = heard_ms + settings.dead_after_ms
        if not member.pause_ms:
            return suspect_ms, dead_ms
        late_suspect_ms, late_dead_ms = suspect_ms + member.pause_ms, dead_ms + member.pause_ms
        if member.called_ms <= heard_ms:
            return late_suspect_ms, late_dead_ms
        more_ms = settings.dead_after_ms - settings.suspect_after_ms
        return (
            min(late_suspect_ms, max(suspect_ms, member.called_ms + ANSWER_MS)),
            min(late_dead_ms, max(dead_ms, member.called_ms + more_ms)),
        )

    def _judged(self, member: Member, now: Now) -> MemberState:
        settings = self._shared.settings
        suspect_ms, dead_ms = self._limits_ms(member)
        if member.refused_ms is not None:
            is_heard = member.last_heard_ms > member.refused_ms + settings.refusal_late_ms
            is_stale = now.mono_ms - member.refused_ms >= REFUSAL_FRESH_MS
            if is_heard or (is_stale and member.state is not DEAD):
                member.refused_ms = None
        is_quiet = now.mono_ms < self._quiet_until_ms
        if member.refused_ms is not None:
            if member.state is DEAD or self._is_refused_by_all(member, now):
                return DEAD
            # Refused again and again here, and the others may hear nothing: then silence counts.
        elif now.mono_ms < suspect_ms:
            return ALIVE
        elif member.state is DEAD or is_quiet:
            return member.state
        is_over = now.mono_ms >= dead_ms and not is_quiet
        if is_over and self._is_confirmed(member.name, member.incarnation, member.refutation, now):
            return DEAD
        return SUSPECT

    def _witnesses(self, name: str) -> list[Member]:
        """The living members besides this node and the accused one.

        Members of another lot are left out: they may never have met the accused node, and know no
        claim of it. Members that have no lot yet count, because they may hear it.
        """
        lot = self._shared.lot
        witnesses = self._shared.members.alive()
        return [m for m in witnesses if m.name != name and (lot is None or m.lot in (None, lot))]

    def _is_confirmed(self, name: str, incarnation: int, refutation: int, now: Now) -> bool:
        settings = self._shared.settings
        witnesses = self._witnesses(name)
        needed = min(settings.confirmations_max, len(witnesses))
        return needed <= sum(
            self._accuses(witness, name, incarnation, refutation, now) is not None
            for witness in witnesses
        )

    def _is_refused_by_all(self, member: Member, now: Now) -> bool:
        said = (
            self._accuses(witness, member.name, member.incarnation, member.refutation, now)
            for witness in self._witnesses(member.name)
        )
        return all(suspicion is not None and suspicion.refused for suspicion in said)

    def _accuses(
        self, witness: Member, name: str, incarnation: int, refutation: int, now: Now
    ) -> Suspicion | None:
        """What this witness has said lately about this very (incarnation, refutation)."""
        suspicion = witness.suspicions.get((name, incarnation))
        if suspicion is None:
            return None
        fresh_ms = self._shared.settings.suspicion_fresh_ms + witness.pause_ms
        is_fresh = now.mono_ms - witness.beat_ms <= fresh_ms
        return suspicion if is_fresh and suspicion.refutation >= refutation else None

    # --- what others hear ----------------------------------------------------------------

    def suspicions(self, now: Now) -> tuple[Suspicion, ...]:
        """For the own heartbeat: members that are suspect or dead, strangers that do not answer us,
        and incarnations that have ended and that a member still suspects."""
        said = [
            Suspicion(m.name, m.incarnation, m.refutation, m.refused_ms is not None)
            for m in self._shared.members.all()
            if m.state is not ALIVE and m.state is not LEFT
        ]
        if now.mono_ms >= self._quiet_until_ms:
            said += self._strangers.suspicions(now)
        return tuple(said[:SUSPICIONS_MAX])

    def unheard_here_only(self, now: Now) -> list[str]:
        """Suspects that others still hear: the link from them to us is broken."""
        limit_ms = now.mono_ms - self._shared.settings.dead_after_ms
        return [
            m.name
            for m in self._shared.members.all()
            if m.state is SUSPECT and m.last_heard_ms < limit_ms
        ]

    # --- flapping ------------------------------------------------------------------------

    def _note_death(self, name: str, now: Now) -> None:
        window_ms = self._shared.settings.flap_window_ms
        deaths = [at for at in self._deaths.get(name, ()) if now.mono_ms - at < window_ms]
        self._deaths[name] = [*deaths, now.mono_ms]

    def is_flapping(self, name: str, now: Now) -> bool:
        """Whether the member died so often lately that no gates are moved to it for a while."""
        deaths = self._deaths.get(name)
        if deaths is None:
            return False
        settings = self._shared.settings
        is_often = len(deaths) >= settings.flap_deaths
        return is_often and now.mono_ms - deaths[-1] < settings.flap_penalty_ms

    # --- time ----------------------------------------------------------------------------

    def next_deadline(self, now_ms: int) -> int | None:
        """When the next member becomes due to be judged, in monotonic milliseconds.

        This time was worked out at the last judgement. Messages that have arrived since then can
        only make it later.
        """
        return now_ms if self._is_due else self._next_ms

    def _next_judgement_ms(self, now_ms: int) -> int | None:
        earliest_ms: int | None = None
        for member in self._shared.members.all():
            state = member.state
            if state is ALIVE:
                due_ms = self._limits_ms(member)[0]
            elif state is SUSPECT:
                due_ms = self._limits_ms(member)[1]
                if due_ms <= now_ms:
                    continue
            else:
                continue
            if earliest_ms is None or due_ms < earliest_ms:
                earliest_ms = due_ms
        return None if earliest_ms is None else max(earliest_ms, self._quiet_until_ms)
