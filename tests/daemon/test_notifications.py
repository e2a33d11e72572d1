"""Notifications from a real daemon to a real SMTP server and a webhook."""

from pathlib import Path

import pytest

from tests.support.harness import Cluster, findings
from tests.support.inbox import inbox, received
from tests.support.polling import until

pytestmark = pytest.mark.slow

SECRET = "hunter2hunter2"


def test_texts_stay_text_and_urls_stay_secret_across_a_new_cookie(
    cluster: Cluster, tmp_path: Path
) -> None:
    node = cluster.start("gary")
    assert "nobody_notified" in findings(node)[1]
    assert node.ctl("notify", "test").status == 1
    with inbox(file := tmp_path / "inbox") as (smtp, web):
        mail = f"mailto://{smtp}?from=park@example.com&to=desk@example.com&format=html"
        node.read("notify", "add", "mail", mail, "--blocked")
        node.read("notify", "add", "hook", f"json://{web}/always403/{SECRET}")
        assert "no_heartbeat" in findings(node)[1]
        node.read("notify", "add", "monitor", f"http://{web}/{SECRET}", "--heartbeat")
        (empty := tmp_path / "devices.toml").write_text("[gates.1]\ndirection = 'in'")
        node.read("devices", "apply", "--yes", str(empty))
        node.read("leave")
        node.process.wait()
        node = cluster.start("gary", "--cookie", "another-cookie-of-this-lot")
        tested = node.ctl("notify", "test")
        states = [it["state"] for it in tested.document["items"]]
        assert (tested.status, states) == (1, ["failed", "ok", "ok"])
        assert "403" in findings(node)[1]["delivery_failed"]["text"]
        assert received(file, "GET")[0]["path"] == f"/{SECRET}"
        node.read("set", "title", "Parkhaus Süd")
        node.read("list", "add", "BAD1", "--deny", "--reason", "<b>x</b>\n@everyone")
        node.ctl("enter", "BAD1", 1)
        (message,) = until(lambda: received(file, "mail")[1:])
    assert message["title"] == "Parkhaus Süd: blocked plate BAD1 was denied at gate 1"
    assert "&lt;b&gt;x&lt;/b&gt;\\n@\u200beveryone" in message["message"]
    stored = b"".join(it.read_bytes() for it in cluster.data_dir("gary").iterdir() if it.is_file())
    assert SECRET not in str(stored) + tested.out + node.ctl("log").out
    assert "yaml" not in Path(f"/proc/{node.process.pid}/maps").read_text()


def test_an_unusable_url_is_refused_and_not_repeated(cluster: Cluster) -> None:
    node = cluster.start("gary")
    for words in (
        (f"ntfy://{SECRET}",),
        ("x", f"nosuch://{SECRET}"),
        ("x", f"json://127.0.0.1/{SECRET}?a=b&%54emplate=/etc/hostname"),
        ("x", f"file:///{SECRET}", "--heartbeat"),
        ("x", "http://127.0.0.1", "--heartbeat", "--blocked"),
        ("x", "json://127.0.0.1", "--only-plates"),
    ):
        answer = node.ctl("notify", "add", *words)
        assert (answer.status, SECRET in answer.out + answer.err) == (2, False), words
    assert node.read("notify")["items"] == []
    webhook = node.ctl("notify", "add", "x", f"http://127.0.0.1/{SECRET}")
    assert (webhook.status, "json:// in place of http://" in webhook.out + webhook.err) == (2, True)
