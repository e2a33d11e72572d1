"""A daemon on a machine that waits for its time server."""

import sys

import pytest

from tests.support.harness import ctl_plain
from tests.support.polling import until

pytestmark = pytest.mark.slow


def start(cluster, root):
    """Start a daemon that reads the state of the time service below ``root``."""
    program = f"""
import pathlib, parkingd.system.clock as clock, parkingd.cli.parkingd
root = pathlib.Path({str(root)!r})
clock.is_clock_set.__defaults__ = clock.is_synchronized.__defaults__ = (root,)
from parkingd.daemon import machine_monitor
machine_monitor.CHECK_S = 0.05
parkingd.cli.parkingd.main()
"""
    return cluster.start("ann", command=(sys.executable, "-c", program))


def test_the_timetable_begins_when_the_time_service_succeeds_and_not_when_it_stops(
    cluster, tmp_path
):
    (state := tmp_path / "run/systemd/timesync").mkdir(parents=True)
    node = start(cluster, tmp_path)
    state.rmdir()
    node.read("gate", "open", 1, "--hours", "0-24")
    until(lambda: "timetable_suspended" in node.read("status")["warning_codes"], "it warns")
    table = ctl_plain("--control", f"ipc://{node.control}", "gates", "-o", "table").out
    assert "auto while the clock is not trusted" in " ".join(table.split())
    state.mkdir()
    (state / "synchronized").touch()
    until(lambda: node.read("gates")["items"][0]["mode"] == "open", "the gate opens")
