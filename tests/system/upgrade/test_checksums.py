"""Checksums beside the previous release."""

import pytest

from tests.support.harness import agree
from tests.support.polling import until
from tests.system.upgrade.release import PREVIOUS


def holders(node):
    return {item["plate"]: item["holder"] for item in node.read("list")["items"]}


@pytest.mark.parametrize("release", [PREVIOUS], indirect=True)
def test_a_blank_node_of_the_release_joins_a_lot_of_this_version(cluster, release):
    new = cluster.start("new")
    new.read("list", "add", "KA1", "--holder", "Müller's", "--days", "mon-fri", "--reason", "bäy 1")
    new.read("set", "title", "Märkt")
    new.read("track", "KB2", 1)
    old = cluster.start("old", command=release.daemon)
    old.wait_for("members=2", "synced")
    agree([new, old])
    assert (old.plates(), holders(old)) == (["KB2"], {"KA1": "Müller's"})
    until(lambda: len({it["root"] for it in new.read("replicas")["items"]}) == 1, "equal checksums")
    assert {it["state"] for it in new.read("replicas")["items"]} == {"current"}
