"""The agreed log as etcd transactions, and the ways in which a request can fail."""

import asyncio
import socket
from collections.abc import Iterator

import pytest

from parkingd.peers.etcd import client as etcd
from parkingd.peers.etcd import gateway
from parkingd.peers.etcd.access import EtcdAccess, EtcdAddress
from parkingd.peers.etcd.client import Etcd
from parkingd.peers.etcd.credentials import EtcdCredentials
from parkingd.protocol.api.effects import Consult
from parkingd.protocol.api.facts import Consulted, ConsultFailed, LogRun
from parkingd.system import host_names
from tests.support.etcd_fake import EtcdFake
from tests.support.polling import until_async

LOT = "ab" * 16
FIRST = LogRun("0 ", "2 " + "1" * 32, 1, (b"a", b"b\0"))
SECOND = LogRun("2 " + "1" * 32, "3 " + "2" * 32, 3, (b"c",))


@pytest.fixture
def fake() -> Iterator[EtcdFake]:
    fake = EtcdFake()
    yield fake
    fake.close()


def ask(
    *requests: Consult, fakes: tuple[EtcdFake, ...], is_tls: bool = False, user: str | None = None
) -> list[Consulted | ConsultFailed]:
    """Send the requests in order through one client, and return the results."""

    async def run() -> list[Consulted | ConsultFailed]:
        facts: list[Consulted | ConsultFailed] = []
        failures: list[BaseException] = []

        def ended(task: asyncio.Task[None]) -> None:
            if not task.cancelled() and (error := task.exception()) is not None:
                failures.append(error)

        addresses = tuple(EtcdAddress("127.0.0.1", each.port, is_tls) for each in fakes)
        credentials = EtcdCredentials(EtcdAccess(addresses=addresses, user=user))
        credentials.password = "secret"
        client = Etcd(credentials, "garage", facts.append, ended)
        for count, request in enumerate(requests, 1):
            client.submit(request)
            await until_async(lambda count=count: len(facts) >= count or failures)
        await client.close()
        assert not failures, failures
        return facts

    return asyncio.run(run())


def found(number: int = 1) -> Consult:
    return Consult(number, "", 0, FIRST, f"{FIRST.head} {LOT}")


def test_a_run_is_appended_once_and_read_by_every_node_that_lacks_it(fake: EtcdFake) -> None:
    end = f"{FIRST.head} {LOT}"
    facts = ask(
        found(1),
        found(2),
        Consult(3, end, 2, None, ""),
        Consult(4, end, 2, SECOND, f"{SECOND.head} {LOT}"),
        Consult(5, end, 2, None, ""),
        Consult(6, None, 0, None, ""),
        fakes=(fake,),
    )
    newest = f"{SECOND.head} {LOT}"
    assert facts == [
        Consulted(1, True),
        Consulted(2, False, end, (FIRST,)),
        Consulted(3, True),
        Consulted(4, True),
        Consulted(5, False, newest, (SECOND,)),
        Consulted(6, False, newest, (FIRST, SECOND)),
    ]
    assert ask(Consult(7, None, 1, None, ""), fakes=(fake,)) == [
        Consulted(7, False, newest, (FIRST, SECOND))
    ], "a node that holds a part of a run gets the whole run"


def test_a_node_that_appends_to_the_agreed_log_learns_which_node_wants_to_append_next(
    fake: EtcdFake,
) -> None:
    end = f"{FIRST.head} {LOT}"
    facts = ask(
        found(1),
        Consult(2, "", 0, FIRST, end, "larry 0"),
        Consult(3, end, 2, None, ""),
        Consult(4, end, 2, SECOND, f"{SECOND.head} {LOT}"),
        fakes=(fake,),
    )
    assert [fact.wish for fact in facts if isinstance(fact, Consulted)] == ["", "", "", "larry 0"]


def test_every_transaction_needs_a_quorum(fake: EtcdFake) -> None:
    """A partitioned etcd member would answer a transaction with an empty branch."""
    ask(found(), Consult(2, "x", 2, None, ""), Consult(3, None, 0, None, ""), fakes=(fake,))
    for body in fake.bodies:
        for branch in (body["success"], body["failure"]):
            assert branch
            assert not any(each.get("request_range", {}).get("serializable") for each in branch)


def test_an_empty_etcd_reports_that_it_has_no_log(fake: EtcdFake) -> None:
    assert ask(Consult(1, f"{FIRST.head} {LOT}", 2, None, ""), fakes=(fake,)) == [
        Consulted(1, False)
    ]


def test_the_client_fails_over_after_a_timeout(fake: EtcdFake) -> None:
    frozen = EtcdFake()
    frozen.fault = 0.8
    first, second, third = ask(found(1), found(2), found(3), fakes=(frozen, fake))
    assert isinstance(first, ConsultFailed)
    assert first.reason.endswith(f"{frozen.port}: no answer in time")
    assert second == Consulted(2, True)
    assert isinstance(third, Consulted)
    frozen.close()


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ((503, b'{"error": "etcdserver: no leader", "code": 14}'), "no leader"),
        ((200, b"<html>"), "invalid response from etcd: expected a JSON object, got '<html>'"),
        ((400, b"Client sent an HTTP request to an HTTPS server.\n"), "to an HTTPS server"),
        ((200, b"[]"), "expected a JSON object"),
        ((200, b'{"header": {}}'), "responses"),
        ((200, b'{"responses": [{"response_range": 1}]}'), "invalid response from etcd"),
        ((404, b"{}"), "HTTP status 404"),
        ((404, b"404 page not found\n"), "enable-grpc-gateway: true"),
    ],
)
def test_an_invalid_response_is_reported_with_its_reason(
    fake: EtcdFake, fault: tuple[int, bytes], reason: str
) -> None:
    fake.fault = fault
    (fact,) = ask(found(), fakes=(fake,))
    assert isinstance(fact, ConsultFailed)
    assert reason in fact.reason
    assert not fact.is_full


def test_https_to_a_plain_text_etcd_suggests_http(fake: EtcdFake) -> None:
    (fact,) = ask(found(), fakes=(fake,), is_tls=True)
    assert isinstance(fact, ConsultFailed)
    assert fact.reason.endswith("it does not use TLS: write http:// in --etcd")


def test_the_timeout_grows_when_etcd_is_always_slow(fake: EtcdFake) -> None:
    fake.fault = etcd.TIMEOUT_S * 1.4
    facts = ask(*map(found, range(1, etcd.TIMEOUTS_MAX + 3)), fakes=(fake,))
    assert [isinstance(fact, Consulted) for fact in facts] == [
        *[False] * etcd.TIMEOUTS_MAX,
        True,
        True,
    ]


def test_a_refused_connection_is_reported_briefly(fake: EtcdFake) -> None:
    fake.close()
    (fact,) = ask(found(), fakes=(fake,))
    assert fact == ConsultFailed(1, f"http://127.0.0.1:{fake.port}: Connection refused")


def test_a_run_is_refused_when_etcd_is_out_of_space(fake: EtcdFake) -> None:
    fake.fault = 429, b'{"error": "etcdserver: mvcc: database space exceeded", "code": 8}'
    (fact,) = ask(found(), fakes=(fake,))
    assert isinstance(fact, ConsultFailed)
    assert fact.is_full


def test_too_many_requests_do_not_mean_that_etcd_is_full(fake: EtcdFake) -> None:
    fake.fault = 429, b'{"error": "etcdserver: too many requests", "code": 8}'
    (fact,) = ask(found(), fakes=(fake,))
    assert isinstance(fact, ConsultFailed)
    assert not fact.is_full
    assert "too many requests" in fact.reason


def test_a_page_of_runs_is_requested_without_a_sort_order(fake: EtcdFake) -> None:
    ask(found(), fakes=(fake,))
    assert set(fake.bodies[0]["failure"][1]["request_range"]) == {"key", "range_end", "limit"}


def test_the_client_authenticates_again_when_its_token_has_expired(fake: EtcdFake) -> None:
    fake.token = "first"
    answer = fake.answer

    def expire_after_two_requests(*request):
        if len(fake.bodies) == 2:
            fake.token = "second"
        return answer(*request)

    fake.answer = expire_after_two_requests
    read = Consult(2, f"{FIRST.head} {LOT}", 2, None, "")
    facts = ask(found(), read, fakes=(fake,), user="larry")
    assert facts == [Consulted(1, True), Consulted(2, True)]
    assert fake.bodies.count({"name": "larry", "password": "secret"}) == 2


def test_a_token_that_is_not_a_valid_header_is_neither_sent_nor_shown(fake: EtcdFake) -> None:
    fake.token = "hidden\r\nA: b"
    (fact,) = ask(found(), fakes=(fake,), user="larry")
    assert "hidden" not in fact.reason
    assert len(fake.bodies) == 1


@pytest.mark.parametrize("limit", ["HEAD_BYTES_MAX", "RESPONSE_BYTES_MAX"])
def test_a_response_beyond_a_limit_is_refused(fake: EtcdFake, monkeypatch, limit) -> None:
    monkeypatch.setattr(gateway, limit, 20)
    (fact,) = ask(found(), fakes=(fake,))
    assert "too long" in fact.reason


def test_a_client_without_a_user_reports_that_etcd_needs_a_token(fake: EtcdFake) -> None:
    fake.token = "first"
    (fact,) = ask(found(), fakes=(fake,))
    assert isinstance(fact, ConsultFailed)
    assert "invalid auth token" in fact.reason


def test_old_runs_are_deleted(fake: EtcdFake, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(etcd, "KEPT_EVENTS", 1)
    monkeypatch.setattr(etcd, "TRIM_EVERY", 3)
    end = f"{FIRST.head} {LOT}"
    ask(
        found(),
        Consult(2, end, 2, SECOND, f"{SECOND.head} {LOT}"),
        Consult(3, "x", 0, None, ""),
        fakes=(fake,),
    )
    assert [key for key in fake.data if b"/log/" in key] == [
        b"/parkingd/garage/log/0000000000000003"
    ]


def test_every_endpoint_stays_reachable_after_the_name_server_has_failed(
    fake: EtcdFake, monkeypatch: pytest.MonkeyPatch
) -> None:
    resolve, resolved = socket.getaddrinfo, []

    def only_once(host: str, port: int, **options):
        if options["flags"] == socket.AI_NUMERICHOST or host in (*resolved, "unknown.test"):
            raise socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
        resolved.append(host)
        return resolve("127.0.0.1", port, **options)

    async def run() -> list[Consulted | ConsultFailed]:
        facts: list[Consulted | ConsultFailed] = []
        addresses = tuple(EtcdAddress(it, fake.port, False) for it in ("unknown.test", "b.test"))
        credentials = EtcdCredentials(EtcdAccess(addresses=addresses))
        client = Etcd(credentials, "garage", facts.append, lambda _: None)
        await until_async(lambda: resolved)  # No request has needed this name yet.
        for number in (1, 2, 3):
            client.submit(Consult(number, None, 0, None, ""))
            await until_async(lambda number=number: len(facts) == number)
            await client.close()  # As after a timeout.
        return facts

    monkeypatch.setattr(socket, "getaddrinfo", only_once)
    monkeypatch.setattr(host_names, "LOOKUP_INTERVAL_MS", 0)
    failed, *later = asyncio.run(run())
    assert failed.reason.endswith("the host name does not resolve; check DNS")
    assert [type(it) for it in later] == [Consulted, Consulted]
