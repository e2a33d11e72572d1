"""The nemesis: it injects the faults that the options select, and heals them all at the end.

This module covers machines, disks, clocks and operator commands. `links` covers the network.

Each kind of fault has its own random generator and its own chain of events, so that disabling one
kind does not change the timing of the others.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from parkingd.protocol.api.commands import Command, ForgetMember, Leave, SetGates, Track
from parkingd.protocol.effects import Reply
from parkingd.protocol.wire.messages import Sender, forgotten_refusal
from tests.sim.clones import Clones
from tests.sim.disk import Image
from tests.sim.disk_faults import DiskFaults
from tests.sim.links import Links
from tests.sim.options import FAULTS_MS

if TYPE_CHECKING:
    from tests.sim.cluster import Cluster
    from tests.sim.machine import Machine

DEVIANCE_BEGINS_MS = 10_000
"""The deviant clock is correct until the members know each other, because a node without peers
cannot detect that its clock is wrong.
"""

COMMAND_WAIT_MS = 5_000

PAUSES_MS: Final = (100, 600, 1_400, 1_700, 3_000, 12_000, 40_000)
LONG_PAUSES_MS: Final = (20_000, 30_000, 40_000)

PARTITIONING: Final = frozenset({"partition", "doom"})
"""Faults that replace the current partition. They are delayed until separate lots have merged."""


class Nemesis:
    """Injects faults until `FAULTS_MS`, then heals them all."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.options = cluster.options
        self.counts: dict[str, int] = {}
        self._copies: dict[int, tuple[Image, int, int]] = {}
        self._links = Links(self)
        self._disks = DiskFaults(self)
        self.clones = Clones(cluster)

    def begin(self) -> None:
        """Start the machines and every schedule."""
        options, cluster = self.options, self.cluster
        rng = self._rng("start")
        late = cluster.machines[-1] if options.late_ms else None
        for machine in cluster.machines:
            at_ms = options.late_ms if machine is late else rng.randrange(0, 1_000)
            cluster.at(at_ms, self._start, machine)
        if options.lots:
            self._found_apart(options.lots, self._rng("lots"))
        elif options.apart_ms:
            half = max(1, options.nodes // 2)
            cut = self._links.cut((1 << half) - 1)
            cluster.at(options.apart_ms, self._links.heal_partition, cut)
        if options.blackout_ms:
            cluster.at(options.blackout_ms, self._black_out)
        if options.deviant_ms:
            deviant = cluster.machines[-1]
            deviant.clock.skew_ms -= options.deviant_ms
            cluster.at(DEVIANCE_BEGINS_MS, self._deviate, deviant, options.deviant_ms)
        for name, every_ms, act in (
            ("partition", options.partition_every_ms, self._links.partition),
            ("crash", options.crash_every_ms, self._crash),
            ("disk_full", options.disk_full_every_ms, self._fill),
            ("pause", options.pause_every_ms, self._pause),
            ("slow", options.slow_every_ms, self._slow),
            ("leave", options.leave_every_ms, self._leave),
            ("churn", options.churn_every_ms, self._churn),
            ("jump", options.jump_every_ms, self._jump),
            ("copy", 20_000 if options.disk_restored else 0, self._copy),
            ("doom", options.lost_replica_every_ms, self._lose_and_decommission),
            ("deaf", options.drop_events_every_ms, self._links.drop_events),
            ("link", options.link_every_ms, self._links.link),
            ("topology", options.topology_every_ms, self._links.topology),
            ("cut_owner", options.cut_owner_every_ms, self._links.isolate_owner),
            ("reboot_apart", options.reboot_apart_every_ms, self._reboot_apart),
            ("flap", options.flap_every_ms, self._links.flap),
            ("restart", options.restart_every_ms, self._restart),
            ("betray", options.commit_crash_every_ms, self._crash_after_commit),
            ("set_gates", options.set_gates_every_ms, self._set_gates),
            ("forget", 25_000 if options.forget else 0, self._forget_lost_member),
            ("hang", options.hang_every_ms, self._disks.hang),
            ("start_full", options.start_full_every_ms, self._disks.start_full),
            ("set_back", options.rollback_every_ms, self._disks.roll_back),
            ("clone", options.clone_every_ms, self._disks.clone),
            ("running_clone", options.running_clone_every_ms, self.clones.copy_disk),
            ("new_id", options.new_id_every_ms, self._refuse_id),
        ):
            if every_ms:
                self._schedule(name, every_ms, act, self._rng(name))

    def _found_apart(self, groups: tuple[int, ...], rng: random.Random) -> None:
        """Start the groups partitioned. Of three groups, two merge before the last one joins."""
        cluster, merge_ms = self.cluster, self.options.apart_ms
        self._links.separate(groups)
        if max(groups) > 1:
            pair_ms = rng.randrange(merge_ms // 2, merge_ms)
            cluster.at(pair_ms, self._links.separate, [min(group, 1) for group in groups])
        cluster.at(merge_ms, self._links.heal_all_partitions)

    def _rng(self, name: str) -> random.Random:
        return self.cluster.streams.stream(f"nemesis/{name}")

    def _schedule(
        self, name: str, every_ms: int, act: Callable[[random.Random], None], rng: random.Random
    ) -> None:
        cluster = self.cluster

        def again() -> None:
            if cluster.time_ms >= FAULTS_MS:
                return
            self._count(name)
            act(rng)
            cluster.at(cluster.time_ms + 1 + int(rng.expovariate(1 / every_ms)), again)

        is_held = not self.options.lots or name in PARTITIONING
        quiet_ms = max(3_000, self.options.apart_ms) if is_held else 3_000
        first_ms = quiet_ms + int(rng.expovariate(1 / every_ms))
        cluster.at(first_ms, again)

    def _random_machine(self, rng: random.Random) -> Machine:
        return rng.choice(self.cluster.machines)

    # --- replicas that are lost ------------------------------------------------------------------

    def _lose_and_decommission(self, rng: random.Random) -> None:
        """Decommission a lost replica whose last events only one other node holds. They must
        survive.
        """
        cluster = self.cluster
        running = [machine for machine in cluster.machines if machine.is_up]
        if len(running) < 3:
            return
        doomed, witness, *others = rng.sample(running, len(running))
        cut = self._links.cut(1 << doomed.index | 1 << witness.index)
        begin_ms = cluster.time_ms
        dies_ms = begin_ms + rng.randrange(500, 3_000)
        for number in range(6):
            gate = 1 + number % self.options.gates
            command = Track(f"DOOM{number % 3}", gate, rng.randbytes(16))
            ask_ms = rng.randrange(begin_ms, dies_ms)
            cluster.at(ask_ms, self.submit, doomed, command)
        cluster.at(dies_ms, self._lose, doomed)
        forget_ms = dies_ms + rng.randrange(2_300, 4_000)
        cluster.at(forget_ms, self.submit, rng.choice(others), ForgetMember(doomed.name))
        cluster.at(forget_ms + rng.randrange(500, 6_000), self._links.heal_partition, cut)
        cluster.at(forget_ms + rng.randrange(500, 20_000), self._start, doomed)

    def _lose(self, machine: Machine) -> None:
        self.cluster.kill(machine, keep=False, torn=False)

    def submit(self, machine: Machine, command: Command) -> None:
        """Submit a command and ignore the reply."""
        if machine.is_up:
            self.cluster.submit(machine, command, COMMAND_WAIT_MS, _ignore)

    def isolate(self, machine: Machine, lasts_ms: int) -> None:
        """Partition this machine from all others for a while."""
        self._links.isolate(machine.index, lasts_ms)

    # --- machines --------------------------------------------------------------------------------

    def _start(self, machine: Machine) -> None:
        self.cluster.start(machine)

    def _black_out(self) -> None:
        cluster = self.cluster
        for machine in cluster.running():
            cluster.kill(machine, keep=not machine.settings.ephemeral, torn=False, off=True)
            down_ms = 1_000 * machine.index or 50_000
            cluster.at(cluster.time_ms + down_ms, self._start, machine)

    def _crash(self, rng: random.Random) -> None:
        machine = self._random_machine(rng)
        fate = rng.random()
        torn = self.options.torn and rng.random() < 0.8
        down_ms = rng.choice((100, 1_000, 5_000, 30_000)) + rng.randrange(0, 500)
        options = self.options
        if machine.node is None:
            return
        lost = fate < options.disk_lost or machine.settings.ephemeral
        off = rng.random() < options.power
        self.cluster.kill(machine, keep=not lost, torn=torn, off=off)
        copy = self._copies.pop(machine.index, None)
        if lost:
            self._count("disk_lost")
            if options.forget and rng.random() < 0.5:
                soon_ms = self.cluster.time_ms + rng.randrange(2_000, 8_000)
                self.cluster.at(soon_ms, self._forget_lost_member, rng)
        elif copy is not None and fate < options.disk_lost + options.disk_restored:
            image, disk_generation, own_seq = copy
            if disk_generation == machine.disk_generation:
                noticed = not (
                    own_seq < machine.durable_seq and self.is_head_known_to_peers(machine)
                )
                self._count("disk_restored" if noticed else "disk_set_back")
                kind = "" if noticed else ", unnoticed"
                self.cluster.trace_line(machine, "disk", f"an older copy is restored{kind}")
                self.cluster.lose(machine)
                machine.disk.restore(image, noticed=noticed)
                down_ms = down_ms if noticed else 100
        self.cluster.at(self.cluster.time_ms + down_ms, self._start, machine)

    def is_head_known_to_peers(self, machine: Machine) -> bool:
        """Whether the other nodes are certain to report the machine's highest seq to it.

        A node can detect an unnoticed disk rollback only by querying its peers. If it reaches none
        for two seconds it proceeds, and the promise does not cover that case.
        """
        options = self.options
        if options.partition_every_ms or options.pause_every_ms or options.leave_every_ms:
            return False
        if options.link_every_ms or options.flap_every_ms or options.restart_every_ms:
            return False
        if options.commit_crash_every_ms or options.churn_every_ms:
            return False
        others = [other for other in self.cluster.machines if other is not machine]
        dot = (machine.replica, machine.durable_seq)
        return (
            options.loss <= 0.05
            and not options.slow_every_ms
            and len(others) > 1
            and all(
                other.node is not None and other.node.state.context.contains(*dot)
                for other in others
            )
        )

    def _count(self, name: str) -> None:
        self.counts[name] = self.counts.get(name, 0) + 1

    def _copy(self, rng: random.Random) -> None:
        machine = self._random_machine(rng)
        if machine.node is not None:
            copy = (machine.disk.snapshot(), machine.disk_generation, machine.durable_seq)
            self._copies[machine.index] = copy

    def _fill(self, rng: random.Random) -> None:
        machine = self._random_machine(rng)
        if not machine.disk_full and machine.node is not None:
            self.cluster.fill_disk(machine)
            lasts_ms = rng.randrange(500, 15_000)
            self.cluster.at(self.cluster.time_ms + lasts_ms, self.cluster.free_disk, machine)

    def _pause(self, rng: random.Random) -> None:
        machine = self._random_machine(rng)
        if machine.is_up:
            self.cluster.pause(machine)
            # A car whose exit is queued at a paused node must return before the node resumes.
            pauses_ms = LONG_PAUSES_MS if self.options.late_requests else PAUSES_MS
            lasts_ms = rng.choice(pauses_ms)
            lasts_ms += rng.randrange(0, 400)
            self.cluster.at(self.cluster.time_ms + lasts_ms, self.cluster.resume, machine)

    def _slow(self, rng: random.Random) -> None:
        machine = self._random_machine(rng)
        if machine.slow_ms:
            return
        machine.slow_ms = rng.choice((5, 40, 200))
        self.cluster.at(
            self.cluster.time_ms + rng.randrange(1_000, 20_000), self._restore_speed, machine
        )

    def _restore_speed(self, machine: Machine) -> None:
        machine.slow_ms = 0

    def _leave(self, rng: random.Random) -> None:
        self._leave_and_rejoin(self._random_machine(rng), rng.randrange(9_000, 25_000))

    def _churn(self, rng: random.Random) -> None:
        self._leave_and_rejoin(self._random_machine(rng), rng.randrange(4_000, 9_000))

    def _leave_and_rejoin(self, machine: Machine, away_ms: int) -> None:
        others = [it.node for it in self.cluster.running() if it.node and it is not machine]
        if self.cluster.options.calm:  # A node that returns to an empty cluster is partitioned.
            others = [it for it in others if not it.is_leaving]
        if machine.is_up and others:
            self.cluster.submit(machine, Leave(), COMMAND_WAIT_MS, _ignore)
            self.cluster.at(self.cluster.time_ms + away_ms, self._start, machine)

    def _reboot_apart(self, rng: random.Random) -> None:
        """Stop or kill a node, and mostly start it in a partition. A node is killed only between
        commits, so that every admission which the checker has counted survives."""
        cluster, machine = self.cluster, self._random_machine(rng)
        if not machine.is_up or machine.committing:
            return
        if rng.random() < 2 / 3:
            cluster.submit(machine, Leave(), COMMAND_WAIT_MS, _ignore)
        else:
            cluster.kill(machine, keep=True, torn=False)
        start_ms = cluster.time_ms + rng.randrange(3_500, 6_000)
        if rng.random() < 3 / 4:
            cluster.at(start_ms, self.isolate, machine, rng.randrange(10_000, 40_000))
        cluster.at(start_ms, self._start, machine)

    def _restart(self, rng: random.Random) -> None:
        """Restart a process, possibly at another address or under a new name."""
        cluster = self.cluster
        machine, other = rng.sample(cluster.machines, 2)
        kind = rng.choices(("same", "swap", "rename"), (5, 3, 1))[0]
        down_ms = rng.choice((5, 30, 150, 1_200)) + rng.randrange(0, 100)
        if kind == "rename" and not self._is_renaming_safe(machine):
            kind = "same"
        self._count(f"restart_{kind}")
        kept = kind != "rename" and not machine.settings.ephemeral
        cluster.kill(machine, keep=kept, torn=False)
        if kind == "swap":
            cluster.kill(other, keep=not other.settings.ephemeral, torn=False)
            if machine.node is None and other.node is None:
                cluster.swap_addresses(machine, other)
            cluster.at(cluster.time_ms + down_ms + rng.randrange(0, 50), self._start, other)
        elif kind == "rename":
            self._copies.pop(machine.index, None)
            machine.settings = replace(machine.settings, name=f"{machine.name}x")
        cluster.at(cluster.time_ms + down_ms, self._start, machine)

    def _is_renaming_safe(self, machine: Machine) -> bool:
        """Whether the node runs and its name is short enough to be extended. A clone would become
        the only holder of the old name, and so a member that the checkers do not know."""
        is_cloned = self.clones.has_clone(machine)
        return machine.node is not None and len(machine.name) < 8 and not is_cloned

    def _crash_after_commit(self, rng: random.Random) -> None:
        """Crash the node just after its next own commit, before any client or peer learns of it."""
        machine = self._random_machine(rng)
        if not machine.is_up:
            return
        down_ms = rng.choice((200, 3_000, 15_000)) + rng.randrange(0, 500)

        def die() -> None:
            self.cluster.kill(machine, keep=not machine.settings.ephemeral, torn=False)
            self.cluster.at(self.cluster.time_ms + down_ms, self._start, machine)

        machine.crash_after_commit = die

    # --- clocks ----------------------------------------------------------------------------------

    def _deviate(self, machine: Machine, by_ms: int) -> None:
        machine.clock.skew_ms += by_ms
        self.cluster.trace_line(machine, "clock", f"jumps by {by_ms} ms")

    def _refuse_id(self, rng: random.Random) -> None:
        """Notify a node that its replica id was decommissioned, as a 0.1.0 member does."""
        machine = rng.choice(self.cluster.machines)
        if machine.node is not None:
            self.cluster.deliver(
                machine, Sender("old", 1, 1, None), forgotten_refusal(machine.replica, ())
            )

    def _jump(self, rng: random.Random) -> None:
        self._deviate(self.cluster.machines[-1], rng.randrange(-600_000, 600_000))

    # --- operators -------------------------------------------------------------------------------

    def _set_gates(self, rng: random.Random) -> None:
        wanted = max(1, self.options.gates + rng.randrange(-2, 4))
        self.submit(self._random_machine(rng), SetGates(wanted, rng.randbytes(16)))

    def _forget_lost_member(self, rng: random.Random) -> None:
        lost = sorted({name for names in self.cluster.lost_replicas.values() for name in names})
        machine = self._random_machine(rng)
        if lost and machine.is_up:
            command = ForgetMember(rng.choice(lost))
            self.cluster.submit(machine, command, COMMAND_WAIT_MS, _ignore)

    # --- the end ---------------------------------------------------------------------------------

    def heal(self) -> None:
        """End all faults. Clocks keep their constant error."""
        cluster = self.cluster
        self._links.heal()
        cluster.trace_line(None, "healed", "everything")
        for machine in cluster.machines:
            machine.slow_ms = 0
            machine.crash_after_commit = None
            machine.commit_ms = min(machine.commit_ms, 10)
            cluster.free_disk(machine)
            cluster.resume(machine)
            if machine.node is None:
                cluster.start(machine)


def _ignore(_: Machine, __: Reply) -> None:
    """Ignore the reply."""
