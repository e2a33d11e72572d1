"""A stored list keeps its meaning, and no later write loses a block that it does not name."""

import json
import lzma
from collections import Counter
from functools import cache
from random import Random

import pytest

from parkingd.core.cars.key_entries import is_independent
from parkingd.core.plates.normalization import may_be_same_car
from tests.sim.stored_lists.__main__ import RECORDING
from tests.sim.stored_lists.histories import (
    KEYS,
    Replica,
    importable_version,
    meet,
    play,
    spellings,
)

VERSION = importable_version()
BLOCKED = [True, None, False, ""]


@cache
def recorded(part):
    return [it[part] for it in json.loads(lzma.decompress(RECORDING.read_bytes()))]


def opened(stored, origin=3, **options):
    return Replica(VERSION, origin, stored["events"], **options)


def expected(stored, since_ms=0):
    """The decisions of 0.8.0, except that a block now wins across regions."""
    for at_ms, decisions, blocked_keys in stored["moments"]:
        for key, decision in zip(KEYS, decisions, strict=True):
            is_blocked = any(may_be_same_car(key, it) for it in blocked_keys)
            if at_ms >= since_ms:
                yield key, at_ms, BLOCKED if is_blocked else decision


def tickets(replica, key, now_ms):
    entries = replica.state.plate_list.tickets(key, now_ms)
    return {it for it in entries if not it.is_denied and it.end > now_ms}


@pytest.mark.parametrize("part", ["stored", "mixed"])
def test_a_stored_list_is_decided_as_by_version_0_8_0(part):
    for seed, stored in enumerate(recorded(part)):
        replica = opened(stored)
        assert replica.state.plate_list.checksum == stored["checksum"], seed
        for key, at_ms, decision in expected(stored):
            assert replica.decide(key, at_ms) == decision, (seed, key, at_ms)


def test_only_lists_with_regions_have_the_intended_difference():
    differing = {
        seed
        for seed, stored in enumerate(recorded("stored"))
        if [it[2] for it in expected(stored)]
        != [it for _, own, _ in stored["moments"] for it in own]
    }
    assert differing
    assert all(len(spellings(seed)) > 1 for seed in differing)


@pytest.mark.parametrize("is_beside_old", [False, True])
def test_a_new_note_on_one_entry_changes_no_decision(is_beside_old):
    edit_count = 0
    for seed, stored in enumerate(recorded("stored")):
        replica, now_ms = opened(stored, is_beside_old=is_beside_old), stored["now_ms"]
        for entry in replica.state.plate_list.tickets(KEYS[0], now_ms)[:1]:
            values = [1, KEYS[0], *entry.known_values, [], entry.block_source]
            added = [*values[:5], "note", *values[6:], "add", entry.booked is not None]
            rows = [[*values, "drop"], added]
            replica.ask("list_rows", {"rows": rows}, now_ms)
            edit_count += len(replica.events) > len(stored["events"])
        for key, at_ms, decision in expected(stored, now_ms):
            assert replica.decide(key, at_ms) == decision, (seed, key, at_ms)
    assert edit_count > len(recorded("stored")) / 2


@pytest.mark.parametrize("is_beside_old", [False, True])
def test_a_ticket_lifts_no_block_and_an_accepted_block_denies(is_beside_old):
    seen = Counter()

    def write(replica, verb, args, now_ms):
        before = Replica(VERSION, 0, replica.events.values())
        refusal = replica.ask(verb, args, now_ms)
        moments, plate = replica.moments(rng, now_ms), args["plate"]
        if verb != "list_add" or "period_ms" in args:
            return
        if "access" not in args:
            blocked = [(key, at) for at in moments for key in KEYS if before.is_blocked(key, at)]
            seen["ticket beside a block"] += bool(blocked)
            assert all(replica.is_blocked(*it) for it in blocked), (seed, args)
            return
        if not is_beside_old:
            assert tickets(replica, plate, now_ms) == tickets(before, plate, now_ms), (seed, args)
        if not args.keys() & {"days", "hours", "merge"} and refusal != "usage":
            seen["plain block"] += 1
            start, end = args.get("valid_from_ms", 0), args.get("until_ms", 2**63)
            assert refusal is None, (seed, args)
            assert all(replica.is_blocked(plate, at) for at in moments if start <= at < end), seed

    for seed, stored in enumerate(recorded("stored")):
        rng = Random(seed)
        one, other = (opened(stored, it, is_beside_old=is_beside_old) for it in (3, 4))
        now_ms = play(rng, (one, other), spellings(seed), stored["now_ms"], write)
        entries = one.state.plate_list.entries.values()
        assert not (is_beside_old and any(map(is_independent, entries))), seed
        assert one.state.plate_list.checksum == other.state.plate_list.checksum, seed
        for at_ms in one.moments(rng, now_ms):
            assert [one.decide(it, at_ms) for it in KEYS] == [
                other.decide(it, at_ms) for it in KEYS
            ]
    assert min(seen["ticket beside a block"], seen["plain block"]) > 100


def test_no_concurrent_write_erases_a_block():
    for seed, stored in enumerate(recorded("mixed")):
        rng, now_ms = Random(seed), stored["now_ms"] + 1
        blocker, apart = opened(stored, 3), opened(stored, 4)
        blocker.ask("list_add", {"plate": KEYS[0], "access": "deny", "reason": "stolen"}, now_ms)
        now_ms = play(rng, (apart,), spellings(seed), now_ms)
        meet(blocker, apart)
        for at_ms in apart.moments(rng, now_ms):
            assert all(apart.is_blocked(it, at_ms) for it in KEYS), (seed, at_ms)
