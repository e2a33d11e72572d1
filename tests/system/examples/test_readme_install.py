"""The README's first command, as it stands there, in a copy of the checkout."""

import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from tests import ROOT
from tests.support.harness import Cluster
from tests.support.polling import TIMEOUT_S, until

INSTALL_S = 5 * TIMEOUT_S
"""The command downloads and compiles every library before it starts the node."""


def copy_checkout(folder: Path) -> None:
    """Copy what a clone would have, without the tests."""
    words = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", ":!tests"]
    for name in subprocess.check_output(words, cwd=ROOT, text=True).split("\0"):
        if (ROOT / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, folder / name)


def test_the_first_command_installs_a_node_that_records_a_car(cluster: Cluster) -> None:
    (command,) = re.findall(r"(?m)^.*pip install \. .*$", (ROOT / "README.md").read_text())
    clone, log = cluster.root / "clone", cluster.root / "larry.log"
    copy_checkout(clone)
    # The rest of the environment tells pip where the packages are.
    private = cluster.environment(PARKINGD_MDNS="false", PARKINGD_PORT="0")
    environment = os.environ | private

    def ctl(words: str) -> str:
        program = [clone / ".venv/bin/parkingd-ctl", *words.split(), "--timeout", str(TIMEOUT_S)]
        return subprocess.check_output(program, cwd=cluster.home, env=private, text=True)

    def has_started() -> bool:
        assert shell.poll() is None, log.read_text()
        return '"event": "started"' in log.read_text()

    with log.open("wb") as output:
        shell = subprocess.Popen(
            ["bash", "-c", command],
            cwd=clone,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            process_group=0,
        )
    try:
        until(has_started, log.read_text, INSTALL_S, pause_s_max=0.5)
        ctl("wait --for ready")
        ctl("track ABC123 1")
        assert "ABC123" in ctl("top --once")
    finally:
        if shell.poll() is None:
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()
