"""The faults and the workload of one run, drawn from one seed.

Swarm testing: every kind of fault is disabled in about a third of the seeds, because a fault that
is always present can mask bugs that the others would find. The rest of a run follows from these
options and from the random generators that `Streams` derives from the same seed. There is one
generator per concern, so that an extra draw in one place does not change the others.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, fields, replace

FAULTS_MS = 120_000
"""The duration of the fault phase."""

HEAL_MS_MAX = 60_000
"""How long a healed cluster may take to converge."""

TURNS_MS = (0, 0, 1, 5, 20)
"""How long a turn of the loop may last."""

RUSH_CARS = 25
RUSH_SPACES = 15
"""The number of spaces in a calm cluster, where admissions can be counted exactly."""

GAP_MS = 2_000
"""A car needs at least this long between two of its gate events, as P3 assumes."""


class Streams:
    """One generator per concern, all from one seed."""

    def __init__(self, seed: int) -> None:
        self.seed = seed

    def stream(self, concern: str) -> random.Random:
        """The generator of this concern. Text seeds do not depend on the hash seed."""
        return random.Random(f"{self.seed}/{concern}")


@dataclass(frozen=True, slots=True)
class Options:
    """The options of one seed. Probabilities are per message; means are of exponential draws."""

    seed: int
    nodes: int
    # network
    delay_ms: int
    """The minimum one-way delay."""
    delay_mean_ms: int
    """The mean of the additional delay."""
    reorder: float
    """The probability that a frame overtakes earlier ones, as after a reconnect."""
    loss: float
    duplication: float
    replay: float
    """The probability that a process receives a frame again, up to `replay_ms_max` later."""
    replay_ms_max: int
    # schedules; 0 = never
    partition_every_ms: int
    one_way: bool
    """Some of the partitions cut one direction only."""
    crash_every_ms: int
    torn: bool
    """A crash may tear the transaction that is being written."""
    disk_lost: float
    """Share of the crashes that destroy the disk."""
    disk_restored: float
    """Share of the crashes after which an older copy of the disk is restored."""
    disk_full_every_ms: int
    slow_disk_ms: int
    """Mean commit time of one disk; the others take `commit_ms`."""
    commit_ms: int
    pause_every_ms: int
    slow_every_ms: int
    leave_every_ms: int
    # clocks
    skew_ms: int
    """Wall clocks differ by up to this much, either way."""
    deviant_ms: int
    """One node's wall clock is off by this much more."""
    jump_every_ms: int
    """The deviant's clock jumps."""
    drift_ppm: int
    # membership
    apart_ms: int
    """The cluster starts as two partitioned halves, each with its own lot, that merge at this time.
    """
    late_ms: int
    """The last node starts this late."""
    forget: bool
    """An operator runs `members forget` during the fault phase."""
    lost_replica_every_ms: int
    """A node is partitioned with one peer, loses its disk, and is decommissioned by the rest."""
    drop_events_every_ms: int
    """One node learns what its peers hold but receives no events: large frames do not reach it."""
    ephemeral: bool
    """One node keeps nothing on disk."""
    # node settings
    log_events_max: int
    # workload
    cars: int
    stay_mean_ms: int
    missed_exit: float
    """Share of the exits that are not recorded."""
    twins: int
    """Cloned plates: two cars, one plate."""
    messy: int
    """Plates that receive arbitrary commands, physically possible or not."""
    messy_every_ms: int
    imports: int
    client_wait_ms: int
    # gates, members and entry requests
    gates: int
    spaces: int
    request_share: float
    """Share of the arrivals that request entry from the gate's owner; the others are only tracked.
    """
    power: float
    """Share of the crashes that cut the power: no connection is closed, none is refused."""
    link_every_ms: int
    """A single link breaks, one way or both."""
    flap_every_ms: int
    """One link, or all links of a node, goes down and up many times in a few seconds."""
    restart_every_ms: int
    """A process is restarted at once: unchanged, at another node's address, or under a new name."""
    commit_crash_every_ms: int
    """A node crashes immediately after it has committed one of its own events."""
    churn_every_ms: int
    """A node leaves gracefully and soon rejoins."""
    set_gates_every_ms: int
    """An operator changes the number of gates."""
    calm: bool
    """No faults, only joins and leaves. Enables the checks that hold only without faults."""
    is_faultless: bool = False
    """No faults, whatever the workload. Enables the exact checks of the past."""
    keeps_lines: bool = False
    """The disks keep their journal lines, so the nodes share their past."""
    # options that only `worlds` sets
    old_stays_every_ms: int = 0
    """An operator imports stays whose lines expire during the run, or have expired."""
    lots: tuple[int, ...] = ()
    """By machine: its group until `apart_ms`. Each group founds a lot with its own settings."""
    misread: float = 0.0
    """Share of the recorded entries whose plate is misread, and corrected later."""
    typed_every_ms: int = 0
    """An operator records an absent car and removes it again."""
    lists_every_ms: int = 0
    """An operator imports entries and exits that were already recorded when they happened."""
    forget_every_ms: int = 0
    """An operator erases a plate."""
    lane_car_every_ms: int = 0
    """A car arrives at a gate that has a barrier."""
    attended_share: float = 0.0
    """At that gate, how often an attendant lets the car in or opens the barrier for it."""
    has_lane_camera: bool = False
    """A camera reads those cars in one of the two directions, and each of them twice."""
    cut_owner_every_ms: int = 0
    """The owner of that gate is cut off from all nodes."""
    hold_every_ms: int = 0
    """An operator holds that gate open for a while."""
    access_every_ms: int = 0
    """An operator changes a token or an account."""
    devices_every_ms: int = 0
    """An operator applies a file of devices."""
    camera_every_ms: int = 0
    """A camera posts a message to a node."""
    list_every_ms: int = 0
    """An operator changes the list of known plates, or the spaces of a group."""
    permit_every_ms: int = 0
    """A permit or a rule for known plates changes, or the car of a permit is at a gate."""
    count_every_ms: int = 0
    """An operator enters a count by hand."""
    turned: bool = False
    """Some exits of messy plates are recorded as entries, and corrected."""
    share: bool = False
    """The lot has the rule `share`: each side of a partition leaves the other its share."""
    reboot_apart_every_ms: int = 0
    """A node is stopped or killed, and starts again in a partition."""
    topology_every_ms: int = 0
    """Links break so that the nodes form a chain, a star or a random graph."""
    read_again: float = 0.0
    """Share of the recorded entries and exits that the same camera reads a second time."""
    passage_every_ms: int = 0
    """A camera sends several messages about one car."""
    late_requests: bool = False
    """Pauses are long, clients retry often, and half of them use HTTP."""
    turns: bool = False
    """A node gets several inputs before its effects are executed, as in one turn of an event loop.
    """
    track_batch_ms: int = 0
    """`track` requests wait for up to this long in the socket, and reach the node as one batch."""
    discovered: tuple[tuple[int, ...], ...] = ()
    """By machine: the machines whose addresses discovery reports immediately at each start."""
    discovery_delay_ms: int = 0
    """The mean delay until discovery reports any other machine; 0 means never."""
    blackout_ms: int = 0
    """When all machines lose power. The first machine comes back long after the others."""
    new_id_every_ms: int = 0
    """A running node has to retire its replica id."""
    hang_every_ms: int = 0
    """A disk hangs for 5 to 60 s."""
    start_full_every_ms: int = 0
    """A machine starts with a full disk."""
    rollback_every_ms: int = 0
    """A disk is rolled back to an older state, with no sign of the rollback on it."""
    clone_every_ms: int = 0
    """A disk is copied into another machine."""
    running_clone_every_ms: int = 0
    """A copy of a disk boots in a further machine, under the name of its running original."""
    boot_errors_ms: tuple[int, ...] = ()
    """By machine: the error of its clock at every boot."""
    boot_error_lasts_ms: int = 0
    """The time until such a clock is corrected."""
    members_a_beat: float = 20.0
    """If this is less than the number of nodes, they thin their heartbeats as in a large cluster.
    """
    watchers: int = 3
    """The number of members that still receive every heartbeat under thinning."""

    def describe(self) -> str:
        """One line that lists all enabled options."""
        shown = []
        for entry in fields(self):
            value = getattr(self, entry.name)
            if value or entry.name == "seed":
                shown.append(
                    f"{entry.name}={value:.3g}"
                    if isinstance(value, float)
                    else f"{entry.name}={value}"
                )
        return " ".join(shown)


def draw(seed: int) -> Options:
    """The options of this seed."""
    rng = Streams(seed).stream("options")

    def on(share: float = 2 / 3) -> bool:
        return rng.random() < share

    nodes = rng.choices((2, 3, 4, 5), (1, 5, 2, 2))[0]
    crash_every_ms = rng.randrange(8_000, 60_000) if on() else 0
    big_clock = on(1 / 6)
    options = Options(
        seed=seed,
        nodes=nodes,
        delay_ms=rng.choice((0, 1, 1, 5, 30)),
        delay_mean_ms=rng.choice((1, 2, 10, 60)) if on() else 0,
        reorder=rng.choice((0.02, 0.1, 0.5)) if on() else 0.0,
        loss=rng.choice((0.01, 0.05, 0.15, 0.3)) if on() else 0.0,
        duplication=rng.choice((0.02, 0.1, 0.4)) if on() else 0.0,
        replay=rng.choice((0.002, 0.01)) if on() else 0.0,
        replay_ms_max=rng.choice((2_000, 20_000, 90_000)),
        partition_every_ms=rng.randrange(5_000, 40_000) if on() else 0,
        one_way=on(),
        crash_every_ms=crash_every_ms,
        torn=on(),
        disk_lost=rng.choice((0.1, 0.25)) if on() else 0.0,
        disk_restored=rng.choice((0.1, 0.2)) if on(1 / 3) else 0.0,
        disk_full_every_ms=rng.randrange(10_000, 60_000) if on() else 0,
        slow_disk_ms=rng.choice((20, 100, 400)) if on() else 0,
        commit_ms=rng.choice((1, 4, 10)),
        pause_every_ms=rng.randrange(10_000, 60_000) if on() else 0,
        slow_every_ms=rng.randrange(20_000, 60_000) if on() else 0,
        leave_every_ms=rng.randrange(30_000, 90_000) if on(1 / 4) else 0,
        skew_ms=rng.choice((50, 300, 1_000)) if on() else 0,
        deviant_ms=rng.choice((-3_600_000, -60_000, 60_000, 3_600_000)) if big_clock else 0,
        jump_every_ms=rng.randrange(15_000, 60_000) if big_clock and on() else 0,
        drift_ppm=500 if on() else 0,
        apart_ms=rng.randrange(5_000, 45_000) if on(1 / 6) else 0,
        late_ms=rng.randrange(5_000, 80_000) if on(1 / 3) else 0,
        forget=on(1 / 2),
        lost_replica_every_ms=rng.randrange(25_000, 60_000) if nodes > 2 and on(1 / 4) else 0,
        ephemeral=on(1 / 6),
        log_events_max=rng.choice((8, 20, 60)) if on(1 / 2) else 1_000_000,
        cars=rng.choice((4, 10, 25, 40)),
        stay_mean_ms=rng.choice((2_000, 10_000, 25_000)),
        missed_exit=rng.choice((0.05, 0.2)) if on() else 0.0,
        twins=rng.choice((1, 4)) if on() else 0,
        messy=rng.choice((1, 3, 8)) if on() else 0,
        messy_every_ms=rng.choice((300, 1_000, 3_000)),
        imports=rng.choice((1, 3)) if on(1 / 3) else 0,
        client_wait_ms=rng.choice((500, 2_000, 4_000)),
        drop_events_every_ms=rng.randrange(20_000, 60_000) if on(1 / 3) else 0,
        gates=rng.choice((1, 3, 4, 4, 6, 12)),
        spaces=rng.choice((5, 15, 100, 100)),
        request_share=rng.choice((0.0, 0.3, 0.8, 1.0)),
        power=rng.choice((0.0, 0.3, 0.7)),
        link_every_ms=rng.randrange(6_000, 30_000) if on(1 / 2) else 0,
        flap_every_ms=rng.randrange(15_000, 50_000) if on(1 / 3) else 0,
        restart_every_ms=rng.randrange(10_000, 50_000) if on(1 / 3) else 0,
        commit_crash_every_ms=rng.randrange(8_000, 30_000) if on(1 / 4) else 0,
        churn_every_ms=rng.randrange(6_000, 20_000) if on(1 / 5) else 0,
        set_gates_every_ms=rng.randrange(15_000, 50_000) if on(1 / 6) else 0,
        calm=on(1 / 12),
    )
    return calmed(options) if options.calm else options


def calmed(options: Options) -> Options:
    """The same options without faults, except joins and leaves, and with more cars arriving at once
    than there are spaces.
    """
    return replace(
        options,
        calm=True,
        is_faultless=True,
        keeps_lines=True,
        cars=max(options.cars, RUSH_CARS),
        spaces=min(options.spaces, RUSH_SPACES),
        delay_ms=min(options.delay_ms, 5),
        delay_mean_ms=min(options.delay_mean_ms, 10),
        reorder=0.0,
        loss=0.0,
        duplication=0.0,
        replay=0.0,
        partition_every_ms=0,
        crash_every_ms=0,
        disk_full_every_ms=0,
        slow_disk_ms=0,
        pause_every_ms=0,
        slow_every_ms=0,
        deviant_ms=0,
        jump_every_ms=0,
        apart_ms=0,
        lost_replica_every_ms=0,
        drop_events_every_ms=0,
        missed_exit=0.0,
        twins=0,
        messy=0,
        imports=0,
        request_share=1.0,
        link_every_ms=0,
        flap_every_ms=0,
        restart_every_ms=0,
        commit_crash_every_ms=0,
    )
