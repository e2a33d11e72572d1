"""What every program knows about the service that `parkingd install` has made on this machine.

Hints are written for a daemon that is started by hand. The author of a hint adds what it means for
the service with `for_service`.
"""

import os
import re
import sys
from pathlib import Path
from typing import Final

from parkingd.system.rundir import INSTALLED_PROGRAM

SERVICE_CONFIG: Final = Path("/etc/parkingd/parkingd.toml")

RESTART: Final = "run `sudo systemctl restart parkingd`"
FLAGS: Final = "give flags to `parkingd install`"
_DATA_DIR: Final = "its --data-dir is always /var/lib/parkingd, of the user parkingd"

_PYTHON: Final = Path(os.path.realpath(sys.executable))


def has_service() -> bool:
    """Whether this machine has the service, running or not."""
    return os.path.exists(INSTALLED_PROGRAM)


def for_service(hint: str, advice: str) -> str:
    """The hint, followed by the advice if this machine has the service."""
    if not (hint and has_service()):
        return hint
    form = "{} For the service, {}." if hint.endswith(".") else "{}; for the service, {}"
    return form.format(hint, advice)


def with_advice_on_flags(hint: str) -> str:
    """The hint, followed by the way to give the service a flag if the hint names one.

    Any other hint stays as it is, because it may end in a command that the reader copies.
    """
    if "--data-dir" in hint:
        return for_service(hint, f"{FLAGS}; {_DATA_DIR}")
    if re.search(r"(^| )--[a-z]", hint):
        return for_service(hint, FLAGS)
    return hint


def replaced_python() -> Path | None:
    """The path of the service's Python interpreter, if that interpreter is gone or outdated.

    None otherwise, or if this process is not the service's program. Outdated means that the
    system's default Python is newer. `apt autoremove` would then remove the old interpreter.
    """
    if not Path(sys.prefix).is_relative_to(INSTALLED_PROGRAM.parent):
        return None
    default = re.search(r"/python3\.(\d+)$", os.path.realpath(_PYTHON.with_name("python3")))
    is_outdated = default is not None and int(default[1]) > sys.version_info.minor
    return _PYTHON if is_outdated or not os.path.exists(_PYTHON) else None
