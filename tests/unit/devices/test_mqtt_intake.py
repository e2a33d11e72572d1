"""How the messages of one camera become requests and contacts."""

import asyncio
import json
from unittest.mock import Mock

import pytest

from parkingd.carpark.lanes.announcements import LEFT_TO_MEMBER
from parkingd.core.plates.normalization import UNREADABLE
from parkingd.devices.mqtt.intake import WAITING_MAX, CameraIntake
from parkingd.devices.mqtt.link import Received
from parkingd.formats.cameras.reader import CameraReader
from parkingd.protocol.api.device_refusals import Cause
from parkingd.protocol.api.facts import Content
from tests.unit.formats.cameras.lane import camera, one_way
from tests.unit.formats.cameras.samples import FRIGATE_PLATE, frigate_event

TAGS = one_way("tag") + 'topic = "tag"'
FRIGATE = one_way("frigate") + 'topic = "site/nvr/events"\ncamera = "lane"'


def handle(
    table: str, *messages: Received, responds: bool = True, **response: object
) -> tuple[list, list]:
    """The arguments of the requests that these messages cause, and the contacts."""
    requests, contacts = [], []

    async def call(_verb, args, _arrival):
        requests.append(args)
        return response if responds else await asyncio.Future()

    async def receive_all():
        calls = Mock(call=call, server=Mock(loop=asyncio.get_running_loop(), is_closed=False))
        intake = CameraIntake(CameraReader(camera(table)), calls, contacts.append)
        for message in messages:
            intake.receive(message)
            for _ in range(8):  # Enough turns of the loop for one message.
                await asyncio.sleep(0)

    asyncio.run(receive_all())
    return requests, contacts


def test_cars_are_submitted_in_order_without_waiting_for_responses_up_to_a_limit():
    tags = range(1_000, 1_001 + WAITING_MAX)
    messages = [Received("tag", b"%d" % it, False, 0) for it in tags]
    requests, contacts = handle(TAGS, *messages, responds=False)
    assert [it["plate"] for it in requests] == [f"RFID{it}" for it in tags[:-1]]
    assert [it.cause for it in contacts] == [Cause.NOT_RECORDED]


def test_only_a_message_without_an_id_waits_for_its_turn():
    payloads = (b"1234", b'{"Time": "08:00", "tag": "1234"}')
    requests, _ = handle(TAGS, *(Received("tag", it, False, 0) for it in payloads))
    assert ["is_broadcast" in it for it in requests] == [True, False]


def test_only_the_node_that_performs_a_copy_reports_the_car():
    message = Received("tag", b"1234", False, 0)
    _, (performed,) = handle(TAGS, message)
    _, (left,) = handle(TAGS, message, what=LEFT_TO_MEMBER.what)
    assert (performed.content, left.content) == (Content.CAR, Content.OTHER)


@pytest.mark.parametrize(
    ("payload", "is_retained", "cause"),
    [(b"1234", True, "retained"), (b"", False, "no_car"), (b"0", False, "resting")],
)
def test_a_message_that_no_node_records_is_counted(payload, is_retained, cause):
    requests, contacts = handle(TAGS, Received("tag", payload, is_retained, 0))
    assert (requests, [it.ignored for it in contacts]) == ([], [cause])


SAID = {
    "runs": ("available", "online"),
    "stops": ("available", "stopped"),
    "online": ("lane/status/detect", "online"),
    "offline": ("lane/status/detect", "offline"),
    "disabled": ("lane/status/detect", "disabled"),
    "off": ("lane/enabled/state", "OFF"),
    "on": ("lane/enabled/state", "ON"),
    "other": ("yard/status/detect", "offline"),
    "car": ("events", json.dumps(frigate_event("update", "KAPI314"))),
    "gone": ("events", json.dumps(frigate_event("end", "KAPI314"))),
}


@pytest.mark.parametrize(
    ("story", "states"),
    [
        ("runs offline runs online", "+--+"),
        ("stops online runs other", "--+"),
        ("off runs on", "--+"),
        ("disabled gone car runs", "--++"),
        ("offline online offline online online offline online online online online", "-+-------+"),
        ("offline online online online online offline online", "-++++-+"),
    ],
)
def test_a_camera_is_offline_while_any_topic_says_so(story: str, states: str):
    messages = [
        Received(f"site/nvr/{topic}", text.encode(), False, number * 10_000)
        for number, (topic, text) in enumerate(map(SAID.get, story.split()))
    ]
    _, contacts = handle(FRIGATE, *messages)
    assert "".join("-" if it.content is Content.OFFLINE else "+" for it in contacts) == states


def test_an_update_without_a_car_is_no_fault_of_the_camera():
    updates = ({"type": "lpr", "plate": None}, {"type": "face", "id": "1"}, FRIGATE_PLATE, 7)
    topic = "site/nvr/tracked_object_update"
    messages = [Received(topic, json.dumps(it).encode(), False, 0) for it in updates]
    assert handle(FRIGATE, *messages) == ([], [])


@pytest.mark.parametrize("is_read", [True, False])
def test_an_unread_stop_waits_for_the_plate_that_frigate_reads_next(monkeypatch, is_read: bool):
    monkeypatch.setattr("parkingd.devices.mqtt.intake.PLATE_WAIT_MS", 60_000 if is_read else 0)
    car = {"id": "1", "camera": "lane", "label": "car", "current_zones": ["gate"]}
    stop = {"type": "update", "before": {"stationary": False}, "after": car | {"stationary": True}}
    update = {"type": "lpr", "id": "1" if is_read else "2", "camera": "lane", "plate": "KAPI314"}
    requests, _ = handle(
        FRIGATE + '\nin_zone = "gate"',
        Received("site/nvr/events", json.dumps(stop).encode(), False, 0),
        Received("site/nvr/tracked_object_update", json.dumps(update).encode(), False, 0),
    )
    assert [it["plate"] for it in requests] == ["KAPI314" if is_read else UNREADABLE]
