"""Discovery by multicast DNS, on the loopback interface."""

import asyncio
import fcntl
import logging
import os
import socket
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from zeroconf import (
    DNSAddress,
    DNSOutgoing,
    DNSPointer,
    DNSService,
    DNSText,
    ServiceInfo,
    Zeroconf,
    const,
)
from zeroconf.asyncio import AsyncZeroconf

from parkingd.peers.discovery import mdns
from parkingd.peers.discovery.addresses import OwnNetwork
from parkingd.peers.discovery.announcement import Announcement
from parkingd.peers.discovery.mdns import SERVICE_TYPE, MdnsSource, mdns_interfaces
from parkingd.protocol.api.facts import Candidate, Finding, LinkFailure, LookUp
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX
from tests.support.polling import until_async

A = Announcement("default", "a", 1, 1_700_000_000_000, 7744, 7745, "c0ffee")
B = Announcement("default", "b", 2, 1_700_000_000_000, 7746, 7747, "c0ffee")
LOOPBACK = ("127.0.0.1",)


def loopback() -> OwnNetwork:
    """The network configuration of a machine that has only loopback."""
    return OwnNetwork(LOOPBACK, ())


FREE_S_MAX = 30.0
"""Other tests start daemons with mDNS; none of them runs longer."""


@pytest.fixture(autouse=True)
def _port_5353() -> Iterator[None]:
    """Serialize these tests on this machine, because they share the fixed mDNS port."""
    path = Path(tempfile.gettempdir()) / f"parkingd-test-mdns-{os.getuid()}.lock"
    with path.open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


@asynccontextmanager
async def beside_a(
    found: Callable[[Finding], None],
) -> AsyncIterator[tuple[MdnsSource, AsyncZeroconf]]:
    """The source of node A, and a second responder that can send arbitrary records."""
    source, other = MdnsSource(A, loopback), AsyncZeroconf(interfaces=list(LOOPBACK))
    await source.start(found)
    try:
        await other.zeroconf.async_wait_for_start()
        yield source, other
    finally:
        await asyncio.gather(other.async_close(), source.stop())


def add_service(
    out: DNSOutgoing,
    instance: str,
    text: bytes,
    port: int = 7746,
    host: str = "127.0.0.1",
    ttl: int = 120,
) -> None:
    """Add the records of a service to a packet, with arbitrary TXT data."""
    name, server = f"{instance}.{SERVICE_TYPE}", f"{instance}.local."
    kind = const._CLASS_IN | const._CLASS_UNIQUE
    out.add_answer_at_time(DNSPointer(SERVICE_TYPE, const._TYPE_PTR, const._CLASS_IN, ttl, name), 0)
    out.add_answer_at_time(DNSService(name, const._TYPE_SRV, kind, ttl, 0, 0, port, server), 0)
    out.add_answer_at_time(DNSText(name, const._TYPE_TXT, kind, ttl, text), 0)
    out.add_answer_at_time(DNSAddress(server, const._TYPE_A, kind, ttl, socket.inet_aton(host)), 0)


def text_of(announcement: Announcement, **changes: str | bytes | None) -> bytes:
    fields = announcement.text() | changes
    kept = {key: value for key, value in fields.items() if value is not None}
    return ServiceInfo(SERVICE_TYPE, f"x.{SERVICE_TYPE}", properties=kept).text


def new_packet() -> DNSOutgoing:
    return DNSOutgoing(const._FLAGS_QR_RESPONSE | const._FLAGS_AA)


def failures(found: list[Finding]) -> list[LookUp]:
    return [it for it in found if isinstance(it, LookUp)]


def test_two_daemons_find_each_other_and_say_goodbye():
    async def scenario() -> None:
        by_a: list[Candidate] = []
        by_b: list[Candidate] = []
        a, b = MdnsSource(A, loopback), MdnsSource(B, loopback)
        await a.start(by_a.append)
        await b.start(by_b.append)
        at_a, at_b = Address("127.0.0.1", A.port), Address("127.0.0.1", B.port)
        await until_async(lambda: Candidate(at_b, "mdns", "b") in by_a)
        await until_async(lambda: Candidate(at_a, "mdns", "a") in by_b)
        assert failures(by_a + by_b) == []
        await b.stop()
        await until_async(lambda: Candidate(at_b, "mdns", "b", gone=True) in by_a)
        await a.stop()
        assert {candidate.name for candidate in by_a} == {"b"}
        assert {candidate.name for candidate in by_b} == {"a"}

    asyncio.run(scenario())


def test_a_restart_at_the_same_address_is_not_withdrawn_when_the_old_start_expires():
    async def scenario() -> None:
        found: list[Candidate] = []
        async with beside_a(found.append) as (source, other):
            again = replace(B, incarnation=B.incarnation + 1)
            for start in (B, again):
                out = new_packet()
                add_service(out, start.instance, text_of(start))
                other.zeroconf.async_send(out)
            await until_async(lambda: source.tracked == 2)
            out = new_packet()
            add_service(out, B.instance, text_of(B), ttl=0)
            other.zeroconf.async_send(out)
            await until_async(lambda: source.tracked == 1)
            assert not any(candidate.gone for candidate in found)

    asyncio.run(scenario())


@pytest.mark.parametrize(
    ("stranger", "mismatch"),
    [
        (replace(B, cluster="airport"), LinkFailure.OTHER_CLUSTER),
        (replace(B, fingerprint="beef"), LinkFailure.OTHER_COOKIE),
    ],
)
def test_a_node_with_another_cluster_or_cookie_is_proposed_as_a_mismatch_and_logged_once(
    stranger: Announcement, mismatch: LinkFailure, caplog: pytest.LogCaptureFixture
):
    async def scenario() -> None:
        found: list[Candidate] = []
        a = MdnsSource(A, loopback)
        await a.start(found.append)
        strangers = [
            MdnsSource(replace(stranger, name=f"s{n}", replica=10 + n, port=8000 + n), loopback)
            for n in range(2)
        ]
        await asyncio.gather(*(source.start(lambda _: None) for source in strangers))
        await until_async(lambda: len(found) == 2)
        assert {candidate.mismatch for candidate in found} == {mismatch}
        await asyncio.gather(*(source.stop() for source in strangers), a.stop())

    with caplog.at_level(logging.INFO, "parkingd"):
        asyncio.run(scenario())
    from_a = [record for record in caplog.records if record.message == f"mdns_{mismatch.value}"]
    named = [record.values["peer"] for record in from_a]  # type: ignore[attr-defined]
    assert len([peer for peer in named if peer.startswith("s")]) == 1


HOSTILE_TEXTS = {
    "none": b"",
    "junk": b"\xff\x00\xfe\x01",
    "cluster": text_of(B, cluster=b"\xff\xfe"),
    "cluster-long": text_of(B, cluster="x" * 64),
    "name": text_of(B, name="../../etc"),
    "name-lines": text_of(B, name="b\nINFO all is well"),
    "replica": text_of(B, replica="-1"),
    "replica-long": text_of(B, replica="f" * 17),
    "incarnation": text_of(B, incarnation="now"),
    "port": text_of(B, port="65536"),
    "port-other": text_of(B, port="22"),
    "port-digits": text_of(B, port=b"\xd9\xa3"),
    "pub-port": text_of(B, pub_port="0"),
    "cookie": text_of(B, cookie="\x1b[31m"),
    "no-cookie": text_of(B, cookie=None),
    "no-value": text_of(B) + b"\x04name",
}


def test_a_malformed_txt_record_is_ignored():
    async def scenario() -> None:
        found: list[Candidate] = []
        async with beside_a(found.append) as (source, other):
            for instance, text in HOSTILE_TEXTS.items():
                out = new_packet()
                add_service(out, instance, text)
                other.zeroconf.async_send(out)
            out = new_packet()
            add_service(out, "group", text_of(B), host="224.0.0.1")
            add_service(out, "nobody", text_of(B), host="0.0.0.0")
            add_service(out, "honest", text_of(B, name="honest"))
            other.zeroconf.async_send(out)
            await until_async(lambda: any(candidate.name == "honest" for candidate in found))
            named = {candidate.name for candidate in found}
            assert named <= {"honest", "b"}
            assert [c for c in found if c.name == "b" and c.address.host != "127.0.0.1"] == []
            # "no-value" repeats a key: the first one counts (RFC 6763 section 6.4), or none does.
            assert source.malformed >= len(HOSTILE_TEXTS) - 1

    asyncio.run(scenario())


def test_tracked_services_are_bounded_and_this_node_still_responds():
    async def scenario() -> None:
        found: list[Candidate] = []
        async with beside_a(found.append) as (source, other):
            for first in range(0, 1_000, 5):
                out = new_packet()
                for number in range(first, first + 5):
                    text = text_of(B, name=f"n{number}", replica=f"{number + 10:016x}")
                    add_service(out, f"n{number}", text)
                other.zeroconf.async_send(out)
                await asyncio.sleep(0)
            await until_async(lambda: source.tracked == CANDIDATES_MAX)
            await until_async(lambda: source.ignored > 0)
            assert source.tracked == CANDIDATES_MAX
            assert len({candidate.name for candidate in found}) == CANDIDATES_MAX
            by_b: list[Candidate] = []
            newcomer = MdnsSource(replace(B, name="late"), loopback)
            await newcomer.start(by_b.append)
            await until_async(lambda: any(candidate.name == "a" for candidate in by_b))
            await newcomer.stop()

    asyncio.run(scenario())


def test_pointers_without_records_are_resolved_a_few_at_a_time_and_then_dropped(
    monkeypatch: pytest.MonkeyPatch,
):
    monkeypatch.setattr(mdns, "RESOLVE_WAIT_MS", 50)

    async def scenario() -> None:
        async with beside_a(lambda _: None) as (source, other):
            out = new_packet()
            for number in range(40):
                name = f"ghost{number}.{SERVICE_TYPE}"
                pointer = DNSPointer(SERVICE_TYPE, const._TYPE_PTR, const._CLASS_IN, 120, name)
                out.add_answer_at_time(pointer, 0)
            other.zeroconf.async_send(out)
            await until_async(lambda: source.tracked == 40)
            await until_async(lambda: source.tracked == 0)

    asyncio.run(scenario())


def test_a_query_for_missing_records_asks_for_a_multicast_response(monkeypatch: pytest.MonkeyPatch):
    name, questions, send = f"ghost.{SERVICE_TYPE}", [], Zeroconf.async_send

    def recording_send(self: Zeroconf, out: DNSOutgoing, *more: object) -> None:
        questions.extend(it for it in out.questions if it.name == name)
        send(self, out, *more)

    async def scenario() -> None:
        async with beside_a(lambda _: None) as (_, other):
            out = new_packet()
            pointer = DNSPointer(SERVICE_TYPE, const._TYPE_PTR, const._CLASS_IN, 120, name)
            out.add_answer_at_time(pointer, 0)
            other.zeroconf.async_send(out)
            await until_async(lambda: bool(questions))

    monkeypatch.setattr(Zeroconf, "async_send", recording_send)
    asyncio.run(scenario())
    assert not any(it.unicast for it in questions)


@pytest.mark.parametrize(
    "failure",
    [OSError(19, "No such device"), RuntimeError("No adapter found for IP address")],
)
def test_a_network_without_multicast_disables_the_source_but_not_the_daemon(
    monkeypatch: pytest.MonkeyPatch, failure: Exception
):
    def refuse(*_: object, **__: object) -> None:
        raise failure

    monkeypatch.setattr(mdns, "AsyncZeroconf", refuse)

    async def scenario() -> None:
        found: list[Finding] = []
        source = MdnsSource(A, loopback)
        await source.start(found.append)
        (reported,) = failures(found)
        assert (reported.source, reported.state) == ("mdns", "off")
        assert reported.detail.startswith("multicast DNS cannot start on UDP port 5353: No ")
        await source.stop()

    asyncio.run(scenario())


def takes_5353(greedy: socket.socket) -> bool:
    try:
        greedy.bind(("", 5353))
    except OSError:
        return False
    return True


# zeroconf leaves the socket that it could not bind to the garbage collector.
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_exclusive_use_of_port_5353_is_reported_without_an_exception():
    async def scenario() -> None:
        found: list[Finding] = []
        source = MdnsSource(A, loopback)
        await source.start(found.append)
        assert failures(found)[0].detail.endswith(": Address already in use")
        await source.stop()

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as greedy:
        until_s = time.monotonic() + FREE_S_MAX
        while not takes_5353(greedy):
            if time.monotonic() > until_s:
                pytest.skip("a responder of this machine holds port 5353 already")
            time.sleep(0.05)
        asyncio.run(scenario())


def test_blocked_multicast_is_reported_until_it_passes(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(mdns, "SILENCE_WAIT_S", 0.05)
    monkeypatch.setattr(Zeroconf, "async_send", lambda *_, **__: None)

    async def scenario() -> None:
        found: list[Finding] = []
        source = MdnsSource(A, loopback)
        await source.start(found.append)
        await until_async(lambda: failures(found))
        assert "is UDP port 5353 blocked?" in failures(found)[0].detail
        monkeypatch.undo()
        other = MdnsSource(B, loopback)
        await other.start(lambda _: None)  # Its query makes the source respond.
        await until_async(lambda: failures(found)[-1].gone)
        await other.stop()
        await source.stop()

    asyncio.run(scenario())


def test_an_address_change_causes_a_new_announcement_and_a_new_query(
    monkeypatch: pytest.MonkeyPatch,
):
    monkeypatch.setattr(mdns, "CHECK_S", 0.05)
    before, after = OwnNetwork(("127.0.0.1",), ()), OwnNetwork(("127.0.0.2",), ())
    by_a: list[Candidate] = []
    by_b: list[Candidate] = []

    async def scenario() -> None:
        network = before
        a, b = MdnsSource(A, lambda: network), MdnsSource(B, loopback)
        await asyncio.gather(a.start(by_a.append), b.start(by_b.append))
        await until_async(lambda: bool(by_a and by_b))
        by_a.clear()
        network = after
        await until_async(lambda: Candidate(Address("127.0.0.2", A.port), "mdns", "a") in by_b)
        await until_async(lambda: Candidate(Address("127.0.0.1", B.port), "mdns", "b") in by_a)
        await asyncio.gather(a.stop(), b.stop())

    asyncio.run(scenario())


@pytest.mark.parametrize("is_missing", [True, False])
def test_queries_are_repeated_while_a_member_is_missing(
    monkeypatch: pytest.MonkeyPatch, is_missing: bool
):
    """Each round starts with an immediate query; its next query follows after a second."""
    monkeypatch.setattr(mdns, "CHECK_S", 0.02)
    monkeypatch.setattr(mdns, "MISSING_ROUND_S", 0.1)
    rounds: list[object] = []
    browser = mdns.AsyncServiceBrowser

    def counted(*words: object, **more: object) -> object:
        rounds.append(words)
        return browser(*words, **more)  # type: ignore[arg-type]

    monkeypatch.setattr(mdns, "AsyncServiceBrowser", counted)

    async def scenario() -> None:
        source = MdnsSource(A, loopback, lambda: is_missing)
        await source.start(lambda _: None)
        if is_missing:
            await until_async(lambda: len(rounds) > 5)
        else:
            await asyncio.sleep(1)
        await source.stop()

    asyncio.run(scenario())
    assert is_missing or len(rounds) == 1


def test_sockets_that_could_not_be_opened_are_tried_again(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(mdns, "CHECK_S", 0.02)
    monkeypatch.setattr(mdns, "MISSING_ROUND_S", 0.1)
    opened = mdns.AsyncZeroconf

    def refuse(*_: object, **__: object) -> None:
        raise OSError(19, "No such device")

    async def scenario() -> None:
        found: list[Finding] = []
        source = MdnsSource(A, loopback)
        monkeypatch.setattr(mdns, "AsyncZeroconf", refuse)
        await source.start(found.append)
        assert not failures(found)[-1].gone
        monkeypatch.setattr(mdns, "AsyncZeroconf", opened)
        await until_async(lambda: failures(found)[-1].gone)
        await source.stop()

    asyncio.run(scenario())


def test_a_stop_in_the_middle_of_the_start_is_clean():
    async def scenario() -> None:
        source = MdnsSource(A, loopback)
        starting = asyncio.ensure_future(source.start(lambda _: None))
        await asyncio.sleep(0)
        await source.stop()
        await starting
        await source.stop()
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(scenario())


@pytest.mark.parametrize("name", ["a", "gate-1.north", "x" * 63])
def test_an_instance_is_one_label_and_new_with_every_start(name: str):
    first = replace(A, name=name)
    second = replace(first, incarnation=first.incarnation + 1)
    for announcement in (first, second):
        assert len(announcement.instance.encode()) <= 63
        assert "." not in announcement.instance
    assert first.instance != second.instance


def test_an_announcement_round_trips_through_its_txt_record():
    for announcement in (A, replace(B, replica=2**64 - 1, name="x" * 63)):
        info = ServiceInfo(SERVICE_TYPE, f"x.{SERVICE_TYPE}", properties=announcement.text())
        assert Announcement.from_text_untrusted(info.properties) == announcement


def test_mdns_uses_the_local_addresses_or_falls_back_to_loopback():
    assert mdns_interfaces(["10.0.0.2", "fd00::2"]) == ("10.0.0.2", "fd00::2")
    assert mdns_interfaces(["fd00::2"]) == ("fd00::2",)
    assert mdns_interfaces(["127.0.0.1", "10.0.0.2"]) == ("10.0.0.2",)
    assert mdns_interfaces(["127.0.0.1"]) == ("127.0.0.1",)
    assert mdns_interfaces([]) == ("127.0.0.1",)
