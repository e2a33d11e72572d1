"""One delivery by the real worker process, to real servers on loopback."""

import asyncio
import json
import re
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from parkingd.carpark.api.notify_commands import AddRecipient
from parkingd.core.lot.devices import Devices, Recipient
from parkingd.devices.notifications import service
from parkingd.devices.notifications.result import Result
from parkingd.protocol.api.effects import Notify
from parkingd.protocol.api.facts import Notified
from tests.support.certificates import make_certificate
from tests.support.inbox import inbox, received

pytestmark = pytest.mark.slow

DELIVERED = Notified(1)

WITH_LOCAL_CHATS = """
import sys
from apprise.plugins import discord, telegram
from parkingd.devices.notifications import worker
discord.NotifyDiscord.notify_url = telegram.NotifyTelegram.notify_url = sys.argv[1]
worker.main()
"""
"""The worker, with a stand-in for the services whose URLs name no server."""


def deliver(url: str, *lines: str) -> Notified:
    async def run() -> Notified:
        kind = "heartbeat" if url.startswith("http") else "any"
        to = Recipient(name="x", kind=kind, secret="s", password=url)
        feed, results = SimpleNamespace(devices=Devices(recipients=(to,))), asyncio.Queue()
        sender = service.NotificationService("gary", str, str, feed, results.put_nowait)
        sender.submit(Notify(1, "s", "info", "a title", (lines,)))
        return await results.get()

    return asyncio.run(run())


class Servers:
    def __init__(self, file: Path, smtp: str, web: str) -> None:
        self.file, self.smtp, self.web = file, smtp, web

    def mail(self, fields: str, login: str = "") -> Notified:
        fields = fields.replace("@", "@example.com")
        return deliver(f"mailto://{login}{self.smtp}?from=park@example.com&{fields}")

    def ntfy(self, topics: str, *lines: str) -> Notified:
        return deliver(f"ntfy://{self.web}/{topics}?mode=private", *lines)

    def chat(self, url: str, title: str, body: str, link: str = "") -> Result:
        message = {"title": title, "body": body, "tone": "info", "link": link}
        job = {"url": url, "is_heartbeat": False, "message": message, "timeout_s": 100}
        words = [sys.executable, "-c", WITH_LOCAL_CHATS, f"http://{self.web}/"]
        output = subprocess.check_output(words, input=json.dumps(job), text=True)
        return Result(*json.loads(output.splitlines()[-1]))

    def mailboxes(self) -> list[str]:
        mails = received(self.file, "mail")
        return sorted(to.partition("@")[0] for it in mails for to in it["to"])

    def posted(self, field: str) -> list:
        return [it[field] for it in received(self.file, "POST")]


@pytest.fixture
def servers(tmp_path: Path) -> Iterator[Servers]:
    with inbox(file := tmp_path / "inbox") as addresses:
        yield Servers(file, *addresses)


@pytest.mark.parametrize(
    "fields",
    [
        "to=always550@,bob@,eve@",
        "to=bob@,eve@,zoe-always550@",
        "to=always550@&cc=bob@&bcc=eve@",
        "to=bob@,eve@&cc=always550@",
    ],
)
def test_a_closed_mailbox_is_reported_and_the_others_get_one_mail(
    servers: Servers, fields: str
) -> None:
    result = servers.mail(fields)
    assert servers.mailboxes() == ["bob", "eve"]
    assert (result.is_partial, result.is_permanent) == (True, False)
    assert re.fullmatch(r".* refuses the address (al|zo)\.\.\. \(550 No\)", result.error)


def test_a_busy_mailbox_is_retried_alone(servers: Servers) -> None:
    assert servers.mail("to=bob@,once450@&cc=eve@") == DELIVERED
    assert servers.mailboxes() == ["bob", "eve", "once450"]


@pytest.mark.parametrize(
    ("topic", "attempts", "is_partial"),
    [("always403", 1, True), ("z-always503", 3, True), ("once429", 2, False)],
)
def test_a_topic_is_retried_alone_while_that_may_help(
    servers: Servers, topic: str, attempts: int, is_partial: bool
) -> None:
    result = servers.ntfy(f"desk/{topic}")
    assert sorted(servers.posted("topic")) == sorted(["desk", *[topic] * attempts])
    assert result.is_partial == bool(result.error) == is_partial


def test_an_unknown_chat_of_telegram_is_a_partial_failure(servers: Servers) -> None:
    result = servers.chat("tgram://123456789:token/@always400/@desk", "a title", "a text")
    assert result.is_partial
    assert sorted(servers.posted("chat_id")) == ["@always400", "@desk"]


@pytest.mark.parametrize(
    ("fields", "login", "is_permanent"),
    [
        ("to=always550@", "", True),
        ("to=always550@,always450@", "", False),
        ("to=bob@", "always535:password@", True),
        ("to=bob@", "always454:password@", False),
        ("to=bob@&mode=starttls", "", True),
    ],
)
def test_the_code_of_a_mail_server_says_whether_a_refusal_is_permanent(
    servers: Servers, fields: str, login: str, is_permanent: bool
) -> None:
    result = servers.mail(fields, login)
    assert result.error
    assert (result.is_permanent, result.is_partial) == (is_permanent, False)


@pytest.mark.parametrize("status", [401, 404, 408, 429, 500])
def test_the_status_of_a_webhook_says_whether_a_refusal_is_permanent(
    servers: Servers, status: int
) -> None:
    result = deliver(f"json://{servers.web}/always{status}")
    assert str(status) in result.error
    assert (result.is_permanent, result.is_partial) == (status in (401, 404), False)
    assert len(servers.posted("path")) == 1


@pytest.mark.parametrize("url", ["json://{}", "mailto://{}?from=a@example.com&to=b@example.com"])
def test_a_server_that_is_down_has_refused_nothing(url: str) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        result = deliver(url.format(f"127.0.0.1:{closed.getsockname()[1]}"))
    assert "Connection refused" in result.error
    assert not result.is_permanent


def test_a_slow_webhook_gets_one_message(servers: Servers) -> None:
    assert deliver(f"json://{servers.web}/after6s") == DELIVERED
    assert len(servers.posted("path")) == 1


def test_a_delivery_that_is_ended_still_counts_for_those_who_got_it(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service, "TIMEOUT_S", 10)
    result = servers.ntfy("a/m-after99s/z")
    assert result == Notified(1, "no response within 10 s", is_partial=True)


def test_each_piece_of_a_long_message_has_its_own_time_limit(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service, "TIMEOUT_S", 10)
    lines = [f"car{number} {'.' * 1_000}" for number in range(48)]
    assert servers.ntfy("after1s", *lines) == DELIVERED
    pieces = servers.posted("message")
    assert len(pieces) > service.TIMEOUT_S
    assert re.findall("car.*", "\n".join(pieces)) == lines


@pytest.mark.parametrize("option", ["template", "keyfile", "subfile", "pgppub", "%50GPprv"])
def test_an_option_that_names_a_file_is_refused(servers: Servers, option: str) -> None:
    result = deliver(f"ntfy://{servers.web}/desk?mode=private&{option}={servers.file}")
    assert "options that name a file" in result.error
    assert received(servers.file, "POST") == []


def test_the_link_to_a_gate_stays_usable(servers: Servers) -> None:
    order = Notify(1, "s", "warning", "A driver waits", (("#1",),), 2, 17, "https://10.0.0.2/")
    assert service.message_of(order, "lot", "gary")["link"] == "https://10.0.0.2/#gates=2&at=17"
    message = service.message_of(order, "lot", "gary", "https://10.0.0.100:9746/")
    link = "https://10.0.0.100:9746/#gates=2&at=17"
    for url in ("discord://1234/token", f"ntfy://{servers.web}/desk?mode=private"):
        servers.chat(url, message["title"], message["body"], message["link"])
    discord, ntfy = received(servers.file, "POST")
    assert {link, r"\#1"} <= set(discord["content"].splitlines())
    assert ntfy["tap"] == link
    assert "gate pulse 2" in service.message_of(order._replace(office=""), "lot", "gary")["body"]


def test_ntfy_gets_the_priority_of_its_url(servers: Servers) -> None:
    assert deliver(f"ntfy://{servers.web}/desk?mode=private&priority=high") == DELIVERED
    assert [it["urgency"] for it in received(servers.file, "POST")] == ["high"]


def test_discord_gets_text_in_pieces_that_it_accepts(servers: Servers) -> None:
    servers.chat("discord://1234/token", "*A*", "# [pay](https://example.com) ||lane-1||\n" * 60)
    pieces = servers.posted("content")
    assert all(it.startswith(r"\*A\*") and len(it) <= 2_000 for it in pieces)
    assert "".join(pieces).count(r"\# \[pay\](https://example.com) \|\|lane-1\|\|") == 60


@pytest.mark.parametrize(
    "url", ["https://{web}", "jsons://{web}", "mailtos://{smtp}?from=park@example.com&mode=ssl"]
)
def test_the_certificate_authorities_of_the_machine_count(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, url: str
) -> None:
    ca = make_certificate(tmp_path, "ca")
    (tmp_path / "56c899cd.0").symlink_to(ca.path)  # OpenSSL looks for the hash of the subject.
    with inbox(tmp_path / "inbox", make_certificate(tmp_path, "site", issuer=ca)) as (smtp, web):
        url = url.format(smtp=smtp, web=web)
        assert "CERTIFICATE_VERIFY_FAILED" in deliver(url).error
        for variable, path in (("SSL_CERT_FILE", ca.path), ("SSL_CERT_DIR", tmp_path)):
            with monkeypatch.context() as machine:
                machine.setenv(variable, str(path))
                assert deliver(url) == DELIVERED


def test_the_process_of_a_service_that_hangs_is_ended(
    servers: Servers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(service, "TIMEOUT_S", 1)
    assert deliver(f"http://{servers.web}/after99s") == Notified(1, "no response within 1 s")


@pytest.mark.parametrize(
    ("script", "code"),
    [("kill -ALRM $$", "timed_out"), ("kill -KILL $$", "overloaded"), ("", "overloaded")],
    ids=["too slow", "killed", "not started"],
)
def test_a_check_that_does_not_finish_does_not_blame_the_url(
    script: str, code: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    worker = tmp_path / "python"
    if script:
        worker.write_text(f"#!/bin/sh\n{script}\n")
        worker.chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(worker))

    async def add():
        results = asyncio.Queue()
        command = AddRecipient(Recipient(name="x", kind="", password="json://127.0.0.1/"))
        service.NotificationService("gary", str, str, None, None).prepare(
            command, results.put_nowait
        )
        return await results.get()

    failure = asyncio.run(add())
    assert (failure.code, failure.reason.code) == (code, "url_unchecked")
    assert "mailtos" not in failure.hint


def test_a_proxy_gets_the_requests_for_other_machines_and_none_for_this_one(
    servers: Servers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with inbox(proxied := tmp_path / "proxied") as (_, proxy):
        monkeypatch.setenv("http_proxy", f"http://{proxy}")
        monkeypatch.setenv("no_proxy", "")
        by_name = servers.web.replace("127.0.0.1", "localhost")
        for url in (f"json://{servers.web}/hook", f"http://{by_name}/ping", "http://far.invalid/"):
            assert deliver(url, "a line") == DELIVERED
    assert [it["path"] for it in received(proxied, "GET")] == ["http://far.invalid/"]
    assert (len(received(servers.file, "POST")), len(received(servers.file, "GET"))) == (1, 1)
