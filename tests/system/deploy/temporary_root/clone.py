"""A clone of parkingd in a temporary root, in which a test types the lines of the manual.

The machine has no network to a package index. So ``pip install .`` is a stand-in, which makes the
environment's ``parkingd`` run the real version that is checked out. The stand-in for
``python3 -m venv --clear`` removes that command.
"""

import re
import sys
from collections.abc import Iterator
from typing import Final

from tests.support.reader_shell import CLOSED, as_typed
from tests.system.deploy.temporary_root.machine import Machine

_FOLDER: Final = "/root/parkingd"
_PROGRAMS: Final = {
    "activate": f"PATH={_FOLDER}/.venv/bin:$PATH\n",
    "pip": '#!/bin/sh\n[ "$*" = "install ." ] && install checked-out .venv/bin/parkingd\n',
}
_PYTHON: Final = f"""#!/bin/sh
[ "$*" = "-m venv --clear .venv" ] && exec rm -f .venv/bin/parkingd
exec {sys.executable} "$@"
"""


class Clone:
    """The folder of the clone, with a virtual environment."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self._folder = machine.root / _FOLDER[1:]
        (programs := self._folder / ".venv/bin").mkdir(parents=True)
        for name, script in _PROGRAMS.items():
            (programs / name).write_text(script)
            (programs / name).chmod(0o755)
        (python := machine.root / "stand-ins/python3").write_text(_PYTHON)
        python.chmod(0o755)

    def check_out(self, python: str) -> None:
        """Select the version that this interpreter imports."""
        (self._folder / "checked-out").write_text(f'#!/bin/sh\nexec {python} -P -m parkingd "$@"\n')

    def type(self, lines: str, *, stdin: str = "", status: int = 0) -> str:
        """Type these lines in the clone as a reader does, and return all that they print."""
        script = f"unset PYTHONPATH; PATH=/usr/local/bin:$PATH; cd {_FOLDER}\n{lines}"
        return self.machine.run("bash", "-c", as_typed(script), stdin=stdin, status=status)

    def fail(self, lines: str) -> None:
        """Type lines that must fail with any status, and leave the shell open."""
        printed = self.type('bash -c "$(cat)" || echo "status $?"', stdin=as_typed(lines))
        assert re.search(rf"status (?!{CLOSED})\d+\n$", printed), printed

    def spoilt(self, file: str) -> Iterator[None]:
        """Yield while this file is missing, empty, and cut to its half. Then put it back."""
        self.type(f"mv {file} /tmp/whole")
        yield
        for size in ("0", "$(($(wc -c < /tmp/whole) / 2))"):
            self.type(f"cp -p /tmp/whole {file}; truncate --size {size} {file}")
            yield
        self.type(f"mv /tmp/whole {file}")
