"""The kinds of faults. Each is a function that enables its faults in the options of a seed."""

import random
from dataclasses import replace
from typing import Final

from tests.sim.engine.clock import EPOCH_MS
from tests.sim.options import Choice, Options, registrar

HOUR_MS: Final = 3_600_000

SLOW_CLOCKS_MS: Final = (-60_000, -HOUR_MS, -21 * 24 * HOUR_MS, HOUR_MS - EPOCH_MS)
"""A computer without a clock battery starts at the time that it has last saved, or in 1970."""

FAST_CLOCKS_MS: Final = (60_000, HOUR_MS, 24 * HOUR_MS, 3_650 * 24 * HOUR_MS)

KINDS: Final[dict[str, Choice]] = {}
kind = registrar(KINDS)

ONLY_IN_STORMS: Final = ("copies", "clones", "stragglers", "addresses", "new-ids")
"""The kinds that are outside the fault model of docs/internals/promises.md."""


def _with(options: Options, rng: random.Random, **seconds: int) -> Options:
    """Enable some of these acts of the nemesis, each with about this mean interval."""
    names = [it for it in seconds if rng.random() < 2 / 3] or [rng.choice(list(seconds))]
    acts = {it: rng.randrange(500 * seconds[it], 1_500 * seconds[it]) for it in names}
    return replace(options, faults=(*options.faults, acts))


@kind(0.8)
def loss(options: Options, rng: random.Random) -> Options:
    """messages are lost, repeated and reordered"""
    return replace(
        options,
        loss=rng.choice((0, 0.01, 0.05, 0.15, 0.3) if options.is_storm else (0.01, 0.05)),
        reorder=rng.choice((0, 0.02, 0.1, 0.5)),
        duplication=rng.choice((0, 0.02, 0.1, 0.4)),
        replay=rng.choice((0, 0.002, 0.01)),
        replay_ms_max=rng.choice((2_000, 20_000, 60_000)) if options.is_storm else 2_000,
    )


@kind(2 / 3)
def partitions(options: Options, rng: random.Random) -> Options:
    """groups of nodes are cut off, or the owner of gate 1"""
    return _with(options, rng, partition=18, cut_owner=30)


@kind(2 / 3)
def broken_links(options: Options, rng: random.Random) -> Options:
    """single links break or flap, often in one direction, or all but a chain or a star; a node
    restarts behind a broken link
    """
    options = _with(options, rng, link=15, flap=30, topology=30, one_way=40)
    may_restart = options.is_storm or {"broken-links", "restarts"} >= set(options.kinds)
    if may_restart and not options.share and rng.random() < 1 / 2:
        return _with(options, rng, restart_unlinked=40)
    return options


@kind(2 / 3)
def crashes(options: Options, rng: random.Random) -> Options:
    """a process is killed or its machine loses power, at times just after a commit"""
    return _with(options, rng, crash=25, crash_after_commit=30)


@kind(1 / 2)
def restarts(options: Options, rng: random.Random) -> Options:
    """nodes leave and return, swap their addresses, or join late"""
    if options.share:
        return _with(options, rng, reboot_apart=8)
    if rng.random() < 1 / 3:
        options = replace(options, late_ms=rng.randrange(*options.episodes[0]))
    return _with(options, rng, restart=25, leave=20)


@kind(2 / 3)
def pauses(options: Options, rng: random.Random) -> Options:
    """a process is frozen or overloaded, and finds requests whose clients have given up"""
    if rng.random() < 1 / 3:
        wait_ms = rng.choice((500, 2_000))
        options = replace(options, late_requests=True, client_wait_ms=wait_ms, stay_mean_ms=2_000)
        return _with(options, rng, pause=20)
    return _with(options, rng, pause=20, slow=40)


@kind(2 / 3)
def disks(options: Options, rng: random.Random) -> Options:
    """disks are full, also at a start, or hang"""
    if options.is_storm:
        options = replace(options, slow_disk_ms=rng.choice((0, 20, 100, 400)))
    return _with(options, rng, disk_full=30, hang=40, start_full=50)


@kind(1 / 2)
def lost_disks(options: Options, rng: random.Random) -> Options:
    """a disk is replaced, or restored from a backup, and operators decommission its replica"""
    if not options.is_storm:
        return _with(options, rng, lose_disk=40, restore=60)
    options = replace(options, ephemeral=rng.random() < 1 / 3)
    return _with(options, rng, lose_disk=40, restore=60, lose_apart=40)


@kind(1 / 2)
def clocks(options: Options, rng: random.Random) -> Options:
    """one clock is set wrong, or a time server sets all wrong; in a storm also at every boot"""
    if not options.is_storm:
        return _with(options, rng, jump=25, jump_all=25)
    if rng.random() < 1 / 3:
        return _with(options, rng, jump=25)
    errors = [0] * options.nodes
    for _ in range(rng.choice((1, 1, 1, options.nodes))):
        errors[rng.randrange(options.nodes)] = rng.choice(SLOW_CLOCKS_MS + FAST_CLOCKS_MS)
    return replace(options, boot_errors_ms=tuple(errors))


@kind(1 / 6)
def power_cut(options: Options, rng: random.Random) -> Options:
    """the machines lose power and start one by one, most with slow clocks, and then receive the
    readings that cameras have buffered
    """
    if options.kinds == ("power-cut",) and rng.random() < 1 / 2:
        options = replace(options, discovered=_only_a_hub(options, rng))
    return _with(replace(options, request_fraction=0.3), rng, power_cut=50)


@kind(1 / 3)
def lots(options: Options, rng: random.Random) -> Options:
    """partitioned groups each found a lot and merge later; cars move between them"""
    count = 3 if options.nodes > 2 and rng.random() < 1 / 3 else 2
    groups = [*range(count), *(rng.randrange(count) for _ in range(options.nodes - count))]
    rng.shuffle(groups)
    _, end_ms = options.episodes[0]
    apart_ms = rng.randrange(10_000, end_ms - 10_000) if options.is_storm else end_ms
    return replace(options, lots=tuple(groups), apart_ms=apart_ms, late_ms=0)


@kind(1 / 3)
def copies(options: Options, rng: random.Random) -> Options:
    """disks are rolled back or cloned, with no sign of it on the disk"""
    return _with(options, rng, roll_back=20, clone=40)


@kind(1 / 3)
def clones(options: Options, rng: random.Random) -> Options:
    """copies of disks boot in further machines while their originals run"""
    return _with(options, rng, running_clone=30)


@kind(1 / 3)
def stragglers(options: Options, rng: random.Random) -> Options:
    """one node after another receives only small frames, and so no events"""
    return _with(options, rng, drop_events=rng.choice((2, 30)))


@kind(1 / 3)
def addresses(options: Options, rng: random.Random) -> Options:
    """discovery reports most addresses late"""
    machines = range(options.nodes)
    some = tuple(tuple(other for other in machines if rng.random() < 1 / 4) for _ in machines)
    return replace(
        options,
        discovered=rng.choice((some, _only_a_hub(options, rng))),
        discovery_delay_ms=rng.choice((3_000, 20_000, 100_000)),
    )


@kind(1 / 3)
def new_ids(options: Options, rng: random.Random) -> Options:
    """running nodes take new replica ids while they serve gates"""
    return _with(options, rng, new_id=20)


def _only_a_hub(options: Options, rng: random.Random) -> tuple[tuple[int, ...], ...]:
    hub = rng.randrange(options.nodes)
    return tuple(() if index == hub else (hub,) for index in range(options.nodes))
