"""After a downgrade, a release reads the database correctly or refuses it."""

from __future__ import annotations

import pytest

from tests.daemon.harness import Cluster, agree
from tests.upgrade.release import Release

pytestmark = pytest.mark.timeout(600)

CHANGES_OF_LEVEL_2 = (
    ("track", "А123ВС 77", 1),
    ("track", "AB123", 1, "--region", "F"),
    ("list", "add", "KA1", "--deny"),
    ("forget", "GONE1"),
)


def upgrade_and_run(cluster: Cluster, release: Release, *commands: tuple[object, ...]) -> list[str]:
    """Run these commands on a node that has been upgraded, stop it, and return its cars."""
    old = cluster.start("gary", command=release.daemon)
    old.read("track", "A1", 1)
    old.stop()
    new = cluster.start("gary")
    for words in commands:
        new.read(*words)
    plates = new.plates()
    new.stop()
    return plates


@pytest.mark.parametrize("release", ["0.1.0"], indirect=True)
@pytest.mark.parametrize("change", CHANGES_OF_LEVEL_2)
def test_0_1_0_refuses_a_database_that_it_would_misread(
    cluster: Cluster, release: Release, change: tuple[object, ...]
) -> None:
    plates = upgrade_and_run(cluster, release, change)
    ended = cluster.fail_to_start("gary", command=release.daemon)
    assert (ended.status, "written by a newer parkingd (format 3)" in ended.err) == (2, True)
    assert cluster.start("gary").plates() == plates


@pytest.mark.parametrize("release", ["0.2.0"], indirect=True)
def test_0_2_0_opens_its_database_again_after_all_changes_of_its_level(
    cluster: Cluster, release: Release
) -> None:
    plates = upgrade_and_run(cluster, release, *CHANGES_OF_LEVEL_2)
    old = cluster.start("gary", command=release.daemon)
    assert old.plates() == plates
    old.read("list", "add", "KA2")  # This waits until 0.2.0 has recorded its level.
    assert old.read("exit", "А123ВС 77", 1)["matched"] == "exact"
    assert [item["plate"] for item in old.read("list")["items"]] == ["KA1", "KA2"]


@pytest.mark.parametrize("release", ["0.2.0"], indirect=True)
def test_0_2_0_gets_a_record_of_format_3_from_a_member(cluster: Cluster, release: Release) -> None:
    new = cluster.start("diane")
    for words in CHANGES_OF_LEVEL_2:
        new.read(*words)
    old = cluster.start("gary", command=release.daemon)
    old.wait_for("members=2", "synced")
    agree([old, new])
    assert old.plates() == new.plates() != []


@pytest.mark.parametrize("release", ["0.3.0"], indirect=True)
def test_0_3_0_opens_its_database_again_after_changes_of_its_level(
    cluster: Cluster, release: Release
) -> None:
    changes = (("list", "add", "KA2", "--permit", "P17"), ("token", "add", "north", "lane"))
    plates = upgrade_and_run(cluster, release, *CHANGES_OF_LEVEL_2, *changes)
    old = cluster.start("gary", command=release.daemon)
    assert old.plates() == plates
    assert [item["plate"] for item in old.read("list")["items"]] == ["KA1", "KA2"]
    assert [item["name"] for item in old.read("tokens")["items"]] == ["north"]
