"""A car park in which one machine has missed the upgrade to the previous release."""

from __future__ import annotations

import pytest

from tests.support.harness import agree
from tests.support.polling import until
from tests.system.upgrade.release import OUTDATED

pytestmark = pytest.mark.parametrize("release", OUTDATED[-1:], indirect=True)


def assert_equal_checksums(nodes):
    agree(nodes)
    until(lambda: len({node.read("status")["root"] for node in nodes}) == 1, "equal checksums")
    for node in nodes:
        assert not node.events("replicas_differ")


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


def test_both_versions_agree_while_it_is_absent_and_once_it_is_forgotten(
    cluster, release, previous
):
    joe = cluster.start("joe", command=release.daemon)
    gary, diane = (cluster.start(name, command=previous.daemon) for name in ("gary", "diane"))
    diane.wait_for("members=3", "synced")
    joe.stop()
    diane.stop()
    nodes = [gary, cluster.start("diane"), cluster.start("blank")]
    nodes[1].read("list", "add", "KA1", "--holder", "Example Ltd")
    gary.read("track", "A1", 1)
    gary.wait_for("members=3", "synced")
    assert_equal_checksums(nodes)
    gary.read("members", "forget", "joe")
    assert_equal_checksums(nodes)
