"""The incremental counts of the groups equal a full recount, whatever happens in whatever order."""

from collections import Counter
from random import Random

import pytest

from parkingd.core.events.erased import erased_event, erased_key, erasure_register
from parkingd.core.events.kinds import (
    ACCESS_ALLOWED,
    ACCESS_NONE,
    Body,
    Correction,
    Enter,
    Event,
    Exit,
    Listing,
    Removal,
    Setting,
)
from parkingd.core.events.records import dot_of
from parkingd.core.events.terms import NO_TERMS, Terms, group_key
from parkingd.core.lot.groups import group_register, group_value, limit_register
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.state.lot_state import LotState, stay_of

pytestmark = pytest.mark.slow

PLATES = ("KA1", "KA2", "KA3", f"KA1{REGION_MARK}D", f"KA1{REGION_MARK}F", f"KA2{REGION_MARK}D")
GROUPS = ("staff", "Staff", "season", "")


def recount(state: LotState, now_ms: int) -> Counter[str]:
    found: Counter[str] = Counter()
    permits: set[str] = set()
    for stay in sorted(state.stays.all_visible(), key=lambda it: it.time):
        plate = state.stays.stays_of(stay.plate)[-1].plate
        entry = state.rights_of(plate, now_ms).in_effect
        if entry is None or (permit := entry.terms.permit.lower()) in permits:
            continue
        permits |= {permit} - {""}
        if entry.group:
            found[group_key(entry.group)] += 1
    return found


def recount_places(state: LotState, now_ms: int) -> Counter[str]:
    """Each permit takes one place, and so does each plate without a permit."""
    groups: dict[str, str] = {}
    for stay in sorted(state.stays.all_visible(), key=lambda it: it.time):
        rights = state.rights_of(state.stays.stays_of(stay.plate)[-1].plate, now_ms)
        if rights.entry and rights.has_ticket:
            user = rights.permit or state.stays.slot_key(stay.plate)
            groups.setdefault(user, group_key(rights.entry.group))
    return Counter(groups.values())


def a_change(state: LotState, rng: Random) -> Body:
    plate, group, cause = rng.choice(PLATES), rng.choice(GROUPS), rng.randbytes(16)
    stays = tuple(dot_of(stay) for stay in state.stays.stays_of(plate) if rng.random() < 0.7)
    stored = state.plate_list.view(plate).stored
    listed = tuple(dot_of(entry) for entry in stored if rng.random() < 0.7)
    until = rng.choice((None, rng.randrange(100)))
    terms = rng.choice(
        (NO_TERMS, Terms(rng.randrange(100), permit=rng.choice(("", "p", "P", "q"))))
    )
    retried = bytes([rng.randrange(8)] * 16)
    bodies: dict[Body, float] = {
        Enter(plate, 1, rng.choice((cause, retried)), stays): 6,
        Exit(plate, 1, cause, stays, rng.choice(((), (retried,)))): 2,
        Removal(plate, cause, stays): 1,
        Correction(plate, stays, rng.choice(PLATES), 1, retried, cause, 5): 1,
        Listing(plate, ACCESS_ALLOWED, listed, until, group, "", terms): 4,
        Listing(plate, ACCESS_NONE, listed): 1,
        Setting(group_register(group), group_value(group, rng.randrange(4)), None): 2,
        Setting(limit_register(group), group_value(group, rng.choice((0, 1, 2, "none"))), None): 1,
        Setting(erasure_register(erased_key(plate)), 1, None): 0.3,
    }
    return rng.choices(list(bodies), list(bodies.values()))[0]


@pytest.mark.parametrize("first_seed", [0, 100, 200])
def test_the_counts_equal_a_recount(first_seed: int) -> None:
    for seed in range(first_seed, first_seed + 20):
        rng, state, now_ms = Random(seed), LotState(), 0
        for seq in range(1, 120):
            event = Event(1, seq, (seq + rng.randrange(9)) * 128 + seq, a_change(state, rng))
            event = erased_event(event, state.stays.erased)
            stay = stay_of(event)
            if stay is not None and event.body == Enter(stay.plate, 1, event.body.cause):
                state.enter_many([stay])
            else:
                state.apply(event)
            now_ms = max(0, now_ms + rng.randrange(-4, 7))
            is_read = rng.random() >= 0.4  # Changes pile up between two readings.
            if is_read and (state.metadata.has_groups or state.metadata.limits):
                check(state, now_ms, f"seed {seed}, event {seq}")


def check(state: LotState, now_ms: int, where: str) -> None:
    groups, inside = state.group_spaces(now_ms), recount(state, now_ms)
    assert groups.inside == inside, where
    for row in state.limit_rows(now_ms):
        key = group_key(row.group)
        assert row.used + row.beyond + row.freed == recount_places(state, now_ms)[key], where
        inside[key] = min(inside[key], row.limit)
    rows = [(name, spaces, inside[group_key(name)]) for name, spaces in state.metadata.group_spaces]
    assert list(groups.rows) == rows, where
    for name in GROUPS:
        others = [row.left for row in groups.rows if group_key(row.group) != group_key(name)]
        own = sum(row.left for row in groups.rows) - sum(others)
        assert groups.room(name) == min(state.free, max(own, state.free - sum(others))), where
        kept = groups.kept_from(name) or (0, 0)
        assert kept[:2] == (sum(others), sum(map(bool, others))), where
