"""Selects the version whose programs the benchmark starts: a release, or the working tree."""

from __future__ import annotations

import atexit
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path
from typing import Final

from tests.system.upgrade.release import COMMITS, installed
from tools.bench.processes import Lot

TREE: Final = "tree"
VERSIONS: Final = (*COMMITS, TREE)

CTL_SCRIPT: Final = """#!{python}
import re, sys
from parkingd.cli.ctl import main
sys.exit(main())
"""
"""It has the imports of the script that pip writes, so both take equally long."""


def use(version: str) -> None:
    """Start the daemons and the parkingd-ctl of this version from now on."""
    if version == TREE:
        Lot.release, Lot.python = None, (sys.executable,)
    else:
        Lot.release, Lot.python = version, (_install(version), "-P")


@cache
def _install(release: str) -> str:
    """Install a release until this process ends, and return its interpreter."""
    folder = Path(tempfile.mkdtemp(prefix="pkb-release"))
    atexit.register(shutil.rmtree, folder)
    python = installed(release, folder).python
    # A daemon that compiles its modules needs more time and memory.
    subprocess.run([python, "-m", "compileall", "-q", folder / "source/parkingd"], check=True)
    script = Path(python).with_name("parkingd-ctl")
    script.write_text(CTL_SCRIPT.format(python=python))
    script.chmod(0o755)
    return python
