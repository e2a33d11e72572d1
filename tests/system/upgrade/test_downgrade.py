"""After a downgrade, the previous release reads the database correctly."""

from __future__ import annotations

import pytest

from tests.support.harness import Cluster
from tests.system.upgrade.release import PREVIOUS, Release

CHANGES = (
    ("track", "А123ВС 77", 1),
    ("track", "AB123", 1, "--region", "F"),
    ("list", "add", "KA1", "--deny"),
    ("forget", "GONE1"),
    ("list", "add", "KA2", "--permit", "P17"),
    ("token", "add", "north", "lane"),
    ("list", "add", "KA3", "--holder", "Example Ltd"),
    ("isolate", "1m"),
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
    listed = {item["plate"]: item["holder"] or None for item in old.read("list")["items"]}
    assert listed == {"KA1": None, "KA2": None, "KA3": "Example Ltd"}
    assert "isolation_started" in old.ctl("log", "--local", "-o", "jsonl").out
    assert [item["name"] for item in old.read("tokens")["items"]] == ["north"]
