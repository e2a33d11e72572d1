"""Records the cars in the MQTT messages of one camera, as the camera endpoint does for a POST.

Every node gets every message and records it. The id of the car's passage and the request id come
from the message, so the copies count once. A message without an id could not be recognised at
another node, so only the node that owns its gate records it. After a start or a pause the gate has
no owner for a moment, and the message waits for one.

A retained message never records a car. Any other message that has waited is a late request
(`protocol.context.late_requests`): it admits no car, and is recorded as of its arrival.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue
from typing import Final

from parkingd.client.control.client import Trouble
from parkingd.control.calls import Arrival, NodeCalls
from parkingd.control.pictures import Picture, Pictures, identified
from parkingd.devices.camera_contacts import contact_of
from parkingd.devices.mqtt.link import Received
from parkingd.devices.mqtt.topics import matches
from parkingd.formats.cameras.bodies import VALUE_BYTES_MAX, BodyReducer
from parkingd.formats.cameras.excerpt import message_excerpt
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import Car, NotUnderstood, PassedOver, Reading
from parkingd.formats.documents.document_values import Document
from parkingd.protocol.api.device_refusals import CAMERA, Cause
from parkingd.protocol.api.facts import Content, DeviceContact, Fact
from parkingd.protocol.context.late_requests import RECORD_MS
from parkingd.system.clock import boot_ms, wall_ms

SENDER: Final = "mqtt"
"""Stands for the address of the camera, which the broker does not tell."""

WAITING_MAX: Final = 256
"""The most messages of one camera that wait for the node. Further ones are refused."""

OWNER_POLL_S: Final = 0.2
"""How often a waiting message checks its own gate, while another gate has no owner either."""

_ALL_GATES_SERVED: Final = {"conditions": [["gates", 1, True]]}
"""The arguments of a `wait` until all gates have an owner. A node that has deferred its replica id
claims its gates when a request waits for them."""

_AVAILABILITY: Final = {
    b"online": Content.ONLINE,
    b"offline": Content.OFFLINE,
    b"stopped": Content.OFFLINE,
}
_RETAINED: Final = PassedOver("the message is retained, so it may be of any age", "retained")
_EMPTY: Final = PassedOver("the message is empty", "no_car")
_NOT_OWNER: Final = PassedOver("the message has no id, so the owner of the gate records it", "")


class CameraIntake:
    """Records the messages of one camera. It has a thread of its own, so a car that waits for its
    decision delays no other camera."""

    def __init__(
        self,
        reader: CameraReader,
        calls: NodeCalls,
        observe: Callable[[Fact], None],
        pictures: Pictures | None = None,
    ) -> None:
        self._reader = reader
        self._calls = calls
        self._pictures = pictures
        self._observe = observe
        self._waiting: SimpleQueue[tuple[Received, BodyReducer, Picture] | None] = SimpleQueue()
        threading.Thread(target=self._run, name="mqtt-camera", daemon=True).start()

    def close(self) -> None:
        """End the thread after the waiting messages."""
        self._waiting.put(None)

    def receive(self, message: Received) -> None:
        """Queue the message if it has the camera's topic. An empty one only clears a topic."""
        camera = self._reader.camera
        is_own = message.topic == camera.availability_topic or matches(camera.topic, message.topic)
        if not is_own:
            return
        contact = DeviceContact(CAMERA, camera.name, SENDER)
        is_state = camera.format.is_loop or message.topic == camera.availability_topic
        if not message.payload or (message.is_retained and not is_state):
            why = _RETAINED if message.payload else _EMPTY
            self._observe(
                contact._replace(content=Content.OTHER, detail=why.reason, ignored=why.cause)
            )
        elif self._waiting.qsize() >= WAITING_MAX:
            detail = f"{WAITING_MAX} messages are waiting"
            self._observe(contact._replace(cause=Cause.NOT_RECORDED, detail=detail))
        else:
            body = BodyReducer("")  # It drops the pictures.
            body.feed(message.payload)
            picture = Picture(message.at_ms)
            start = message.payload[:VALUE_BYTES_MAX]
            self._tell_pictures(Pictures.feed, picture, message.payload)
            self._waiting.put((message._replace(payload=start), body, picture))

    def _tell_pictures(self, method: Callable[..., None], *args: object) -> None:
        if self._pictures is not None and self._pictures.permission():
            with suppress(RuntimeError):  # The loop has closed.
                self._calls.server.loop.call_soon_threadsafe(method, self._pictures, *args)

    def _run(self) -> None:
        camera = self._reader.camera
        for message, body, picture in iter(self._waiting.get, None):
            if message.topic == camera.availability_topic:
                content = _AVAILABILITY.get(message.payload, Content.OTHER)
                self._observe(DeviceContact(CAMERA, camera.name, SENDER, content))
                continue
            arrived_s = (wall_ms() - (boot_ms() - message.at_ms)) / 1_000
            fields = {"topic": message.topic, "payload": message.payload.decode(errors="replace")}
            readings = self._reader.read("", body, arrived_s, fields)
            cars = [each for each in readings if isinstance(each, Car | NotUnderstood)]
            replies = []
            for reading in cars or readings[:1]:
                result, answer = self._record(reading, message)
                replies.append(answer)
                contact = contact_of(self._reader, SENDER, result, answer)
                if result in (_RETAINED, _NOT_OWNER):  # The table has not left it out.
                    contact = contact._replace(content=Content.OTHER)
                shown = message_excerpt(body.shown, lambda _: False)
                self._observe(contact._replace(message=shown))
            self._tell_pictures(Pictures.keep, picture, "", readings, replies)

    def _record(self, reading: Reading, message: Received) -> tuple[Reading, Document | Trouble]:
        if message.is_retained:
            return _RETAINED, {}
        if isinstance(reading, NotUnderstood):
            return reading, Trouble("usage", reading.reason, reading.hint)
        if not isinstance(reading, Car):
            return reading, {}
        if "request" not in reading.args and not self._may_record(reading, message):
            return _NOT_OWNER, {}
        return reading, self._calls.call_from_thread(
            reading.verb, identified(reading), Arrival(message.at_ms)
        )

    def _may_record(self, car: Car, message: Received) -> bool:
        """Wait until the car's gate has an owner, and return whether that is this node."""
        while (gate := self._gate_of(car)) is not None:
            if gate["owner"] is not None or boot_ms() - message.at_ms >= RECORD_MS:
                return bool(gate["owner"] == self._calls.node)
            reply = self._calls.call_from_thread("wait", _ALL_GATES_SERVED, timeout_s=OWNER_POLL_S)
            if isinstance(reply, Trouble):  # A refusal comes at once.
                time.sleep(OWNER_POLL_S)
        return True  # The response to the car will name the fault.

    def _gate_of(self, car: Car) -> Document | None:
        gates = self._calls.call_from_thread("gates", {})
        rows = () if isinstance(gates, Trouble) else gates["items"]
        return next((it for it in rows if it["gate"] == car.args["gate"]), None)
