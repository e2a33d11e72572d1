"""`near-match damaged`, and how it relates to the other values of that setting."""

import pytest

from parkingd.carpark.api.commands import RecordExit, SetRule, UnlistPlate
from parkingd.carpark.api.outcomes import Change, Exit
from parkingd.core.events.terms import Terms
from parkingd.protocol.wire.messages import Delta, PullReply
from tests.support.ruled_lots import enter, lot_with, put, seen_by_a_lane
from tests.support.watching import serves


@pytest.mark.parametrize(
    ("reading", "is_admitted"),
    [
        ("A8123O", True),
        ("AB130", True),
        ("AB12307", True),
        ("4B1230", True),
        ("AB1237", False),  # A stranger.
        ("A81237", False),  # The same stranger, read with a look-alike.
        ("AB12", False),
    ],
)
def test_one_edit_counts_only_in_a_malformed_reading(reading: str, is_admitted: bool) -> None:
    (a,) = lot_with("a", admit="known", nearmatch="damaged")
    put(a, "AB1230")
    assert enter(a, reading).reason == ("ok" if is_admitted else "unknown_plate")


def test_a_pattern_is_well_formed_until_its_last_plate_leaves_the_list() -> None:
    (a,) = lot_with("a", admit="known", nearmatch="damaged")
    for plate in ("AB1230", "XY987", "XY987", "KL555"):
        put(a, plate)
    for plate in ("XY987", "KL555"):
        assert enter(a, "AB123").reason == "unknown_plate"
        a.ask(UnlistPlate(plate), Change)
    assert enter(a, "AB123").plate == "AB1230"


def test_a_tag_has_no_pattern_and_is_never_damaged() -> None:
    (a,) = lot_with("a", admit="known", nearmatch="damaged")
    for plate in ("RFID123", "KLMN4567"):
        put(a, plate)
    assert [enter(a, it).reason for it in ("RFID12", "KLMN456")] == ["unknown_plate", "ok"]


@pytest.mark.parametrize("setting", ["look-alikes", "damaged", "on"])
def test_a_look_alike_wins_against_the_neighbours_in_a_fleet(setting: str) -> None:
    (a,) = lot_with("a", nearmatch=setting)
    put(a, "VAN401")
    put(a, "VAN403", is_denied=True)
    holder = enter(a, "VAN4O1")
    assert (holder.plate, holder.reason) == ("VAN401", "ok")
    assert enter(a, "VAN4O3").reason == "plate_denied"


def test_a_reading_between_a_ticket_and_a_blocked_plate_counts_as_neither() -> None:
    (a,) = lot_with("a", admit="known", nearmatch="damaged")
    put(a, "VAN401")
    put(a, "VAN403", is_denied=True)
    assert enter(a, "VAN40").reason == "unknown_plate"


@pytest.mark.parametrize(
    ("setting", "reasons"), [("off", ["ok", "ok"]), ("damaged", ["plate_denied", "already_inside"])]
)
def test_a_match_is_no_visitor(setting: str, reasons: list[str]) -> None:
    (a,) = lot_with("a", nearmatch=setting)
    put(a, "XY9876", is_denied=True)
    put(a, "AB1230")
    a.track("AB1230")
    assert [enter(a, it).reason for it in ("XY986", "AB130")] == reasons


def test_a_damaged_reading_takes_and_frees_a_shared_permit() -> None:
    (a,) = lot_with("a", admit="known", nearmatch="damaged")
    for plate in ("FIRST1", "OTHER2"):
        put(a, plate, Terms(permit="P7"))
    assert [enter(a, it).reason for it in ("FRST1", "OTHR2")] == ["ok", "permit_in_use"]
    a.ask(RecordExit("FIRT1", 1, None), Exit)
    assert enter(a, "OTHR2").reason == "ok"


@pytest.mark.parametrize(("old", "new", "plate"), [("off", "on", "AB123"), ("on", "off", "AB1230")])
def test_a_forwarded_response_has_the_plate_that_the_owner_has_recorded(
    old: str, new: str, plate: str
) -> None:
    a, b = lot_with("a", "b", nearmatch=old)
    put(a, "AB1230")
    a.stage.pass_ms(1_000)
    a.stage.holds = (Delta, PullReply)
    b.ask(SetRule("nearmatch", new, None), Change)
    response = enter(b, "AB123", min(serves(a)))
    assert a.shown(plate)
    assert response.plate == plate
    assert "AB1230" not in seen_by_a_lane(response)


@pytest.mark.parametrize(
    ("setting", "listed", "is_recommended"),
    [
        ("off", "AB1230", True),
        ("look-alikes", "AB1230", True),
        ("damaged", "AB1230", False),
        ("on", "AB1230", False),
        ("off", "RFID123", False),
    ],
)
def test_admit_known_recommends_damaged(setting: str, listed: str, is_recommended: bool) -> None:
    (a,) = lot_with("a", nearmatch=setting)
    put(a, listed)
    warnings = a.ask(SetRule("admit", "known", None), Change).warnings
    assert ("set near-match damaged" in str(warnings)) == is_recommended


def test_on_warns_of_strangers_without_a_figure() -> None:
    (a,) = lot_with("a")
    put(a, "AB1230")
    (warning,) = a.ask(SetRule("nearmatch", "on", None), Change).warnings
    assert "stranger" in warning
    assert not any(map(str.isdigit, warning))
