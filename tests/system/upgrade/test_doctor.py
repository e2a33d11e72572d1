"""`doctor` against a released daemon, which sends warnings without codes."""

from __future__ import annotations

import pytest

from tests.support.harness import Cluster, findings, with_clock_ahead
from tests.support.polling import until
from tests.system.upgrade.release import Release

pytestmark = pytest.mark.parametrize("release", ["0.2.0"], indirect=True)


def test_it_finds_the_faults_of_a_release_and_says_what_it_cannot_check(
    cluster: Cluster, release: Release
) -> None:
    old = cluster.start("gary", "--spaces", 1, command=release.daemon)
    new = cluster.start("diane", command=(release.python, "-P", *with_clock_ahead(600)[1:]))
    old.wait_for("members=2", "synced")
    for plate in ("ZQ7314", "XK9052"):
        old.read("track", plate, 1)
    until(lambda: "clock_skew" in findings(old)[1])
    new.end()
    until(lambda: "member_missing" in findings(old)[1])
    status, found = findings(old, "--report", str(path := cluster.root / "bug.json"))
    assert status == 1
    assert found["overbooked"]["check"] == "lot"
    assert found["old_daemon"]["state"] == "unknown"
    assert not {"disk", "backup", "cameras", "past"} & found.keys()
    assert not [it for it in ("gary", "diane", "ZQ7314") if it in path.read_text()]
