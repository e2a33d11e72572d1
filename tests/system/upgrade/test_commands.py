"""Runs every command of the previous release with parkingd-ctl and the daemon in two versions.

The baseline is the release's parkingd-ctl against its own daemon: exit status, keys and types of
every JSON object, error codes, and table columns. A newer version may only add to that.
`make_samples` has recorded it in ``tests/support/golden/commands.json``.
"""

import json
import sys
from pathlib import Path

import pytest

from tests.support.harness import COMMAND
from tests.support.samples import GOLDEN
from tests.system.upgrade import breaks
from tests.system.upgrade.answers import lost
from tests.system.upgrade.commands import answers
from tests.system.upgrade.release import Release


@pytest.mark.parametrize("is_ctl_old", [True, False], ids=["old-ctl", "old-daemon"])
def test_a_program_written_for_the_release_works_with_a_pair_of_two_versions(
    is_ctl_old: bool, previous: Release, tmp_path: Path
) -> None:
    python = previous.python if is_ctl_old else sys.executable
    said = answers(python, COMMAND if is_ctl_old else previous.daemon, tmp_path)
    promised = json.loads((GOLDEN / "commands.json").read_text())
    assert promised.keys() == said.keys(), "record the commands again with `make_samples`"
    broken = {words: list(lost(was, said[words])) for words, was in promised.items()}
    found = {words.partition(". ")[2]: losses for words, losses in broken.items() if losses}
    assert found.keys() == {*breaks.COMMANDS["old-ctl" if is_ctl_old else "old-daemon"]}, found
