"""`--check-config` and `--print-config` for the service, run by its own program and user."""

import os
import subprocess
import sys

from parkingd.cli.install.machine import CONFIG, COOKIE, CURRENT, USER
from parkingd.cli.install.unit import Unit
from parkingd.errors import ConfigError


def inspect_service(flag: str) -> int:
    """Run the service's program with this flag, and return its exit status. Raises ConfigError."""
    if os.geteuid():
        hint = f"run `sudo parkingd {flag}`, or give the --config or the flags of another node"
        raise ConfigError("only root can read the settings of this machine's service", hint)
    print(f"parkingd: note: this is about the service, with {CONFIG}", file=sys.stderr)
    try:
        environ = {name: it.value for name, it in Unit().variables.items()}
        environ |= {"PATH": os.environ.get("PATH", os.defpath), "PARKINGD_COOKIE_FILE": str(COOKIE)}
        if flag == "--check-config":  # systemd provides these two only while the service runs.
            environ["PARKINGD_RUNTIME_DIR"] = "/tmp/parkingd-check"
            environ |= {"PARKINGD_COOKIE": COOKIE.read_text("utf-8"), "PARKINGD_COOKIE_FILE": ""}
        words = [f"{CURRENT}/bin/parkingd", "--config", str(CONFIG), flag]
        return subprocess.call(words, env=environ, cwd="/", user=USER, group=USER, extra_groups=())
    except (OSError, KeyError, ValueError) as error:
        raise ConfigError(f"the service cannot start: {error}", "correct that") from error
