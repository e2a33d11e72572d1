"""What every program knows about the service that `parkingd install` has made on this machine.

Hints are written for a daemon that is started by hand. `for_service` adds what they mean for the
service, at the places where they leave the program.
"""

from __future__ import annotations

import os
import re
import sys
from pathlib import Path
from typing import Final

from parkingd.system.rundir import INSTALLED_PROGRAM

SERVICE_CONFIG: Final = Path("/etc/parkingd/parkingd.toml")

_ADDITIONS: Final = {
    r"parkingd install|systemctl": "",
    r"empty `?--data-dir": "run `parkingd uninstall --purge`, then `parkingd install --join`",
    r"--data-dir": "the folder is always /var/lib/parkingd, with files of the user parkingd",
    r"--(admission|advertise|api|backup-dir|cookie|dns|etcd|host|journal-days|log-level|no-mdns"
    r"|office|ops|peer|port|srv)\b": "give such flags to `parkingd install`",
    r"(?i)\b(re)?start (it|one|parkingd|(the|this|that|such a) (node|daemon))\b": (
        "run `sudo systemctl restart parkingd` on its machine"
    ),
}
"""What a hint advises -> what that means for the service. The first match counts."""

_PYTHON: Final = Path(os.path.realpath(sys.executable))


def has_service() -> bool:
    """Whether this machine has the service, running or not."""
    return os.path.exists(INSTALLED_PROGRAM)


def for_service(hint: str, problem: str = "") -> str:
    """The hint as it applies to this machine. ``problem``: the text before it, which may contain
    the advice. Idempotent."""
    if not hint or "or the service, " in hint or not has_service():
        return hint
    texts = (hint, problem)
    added = next((it for on in texts for form, it in _ADDITIONS.items() if re.search(form, on)), "")
    form = "{} For the service, {}." if hint.endswith(".") else "{}; for the service, {}"
    return form.format(hint, added) if added else hint


def replaced_python() -> Path | None:
    """The interpreter of this process, if it is the service's, and the system has removed it or has
    moved on to a newer one. `apt autoremove` turns the second case into the first."""
    if not Path(sys.prefix).is_relative_to(INSTALLED_PROGRAM.parent):
        return None
    default = re.search(r"/python3\.(\d+)$", os.path.realpath(_PYTHON.with_name("python3")))
    is_outdated = default is not None and int(default[1]) > sys.version_info.minor
    return _PYTHON if is_outdated or not os.path.exists(_PYTHON) else None
