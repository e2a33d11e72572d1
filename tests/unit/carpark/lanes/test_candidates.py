"""When a camera's other candidate takes the place of its best reading."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.outcomes import Change, Decision
from parkingd.formats.cameras.formats import FORMATS
from parkingd.formats.documents.disclosure import without_other_plates
from tests.unit.carpark.lanes.site import IN, OUT, Site
from tests.unit.formats.cameras.lane import Lane, one_way

HOLDER, NEIGHBOUR, BLOCKED = "AB1230", "AB4560", "XY9990"
MISREAD = "AB1287"
"""Two characters are wrong, so no value of ``near-match`` repairs it."""

each_format = pytest.mark.parametrize("format_", [n for n, it in FORMATS.items() if it.candidates])


def car_park(format_: str = "platerecognizer", near_match: str = "damaged", **more) -> Site:
    site = Site(format_, **more)
    for plate, access in ((HOLDER, "allow"), (NEIGHBOUR, "allow"), (BLOCKED, "deny")):
        site.box.ask(parse_command("list_add", {"plate": plate, "access": access}), Change)
    site.box.ask(parse_command("set_near_match", {"near_match": near_match}), Change)
    site.set("admit", "known")
    return site


@each_format
@pytest.mark.parametrize("near_match", ["off", "look-alikes", "damaged", "on"])
def test_one_known_candidate_counts_under_damaged_and_on(format_: str, near_match: str) -> None:
    site = car_park(format_, near_match)
    site.read(IN, MISREAD, others="AB1237 ab1230 AB1230")
    counts = near_match in ("damaged", "on")
    assert (site.inside, site.pulses) == (([HOLDER], 1) if counts else ([], 0))


@pytest.mark.parametrize(
    ("best", "others", "plate", "reason"),
    [
        (MISREAD, f"{HOLDER} {NEIGHBOUR}", MISREAD, "unknown_plate"),
        (MISREAD, f"{HOLDER} {BLOCKED}", MISREAD, "unknown_plate"),
        (MISREAD, "A81230 AB123", MISREAD, "unknown_plate"),
        (MISREAD, " ".join([*(f"C{n}" for n in range(9)), HOLDER]), MISREAD, "unknown_plate"),
        (MISREAD, BLOCKED, BLOCKED, "plate_denied"),
        (BLOCKED, HOLDER, BLOCKED, "plate_denied"),
        ("XY9997", HOLDER, "XY9997", "unknown_plate"),
        (NEIGHBOUR, HOLDER, NEIGHBOUR, None),
        ("AB456", HOLDER, NEIGHBOUR, None),
    ],
)
def test_nothing_is_guessed(best: str, others: str, plate: str, reason: str | None) -> None:
    answer = car_park().read(IN, best, others=others)
    assert (answer.plate, answer.reason if answer.decision == "denied" else None) == (plate, reason)


def test_a_doubted_reading_has_no_candidates_and_a_tag_is_none() -> None:
    site = car_park()
    site.box.ask(parse_command("list_add", {"plate": "RFID1001"}), Change)
    site.read(IN, MISREAD, others=HOLDER, score=0.5)
    site.read(IN, "CD77", 20, others="RFID1001")
    assert site.pulses == 0


@each_format
@pytest.mark.parametrize(("best", "others"), [(HOLDER, ""), ("AB1889", HOLDER)])
def test_a_car_that_entered_under_a_candidate_leaves(format_: str, best: str, others: str) -> None:
    site = car_park(format_)
    site.read(IN, MISREAD, others=HOLDER)
    site.read(IN, MISREAD, 1, others=HOLDER)
    for after_s in (60, 1):
        site.read(OUT, best, after_s, others=others)
    assert (site.story, site.inside, site.pulses) == (["admitted", "exited"], [], 2)


def test_an_exit_ends_no_stay_of_a_candidate_if_its_own_plate_is_inside() -> None:
    site = car_park()
    site.box.track(MISREAD, gate=4)
    site.read(IN, HOLDER)
    site.read(OUT, MISREAD, 60, others=HOLDER)
    assert site.inside == [HOLDER]


def test_an_exit_keeps_its_reading_if_the_candidate_was_never_inside() -> None:
    assert car_park().read(OUT, MISREAD, others=HOLDER).plate == MISREAD


def test_a_lane_token_sees_only_the_reading() -> None:
    answer = car_park().read(IN, MISREAD, others=HOLDER)
    assert f"{MISREAD} counts as the listed plate {HOLDER}" in answer.warnings
    shown = without_other_plates({"plate": answer.plate, "warnings": list(answer.warnings)})
    assert HOLDER not in str(shown)


@pytest.mark.parametrize("is_listed_first", [True, False])
def test_a_retry_keeps_its_plate_although_the_list_has_changed(is_listed_first: bool) -> None:
    site = car_park()
    site.set("admit", "all")
    candidate, added = (HOLDER, MISREAD) if is_listed_first else ("CD77", "CD77")
    args = {"plate": MISREAD, "gate": 1, "camera": IN, "request": bytes(16)}
    command = parse_command("enter", args | {"candidates": [candidate]})
    first = site.box.ask(command, Decision)
    site.box.ask(parse_command("list_add", {"plate": added}), Change)
    assert site.box.ask(command, Decision).plate == first.plate
    assert site.inside == [HOLDER if is_listed_first else MISREAD]


@pytest.mark.slow
@pytest.mark.parametrize("posts", ["all", "in turn"])
def test_the_owner_of_the_gate_needs_no_candidates(posts: str) -> None:
    site = car_park(names="abc", posts=posts)
    site.read(IN, MISREAD, 1, others=HOLDER)
    assert (site.inside, site.pulses) == ([HOLDER], 1)


PLATES = [{"plate": "ab1"}, {"plate": "ab2"}]
VALUES = {"props": {"plate": [{"value": "ab1"}, {"value": "ab2"}]}}
GROUP = {"data_type": "alpr_group", "best_plate_number": "ab1"}


@pytest.mark.parametrize(
    ("format_", "message", "candidates"),
    [
        ("openalpr", GROUP | {"candidates": PLATES}, [["ab2"]]),
        ("openalpr", GROUP | {"best_plate": {"candidates": PLATES}}, [["ab2"]]),
        (
            "openalpr",
            GROUP | {"candidates": [7, None, {"plate": {}}, {"plate": "x" * 999}]},
            [None],
        ),
        ("platerecognizer", {"data": {"results": [{"plate": VALUES}]}}, [["ab2"]]),
        (
            "platerecognizer",
            {"results": [{"plate": "cd3"}, {"plate": "ab1", "candidates": PLATES}]},
            [None, ["ab2"]],
        ),
    ],
)
def test_each_car_of_a_message_has_its_own_candidates(format_, message, candidates) -> None:
    cars = Lane(one_way(format_)).read_all(message)
    assert [it.args.get("candidates") for it in cars] == candidates


def test_a_table_with_another_plate_path_has_no_candidates() -> None:
    lane = Lane(one_way("openalpr") + 'plate = "own"')
    assert "candidates" not in lane.read(GROUP | {"own": "cd3", "candidates": PLATES}).args
