"""A node that runs in a terminal whose output is paused."""

import os
import subprocess

from tests.support.harness import COMMAND, Cluster, Daemon
from tests.support.polling import until

PAUSE = b"\x13"
"""Ctrl-S."""


def test_a_node_keeps_running_while_its_terminal_is_paused(cluster: Cluster) -> None:
    runtime = cluster.runtime / "all"
    keys, terminal = os.openpty()
    process = subprocess.Popen(
        [*COMMAND, "--name", "gary", "--runtime-dir", str(runtime), "--port", "0", "--no-mdns"],
        env=cluster.environment(),
        stdin=terminal,
        stdout=terminal,
        stderr=terminal,
        start_new_session=True,
    )
    os.close(terminal)
    log = cluster.root / "none.log"
    log.touch()
    gary = Daemon("gary", process, log, runtime / "default" / "gary.ctl")
    cluster.daemons.append(gary)
    until(gary.is_ready, "gary is ready")
    assert b"listening" in os.read(keys, 100_000)
    os.write(keys, PAUSE)
    diane = cluster.start("diane")  # Makes gary write to its terminal.
    diane.wait_for("members=2", "synced")
    assert gary.read("track", "PAUSED1", 1)["plate"] == "PAUSED1"
    gary.stop()
    os.close(keys)
