"""The previous release offers no totals of groups, and accepts the offer of this version."""

from tests.support.harness import Cluster
from tests.system.upgrade.release import Release


def test_both_versions_complete_their_past(cluster: Cluster, previous: Release) -> None:
    old = cluster.start("gary", command=previous.daemon)
    old.read("track", "KA1", 1)
    new = cluster.start("larry")
    for node in (new, old):
        node.wait_for("members=2", "past")
    assert [it["entries"] for it in new.read("report", "--by", "group")["items"]] == [1]
