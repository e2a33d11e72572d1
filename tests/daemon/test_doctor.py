"""The bug report of `doctor`, from a real daemon."""

import json
import re
import socket

import pytest

from tests.support.api import TOKENS, Api, tokens
from tests.support.harness import Cluster, findings
from tests.support.polling import until

PLATE = "zq7314"
"""Also a valid name, host, group and file name."""
DIGITS = 90417
"""Some plates are numbers."""
SECRET = "hunter2hunter2hunter2"


@pytest.mark.slow
def test_a_bug_report_has_no_plate_and_no_secret_wherever_they_were_typed(cluster: Cluster) -> None:
    both = f"{PLATE} {DIGITS} {SECRET}"
    (blocked := cluster.root / both).write_text("not a folder")
    flags = ("--api", 0, "--api-tokens", tokens(cluster), "--backup-dir", blocked)
    flags += ("--cluster", PLATE, "--cookie", SECRET, "--data-dir", cluster.root / f"{both}.d")
    node = cluster.start(PLATE, *flags)
    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        (file := cluster.root / "devices.toml").write_text(f"""
            [cameras.{PLATE}]
            gate = 1
            direction = "in"
            plate = "{PLATE}"
            [gates.2]
            direction = "out"
            [gates.2.barrier]
            kind = "shelly"
            host = "127.0.0.1:{refusing.getsockname()[1]}"
            input = "open-only"
            password = "{SECRET}"
        """)
        node.read("devices", "apply", str(file), "--reason", both)
        for words in (
            ("track", PLATE, 1),
            ("track", DIGITS, 1),
            ("list", "add", PLATE, "--group", PLATE, "--reason", both),
            ("set", "spaces", 5, "--group", PLATE, "--reason", both),
            ("set", "gate-name", 1, f"{PLATE} {DIGITS}"),
            ("gate", "close", 3, "--reason", both),
            ("user", "add", DIGITS, "read"),
        ):
            node.read(*words)
        token = node.read("token", "add", PLATE, "lane")["token"]
        lane = Api(node, "lane")
        assert lane.ask("POST", f"/v1/cameras/{PLATE}", {PLATE: f"{PLATE}x", "x": both})[0] == 200
        assert lane.ask("POST", f"/v1/cameras/{SECRET}", {PLATE: both})[0] == 404
        wanted = {"gate_closed", "backup_failed", "barrier_failed"}
        until(lambda: wanted <= set(node.read("status")["warning_codes"]))
        _, found = findings(node, "--report", str(path := cluster.root / "bug.json"))
    assert both in found["backup_failed"]["text"]
    text = path.read_text().lower()
    for planted in (PLATE, SECRET, token, *TOKENS.values(), str(cluster.root), "127.0.0.1"):
        assert planted.lower() not in text
    assert not re.search(rf"(?<![\d.]){DIGITS}(?![\d.])", text)
    answers = json.loads(text)["answers"]
    assert wanted <= {it["code"] for it in answers["doctor"]["items"]}
    assert answers["status"]["lot"]["inside"] == 3
    assert answers["members"]["items"][0]["name"] == answers["status"]["node"] == "name-1"
    assert node.ctl("doctor", "--report", str(path)).status == 2
    assert path.read_text().lower() == text


@pytest.mark.slow
def test_a_backup_from_before_the_devices_is_not_ok(cluster: Cluster) -> None:
    node = cluster.start("gary", "--backup-dir", cluster.root / "copies")
    until(lambda: "backup" in findings(node)[1], "the first backup is ok")
    (file := cluster.root / "devices.toml").write_text('[gates.1]\ndirection = "in"\n')
    node.read("devices", "apply", str(file))
    _, found = findings(node)
    assert "backup" not in found
    assert found["backup_outdated"]["state"] == "note"
