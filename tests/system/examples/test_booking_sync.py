"""The booking example, with two real daemons."""

from __future__ import annotations

import os
import subprocess
import sys
from datetime import UTC, datetime, timedelta

import parkingd
from tests import ROOT
from tests.support.polling import TIMEOUT_S, until

TODAY = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)


def day(number):
    return TODAY + timedelta(days=number)


def run(node, file):
    return subprocess.run(
        [sys.executable, ROOT / "examples/booking_sync.py", "hotel", file],
        env=os.environ | {"PARKINGD_CONTROL": f"ipc://{node.control}"},
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )


def sync(node, file, *bookings):
    rows = [f"{plate},{day(first)},{day(end)}" for plate, first, end in bookings]
    file.write_text("\n".join(["plate,from,until", *rows]))
    done = run(node, file)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout


def groups(node):
    items = node.read("list")["items"]
    return {it["plate"]: [period["group"] for period in (it, *it["later"])] for it in items}


def test_the_list_follows_the_file_and_a_lost_cancellation_is_repaired(cluster, tmp_path):
    gary, larry = cluster.start_all("gary", "larry")
    file = tmp_path / "bookings.csv"
    gary.read("list", "add", "SEA111", "--group", "season", "--until", day(3).isoformat())
    gary.read("list", "add", "BLK777", "--deny")
    others = groups(gary)
    wanted = [("SEA111", -1, 5), ("BLK777", -1, 5), ("ka-pi 314", -1, 2)]
    assert sync(gary, file, *wanted).count("warning: left out") == 2
    booked = others | {"SEA111": ["season", "hotel"], "KAPI314": ["hotel"]}
    assert groups(gary) == booked
    assert all(it.startswith("warning") for it in sync(gary, file, *wanted).splitlines())
    assert gary.ctl("enter", "BLK777", 1).document["reason"] == "plate_denied"

    file.write_text("")
    assert (run(gary, file).returncode, groups(gary)) == (1, booked)

    until(lambda: groups(larry) == booked, "larry has the bookings")
    with parkingd.connect(control=f"ipc://{gary.control}") as north:
        north.isolate(timedelta(minutes=5))
        sync(gary, file, *wanted, ("LATE1", 1, 2))
        with parkingd.connect(control=f"ipc://{larry.control}") as south:
            missed = south.unlist_plate("LATE1", period=day(1), only_group="hotel")
        assert [it.code for it in missed.remarks] == ["booking_not_found"]
        north.isolate(timedelta(0))
    until(lambda: "LATE1" in groups(larry), "the cancelled booking arrives")
    assert "the booking of LATE1 is cancelled" in sync(larry, file, *wanted)

    sync(larry, file)
    until(lambda: groups(gary) == others, "only the entries of others remain")
