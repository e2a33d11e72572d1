"""Runs every command of a release with parkingd-ctl and the daemon in different versions.

The baseline is the release's parkingd-ctl against its own daemon: exit status, keys and types of
every JSON object, error codes, and table columns. A newer version may only add to that.
`make_samples` has recorded it in ``tests/support/golden/VERSION/commands.json``.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.harness import COMMAND
from tests.support.samples import GOLDEN
from tests.system.upgrade.answers import lost
from tests.system.upgrade.commands import ASKED_OF, COMMAND_TABLES, answers
from tests.system.upgrade.release import Release


def test_every_command_of_the_release_is_covered(release: Release) -> None:
    listed = subprocess.run(
        [
            release.python,
            "-P",
            "-c",
            f"from {COMMAND_TABLES[release.version]} import COMMANDS; print(*COMMANDS)",
        ],
        capture_output=True,
        text=True,
        check=True,
    )
    assert {words.split()[0] for words in ASKED_OF[release.version]} == set(listed.stdout.split())


@pytest.mark.parametrize("is_ctl_old", [True, False], ids=["old-ctl", "old-daemon"])
def test_a_program_written_for_the_release_works_with_a_pair_of_two_versions(
    is_ctl_old: bool, release: Release, tmp_path: Path
) -> None:
    python = release.python if is_ctl_old else sys.executable
    said = answers(release.version, python, COMMAND if is_ctl_old else release.daemon, tmp_path)
    promised = json.loads((GOLDEN / release.version / "commands.json").read_text())
    broken = {words: list(lost(was, said[words])) for words, was in promised.items()}
    assert {words: losses for words, losses in broken.items() if losses} == {}
