"""The previous release keeps the journal's index true, although it does not know the index."""

import json
import sqlite3
import time
from contextlib import closing
from pathlib import Path

from tests.support.endless_erasure import is_in_files
from tests.support.harness import Cluster, Daemon
from tests.support.polling import until
from tests.system.upgrade.release import Release

PLATES = "GONE4711", "KEPT4711"
DAY_S = 86_400
NOW_S = int(time.time()) // 900 * 900


def ago(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(NOW_S - seconds))


def import_visits(daemon: Daemon, file: Path, visits: dict[int, str]) -> None:
    """Import a visit of ten minutes for each plate, by the seconds since it began."""
    rows = [f"{visits[it]},1,{ago(it)},2,{ago(it - 600)}\n" for it in sorted(visits, reverse=True)]
    file.write_text("plate,gate,time,exit gate,exit time\n" + "".join(rows))
    assert daemon.ctl("import", file, timeout_s=60).status == 0


def answers(daemon: Daemon) -> list[object]:
    groups = daemon.read("report", "--by", "group", "--since", ago(8 * DAY_S), "--until", ago(900))
    logs = (daemon.ctl("log", "--plate", it, "-o", "jsonl").out for it in PLATES)
    events = (map(json.loads, it.splitlines()) for it in logs)
    stories = [[(it["time"], it["type"]) for it in each] for each in events]
    return [[(it["entries"], it["hours"], it["peak"]) for it in groups["items"]], *stories]


def indexed(cluster: Cluster) -> list[bool]:
    """Which of `PLATES` the index of the stopped node has."""
    sql = "SELECT 1 FROM line_block WHERE instr(plates, ?)"
    with closing(sqlite3.connect(cluster.data_dir("gary") / "parkingd.db")) as connection:
        return [bool(connection.execute(sql, (it.encode(),)).fetchone()) for it in PLATES]


def test_what_it_writes_and_erases_leaves_no_wrong_answer_and_no_plate(
    cluster: Cluster, previous: Release, tmp_path: Path
) -> None:
    visits = {DAY_S + 270 * it: f"V{it}" for it in range(3_300)}
    visits |= {7 * DAY_S + 1: "GONE4711", 3 * DAY_S + 1: "KEPT4711"}
    new = cluster.start("gary")
    import_visits(new, tmp_path / "visits.csv", visits)
    before = answers(new)
    assert [len(it) for it in before] == [1, 2, 2]
    new.stop()
    assert indexed(cluster) == [True, True]

    old = cluster.start("gary", command=previous.daemon)
    import_visits(old, tmp_path / "visits.csv", {3 * DAY_S - 99: "KEPT4711", 9_000: "KEPT4711"})
    old.read("forget", "GONE4711")
    until(lambda: not is_in_files("GONE4711", cluster.data_dir("gary")), "the plate is gone")
    written = answers(old)
    assert written != before
    old.stop()
    assert indexed(cluster) == [False, True]
    assert answers(cluster.start("gary")) == written
