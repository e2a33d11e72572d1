"""Worlds: ordinary misfortune that `options` does not draw, each behind its own name.

A world changes the options of a seed and draws from a generator of its own, so that the seeds of
all others stay what they are. ``--world NAME`` turns it on for every seed that is not calm. What
the product passes belongs into `PASSED`, and is then drawn in a third of all seeds.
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
        "addresses",
        "clocks",
        "crowds",
        "disks",
        "listings",
        "lists",
        "misreadings",
        "new-ids",
        "readings",
        "shares",
        "turns",
    }
)
"""Worlds that any seed may draw. The others are only drawn by their names. Of `late-requests` the
control socket drops what the world carries out."""

ALONE: Final = "shares"
"""A world that no other can be drawn with: what else goes wrong would let in cars that nobody
counted. It is drawn in a twelfth of all seeds."""

BOOT_ERRORS_MS: Final = (
    3_600_000,
    24 * 3_600_000,
    3_650 * 24 * 3_600_000,
    3_600_000 - EPOCH_MS,
    -21 * 24 * 3_600_000,
)
"""An hour (summer time), a day, ten years ahead; 1970, and what a disk last knew."""

Draw: TypeAlias = Callable[[Options, random.Random], Options]

WORLDS: Final[dict[str, Draw]] = {}
"""Name -> what it changes; the first line of its docstring is the help."""


def world(act: Draw) -> Draw:
    """Register a world under the name of its function."""
    WORLDS[act.__name__.replace("_", "-")] = act
    return act


def draw(seed: int, named: Collection[str] = ()) -> Options:
    """The options of this seed, in the named worlds and in some of those that are passed."""
    options = kind.draw(seed)
    if options.calm:
        return options
    streams = Streams(seed)
    for name, change in WORLDS.items():
        dice = streams.stream(f"world/{name}")
        is_drawn = dice.random() < (1 / 12 if name == ALONE else 1 / 3)
        if name == ALONE and named and name not in named:
            continue
        if name in named or (is_drawn and name in PASSED):
            options = change(options, dice)
            if options.calm or name == ALONE:
                break
    return options


@world
def rush(options: Options, _: random.Random) -> Options:
    """nothing goes wrong, and more cars come at once than there are spaces, as in some seeds of
    every world"""
    return kind.calmed(options)


@world
def lots(options: Options, dice: random.Random) -> Options:
    """groups out of reach found a lot each, run for long, and meet; cars cross between them"""
    count = 3 if options.nodes > 2 and dice.random() < 1 / 3 else 2
    groups = [*range(count), *(dice.randrange(count) for _ in range(options.nodes - count))]
    dice.shuffle(groups)
    return replace(
        options,
        lots=tuple(groups),
        apart_ms=dice.randrange(20_000, 100_000),
        late_ms=0,
    )


@world
def clocks(options: Options, dice: random.Random) -> Options:
    """clocks are wrong whenever a machine is switched on, and are put right later"""
    errors = [0] * options.nodes
    for _ in range(dice.choice((1, 1, 1, options.nodes))):
        errors[dice.randrange(options.nodes)] = dice.choice(BOOT_ERRORS_MS)
    joins_late = errors[-1] and not options.lots and dice.random() < 1 / 2
    return replace(
        options,
        boot_errors_ms=tuple(errors),
        boot_error_lasts_ms=dice.choice((3_000, 15_000, 60_000)) + dice.randrange(2_000),
        deviant_ms=0,
        jump_every_ms=0,
        late_ms=dice.randrange(5_000, 50_000) if joins_late else options.late_ms,
    )


@world
def disks(options: Options, dice: random.Random) -> Options:
    """disks hang, and are full when a machine starts"""
    return replace(
        options,
        hang_every_ms=dice.randrange(10_000, 60_000),
        start_full_every_ms=dice.randrange(20_000, 60_000),
    )


@world
def copies(options: Options, dice: random.Random) -> Options:
    """disks are set back to an older state, or cloned, and nothing shows it"""
    kind = dice.choice(("back", "clone", "both"))
    return replace(
        options,
        set_back_every_ms=0 if kind == "clone" else dice.randrange(15_000, 60_000),
        clone_every_ms=0 if kind == "back" else dice.randrange(25_000, 80_000),
    )


@world
def late_requests(options: Options, dice: random.Random) -> Options:
    """a process that stood still carries out what waited in its socket meanwhile"""
    return replace(
        options,
        late_requests=True,
        pause_every_ms=dice.randrange(5_000, 20_000),
        client_wait_ms=dice.choice((500, 2_000)),
        stay_mean_ms=2_000,
    )


@world
def turns(options: Options, _: random.Random) -> Options:
    """several messages, requests and reports reach a node before its effects are carried out"""
    return replace(options, turns=True)


@world
def addresses(options: Options, dice: random.Random) -> Options:
    """a start is told no address or only some, and of the others later, or of one and no other"""
    machines = range(options.nodes)
    if dice.random() < 1 / 2:
        hub = dice.choice(machines)
        told = tuple(() if index == hub else (hub,) for index in machines)
        return replace(options, told=told, restart_every_ms=0)
    told = tuple(tuple(other for other in machines if dice.random() < 1 / 4) for _ in machines)
    return replace(options, told=told, told_later_ms=dice.choice((3_000, 10_000, 20_000)))


@world
def blackout(options: Options, dice: random.Random) -> Options:
    """all lose power, and the one machine whose address the others are told comes back last"""
    told = tuple((0,) if index else () for index in range(options.nodes))
    options = replace(options, told=told, told_later_ms=0, restart_every_ms=0)
    return replace(
        options, blackout_ms=dice.randrange(30_000, 60_000), loss=0, partition_every_ms=0
    )


@world
def misreadings(options: Options, dice: random.Random) -> Options:
    """plates are misread and corrected, and cars recorded that never came and removed"""
    return replace(
        options,
        misread=0.5,
        asking=min(options.asking, 0.3),
        typed_every_ms=dice.randrange(1_000, 8_000),
        partition_every_ms=dice.randrange(5_000, 20_000),
    )


@world
def shares(options: Options, dice: random.Random) -> Options:
    """more cars come at once than there are spaces, and each side of a partition leaves the other
    its share"""
    return replace(
        kind.calmed(kind.draw(options.seed)),
        calm=False,
        share=True,
        partition_every_ms=dice.randrange(8_000, 40_000),
        link_every_ms=dice.choice((0, dice.randrange(6_000, 30_000))),
        pause_every_ms=dice.choice((0, dice.randrange(10_000, 60_000))),
    )


@world
def lists(options: Options, dice: random.Random) -> Options:
    """lists of what happened earlier are imported while cars come and go"""
    return replace(
        options,
        lists_every_ms=dice.randrange(2_000, 10_000),
        stay_mean_ms=6_000,
        deviant_ms=0,
        jump_every_ms=0,
    )


@world
def erasures(options: Options, dice: random.Random) -> Options:
    """plates are forgotten while their cars come and go"""
    return replace(options, forget_every_ms=dice.choice((500, 2_000, 8_000)))


@world
def turned(options: Options, _: random.Random) -> Options:
    """cars that leave are recorded as entries, and corrected"""
    return replace(options, turned=True, messy=max(options.messy, 3), messy_every_ms=500)


@world
def listings(options: Options, dice: random.Random) -> Options:
    """the list of known plates is changed while cars come and go"""
    return replace(options, list_every_ms=dice.choice((300, 1_000, 4_000)))


@world
def readings(options: Options, _: random.Random) -> Options:
    """cameras read a car twice, at the entry and at the exit"""
    return replace(options, read_again=0.5, asking=min(options.asking, 0.3))


@world
def crowds(options: Options, dice: random.Random) -> Options:
    """nodes leave heartbeats out, as they do among many members"""
    return replace(
        options,
        members_a_beat=dice.choice((0.2, 0.4, 1.0)),
        watchers=dice.choice((1, 1, 2)),
    )


@world
def new_ids(options: Options, dice: random.Random) -> Options:
    """running nodes take new replica ids while they serve gates"""
    return replace(options, new_id_every_ms=dice.randrange(4_000, 40_000))


@world
def batches(options: Options, dice: random.Random) -> Options:
    """several track requests reach a node together, as they do in a busy daemon"""
    wait_ms = dice.choice((100, 250, 400))
    return replace(options, track_batch_ms=wait_ms, asking=0.1, cars=3 * options.cars)
