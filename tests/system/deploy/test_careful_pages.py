"""The blocks in k8s/ that delete or overwrite are safe in an interactive bash and zsh.

The programs are stand-ins that only note their calls, and fail on demand. The search types the same
blocks on a real cluster.
"""

import os
import re
import subprocess
from pathlib import Path

import pytest

from tests import ROOT
from tests.system.deploy.engine import tool
from tests.system.deploy.kubernetes import manual

STAND_IN = """#!/bin/sh
set -f
echo "$0" $* >> "$HOME/calls"
[ "$(wc -l < "$HOME/calls")" != "$FAILING" ] || exit 1
case "$*" in
  *"pods -o name") printf 'pod/parkingd-%s\\n' 0 1 ;;
  *) echo "output of process $$" ;;
esac
"""
SHELLS = {"bash": ("--norc", "--noediting", "-i"), "zsh": ("-f", "-i")}
COOKIES = ("k8s/overlays/minikube/cookie", "parkingd.cookie")
EXPORTS = ("cars.csv", "tickets.csv", "devices.toml")
BLOCKS = {
    f"{page}: {heading} {number}": block
    for (page, heading), blocks in manual.sections().items()
    for number, block in enumerate(blocks)
}
DESTRUCTIVE = [
    name
    for name, block in BLOCKS.items()
    if re.search(r"\b(delete|rm|mv)\s|parkingd-ctl .* > ", block)
]


class Reader:
    """A shell in a clone that has a backup, exports and cookies."""

    def __init__(self, home: Path, shell: str) -> None:
        self.clone = home / "clone"
        self._home = home
        self._shell = [tool(shell), *SHELLS[shell]]
        (self.clone / "k8s/overlays/minikube").mkdir(parents=True)
        for name in (*COOKIES, *EXPORTS, "parkingd-0.db"):
            (self.clone / name).write_text(f"the old {name}")
        for file in self.files():
            file.chmod(0o600)
        for program in ("kubectl", "minikube", "helm", "docker", "git", "sleep"):
            (home / program).write_text(STAND_IN)
            (home / program).chmod(0o755)

    def type(self, block: str, failing: int = 0) -> list[str]:
        """Return the calls of the stand-ins. ``failing``: the number of the call that fails."""
        calls = self._home / "calls"
        calls.write_text("")
        path = f"{self._home}:{os.environ['PATH']}"
        ended = subprocess.run(
            self._shell,
            input=f"umask 022\n{block}echo still open\n",
            cwd=self.clone,
            env={"HOME": str(self._home), "PATH": path, "FAILING": str(failing)},
            capture_output=True,
            text=True,
            start_new_session=True,
            check=False,
        )
        assert "still open" in ended.stdout, ended.stderr
        return calls.read_text().splitlines()

    def files(self) -> dict[Path, bytes]:
        found = (it for it in self.clone.rglob("*") if it.is_file() and not it.is_symlink())
        return {it: it.read_bytes() for it in found}


@pytest.fixture(params=SHELLS)
def reader(request: pytest.FixtureRequest, tmp_path: Path) -> Reader:
    return Reader(tmp_path, request.param)


@pytest.mark.parametrize("name", DESTRUCTIVE)
def test_a_block_stops_at_any_failure_and_keeps_every_file(reader: Reader, name: str) -> None:
    before = set(reader.files().values())
    calls = reader.type(BLOCKS[name])
    assert calls
    for failing in range(1, len(calls) + 1):
        assert len(reader.type(BLOCKS[name], failing)) == failing
    reader.type(BLOCKS[name])
    assert before <= set(reader.files().values())


def test_a_backup_or_export_that_fails_leaves_the_last_one_in_place(reader: Reader) -> None:
    before = reader.files()
    blocks = [block for block in BLOCKS.values() if re.search(r"parkingd-ctl .* > ", block)]
    assert blocks
    for block in blocks:
        reader.type(block, failing=1)
        assert before.items() <= reader.files().items()


def test_a_cookie_is_generated_only_if_it_is_missing_or_empty(reader: Reader) -> None:
    blocks = BLOCKS["README.md: Start 0"] + BLOCKS["operations.md: The image 0"]
    (reader.clone / COOKIES[0]).unlink()
    (reader.clone / COOKIES[1]).write_text("")
    reader.type(blocks)
    generated = reader.files()
    assert all(generated[reader.clone / name] for name in COOKIES)
    reader.type(blocks)
    assert reader.files() == generated


def test_what_the_pages_write_is_private_and_ignored_by_git(reader: Reader) -> None:
    for name in (*COOKIES, *EXPORTS):
        (reader.clone / name).unlink()
    reader.type("".join(it for it in BLOCKS.values() if " > " in it and "curl" not in it))
    files = reader.files()
    assert {reader.clone / name for name in (*COOKIES, *EXPORTS)} <= set(files)
    assert [it for it in files if it.stat().st_mode & 0o077] == []
    names = [str(it.relative_to(reader.clone)) for it in files]
    ignored = subprocess.check_output(["git", "check-ignore", *names], cwd=ROOT, text=True)
    assert ignored.splitlines() == names
