"""Worlds: the workloads and settings that a seed may have besides its cars.

None is a fault, but the worlds with a barrier add faults of its own to an episode.
"""

import random
from dataclasses import replace
from typing import Final

from tests.sim.options import Choice, Options, Tier, registrar

WORLDS: Final[dict[str, Choice]] = {}
world = registrar(WORLDS)

ALONE: Final = {"rush": Tier.EXACT, "shares": Tier.SITE}
"""The worlds that count admissions, which other worlds would disturb, each with its only tier."""


@world(1 / 10)
def rush(options: Options, _: random.Random) -> Options:
    """more cars request entry at once than there are spaces"""
    spaces = min(options.spaces, 15)
    return replace(
        options, rush=True, cars=25, spaces=spaces, request_fraction=1.0, missed_exit=0.0
    )


@world(1 / 8)
def shares(options: Options, rng: random.Random) -> Options:
    """as `rush`, and each side of a partition leaves the other its share"""
    options = replace(rush(options, rng), share=True)
    return rng.choice((options, replace(options, spaces=50, cars=90, stay_mean_ms=120_000)))


@world(1 / 2)
def twins(options: Options, rng: random.Random) -> Options:
    """two cars with one plate enter at two gates"""
    return replace(options, twins=rng.choice((1, 4)))


@world(1 / 2)
def messy(options: Options, rng: random.Random) -> Options:
    """a few plates receive arbitrary entries, exits, corrections and removals"""
    return replace(
        options,
        messy=rng.choice((1, 3, 8)),
        messy_every_ms=rng.choice((400, 1_000, 3_000)),
        turned=rng.random() < 1 / 3,
    )


@world(1 / 4)
def removals(options: Options, rng: random.Random) -> Options:
    """operators record absent cars and remove them again"""
    return replace(options, typed_every_ms=rng.randrange(1_000, 8_000))


@world(1 / 4)
def lists(options: Options, rng: random.Random) -> Options:
    """parked cars and past entries and exits are imported while cars enter and leave"""
    return replace(options, imports=rng.choice((1, 2)), lists_every_ms=rng.randrange(4_000, 12_000))


@world(1 / 6)
def gates(options: Options, rng: random.Random) -> Options:
    """operators change the number of gates"""
    return replace(options, set_gates_every_ms=rng.randrange(10_000, 30_000))


@world(1 / 3)
def turns(options: Options, _: random.Random) -> Options:
    """several messages, requests and facts reach a node before its effects are executed"""
    return replace(options, turns=True)


@world(1 / 6)
def erasures(options: Options, rng: random.Random) -> Options:
    """plates are erased while their cars enter and leave"""
    return replace(options, forget_every_ms=rng.choice((500, 2_000, 8_000)))


@world(1 / 4)
def cameras(options: Options, rng: random.Random) -> Options:
    """cameras post to any node, and some of their plates are erased"""
    return replace(options, camera_every_ms=rng.choice((600, 2_000)))


@world(1 / 6)
def access(options: Options, rng: random.Random) -> Options:
    """operators add, reset and remove tokens and accounts at any node"""
    return replace(options, access_every_ms=rng.choice((500, 2_000)))


@world(1 / 6)
def devices(options: Options, rng: random.Random) -> Options:
    """operators add, change and remove the tables of devices, also at two nodes at once"""
    return replace(options, devices_every_ms=rng.choice((1_000, 3_000, 10_000)))


@world(1 / 4)
def listings(options: Options, rng: random.Random) -> Options:
    """the list of known plates changes while cars enter and leave"""
    return replace(options, list_every_ms=rng.choice((400, 1_000, 4_000)))


@world(1 / 4)
def permits(options: Options, rng: random.Random) -> Options:
    """permits are sold and shared, plates are misread, and at times only known plates may enter"""
    return replace(options, permit_every_ms=rng.choice((400, 800)))


@world(1 / 8)
def limits(options: Options, _: random.Random) -> Options:
    """as `permits`, and their group has a limit"""
    return replace(options, permit_every_ms=300, has_limits=True)


@world(1 / 16)
def tagged(options: Options, _: random.Random) -> Options:
    """as `permits`, and holders come and go by tag or by plate"""
    return replace(options, permit_every_ms=300, has_tags=True)


@world(1 / 5)
def timetables(options: Options, rng: random.Random) -> Options:
    """as `permits`, and gates and admission follow hours, and modes end"""
    return replace(
        options,
        permit_every_ms=300,
        timetable_every_ms=rng.choice((1_500, 4_000)),
        busy_ms=max(options.busy_ms, 50_000),  # The first full minute is at 40 s.
    )


@world(1 / 2)
def readings(options: Options, _: random.Random) -> Options:
    """cameras read a car twice, at the entry and at the exit"""
    return replace(options, read_again=0.5, request_fraction=min(options.request_fraction, 0.3))


@world(1 / 3)
def passages(options: Options, rng: random.Random) -> Options:
    """cameras send several messages about a car: corrections, reversals and second readings"""
    return replace(options, passage_every_ms=rng.randrange(1_500, 6_000))


@world(1 / 8)
def crowds(options: Options, rng: random.Random) -> Options:
    """nodes thin their heartbeats, as in a large cluster"""
    return replace(
        options,
        members_a_beat=rng.choice((0.2, 0.4, 1.0)),
        watchers=rng.choice((1, 1, 2)),
    )


@world(1 / 6)
def batches(options: Options, rng: random.Random) -> Options:
    """several track requests reach a node together, as they do in a busy daemon"""
    wait_ms = rng.choice((100, 250, 400))
    return replace(options, track_batch_ms=wait_ms, request_fraction=0.1, cars=2 * options.cars)


@world(1 / 6)
def hand_counts(options: Options, rng: random.Random) -> Options:
    """operators set the number of cars inside, too high or too low"""
    return replace(options, count_every_ms=rng.randrange(5_000, 40_000))


@world(1 / 3)
def past(options: Options, rng: random.Random) -> Options:
    """disks keep their journal lines and nodes copy them, while old lines expire"""
    if options.tier is Tier.EXACT:
        # P16 promises no exact peaks for contradictory requests, conflicts or a corrected count.
        options = replace(options, messy=0, twins=0, count_every_ms=0, devices_every_ms=0)
    return replace(options, keeps_lines=True, old_stays_every_ms=rng.choice((0, 4_000, 15_000)))


@world(1 / 3)
def barriers(options: Options, rng: random.Random) -> Options:
    """gate 1 has a barrier, which cameras and attendants open through several nodes"""
    return replace(
        options,
        devices_every_ms=0,  # That world removes the table of gate 1.
        lane_car_every_ms=rng.choice((1_500, 4_000)),
        hold_every_ms=rng.choice((0, 0, 30_000)),
        attended_fraction=rng.choice((0, 0.5)),
        has_lane_camera=rng.random() < 1 / 3,
    )


@world(1 / 12)
def observers(options: Options, _: random.Random) -> Options:
    """a further node is an observer"""
    return replace(options, nodes=options.nodes + 1, has_observer=True)


@world(1 / 60)
def stranded(options: Options, _: random.Random) -> Options:
    """gate 1 has a barrier and few cars, and disks, its owner or the links stall as one arrives"""
    return replace(
        options,
        devices_every_ms=0,
        lane_car_every_ms=15_000,  # The pulse for another car would free a stranded driver.
        cars=4,
        spaces=100,
        has_stalls=True,
    )
