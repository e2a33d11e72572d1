"""The fault model: what a seed of each tier draws. `Tier` says what is checked in it.

Swarm testing: a seed has only some of the worlds and kinds of faults, because one that is always
present can mask the bugs that the others would find. Each has its own random generator, so it does
not affect the draws of the others.
"""

import random
from collections.abc import Collection
from dataclasses import replace
from typing import Final

from tests.sim.faults.kinds import KINDS, ONLY_IN_STORMS
from tests.sim.options import Choice, Options, Streams, Tier
from tests.sim.worlds import ALONE, WORLDS

CALM_MS: Final = 15_000
"""The time between two episodes. Clock repair, the slowest recovery, begins after 10 s."""

SITE_KINDS: Final = tuple(it for it in KINDS if it not in ONLY_IN_STORMS)

SHARE_KINDS: Final = ("partitions", "broken-links", "restarts", "pauses")
"""The kinds under which every minted admission survives, so that the checker of P7 can count."""


def names_in(tier: Tier) -> list[str]:
    """The worlds and kinds of faults that a seed of this tier can have."""
    kinds = {Tier.EXACT: (), Tier.SITE: SITE_KINDS, Tier.STORM: KINDS}[tier]
    return [*(it for it in WORLDS if ALONE.get(it, tier) is tier), *kinds]


def draw(tier: Tier, seed: int, named: Collection[str] = (), nodes: int | None = None) -> Options:
    """The options of this seed. They include the named worlds and kinds of faults."""
    streams = Streams(tier, seed)

    def drawn(choices: dict[str, Choice]) -> list[str]:
        names = (it for it in names_in(tier) if it in choices)
        return [
            it
            for it in names
            if it in named or streams.stream(it).random() < choices[it].probability
        ]

    worlds, kinds = drawn(WORLDS), drawn(KINDS)
    alone = [it for it in worlds if it in ALONE and (it in named or not named)]
    worlds = alone[:1] or [it for it in worlds if it not in ALONE]
    if tier is Tier.SITE:
        kinds = _one_or_two(SHARE_KINDS if alone else SITE_KINDS, named, streams.stream("kinds"))
    options = _timed(_site(tier, seed, tuple(kinds)), streams.stream("episodes"))
    options = replace(options, nodes=nodes or options.nodes)
    for name in (*worlds, *kinds):
        options = (WORLDS | KINDS)[name].enable(options, streams.stream(f"enable/{name}"))
    return replace(options, worlds=tuple(worlds))


def _one_or_two(kinds: tuple[str, ...], named: Collection[str], rng: random.Random) -> list[str]:
    chosen, count = {it for it in kinds if it in named}, rng.choice((1, 2))
    while len(chosen) < count:
        chosen.add(rng.choice(kinds))
    return [it for it in KINDS if it in chosen]


def _site(tier: Tier, seed: int, kinds: tuple[str, ...]) -> Options:
    """The machines, the network and the cars that every seed has."""
    rng, is_storm = Streams(tier, seed).stream("options"), tier is Tier.STORM
    nodes = rng.choices((2, 3, 4, 5), (2, 5, 2, 1))[0]
    if not is_storm:
        nodes = rng.choices((3, 4, 5), (7, 2, 1))[0] if seed % 2 else 2
    return Options(
        tier=tier,
        seed=seed,
        kinds=kinds,
        nodes=nodes,
        delay_ms=rng.choice((0, 1, 1, 5, 30 if is_storm else 2)),
        delay_mean_ms=rng.choice((0, 1, 2, 10, 60 if is_storm else 0)),
        commit_ms=rng.choice((1, 4, 10)),
        skew_ms=0 if tier is Tier.EXACT else rng.choice((0, 50, 300, 900)),
        drift_ppm=0 if tier is Tier.EXACT else rng.choice((0, 500, 500)),
        log_events_max=rng.choice((8, 20, 60)) if rng.random() < 1 / 2 else 1_000_000,
        gates=rng.choice((1, 2, 3, 4, 4, 6, 12)),
        spaces=rng.choice((5, 15, 100, 100)),
        cars=rng.choice((4, 10, 15, 25)),
        stay_mean_ms=rng.choice((2_000, 6_000, 15_000)),
        request_fraction=rng.choice((0.0, 0.3, 0.3, 0.8)),
        missed_exit=rng.choice((0.0, 0.05, 0.2)),
        misread=rng.choice((0.05, 0.1, 0.4)),
        client_wait_ms=rng.choice((500, 2_000, 4_000)) if is_storm else 4_000,
        to_all_nodes=rng.random() < (1 / 2 if tier is Tier.EXACT else 1 / 5),
    )


def _timed(options: Options, rng: random.Random) -> Options:
    """Add the episodes of faults, and the end of the traffic."""
    if options.tier is Tier.EXACT:
        return replace(options, busy_ms=40_000)
    if options.is_storm:
        return replace(options, episodes=((0, 70_000),), busy_ms=62_000)
    lengths_ms = [rng.randrange(6_000, 16_000) for _ in range(2)]
    if "power-cut" in options.kinds or rng.random() < 1 / 3:
        lengths_ms = [*lengths_ms[: "lots" in options.kinds], 28_000]
    episodes, begin_ms = [], rng.randrange(10_000, 16_000)
    for length_ms in lengths_ms:
        episodes.append((begin_ms, begin_ms + length_ms))
        begin_ms += length_ms + CALM_MS
    return replace(options, episodes=tuple(episodes), busy_ms=episodes[-1][1] + 3_000)
