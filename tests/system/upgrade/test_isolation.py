"""`isolate` beside the previous release."""

import pytest

from tests.support.harness import agree
from tests.support.polling import until
from tests.system.upgrade.release import PREVIOUS


@pytest.mark.parametrize("release", [PREVIOUS], indirect=True)
@pytest.mark.parametrize("isolated", ["old", "new"])
def test_the_records_merge_and_no_warning_remains(cluster, release, isolated):
    nodes = {"old": cluster.start("old", command=release.daemon), "new": cluster.start("new")}
    for node in nodes.values():
        node.wait_for("members=2", "synced")
    nodes[isolated].read("isolate", "10m")
    for node, plate in zip(nodes.values(), ("EAST1", "WEST2"), strict=True):
        node.read("track", plate, 1)
        node.until_status(lambda it: it["members"]["dead"] == 1, "a dead member")
    nodes[isolated].read("isolate", "off")
    for node in nodes.values():
        node.wait_for("members=2", "synced")
    agree(list(nodes.values()))
    assert [node.plates() for node in nodes.values()] == [["EAST1", "WEST2"]] * 2
    until(lambda: not any(node.read("status")["warnings"] for node in nodes.values()), "no warning")
