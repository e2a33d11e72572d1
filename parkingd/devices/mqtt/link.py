"""One connection to the broker. Only this module imports paho-mqtt.

Each connection has a new client and a clean session, so neither paho nor the broker delivers a
message of an earlier connection.

MQTT does not say how long a message has waited in a stalled broker, network or process. The link
therefore sends a *probe* each second: it unsubscribes from a topic that it never subscribed to,
which needs no permission and which every broker confirms. The broker sends in order, so a message
that follows a confirmation reached the broker after that probe was sent.
"""

from __future__ import annotations

import ssl
import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Final, NamedTuple

from paho.mqtt.client import Client, MQTTMessage
from paho.mqtt.enums import CallbackAPIVersion
from paho.mqtt.reasoncodes import ReasonCode

from parkingd.core.lot.devices import Broker
from parkingd.protocol.api.device_refusals import BarrierFault as Fault
from parkingd.system.clock import boot_ms

KEEPALIVE_S: Final = 5
"""The broker publishes the will of a client that is silent for 1.5 times as long."""
ANSWER_S: Final = 5.0
"""The timeout of each step of connecting, and of a probe."""
PROBE_MS: Final = 1_000
LIVE_MS: Final = 2_500
"""A message counts as live if a probe that is at most this old has been confirmed."""
POLL_S: Final = 0.2

_PROBE_TOPIC: Final = "parkingd-probe"
_UNAVAILABLE: Final = 136
"""The only reason code that asks a client to come back later. The others refuse its login."""


class LinkError(Exception):
    """The connection cannot be opened, or has ended."""

    def __init__(self, fault: Fault, detail: str) -> None:
        super().__init__(detail)
        self.fault = fault


class Received(NamedTuple):
    """One message from the broker."""

    topic: str
    payload: bytes
    is_retained: bool
    """The broker had stored it before the subscription, so its age is unknown."""
    at_ms: int
    """By `boot_ms`. If the message may have waited, the earliest time at which it can have come."""


class Link:
    """One thread calls `open`, `poll` and `close`. Any thread may call the other methods."""

    def __init__(self, broker: Broker, client_id: str, receive: Callable[[Received], None]) -> None:
        """``receive`` is called within `poll`."""
        self._broker = broker
        self._receive = receive
        self._client = client = Client(
            CallbackAPIVersion.VERSION2, client_id, reconnect_on_failure=False
        )
        client.connect_timeout = ANSWER_S
        client.max_inflight_messages_set(0)  # No limit, so that a probe overtakes no message.
        client.on_socket_register_write = lambda *_: None  # With this, only `poll` writes.
        client.on_connect = lambda _client, _data, _flags, code, _more: self._on_connect(code)
        client.on_subscribe = lambda _client, _data, mid, codes, _: self._on_subscribe(mid, codes)
        client.on_unsubscribe = lambda *_: self._on_probe()
        client.on_message = lambda _client, _data, message: self._on_message(message)
        self.is_open = False
        self.refused: list[str] = []
        """The subscriptions that the broker has refused."""
        self._subscriptions: dict[int | None, str] = {}
        self._changed = threading.Condition()
        self._probes_ms: deque[int] = deque()
        """When each unconfirmed probe was sent."""
        self._confirmed = 0
        self._confirmed_ms = self._received_ms = boot_ms()

    def open(self, will: tuple[str, str] | None, filters: Sequence[str]) -> None:
        """Connect and subscribe. ``will``: a topic and its retained text. Raises LinkError."""
        broker, client = self._broker, self._client
        with _translated_errors():
            if broker.user:
                client.username_pw_set(broker.user, broker.password or None)
            if broker.tls:
                client.tls_set_context(ssl.create_default_context(cadata=broker.ca or None))
            if will is not None:
                client.will_set(*will, qos=1, retain=True)
            client.connect(broker.host, broker.port, KEEPALIVE_S)
            self._confirmed_ms = boot_ms()
            while not self.is_open:
                self._exchange(self._confirmed_ms)
            # With QoS 1, a probe could overtake the messages that the broker has queued.
            self._subscriptions = {client.subscribe(each, qos=0)[1]: each for each in filters}

    def poll(self) -> None:
        """Send and receive for at most `POLL_S`. Raises LinkError."""
        with self._changed:
            if not self._probes_ms and boot_ms() - self._confirmed_ms >= PROBE_MS:
                self._probe()
            awaited_ms = self._probes_ms[0] if self._probes_ms else None
        with _translated_errors():
            self._exchange(awaited_ms)

    def close(self) -> None:
        """Drop the connection, upon which the broker publishes the will."""
        with self._changed:
            self.is_open = False
            self._changed.notify_all()
        if (connection := self._client.socket()) is not None:
            with suppress(OSError):
                connection.close()

    def publish(self, topic: str, text: str, *, retain: bool = False) -> None:
        """Queue a message. The caller bounds the queue with `flush`."""
        self._client.publish(topic, text, qos=1, retain=retain)

    def flush(self) -> bool:
        """Wait until the broker has every queued message, and this link everything that the broker
        had for it. False if the link was closed first."""
        with self._changed:
            self._probe()
            number = self._confirmed + len(self._probes_ms)
            self._changed.wait_for(lambda: self._confirmed >= number or not self.is_open)
            return self.is_open

    def _exchange(self, awaited_ms: int | None) -> None:
        """``awaited_ms``: since when a response is outstanding."""
        received_ms, is_tls = self._received_ms, self._broker.tls
        if self._client.loop(POLL_S):
            hint = "" if self.is_open or is_tls else "; check the port, and whether it needs tls"
            raise LinkError(Fault.UNREACHABLE, f"the broker has closed the connection{hint}")
        is_overdue = awaited_ms is not None and boot_ms() - awaited_ms > ANSWER_S * 1_000
        if is_overdue and received_ms == self._received_ms:
            raise LinkError(Fault.NO_ANSWER, f"no response within {ANSWER_S:g} s")

    def _probe(self) -> None:
        self._probes_ms.append(boot_ms())
        self._client.unsubscribe(_PROBE_TOPIC)

    def _on_probe(self) -> None:
        with self._changed:
            self._confirmed_ms = self._probes_ms.popleft()
            self._confirmed += 1
            self._changed.notify_all()
        self._received_ms = max(self._received_ms + 1, self._confirmed_ms)

    def _on_connect(self, code: ReasonCode) -> None:
        if code.is_failure:
            fault = Fault.UNREACHABLE if code.value == _UNAVAILABLE else Fault.UNAUTHORIZED
            raise LinkError(fault, f"the broker refuses the connection: {code}")
        self.is_open = True

    def _on_subscribe(self, mid: int, codes: Sequence[ReasonCode]) -> None:
        if codes[0].is_failure:
            self.refused.append(self._subscriptions[mid])

    def _on_message(self, message: MQTTMessage) -> None:
        now_ms = boot_ms()
        at_ms = now_ms if now_ms - self._confirmed_ms <= LIVE_MS else self._confirmed_ms
        self._received_ms = max(self._received_ms + 1, at_ms)  # The order of messages is kept.
        at_ms = min(self._received_ms, now_ms)
        self._receive(Received(message.topic, bytes(message.payload), message.retain, at_ms))


@contextmanager
def _translated_errors() -> Iterator[None]:
    try:
        yield
    except LinkError:
        raise
    except ssl.SSLCertVerificationError as error:
        detail = f"the broker's certificate is not trusted: {error.verify_message}"
        raise LinkError(Fault.UNREACHABLE, detail) from error
    except ssl.SSLError as error:
        detail = f"TLS fails ({error.reason}); check the port, tls and ca"
        raise LinkError(Fault.UNREACHABLE, detail) from error
    except OSError as error:
        raise LinkError(Fault.UNREACHABLE, error.strerror or "the connection timed out") from error
    except Exception as error:  # paho raises all kinds of errors for a malformed packet.
        detail = f"the response is not valid MQTT ({type(error).__name__})"
        raise LinkError(Fault.UNREACHABLE, detail) from error
