"""A car park in which one machine has missed the upgrade to the previous release."""

import pytest

from tests.support.harness import agree
from tests.support.polling import until
from tests.system.upgrade.release import OUTDATED

ONE_RELEASE_BEHIND = pytest.mark.parametrize("release", OUTDATED[-1:], indirect=True)


def assert_equal_checksums(nodes):
    agree(nodes)
    until(lambda: len({node.read("status")["root"] for node in nodes}) == 1, "equal checksums")
    for node in nodes:
        assert not node.events("replicas_differ")


def assert_two_new_nodes_agree_with(gary, cluster):
    """Compare the checksums while joe is absent, and once it is forgotten."""
    nodes = [gary, cluster.start("diane"), cluster.start("blank")]
    nodes[1].read("list", "add", "KA1", "--holder", "Example Ltd")
    gary.read("track", "A1", 1)
    gary.wait_for("members=3", "synced")
    assert_equal_checksums(nodes)
    gary.read("members", "forget", "joe")
    assert_equal_checksums(nodes)


@ONE_RELEASE_BEHIND
def test_the_next_upgrade_is_refused_while_that_machine_runs(cluster, release, previous):
    cluster.start("joe", command=release.daemon)
    gary = cluster.start("gary", command=previous.daemon)
    gary.wait_for("members=2", "synced")
    gary.read("track", "A1", 1)
    gary.stop()
    ended = cluster.fail_to_start("gary")
    assert ended.status == 2
    assert f"runs version {release.version}" in ended.err
    assert cluster.start("gary", command=previous.daemon).plates() == ["A1"]


@ONE_RELEASE_BEHIND
def test_both_versions_agree_while_it_is_absent_and_once_it_is_forgotten(
    cluster, release, previous
):
    joe = cluster.start("joe", command=release.daemon)
    gary, diane = (cluster.start(name, command=previous.daemon) for name in ("gary", "diane"))
    diane.wait_for("members=3", "synced")
    joe.stop()
    diane.stop()
    assert_two_new_nodes_agree_with(gary, cluster)


@pytest.mark.parametrize("release", ["0.4.0"], indirect=True)
def test_both_versions_agree_once_an_absent_member_of_level_4_is_forgotten(
    cluster, release, previous
):
    """Until then the previous release computes another checksum: see docs/operate/upgrading.md."""
    old = [cluster.start(name, command=release.daemon) for name in ("joe", "gary", "diane")]
    old[-1].wait_for("members=3", "synced")
    for node in old:
        node.stop()
    nodes = gary, diane = cluster.start("gary", command=previous.daemon), cluster.start("diane")
    gary.wait_for("members=2")
    gary.read("track", "A1", 1)
    diane.read("track", "B2", 1)
    until(lambda: gary.plates() == diane.plates() == ["A1", "B2"], "both have both cars")
    gary.read("members", "forget", "joe")
    agree(nodes)
