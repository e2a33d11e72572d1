"""The colours of the log in a terminal."""

import io
import logging

import pytest

from parkingd.cli.text.logs import configure_logging


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_a_librarys_own_level_is_shown_without_a_colour(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(logging.getLogger(), "handlers", [])
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.setenv("TERM", "xterm")
    configure_logging("info", "text", terminal := Terminal())
    for level in (logging.WARNING, logging.WARNING + 5):
        logging.getLogger("library").log(level, "event")
    logging.getLogger("parkingd").setLevel(logging.NOTSET)
    assert ["\x1b[" in line for line in terminal.getvalue().splitlines()] == [True, False]
