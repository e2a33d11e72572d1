"""`parkingd restore` beside real daemons: what it refuses, what it carries over, and its undo."""

import io
import shutil
import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing, redirect_stdout
from pathlib import Path
from typing import NamedTuple

import pytest

from parkingd.errors import ConfigError
from parkingd.storage.restore.checked_backup import check_backup, require_intact
from tests.support.api import status
from tests.support.harness import Cluster, Daemon, agree, run_here
from tests.support.polling import until

pytestmark = pytest.mark.slow

CARS = [f"CAR{number:04}" for number in range(400)]


def restore(data_dir: Path, *words: str | Path, status: int = 0) -> str:
    """Run the command for the node of this directory, and return both of its outputs."""
    with redirect_stdout(out := io.StringIO()):
        ended = run_here("restore", *words, "--data-dir", data_dir)
    assert ended.status == status, (out.getvalue(), ended.err)
    return out.getvalue() + ended.err


def back_up(cluster: Cluster, node: Daemon, name: str = "backup.db") -> Path:
    node.read("backup", str(file := cluster.root / name))
    return file


def fill(cluster: Cluster, node: Daemon) -> None:
    (file := cluster.root / "cars.csv").write_text("plate,gate\n" + ",1\n".join([*CARS, ""]))
    node.read("import", str(file))


def pages(file: Path) -> tuple[bytes, int]:
    content = file.read_bytes()
    return content, int.from_bytes(content[16:18], "big")


def zeroed(content: bytes, start: int, size: int) -> bytes:
    return content[:start] + bytes(size) + content[start + size :]


def without_a_page_of_cars(file: Path) -> bytes:
    content, size = pages(file)
    with closing(sqlite3.connect(file)) as database:
        (row,) = database.execute("SELECT packed FROM record WHERE instr(packed, 'CAR0200')")
    return zeroed(content, content.index(row[0]) // size * size, size)


def codes(node: Daemon) -> list[str]:
    return list(node.read("status")["warning_codes"])


class Site(NamedTuple):
    """A running node, and backups of it and of others."""

    node: Daemon
    data_dir: Path
    backup: Path


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Cluster(tmp_path_factory.mktemp("site")) as cluster:
        stranger = cluster.start("gary", "--data-dir", cluster.root / "stranger")
        stranger.read("track", "OTHER1", 1)
        back_up(cluster, stranger, "stranger.db")
        stranger.stop()
        gary, larry = cluster.start_all("gary", "larry")
        fill(cluster, gary)
        gary.read("list", "add", "TICKET1")
        gary.read("token", "add", "desk", "operator")
        agree([gary, larry])
        back_up(cluster, larry, "larry.db")
        larry.stop()
        yield Site(gary, cluster.data_dir("gary"), back_up(cluster, gary))


def of_another_program(backup: Path) -> bytes:
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("CREATE TABLE contacts (name)")
        return database.serialize()


def half_zeroed(backup: Path) -> bytes:
    content = backup.read_bytes()
    return content[: len(content) // 2].ljust(len(content), b"\0")


WRONG_FILES: dict[str, tuple[Callable[[Path], bytes], str]] = {
    "empty": (lambda _: b"", "not a backup of parkingd"),
    "an export": (lambda _: b"plate,gate\nCAR1,1\n" * 99, "not a backup of parkingd"),
    "another program": (of_another_program, "not a backup of parkingd"),
    "one byte short": (lambda it: it.read_bytes()[:-1], "--accept damaged"),
    "cut in half": (lambda it: it.read_bytes()[: it.stat().st_size // 2], "cannot restore"),
    "half zeroed": (half_zeroed, "cannot restore"),
    "one page zeroed": (without_a_page_of_cars, "--accept damaged"),
    "one letter": (lambda it: it.read_bytes().replace(b"CAR0007", b"BAR0007"), "--accept damaged"),
    "another node": (lambda it: it.with_name("larry.db").read_bytes(), "--accept other-node"),
    "another car park": (lambda it: it.with_name("stranger.db").read_bytes(), "other-car-park"),
}


@pytest.mark.parametrize("case", WRONG_FILES)
def test_a_wrong_file_is_refused_and_the_car_park_keeps_running(
    site: Site, tmp_path: Path, case: str
) -> None:
    make, reason = WRONG_FILES[case]
    (file := tmp_path / "wrong.db").write_bytes(make(site.backup))
    before = set(site.data_dir.iterdir())
    for more in (["--dry-run"], []):
        assert reason in restore(site.data_dir, file, *more, status=2).splitlines()[-1]
    assert (set(site.data_dir.iterdir()), site.node.plates()) == (before, CARS)


def test_no_page_of_a_backup_can_be_lost_unnoticed(site: Site, tmp_path: Path) -> None:
    content, size = pages(site.backup)
    with closing(sqlite3.connect(site.backup)) as database:
        (free,) = database.execute("PRAGMA freelist_count").fetchone()
    passed = 0
    for start in range(0, len(content), size):
        (folder := tmp_path / str(start)).mkdir()
        (file := tmp_path / "wrong.db").write_bytes(zeroed(content, start, size))
        try:
            require_intact(check_backup(file, folder))
        except ConfigError:
            continue
        passed += 1
    assert passed <= free < len(content) // size // 2


def test_a_good_backup_is_shown_but_not_restored_under_a_running_node(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = set(site.data_dir.iterdir())
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(site.backup.read_bytes())))
    shown = " ".join(restore(site.data_dir, "-", "--dry-run").split())
    for text in ("node gary of cluster default", "last change 20", "cars 400 known plates 1"):
        assert text in shown
    assert "tokens 1 accounts 0" in shown
    assert "stop that node first" in restore(site.data_dir, site.backup, status=2)
    assert "stop that node first" in restore(site.data_dir, "--from-members", status=2)
    assert "set aside: nothing" in restore(site.data_dir, "--undo", "1", status=2)
    assert "give one of" in restore(site.data_dir, status=2)
    assert set(site.data_dir.iterdir()) == before


def test_a_blank_machine_gets_the_node_of_the_backup(site: Site, cluster: Cluster) -> None:
    assert cluster.run("restore", site.backup).status == 0
    assert (cluster.data_dir("gary") / "parkingd.db").stat().st_mode & 0o077 == 0
    assert cluster.start("gary").plates() == CARS


@pytest.mark.parametrize(
    ("case", "fault"), [("one page zeroed", "damaged"), ("another node", "other-node")]
)
def test_an_accepted_file_still_locks_access(
    site: Site, cluster: Cluster, case: str, fault: str
) -> None:
    (file := cluster.root / "wrong.db").write_bytes(WRONG_FILES[case][0](site.backup))
    words = (file, "--name", "gary", "--accept")
    restore(cluster.data_dir("gary"), *words, "other-car-park", status=2)
    restore(cluster.data_dir("gary"), *words, fault)
    gary = cluster.start("gary")
    assert "access_unconfirmed" in codes(gary)
    gary.read("track", "NEW1", 1)
    assert {"CAR0000", "NEW1"} < set(gary.plates())


def test_a_damaged_backup_that_is_copied_by_hand_locks_access(site: Site, cluster: Cluster) -> None:
    cluster.start("gary").stop()
    (cluster.data_dir("gary") / "parkingd.db").write_bytes(without_a_page_of_cars(site.backup))
    assert {"awaiting_repair", "access_unconfirmed"} <= set(codes(cluster.start("gary")))


def test_the_damage_of_a_nodes_own_database_locks_nothing(cluster: Cluster) -> None:
    fill(cluster, gary := cluster.start("gary"))
    gary.read("token", "add", "desk", "operator")
    gary.stop()
    database = cluster.data_dir("gary") / "parkingd.db"
    database.write_bytes(without_a_page_of_cars(database))
    found = codes(cluster.start("gary"))
    assert ("record_incomplete" in found, "access_unconfirmed" in found) == (True, False)


def test_another_car_park_replaces_only_an_unused_one_or_needs_the_flag(
    site: Site, cluster: Cluster
) -> None:
    data_dir = cluster.data_dir("gary")
    (gary := cluster.start("gary")).stop()
    restore(data_dir, site.backup, "--dry-run")
    (gary := cluster.start("gary")).read("track", "OWN1", 1)
    gary.read("forget", "TICKET1")
    gary.stop()
    restore(data_dir, site.backup, status=2)
    printed = restore(data_dir, site.backup, "--accept", "other-car-park")
    assert ("`--undo 1`" in printed, "forget again" in printed) == (True, True)
    gary = cluster.start("gary")
    assert (gary.plates(), "access_unconfirmed" in codes(gary)) == (CARS, True)
    gary.stop()
    assert b"TICKET1" in (data_dir / "parkingd.db").read_bytes()
    assert "set-aside-1" in restore(data_dir, "--undo", "7", status=2)
    restore(data_dir, "--undo", "1")
    assert cluster.start("gary").plates() == ["OWN1"]


def test_removals_and_erasures_outlive_a_restore(cluster: Cluster) -> None:
    gary, data_dir = cluster.start("gary"), cluster.data_dir("gary")
    kept, stolen = (gary.read("token", "add", it, "lane")["token"] for it in ("kept", "stolen"))
    gary.read("user", "add", "anna", "attendant")
    for plate in ("GONE1", "STAYS1"):
        gary.read("list", "add", plate)
        gary.read("track", plate, 1)
    gary.read("exit", "GONE1", 2)
    backup = back_up(cluster, gary)
    gary.read("token", "remove", "stolen")
    gary.read("user", "remove", "anna")
    gary.read("forget", "GONE1")
    gary.read("track", "LATER1", 1)
    gary.stop()
    for _ in range(2):  # The second one replaces a database on which no node has started.
        assert "carried over: 3." in restore(data_dir, backup)

    gary = cluster.start("gary", "--api", 0, lot=False)
    assert status(gary, stolen, "enter", {"plate": "THIEF1", "gate": 1}) == 401
    until(lambda: len(gary.read("list")["items"]) == 1, "the plate is erased")
    assert (status(gary, kept), gary.plates()) == (200, ["STAYS1"])
    larry = cluster.start("larry")
    agree([gary, larry])
    assert [it["name"] for it in larry.read("tokens")["items"]] == ["kept"]
    assert larry.read("users")["items"] == []
    gary.stop()
    assert b"GONE1" not in (data_dir / "parkingd.db").read_bytes()


def test_the_other_members_wait_for_the_restored_one_and_an_undo_is_the_same(
    cluster: Cluster,
) -> None:
    names = ("gary", "larry", "harry")
    nodes = cluster.start_all(*names)
    nodes[0].read("track", "SAVED1", 1)
    backup = back_up(cluster, nodes[0])
    nodes[1].read("track", "LATER1", 1)
    for source, plates in (([backup], ["SAVED1"]), (["--undo", "1"], ["LATER1", "SAVED1"])):
        agree(nodes)
        for node in nodes:
            node.stop()
        restore(cluster.data_dir("gary"), *source)
        for name in names[1:]:
            restore(cluster.data_dir(name), "--from-members")
        cluster.start("larry", lot=False).stop()
        nodes = [cluster.start(name, lot=False) for name in names[1:]]
        # A waiting car would end the search of a new node.
        assert nodes[0].ctl("enter", "EARLY1", 1, timeout_s=5).document["reason"] == "not_ready"
        assert [it.events("lot_founded") + it.events("lot_joined") for it in nodes] == [[], []]
        nodes.insert(0, cluster.start("gary"))
        for node in nodes:
            node.wait_for("members=3", "synced")
            assert node.plates() == plates
            assert "record_incomplete" not in codes(node)


def test_a_restore_removes_what_a_killed_one_has_left(site: Site, cluster: Cluster) -> None:
    (left := cluster.data_dir("gary") / "parkingd-restore-killed").mkdir(parents=True)
    shutil.copy(site.backup, left)
    restore(left.parent, site.backup)
    assert {it.name for it in left.parent.iterdir()} == {"lock", "parkingd.db"}
