"""The completion scripts, run in the real shells. Each input is completed with a single TAB."""

import os
import pty
import select
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from parkingd.cli.commands.completion import script_for
from parkingd.cli.ctl import main
from parkingd.cli.grammar.commands import COMMANDS
from parkingd.cli.grammar.terminal_arguments import SHELLS
from parkingd.system.rundir import ControlLock, control_socket_path
from tests.support.polling import TIMEOUT_S
from tests.support.programs import program_or_skip

ZSH_LOAD = 'autoload -U compinit; compinit -u -D; eval "$(cat script.zsh)"'

TYPED = {
    "parkingd-ctl tr": "track",
    "parkingd-ctl --name gary vehi": "vehicles",
    "parkingd-ctl --json stat": "status",
    "parkingd-ctl set sp": "spaces",
    "parkingd-ctl members f": "forget",
    "parkingd-ctl wait --for sy": "synced",
    "parkingd-ctl export --form": "--format",
    "parkingd-ctl export --format js": "jsonl",
    "parkingd-ctl lot --color al": "always",
    "parkingd-ctl exit ABC123 1 --req": "--request-id",
    "parkingd-ctl import cars-of-to": "cars-of-today.csv",
    "parkingd-ctl --name gar": "gary",
    "parkingd --ephem": "--ephemeral",
    "parkingd --log-level de": "debug",
    "parkingd --name gary --log-form": "--log-format",
    "parkingd --config cars-of-to": "cars-of-today.csv",
}
"""Each typed line, and what its last word completes to."""


@pytest.fixture
def home(tmp_path: Path) -> Path:
    """A folder with a file to complete and a stand-in for the command that lists the daemons."""
    (tmp_path / "cars-of-today.csv").touch()
    for shell in SHELLS:
        (tmp_path / f"script.{shell}").write_text(script_for(shell), encoding="utf-8")
    command = tmp_path / "bin/parkingd-ctl"
    command.parent.mkdir()
    command.write_text('#!/bin/sh\n[ "$*" = "completion nodes" ] && echo gary | tee ~/asked\n')
    command.chmod(0o755)
    return tmp_path


def environment(home: Path) -> dict[str, str]:
    path = f"{home / 'bin'}:{os.environ['PATH']}"
    return {"PATH": path, "HOME": str(home), "TERM": "dumb", "LC_ALL": "C.UTF-8", "PS1": "$ "}


def run_shell(argv: list[str], home: Path) -> list[str]:
    done = subprocess.run(
        argv, cwd=home, env=environment(home), capture_output=True, text=True, timeout=TIMEOUT_S
    )
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


@pytest.mark.slow
def test_bash_completes_what_is_typed(home: Path) -> None:
    bash = program_or_skip("bash")
    program = """
        eval "$(cat script.bash)"
        while IFS= read -r line; do
            read -ra COMP_WORDS <<<"$line"
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1)) COMPREPLY=()
            [[ $(complete -p "${COMP_WORDS[0]}") =~ -F\\ ([^ ]+) ]]
            "${BASH_REMATCH[1]}" "${COMP_WORDS[0]}" "${COMP_WORDS[COMP_CWORD]}"
            echo "${COMPREPLY[*]}"
        done <typed
    """
    # Bash makes a word of each equals sign.
    typed = TYPED | {
        "parkingd-ctl lot --output = ta": "table",
        "parkingd-ctl --output = json lot --color =": "auto always never",
        "parkingd --config = cars-of-to": "cars-of-today.csv",
    }
    (home / "typed").write_text("".join(f"{line}\n" for line in typed))
    offered = run_shell([bash, "--norc", "-c", program], home)
    assert dict(zip(typed, offered, strict=True)) == typed


@pytest.mark.slow
def test_fish_completes_what_is_typed(home: Path) -> None:
    fish = program_or_skip("fish")
    asked = "; ".join(
        f"echo (complete -C '{line}' | string replace -r '\\t.*' '')" for line in TYPED
    )
    offered = run_shell([fish, "--no-config", "-c", f"source script.fish; {asked}"], home)
    assert dict(zip(TYPED, offered, strict=True)) == TYPED


@pytest.fixture
def zsh(home: Path) -> Iterator[int]:
    """The terminal of an interactive zsh that has evaluated the script."""
    program = program_or_skip("zsh")
    pid, terminal = pty.fork()
    if pid == 0:
        os.chdir(home)
        os.execve(program, [program, "-f", "-i"], environment(home))
    try:
        os.write(terminal, f'{ZSH_LOAD}; echo START""ED\n'.encode())
        read_until(terminal, "STARTED")
        yield terminal
    finally:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
        os.close(terminal)


def read_until(terminal: int, wanted: str) -> None:
    deadline_s = time.monotonic() + TIMEOUT_S
    shown = ""
    while wanted not in shown:
        left_s = deadline_s - time.monotonic()
        assert left_s > 0, f"{wanted!r} was not shown, but {shown!r}"
        if select.select([terminal], [], [], left_s)[0]:
            shown += os.read(terminal, 65_536).decode(errors="replace")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*use of forkpty")  # The child becomes zsh at once.
def test_zsh_completes_what_is_typed(zsh: int) -> None:
    for line, word in TYPED.items():
        os.write(zsh, f"\x15{line}\t".encode())
        read_until(zsh, " ".join([*line.split(" ")[:-1], f"{word} "]))


@pytest.mark.slow
@pytest.mark.parametrize("shell", SHELLS)
def test_a_new_shell_does_not_ask_for_the_daemons(shell: str, home: Path) -> None:
    """That would delay each shell by seconds, and miss the daemons that start later."""
    load = ZSH_LOAD if shell == "zsh" else f"source script.{shell}"
    run_shell([program_or_skip(shell), *(["-N"] if shell == "fish" else []), "-c", load], home)
    assert not (home / "asked").exists()


@pytest.mark.slow
@pytest.mark.parametrize("shell", SHELLS)
def test_every_command_and_flag_is_in_the_script(
    shell: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["completion", shell]) == 0
    script = capsys.readouterr().out
    for name in (*COMMANDS, "--request-id", "--timeout", "--no-mdns", "--cookie-file"):
        assert name.removeprefix("--") in script


def test_an_unsupported_shell_is_an_error_that_lists_the_supported_ones(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert main(["completion", "tcsh"]) == 2
    said = capsys.readouterr().err.splitlines()[0]
    assert said == "parkingd-ctl: SHELL must be bash, zsh or fish, not 'tcsh'"


def test_local_daemons_are_listed_for_completion(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    ask = ["--runtime-dir", str(tmp_path), "completion", "nodes"]
    assert main(ask) == 0
    assert capsys.readouterr().out == ""
    with ExitStack() as stack:
        for cluster, name in (("day", "larry"), ("night", "larry"), ("day", "gary")):
            (tmp_path / cluster).mkdir(exist_ok=True)
            lock = ControlLock.acquire(control_socket_path(tmp_path, cluster, name))
            stack.callback(lock.release)
        assert main(ask) == 0
        assert capsys.readouterr().out == "gary\nlarry\n"
        assert main([*ask, "--cluster", "night"]) == 0
        assert capsys.readouterr().out == "larry\n"
