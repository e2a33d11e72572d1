"""The tombstones and the exits that the estimate works with."""

import pytest

from parkingd.core.cars.stays import Stays
from parkingd.core.count.replicated_facts import (
    TOMBSTONES_KEPT,
    earlier_tombstones,
    kept_tombstones,
)
from parkingd.core.count.visits import EvidenceSettings, evidence_of
from parkingd.core.events.kinds import MATCHED_EXACT, MATCHED_NONE
from parkingd.core.events.records import Stay, StayExtra, Tombstone, removal_tombstone
from parkingd.core.time.hybrid import from_ms
from tests.support.counted_lot import PLATES, UNREAD
from tests.support.limited_lot import FULL, Company

READING = EvidenceSettings(horizon=0, reread=from_ms(10), has_kinds=True)


def exit_at(ms, since_ms=None, gate=2):
    matched = MATCHED_NONE if since_ms is None else MATCHED_EXACT
    return Tombstone(ms, 1, from_ms(ms), "KA1", gate, None, (), matched, since_ms)


def evidence(*records):
    stays = Stays()
    for record in records:
        stays.restore(record)
    return evidence_of(stays, "KA1", READING, has_ticket=False)


@pytest.mark.parametrize(
    ("first", "second", "ends_ms"),
    [
        (exit_at(100), exit_at(105), [100]),
        (exit_at(100), exit_at(105, since_ms=50), [105]),
        (exit_at(100), exit_at(105, gate=3), [100, 105]),
        (exit_at(100), exit_at(111), [100, 111]),
    ],
)
def test_two_records_of_one_exit_count_once_and_the_matched_one_wins(first, second, ends_ms):
    assert [it.end for it in evidence(first, second)] == list(map(from_ms, ends_ms))


@pytest.mark.parametrize(("since_ms", "start"), [(None, from_ms(100) + 1), (50, from_ms(50))])
def test_a_visit_starts_with_its_entry_unless_the_stay_names_another_time(since_ms, start):
    stay = Stay(1, 2, from_ms(100) + 1, "KA1", 1, None, StayExtra(since=since_ms))
    assert [it.start for it in evidence(stay)] == [start]


def test_of_the_old_exits_only_that_of_a_car_counted_by_hand_is_kept():
    before, counted = exit_at(20, since_ms=10), exit_at(40, since_ms=30)
    latest = [exit_at(101 + it, since_ms=100 + it) for it in range(TOMBSTONES_KEPT)]
    assert kept_tombstones([before, counted, *latest], from_ms(35)) == {counted, *latest}


def test_a_new_exit_may_keep_only_the_past_exits_that_hide_no_stay():
    stays = Stays()
    exits = [exit_at(10), exit_at(30), exit_at(50)]
    for tombstone in (*exits, removal_tombstone((1, 60), "KA1", (b"r" * 16,), 60)):
        stays.add_tombstone(tombstone)
    assert earlier_tombstones(stays, "KA1", from_ms(30)) == exits[:2]
    stays.add_stay(Stay(1, 2, from_ms(20), "KA1", 1, None))
    assert earlier_tombstones(stays, "KA1", from_ms(30)) == exits[:1]


@pytest.mark.slow
def test_a_misreading_that_a_visitor_has_taken_frees_no_place_of_a_group():
    lot = Company(1, count="likely", policy="forgiving")
    lot.come(PLATES[0], "ZZTOP1")
    lot.leave("KXPI374", "DLV4471")
    assert lot.reasons(PLATES[1]) == [FULL]
    lot.leave(UNREAD)
    unreadable, readable = lot.a.node.state.count.current().unexplained_exits
    assert (len(unreadable), [it.plate for it in readable]) == (1, ["DLV4471"])
