"""Which node records an MQTT message without an id."""

from __future__ import annotations

from queue import SimpleQueue
from unittest.mock import Mock

import pytest

from parkingd.devices.mqtt.intake import CameraIntake
from parkingd.devices.mqtt.link import Received
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.tables import read_cameras
from parkingd.protocol.context.late_requests import RECORD_MS
from parkingd.system.clock import boot_ms


@pytest.mark.parametrize(
    ("owners", "age_ms", "requests"),
    [
        (["ann"], 0, "gates track"),
        (["bob"], 0, "gates"),
        ([None, None, "ann"], 0, "gates wait gates wait gates track"),
        ([None, "bob"], 0, "gates wait gates"),
        ([None], RECORD_MS, "gates"),
    ],
)
def test_the_message_waits_until_its_gate_has_an_owner(owners, age_ms, requests):
    next_owners, verbs, contacts = iter(owners), [], SimpleQueue()

    def respond(verb, *_, **__):
        verbs.append(verb)
        return {"items": [{"gate": 1, "owner": next(next_owners)}]} if verb == "gates" else {}

    table = {"format": "loop", "gate": 1, "direction": "in", "topic": "loop"}
    (camera,) = read_cameras({"north": table}, "a test")
    calls = Mock(node="ann", call_from_thread=respond)
    intake = CameraIntake(CameraReader(camera), calls, contacts.put)
    intake.receive(Received("loop", b"ON", False, boot_ms() - age_ms))
    intake.close()
    assert contacts.get(timeout=60).cause is None
    assert verbs == requests.split()


@pytest.mark.parametrize(
    ("payload", "is_retained", "cause"),
    [(b"1234", True, "retained"), (b"", False, "no_car"), (b"0", False, "resting")],
)
def test_a_message_that_no_node_records_is_counted(payload, is_retained, cause):
    table = {"format": "tag", "gate": 1, "direction": "in", "topic": "tag"}
    (camera,), contacts = read_cameras({"north": table}, "a test"), SimpleQueue()
    intake = CameraIntake(CameraReader(camera), Mock(), contacts.put)
    intake.receive(Received("tag", payload, is_retained, boot_ms()))
    intake.close()
    assert contacts.get(timeout=60).ignored == cause
