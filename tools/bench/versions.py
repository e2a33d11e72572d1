"""Selects the version whose programs the benchmark starts: the previous release, or the tree."""

import atexit
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from pathlib import Path
from typing import Final

from tests.system.upgrade.release import PREVIOUS, installed
from tools.bench.figures import Unavailable
from tools.bench.processes import Lot

TREE: Final = "tree"
VERSIONS: Final = (PREVIOUS, TREE)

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
    # A daemon that compiles its modules needs more time and memory.
    subprocess.run([*Lot.python, "-m", "compileall", "-q", _package()], check=True)


def _package() -> Path:
    """The folder of the package of the version in use."""
    program = "import parkingd; print(*parkingd.__path__)"
    return Path(subprocess.check_output([*Lot.python, "-c", program], text=True).strip())


def keepalived_configuration() -> Path:
    """The configuration of keepalived that the version in use ships."""
    for path in _package().rglob("keepalived.conf"):
        return path
    raise Unavailable("this version installs no keepalived")


@cache
def _install(release: str) -> str:
    """Install a release until this process ends, and return its interpreter."""
    folder = Path(tempfile.mkdtemp(prefix="pkb-release"))
    atexit.register(shutil.rmtree, folder)
    python = installed(release, folder).python
    script = Path(python).with_name("parkingd-ctl")
    script.write_text(CTL_SCRIPT.format(python=python))
    script.chmod(0o755)
    return python
