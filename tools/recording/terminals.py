"""Runs shells in tmux, to type into them and to read their screens with colours."""

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from rich.color import ANSI_COLOR_NAMES
from rich.style import Style
from rich.text import Text

from parkingd.cli.top.ink import Cell, Row, cells

WIDTH: Final = 96
PROMPT: Final = "$ "

_COLOUR_NAMES: Final = {number: name for name, number in ANSI_COLOR_NAMES.items() if number < 16}


class Terminals:
    """Named terminals of one tmux server."""

    def __init__(self, home: Path, heights: Mapping[str, int]) -> None:
        self._home = home
        self._heights = heights

    def tmux(self, *words: str) -> str:
        environment = {
            "HOME": str(self._home),
            "XDG_RUNTIME_DIR": str(self._home),
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "COLORTERM": "truecolor",
        }
        command = ["tmux", "-S", str(self._home / "tmux"), "-f", os.devnull, *words]
        return subprocess.check_output(command, env=environment, cwd=self._home, encoding="utf-8")

    def open(self) -> None:
        for name, height in self._heights.items():
            size = ("-x", str(WIDTH), "-y", str(height))
            self.tmux(
                "new-session", "-d", "-s", name, *size, f"ulimit -c 0; PS1='{PROMPT}' exec sh"
            )

    def write(self, name: str, text: str) -> None:
        self.tmux("send-keys", "-t", f"={name}:", "-l", "--", text)

    def press(self, name: str, key: str) -> None:
        """Press a key that has a name in tmux, such as ``Enter``."""
        self.tmux("send-keys", "-t", f"={name}:", key)

    def rows(self, name: str) -> list[Row]:
        screen = Text.from_ansi(self.tmux("capture-pane", "-t", f"={name}:", "-p", "-e", "-N"))
        lines = screen.split(allow_blank=True)[: self._heights[name]]
        return [tuple(map(_with_named_colour, cells(line, WIDTH))) for line in lines]


def _with_named_colour(cell: Cell) -> Cell:
    """Replace the number of a basic colour with its name, as the dashboard's own styles have."""
    colour = cell.style.color
    if colour is None or colour.number not in _COLOUR_NAMES:
        return cell
    return Cell(cell.text, cell.style + Style(color=_COLOUR_NAMES[colour.number]))


@contextmanager
def open_terminals(heights: Mapping[str, int]) -> Iterator[Terminals]:
    """Open a terminal of each name and height. The end of the block kills all that runs in them."""
    with tempfile.TemporaryDirectory(dir="/tmp", ignore_cleanup_errors=True) as home:
        terminals = Terminals(Path(home), heights)
        terminals.open()
        try:
            yield terminals
        finally:
            shells = terminals.tmux("list-panes", "-a", "-F", "#{pane_pid}").split()
            subprocess.run(["pkill", "-KILL", "-s", ",".join(shells)], check=False)
