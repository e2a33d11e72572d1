"""The releases that are too old to run beside this version, and their upgrade."""

import pytest

from parkingd.core.lot.levels import OLDEST_READER
from parkingd.storage.state.database_format import FORMAT
from parkingd.storage.state.stored_lot import is_of_this_version
from tests.support.harness import agree
from tests.support.polling import until
from tests.system.net.lab import served_once
from tests.system.upgrade.release import OUTDATED, PREVIOUS

pytestmark = pytest.mark.parametrize("release", OUTDATED, indirect=True)

GATES = 4


def old_lot(cluster, release, *names):
    """Daemons of the release, with one car, which is on the disk of the second."""
    nodes = [cluster.start(name, command=release.daemon) for name in names]
    nodes[0].wait_for(f"members={len(names)}", "synced")
    nodes[1].read("track", "A1", 1)
    until(lambda: all(node.plates() == ["A1"] for node in nodes), "all have the car")
    return nodes


def files(cluster, name):
    return {path.name: path.read_bytes() for path in cluster.data_dir(name).iterdir()}


def test_a_start_beside_an_old_member_is_refused_and_changes_nothing(cluster, release):
    gary, diane = old_lot(cluster, release, "gary", "diane")
    diane.end()
    before = files(cluster, "diane")
    has_address_book = release.version != "0.1.0"
    for ended in (
        cluster.fail_to_start("diane", apart=has_address_book),
        cluster.fail_to_start("blank", "--peer", f"127.0.0.1:{gary.port}", apart=True),
    ):
        assert ended.status == 2
        for words in (
            f"runs version {release.version}",
            f"to {PREVIOUS} first",
            "stop all older nodes",
        ):
            assert words in ended.err
    assert files(cluster, "diane") == before
    assert not cluster.data_dir("blank").exists()
    assert len(gary.events("member_found")) == 1
    assert "blank" not in gary.ctl("log").out + gary.ctl("discover").out
    gary.end()
    assert cluster.start("diane", command=release.daemon).plates() == ["A1"]


def test_a_member_that_missed_the_upgrade_is_refused_and_brings_its_cars_later(cluster, release):
    for node in old_lot(cluster, release, "gary", "diane", "joe"):
        node.end()
    gary, diane = cluster.start_all("gary", "diane")
    gary.read("list", "add", "NO1", "--deny")
    gary.read("set", "policy", "forgiving")

    joe = cluster.start("joe", command=release.daemon, lot=False)
    assert release.version in gary.wait_for_events("member_outdated")[0]["reason"]
    joe.read("track", "OLD1", 1)
    diane.wait_for("members=2", "synced")
    until(lambda: is_of_this_version(cluster.data_dir("diane")), "diane has stored the new level")
    diane.stop()
    if release.version < OLDEST_READER:
        assert f"(format {FORMAT})" in cluster.fail_to_start("diane", command=release.daemon).err
    diane = cluster.start("diane")
    served_once([gary, diane], GATES)
    gary.read("enter", "NEW1", 1)
    assert gary.plates() == ["A1", "NEW1"]

    joe.stop()
    joe = cluster.start("joe")
    joe.wait_for("members=3", "synced")
    agree([gary, diane, joe])
    assert gary.plates() == ["A1", "NEW1", "OLD1"]
    assert "member_outdated" not in gary.read("status")["warning_codes"]
