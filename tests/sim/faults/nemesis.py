"""The nemesis: it injects the faults that the options select, and heals them after each episode.

This module covers machines, disks, clocks and operator commands. `links` covers the network.

In a storm, each act has its own random generator and its own chain of events, so that disabling one
does not change the timing of the others. At a site, an episode has one act of each kind.
"""

import random
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from parkingd.carpark.api.commands import Command, ForgetMember, Leave, Track
from parkingd.protocol.api.effects import Reply
from tests.sim.faults.clones import Clones
from tests.sim.faults.disk_faults import DiskFaults
from tests.sim.faults.kinds import FAST_CLOCKS_MS, SLOW_CLOCKS_MS
from tests.sim.faults.links import Links
from tests.sim.faults.stalls import Stalls
from tests.support.twins import twin_hello

if TYPE_CHECKING:
    from tests.sim.engine.cluster import Cluster
    from tests.sim.engine.machine import Machine

COMMAND_WAIT_MS = 5_000

PAUSES_MS: Final = (100, 600, 1_400, 1_700, 3_000, 12_000, 40_000)
LONG_PAUSES_MS: Final = (20_000, 30_000, 40_000)

PARTITIONING: Final = frozenset({"partition", "one_way", "lose_apart"})
"""Faults that replace the current partition. They are delayed until separate lots have merged."""


class Nemesis:
    """Injects the faults of one run."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.options = cluster.options
        self.counts: dict[str, int] = {}
        self._links = Links(self)
        self._disks = DiskFaults(self)
        self.clones = Clones(cluster)
        self._acts: dict[str, Callable[[random.Random], None]] = {
            "partition": self._links.partition,
            "one_way": partial(self._links.partition, one_way=True),
            "cut_owner": self._links.isolate_owner,
            "link": self._links.link,
            "flap": self._links.flap,
            "topology": self._links.topology,
            "drop_events": self._links.drop_events,
            "crash": self._crash,
            "crash_after_commit": self._crash_after_commit,
            "power_cut": self._cut_power,
            "restart": self._restart,
            "restart_unlinked": self._restart_unlinked,
            "leave": self._leave,
            "reboot_apart": self._reboot_apart,
            "pause": self._pause,
            "slow": self._slow,
            "disk_full": self._fill,
            "hang": self._disks.hang,
            "start_full": self._disks.start_full,
            "lose_disk": self._lose_disk,
            "lose_apart": self._lose_and_decommission,
            "restore": self._disks.restore_backup,
            "roll_back": self._disks.roll_back,
            "clone": self._disks.clone,
            "running_clone": self.clones.copy_disk,
            "jump": self._jump,
            "jump_all": partial(self._jump, count=cluster.options.nodes),
            "new_id": self._duplicate_id,
        }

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
        Stalls(cluster).begin()
        for begin_ms, end_ms in options.episodes:
            cluster.at(end_ms, self._heal)
            if end_ms <= options.apart_ms:
                continue  # The merge of the lots is an episode of its own.
            cluster.at(begin_ms, cluster.network.disturb, options)
            for acts in options.faults:
                if options.is_storm:
                    self._schedule_storm(acts, end_ms)
                else:
                    name = rng.choice(list(acts))
                    after_ms = 0 if name == "power_cut" else rng.randrange((end_ms - begin_ms) // 2)
                    cluster.at(begin_ms + after_ms, self._act, name, rng)

    def _schedule_storm(self, acts: dict[str, int], end_ms: int) -> None:
        for name, every_ms in acts.items():
            rng = self._rng(name)
            at_ms = max(3_000, self.options.apart_ms if name in PARTITIONING else 0)
            while (at_ms := at_ms + 1 + int(rng.expovariate(1 / every_ms))) < end_ms:
                self.cluster.at(at_ms, self._act, name, rng)

    def _act(self, name: str, rng: random.Random) -> None:
        self.counts[name] = self.counts.get(name, 0) + 1
        self._acts[name](rng)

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

    def _cut_power(self, rng: random.Random) -> None:
        """Switch all machines off, or all but one with a battery, and start them one by one."""
        cluster = self.cluster
        spared = self._random_machine(rng) if rng.random() < 1 / 5 else None
        dark_ms = min(rng.randrange(7_000, 10_000), cluster.episode_left_ms)
        cluster.cameras_buffer_until_ms = cluster.time_ms + dark_ms
        for machine in cluster.machines:
            if machine is spared:
                continue
            cluster.kill(machine, keep=not machine.settings.ephemeral, torn=True, off=True)
            down_ms = dark_ms + rng.choice((0, 0, 3_000, 12_000)) + rng.randrange(2_000)
            cluster.at(cluster.time_ms + down_ms, self._start, machine)
            if rng.random() < 3 / 4:
                error_ms = rng.choice((-down_ms, *SLOW_CLOCKS_MS))
                lasts_ms = down_ms + rng.randrange(1_000, 20_000)
                # Later in this millisecond, when all machines are off.
                set_wrong = cluster.boot_clocks.set_wrong
                cluster.at(cluster.time_ms, set_wrong, machine, error_ms, lasts_ms)

    def _crash(self, rng: random.Random) -> None:
        machine = self._random_machine(rng)
        self._take_down(machine, rng, keep=not machine.settings.ephemeral)

    def _lose_disk(self, rng: random.Random) -> None:
        """Replace a disk, or the whole machine under a new name."""
        cluster, machine = self.cluster, self._random_machine(rng)
        is_renamed = self._is_renaming_safe(machine) and rng.random() < 1 / 4
        self._take_down(machine, rng, keep=False)
        if is_renamed:
            machine.settings = replace(machine.settings, name=f"{machine.name}x")
        if rng.random() < 1 / 2:
            cluster.at(cluster.time_ms + rng.randrange(2_000, 8_000), self._forget_lost_member, rng)

    def _take_down(self, machine: Machine, rng: random.Random, *, keep: bool) -> None:
        down_ms = rng.choice((100, 1_000, 5_000, 20_000)) + rng.randrange(0, 500)
        if machine.node is not None:
            self.cluster.kill(machine, keep=keep, torn=rng.random() < 0.5, off=rng.random() < 0.4)
            self.cluster.at(self.cluster.time_ms + down_ms, self._start, machine)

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
        machine, away_ms = self._random_machine(rng), rng.randrange(4_000, 15_000)
        if machine.is_up:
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
        """Restart a process at once, or two that swap their addresses."""
        cluster = self.cluster
        machines = [it for it in rng.sample(cluster.machines, rng.choice((1, 1, 2))) if it.node]
        down_ms = rng.choice((5, 30, 150, 1_200))
        for machine in machines:
            cluster.kill(machine, keep=not machine.settings.ephemeral, torn=False)
            cluster.at(cluster.time_ms + down_ms + rng.randrange(100), self._start, machine)
        if len(machines) == 2:
            cluster.swap_addresses(*machines)

    def _restart_unlinked(self, rng: random.Random) -> None:
        """Restart a process whose link to one other node is broken, so that the two do not meet."""
        cluster = self.cluster
        machine, other = rng.sample(cluster.machines, 2)
        if machine.node is not None:
            cluster.kill(machine, keep=not machine.settings.ephemeral, torn=False)
            self._links.unlink(machine.index, other.index, rng.randrange(10_000, 25_000))
            cluster.at(cluster.time_ms + rng.choice((30, 1_200)), self._start, machine)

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

    def _duplicate_id(self, rng: random.Random) -> None:
        """Show a node that another one runs with its replica id, so that it takes a new id."""
        machine = rng.choice(self.cluster.machines)
        if machine.node is not None:
            wall_ms = machine.clock.now(self.cluster.time_ms).wall_ms
            self.cluster.deliver(machine, *twin_hello(machine.replica, wall_ms))

    def _jump(self, rng: random.Random, count: int = 1) -> None:
        error_ms = rng.choice(SLOW_CLOCKS_MS + FAST_CLOCKS_MS)
        lasts_ms = rng.randrange(2_000, 40_000)
        for machine in rng.sample(self.cluster.machines, count):
            self.cluster.boot_clocks.set_wrong(machine, error_ms, lasts_ms)

    # --- operators -------------------------------------------------------------------------------

    def _forget_lost_member(self, rng: random.Random) -> None:
        lost = sorted({name for names in self.cluster.lost_replicas.values() for name in names})
        machine = self._random_machine(rng)
        if lost and machine.is_up:
            command = ForgetMember(rng.choice(lost))
            self.cluster.submit(machine, command, COMMAND_WAIT_MS, _ignore)

    # --- the end ---------------------------------------------------------------------------------

    def _heal(self) -> None:
        """End all faults."""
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
