"""Plate keys: scripts, regions, the keys of version 0.1.0, and unreadable plates."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    Correct,
    ForgetPlate,
    RecordExit,
    Remove,
    Track,
    Where,
)
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit, Vehicle
from parkingd.core.cars.unmatched import unmatched_exits
from parkingd.core.events.kinds import Enter
from parkingd.core.plates.normalization import REGION_MARK, UNREAD_WORDS
from tests.support.rows import ROW_PLATE
from tests.support.scripted import Box, Stage

CYRILLIC, LATIN = "А 123 ВС 77", "A123BC77"
FIRST_KEY = "А123ВС77"
REQUEST = b"r" * 16


def inside(box: Box) -> list[str]:
    return sorted(stay.plate for stay in box.node.state.stays.all_visible())


def of(plate: str, region: str) -> str:
    return f"{plate}{REGION_MARK}{region}"


def test_a_plate_in_two_scripts_is_one_car() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    assert a.ask(Track(CYRILLIC, 1, None), Entry).plate == LATIN
    assert b.ask(AskToEnter(LATIN, 2, REQUEST), Decision).reason == "already_inside"
    found = b.ask(Where(CYRILLIC), Vehicle)
    assert (found.inside, found.texts) == (True, ((0, CYRILLIC),))
    assert b.ask(RecordExit(LATIN, 1, None), Exit).matched == "exact"
    assert inside(a) == inside(b) == []


def test_a_stay_recorded_by_0_1_0_is_found_and_keeps_its_key() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    stored_by_0_1_0(a, FIRST_KEY, REQUEST)
    stored_by_0_1_0(a, "ابح١٢٣٤")
    assert a.ask(Track(CYRILLIC, 1, REQUEST), Entry).warnings == ("repeated",)
    assert b.ask(Where(LATIN), Vehicle).rows[0][ROW_PLATE] == FIRST_KEY
    assert b.ask(Track(LATIN, 2, None), Entry).warnings == ("missed_exit",)
    assert len(inside(b)) == 2
    assert b.ask(RecordExit(LATIN, 1, None), Exit).matched == "exact"
    assert b.ask(Remove("ابح 1234", None, None), Change).closed
    assert inside(a) == inside(b) == []
    assert a.node.state.checksum() == b.node.state.checksum()


def test_one_exit_closes_the_stays_that_two_versions_recorded_for_a_car() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    stage.auto_deliver = False
    a.ask(Track(LATIN, 1, None), Entry)
    stored_by_0_1_0(b, FIRST_KEY)
    stage.auto_deliver = True
    stage.pass_ms(5_000)
    assert len(inside(a)) == 2
    a.ask(RecordExit(CYRILLIC, 1, None), Exit)
    stage.pass_ms(1_000)
    assert inside(a) == inside(b) == []
    assert a.node.state.checksum() == b.node.state.checksum()


def test_a_region_distinguishes_equal_plates_and_a_plate_without_one_matches() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    stage.pass_ms(5_000)
    a.ask(Track(of("ABC 123", "CA"), 1, None), Entry)
    assert a.ask(AskToEnter(of("ABC123", "NV"), 1, REQUEST), Decision).decision == "admitted"
    assert inside(a) == [of("ABC123", "CA"), of("ABC123", "NV")]
    assert len(a.ask(Where("ABC123"), Vehicle).rows) == 2
    assert len(a.ask(Where(of("ABC123", "NV")), Vehicle).rows) == 1
    assert a.ask(RecordExit(of("ABC123", "NV"), 1, None), Exit).matched == "exact"
    assert a.ask(RecordExit("ABC-123", 1, None), Exit).matched == "exact"
    assert inside(a) == []
    a.ask(Track("ABC123", 1, None), Entry)
    assert a.ask(RecordExit(of("ABC123", "CA"), 1, None), Exit).matched == "exact"
    assert inside(a) == []


@pytest.mark.parametrize("text", ["", "???", "AB?123", "-", "A" * 40, "\ufffd\ufffd"])
def test_each_unreadable_plate_is_a_separate_car_and_keeps_its_text(text: str) -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    first, second = (a.ask(Track(text, 1, None), Entry) for _ in range(2))
    assert first.warnings == second.warnings == ("unreadable",)
    assert inside(b) == sorted((first.plate, second.plate))
    assert [a.node.state.stays.visible(it.plate)[0].extra.raw for it in (first, second)] == [
        text
    ] * 2  # type: ignore[index]
    left = b.ask(RecordExit(text, 1, REQUEST), Exit)
    assert (left.matched, left.warnings) == ("exact", ("unreadable",))
    assert left.plate == first.plate, "it has been inside for longest"
    assert a.ask(RecordExit(text, 1, REQUEST), Exit).warnings == ("repeated", "unreadable")
    assert not unmatched_exits(a.node.state.stays, 0)
    assert a.ask(RecordExit(second.plate, 1, None), Exit).matched == "exact"


def stored_by_0_1_0(box: Box, key: str, request: bytes | None = None) -> None:
    """Record an entry under exactly this key."""
    box.node._shared.replica.mint(Enter(key, 1, request), box.now.wall_ms)
    box.tick()


@pytest.mark.parametrize("key", [*sorted(UNREAD_WORDS), f"{REGION_MARK}AB1", FIRST_KEY])
def test_a_car_that_0_1_0_stored_under_a_word_is_found_corrected_removed_and_leaves(
    key: str,
) -> None:
    stage = Stage()
    (a,) = stage.found("a")
    stored_by_0_1_0(a, key)
    assert a.ask(Where(key), Vehicle).inside
    a.ask(Correct(key, "RIGHT1", None), Change)
    stored_by_0_1_0(a, key)
    a.ask(Remove(key, None, None), Change)
    stored_by_0_1_0(a, key)
    unread = a.ask(Track("?", 1, None), Entry).plate
    left = a.ask(RecordExit(key, 1, REQUEST), Exit)
    assert (left.plate, left.matched) == (key, "exact")
    assert inside(a) == [unread, "RIGHT1"]


def test_a_retry_of_a_request_that_0_1_0_recorded_under_a_word_adds_no_car() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    stored_by_0_1_0(a, "UNKNOWN", REQUEST)
    assert a.ask(Track("unknown", 1, REQUEST), Entry).warnings == ("repeated",)
    other = a.ask(Track("unknown", 2, b"o" * 16), Entry).plate
    a.exit("unknown", b"x" * 16)
    assert a.ask(RecordExit("unknown", 1, b"x" * 16), Exit).warnings == ("repeated",)
    assert inside(a) == [other]


def test_two_cars_of_0_1_0_whose_plates_look_alike_are_removed_one_by_one() -> None:
    stage = Stage()
    (a,) = stage.found("a")
    stored_by_0_1_0(a, LATIN)
    stage.pass_ms(1_000)
    stored_by_0_1_0(a, FIRST_KEY)
    a.ask(Remove(CYRILLIC, None, None), Change)
    assert inside(a) == [LATIN]


def test_journal_lines_have_the_text_of_a_plate_until_it_is_forgotten() -> None:
    stage = Stage()
    a, b = stage.found("a", "b")
    stage.pass_ms(5_000)
    a.track("KA-PI 314")
    a.track(CYRILLIC)
    a.ask(AskToEnter(CYRILLIC, 2, REQUEST), Decision)
    a.exit(CYRILLIC)
    lines = [line for box in (a, b) for line in box.journal if line.plate is not None]
    assert {(line.type, line.plate, dict(line.detail).get("text")) for line in lines} == {
        ("entered", "KAPI314", None),
        *((type_, LATIN, CYRILLIC) for type_ in ("entered", "denied", "exited")),
    }
    a.ask(ForgetPlate(LATIN), Change)
    stage.pass_ms(1_000)
    for box in (a, b):
        lines = box.journal
        for erased in (each for batch in box.batches for each in batch.journal_erased):
            lines = [erased.without(line) for line in lines]
        assert CYRILLIC not in repr(lines)
