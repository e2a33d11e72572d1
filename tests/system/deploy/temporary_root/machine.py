"""A blank machine in a temporary folder, on which the real installer runs without containers.

Its processes have that folder as their root, and their own mounts, process ids and network. Of the
real machine they see only programs and libraries, read-only. So even a faulty installer cannot
change a real file, user or service.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests import ROOT
from tests.support.harness import ctl_plain
from tests.support.polling import TIMEOUT_S

NAME = "lane-1"

_HERE = Path(__file__).parent
_SYSTEM = ("/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/bin", "/sbin", "/lib", "/lib64")
_WATCHED = ("etc", "opt", "srv", "usr/local", "var")
_FOLDERS = (
    *("dev", "etc/alternatives", "etc/systemd", "etc/sysusers.d", "opt", "root"),
    *("run/systemd/system", "srv"),
    *("stand-ins", "tmp", "usr/local/bin", "usr/local/lib/systemd/system", "var/lib", "var/tmp"),
)
_STAND_INS = {
    "systemctl": (_HERE / "systemctl.sh").read_text(),
    "systemd-run": "#!/bin/sh\ntouch /run/systemd/guard\n",
    "journalctl": "#!/bin/sh\ncat /run/systemd/log\n",
    "sudo": '#!/bin/sh\nPATH=/stand-ins:/usr/local/bin:/usr/bin:/usr/sbin exec "$@"\n',
    "sync": "#!/bin/sh\n",  # It would also flush what all other tests have written.
}
_ENVIRONMENT = {"PATH": "/stand-ins:/usr/bin:/usr/sbin", "HOME": "/root", "PYTHONPATH": str(ROOT)}
_PARKINGD = """
import sys, parkingd
parkingd.__version__ = sys.argv.pop(1)
from parkingd.cli.parkingd import main
sys.exit(main())
"""


class Machine:
    def __init__(self, root: Path, first_process: int, name: str) -> None:
        self.root, self.name = root, name
        self._first_process = first_process
        self._enter = ("nsenter", f"--target={first_process}", "-m", "-n", "-p", "--root", "--wd")

    def run(self, *words: str, stdin: str = "", status: int = 0) -> str:
        """Run a program as root, and return all that it prints."""
        ended = subprocess.run(
            (*self._enter, *words),
            env=_ENVIRONMENT,
            input=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=3 * TIMEOUT_S,
        )
        assert ended.returncode == status, ended.stdout
        return ended.stdout

    def at_a_terminal(self, *words: str, answer: str) -> int:
        """Run a program that prints little, answer its question, and return its status."""
        keyboard, terminal = os.openpty()
        with open(keyboard, "wb", buffering=0) as keys, open(terminal, "r+b", buffering=0) as tty:
            keys.write(f"{answer}\n".encode())
            return subprocess.call(
                (*self._enter, "setsid", "--ctty", "--wait", *words),
                env=_ENVIRONMENT,
                stdin=tty,
                stdout=tty,
                stderr=tty,
                timeout=3 * TIMEOUT_S,
            )

    def shell(self, script: str) -> str:
        return self.run("sh", "-ec", script).strip()

    def connect_to(self, other: Machine) -> None:
        """Join the networks of the two machines by one cable, as 10.0.0.1 and 10.0.0.2."""
        ends = (f"name eth0 netns {it._first_process}" for it in (self, other))
        add = "ip link add {} type veth peer {}".format(*ends)
        subprocess.run(
            ("nsenter", f"--target={self._first_process}", "-n", *add.split()), check=True
        )
        for number, machine in enumerate((self, other), 1):
            machine.shell(f"ip address add 10.0.0.{number}/24 dev eth0; ip link set eth0 up")

    def parkingd(self, line: str, version: str = "1.0.0", **more: Any) -> str:
        """Run the parkingd of the working tree under this version number."""
        return self.run(sys.executable, "-c", _PARKINGD, version, *line.split(), **more)

    def fail_to_install(self, flags: str = "", version: str = "1.0.0", *, fault: str = "") -> str:
        """Install a daemon that runs the script ``fault``, and exits."""
        (self.root / "run/systemd/fault").write_text(fault)
        printed = self.parkingd(f"install {flags}", version, status=2)
        assert "the node ended" in printed
        return printed

    def read(self, *words: str | int) -> dict[str, Any]:
        """The document of a command of parkingd-ctl."""
        control = f"ipc://{self.root}/run/parkingd/default/{self.name}.ctl"
        return ctl_plain(*words, "--control", control, "--json", f"--timeout={TIMEOUT_S}").document

    def plates(self) -> set[str]:
        return {it["plate"] for it in self.read("vehicles")["items"]}

    def service(self) -> tuple[str, ...]:
        """Whether the service is loaded, enabled and active."""
        assert not (self.root / "run/systemd/guard").exists(), "the guard would start the service"
        show = "systemctl show --value --property=${it}State parkingd.service"
        return tuple(self.shell(f"for it in Load UnitFile Active; do {show}; done").split())

    def files(self, *folders: str) -> dict[str, object]:
        """The mode, owner and content of each path, without the users' tables and the inside of
        the program's copies."""
        found: dict[str, object] = {}
        paths = [self.root / it for it in folders or _WATCHED]
        for path in paths:
            content, status = None, path.lstat()
            if path.is_symlink():
                content = path.readlink()
            elif path.is_file() and path.parent == self.root / "etc":
                continue
            elif path.is_file():
                content = path.read_bytes()
            elif path.parent != self.root / "opt/parkingd":
                paths += path.iterdir()
            name = str(path.relative_to(self.root))
            found[name] = (oct(status.st_mode), status.st_uid, status.st_gid, content)
        return found


@contextmanager
def blank_machine(node: str = NAME, shared: Iterable[Path] = ()) -> Iterator[Machine]:
    """A machine for the node of this name, which also sees the folders ``shared``. Needs root. At
    the end, the kernel kills all processes of the machine."""
    with tempfile.TemporaryDirectory(prefix="pk-", dir="/tmp") as folder:
        root = Path(folder)
        root.chmod(0o755)
        for name in _FOLDERS:
            (root / name).mkdir(parents=True)
        (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
        (root / "etc/group").write_text("root:x:0:\n")
        (root / "etc/alternatives/awk").symlink_to(Path("/usr/bin/awk").resolve())
        for name, script in _STAND_INS.items():
            (root / "stand-ins" / name).write_text(script)
            (root / "stand-ins" / name).chmod(0o755)
        python = {str(ROOT), sys.prefix, sys.base_prefix, *map(str, shared)} - {"/usr"}
        shown = (*filter(os.path.exists, _SYSTEM), *sorted(python))
        if sys.base_prefix != "/usr":  # The installer needs a Python that the service can read.
            name = f"python3.{sys.version_info.minor}"
            (root / "usr/local/bin" / name).symlink_to(f"/python/bin/{name}")
            shown += (f"{sys.base_prefix}:/python",)
        unshare = ("unshare", "--mount", "--net", "--pid", "--kill-child")
        words = (*unshare, "sh", _HERE / "boot.sh", root, *shown)
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as boot:
            first = int(boot.stdout.readline())
            assert root.samefile(f"/proc/{first}/root")
            yield Machine(root, first, node)
