"""Warnings have a colour that can be read on white and on black."""

import pytest

from parkingd.cli.text.render import in_colour
from parkingd.cli.top.ink import Ink, cells, line


@pytest.mark.parametrize(
    ("term", "colorterm", "code"),
    [("xterm-256color", "", "38;5;130"), ("xterm", "truecolor", "38;5;130"), ("linux", "", "35")],
)
def test_a_warning_is_dark_orange_or_with_16_colours_magenta(
    monkeypatch: pytest.MonkeyPatch, term: str, colorterm: str, code: str
) -> None:
    monkeypatch.setenv("TERM", term)
    monkeypatch.setenv("COLORTERM", colorterm)
    for word in ("warning", "waiting", "suspect"):
        assert in_colour(word) == f"\x1b[{code}m{word}\x1b[0m"
    assert in_colour("dead") == "\x1b[31mdead\x1b[0m"
    row = cells(line(("a", "warn"), ("b", "warn badge"), ("c", "bad")), 3)
    coloured = f"\x1b[1;{code}ma\x1b[0m\x1b[1;7;{code}mb\x1b[0m\x1b[1;31mc\x1b[0m"
    assert Ink(colour=True).text_of(row) == coloured
    assert Ink(colour=False).text_of(row) == "\x1b[1ma\x1b[0m\x1b[1;7mb\x1b[0m\x1b[1mc\x1b[0m"
