"""The list of known plates in a cluster with version 0.1.0, which does not support it."""

from __future__ import annotations

import pytest

from tests.daemon.harness import Cluster, agree
from tests.polling import until
from tests.upgrade.release import Release
from tests.upgrade.trimmed_log import with_log

pytestmark = [
    pytest.mark.timeout(600),
    pytest.mark.parametrize("release", ["0.1.0"], indirect=True),
]


def test_the_list_is_enabled_after_the_last_node_is_upgraded(
    cluster: Cluster, release: Release
) -> None:
    old = cluster.start("gary", command=release.daemon)
    new = cluster.start("diane")
    new.wait_for("members=2", "synced")
    assert new.ctl("list", "add", "KA1", "--deny").error["code"] == "old_member"
    assert new.ctl("set", "spaces", 5, "--group", "season").error["code"] == "old_member"
    old.read("track", "A1", 1)
    old.stop()
    upgraded = cluster.start("gary")
    upgraded.wait_for("members=2", "synced")
    upgraded.read("list", "add", "KA1", "--deny")
    until(lambda: new.read("list")["items"], "the other node has it")
    agree([upgraded, new])
    assert new.ctl("enter", "KA1", 1).document["reason"] == "plate_denied"


@pytest.mark.parametrize("is_trimmed", [True, False], ids=["trimmed log", "whole log"])
@pytest.mark.parametrize(
    "change", [("list", "add", "NO1", "--deny"), ("set", "admit", "known")], ids=["list", "rule"]
)
def test_a_node_of_the_release_that_joins_later_is_harmless_and_can_be_upgraded(
    cluster: Cluster, release: Release, change: tuple[str, ...], is_trimmed: bool
) -> None:
    new = cluster.start("diane", command=with_log(is_trimmed=is_trimmed))
    new.read(*change)
    new.read("track", "A1", 1)
    old = cluster.start("gary", command=release.daemon, lot=False)
    new.until_status(lambda status: "member_outdated" in status["warning_codes"], "warning")
    new.until_status(lambda status: "snapshots_not_sent" in status["counters"], "a request")
    assert new.ctl("enter", "NO1", 1).document["decision"] == "denied"
    status = old.read("status")
    assert not status["ready"]
    assert not status["counters"].get("events_received")
    old.stop()
    upgraded = cluster.start("gary")
    upgraded.wait_for("members=2", "synced")
    assert upgraded.plates() == ["A1"]
    assert upgraded.ctl("enter", "NO1", 1).document["reason"] in ("plate_denied", "unknown_plate")
