"""Version 0.1.0 normalises plates in non-Latin scripts differently. Its cars are still found."""

import pytest

from tests.support.harness import Cluster, Daemon
from tests.system.upgrade.release import Release

pytestmark = pytest.mark.parametrize("release", ["0.1.0"], indirect=True)

TYPED_AND_READ = {
    "А 123 ВС 77": "A123BC77",
    "ΥΧΑ-1234": "YXA 1234",
    "ابح ١٢٣٤": "ابح 1234",
    "MÜ-AB 123": "mü ab 123",
}


def leaves(daemon: Daemon, plate: str) -> str:
    return str(daemon.read("exit", plate, 1)["matched"])


def test_cars_stored_by_the_release_are_found_after_the_upgrade(
    cluster: Cluster, release: Release
) -> None:
    old = cluster.start("gary", command=release.daemon)
    for typed in TYPED_AND_READ:
        old.read("track", typed, 1)
    old.stop()
    new = cluster.start("gary")
    assert len(new.plates()) == len(TYPED_AND_READ)
    for typed, read in TYPED_AND_READ.items():
        assert new.read("where", read)["inside"]
        lines = [new.ctl("log", "--plate", plate, "-o", "jsonl").out for plate in (typed, read)]
        assert lines[0].count('"entered"') == lines[1].count('"entered"') == 1
        assert new.ctl("enter", read, 2).document["reason"] == "already_inside"
        assert leaves(new, read) == "exact"
    assert new.plates() == []
