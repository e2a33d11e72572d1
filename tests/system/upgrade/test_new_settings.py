"""Guarded settings with the real releases that do not know them."""

from __future__ import annotations

from pathlib import Path

import pytest

from parkingd.devices.barriers.stand_in import Received, StandInRelay
from tests.support.harness import Cluster, Daemon
from tests.support.http import fetch, json_headers
from tests.support.polling import until
from tests.system.net.lab import served_once
from tests.system.upgrade.release import Release

pytestmark = pytest.mark.slow

GATES = 4
SETTINGS = (
    ("gate", "close", 1, "--days", "mon-sun", "--hours", "0-24"),
    ("gate", "close", 2, "--for", "3h"),
    ("set", "limit", 10, "--group", "acme"),
    ("set", "admit", "known", "--hours", "19-7"),
)
HOLIDAYS_AND_ROWS = (
    ("set", "holidays", "2099-12-24"),
    ("gate", "close", 1, "--hours", "mon-fri 0-24; sat,sun 0-24"),
    ("set", "admit", "all", "--hours", "mon-fri 7-19; sat 9-14"),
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


def test_the_settings_wait_for_an_absent_member_and_then_keep_its_version_out(
    cluster: Cluster, version_0_5_0: Release, tmp_path: Path
) -> None:
    old = [cluster.start(name, command=version_0_5_0.daemon) for name in ("gary", "diane")]
    old[1].wait_for("members=2", "synced")
    for node in old:
        node.stop()
    gary = cluster.start("gary")
    for words in SETTINGS:
        error = gary.ctl(*words).error
        assert (error["code"], "0.6.0 on diane:" in error["reason"]) == ("old_member", True)
        assert "forget diane" in error["hint"]
    gary.read("list", "add", "AB1", "--group", "acme")
    for verb in ("track", "exit", "track"):
        gary.read(verb, "AB1", 1 + (verb == "exit"))
    assert _groups_since(gary)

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
    assert "(format 4)" in cluster.fail_to_start("diane", command=version_0_5_0.daemon).err


def test_the_settings_need_no_upgrade_of_the_previous_release(
    cluster: Cluster, previous: Release
) -> None:
    diane = cluster.start("diane", command=previous.daemon)
    gary = cluster.start("gary")
    gary.wait_for("members=2", "ready")
    for words in (*SETTINGS, *HOLIDAYS_AND_ROWS):
        gary.read(*words)
    until(lambda: _setting(diane, "admit-hours") == _setting(gary, "admit-hours"), "equal hours")
    assert _setting(diane, "holidays") == "2099-12-24"
    served_once([gary, diane], GATES)
    assert diane.ctl("enter", "AB1", 1).document["reason"] == "gate_closed"
    assert "unknown_admission_mode" not in diane.read("status")["warning_codes"]
    assert "restated" not in diane.ctl("log", "--shared").out


def test_what_version_0_6_0_has_restated_for_a_member_of_0_5_0_keeps_its_meaning(
    cluster: Cluster, version_0_6_0: Release, version_0_5_0: Release
) -> None:
    gary = cluster.start("gary", command=version_0_6_0.daemon)
    gary.read(*SETTINGS[0])
    old = cluster.start("diane", command=version_0_5_0.daemon)
    until(lambda: _setting(old, "admit") == "known", "gary has restated the setting")
    old.stop()
    gary.stop()
    gary = cluster.start("gary")
    assert (_setting(gary, "admit"), _setting(gary, "admission")) == ("all", "local")
    assert "restated" not in gary.ctl("log", "--shared").out


def test_holidays_and_rows_wait_for_an_absent_member_of_0_6_0_and_then_keep_it_out(
    cluster: Cluster, version_0_6_0: Release
) -> None:
    old = [cluster.start(name, command=version_0_6_0.daemon) for name in ("gary", "diane")]
    old[1].wait_for("members=2", "synced")
    for node in old:
        node.stop()
    gary = cluster.start("gary")
    for words in HOLIDAYS_AND_ROWS:
        error = gary.ctl(*words).error
        assert (error["code"], "0.7.0 on diane:" in error["reason"]) == ("old_member", True)
    gary.read("gate", "close", 2, "--hours", "mon-fri 1-2")  # Version 0.6.0 knows one row.

    diane = cluster.start("diane")
    gary.wait_for("members=2", "synced")
    warnings = [" ".join(gary.read(*words)["warnings"]) for words in HOLIDAYS_AND_ROWS]
    assert ["version 0.6.0" in it for it in warnings] == [True, False, False]
    until(lambda: _setting(diane, "admit-hours"), "diane has the settings")
    diane.stop()
    assert "(format 5)" in cluster.fail_to_start("diane", command=version_0_6_0.daemon).err


def test_a_node_of_0_6_0_that_joins_through_the_previous_release_obeys_the_guard(
    cluster: Cluster, previous: Release, version_0_6_0: Release, tmp_path: Path
) -> None:
    pulses: list[Received] = []
    with StandInRelay("127.0.0.1", 0, pulses.append) as relay:
        gary = cluster.start("gary")
        (file := tmp_path / "devices.toml").write_text(DEVICES.format(port=relay.port))
        gary.read("devices", "apply", file)
        headers = json_headers(gary.read("token", "add", "north", "lane")["token"])
        for words in HOLIDAYS_AND_ROWS:
            gary.read(*words)
        diane = cluster.start("diane", command=previous.daemon)
        diane.wait_for("members=2", "synced")
        late = cluster.start("joe", "--api", 0, command=version_0_6_0.daemon)
        until(lambda: "member_outdated" in gary.read("status")["warning_codes"], "gary refuses it")
        until(lambda: "unknown_admission_mode" in late.read("status")["warning_codes"], "joe warns")
        for path, message in (("gates/1/plates", {"plate": "EF3"}), ("cameras/loop", {})):
            assert '"denied"' in fetch(late.address("api"), f"/v1/{path}", message, headers).text
        # The late node checks the guard once a second, and appends its own level if that is absent.
        synced_s = late.read("status")["uptime_s"]
        until(lambda: late.read("status")["uptime_s"] > synced_s + 3, "joe has checked the guard")
        served_once([gary, diane], GATES)
        assert _setting(gary, "admission") == "local"
        assert pulses == []
