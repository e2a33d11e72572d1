"""The lookups of stays by plate and by cause, and the effects that removed records leave."""

from parkingd.core.cars.old_tombstones import oldest_tombstones
from parkingd.core.cars.stay_table import STALE_ORDER_ENTRIES_MAX
from parkingd.core.cars.stays import Stays
from parkingd.core.events.erased import erased_key
from parkingd.core.events.kinds import MATCHED_EXACT
from parkingd.core.events.records import Stay, Tombstone, removal_tombstone, stay_effect
from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.time.ids import HYBRID_MAX

FIRST, SECOND, THIRD = (bytes([number]) * 16 for number in range(3))


def stay(seq, plate, cause=None):
    return Stay(seq, 1, seq, plate, 1, cause)


def exit_of(seq, plate, *causes):
    return Tombstone(seq, 1, seq, plate, 1, None, causes, MATCHED_EXACT, None)


def holding(*records):
    stays = Stays()
    for record in records:
        stays.restore(record)
    return stays


def test_stays_that_share_their_plate_are_listed_last():
    stays = holding(stay(1, "KA1"), stay(2, "KA1"), stay(3, "KB1"), stay(4, "KC1"))
    assert [it.seq for it in stays.all_stays()] == [3, 4, 1, 2]


def test_an_erased_key_is_the_same_plate_as_its_own_and_no_other():
    stays, erased = Stays(), stay(1, erased_key("KA1"))
    stays.add_stay(erased)
    assert stays.have_same_plate(erased, stay(2, "KA1"))
    assert not stays.have_same_plate(erased, stay(2, "KB1"))


def test_a_plate_that_came_again_after_its_erasure_is_listed_by_its_text():
    stays = Stays()
    stays.erase({erased_key("KA1"): 1})
    stays.add_stay(stay(2, "KA1"))
    assert stays.entry_plates() == ["KA1"]


def test_only_a_request_with_several_stays_is_a_shared_cause():
    stays = holding(stay(1, "KA1", FIRST), stay(2, "KA1", FIRST), stay(3, "KB1", SECOND))
    assert stays.shared_causes() == [FIRST]


def test_an_exit_and_a_removal_each_end_the_requests_that_they_name():
    stays = holding(exit_of(1, "KA1", FIRST), removal_tombstone((1, 2), "KB1", (SECOND,), 5))
    ended = [it for it in (FIRST, SECOND, THIRD) if stays.is_ended_or_corrected(it)]
    assert ended == [FIRST, SECOND]
    assert [it for it in (FIRST, SECOND, THIRD) if stays.is_outside("KC1", it, 9)] == [THIRD]


def test_only_a_request_that_an_exit_has_named_is_a_closed_cause():
    stays = holding(stay(1, "KA1", FIRST), stay(2, "KB1", SECOND), exit_of(3, "KA1", FIRST))
    assert stays.closed_causes() == [FIRST]


def test_a_dot_does_not_name_the_record_of_another_origin_with_the_same_number():
    own = stay(1, "KA1")
    stays = holding(own, own._replace(origin=2))
    assert stays.drop("KA1", (2, 1))
    assert stays.stays_of("KA1") == (own,)


def test_a_spelling_is_forgotten_with_its_last_stay():
    plate = f"KA1{REGION_MARK}D"
    stays = holding(stay(1, plate))
    assert stays.spellings("KA1") == (plate,)
    stays.drop(plate, (1, 1))
    assert stays.spellings("KA1") == ()


def test_the_plates_with_several_tombstones_are_found():
    stays = holding(exit_of(1, "KA1"), exit_of(2, "KB1"), exit_of(3, "KB1"))
    assert stays.keys_with_several_tombstones() == ["KB1"]


def test_an_old_tombstone_is_still_found_after_the_index_has_been_compacted():
    stays = holding(old := exit_of(1, "KA1"))
    for seq in range(2, STALE_ORDER_ENTRIES_MAX + 10):
        stays.add_tombstone(exit_of(seq, "KB1"))
        stays.drop("KB1", (1, seq))
    assert len(stays.tombstone_order[1]) < 10
    assert oldest_tombstones(stays, HYBRID_MAX, 10) == [old]


def test_only_a_stay_with_a_request_id_leaves_an_effect():
    stays, requested = Stays(), stay(1, "KA1", FIRST)
    left = Tombstone(3, 1, 3, "KC1", 1, SECOND, (), MATCHED_EXACT, None)
    for record in (requested, stay(2, "KB1"), left):
        stays.remember_record(record)
    assert stays.requests == {FIRST: stay_effect(requested)}
