"""Keyboard input: the terminal's non-canonical mode, and a decoder from bytes to key names.

`Decoder` is a pure state machine. A printable character is its own name; the other names are in
`_SEQUENCES` and `_CONTROLS`. A lone escape byte is the Escape key: the caller calls `flush` when no
more bytes arrive in time. Unknown sequences are dropped.

The terminal driver still turns Ctrl-C, Ctrl-Z and Ctrl-\\ into signals.
"""

import codecs
import re
import termios
from collections.abc import Mapping
from typing import Final

ESCAPE_WAIT_S: Final = 0.1
"""Bytes that follow an escape within this time belong to it. A slow line delivers a sequence in
one piece, as it was sent."""

SEQUENCE_BYTES_MAX: Final = 32
"""No key sends a longer sequence."""

_SEQUENCE: Final = re.compile(
    rb"\x1b(?:\[\[[A-E]|\[(?P<csi>[0-?]*[ -/]*[@-~])|O(?P<ss3>[0-9;]*[@-~]))"
)
_UNFINISHED: Final = re.compile(rb"\x1b(?:\[\[?[0-?]*[ -/]*|O[0-9;]*)?")

_SEQUENCES: Final[Mapping[bytes, str]] = {
    b"A": "up",
    b"B": "down",
    b"C": "right",
    b"D": "left",
    b"H": "home",
    b"F": "end",
    b"Z": "backtab",
    b"1~": "home",
    b"4~": "end",
    b"5~": "page up",
    b"6~": "page down",
    b"7~": "home",
    b"8~": "end",
    b"M": "enter",
}

_CONTROLS: Final[Mapping[str, str]] = {
    "\t": "tab",
    "\r": "enter",
    "\n": "enter",
    "\x7f": "backspace",
    "\b": "backspace",
    "\x02": "page up",
    "\x06": "page down",
    "\x0c": "redraw",
    "\x15": "clear",
}

ESCAPE: Final = "escape"


class Decoder:
    """Turns the bytes of a terminal into names of keys."""

    def __init__(self) -> None:
        self._buffer = b""
        self._text = codecs.getincrementaldecoder("utf-8")("ignore")

    @property
    def is_waiting(self) -> bool:
        """Whether the decoder holds an escape sequence that may be incomplete."""
        return bool(self._buffer)

    def feed(self, data: bytes) -> list[str]:
        """The keys that are complete after these bytes."""
        keys: list[str] = []
        data, self._buffer = self._buffer + data, b""
        while data:
            place = data.find(b"\x1b")
            if place != 0:
                end = len(data) if place < 0 else place
                keys += self._letters(data[:end])
                data = data[end:]
            elif (found := _SEQUENCE.match(data)) is not None:
                name = self._sequence(found)
                keys += [name] if name is not None else []
                data = data[found.end() :]
            elif len(data) <= SEQUENCE_BYTES_MAX and _UNFINISHED.fullmatch(data):
                self._buffer = data
                break
            else:
                keys.append(ESCAPE)
                data = data[1:]
        return keys

    def flush(self) -> list[str]:
        """End of input: a lone escape is the Escape key, and a partial sequence is dropped."""
        held, self._buffer = self._buffer, b""
        return [ESCAPE] if held == b"\x1b" else []

    def _sequence(self, found: re.Match[bytes]) -> str | None:
        code = found["csi"] or found["ss3"]
        if code is None:
            return None
        # Shift and control come as a second number: ESC [ 1 ; 5 A.
        plain = re.sub(rb"^1;\d+(?=[A-Z])|;\d+(?=~)", b"", code)
        return _SEQUENCES.get(plain)

    def _letters(self, data: bytes) -> list[str]:
        text = self._text.decode(data)
        return [
            _CONTROLS.get(letter, letter)
            for letter in text
            if letter in _CONTROLS or letter.isprintable()
        ]


class RawTerminal:
    """Puts a terminal into non-canonical mode without echo, until `leave`."""

    def __init__(self, fd: int) -> None:
        self._fd = fd
        self._before: list[int | list[bytes | int]] | None = None

    def enter(self) -> None:
        """Save the terminal settings and change them."""
        before = termios.tcgetattr(self._fd)
        if self._before is None:
            self._before = before
        changed = list(before)
        local, characters = changed[3], list(changed[6])
        assert isinstance(local, int)
        changed[3] = local & ~(termios.ICANON | termios.ECHO | termios.IEXTEN)
        characters[termios.VMIN], characters[termios.VTIME] = 1, 0
        changed[6] = characters
        termios.tcsetattr(self._fd, termios.TCSANOW, changed)

    def leave(self) -> bool:
        """Restore the settings. Returns False if the terminal is gone.

        Unread input is discarded, because it was meant for the dashboard.
        """
        if self._before is None:
            return True
        before, self._before = self._before, None
        try:
            termios.tcflush(self._fd, termios.TCIFLUSH)
            # TCSAFLUSH would wait for a terminal that takes no output.
            termios.tcsetattr(self._fd, termios.TCSANOW, before)
        except termios.error:
            return False
        return True
