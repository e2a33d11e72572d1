"""Tag readers, loops, zones, and paths that replace those of a format."""

import pytest

from parkingd.errors import ConfigError
from parkingd.formats.cameras.formats import FORMATS
from parkingd.formats.cameras.readings import Car, NotUnderstood, PassedOver
from parkingd.formats.cameras.saved import saved_text
from parkingd.formats.cameras.table_checks import table_faults
from parkingd.formats.cameras.trial import trial
from tests.unit.formats.cameras.lane import Lane, camera, one_way
from tests.unit.formats.cameras.samples import NOW_MS, NOW_S, unifi

KINDS = {
    "axis": {"carState": "new", "carID": 1},
    "frigate": {"id": 1},
    "hikvision": {"eventType": "ANPR", "UUID": 1},
    "openalpr": {"data_type": "alpr_group", "epoch_start": 1},
    "platerecognizer": {"camera_id": 1},
    "tag": {"Time": 1},
    "unifi": unifi("KAPI314"),
}


@pytest.mark.parametrize("name", [it for it in FORMATS if FORMATS[it].plate])
def test_the_paths_of_a_table_replace_those_of_every_format(name: str) -> None:
    lane = Lane(one_way(name) + 'plate = "own"\ntime = "at"')
    args = lane.read(KINDS.get(name, {}) | {"own": "AB123", "at": NOW_MS}).args
    assert args["plate"].removeprefix("RFID") == "AB123"
    assert "passage" in args


def test_a_car_counts_only_in_its_zone() -> None:
    lane = Lane(one_way("frigate") + 'in_zone = "gate"')
    car = {"id": 1, "recognized_license_plate": ["KAPI314", 0.9]}
    for zones, kind in (([], PassedOver), (["street"], PassedOver), (["street", "gate"], Car)):
        assert isinstance(lane.read({"after": car | {"current_zones": zones}}), kind)


@pytest.mark.parametrize(
    ("keys", "kind"),
    [
        ('camera = "942a6f000001"\nin_zone = 2', Car),
        ('camera = "942A6F000002"', PassedOver),
        ("in_zone = 3", PassedOver),
    ],
)
def test_unifi_names_its_camera_and_its_zones(keys: str, kind: type) -> None:
    assert isinstance(Lane(one_way("unifi") + keys).read(unifi("KAPI314")), kind)


@pytest.mark.parametrize(
    ("payload", "meaning"),
    [
        ("12345678\n", "RFID12345678"),
        ("04:a3:2b:1c", "RFID04A32B1C"),
        ("0x04A32B1C", "RFID04A32B1C"),
        ('{"Wiegand": {"UID": "4A3h"}}', "RFID4A3"),
        ('{"Time": "2026-09-21T13:33:20"}', "passed_over"),
        ('{"ad": 1}', "not_understood"),
        ("online", "not_understood"),
    ],
)
def test_only_a_number_is_a_tag(payload: str, meaning: str) -> None:
    reader = Lane(one_way("tag") + 'topic = "tag"').reader
    (item,) = trial(reader, saved_text(payload), NOW_S).items
    assert (item.plate or item.meaning) == meaning


@pytest.mark.parametrize(
    ("keys", "payloads", "meanings"),
    [
        ("", 'OFF ON ON 0 {"state":true} open {"a":1}', "-C--C!!"),
        (
            'state = "a"\noccupied = false',
            '{"a":false} {"b":1} {"a":false} {"a":2} {"a":false}',
            "C---C",
        ),
        ("state = false", 'push push {"a":1}', "CCC"),
    ],
)
def test_a_car_is_a_change_to_occupied(keys: str, payloads: str, meanings: str) -> None:
    lane, letters = Lane(one_way("loop") + keys), {Car: "C", PassedOver: "-", NotUnderstood: "!"}
    found = [lane.read(("", it.encode()), topic="loop", payload=it) for it in payloads.split()]
    assert "".join(letters[type(it)] for it in found) == meanings


def test_an_empty_request_is_a_car_that_only_a_barrier_can_deny() -> None:
    lane = Lane(one_way("loop") + "ask = true")
    assert lane.read(("", b"")).verb == "track"
    assert isinstance(lane.read(("", b""), state="off"), PassedOver)
    assert isinstance(lane.read(("", b"OFF")), NotUnderstood)


@pytest.mark.parametrize(
    ("name", "keys", "said"),
    [
        ("frigate", 'zone = "gate"', "is in_zone"),
        ("axis", 'in_zone = "gate"', "names no zone"),
        ("axis", 'occupied = "on"', "occupied is only for"),
        ("loop", 'plate = "payload"', "plate is not for"),
    ],
)
def test_a_key_of_another_format_is_refused(name: str, keys: str, said: str) -> None:
    with pytest.raises(ConfigError) as caught:
        camera(one_way(name) + keys)
    assert said in f"{caught.value} {caught.value.hint}"


@pytest.mark.parametrize(
    ("name", "keys"),
    [
        ("frigate", 'in_zone = "a"\ntopic = "f/tracked_object_update"'),
        ("unifi", 'camera = "94:2a"'),
    ],
)
def test_a_condition_that_no_message_can_meet_is_a_fault(name: str, keys: str) -> None:
    assert list(table_faults(camera(one_way(name) + keys)))


@pytest.mark.parametrize("reader", ["Wiegand", "PN532", "RC522", "RDM6300"])
def test_each_reader_of_tasmota_reports_its_tag(reader: str) -> None:
    message = {"Time": "2027-01-01T08:00:00", reader: {"UID": "00B61F43"}}
    assert Lane(one_way("tag")).read(message).args["plate"] == "RFID00B61F43"


@pytest.mark.parametrize(
    ("message", "cause"),
    [
        *(({"tag": it}, "resting") for it in (0, "0", "0.00", "0x0", "00-00-00-00")),
        ({"Time": "2027-01-01T08:00:00", "Other": {"UID": "94D8AA01"}}, "no_car"),
    ],
)
def test_a_message_without_a_tag_is_passed_over_with_its_cause(message: dict, cause: str) -> None:
    assert Lane(one_way("tag")).read(message).cause == cause


def test_the_refusal_of_a_keep_alive_names_the_condition_that_passes_it_over() -> None:
    table = 'gate = 1\ndirection = "in"\nplate = "car.plate"\n'
    condition = Lane(table).read({"alive": 1}).hint.rpartition("add ")[2]
    assert Lane(table + condition).read({"alive": 1}).cause == "no_car"
