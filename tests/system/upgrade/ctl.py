"""The parkingd-ctl of any version, and the input of its commands."""

import json
import subprocess
from typing import Final

from tests import ROOT
from tests.support.harness import Cluster, Daemon
from tests.system.upgrade.answers import Response

FILES: Final = "FILES"
"""A placeholder in the commands below: a folder for files."""
DEVICES: Final = """\
[gates.1]
direction = "in"
plates = { format = "platerecognizer" }

[gates.2]
direction = "out"
plates = { plate = "car.number", id = "event" }
"""


class Ctl:
    """parkingd-ctl of the version that this interpreter imports; see `ctl_lines`."""

    def __init__(self, python: str, cluster: Cluster) -> None:
        self._process = subprocess.Popen(
            [python, str(ROOT / "tests/system/upgrade/ctl_lines.py")],
            env=cluster.environment(),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )

    def __enter__(self) -> Ctl:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.communicate()

    def ask(self, daemon: Daemon, *words: str) -> Response:
        """Run one command."""
        stdin, stdout = self._process.stdin, self._process.stdout
        assert stdin is not None
        assert stdout is not None
        stdin.write(json.dumps([*words, "--control", f"ipc://{daemon.control}"]) + "\n")
        stdin.flush()
        return Response(*json.loads(stdout.readline()))
