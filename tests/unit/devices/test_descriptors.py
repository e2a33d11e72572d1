"""A connection that fails closes its descriptors itself, because the daemon rarely collects
garbage. The tests also keep each error, whose traceback refers to the objects of its attempt."""

import asyncio
import gc
import os
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from functools import partial, partialmethod
from unittest.mock import Mock

import pytest

from parkingd.core.lot.devices import Broker, Display
from parkingd.core.lot.relay_tables import RELAY_KINDS
from parkingd.daemon import port_probes
from parkingd.devices.barriers import command, connection
from parkingd.devices.barriers.drivers import driver_of
from parkingd.devices.barriers.failure import DeviceError
from parkingd.devices.mqtt import link
from parkingd.devices.notifications import service as notifications
from parkingd.peers.discovery import resolver
from parkingd.peers.etcd.gateway import Gateway
from parkingd.peers.transport import probe
from parkingd.protocol.values.addresses import Address
from parkingd.system.clock import boot_ms
from tests.unit.devices.barriers.scripted_device import relay_at, relay_of, soon

pytestmark = pytest.mark.slow

HOST = "127.0.0.1"
WAIT_MS = 50
GARBAGE = b"\xff\x00garbage\r\n\r\n" * 8

each_peer = pytest.mark.parametrize("peer", ["refuses", "closes", "silent", "garbage"])
with_and_without_tls = pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])


@pytest.fixture(autouse=True)
def short_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connection, "RESPONSE_MS", WAIT_MS)
    monkeypatch.setattr(notifications, "TIMEOUT_S", 1)
    for module, name in (
        (link, "ANSWER_S"),
        (link, "POLL_S"),
        (command, "RUN_S"),
        (probe, "TIMEOUT_S"),
        (port_probes, "TIMEOUT_S"),
        (resolver, "LIFETIME_S"),
    ):
        monkeypatch.setattr(module, name, WAIT_MS / 1_000)


def descriptors() -> set[str]:
    """The sockets and pipes of this process."""
    targets = set()
    for name in os.listdir("/proc/self/fd"):
        with suppress(FileNotFoundError):
            targets.add(os.readlink(f"/proc/self/fd/{name}"))
    return {it for it in targets if it.startswith(("socket:", "pipe:"))}


@contextmanager
def no_leak() -> Iterator[list[object]]:
    """Yields a list for objects that must live until the descriptors have been counted."""
    kept: list[object] = []
    gc.disable()
    try:
        before = descriptors()
        yield kept
        assert descriptors() - before == set()
    finally:
        gc.enable()


@contextmanager
def faulty_port(peer: str) -> Iterator[int]:
    def serve() -> None:
        with ExitStack() as connections, suppress(OSError):
            while True:
                accepted = connections.enter_context(listener.accept()[0])
                if peer == "closes":
                    accepted.close()
                elif peer == "garbage":
                    accepted.sendall(GARBAGE)

    with socket.socket() as listener, ExitStack() as cleanup:
        listener.bind((HOST, 0))
        if peer != "refuses":
            listener.listen()
            thread = threading.Thread(target=serve)
            thread.start()
            cleanup.callback(thread.join)
            cleanup.callback(listener.shutdown, socket.SHUT_RDWR)
        yield listener.getsockname()[1]


def failure_of(attempt: Callable[[], object]) -> BaseException:
    with pytest.raises((DeviceError, OSError)) as caught:
        attempt()
    return caught.value


@each_peer
@with_and_without_tls
def test_a_broker(peer: str, tls: bool) -> None:
    with no_leak() as kept, faulty_port(peer) as port:
        broker = Broker(name="mqtt", kind="mqtt", host=HOST, port=port, tls=tls)
        with closing(link.Link(broker, "test", Mock())) as attempt:
            kept.append(failure_of(partial(attempt.open, None, ())))


@each_peer
@with_and_without_tls
@pytest.mark.parametrize("kind", [*sorted(RELAY_KINDS.keys() - {"mqtt"}), "sign"])
def test_a_relay_or_a_sign(peer: str, tls: bool, kind: str) -> None:
    with no_leak() as kept, faulty_port(peer) as port:
        if kind == "sign":
            device = Display(name="", kind="modbus", host=HOST, port=port, unit=1, register=0)
        elif kind == "http":
            device = relay_of(kind=kind, url=f"http://{HOST}:{port}/on")
        else:
            device = relay_at(port, kind)
        driver = driver_of(replace(device, tls=tls))
        kept.append(failure_of(lambda: driver.write(1_000, boot_ms() + WAIT_MS)))
        with suppress(DeviceError):  # The kind `http` only tests the connection.
            driver.read(boot_ms() + WAIT_MS)


@pytest.mark.parametrize("words", [("/missing",), ("false",), ("sleep", "600")])
def test_the_program_of_a_local_relay(words: tuple[str, ...]) -> None:
    with no_leak() as kept:
        kept.append(failure_of(partial(command.CommandRelay(1, words).write, 1_000, soon())))


@each_peer
@with_and_without_tls
def test_etcd(peer: str, tls: bool) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT) if tls else None
    with no_leak() as kept, faulty_port(peer) as port:
        gateway = Gateway(Mock(host=HOST, port=port, authority=HOST, is_tls=tls))
        request = asyncio.wait_for(gateway.post("/", {}, None, context), WAIT_MS / 1_000)
        kept.append(failure_of(partial(asyncio.run, request)))


@each_peer
@with_and_without_tls
def test_the_probe_of_a_port_for_cameras(peer: str, tls: bool) -> None:
    with no_leak(), faulty_port(peer) as port:
        assert not asyncio.run(port_probes._answers(Mock(host=HOST, port=port, has_tls=tls)))


@each_peer
def test_the_probe_of_a_member(peer: str) -> None:
    with no_leak(), faulty_port(peer) as port, asyncio.Runner() as runner:
        result = runner.run(probe.probe_address(runner.get_loop(), Address(HOST, port)))
        assert result is not probe.ProbeResult.CURVE


@each_peer
def test_a_notification(peer: str) -> None:
    with no_leak(), faulty_port(peer) as port:
        service = notifications.NotificationService("ann", Mock(), Mock(), Mock(), Mock())
        recipient = Mock(kind=notifications.HEARTBEAT, password=f"http://{HOST}:{port}/")
        assert asyncio.run(service._run(recipient, {"title": "", "body": ""})).error


@each_peer
def test_a_name_server_over_tcp(peer: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A truncated response makes the resolver use TCP."""
    client = resolver.dns.asyncresolver.Resolver
    monkeypatch.setattr(client, "resolve", partialmethod(client.resolve, tcp=True))
    with no_leak(), faulty_port(peer) as port:
        result = resolver.look_up("_gossip._tcp.lot.test", Address(HOST, port))
        assert isinstance(result, resolver.DnsFailure)


@pytest.mark.parametrize("peer", ["refuses", "silent", "garbage"])
def test_a_name_server_over_udp(peer: str) -> None:
    with no_leak(), socket.socket(type=socket.SOCK_DGRAM) as server, asyncio.Runner() as runner:
        server.bind((HOST, 0))
        address = Address(*server.getsockname())
        if peer == "refuses":
            server.connect(server.getsockname())  # The kernel then refuses every other sender.
        elif peer == "garbage":
            runner.get_loop().add_reader(
                server, lambda: server.sendto(GARBAGE, server.recvfrom(512)[1])
            )
        result = runner.run(asyncio.to_thread(resolver.look_up, "_gossip._tcp.lot.test", address))
        assert isinstance(result, resolver.DnsFailure)
