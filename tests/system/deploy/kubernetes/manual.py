"""Runs the commands of the pages in k8s/ verbatim, in a clone of this tree."""

import contextlib
import os
import pty
import select
import shutil
import subprocess
import time
from pathlib import Path
from typing import Final

from tests import ROOT
from tests.support.markdown import FENCE, text_of
from tests.support.reader_shell import as_typed

PAGES: Final = sorted((ROOT / "k8s").glob("*.md"))
BLOCK_S: Final = 600.0
LOOK_S: Final = 6.0
"""How long the dashboard runs before `q` is sent."""

type Section = tuple[str, str]
"""A page, and a heading in it."""


class Manual:
    """Blocks of commands by section, and a shell that runs them."""

    def __init__(self, folder: Path, environ: dict[str, str]) -> None:
        """``folder``: for the clone and the stand-in."""
        self.clone = folder / "clone"
        self.tools = folder / "tools"
        """The first folder of the PATH."""
        self.done: set[tuple[Section, int]] = set()
        self._blocks = sections()
        _copy(self.clone)
        self.tools.mkdir()
        self._environ = environ | {"PATH": f"{self.tools}:{environ['PATH']}", "TERM": "xterm"}

    def use(self, tool: Path) -> None:
        """Put this folder first in the PATH."""
        self._environ["PATH"] = f"{tool}:{self._environ['PATH']}"

    def follow(self, section: Section, number: int = 0, *changed: tuple[str, str]) -> str:
        """Run a block of a section, and return its output. ``changed``: the reader's edits."""
        self.done.add((section, number))
        return self.type(self._block(section, number, changed))

    def fail(self, section: Section, number: int = 0, *changed: tuple[str, str]) -> str:
        """Run a block that has to fail, and return its output."""
        status, shown = self._run(self._block(section, number, changed))
        assert status > 0, f"status {status}:\n{shown[-3_000:]}"
        print(f"   it failed, as it should: {shown.strip()[-200:]!r}", flush=True)
        return shown

    def _block(self, section: Section, number: int, changed: tuple[tuple[str, str], ...]) -> str:
        block = self._blocks[section][number]
        for there, here in changed:
            assert there in block, (there, block)
            block = block.replace(there, here)
        return block

    def left_out(self) -> list[tuple[Section, int]]:
        """The blocks that have not been run."""
        every = [
            (name, number) for name, found in self._blocks.items() for number in range(len(found))
        ]
        return [each for each in every if each not in self.done]

    def type(self, commands: str) -> str:
        """Run commands on a terminal. Raises AssertionError at the end if one has failed."""
        status, shown = self._run(commands)
        assert status == 0, f"status {status}:\n{shown[-3_000:]}"
        return shown

    def _run(self, commands: str) -> tuple[int, str]:
        for line in commands.splitlines():
            print(f"    $ {line}", flush=True)
        pid, terminal = pty.fork()
        if pid == 0:
            os.chdir(self.clone)
            os.execvpe("bash", ["bash", "-c", as_typed(commands)], self._environ)
        shown, began_s, looked_s = b"", time.monotonic(), 0.0
        while True:
            if select.select([terminal], [], [], 0.5)[0]:
                try:
                    piece = os.read(terminal, 65_536)
                except OSError:  # The shell has ended.
                    break
                if not piece:
                    break
                shown += piece
            if b"\x1b[?1049h" in shown[-200_000:] and b"\x1b[?1049l" not in shown:
                looked_s = looked_s or time.monotonic()
                if time.monotonic() - looked_s > LOOK_S:
                    with contextlib.suppress(OSError):
                        os.write(terminal, b"q")
            if time.monotonic() - began_s > BLOCK_S:
                os.kill(pid, 9)
                break
        os.close(terminal)
        _, status = os.waitpid(pid, 0)
        return os.waitstatus_to_exitcode(status), shown.decode(errors="replace").replace("\r", "")


def sections() -> dict[Section, list[str]]:
    """The blocks of commands in each section that has any."""
    found = {}
    for page in PAGES:
        for part in text_of(page).split("\n## ")[1:]:
            if blocks := [body for language, body in FENCE.findall(part) if language == "sh"]:
                found[page.name, part.partition("\n")[0]] = blocks
    return found


def _copy(clone: Path) -> None:
    """Copy this tree as a clone would have it, including uncommitted changes."""
    listed = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT,
        stdout=subprocess.PIPE,
        check=True,
    ).stdout
    for name in filter(None, listed.decode().split("\0")):
        if (ROOT / name).is_file():
            (clone / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, clone / name)
    author = ["-c", "user.name=Reader", "-c", "user.email=reader@example.org"]
    for words in (["init", "--quiet"], ["add", "."], [*author, "commit", "--quiet", "-m", "Clone"]):
        subprocess.run(["git", *words], cwd=clone, check=True)
