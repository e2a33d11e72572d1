"""What the machine shows about a daemon that does not answer: its process, service and files."""

import contextlib
import os
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from parkingd.client.answers import Finding
from parkingd.client.control.codes import CODE_NO_DAEMON, CODE_NOT_PERMITTED
from parkingd.client.doctor import findings
from parkingd.client.doctor.findings import CRITICAL, NOTE, UNKNOWN, finding
from parkingd.client.errors import Error
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.storage.disk.data_dir import CRASH_FILE, state_home, stored_name
from parkingd.storage.disk.files import SPARE_BYTES
from parkingd.system.rundir import lock_holder
from parkingd.system.service import RESTART, for_service

SERVICE_DATA_DIR: Final = Path("/var/lib/parkingd")
SYSTEMCTL_S: Final = 3.0


def diagnose(error: Error, socket: Path | None, environ: Mapping[str, str]) -> list[Finding]:
    """The findings about this machine. ``socket``: the control socket, if one was found."""
    if error.code == CODE_NOT_PERMITTED:
        return [finding("node", UNKNOWN, error.code, error.reason, "Run this with sudo.")]
    causes = [*_process(socket), *_service()]
    may_start = error.code == CODE_NO_DAEMON and not causes
    traces = [it for folder in _data_dirs(environ) for it in _data_dir(folder, may_start)]
    is_explained = causes or any(it.code.startswith("record_") for it in traces)
    hint = error.hint or for_service("Restart the daemon.", RESTART)
    remedy = "See the other findings." if is_explained else hint
    return [finding("node", CRITICAL, error.code, error.reason, remedy), *causes, *traces]


def _process(socket: Path | None) -> Iterator[Finding]:
    with contextlib.suppress(OSError):
        daemon = None if socket is None else lock_holder(socket)
        if daemon is None or (pid := daemon.pid) is None:
            return
        state = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
        if state == "T":
            text, remedy = "is suspended", f"Resume it with `fg` or `kill -CONT {pid}`."
        elif state == "D":
            text, remedy = "waits for a disk", "Look for disk errors with `dmesg`."
        else:
            text, remedy = "runs", "It may be starting. If this lasts, read its log and restart it."
            remedy = for_service(remedy, RESTART)
        yield finding("node", CRITICAL, f"process_{state.lower()}", f"process {pid} {text}", remedy)


def _service() -> Iterator[Finding]:
    command = ["systemctl", "show", "-p", "LoadState,ActiveState,ExecMainStatus", "parkingd"]
    try:
        shown = subprocess.run(command, capture_output=True, timeout=SYSTEMCTL_S, check=False)
    except OSError, subprocess.TimeoutExpired:
        return
    unit = dict(it.partition("=")[::2] for it in shown.stdout.decode(errors="replace").split())
    if unit.get("LoadState") != "loaded" or (state := unit.get("ActiveState")) == "active":
        return
    log = "`sudo journalctl -u parkingd -n 20` shows why."
    if state == "inactive":
        code, text, remedy = "stopped", "is stopped", "Run `sudo systemctl start parkingd`."
    elif unit.get("ExecMainStatus") == "2":
        code, text = "misconfigured", "has refused its configuration"
        remedy = f"{log} Correct it, and run `sudo systemctl restart parkingd`."
    else:
        code, text, remedy = "failing", f"does not come up ({state})", log
    yield finding("node", CRITICAL, f"service_{code}", f"the service parkingd {text}", remedy)


def _data_dirs(environ: Mapping[str, str]) -> list[Path]:
    """The data directories in the usual places."""
    home = state_home(environ, Path(environ["HOME"]) if environ.get("HOME") else None)
    found = [SERVICE_DATA_DIR, *([] if home is None else sorted(home.glob("*/*")))]
    if given := environ.get("PARKINGD_DATA_DIR"):
        found = [Path(given)]
    return [it for it in found if os.path.isdir(it)]


def _data_dir(folder: Path, may_start: bool) -> Iterator[Finding]:
    with contextlib.suppress(OSError):
        if may_start and (name := stored_name(folder)) is not None:
            yield _record(folder, name)
        if shutil.disk_usage(folder).free < SPARE_BYTES:
            size_mb = SPARE_BYTES // 1_000_000
            warning = WarningKind.DISK_ALMOST_FULL.of(folder=str(folder), size_mb=size_mb)
            yield findings.of_warning(warning)
        if (crash := folder / CRASH_FILE).exists():
            remedy = "Send that file with your bug report, and start the daemon again."
            yield finding(
                "node", NOTE, "crashed", f"a bug has once ended the daemon: {crash}", remedy
            )


def _record(folder: Path, name: str) -> Finding:
    with contextlib.suppress(OSError):  # Trying the lock itself could make a start fail.
        if f":{(folder / 'lock').stat().st_ino} " in Path("/proc/locks").read_text():
            remedy = "To reach it, give the --name and the --runtime-dir of its start."
            return finding("node", NOTE, "record_in_use", f"{name} runs on {folder}", remedy)
    remedy = f"Start parkingd as before, with --name {name}. Another name begins empty."
    return finding("disk", NOTE, "record_found", f"{folder} has the record of {name}", remedy)
