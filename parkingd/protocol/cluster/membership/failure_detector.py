"""Decides which members are dead, as SWIM does: by suspicion, confirmation and refutation.

It follows SWIM (Das, Gupta and Motivala 2002, sections 4.2 and 4.3) and Lifeguard (Dadgar et al.
2018), with a full mesh of heartbeats in place of probes (docs/internals/membership.md#membership).
Each node decides for itself, and never copies a death from another node:

    alive -> suspect    1 s of silence, or a refused connection; announced in the heartbeat
    suspect -> dead     2 s of silence, and 3 witnesses (all, if there are fewer) have reported
                        within the last second that they suspect the same (incarnation, refutation)
    suspect -> dead     at once, when the connections of all witnesses were refused too
    suspect -> alive    a message from the member arrives
    dead -> alive       a message from the same incarnation, or a hello, arrives
    dead -> suspect     a claim of the same incarnation arrives, and the witnesses do not confirm
                        the death: it was declared while they were out of reach
    any -> left         the member's goodbye arrives

Witnesses are the other live members, except those of another lot.

A suspect that others still hear remains a suspect, also if they are several links away
(`sightings`): the link has failed, not the node. A node that learns that it is suspected increments
its refutation number and responds at once, which voids the old suspicion. A node that was just
paused suspects nobody.

In a large cluster a node publishes only some of its heartbeats (`heartbeat_thinning`), so most
members would notice its silence late. Its watchers notice in time, and start a *roll call* by
incrementing a number that every heartbeat carries. A node that sees a greater number adopts it and
sends a heartbeat at once. A member that still has a smaller number is suspected after 0.5 s, and is
dead after 1 s. So all members detect the failure together with the watchers, and also detect any
other node that fell silent at the same time, as in a partition.

`unknown_nodes` tracks suspicions of nodes that are not members here, and of ended incarnations.
`indirect_nodes` tells the reports which nodes run although this node does not hear them.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from parkingd.core.time.ids import Now
from parkingd.protocol.api.effects import Probe
from parkingd.protocol.cluster.membership.heartbeat_thinning import HeartbeatThinning
from parkingd.protocol.cluster.membership.indirect_nodes import IndirectNodes
from parkingd.protocol.cluster.membership.sightings import Sightings
from parkingd.protocol.cluster.membership.unknown_nodes import UnknownNodes
from parkingd.protocol.context.node_context import NodeContext
from parkingd.protocol.members import ALIVE, DEAD, LEFT, SUSPECT, Member, MemberState
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import SUSPICIONS_MAX
from parkingd.protocol.wire.messages import Heartbeat, Sender, Suspicion

REFUSAL_FRESH_MS: Final = 1_000
"""How long a refused connection counts as evidence. After that, only silence counts."""
PROBE_INTERVAL_MS: Final = 200
"""The interval between probes of a member that is reported to refuse connections."""
ROLL_CALL_TIMEOUT_MS: Final = 500
"""A member that has not responded to a roll call within this time is suspected. If halved, a busy
node is suspected and has to refute. If doubled, no time is left to refute."""


class FailureDetector:
    """Decides which members are alive, from the viewpoint of one node."""

    def __init__(self, shared: NodeContext, now: Now) -> None:
        self._shared = shared
        self._unknown_nodes = UnknownNodes(shared.settings, shared.members)
        self.thinning = HeartbeatThinning(shared)
        self.sightings = Sightings(shared.members)
        self.indirect_nodes = IndirectNodes(
            shared.settings, shared.members, self.sightings, self._is_indirect_node_dead
        )
        self.calls = 0
        """The greatest roll call number that this node has issued or received."""
        self._roll_call_ms = 0
        """When the latest roll call began at this node."""
        self._deaths: dict[str, list[int]] = {}
        self._probed_ms: dict[str, int] = {}
        """When each member was last probed."""
        self._claimants: set[str] = set()
        """The dead members from which a gate claim has arrived since the last check."""
        self._quiet_until_ms = now.mono_ms
        self._is_due = False
        self._next_ms: int | None = None
        self.refutation = 0
        self.beat_wanted = False
        """Whether a heartbeat should be sent at once."""

    def request_beat(self) -> None:
        """Have a heartbeat sent at once, because the members need its news."""
        self.beat_wanted = True

    def on_beat_sent(self) -> None:
        """Record that the requested heartbeat has been sent."""
        self.beat_wanted = False

    # --- local pauses --------------------------------------------------------------------

    def on_pause(self, now: Now) -> None:
        """Handle a pause of this node's own loop. Members may have seemed silent only because this
        node did not read its sockets."""
        settings = self._shared.settings
        self._quiet_until_ms = now.mono_ms + settings.pause_quiet_ms
        credit_ms = now.mono_ms - settings.heartbeat_ms
        for member in self._shared.members.all():
            member.clock.restart_wait()
            if member.state in (ALIVE, SUSPECT):
                member.excuse_silence(credit_ms)
        self._unknown_nodes.on_pause(now)
        self._shared.counters["pauses"] += 1

    # --- incoming messages ---------------------------------------------------------------

    def heartbeat(self, member: Member, beat: Heartbeat, now: Now) -> bool:
        """Record a new heartbeat, and process its suspicions and its roll call. Returns True if
        this node has to act on them."""
        shared, settings = self._shared, self._shared.settings
        has_expired = now.mono_ms - member.beat_ms > settings.suspicion_fresh_ms + member.pause_ms
        is_watched = beat.every == 1 or settings.name in beat.watchers
        member.on_heartbeat(beat, 0 if is_watched else beat.every * settings.heartbeat_ms, now)
        is_called = beat.calls > self.calls
        if is_called:
            self._join_roll_call(beat.calls, now)
        if beat.sightings:
            self.sightings.on_heartbeat(beat.sightings, now)
        previous = member.suspicions
        if not (previous or beat.suspicions):
            return is_called
        # Every heartbeat lists the dead, so only a changed or expired list is an update.
        has_update = has_expired
        if tuple(previous.values()) != beat.suspicions:
            member.take_suspicions(beat.suspicions, now)
            has_update |= previous != member.suspicions
        self._is_due |= has_update
        for key, suspicion in member.suspicions.items():
            if suspicion.name == settings.name:
                self._refute(suspicion, member, now)
                continue
            suspect = shared.members.get(suspicion.name)
            if suspect is not None and suspect.incarnation == suspicion.incarnation:
                suspect.on_suspected(suspicion)
                if suspicion.refused:
                    has_update |= self._probe(suspect, now)
            self._unknown_nodes.suspected(suspect, suspicion, member, member.accused_ms[key], now)
        return has_update or self.beat_wanted

    def _join_roll_call(self, number: int, now: Now) -> None:
        """Join a roll call, in which every node must prove that it is alive. Send a heartbeat at
        once, and expect one from every member that has not yet responded to this call."""
        self.calls = number
        if self.thinning.every == 1:
            return  # Every heartbeat of this node is published anyway.
        self._roll_call_ms = now.mono_ms
        self._is_due = self.beat_wanted = True
        for member in self._shared.members.all():
            member.on_roll_call(number, now)

    def _refute(self, suspicion: Suspicion, by: Member, now: Now) -> None:
        shared = self._shared
        is_us = suspicion.incarnation == shared.incarnation
        if is_us and suspicion.refutation >= self.refutation:
            self.refutation = suspicion.refutation + 1
            self.beat_wanted = True
            self.thinning.on_suspected_by(by, now)
            shared.counters["suspicions_refuted"] += 1

    def _probe(self, suspect: Member, now: Now) -> bool:
        """Try to connect to a suspect that is reported to refuse connections. Returns False if the
        refusal is already known here, or the suspect was probed a moment ago."""
        if suspect.state not in (ALIVE, SUSPECT):
            return False
        if suspect.refused_ms is not None:
            return False
        probed_ms = self._probed_ms.get(suspect.name)
        if probed_ms is not None and now.mono_ms - probed_ms < PROBE_INTERVAL_MS:
            return False
        self._probed_ms[suspect.name] = now.mono_ms
        self._shared.outbox.outgoing.append(Probe(suspect.address))
        return True

    def refused(self, address: Address, now: Now) -> None:
        """Record that a connection to this address was refused."""
        member = self._shared.members.at(address)
        if member is None or member.state not in (ALIVE, SUSPECT):
            return
        if member.refused_ms is None:
            self.beat_wanted = True
        member.on_refusal(now)
        self._is_due = True

    def on_claim(self, owner: str, incarnation: int) -> None:
        """Record that a claim to a gate has arrived. The node that made it may be running, although
        it counts as dead here."""
        member = self._shared.members.get(owner)
        if member is not None and member.state is DEAD and member.incarnation == incarnation:
            self._claimants.add(owner)
            self._is_due = True

    def admitted(self, member: Member, known: Member | None, now: Now) -> None:
        """Start to track a member that a hello has admitted in place of ``known``."""
        self._unknown_nodes.admitted(member)
        self._probed_ms.pop(member.name, None)
        self._is_due = True
        was_up = known is not None and known.state in (ALIVE, SUSPECT)
        if was_up:
            self._note_death(member.name, now)  # The earlier incarnation died unnoticed.

    # --- unknown nodes -------------------------------------------------------------------

    def heard_unknown_node(self, sender: Sender, now: Now) -> None:
        """Record a message from a node, or an incarnation, that is not a member here."""
        self._unknown_nodes.heard(sender, now)

    def watch_owner(self, name: str, incarnation: int, now: Now) -> int:
        """Track a gate owner that is not a member here. Returns the time from which its silence
        counts, in monotonic milliseconds."""
        return self._unknown_nodes.watch(name, incarnation, now).since_ms

    def is_unknown_node_gone(self, name: str, incarnation: int, now: Now) -> bool:
        """Whether a tracked node that is not a member here is dead, by the same rules as a member.
        The suspicions of other members count too, because they imply an earlier silence."""
        node = self._unknown_nodes.get(name, incarnation)
        if node is None:
            return False
        is_silent = self._unknown_nodes.is_silent(node, now)
        return is_silent and self._is_confirmed(name, incarnation, node.refutation, now)

    def _is_indirect_node_dead(self, name: str, incarnation: int, now: Now) -> bool:
        member = self._shared.members.get(name)
        if member is not None and member.incarnation == incarnation:
            return self._is_confirmed(name, incarnation, member.refutation, now)
        self._unknown_nodes.watch(name, incarnation, now)
        return self.is_unknown_node_gone(name, incarnation, now)

    # --- state transitions ---------------------------------------------------------------

    def check_soon(self) -> None:
        """Schedule a check of the members, because one that may be marked as dead was heard."""
        self._is_due = True

    def check(self, now: Now) -> Iterator[tuple[Member, MemberState]]:
        """Update the state of every member. Yields (member, old state) for each change."""
        self._is_due = False
        members = self._shared.members.all()
        if self._claimants or not self._are_unchanged(members, now):
            yield from self._update_each(members, now)
            self._claimants.clear()
        self.indirect_nodes.update(now)
        self._unknown_nodes.forget(now)
        self._next_ms = self._next_check_ms(now.mono_ms)

    def _update_each(
        self, members: Sequence[Member], now: Now
    ) -> Iterator[tuple[Member, MemberState]]:
        # Most recently heard first, so that a member that has returned is a witness for the rest.
        for member in sorted(members, key=lambda m: m.last_heard_ms, reverse=True):
            if member.state is LEFT:
                continue
            state = self._next_state(member, now)
            is_doubted = state is DEAD and member.name in self._claimants
            if is_doubted and not self._is_confirmed(
                member.name, member.incarnation, member.refutation, now
            ):
                state = SUSPECT
                member.forget_refusal()
            before = member.state
            if state is before:
                continue
            member.change_state(state, now)
            if state is DEAD:
                self._note_death(member.name, now)
            elif state is SUSPECT:
                self.beat_wanted = True
                is_heard_since_roll_call = member.last_heard_ms >= self._roll_call_ms
                if self.thinning.every > 1 and is_heard_since_roll_call:
                    self._join_roll_call(self.calls + 1, now)
            yield member, before

    def _are_unchanged(self, members: Sequence[Member], now: Now) -> bool:
        """Whether every member keeps its state, as is nearly always the case."""
        heard_ms = now.mono_ms - self._shared.settings.suspect_after_ms
        for member in members:
            state = member.state
            if state is ALIVE:
                if member.refused_ms is not None:
                    return False
                if member.last_heard_ms <= heard_ms:
                    suspect_ms, _ = self._deadlines_ms(member)
                    if suspect_ms <= now.mono_ms:
                        return False
            elif state is SUSPECT or (state is DEAD and member.last_heard_ms > heard_ms):
                return False
        return True

    def _deadlines_ms(self, member: Member) -> tuple[int, int]:
        """Compute when this member, if it stays silent, becomes a suspect and, given confirmation,
        dead."""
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
            min(late_suspect_ms, max(suspect_ms, member.called_ms + ROLL_CALL_TIMEOUT_MS)),
            min(late_dead_ms, max(dead_ms, member.called_ms + more_ms)),
        )

    def _next_state(self, member: Member, now: Now) -> MemberState:
        """Decide the state of this member, from its silence and the reports of the others."""
        settings = self._shared.settings
        suspect_ms, dead_ms = self._deadlines_ms(member)
        if member.refused_ms is not None:
            is_heard = member.last_heard_ms > member.refused_ms + settings.refusal_late_ms
            is_stale = now.mono_ms - member.refused_ms >= REFUSAL_FRESH_MS
            if is_heard or (is_stale and member.state is not DEAD):
                member.forget_refusal()
        is_quiet = now.mono_ms < self._quiet_until_ms
        if member.refused_ms is not None:
            if member.state is DEAD or self._is_refused_by_all(member, now):
                return DEAD
            # Connections are refused here, but not confirmed by all: fall back on the timeout.
        elif now.mono_ms < suspect_ms:
            return ALIVE
        elif member.state is DEAD or is_quiet:
            return member.state
        has_timed_out = now.mono_ms >= dead_ms and not is_quiet
        if has_timed_out and self._is_confirmed(
            member.name, member.incarnation, member.refutation, now
        ):
            return DEAD
        return SUSPECT

    def _witnesses(self, name: str) -> list[Member]:
        """List the members that can confirm a suspicion: the live ones other than this node and the
        suspect.

        Members of another lot are excluded, because they may know neither the suspect nor its
        claims. Members that have no lot yet are included, because they may hear it.
        """
        lot = self._shared.lot
        witnesses = self._shared.members.alive()
        return [m for m in witnesses if m.name != name and (lot is None or m.lot in (None, lot))]

    def _is_confirmed(self, name: str, incarnation: int, refutation: int, now: Now) -> bool:
        """Whether enough witnesses suspect this node too. Without a witness, none is needed."""
        if self.sightings.is_sighted(name, incarnation, now):
            return False
        settings = self._shared.settings
        witnesses = self._witnesses(name)
        needed = min(settings.confirmations_max, len(witnesses))
        confirmations = sum(
            1
            for witness in witnesses
            if self._suspicion_by(witness, name, incarnation, refutation, now) is not None
        )
        return confirmations >= needed

    def _is_refused_by_all(self, member: Member, now: Now) -> bool:
        reported = (
            self._suspicion_by(witness, member.name, member.incarnation, member.refutation, now)
            for witness in self._witnesses(member.name)
        )
        return all(suspicion is not None and suspicion.refused for suspicion in reported)

    def _suspicion_by(
        self, witness: Member, name: str, incarnation: int, refutation: int, now: Now
    ) -> Suspicion | None:
        """The witness's recent suspicion of this (incarnation, refutation), if it has one."""
        suspicion = witness.suspicions.get((name, incarnation))
        if suspicion is None:
            return None
        fresh_ms = self._shared.settings.suspicion_fresh_ms + witness.pause_ms
        is_fresh = now.mono_ms - witness.beat_ms <= fresh_ms
        return suspicion if is_fresh and suspicion.refutation >= refutation else None

    # --- reports -------------------------------------------------------------------------

    def suspicions(self, now: Now) -> tuple[Suspicion, ...]:
        """List the suspicions for this node's heartbeat: suspect and dead members, silent unknown
        nodes, and ended incarnations that a member still suspects."""
        reported = [
            Suspicion(m.name, m.incarnation, m.refutation, m.refused_ms is not None)
            for m in self._shared.members.all()
            if m.state is not ALIVE and m.state is not LEFT
        ]
        if now.mono_ms >= self._quiet_until_ms:
            reported += self._unknown_nodes.suspicions(now)
        return tuple(reported[:SUSPICIONS_MAX])

    def unconfirmed_suspects(self, now: Now) -> list[str]:
        """Find the members whose link to this node is down: the suspects that others still hear."""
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
        """Whether the member has failed so often lately that no gates are moved to it for now."""
        deaths = self._deaths.get(name)
        if deaths is None:
            return False
        settings = self._shared.settings
        is_often = len(deaths) >= settings.flap_deaths
        return is_often and now.mono_ms - deaths[-1] < settings.flap_penalty_ms

    # --- time ----------------------------------------------------------------------------

    def next_deadline(self, now_ms: int) -> int | None:
        """When the next check is due, in monotonic milliseconds.

        The time was computed at the last check. Messages that arrived since can only postpone it.
        """
        return now_ms if self._is_due else self._next_ms

    def _next_check_ms(self, now_ms: int) -> int | None:
        earliest_ms: int | None = None
        for member in self._shared.members.all():
            state = member.state
            if state is ALIVE:
                due_ms, _ = self._deadlines_ms(member)
            elif state is SUSPECT:
                _, due_ms = self._deadlines_ms(member)
                if due_ms <= now_ms:
                    continue
            else:
                continue
            if earliest_ms is None or due_ms < earliest_ms:
                earliest_ms = due_ms
        return None if earliest_ms is None else max(earliest_ms, self._quiet_until_ms)
