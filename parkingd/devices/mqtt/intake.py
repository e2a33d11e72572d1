"""Records the cars in the MQTT messages of one camera, as the camera endpoint does for a POST.

Every node gets every message and submits it. The id of the car's passage and the request id come
from the message, so the copies count once. For a message without an id, the nodes take turns: see
`carpark.lanes.broadcasts`.

A retained message never records a car. Any other message that has waited is a late request
(`carpark.calls.late_requests`): it admits no car, and is recorded as of its arrival. So cars are
submitted in order, but none waits for the response to the car before it.
"""

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from parkingd.carpark.lanes.announcements import LEFT_TO_MEMBER
from parkingd.client.answers import Change
from parkingd.client.errors import Error
from parkingd.control.calls import NodeCalls, RequestArrival
from parkingd.control.pictures import Picture, Pictures
from parkingd.core.plates.normalization import UNREADABLE
from parkingd.devices.camera_contacts import CarAnswer, car_answer, contact_of
from parkingd.devices.mqtt.availability import Availability
from parkingd.devices.mqtt.link import Received
from parkingd.devices.mqtt.topics import matches
from parkingd.formats.cameras.bodies import VALUE_BYTES_MAX, BodyReducer
from parkingd.formats.cameras.excerpt import message_excerpt
from parkingd.formats.cameras.frigate import updates_topic
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.readings import Car, NotUnderstood, PassedOver, Reading
from parkingd.protocol.api.device_refusals import CAMERA, Cause
from parkingd.protocol.api.facts import Content, DeviceContact, Fact
from parkingd.system.clock import boot_ms, wall_ms

SENDER: Final = "mqtt"
"""The placeholder for the address of the camera, which the broker does not reveal."""

WAITING_MAX: Final = 256
"""The most messages of one camera that wait for the node. Further ones are refused."""

PLATE_WAIT_MS: Final = 500
"""How long an unread car of Frigate waits for its plate. Frigate tries to read after each event,
and for a slow car the event of its stop causes the first attempt."""

_RETAINED: Final = PassedOver("the message is retained, so it may be of any age", "retained")
_EMPTY: Final = PassedOver("the message is empty", "no_car")


class CameraIntake:
    """Reads the messages of one camera on the thread of the connection, and records their cars on
    the event loop."""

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
        self._contact = DeviceContact(CAMERA, reader.camera.name, SENDER, Content.OTHER)
        self._room = threading.Semaphore(WAITING_MAX)
        self._tasks: set[asyncio.Task[None]] = set()
        self._unread: dict[object, asyncio.Event] = {}
        """The passages that wait for a plate, each with the event that its next reading sets."""
        camera = reader.camera
        self._availability = Availability(camera)
        self._updates_topic = updates_topic(camera)
        self.filters = {camera.topic, camera.availability_topic} - {""}
        self.optional_filters = {self._updates_topic, *self._availability.camera_topics} - {""}
        """The further topic filters. The camera also works if the broker refuses these."""

    def receive(self, message: Received) -> None:
        """Handle the message if it has one of the camera's topics."""
        if message.topic in self._availability.topics:
            if self._availability.on_message(message.topic, message.payload, message.at_ms):
                self._report_availability()
        elif matches(self._reader.camera.topic, message.topic):
            self._receive_cars(message)
        elif matches(self._updates_topic, message.topic) and not message.is_retained:
            readings, excerpt = self._read(message)
            if any(isinstance(it, Car) for it in readings):  # Most updates are about other things.
                self._submit(message, readings, excerpt)

    def _report_availability(self) -> None:
        content = Content.OFFLINE if self._availability.is_offline else Content.ONLINE
        self._observe(self._contact._replace(content=content))

    def _receive_cars(self, message: Received) -> None:
        if message.payload and not message.is_retained:
            self._submit(message, *self._read(message))
            return
        why = _RETAINED if message.payload else _EMPTY  # An empty message only clears its topic.
        contact = self._contact._replace(detail=why.reason, ignored=why.cause)
        if message.payload and self._reader.camera.format.is_loop:
            _, excerpt = self._read(message)  # The reader learns whether the loop is occupied.
            contact = contact._replace(message=excerpt)
        self._observe(contact)

    def _read(self, message: Received) -> tuple[list[Reading], str]:
        """The readings of a message, and its start for `cameras show`."""
        body = BodyReducer("")  # It drops the pictures.
        body.feed(message.payload)
        arrived_s = (wall_ms() - (boot_ms() - message.at_ms)) / 1_000
        text = message.payload[:VALUE_BYTES_MAX].decode(errors="replace")
        readings = self._reader.read("", body, arrived_s, {"topic": message.topic, "payload": text})
        return readings, message_excerpt(body.shown, lambda _: False)

    def _submit(self, message: Received, readings: list[Reading], excerpt: str) -> None:
        if any(isinstance(it, Car) and not it.args.get("is_gone") for it in readings):
            self._availability.on_car()
        if self._room.acquire(blocking=False):
            loop = self._calls.server.loop
            with suppress(RuntimeError):  # The loop has closed.
                loop.call_soon_threadsafe(self._start, message, readings, excerpt)
        else:
            detail = f"{WAITING_MAX} messages are waiting"
            self._observe(self._contact._replace(cause=Cause.NOT_RECORDED, detail=detail))

    # --- on the event loop ---------------------------------------------------------------

    def _start(self, message: Received, readings: list[Reading], excerpt: str) -> None:
        if self._calls.server.is_closed:
            return
        picture = Picture(message.at_ms)
        self._tell_pictures(Pictures.feed, picture, message.payload)
        task = asyncio.create_task(self._record_all(readings, message.at_ms, picture, excerpt))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(lambda _: self._room.release())

    def _tell_pictures(self, method: Callable[..., None], *args: object) -> None:
        if self._pictures is not None and self._pictures.permission():
            method(self._pictures, *args)

    async def _record_all(
        self, readings: list[Reading], at_ms: int, picture: Picture, excerpt: str
    ) -> None:
        reported = [it for it in readings if isinstance(it, Car | NotUnderstood)] or readings[:1]
        if self._updates_topic and isinstance(car := reported[0], Car) and car.has_id:
            passage = car.args.get("passage")
            if passage in self._unread:
                self._unread.pop(passage).set()
            elif car.args["plate"] == UNREADABLE and "guess" not in car.args:
                if await self._is_read_again(passage):
                    reported = []
                at_ms += PLATE_WAIT_MS  # The wait does not make the request late.
        replies = await asyncio.gather(*(self._record(it, at_ms) for it in reported))
        for reading, reply in zip(reported, replies, strict=True):
            contact = contact_of(self._reader, SENDER, reading, reply)
            is_left = isinstance(reply, Change) and reply.what == LEFT_TO_MEMBER.what
            if self._availability.is_offline:  # The node takes any car for a sign of life.
                contact = contact._replace(content=Content.OFFLINE)
            elif is_left:  # The member reports the car.
                contact = contact._replace(content=Content.OTHER)
            self._observe(contact._replace(message=excerpt))
        self._tell_pictures(Pictures.keep, picture, "", readings, replies)

    async def _is_read_again(self, passage: object) -> bool:
        """Whether another reading of this passage arrives within `PLATE_WAIT_MS`."""
        arrival = self._unread[passage] = asyncio.Event()
        with suppress(TimeoutError):
            await asyncio.wait_for(arrival.wait(), PLATE_WAIT_MS / 1_000)
        if not arrival.is_set():
            del self._unread[passage]
        return arrival.is_set()

    async def _record(self, reading: Reading, at_ms: int) -> CarAnswer | Error | None:
        """The result for one reading. An error does not affect the other cars of a message."""
        if isinstance(reading, NotUnderstood):
            return Error("usage", reading.reason, reading.hint)
        if not isinstance(reading, Car):
            return None
        try:
            args = reading.broadcast_args
            return car_answer(await self._calls.call(reading.verb, args, RequestArrival(at_ms)))
        except Error as error:
            return error
