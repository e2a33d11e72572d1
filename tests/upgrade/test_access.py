"""Replicated tokens beside a release that joins later, and that shows every register."""

from __future__ import annotations

import pytest

from parkingd.core.lot.access import digest_of
from tests.daemon.harness import Cluster, agree
from tests.polling import until
from tests.support.api import status
from tests.upgrade.release import Release
from tests.upgrade.trimmed_log import with_log

pytestmark = [
    pytest.mark.timeout(600),
    pytest.mark.parametrize("release", ["0.1.0", "0.2.0"], indirect=True),
]


def test_a_release_shows_no_hash_and_accepts_the_token_after_its_upgrade(
    cluster: Cluster, release: Release
) -> None:
    new = cluster.start("diane", command=with_log(is_trimmed=False))
    new.wait_for("ready")
    token = new.read("token", "add", "desk", "operator")["token"]
    old = cluster.start("gary", command=release.daemon)
    new.wait_for("members=2", "synced")
    new.read("track", "A1", 1)
    new.read("correct", "A1", "B1")
    new.read("set", "spaces", 7)
    agree([old, new])
    until(lambda: "spaces" in str(old.ctl("log")), "its journal has the last change")
    shown = str((old.ctl("log"), old.ctl("export", "--log"), old.read("settings"), old.stderr()))
    assert "operator desk" in shown
    assert digest_of(token).hex()[:16] not in shown
    assert new.ctl("token", "add", "north", "lane").error["code"] == "old_member"
    old.stop()
    upgraded = cluster.start("gary", "--api", 0)
    until(lambda: status(upgraded, token) == 200, "it has fetched the hash", timeout_s=30)
