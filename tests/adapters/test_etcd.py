"""Questions about the agreed log as transactions of etcd, and every way not to get an answer."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator

import pytest

from parkingd.adapters.etcd import client as etcd
from parkingd.adapters.etcd.access import EtcdAccess, EtcdAddress
from parkingd.adapters.etcd.client import Etcd
from parkingd.protocol.effects import Consult
from parkingd.protocol.facts import Consulted, ConsultFailed, LogRun
from tests.adapters.etcd_fake import EtcdFake
from tests.polling import until_async

LOT = "ab" * 16
FIRST = LogRun("0 ", "2 " + "1" * 32, 1, (b"a", b"b\0"))
SECOND = LogRun("2 " + "1" * 32, "3 " + "2" * 32, 3, (b"c",))


@pytest.fixture
def fake() -> Iterator[EtcdFake]:
    fake = EtcdFake()
    yield fake
    fake.close()


def ask(
    *questions: Consult, fakes: tuple[EtcdFake, ...], is_tls: bool = False, **more: str
) -> list[Consulted | ConsultFailed]:
    """The answers, one question after the other, of one client."""

    async def run() -> list[Consulted | ConsultFailed]:
        facts: list[Consulted | ConsultFailed] = []
        failures: list[BaseException] = []

        def ended(task: asyncio.Task[None]) -> None:
            if not task.cancelled() and (error := task.exception()) is not None:
                failures.append(error)

        addresses = tuple(EtcdAddress("127.0.0.1", each.port, is_tls) for each in fakes)
        client = Etcd(EtcdAccess(addresses=addresses, **more), "garage", facts.append, ended)
        for count, question in enumerate(questions, 1):
            client.ask(question)
            await until_async(lambda count=count: len(facts) >= count or failures, timeout_s=5)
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


def test_a_wish_is_told_to_the_node_that_appends_the_next_run(fake: EtcdFake) -> None:
    end = f"{FIRST.head} {LOT}"
    facts = ask(
        found(1),
        Consult(2, "", 0, FIRST, end, "larry 0"),
        Consult(3, end, 2, None, ""),
        Consult(4, end, 2, SECOND, f"{SECOND.head} {LOT}"),
        fakes=(fake,),
    )
    assert [fact.wish for fact in facts if isinstance(fact, Consulted)] == ["", "", "", "larry 0"]


def test_every_question_needs_a_majority(fake: EtcdFake) -> None:
    """A member of etcd that is cut off answers a transaction that does nothing in one branch."""
    ask(found(), Consult(2, "x", 2, None, ""), Consult(3, None, 0, None, ""), fakes=(fake,))
    for body in fake.bodies:
        for branch in (body["success"], body["failure"]):
            assert branch
            assert not any(each.get("request_range", {}).get("serializable") for each in branch)


def test_an_empty_engine_says_that_it_has_no_log(fake: EtcdFake) -> None:
    assert ask(Consult(1, f"{FIRST.head} {LOT}", 2, None, ""), fakes=(fake,)) == [
        Consulted(1, False)
    ]


def test_the_next_address_is_asked_after_one_that_is_silent(fake: EtcdFake) -> None:
    frozen = EtcdFake()
    frozen.trouble = 0.8
    first, second, third = ask(found(1), found(2), found(3), fakes=(frozen, fake))
    assert isinstance(first, ConsultFailed)
    assert first.reason.endswith(f"{frozen.port}: no answer in time")
    assert second == Consulted(2, True)
    assert isinstance(third, Consulted)
    frozen.close()


@pytest.mark.parametrize(
    ("trouble", "reason"),
    [
        ((503, b'{"error": "etcdserver: no leader", "code": 14}'), "no leader"),
        ((200, b"<html>"), "no answer of etcd: no JSON object but '<html>'"),
        ((400, b"Client sent an HTTP request to an HTTPS server.\n"), "to an HTTPS server"),
        ((200, b"[]"), "no JSON object"),
        ((200, b'{"header": {}}'), "responses"),
        ((404, b"{}"), "HTTP status 404"),
    ],
)
def test_what_is_no_answer_says_why(
    fake: EtcdFake, trouble: tuple[int, bytes], reason: str
) -> None:
    fake.trouble = trouble
    (fact,) = ask(found(), fakes=(fake,))
    assert isinstance(fact, ConsultFailed)
    assert reason in fact.reason
    assert not fact.is_full


def test_an_engine_without_a_certificate_is_asked_for_none(fake: EtcdFake) -> None:
    (fact,) = ask(found(), fakes=(fake,), is_tls=True)
    assert isinstance(fact, ConsultFailed)
    assert fact.reason.endswith("it has no certificate: write http:// in --etcd")


def test_an_engine_that_is_always_slow_is_waited_for(fake: EtcdFake) -> None:
    fake.trouble = etcd.ANSWER_S * 1.4
    facts = ask(*map(found, range(1, etcd.LATE_MAX + 3)), fakes=(fake,))
    assert [isinstance(fact, Consulted) for fact in facts] == [*[False] * etcd.LATE_MAX, True, True]


def test_an_engine_that_does_not_run_is_named_in_few_words(fake: EtcdFake) -> None:
    fake.close()
    (fact,) = ask(found(), fakes=(fake,))
    assert fact == ConsultFailed(1, f"http://127.0.0.1:{fake.port}: Connection refused")


def test_a_run_for_which_there_is_no_space_is_refused(fake: EtcdFake) -> None:
    fake.trouble = 429, b'{"error": "etcdserver: mvcc: database space exceeded", "code": 8}'
    (fact,) = ask(found(), fakes=(fake,))
    assert isinstance(fact, ConsultFailed)
    assert fact.is_full


def test_a_user_signs_in_again_when_the_token_is_too_old(fake: EtcdFake) -> None:
    fake.token = "first"
    assert ask(found(), fakes=(fake,), user="larry", password="secret") == [Consulted(1, True)]
    assert fake.bodies[0] == {"name": "larry", "password": "secret"}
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
