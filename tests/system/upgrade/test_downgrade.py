"""After a downgrade, the previous release reads the database correctly."""

import shlex
from pathlib import Path

import pytest

from parkingd.core.lot.levels import OLDEST_READER
from tests.support.endless_erasure import ENDLESS_ERASURE
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.upgrade import make_samples
from tests.system.upgrade.ctl import DEVICES, FILES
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
HISTORIES = {
    "local": make_samples.HISTORY,
    "cameras": make_samples.WITH_CAMERAS + make_samples.OF_LEVEL_4,
    "timetables": make_samples.OF_LEVEL_6,
    "holidays": make_samples.OF_LEVEL_7,
}


@pytest.mark.parametrize("release", sorted({OLDEST_READER, PREVIOUS}), indirect=True)
def test_a_release_opens_a_database_that_this_version_created(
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


def test_the_previous_release_finishes_an_erasure(cluster: Cluster, previous: Release) -> None:
    new = cluster.start("gary", command=ENDLESS_ERASURE)
    new.read("list", "add", "GONE1")
    assert new.ctl("forget", "GONE1", timeout_s=1).error["code"] == "timed_out"
    new.end()
    old = cluster.start("gary", command=previous.daemon)
    assert (old.read("list")["items"], old.read("status")["warning_codes"]) == ([], [])
    until(lambda: "GONE1" not in old.ctl("log", "--local").out, "the erasure is finished")


def content(daemon: Daemon) -> dict[str, object]:
    """The cars, and what the operator has entered."""
    settings = {it["key"]: it["value"] for it in daemon.read("settings")["items"]}
    return {
        "plates": daemon.plates(),
        "inside": daemon.read("lot")["inside"],
        "settings": settings,
        "modes": [it["mode"] for it in daemon.read("gates")["items"]],
        "list": [it["plate"] for it in daemon.read("list")["items"]],
    }


@pytest.mark.parametrize("history", HISTORIES)
def test_a_data_directory_that_this_version_has_used_goes_back_and_forth(
    cluster: Cluster, previous: Release, history: str, tmp_path: Path
) -> None:
    (tmp_path / "devices.toml").write_text(DEVICES)
    cluster.start("gary", command=previous.daemon).stop()
    new = cluster.start("gary")
    for line in HISTORIES[history]:
        new.read(*shlex.split(line.replace(FILES, str(tmp_path))))
    written = content(new)
    new.stop()

    old = cluster.start("gary", command=previous.daemon)
    assert content(old) == written
    assert not {"unknown_admission_mode", "unknown_events"} & {*old.read("status")["warning_codes"]}
    old.read("track", "BACK1", 1)
    written = content(old)
    old.stop()
    assert content(cluster.start("gary")) == written
