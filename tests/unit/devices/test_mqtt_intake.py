"""How the messages of one camera become requests and contacts."""

from __future__ import annotations

import asyncio
from unittest.mock import Mock

import pytest

from parkingd.devices.mqtt.intake import WAITING_MAX, CameraIntake
from parkingd.devices.mqtt.link import Received
from parkingd.formats.cameras.reader import CameraReader
from parkingd.protocol.api.device_refusals import Cause
from tests.unit.formats.cameras.lane import camera, one_way

TAGS = one_way("tag") + 'topic = "tag"'


def handle(table: str, *messages: Received, responds: bool = True) -> tuple[list, list]:
    """The arguments of the requests that these messages cause, and the contacts."""
    requests, contacts = [], []

    async def call(_verb, args, _arrival):
        requests.append(args)
        return {} if responds else await asyncio.Future()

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


@pytest.mark.parametrize(
    ("payload", "is_retained", "cause"),
    [(b"1234", True, "retained"), (b"", False, "no_car"), (b"0", False, "resting")],
)
def test_a_message_that_no_node_records_is_counted(payload, is_retained, cause):
    requests, contacts = handle(TAGS, Received("tag", payload, is_retained, 0))
    assert (requests, [it.ignored for it in contacts]) == ([], [cause])
