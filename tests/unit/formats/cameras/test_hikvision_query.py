"""Hikvision's message with the reading in the query, and only a picture in the body."""

from datetime import datetime, timedelta, timezone

import pytest

from parkingd.formats.cameras.readings import Car, PassedOver
from tests.unit.formats.cameras.lane import Lane, one_way
from tests.unit.formats.cameras.samples import NOW_S, PICTURE, hikvision

JPEG = "image/jpeg"


def query(plate: str = "ABC1D23", hours: int = -3, zone: str = "-300") -> dict[str, str]:
    face = datetime.fromtimestamp(NOW_S, timezone(timedelta(hours=hours)))
    return {
        "channelID": "1",
        "dateTime": f"{face:%Y%m%dT%H%M%S}{zone}",
        "eventType": "vehicleDetection",
        "licensePlate": plate,
        "direction": "forward",
        "confidenceLevel": "97",
    }


@pytest.mark.parametrize(
    "picture",
    [
        b"",
        PICTURE,
        b"\xff\xd8" + bytes(range(256)) * 100,
        b"\xff\xd8&a={broken",
        b"\xff\xd8&eventType=x&licensePlate=y",
        b"\xff\xd8&a=<b/>",
        b"[" + b"{}," * 20 + b"{}]",
        b"a=b&" * 300,
    ],
    ids=range(8),
)
def test_the_plate_in_the_query_counts_whatever_the_picture_has(picture: bytes) -> None:
    car = Lane(one_way("hikvision") + "ask = true").read((JPEG, picture), **query())
    assert (car.verb, car.args["plate"], car.args["is_gone"]) == ("enter", "ABC1D23", False)


@pytest.mark.parametrize(("hours", "zone"), [(-3, "-300"), (8, " 800"), (10, "+1000"), (0, "Z")])
def test_the_time_has_a_short_zone_and_identifies_the_message(hours: int, zone: str) -> None:
    lanes = [Lane(one_way("hikvision")) for _ in range(2)]
    first, copy = (it.read((JPEG, PICTURE), **query(hours=hours, zone=zone)) for it in lanes)
    assert (first.has_id, first.args) == (True, copy.args)
    assert lanes[0].reader.clock_offset_s == 0


@pytest.mark.parametrize(("plate", "least"), [("unknown", 50), ("ABC1D23", 98)])
def test_a_plate_in_the_query_can_be_unreadable(plate: str, least: int) -> None:
    lane = Lane(one_way("hikvision") + f"confidence_min = {least}")
    assert lane.read((JPEG, PICTURE), **query(plate)).args["plate"] == "NOPLATE"


def test_an_event_in_the_body_goes_before_the_query() -> None:
    assert (
        Lane(one_way("hikvision")).read(hikvision("KAPI314"), **query()).args["plate"] == "KAPI314"
    )


def test_a_vehicle_detection_without_a_plate_is_no_car() -> None:
    assert isinstance(
        Lane(one_way("hikvision")).read({"eventType": "vehicleDetection"}), PassedOver
    )


def test_a_table_with_its_own_paths_for_the_query_still_works() -> None:
    paths = 'plate = "licensePlate"\nonly = { eventType = "vehicleDetection" }'
    assert isinstance(Lane(one_way("hikvision") + paths).read((JPEG, b""), **query()), Car)
