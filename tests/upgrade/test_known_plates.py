"""The list of known plates in a cluster with version 0.1.0, which does not support it."""

from __future__ import annotations

import pytest

from tests.daemon.harness import Cluster, agree
from tests.polling import until
from tests.upgrade.release import Release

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


def test_a_node_of_the_release_that_joins_later_is_harmless_and_can_be_upgraded(
    cluster: Cluster, release: Release
) -> None:
    new = cluster.start("diane")
    new.read("list", "add", "KA1", "--group", "season")
    new.read("track", "A1", 1)
    old = cluster.start("gary", command=release.daemon, answers=False)
    new.until_status(lambda status: "member_outdated" in status["warning_codes"], "warning")
    asked = new.until_status(lambda status: "snapshots_not_sent" in status["counters"], "question")
    assert asked["counters"]["snapshots_not_sent"] < 10
    assert new.read("enter", "KA1", 1)["decision"] == "admitted"
    assert not old.read("status")["ready"]
    old.stop()
    upgraded = cluster.start("gary")
    upgraded.wait_for("members=2", "synced")
    assert [item["plate"] for item in upgraded.read("list")["items"]] == ["KA1"]
    assert upgraded.plates() == ["A1", "KA1"]
