"""Readings in which a camera marks one character as unknown."""

import pytest

from parkingd.carpark.api.commands import (
    AskToEnter,
    BackOut,
    CameraView,
    ForgetPlate,
    RecordExit,
    SetRule,
    Track,
)
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.core.plates.normalization import REGION_MARK, is_unreadable, partial_key
from parkingd.protocol.wire.messages import DelegatedRequest, EnterAsk, Passage
from tests.support.ruled_lots import enter, lot_with, put, seen_by_a_lane
from tests.support.watching import serves
from tests.unit.carpark.calls.lane_values import asked
from tests.unit.carpark.lanes.site import IN, OUT, Site

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("ab-1?30", "AB1?30"),
        ("*B1230", "?B1230"),
        ("mü 12\ufffd", "MÜ12?"),
        *((it, None) for it in ("AB1230", "A?1?30", "?", "A?1", "RFID12?4", "Ü" * 20 + "?")),
        (f"AB1230{REGION_MARK}D?", None),
    ],
)
def test_a_partial_key_lacks_exactly_one_character_of_a_plate(text: str, key: str | None) -> None:
    assert partial_key(text) == key


@pytest.mark.parametrize("admission", ["local", "strong"])
@pytest.mark.parametrize("posts", ["all", "in turn"])
@pytest.mark.parametrize("format_", ["hikvision", "platerecognizer"])
def test_a_holder_passes_once_in_each_direction(format_: str, posts: str, admission: str) -> None:
    site = Site(format_, "ab", posts, admission=admission)
    put(site.box, "AB1230")
    site.set("admit", "known")
    site.set("nearmatch", "damaged")
    for camera, inside in ((IN, ["AB1230"]), (OUT, [])):
        site.stage.pass_ms(15_000)
        for text in ("AB1?30", "?B1230", "AB130"):
            response = site.read(camera, text, 1)
            assert response.plate == "AB1230"
            assert "AB1230" not in seen_by_a_lane(response)
        assert site.inside == inside
    assert site.story == ["admitted", "exited"]
    assert dict(site.box.lines("admitted")[0].detail)["read_as"] == "AB1?30"


@pytest.mark.parametrize("posts", ["all", "in turn"])
@pytest.mark.parametrize(
    ("setting", "text", "score"),
    [
        ("off", "AB1?30", 0.9),
        ("look-alikes", "AB1?30", 0.9),
        ("on", "XY9?76", 0.9),
        ("on", "AB123?", 0.9),
        ("on", "AB??30", 0.9),
        ("on", "AB1?30", 0.1),
    ],
)
def test_without_a_match_a_camera_reports_an_unreadable_car(
    setting: str, text: str, score: float, posts: str
) -> None:
    site = Site(names="ab", posts=posts)
    for plate in ("AB1230", "AB1237"):
        put(site.box, plate)
    site.set("nearmatch", setting)
    assert [site.read(IN, text, 1, score=score).reason for _ in range(2)] == ["ok", "ok"]
    assert list(map(is_unreadable, site.inside)) == [True]
    site.read(OUT, text, 15, score=score)
    assert not site.inside


def test_without_a_match_the_request_of_a_program_is_invalid() -> None:
    (a,) = lot_with("a")
    put(a, "AB1230", is_denied=True)
    assert enter(a, "AB1?30").reason == "invalid_plate"
    a.ask(SetRule("nearmatch", "damaged", None), Change)
    assert [enter(a, it).reason for it in ("AB1?30", "XY9?76")] == ["plate_denied", "invalid_plate"]


def test_a_partial_reading_keeps_its_region() -> None:
    (a,) = lot_with("a", nearmatch="damaged")
    put(a, f"AB1230{REGION_MARK}DE")
    reasons = [enter(a, f"AB1?30{REGION_MARK}{it}").reason for it in ("FR", "DE")]
    assert reasons == ["invalid_plate", "ok"]


@pytest.mark.parametrize("passage", [None, Passage(b"p" * 16)])
@pytest.mark.parametrize(("old", "new"), [("off", "damaged"), ("damaged", "off")])
@pytest.mark.parametrize(
    ("kind", "answer"), [(AskToEnter, Decision), (Track, Entry), (RecordExit, Exit)]
)
def test_a_retry_keeps_its_plate_after_the_setting_has_changed(
    kind: type, answer: type, old: str, new: str, passage: Passage | None
) -> None:
    (a,) = lot_with("a", nearmatch=old)
    put(a, "AB1230")
    if kind is RecordExit:
        a.track("AB1230")
    command = kind("AB1?30", 1, bytes(16), passage=passage, view=CameraView(IN))
    first = a.ask(command, answer)
    assert is_unreadable(first.plate) == (old == "off")
    a.ask(SetRule("nearmatch", new, None), Change)
    assert a.ask(command, answer).plate == first.plate


@pytest.mark.parametrize("message", [EnterAsk, DelegatedRequest])
def test_a_node_that_ignores_the_partial_reading_gets_an_unreadable_plate(message: type) -> None:
    a, b = lot_with("a", "b", nearmatch="damaged")
    put(a, "AB1230")
    a.stage.pass_ms(1_000)
    gate = min(serves(a if message is EnterAsk else b))
    if message is DelegatedRequest:
        b.disk.fail("disk full")
    handle = b.submit(AskToEnter("AB1?30", gate, bytes(16), view=CameraView(IN)))
    a.stage.pass_ms(4_000)
    assert b.answer(handle).plate == "AB1230"
    assert {asked(it).plate for it in b.has_sent(message)} == {"NOPLATE"}


def test_forget_erases_the_partial_readings_that_counted_as_the_plate() -> None:
    (a,) = lot_with("a", nearmatch="damaged")
    put(a, "AB1230")
    enter(a, "AB1?30")
    assert a.ask(BackOut("AB1?30", 1, None), Change).created
    a.ask(ForgetPlate("AB1230"), Change)
    a.stage.pass_ms(2_000)
    (erasure,) = (it for batch in a.batches for it in batch.journal_erased)
    assert "AB1?30" not in str([erasure.without(line) for line in a.journal])
