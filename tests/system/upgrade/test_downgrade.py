"""After a downgrade, the previous release reads the database correctly."""

from __future__ import annotations

import pytest

from tests.support.harness import Cluster
from tests.system.upgrade.release import PREVIOUS, Release

pytestmark = pytest.mark.timeout(600)

CHANGES = (
    ("track", "А123ВС 77", 1),
    ("track", "AB123", 1, "--region", "F"),
    ("list", "add", "KA1", "--deny"),
    ("forget", "GONE1"),
    ("list", "add", "KA2", "--permit", "P17"),
    ("token", "add", "north", "lane"),
)


@pytest.mark.parametrize("release", [PREVIOUS], indirect=True)
def test_the_previous_release_opens_a_database_that_this_version_created(
    cluster: Cluster, release: Release
) -> None:
    new = cluster.start("gary")
    for words in CHANGES:
        new.read(*words)
    plates = new.plates()
    new.stop()
    old = cluster.start("gary", command=release.daemon)
    assert old.plates() == plates
    assert [item["plate"] for item in old.read("list")["items"]] == ["KA1", "KA2"]
    assert [item["name"] for item in old.read("tokens")["items"]] == ["north"]
