"""One connection to the broker. Only this module imports paho-mqtt.

Each connection has a new client and a clean session, so neither paho nor the broker delivers a
message of an earlier connection.

MQTT does not say how long a message has waited in a stalled broker, network or process. The link
therefore sends a *probe* each second: it unsubscribes from a topic that it never subscribed to,
which needs no permission and which every broker confirms. The broker sends in order, so a message
that follows a confirmation reached the broker after that probe was sent.

The command of a relay must not wait anywhere (P12):

- It is handed to paho only after a new probe is confirmed, so a stalled broker collects none.
- It is written at once, directly after a check of its deadline. Otherwise the connection ends.
- The kernel discards it if the broker does not acknowledge it: see `barriers.connection`.
- It has QoS 0 and is not retained, so the broker does not keep it for a device that is away.

A broker drops a forbidden message silently. The link therefore subscribes to the topic first, and
the command is confirmed when the broker sends it back.

The link waits for its socket itself, because paho's loop refuses a descriptor above 1,023.
"""

import selectors
import socket
import ssl
import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from paho.mqtt.client import Client, MQTTMessage
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.reasoncodes import ReasonCode

from parkingd.core.lot.devices import Broker
from parkingd.devices.barriers.connection import (
    DELIVERY_MS,
    discard_on_close,
    limit_delivery,
)
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.barriers.mqtt_relay import MqttCommand
from parkingd.protocol.api.device_refusals import BarrierFault as Fault
from parkingd.system.clock import boot_ms
from parkingd.system.tls import client_context

KEEPALIVE_S: Final = 5
"""The broker publishes the will of a client that is silent for 1.5 times as long."""
ANSWER_S: Final = 5.0
"""The timeout of each step of connecting, and of a probe."""
PROBE_MS: Final = 1_000
LIVE_MS: Final = 2_500
"""A message counts as live if a probe that is at most this old has been confirmed."""
RESPONSE_MS: Final = 1_500
"""The time in which the broker must return a relay's command to its sender."""
POLL_S: Final = 0.2

_PROBE_TOPIC: Final = "parkingd-probe"
_CLOSED: Final = "the connection to the broker has ended"
_UNAVAILABLE: Final = 136
"""The only reason code that asks a client to come back later. The others refuse its login."""


@dataclass(slots=True, eq=False)
class _Pending:
    """A command whose caller waits for its result."""

    command: MqttCommand
    probe: int
    """The number of the probe before the command, and once it is written, of the one after it."""
    written_ms: int | None = None
    is_echoed: bool = False
    result: Future[None] = field(default_factory=Future)


class Received(NamedTuple):
    """One message from the broker."""

    topic: str
    payload: bytes
    is_retained: bool
    """The broker had stored it before the subscription, so its age is unknown."""
    at_ms: int
    """When the message arrived, by `boot_ms`. If it may have been delayed, this is the earliest
    time at which it can have reached the broker."""


class _TlsSocket(ssl.SSLSocket):
    """A socket that closes when its handshake fails. paho neither closes nor exposes it then."""

    def do_handshake(self, block: bool = False) -> None:
        try:
            super().do_handshake(block)
        except OSError:
            self.close()
            raise


class _Waiter:
    """Waits for a socket. Any thread may end the wait."""

    def __init__(self, descriptors: ExitStack) -> None:
        """``descriptors`` closes the waiter."""
        self._selector = descriptors.enter_context(selectors.DefaultSelector())
        self._receiver, self._sender = map(descriptors.enter_context, socket.socketpair())
        self._sender.setblocking(False)
        self._selector.register(self._receiver, selectors.EVENT_READ)

    def wake(self) -> None:
        """End the current wait, or else the next one."""
        with suppress(OSError):  # The waiter is closed, or has many calls pending.
            self._sender.send(b"!")

    def wait(self, connection: socket.socket, *, is_writing: bool) -> None:
        """Wait until the socket is readable, or with ``is_writing`` writable, at most `POLL_S`."""
        if isinstance(connection, ssl.SSLSocket) and connection.pending():
            return  # The kernel does not know of bytes that are decrypted already.
        events = selectors.EVENT_READ | (selectors.EVENT_WRITE if is_writing else 0)
        self._selector.register(connection, events)
        ready = [key.fileobj for key, _ in self._selector.select(POLL_S)]
        self._selector.unregister(connection)
        if self._receiver in ready:
            self._receiver.recv(4_096)


class Link:
    """One connection to the broker. Any thread may call `publish`, `flush` and `send`. One
    thread calls the other methods."""

    def __init__(self, broker: Broker, client_id: str, receive: Callable[[Received], None]) -> None:
        """``receive`` is called within `poll`."""
        self._broker = broker
        self._receive = receive
        self._client = client = Client(
            CallbackAPIVersion.VERSION2, client_id, reconnect_on_failure=False
        )
        client.connect_timeout = ANSWER_S
        client.max_inflight_messages_set(0)  # No limit, so that a probe overtakes no message.
        # With this callback, paho only queues a packet, and `poll` writes it.
        client.on_socket_register_write = lambda *_: self._waiter.wake()
        client.on_connect = lambda _client, _data, _flags, code, _more: self._on_connect(code)
        client.on_subscribe = lambda _client, _data, mid, codes, _: self._on_subscribe(mid, codes)
        client.on_unsubscribe = lambda *_: self._on_probe()
        client.on_message = lambda _client, _data, message: self._on_message(message)
        self._waiter: _Waiter
        """`open` creates the waiter, because the process may have no descriptor left."""
        self._descriptors = ExitStack()
        self.is_open = False
        self.refused: list[str] = []
        """The subscriptions that the broker has refused."""
        self._subscriptions: dict[int | None, str] = {}
        self._command_topics: dict[int | None, str] = {}
        """The subscriptions for commands that the broker has not refused, by their packet id."""
        self._pending: list[_Pending] = []
        self._limited_until_probe: int | None = None
        """The probe that follows the last command. Only until its confirmation is the time of
        delivery limited, so that a short outage of the network loses no readings."""
        self._changed = threading.Condition()
        self._probes_ms: deque[int] = deque()
        """When each unconfirmed probe was sent."""
        self._confirmed = 0
        self._confirmed_ms = self._received_ms = boot_ms()

    def open(self, will: tuple[str, str] | None, filters: Sequence[str]) -> None:
        """Connect and subscribe. ``will``: a topic and its retained text. Raises DeviceError."""
        broker, client = self._broker, self._client
        with _translated_errors():
            self._waiter = _Waiter(self._descriptors)
            if broker.user:
                client.username_pw_set(broker.user, broker.password or None)
            if broker.tls:
                context = client_context(ca_text=broker.ca)
                context.sslsocket_class = _TlsSocket
                client.tls_set_context(context)
            if will is not None:
                client.will_set(*will, qos=1, retain=True)
            client.connect(broker.host, broker.port, KEEPALIVE_S)
            self._descriptors.enter_context(self._socket)
            discard_on_close(self._socket)
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._confirmed_ms = boot_ms()
            while not self.is_open:
                self._exchange(self._confirmed_ms)
            # With QoS 1, a probe could overtake the messages that the broker has queued.
            self._subscriptions = {client.subscribe(each, qos=0)[1]: each for each in filters}

    def subscribe(self, topic_filter: str) -> bool:
        """Add a subscription, and wait for the broker. Returns False if the broker refuses it.
        Raises DeviceError."""
        _, packet_id = self._client.subscribe(topic_filter, qos=0)
        self._subscriptions[packet_id] = topic_filter
        self.poll_round_trip()
        return topic_filter not in self.refused

    def poll_round_trip(self) -> None:
        """Poll until the broker has handled all that was sent. Raises DeviceError."""
        with self._changed:
            number = self._probe()
        while self._confirmed < number:
            self.poll()

    def poll(self) -> None:
        """Send and receive for at most `POLL_S`. Raises DeviceError."""
        with self._changed:
            if not self._probes_ms and boot_ms() - self._confirmed_ms >= PROBE_MS:
                self._probe()
            awaited_ms = self._probes_ms[0] if self._probes_ms else None
        with _translated_errors():
            self._exchange(awaited_ms)
            with self._changed:
                self._advance_commands()

    def close(self) -> None:
        """Drop the connection, upon which the broker publishes the will."""
        with self._changed:
            self.is_open = False
            self._changed.notify_all()
            for pending in list(self._pending):
                self._finish(pending, DeviceError(Fault.NO_ANSWER, _CLOSED))
            self._descriptors.close()

    def publish(self, topic: str, text: str, *, retain: bool = False) -> None:
        """Queue a message. The caller bounds the queue with `flush`."""
        with self._changed:  # `close` must not take the sockets away meanwhile.
            self._client.publish(topic, text, qos=1, retain=retain)

    def flush(self) -> bool:
        """Wait for one round trip to the broker. Afterwards the broker has every queued message,
        and this link has received every message that was waiting at the broker. False if the link
        was closed first."""
        with self._changed:
            number = self._probe()
            self._changed.wait_for(lambda: self._confirmed >= number or not self.is_open)
            return self.is_open

    def send(self, command: MqttCommand) -> None:
        """Publish a relay's command, and wait for its confirmation. Raises DeviceError."""
        with self._changed:
            if not self.is_open:
                raise DeviceError(Fault.NO_ANSWER, _CLOSED)
            if command.topic not in self._command_topics.values():
                _, packet_id = self._client.subscribe(command.topic, qos=0)
                self._command_topics[packet_id] = command.topic
            pending = _Pending(command, self._probe())
            self._pending.append(pending)
        pending.result.result()

    def _advance_commands(self) -> None:
        for pending in list(self._pending):
            self._advance(pending)
        if self._limited_until_probe is not None and self._confirmed >= self._limited_until_probe:
            self._limited_until_probe = None
            limit_delivery(self._socket, 0)

    def _advance(self, pending: _Pending) -> None:
        topic, payload, not_after_ms = pending.command
        is_broker_ready = self._confirmed >= pending.probe
        if pending.is_echoed:
            self._finish(pending)
        elif pending.written_ms is not None:
            if boot_ms() - pending.written_ms > RESPONSE_MS:
                if not is_broker_ready:  # The command may still be on its way.
                    raise DeviceError(Fault.NO_ANSWER, "the broker has stalled during a command")
                detail = "the user may not read and write the topic"
                self._finish(pending, DeviceError(Fault.REJECTED, detail))
        elif topic not in self._command_topics.values():
            self._finish(pending, DeviceError(Fault.REJECTED, "the user may not read the topic"))
        elif boot_ms() > not_after_ms:
            fault = Fault.TOO_LATE if is_broker_ready else Fault.NO_ANSWER
            self._finish(pending, DeviceError(fault, "the broker has not responded in time"))
        elif is_broker_ready and payload is None:
            self._finish(pending)
        elif is_broker_ready and not self._client.want_write():
            self._write(pending)

    def _write(self, pending: _Pending) -> None:
        limit_delivery(self._socket, DELIVERY_MS)
        message = self._client.publish(pending.command.topic, pending.command.payload, qos=0)
        self._client.loop_write()
        if not message.is_published():  # paho would write it later.
            raise DeviceError(Fault.NO_ANSWER, "the broker takes no more data")
        pending.written_ms = boot_ms()
        self._limited_until_probe = pending.probe = self._probe()

    def _finish(self, pending: _Pending, error: DeviceError | None = None) -> None:
        self._pending.remove(pending)
        if error is None:
            pending.result.set_result(None)
        else:
            pending.result.set_exception(error)

    @property
    def _socket(self) -> socket.socket:
        connection = self._client.socket()
        if not isinstance(connection, socket.socket):
            raise DeviceError(Fault.UNREACHABLE, _CLOSED)
        return connection

    def _exchange(self, awaited_ms: int | None) -> None:
        """Send and receive once. Raises DeviceError if the connection has ended or a response is
        overdue. ``awaited_ms`` is the time since which a response is awaited."""
        client, received_ms, is_tls = self._client, self._received_ms, self._broker.tls
        self._waiter.wait(self._socket, is_writing=client.want_write())
        # The socket does not block, so each call does nothing if the socket is not ready for it.
        if client.loop_read() or client.loop_write() or client.loop_misc():
            hint = "" if self.is_open or is_tls else "; check the port, and whether it needs tls"
            raise DeviceError(Fault.UNREACHABLE, f"the broker has closed the connection{hint}")
        is_overdue = awaited_ms is not None and boot_ms() - awaited_ms > ANSWER_S * 1_000
        if is_overdue and received_ms == self._received_ms:
            raise DeviceError(Fault.NO_ANSWER, f"no response within {ANSWER_S:g} s")

    def _probe(self) -> int:
        """Queue a probe, and return its number."""
        self._probes_ms.append(boot_ms())
        self._client.unsubscribe(_PROBE_TOPIC)
        return self._confirmed + len(self._probes_ms)

    def _on_probe(self) -> None:
        with self._changed:
            self._confirmed_ms = self._probes_ms.popleft()
            self._confirmed += 1
            self._changed.notify_all()
        self._received_ms = max(self._received_ms + 1, self._confirmed_ms)

    def _on_connect(self, code: ReasonCode) -> None:
        if code.is_failure:
            fault = Fault.UNREACHABLE if code.value == _UNAVAILABLE else Fault.UNAUTHORIZED
            raise DeviceError(fault, f"the broker refuses the connection: {code}")
        self.is_open = True

    def _on_subscribe(self, mid: int, codes: Sequence[ReasonCode]) -> None:
        with self._changed:
            if codes[0].is_failure and self._command_topics.pop(mid, None) is None:
                self.refused.append(self._subscriptions[mid])

    def _on_message(self, message: MQTTMessage) -> None:
        for pending in list(self._pending):
            topic, payload, _ = pending.command
            is_same = (topic, payload) == (message.topic, message.payload)
            if is_same and pending.written_ms is not None and not message.retain:
                pending.is_echoed = True
        now_ms = boot_ms()
        at_ms = now_ms if now_ms - self._confirmed_ms <= LIVE_MS else self._confirmed_ms
        self._received_ms = max(self._received_ms + 1, at_ms)  # The order of messages is kept.
        at_ms = min(self._received_ms, now_ms)
        self._receive(Received(message.topic, bytes(message.payload), message.retain, at_ms))


@contextmanager
def _translated_errors() -> Iterator[None]:
    try:
        yield
    except DeviceError:
        raise
    except ssl.SSLCertVerificationError as error:
        detail = f"the broker's certificate is not trusted: {error.verify_message}"
        raise DeviceError(Fault.UNREACHABLE, detail) from error
    except ssl.SSLError as error:
        detail = f"TLS fails ({error.reason}); check the port, tls and ca"
        raise DeviceError(Fault.UNREACHABLE, detail) from error
    except OSError as error:
        raise DeviceError(
            Fault.UNREACHABLE, error.strerror or "the connection timed out"
        ) from error
    except Exception as error:  # paho raises all kinds of errors for a malformed packet.
        detail = f"the response is not valid MQTT ({type(error).__name__})"
        raise DeviceError(Fault.UNREACHABLE, detail) from error
