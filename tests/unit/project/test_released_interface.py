"""The public interface of version 0.1.0 still exists.

``tests/support/golden/0.1.0/interface.json`` was made by the program of 0.1.0: the configuration
that it read from a file, from variables and from flags; the flags and examples of each command; the
codes of errors with their exit statuses; the types of events; the values of the chart.
``tests/daemon/test_released_pages.py`` does the same for a running daemon.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import tomllib
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final

import pytest

from parkingd.cli.grammar import parsing
from parkingd.cli.grammar.commands import COMMANDS, overview_page, parser_of
from parkingd.cli.grammar.daemon_flags import daemon_parser
from parkingd.cli.parkingd import main
from parkingd.cli.session.ctl_session import exit_status
from parkingd.cli.text.flag_parser import FlagParser
from parkingd.protocol.api.event_types import EVENT_TYPES
from tests import ROOT
from tests.support.flags import omitted_flags

GOLDEN: Final = ROOT / "tests/support/golden/0.1.0/interface.json"
RELEASED: Final[dict[str, Any]] = json.loads(GOLDEN.read_text(encoding="utf-8"))
SETTINGS: Final[dict[str, Any]] = RELEASED["settings"]
FLAG: Final = re.compile(r"(?<![\w-])--?[a-z][\w-]*")


@pytest.mark.parametrize("layer", ["file", "environment", "flags"])
def test_a_configuration_of_the_release_keeps_its_meaning(
    layer: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    for variable in [name for name in os.environ if name.startswith(("PARKINGD_", "XDG_"))]:
        monkeypatch.delenv(variable)
    monkeypatch.setenv("HOME", "/home/ann")
    words: list[str] = []
    if layer == "file":
        path = tmp_path / "parkingd.toml"
        path.write_text(SETTINGS["file"], encoding="utf-8")
        words = ["--config", str(path)]
    elif layer == "environment":
        for variable, value in SETTINGS["environment"].items():
            monkeypatch.setenv(variable, value)
    else:
        words = SETTINGS["flags"]
    assert main(["--print-config", *words]) == 0
    printed = tomllib.loads(capsys.readouterr().out)
    assert SETTINGS["printed"][layer].items() <= printed.items()


def flags_of(parser: FlagParser) -> set[str]:
    entries = (entry for section in parser.page().sections for entry in section.entries)
    listed = {flag for entry in entries for flag in FLAG.findall(entry.flags)}
    return listed | omitted_flags(parser)


def test_every_flag_of_the_release_still_exists() -> None:
    today = {f"parkingd-ctl {name}": flags_of(parser_of(name)) for name in COMMANDS}
    today["parkingd"] = flags_of(daemon_parser())
    missing = {
        command: set(flags) - today.get(command, set())
        for command, flags in RELEASED["flags"].items()
    }
    assert not any(missing.values()), missing
    assert missing.keys() <= today.keys()


@pytest.mark.parametrize("line", RELEASED["examples"])
def test_an_example_of_the_release_still_parses(line: str) -> None:
    for command in commands_in(shlex.split(line)):
        parsing.parse(command)


def commands_in(words: Iterable[str]) -> list[list[str]]:
    """The arguments of each parkingd-ctl in a line of the shell."""
    found: list[list[str]] = []
    is_own = False
    for word in words:
        if word == "parkingd-ctl":
            found.append([])
            is_own = True
        elif word in ("|", ">", "<", "&&", "||"):
            is_own = False
        elif is_own:
            found[-1].append(word)
    assert found
    return found


def test_exit_statuses_keep_their_meaning() -> None:
    assert {code: exit_status(code) for code in RELEASED["codes"]} == RELEASED["codes"]
    (section,) = (each for each in overview_page().sections if each.title == "Exit status")
    assert set(RELEASED["exit_statuses"]) <= {int(entry.flags) for entry in section.entries}


def test_every_event_type_of_the_release_still_exists() -> None:
    assert set(RELEASED["event_types"]) <= set(EVENT_TYPES)
