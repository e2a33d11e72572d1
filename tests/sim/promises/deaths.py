"""Failure detector checker: no live, connected and unpaused node may be declared dead.

A member is connected if one of two conditions has held for
longer than the detection time. Either the declaring node hears the member, or most other nodes hear
the member, have not accused it, and are heard by the declaring node. One broken link therefore
never causes a death.

As in SWIM, a node that reads a suspicion of itself must refute it with a greater number. A node
that has just resumed from a pause must accuse no member.
"""

from typing import TYPE_CHECKING, Final

from parkingd.protocol.api.effects import Notice
from parkingd.protocol.members import MemberState
from parkingd.protocol.wire.messages import Heartbeat, Sender
from tests.sim.promises.excuses import Excuse
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine

MARGIN_MS: Final = 1_000
DRIFT: Final = 1.002
NEVER_MS: Final = -1_000_000


class DeathChecker:
    """Checks the suspicions and death declarations of one cluster."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._accused_ms: dict[tuple[int, str, int], int] = {}
        """(accuser, name, incarnation) -> the time of its last accusation of that member."""
        self._read: dict[int, int] = {}
        """By machine: the highest refutation number in suspicions of itself that it read in this
        turn. A heartbeat sent at the end of the turn may predate them.
        """
        self._to_refute: dict[int, int] = {}
        """By machine: the same for earlier turns. Its heartbeats must exceed this number."""
        self._thinned_ms: dict[int, int] = {}
        """By machine: when it last sent a heartbeat under thinning."""
        self.declared = 0

    def noticed(self, machine: Machine, notices: tuple[Notice, ...]) -> None:
        """Check the deaths that a node declares in its log."""
        for notice in notices:
            if notice.event == "member_dead":
                self.declared += 1
                self._check_death(machine, str(dict(notice.values)["member"]))

    def _check_death(self, by: Machine, name: str) -> None:
        cluster = self._cluster
        assert by.node is not None
        member = by.node._shared.members.get(name)
        assert member is not None
        if member.state is not MemberState.DEAD:
            return  # A later incarnation replaced the member in the same turn.
        accused = next(
            (
                m
                for m in cluster.machines
                if m.name == name and m.incarnation == member.incarnation and m.node is not None
            ),
            None,
        )
        over_ms = by.settings.dead_after_ms + MARGIN_MS
        if accused is None or not self._is_awake(accused, over_ms):
            return
        heard_ms = cluster.network.up_ms(accused.index, by.index)
        witnesses = [m for m in cluster.machines if m is not by and m is not accused]
        hearing = [m.name for m in witnesses if self._hears(m, accused, by, over_ms)]
        is_vouched_for = 2 * len(hearing) > len(witnesses)
        if heard_ms < over_ms and not is_vouched_for:
            return
        # A node that thins its heartbeats answers only the roll calls that reach it.
        is_thinning = cluster.time_ms - self._thinned_ms.get(accused.index, NEVER_MS) < over_ms
        is_uncalled = is_thinning and cluster.network.up_ms(by.index, accused.index) < over_ms
        excuse = Excuse.LARGE_CLUSTER if is_uncalled and not is_vouched_for else None
        with cluster.checkers.excuses.under(excuse):
            raise Violation(
                "liveness",
                f"{by.name} declares the running node {name} dead; the link has been up for"
                f" {heard_ms} ms, and {hearing} hear it",
                name,
            )

    def _is_awake(self, machine: Machine, for_ms: int) -> bool:
        return machine.is_up and self._cluster.time_ms - machine.awake_ms >= for_ms

    def _hears(self, witness: Machine, accused: Machine, by: Machine, for_ms: int) -> bool:
        """Whether the witness could have reported to ``by`` that it hears the accused."""
        cluster = self._cluster
        if not self._is_awake(witness, for_ms) or witness.node is None or by.node is None:
            return False
        if cluster.network.up_ms(witness.index, by.index) < for_ms:
            return False
        known = by.node._shared.members.get(witness.name)
        silence_ms = by.clock.mono_ms(cluster.time_ms) - (known.last_heard_ms if known else 0)
        if silence_ms >= by.settings.suspect_after_ms:
            return False  # After a few lost messages, `by` cannot consult this witness.
        if known is not None and by.node.lot is not None and known.lot not in (None, by.node.lot):
            return False  # A member of another lot is not a witness.
        member = witness.node._shared.members.get(accused.name)
        if member is None or member.incarnation != accused.incarnation:
            return False
        if witness.clock.mono_ms(cluster.time_ms) - member.alive_since_ms < MARGIN_MS:
            return False  # They have just connected, so the witness cannot have reported it yet.
        key = (witness.index, accused.name, accused.incarnation)
        accused_ms = self._accused_ms.get(key, NEVER_MS)
        return member.state is MemberState.ALIVE and cluster.time_ms - accused_ms >= for_ms

    # --- accusations ---------------------------------------------------------------------------

    def accused(self, machine: Machine, sender: Sender, beat: Heartbeat) -> None:
        """Note the suspicions in a heartbeat that the machine is about to receive."""
        name, incarnation = machine.name, machine.incarnation
        for suspicion in beat.suspicions:
            if suspicion.name != name or suspicion.incarnation != incarnation:
                continue
            if _is_read(machine, sender, beat):
                known = self._read.get(machine.index, -1)
                self._read[machine.index] = max(known, suspicion.refutation)

    def after_turn(self, machine: Machine) -> None:
        """From now on the node must refute the suspicions that it has read."""
        read = self._read.pop(machine.index, None)
        if read is not None:
            known = self._to_refute.get(machine.index, -1)
            self._to_refute[machine.index] = max(known, read)

    def beat(self, machine: Machine, beat: Heartbeat) -> None:
        """Check a heartbeat that the node publishes."""
        if beat.every > 1:
            self._thinned_ms[machine.index] = self._cluster.time_ms
        read = self._to_refute.get(machine.index)
        if read is not None and beat.refutation <= read:
            raise Violation(
                "liveness",
                f"{machine.name} has read that it is suspected at {read},"
                f" but refutes with {beat.refutation}",
                machine.name,
            )
        if beat.suspicions:
            self._check_quiet(machine, beat)
            for suspicion in beat.suspicions:
                key = (machine.index, suspicion.name, suspicion.incarnation)
                self._accused_ms[key] = self._cluster.time_ms

    def _check_quiet(self, machine: Machine, beat: Heartbeat) -> None:
        """After a pause, a node may only repeat old suspicions or report refused connections."""
        settings = machine.settings
        paused_ms = machine.awake_ms - machine.asleep_ms
        awake_ms = self._cluster.time_ms - machine.awake_ms
        if (
            paused_ms < settings.pause_guard_ms * DRIFT
            or awake_ms * DRIFT > settings.pause_quiet_ms
        ):
            return
        for suspicion in beat.suspicions:
            key = (machine.index, suspicion.name, suspicion.incarnation)
            if key not in self._accused_ms and not suspicion.refused:
                raise Violation(
                    "liveness",
                    f"{machine.name} resumed {awake_ms} ms ago and accuses {suspicion.name}",
                    machine.name,
                )

    def closed(self, machine: Machine) -> None:
        """The machine's process has ended."""
        self._read.pop(machine.index, None)
        self._to_refute.pop(machine.index, None)
        for key in [key for key in self._accused_ms if key[0] == machine.index]:
            del self._accused_ms[key]


def _is_read(machine: Machine, sender: Sender, beat: Heartbeat) -> bool:
    """Whether the node will process the heartbeat: it is new and comes from a member."""
    node = machine.node
    assert node is not None
    member = node._shared.members.get(sender.name)
    return (
        member is not None
        and (member.replica, member.incarnation) == (sender.replica, sender.incarnation)
        and member.state is not MemberState.LEFT
        and member.beat < beat.beat
    )
