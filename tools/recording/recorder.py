"""Types into the terminals, and takes frames of all of them."""

import re
import time
from collections.abc import Mapping
from typing import Final

from parkingd.cli.top.ink import UNICODE, Row, cells, line, plain_text
from tools.recording.animation import Frame
from tools.recording.terminals import PROMPT, WIDTH, Terminals

TIMEOUT_S: Final = 90.0
POLL_S: Final = 0.1

WORD_S: Final = 0.15
"""How long the recording shows each word of a command while it is typed."""

WAIT_FRAME_S: Final = 0.3
WAIT_STEP_S: Final = 1.5
"""While a step waits, each `WAIT_STEP_S` of real time becomes a frame of `WAIT_FRAME_S`."""


class Recorder:
    """The frames so far. Each step waits for what the terminal really shows, or fails."""

    def __init__(self, terminals: Terminals, titles: Mapping[str, str]) -> None:
        self._terminals = terminals
        self._titles = titles
        self.caption = ""
        self.frames: list[Frame] = []
        self.typed: list[str] = []

    def hold(self, seconds: float) -> None:
        """Show the present screens for this long."""
        rows = [cells(line((f" {self.caption} ", "focus")), WIDTH)]
        for name, title in self._titles.items():
            rule = f"{UNICODE.rule} {title} ".ljust(WIDTH, UNICODE.rule)
            rows += [cells(line((rule, "out")), WIDTH), *self._terminals.rows(name)]
        if self.frames and self.frames[-1].rows == rows:
            seconds += self.frames.pop().seconds
        self.frames.append(Frame(rows, seconds))

    def type(self, name: str, command: str) -> None:
        """Type a command word by word at the next prompt, and press Enter."""
        self.until(name, rf"^{re.escape(PROMPT.strip())}\s*\Z")
        for word in re.findall(r"\S+ ?", command):
            self._terminals.write(name, word)
            self.hold(WORD_S)
        self.press(name, "Enter")
        self.typed.append(command)

    def press(self, name: str, key: str) -> None:
        self._terminals.press(name, key)

    def until(self, name: str, *patterns: str) -> None:
        """Wait until the terminal shows all these regular expressions. Raises TimeoutError."""
        began_s = framed_s = time.monotonic()
        while True:
            text = _text_of(self._terminals.rows(name))
            if all(re.search(pattern, text, re.MULTILINE) for pattern in patterns):
                return
            now_s = time.monotonic()
            if now_s - began_s > TIMEOUT_S:
                raise TimeoutError(f"the terminal {name} does not show {patterns}:\n{text}")
            if now_s - framed_s >= WAIT_STEP_S:
                self.hold(WAIT_FRAME_S)
                framed_s = now_s
            time.sleep(POLL_S)


def _text_of(rows: list[Row]) -> str:
    return "\n".join(map(plain_text, rows))
