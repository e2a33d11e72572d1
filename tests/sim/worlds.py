"""Worlds: named scenarios with faults and workloads that `options` does not draw.

A world changes the options of a seed. It has its own random generator, so it does not affect the
draws of other worlds. ``--world NAME`` enables it for every seed that is not calm. A world that the
product passes belongs in `PASSED`, and is then drawn in a third of all seeds.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Final, TypeAlias

from tests.sim import options as kind
from tests.sim.clock import EPOCH_MS
from tests.sim.options import Options, Streams

PASSED: Final[frozenset[str]] = frozenset(
    {
        "access",
        "addresses",
        "attendants",
        "barriers",
        "batches",
        "cameras",
        "clocks",
        "clones",
        "copies",
        "crowds",
        "disks",
        "hand-counts",
        "late-requests",
        "listings",
        "lists",
        "lots",
        "misreadings",
        "new-ids",
        "passages",
        "past",
        "permits",
        "readings",
        "shares",
        "goodbyes",
        "broken-links",
        "turns",
    }
)
"""The worlds that any seed may draw. The others run only when named."""

ALONE: Final = ("shares", "goodbyes", "bookkeeping")
"""Worlds that cannot be combined with others, because the faults of those would break their exact
counts. Each is drawn in a twelfth of all seeds.
"""

BOOT_ERRORS_MS: Final = (
    3_600_000,
    24 * 3_600_000,
    3_650 * 24 * 3_600_000,
    3_600_000 - EPOCH_MS,
    -21 * 24 * 3_600_000,
)
"""Ahead by an hour (summer time), a day or ten years; back in 1970, or at the last shutdown."""

Draw: TypeAlias = Callable[[Options, random.Random], Options]

WORLDS: Final[dict[str, Draw]] = {}
"""Name -> the function that changes the options. Its docstring is the help text."""


def world(act: Draw) -> Draw:
    """Register a world under the name of its function."""
    WORLDS[act.__name__.replace("_", "-")] = act
    return act


def draw(seed: int, named: Collection[str] = ()) -> Options:
    """The options of this seed, with the named worlds and a random selection of `PASSED`."""
    options = kind.draw(seed)
    if options.calm:
        return options
    streams = Streams(seed)
    for name, change in WORLDS.items():
        rng = streams.stream(f"world/{name}")
        is_drawn = rng.random() < (1 / 12 if name in ALONE else 1 / 3)
        if name in ALONE and named and name not in named:
            continue
        if name in named or (is_drawn and name in PASSED):
            options = change(options, rng)
            if options.calm or name in ALONE:
                break
    return options


@world
def rush(options: Options, _: random.Random) -> Options:
    """no faults, and more cars arrive at once than there are spaces, as in the calm seeds of every
    world
    """
    return kind.calmed(options)


@world
def lots(options: Options, rng: random.Random) -> Options:
    """partitioned groups each found a lot and merge much later; cars move between them"""
    count = 3 if options.nodes > 2 and rng.random() < 1 / 3 else 2
    groups = [*range(count), *(rng.randrange(count) for _ in range(options.nodes - count))]
    rng.shuffle(groups)
    return replace(
        options,
        lots=tuple(groups),
        apart_ms=rng.randrange(20_000, 100_000),
        late_ms=0,
    )


@world
def clocks(options: Options, rng: random.Random) -> Options:
    """clocks are wrong at every boot and are corrected later"""
    errors = [0] * options.nodes
    for _ in range(rng.choice((1, 1, 1, options.nodes))):
        errors[rng.randrange(options.nodes)] = rng.choice(BOOT_ERRORS_MS)
    joins_late = errors[-1] and not options.lots and rng.random() < 1 / 2
    return replace(
        options,
        boot_errors_ms=tuple(errors),
        boot_error_lasts_ms=rng.choice((3_000, 15_000, 60_000)) + rng.randrange(2_000),
        deviant_ms=0,
        jump_every_ms=0,
        late_ms=rng.randrange(5_000, 50_000) if joins_late else options.late_ms,
    )


@world
def disks(options: Options, rng: random.Random) -> Options:
    """disks hang, or are full when a machine starts"""
    return replace(
        options,
        hang_every_ms=rng.randrange(10_000, 60_000),
        start_full_every_ms=rng.randrange(20_000, 60_000),
    )


@world
def copies(options: Options, rng: random.Random) -> Options:
    """disks are rolled back or cloned, with no sign of it on the disk"""
    kind = rng.choice(("back", "clone", "both"))
    return replace(
        options,
        rollback_every_ms=0 if kind == "clone" else rng.randrange(15_000, 60_000),
        clone_every_ms=0 if kind == "back" else rng.randrange(25_000, 80_000),
    )


@world
def late_requests(options: Options, rng: random.Random) -> Options:
    """a resumed process finds requests whose clients have given up, by socket and by HTTP"""
    return replace(
        options,
        late_requests=True,
        pause_every_ms=rng.randrange(5_000, 20_000),
        client_wait_ms=rng.choice((500, 2_000)),
        stay_mean_ms=2_000,
    )


@world
def turns(options: Options, _: random.Random) -> Options:
    """several messages, requests and facts reach a node before its effects are executed"""
    return replace(options, turns=True)


@world
def addresses(options: Options, rng: random.Random) -> Options:
    """discovery reports some addresses late, or only the address of one node"""
    machines = range(options.nodes)
    if rng.random() < 1 / 2:
        hub = rng.choice(machines)
        discovered = tuple(() if index == hub else (hub,) for index in machines)
        return replace(options, discovered=discovered, restart_every_ms=0)
    discovered = tuple(tuple(other for other in machines if rng.random() < 1 / 4) for _ in machines)
    return replace(
        options, discovered=discovered, discovery_delay_ms=rng.choice((3_000, 10_000, 20_000))
    )


@world
def blackout(options: Options, rng: random.Random) -> Options:
    """all machines lose power, and the only node that discovery reports comes back last"""
    discovered = tuple((0,) if index else () for index in range(options.nodes))
    options = replace(options, discovered=discovered, discovery_delay_ms=0, restart_every_ms=0)
    return replace(options, blackout_ms=rng.randrange(30_000, 60_000), loss=0, partition_every_ms=0)


@world
def misreadings(options: Options, rng: random.Random) -> Options:
    """misread plates are corrected, and entries of absent cars are removed"""
    return replace(
        options,
        misread=0.5,
        request_share=min(options.request_share, 0.3),
        typed_every_ms=rng.randrange(1_000, 8_000),
        partition_every_ms=rng.randrange(5_000, 20_000),
    )


@world
def shares(options: Options, rng: random.Random) -> Options:
    """more cars arrive at once than there are spaces, and each side of a partition leaves the other
    its share
    """
    return replace(
        kind.calmed(kind.draw(options.seed)),
        calm=False,
        is_faultless=False,
        keeps_lines=False,
        share=True,
        partition_every_ms=rng.randrange(8_000, 40_000),
        link_every_ms=rng.choice((0, rng.randrange(6_000, 30_000))),
        pause_every_ms=rng.choice((0, rng.randrange(10_000, 60_000))),
    )


@world
def goodbyes(options: Options, rng: random.Random) -> Options:
    """a lot of 100 spaces fills under the rule share, while nodes are stopped or killed and start
    again in a partition
    """
    return replace(
        shares(options, rng),
        spaces=100,
        cars=170,
        stay_mean_ms=120_000,
        ephemeral=False,
        partition_every_ms=rng.choice((0, 40_000)),
        reboot_apart_every_ms=rng.randrange(4_000, 12_000),
    )


@world
def lists(options: Options, rng: random.Random) -> Options:
    """past entries and exits are imported while cars enter and leave"""
    return replace(
        options,
        lists_every_ms=rng.randrange(2_000, 10_000),
        stay_mean_ms=6_000,
        deviant_ms=0,
        jump_every_ms=0,
    )


@world
def erasures(options: Options, rng: random.Random) -> Options:
    """plates are erased while their cars enter and leave"""
    return replace(options, forget_every_ms=rng.choice((500, 2_000, 8_000)))


@world
def cameras(options: Options, rng: random.Random) -> Options:
    """cameras post to any node, and some of their plates are erased"""
    return replace(options, camera_every_ms=rng.choice((200, 600, 2_000)))


@world
def access(options: Options, rng: random.Random) -> Options:
    """operators add, reset and remove tokens and accounts at any node"""
    return replace(options, access_every_ms=rng.choice((300, 1_000, 3_000)))


@world
def devices(options: Options, rng: random.Random) -> Options:
    """operators add, change and remove the tables of devices, also at two nodes at once"""
    return replace(options, devices_every_ms=rng.choice((1_000, 3_000, 10_000)))


@world
def turned(options: Options, _: random.Random) -> Options:
    """exits are recorded as entries and then corrected"""
    return replace(options, turned=True, messy=max(options.messy, 3), messy_every_ms=500)


@world
def listings(options: Options, rng: random.Random) -> Options:
    """the list of known plates changes while cars enter and leave"""
    return replace(options, list_every_ms=rng.choice((300, 1_000, 4_000)))


@world
def permits(options: Options, rng: random.Random) -> Options:
    """permits are sold and shared, plates are misread, and at times only known plates may enter"""
    return replace(options, permit_every_ms=rng.choice((250, 600)))


@world
def readings(options: Options, _: random.Random) -> Options:
    """cameras read a car twice, at the entry and at the exit"""
    return replace(options, read_again=0.5, request_share=min(options.request_share, 0.3))


@world
def passages(options: Options, rng: random.Random) -> Options:
    """cameras send several messages about a car: corrections, reversals and second readings"""
    return replace(options, passage_every_ms=rng.randrange(1_500, 6_000))


@world
def crowds(options: Options, rng: random.Random) -> Options:
    """nodes thin their heartbeats, as in a large cluster"""
    return replace(
        options,
        members_a_beat=rng.choice((0.2, 0.4, 1.0)),
        watchers=rng.choice((1, 1, 2)),
    )


@world
def new_ids(options: Options, rng: random.Random) -> Options:
    """running nodes take new replica ids while they serve gates"""
    return replace(options, new_id_every_ms=rng.randrange(4_000, 40_000))


@world
def batches(options: Options, rng: random.Random) -> Options:
    """several track requests reach a node together, as they do in a busy daemon"""
    wait_ms = rng.choice((100, 250, 400))
    return replace(options, track_batch_ms=wait_ms, request_share=0.1, cars=3 * options.cars)


@world
def clones(options: Options, rng: random.Random) -> Options:
    """copies of disks boot in further machines while their originals run"""
    return replace(options, running_clone_every_ms=rng.randrange(15_000, 50_000))


@world
def broken_links(options: Options, rng: random.Random) -> Options:
    """single links break, or all but those of a chain or a star, while cars wait for decisions"""
    return replace(
        options,
        link_every_ms=rng.randrange(6_000, 30_000),
        topology_every_ms=rng.randrange(15_000, 40_000),
        request_share=max(options.request_share, 0.3),
        client_wait_ms=4_000,
    )


@world
def hand_counts(options: Options, rng: random.Random) -> Options:
    """operators set the number of cars inside, too high or too low"""
    return replace(options, count_every_ms=rng.randrange(5_000, 40_000))


@world
def barriers(options: Options, rng: random.Random) -> Options:
    """gate 1 has a barrier and is held open at times, its relay fails, its owner is cut off, and
    readings reach several nodes
    """
    if options.devices_every_ms:
        return options  # That world removes the table of gate 1.
    return replace(
        options,
        lane_car_every_ms=rng.choice((1_500, 4_000)),
        cut_owner_every_ms=rng.choice((0, 20_000)),
        hold_every_ms=rng.choice((0, 30_000)),
    )


@world
def attendants(options: Options, rng: random.Random) -> Options:
    """as `barriers`, and an attendant opens for half of the cars; each click reaches several
    nodes
    """
    return replace(barriers(options, rng), attended_share=0.5)


@world
def camera_lanes(options: Options, rng: random.Random) -> Options:
    """as `barriers`, and a camera reads each car a second time, under a similar plate"""
    return replace(barriers(options, rng), has_lane_camera=True)


@world
def stragglers(options: Options, rng: random.Random) -> Options:
    """as `barriers`, and one node after another receives no events, so that retries reach nodes
    which lack the first record of their id
    """
    return replace(barriers(options, rng), drop_events_every_ms=2_000, log_events_max=1_000_000)


@world
def calm_barriers(options: Options, rng: random.Random) -> Options:
    """gate 1 has a barrier, readings reach several nodes, and nothing fails"""
    calm = kind.calmed(kind.draw(options.seed))  # Without the faults of other worlds.
    return replace(calm, lane_car_every_ms=rng.choice((1_500, 4_000)))


@world
def past(options: Options, rng: random.Random) -> Options:
    """disks keep their journal lines and nodes copy them, while old lines expire"""
    return replace(options, keeps_lines=True, old_stays_every_ms=rng.choice((0, 4_000, 15_000)))


@world
def bookkeeping(options: Options, rng: random.Random) -> Options:
    """no faults, but corrections, removals, reversals, second readings and imports; the past
    must be exact
    """
    drawn = kind.draw(options.seed)
    options = replace(
        kind.calmed(drawn),
        calm=False,
        skew_ms=0,
        drift_ppm=0,
        churn_every_ms=0,
        leave_every_ms=0,
        request_share=0.3,
        spaces=drawn.spaces,
        missed_exit=drawn.missed_exit,
        imports=drawn.imports,
        misread=0.3,
        typed_every_ms=8_000,
    )
    return passages(readings(past(options, rng), rng), rng)
