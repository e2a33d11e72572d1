"""How one connection to a real broker waits for its socket."""

import os
import resource
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing

import pytest

from parkingd.core.lot.devices import Broker
from parkingd.devices.mqtt import link as links
from parkingd.devices.mqtt.link import Link, Received
from tests.support.certificates import make_certificate
from tests.support.polling import TIMEOUT_S
from tests.system.mqtt.broker import Mosquitto

SELECT_LIMIT = 1_024
"""The lowest descriptor that ``select.select`` refuses."""


@pytest.fixture(params=["plain", "tls"])
def settings(request: pytest.FixtureRequest, broker: Mosquitto) -> Broker:
    """The settings for a broker that runs."""
    address = {"name": "mqtt", "kind": "mqtt", "host": "127.0.0.1", "port": broker.node_port}
    if request.param == "plain":
        broker.start()
        return Broker(**address)
    ca = make_certificate(broker.folder, "ca")
    server = make_certificate(broker.folder, "server", issuer=ca)
    broker.start(f"allow_anonymous true\ncertfile {server.path}\nkeyfile {server.key}")
    return Broker(**address, tls=True, ca=ca.path.read_text())


@pytest.fixture
def low_descriptors_taken(settings: Broker) -> Iterator[None]:
    """Takes the descriptors after the test's own client of the broker has connected."""
    limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    with ExitStack() as cleanup:
        resource.setrlimit(resource.RLIMIT_NOFILE, (2 * SELECT_LIMIT, limits[1]))
        cleanup.callback(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        for _ in range(SELECT_LIMIT):
            cleanup.callback(os.close, os.open(os.devnull, os.O_RDONLY))
        yield


@pytest.mark.usefixtures("low_descriptors_taken")
def test_a_process_with_many_descriptors_hears_its_broker(settings: Broker) -> None:
    received: list[Received] = []
    with closing(Link(settings, "ann", received.append)) as link:
        link.open(None, ["gate/tag"])
        link.publish("gate/tag", "4711")
        link.poll_round_trip()
    assert [it.payload for it in received] == [b"4711"]


def test_a_message_of_another_thread_ends_the_wait(
    settings: Broker, broker: Mosquitto, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nothing else ends the wait: the link sends no probe, and the broker sends nothing unasked."""
    with ThreadPoolExecutor() as threads, closing(Link(settings, "ann", print)) as link:
        link.open(None, [])
        monkeypatch.setattr(links, "POLL_S", 2 * TIMEOUT_S)
        monkeypatch.setattr(links, "PROBE_MS", 2_000 * TIMEOUT_S)

        def poll() -> None:
            while link.is_open:
                link.poll()

        polling = threads.submit(poll)
        try:
            for count in "123":
                link.publish("parkingd/default/count", count)
                assert threads.submit(link.flush).result(TIMEOUT_S)
                broker.until_latest("count", count)
        finally:
            broker.stop()
            wait([polling], TIMEOUT_S)  # A socket that is closed during the wait does not end it.
