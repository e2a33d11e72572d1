"""Each vendor's messages, and what several messages of one car mean together."""

from typing import Any

import pytest

from parkingd.formats.cameras.formats import FORMATS
from parkingd.formats.cameras.readings import Car, NotUnderstood, PassedOver
from parkingd.formats.cameras.saved import saved_text
from parkingd.formats.cameras.trial import trial
from tests.unit.formats.cameras.lane import Lane, one_way
from tests.unit.formats.cameras.samples import (
    FRIGATE_PLATE,
    NOW_MS,
    NOW_S,
    SAMPLES,
    Sample,
    as_json,
    axis,
    dahua,
    frigate_event,
    hikvision,
    milesight,
    rekor,
    stream,
    vehicle_mode,
)

OWN = 'plate = "p"\ngate = 1\ndirection = "in"\n'
each_sample = pytest.mark.parametrize(
    "sample", SAMPLES, ids=lambda it: f"{it.format[:9]} {it.kind}"
)


def meaning(reading: Any) -> str:
    if isinstance(reading, Car):
        return f"{reading.verb} {reading.args['plate']}"
    return type(reading).__name__.removeprefix("Camera")


def table_of(sample: Sample) -> str:
    if sample.format in FORMATS:
        return one_way(sample.format) + 'zone = "UTC"\n' * bool(FORMATS[sample.format].time)
    return f'{sample.format}\ngate = 1\ndirection = "in"\n'


def test_every_format_has_samples() -> None:
    assert {sample.format for sample in SAMPLES} >= FORMATS.keys()


@each_sample
def test_a_sample_has_its_meaning_at_every_node(sample: Sample) -> None:
    lane = Lane(table_of(sample))
    reading = lane.read(sample.body)
    assert meaning(reading) == sample.meaning
    assert Lane(table_of(sample)).read(sample.body) == reading
    assert abs(lane.reader.clock_offset_s or 0) < 1
    if isinstance(reading, Car):
        assert bool(reading.warning) == (sample.kind == "away")
        assert lane.read(sample.body).args == reading.args, "a retry is the same request"
        assert "passage" in reading.args or sample.format not in FORMATS


@pytest.mark.parametrize(("least", "plate"), [(84, "KAPI314"), (0.84, "KAPI314"), (85, "NOPLATE")])
def test_confidence_has_one_scale_for_all_cameras(least: float, plate: str) -> None:
    for sample in (it for it in SAMPLES if it.meaning == "track KAPI314"):
        lane = Lane(table_of(sample) + f"confidence_min = {least}")
        if lane.reader.camera.format.confidence:
            assert lane.read(sample.body).args["plate"] == plate, sample.kind


def test_a_doubtful_plate_goes_with_its_request_for_admission() -> None:
    args = Lane(one_way("axis") + "ask = true\nconfidence_min = 90").read(axis("A1", "new")).args
    assert (args["plate"], args["guess"]) == ("NOPLATE", "A1")


def test_a_camera_with_a_scale_of_its_own_names_the_top() -> None:
    message = dahua({"PlateNumber": "A1", "Confidence": 180})
    for keys, plate in (
        ("confidence_min = 80\nconfidence_max = 255", "NOPLATE"),
        ("confidence_min = 170", "A1"),
        ("confidence_min = 200", "NOPLATE"),
    ):
        assert Lane(one_way("dahua") + keys).read(message).args["plate"] == plate


def test_a_plate_without_a_confidence_is_kept_and_a_missing_field_is_reported() -> None:
    lane = Lane(OWN + 'confidence = "c"\nconfidence_min = 80')
    dash, missing = lane.read({"p": "A1", "c": "-"}), lane.read({"p": "A1", "score": 1})
    assert (meaning(dash), dash.warning) == ("track A1", "")
    assert meaning(missing) == "track A1"
    assert "has no c" in missing.warning


@pytest.mark.parametrize(
    ("name", "first", "later"),
    [
        ("axis", axis("AB10Q", "new"), axis("AB10O", "update", "in", at_ms=NOW_MS + 300)),
        ("frigate", FRIGATE_PLATE, frigate_event("update", ["AB10O", 0.9], frame_time=NOW_S + 1)),
        ("openalpr", rekor("AB10Q", is_preview=True), rekor("AB10O", epoch_end=NOW_MS + 900)),
    ],
)
def test_a_correction_is_a_later_request_of_the_same_passage(
    name: str, first: Any, later: Any
) -> None:
    one, other = (Lane(one_way(name)).read(message).args for message in (first, later))
    assert one["passage"] == other["passage"]
    assert one["request"] != other["request"]
    assert one["revision"] < other["revision"]


def test_the_last_message_of_a_car_asks_again_only_if_it_has_news() -> None:
    lane = Lane(one_way("axis") + "ask = true")
    assert meaning(lane.read(axis("A1", "new"))) == "enter A1"
    assert isinstance(lane.read(axis("A1", "lost", "in")), PassedOver)
    assert meaning(lane.read(axis("A7", "lost", "in"))) == "enter A7"
    assert meaning(lane.read(axis("B2", "lost", "in", car=908))) == "enter B2"


def test_each_car_of_a_message_has_its_own_passage() -> None:
    message = stream(vehicle_mode("A1"), vehicle_mode(None), vehicle_mode(None))
    cars = Lane(one_way("platerecognizer")).read_all(message)
    assert list(map(meaning, cars)) == ["track A1", "track NOPLATE", "track NOPLATE"]
    assert len({car.args["passage"] for car in cars}) == 3


def test_a_plate_with_its_score_is_one_car() -> None:
    assert meaning(Lane(OWN).read({"p": ["A1", 0.93]})) == "track A1"


def test_conditions_of_the_table_are_added_to_those_of_the_format() -> None:
    lane = Lane(one_way("hikvision") + 'only = { "ANPR.direction" = "forward|unknown" }')
    assert meaning(lane.read(hikvision("A1", "unknown"))) == "track A1"
    assert isinstance(lane.read(hikvision("A1", "reverse")), PassedOver)
    motion = {"eventType": "VMD", "ANPR": {"direction": "forward"}}
    assert lane.read(motion) == PassedOver("eventType is 'VMD', not 'ANPR'", "no_car")
    lost_only = Lane(one_way("axis") + 'only = { carState = "lost" }')
    assert isinstance(lost_only.read(axis("A1", "new")), PassedOver)


def test_one_camera_of_several_is_chosen_by_its_name() -> None:
    for name, expected in (("lane", "track KAPI314"), ("garden", "PassedOver")):
        lane = Lane(one_way("frigate") + f'camera = "{name}"')
        for message in (FRIGATE_PLATE, frigate_event("update", ["KAPI314", 0.9])):
            assert meaning(lane.read(message)) == expected


def test_a_message_of_another_vendor_is_refused_with_its_format() -> None:
    found = Lane(one_way("dahua")).read(hikvision("A1"))
    assert found == NotUnderstood(
        "the message does not have the format dahua", 'it looks like format = "hikvision"'
    )


def test_a_plate_may_be_in_the_address() -> None:
    for body in (("", b""), ("image/jpeg", b"\xff\xd8\xff"), as_json({"other": 1})):
        assert meaning(Lane(OWN).read(body, p="A1")) == "track A1"


@pytest.mark.parametrize(
    ("keys", "angle", "verb"),
    [("", 350, "track"), ("", 10, "track"), ("", 180.5, "exit"), ("", 90, "track"),
     ("", None, "track"), ('default_direction = "out"', 90, "exit")],
)  # fmt: skip
def test_ranges_of_angles_give_the_direction(keys: str, angle: float | None, verb: str) -> None:
    ranges = 'directions = { "315-45" = "in", "135-225" = "out" }\n'
    lane = Lane(one_way("platerecognizer", "data.results.direction") + ranges + keys)
    found = lane.read(stream({"plate": "A1", "direction": angle}))
    assert (found.verb, found.warning) == (verb, "")


def test_a_message_without_a_direction_keeps_that_of_its_car_or_has_the_default() -> None:
    lane = Lane(one_way("axis", "carMoveDirection"))
    states = (("new", "unknown"), ("update", "out"), ("lost", "unknown"))
    assert [lane.read(axis("A1", *each)).verb for each in states] == ["track", "exit", "exit"]
    assert "no carMoveDirection" in lane.read({"carState": "new", "plateUTF8": "B2"}).warning


def test_a_car_that_backs_out_under_a_new_id_is_withdrawn_by_its_plate() -> None:
    lane = Lane(one_way("hikvision"))
    lane.read(hikvision("AB100", "forward", "u1"))
    assert meaning(lane.read(hikvision("AB1O0", "reverse", "u2"))) == "back_out AB1O0"


def test_the_rear_of_a_car_that_another_camera_has_recorded_withdraws_nothing() -> None:
    told = Lane(one_way("hikvision", "out") + 'directions = { forward = "out", reverse = "in" }')
    taught = Lane(one_way("hikvision", "out"))
    taught.read(hikvision("B2", "forward", "u0"))
    for lane in (told, taught):
        assert meaning(lane.read(hikvision("A1", "reverse"))) == "PassedOver"


@pytest.mark.parametrize(("direction", "verb"), [("in", "track"), ("out", "exit")])
def test_a_camera_that_reads_rear_plates_records_its_cars(direction: str, verb: str) -> None:
    lane = Lane(one_way("milesight", direction))
    cars = [("A1", "Away"), ("A1", "Approach"), ("A1", "Away"), ("C2", "Approach"), ("E3", "Away")]
    found = [lane.read(milesight(*car)) for car in cars]
    assert [it.verb for it in found] == [verb] * 5
    assert f'directions = {{ away = "{direction}", approach = ' in found[0].warning


def test_an_exit_camera_may_call_the_way_of_its_cars_in() -> None:
    lane = Lane(one_way("axis", "out"))
    states = (("new", "unknown"), ("update", "in"), ("lost", "in"))
    assert [lane.read(axis("A1", *each)).verb for each in states] == ["exit"] * 3


def test_all_messages_of_a_car_that_backs_out_agree() -> None:
    lane = Lane(one_way("axis"))
    lane.read(axis("A1", "update", "in", car=1))
    found = [lane.read(axis("C2", state, "out", car=2)).verb for state in ("update", "lost")]
    assert found == ["back_out"] * 2


def test_a_table_that_names_the_forward_direction_is_believed() -> None:
    rear = Lane(one_way("milesight") + 'directions = { away = "in", approach = "out" }')
    found = [rear.read(milesight("A1", way)) for way in ("Away", "Approach")]
    assert [(it.verb, it.warning) for it in found] == [("track", ""), ("back_out", "")]


def test_the_response_to_dahua_acknowledges_and_names_the_device() -> None:
    for message in ({"Active": "keepAlive", "DeviceID": "d1"}, dahua({"PlateNumber": "A1"})):
        lane = Lane(one_way("dahua"))
        lane.read(message)
        assert (
            lane.reader.answer.items() >= {"Result": True, "Active": True, "DeviceID": "d1"}.items()
        )


@each_sample
def test_a_saved_sample_has_the_same_meaning_in_a_trial(sample: Sample) -> None:
    reader, body = Lane(table_of(sample)).reader, sample.body[1]
    for saved in (body, b"POST /a HTTP/1.1\r\nHost: b\r\n\r\n" + body):
        (item,) = trial(reader, saved_text(saved), NOW_S).items
        found = f"{item.verb} {item.plate}" if item.verb else item.meaning
        assert found.replace("_", "").lower() == sample.meaning.replace("_", "").lower()
        assert item.why
