"""The car park's time zone in parkingd-ctl, the API and Python, and who opened a gate."""

import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

import parkingd
from tests.support.harness import Cluster, Daemon, ctl_plain
from tests.support.http import fetch, json_headers

ZONE = "Asia/Kathmandu"
RULE = "<+0545>-5:45"


@pytest.fixture
def node(tmp_path: Path) -> Iterator[Daemon]:
    with Cluster(tmp_path, forks=True) as cluster:
        daemon = cluster.start("gary", "--api", 0)
        daemon.read("set", "time-zone", ZONE)
        yield daemon


def _text(node: Daemon, *words: str) -> str:
    return ctl_plain(*words, "--control", f"ipc://{node.control}", "-o", "table").out


def test_tickets_and_reports_use_the_zone(node: Daemon, tmp_path: Path) -> None:
    own_zone = time.tzname
    headers = json_headers(node.read("token", "add", "desk", "operator")["token"])
    (file := tmp_path / "list.csv").write_text("plate,until,hours\nAB2,2099-12-31,8-18\n")
    terms = ("--until", "2099-12-31", "--hours", "8-18")
    node.read("list", "add", "AB1", *terms)
    node.read("list", "import", str(file))
    fetch(node.address("api"), "/v1/list_add", {"plate": "AB3", "hours": "8-18"}, headers).checked()
    node.read("list", "add", "AB4", *terms, "--zone", "UTC")
    assert [(it["zone"], it["until"]) for it in node.read("list")["items"]] == [
        (ZONE, "2099-12-31T18:15:00.000Z"),
        (ZONE, "2099-12-31T18:15:00.000Z"),
        (ZONE, None),
        ("UTC", "2100-01-01T00:00:00.000Z"),
    ]
    assert "2100-01-01T05:45" in _text(node, "list")
    assert node.read("set", "time-zone", ZONE)["warnings"][0].endswith("another time zone: 1")
    assert node.read("report", "--by", "day")["items"][0]["begins"].endswith("T00:00+05:45")
    report = fetch(node.address("api"), "/v1/report?by=day", None, headers)
    assert "T00:00+05:45" in report.text
    with parkingd.connect(control=f"ipc://{node.control}") as park:
        assert str(park.report("day").items[0].begins).endswith("00:00+05:45")
        assert time.tzname == own_zone
    assert RULE not in _text(node, "settings") + _text(node, "log") + _text(node, "status")
    node.read("set", "time-zone", "none")
    assert node.read("lot")["time_zone"] is None
    assert "2100-01-01T05:45" not in _text(node, "list")


def test_only_the_name_of_a_zone_is_accepted(node: Daemon) -> None:
    for zone in ("Europe/Berlim", "UTC+1", "", "1", "Europe", "Far ABC-99"):
        assert node.ctl("set", "time-zone", zone).status == 2, zone
    assert node.read("lot")["time_zone"] == ZONE


def test_a_report_knows_of_imported_cars_before_its_period(node: Daemon) -> None:
    now = datetime.now(UTC)
    for days in (20, 10):
        node.read("track", f"AB{days}", 1, "--time", (now - timedelta(days)).isoformat())
    known = node.read("report", "--by", "day", "--since", "12d")["known_since"]
    assert datetime.fromisoformat(known) <= now - timedelta(20)


def test_the_log_finds_what_people_did_at_a_gate(node: Daemon) -> None:
    node.read("track", "AB1", 1)
    node.read("let-in", "AB2", 1, "--reason", "delivery")
    node.read("let-in", "AB3", 2)
    node.read("set", "gates", 12)
    for gate in (1, 12):
        node.read("gate", "open", gate)
    _, entry, action, mode = _text(node, "log", "--shared", "--manual", "--gate", "1").splitlines()
    assert "AB2" in entry
    assert "delivery" in action
    assert "open" in mode
