"""Keeps this node connected to the lot's broker, and reports the state of that connection.

All work is on threads of its own, so a broker that is away, slow or refusing delays nothing else.
"""

import asyncio
import hashlib
import logging
import threading
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from typing import Final, NamedTuple

from parkingd.control.calls import NodeCalls
from parkingd.control.pictures import Pictures
from parkingd.core.lot.devices import STILL_SEALED, Broker
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.mqtt_relay import MqttCommand, without_broker
from parkingd.devices.mqtt.intake import CameraIntake
from parkingd.devices.mqtt.link import Link, Received
from parkingd.devices.mqtt.publisher import Publisher
from parkingd.devices.mqtt.topics import Topics, matches
from parkingd.formats.cameras.reader import CameraReader
from parkingd.protocol.api.device_refusals import BarrierFault as Fault
from parkingd.protocol.api.facts import EndpointChecked, Fact
from parkingd.system.clock import boot_ms

RETRY_S: Final = 1.0
"""The delay before the next attempt to connect. Readings are lost while no node is connected, so
the delay grows only for a refused login."""
REFUSED_RETRIES_S: Final = (15, 45, 120, 420)
"""The delays after consecutive refusals of the login. A broker that starts before its database of
users refuses a valid login. The last delay repeats, because a node that gave up would not hear the
cameras after the broker's repair."""
ECHO_MS: Final = 10_000
"""How long the node waits for the broker to send its own message back, before it reports a fault. A
broker drops a forbidden message silently."""
FRESH_MS: Final = 10_000
"""The minimum age of a connection that is renewed after a refused command. Some brokers apply new
rights only to a new connection. A younger connection stays, because the node hears no camera while
it connects."""

_REFUSALS: Final = (Fault.UNAUTHORIZED, Fault.REJECTED)
"""The faults that mean that the broker refuses something. `REJECTED` is a forbidden publication,
which stops no camera."""
_HOW_TO_RETRY: Final = (
    "after a change in the broker, run `systemctl reload parkingd` on each machine"
)

_log = logging.getLogger("parkingd")


class NodeAccess(NamedTuple):
    """The cluster of this node, and how to reach the node."""

    cluster: str
    calls: NodeCalls
    observe: Callable[[Fact], None]
    pictures: Pictures | None = None
    """The store of pictures. Its methods and ``observe`` are called on the event loop."""
    is_merge_settling: Callable[[], bool] = lambda: False


class MqttService:
    """Keeps a connection to the broker that the device settings name. Its methods, except `send`,
    run on the event loop."""

    def __init__(self, node: NodeAccess) -> None:
        self._loop = asyncio.get_running_loop()
        self._node = node
        self._session: _Session | None = None

    def update(self, broker: Broker | None, readers: Iterable[CameraReader]) -> None:
        """Reconnect if the broker or a camera with a topic has changed."""
        with_topic = [it for it in readers if it.camera.topic]
        old = self._session
        if old is not None and old.broker == broker and old.readers == with_topic:
            return
        new = None
        if broker is not None:
            had_plates = old is not None and old.broker.plates
            new = _Session(broker, with_topic, self._node, self._observe, had_plates=had_plates)
        self._replace(new)

    def retry(self) -> None:
        """Reconnect if the broker has refused the login, a subscription or a publication."""
        session = self._session
        if session is not None and (session.is_refused or session.given_up):
            session.given_up.clear()
            session.reconnect()

    def send(self, command: MqttCommand) -> None:
        """Publish a relay's command, and wait for its confirmation. Raises DeviceError."""
        session = self._session
        send = without_broker if session is None else session.send
        try:
            send(command)
        except DeviceError:
            if command.payload is not None or self._session is session:
                raise
            self.send(command)  # A change of the settings has interrupted a test.

    def close(self) -> None:
        """Disconnect, without waiting for it."""
        self._replace(None)

    def _replace(self, new: _Session | None) -> None:
        old, self._session = self._session, new
        if old is not None:
            old.ending.set()
            old.reconnect()
        if new is not None:
            new.start()

    def _observe(self, fact: Fact) -> None:
        with suppress(RuntimeError):  # The loop has been closed.
            self._loop.call_soon_threadsafe(self._node.observe, fact)


class _Session(threading.Thread):
    """Connects again and again with one set of settings."""

    def __init__(
        self,
        broker: Broker,
        readers: list[CameraReader],
        node: NodeAccess,
        observe: Callable[[Fact], None],
        *,
        had_plates: bool = False,
    ) -> None:
        super().__init__(name="mqtt", daemon=True)
        self.broker, self.readers = broker, readers
        self.ending = threading.Event()
        self._interrupted = threading.Event()
        """Ends the present connection."""
        self._is_needed = threading.Event()
        """Ends the wait for the next connection."""
        self._link: Future[Link] = Future()
        """The present connection, or else the result of the next attempt."""
        self._connected_ms = 0
        self.given_up: set[str] = set()
        """The optional subscriptions that the broker has refused since its last failure."""
        self._observe = observe
        self._reported: EndpointChecked | None = None
        self._topics = topics = Topics(broker.prefix or f"parkingd/{node.cluster}")
        unique = hashlib.blake2b(f"{topics.prefix} {node.calls.node}".encode(), digest_size=7)
        self._client_id = f"parkingd{unique.hexdigest()}"  # Some brokers allow 23 characters.
        self._intakes = [CameraIntake(it, node.calls, observe, node.pictures) for it in readers]
        self._publisher = (
            Publisher(broker, topics, node.calls, node.is_merge_settling, had_plates=had_plates)
            if broker.publish
            else None
        )

    @property
    def is_refused(self) -> bool:
        return self._reported is not None and self._reported.fault in _REFUSALS

    def reconnect(self) -> None:
        """End the present connection, and do not wait before the next one."""
        self._interrupted.set()
        self._is_needed.set()

    def send(self, command: MqttCommand) -> None:
        """Publish a relay's command, and wait for its confirmation. Without a connection, the
        session tries to connect at once."""
        if self.broker.password is None:
            raise DeviceError(Fault.UNAUTHORIZED, STILL_SEALED)
        link = self._link
        self._is_needed.set()
        try:
            link.result((command.not_after_ms - boot_ms()) / 1_000).send(command)
        except TimeoutError:
            raise DeviceError(Fault.NO_ANSWER, "the node is not connected to the broker") from None
        except DeviceError as error:
            is_refused = error.fault is Fault.REJECTED and command.payload is not None
            if is_refused and boot_ms() - self._connected_ms >= FRESH_MS:
                self.reconnect()
            raise

    def run(self) -> None:
        if self.broker.password is None:
            self._observe(EndpointChecked(self.broker.name, Fault.UNAUTHORIZED, STILL_SEALED))
        else:
            self._stay_connected()
        self._link.set_exception(DeviceError(Fault.NO_ANSWER, "the settings have changed"))

    def _stay_connected(self) -> None:
        delays_s = iter(REFUSED_RETRIES_S)
        while not self.ending.is_set():
            link = Link(self.broker, self._client_id, self._receive)
            with ExitStack() as cleanup:
                try:
                    self._serve(link, cleanup)
                except DeviceError as error:
                    self.given_up.clear()  # The broker may come back with other rules.
                    attempt = self._await_next_link()
                    self._report(error.fault, str(error))
                    if not attempt.done():
                        attempt.set_exception(error)
                else:
                    if self._link.done():  # Otherwise its commands wait for the next attempt.
                        self._await_next_link()
                link.close()
                if self.is_refused:
                    delay_s: float = next(delays_s, REFUSED_RETRIES_S[-1])
                else:
                    delay_s = RETRY_S
                    delays_s = iter(REFUSED_RETRIES_S)
                if not self._interrupted.is_set():
                    self._is_needed.wait(delay_s)
                self._interrupted.clear()

    def _await_next_link(self) -> Future[Link]:
        """Make new commands wait for the next attempt. Returns the attempt that has ended."""
        self._is_needed.clear()
        ended, self._link = self._link, Future()
        return ended

    def _serve(self, link: Link, cleanup: ExitStack) -> None:
        """Connect, and serve until the session is interrupted. Raises DeviceError."""
        publisher = self._publisher
        filters = sorted({it for intake in self._intakes for it in intake.filters})
        if publisher is not None:
            publisher.reset()
            filters += publisher.filters
        link.open(None if publisher is None else publisher.will, filters)
        if not self._subscribe_optional(link, filters):
            self.reconnect()
            return
        if publisher is not None:
            thread = threading.Thread(target=publisher.run, args=(link,), daemon=True)
            thread.start()
            cleanup.callback(thread.join)
        self._connected_ms = online_ms = boot_ms()
        self._link.set_result(link)
        while not self._interrupted.is_set():
            link.poll()
            if refused := [it for it in link.refused if it in filters]:
                self._report(Fault.UNAUTHORIZED, f"it may not subscribe to {refused[0]}")
            elif publisher is None or publisher.is_online:
                online_ms = boot_ms()
                self._report(None)
            elif boot_ms() - online_ms > ECHO_MS:
                self._report(Fault.REJECTED, f"it may not write and read {publisher.will[0]}")

    def _subscribe_optional(self, link: Link, filters: list[str]) -> bool:
        """Add the optional subscriptions one by one, because some brokers refuse by closing the
        connection. Returns whether it is still open. Raises DeviceError."""
        wanted = {it for intake in self._intakes for it in intake.optional_filters} - self.given_up
        missing = sorted(it for it in wanted if not any(matches(each, it) for each in filters))
        if missing:
            link.poll_round_trip()  # A failure up to here has another cause.
        for topic in missing:
            try:
                if not link.subscribe(topic):
                    self._give_up(topic)
            except DeviceError:
                self._give_up(topic)
                return False
        return True

    def _give_up(self, topic: str) -> None:
        self.given_up.add(topic)
        values = {"topic": topic, "hint": _HOW_TO_RETRY}
        _log.warning("mqtt_topic_refused", extra={"values": values, "limit_key": topic})

    def _receive(self, message: Received) -> None:
        """Pass a message to the publisher or to the cameras. The cameras never get what the nodes
        publish, because each event would then count as another car."""
        topic, discovery = message.topic, self.broker.discovery
        if self._publisher is not None and self._topics.is_published(topic):
            self._publisher.receive(message)
        elif not (discovery and topic.startswith(f"{discovery}/device/")):
            for intake in self._intakes:
                intake.receive(message)

    def _report(self, fault: Fault | None, detail: str = "") -> None:
        if fault in _REFUSALS:
            detail = f"{detail}; {_HOW_TO_RETRY}"
        fact = EndpointChecked(self.broker.name, fault, detail)
        if fact != self._reported and not self.ending.is_set():
            self._reported = fact
            self._observe(fact)
