"""Timetables, modes with an end and limits beside the real version 0.5.0, which knows none."""

from __future__ import annotations

from pathlib import Path

import pytest

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import Cluster, Daemon
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.upgrade.release import Release

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", ["0.5.0"], indirect=True)]

SETTINGS = (
    ("gate", "close", 1, "--days", "mon-sun", "--hours", "0-24"),
    ("gate", "close", 2, "--for", "3h"),
    ("set", "limit", 10, "--group", "acme"),
    ("set", "admit", "known", "--hours", "19-7"),
)
DEVICES = """
[gates.1]
direction = "in"
barrier = {{ kind = "shelly", host = "127.0.0.1:{port}", input = "open-only" }}
plates = {{ plate = "plate" }}

[cameras.loop]
format = "loop"
gate = 1
direction = "in"
ask = true
"""


def _setting(daemon: Daemon, key: str) -> object:
    return {it["key"]: it["value"] for it in daemon.read("settings")["items"]}.get(key)


def _groups_since(daemon: Daemon) -> object:
    return daemon.read("report", "--by", "group", "--since", "1d")["groups_since"]


def test_the_settings_wait_for_the_upgrade_and_then_close_the_way_back(
    cluster: Cluster, release: Release, tmp_path: Path
) -> None:
    old = cluster.start("diane", command=release.daemon)
    gary = cluster.start("gary")
    gary.wait_for("members=2", "ready")
    for words in SETTINGS:
        error = gary.ctl(*words).error
        assert (error["code"], "on diane:" in error["reason"]) == ("old_member", True)
    for words in (*SETTINGS, ("report", "--by", "group")):
        assert "needs a newer version on diane:" in old.ctl(*words).error["reason"]
    gary.read("list", "add", "AB1", "--group", "acme")
    for verb in ("track", "exit", "track"):
        gary.read(verb, "AB1", 1 + (verb == "exit"))
    until(lambda: old.ctl("digest").status == 0, "the old version has the cars of a group")
    assert _groups_since(gary)
    old.stop()
    until(lambda: "forget diane" in gary.ctl(*SETTINGS[0]).error["hint"], "diane is absent")

    diane = cluster.start("diane")
    gary.wait_for("members=2")
    for words in SETTINGS:
        gary.read(*words)
    until(lambda: _setting(diane, "admit-hours"), "diane has the settings")
    until(lambda: _groups_since(gary) == _groups_since(diane), "both know the time of the upgrade")
    assert _groups_since(gary)
    diane.read("backup", tmp_path / "backup.db")
    assert (tmp_path / "backup.db").read_bytes()[60:64] == (4).to_bytes(4, "big")
    diane.end()
    assert "(format 4)" in cluster.fail_to_start("diane", command=release.daemon).err


def test_a_late_member_opens_for_no_car_at_a_closed_gate(
    cluster: Cluster, release: Release, tmp_path: Path
) -> None:
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        gary = cluster.start("gary", "--api", 0)
        (file := tmp_path / "devices.toml").write_text(DEVICES.format(port=relay.port))
        gary.read("devices", "apply", file)
        headers = json_headers(gary.read("token", "add", "north", "lane")["token"])
        gary.read(*SETTINGS[0])
        old = cluster.start("diane", "--api", 0, command=release.daemon)
        until(lambda: _setting(old, "admit") == "known", "diane admits nobody at a loop")
        assert "member_needs_upgrade" in gary.read("status")["warning_codes"]
        assert "unknown_admission_mode" in old.read("status")["warning_codes"]
        assert old.ctl("enter", "AB1", 1).document["reason"] == "gate_closed"
        assert old.read("enter", "CD2", 3)["decision"] == "admitted"
        for path, message in (("gates/1/plates", {"plate": "EF3"}), ("cameras/loop", {})):
            answer = fetch(old.address("api"), f"/v1/{path}", message, headers)
            assert '"denied"' in answer.text
        until(lambda: gary.ctl("digest").status == 0, "both have one record")
        assert {it["owner"] for it in gary.read("gates")["items"]} == {"gary"}
        gary.wait_for("past")
        assert (_setting(gary, "admit"), _setting(gary, "admission")) == ("all", "local")
        assert "restated" not in gary.ctl("log", "--shared").out
        gary.stop()
        assert old.ctl("enter", "GH4", 1).status != 0
        assert pulses == []
