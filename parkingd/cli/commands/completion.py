"""``completion``: bash, zsh and fish completion scripts for `parkingd` and `parkingd-ctl`.

shtab generates the scripts from the argparse parsers, so new commands and flags complete
automatically. This module joins the parsers of all commands into one tree and declares what each
value completes to: a file, a directory, a fixed word, or the name of a local daemon. The shell
queries the daemon names at completion time.

The script for zsh registers itself only when it is evaluated, not when it is sourced.
"""

import argparse
import re
from collections.abc import Mapping
from typing import Final

import shtab

from parkingd.carpark.api.conditions import FLAGS
from parkingd.cli.grammar.commands import COMMANDS, add_flags
from parkingd.cli.grammar.daemon_flags import daemon_parser
from parkingd.cli.grammar.flags import PROGRAM, add_global_flags
from parkingd.cli.grammar.lot_arguments import SETTINGS
from parkingd.cli.grammar.terminal_arguments import NODES
from parkingd.cli.session.ctl_session import EXIT_DONE, Session, local_document
from parkingd.client.control.target import places
from parkingd.config.options import LOG_FORMATS, LOG_LEVELS
from parkingd.protocol.api.settings import ADMISSION_MODES
from parkingd.system.rundir import find_daemons

_LIST_NODES: Final = f"{PROGRAM} completion {NODES} 2>/dev/null"

_BY_METAVAR: Final = {
    "FILE": shtab.FILE,
    "NAME|FILE": shtab.FILE,
    "PLATE|FILE": shtab.FILE,
    "DIR": shtab.DIRECTORY,
    # Without the backslash, zsh runs the command dozens of times while it loads the script.
    "NODE": {**shtab.cmd(_LIST_NODES), "zsh": rf"(\$({_LIST_NODES}))"},
}

_WORDS_BY_METAVAR: Final = {"WHAT": SETTINGS, "COND": FLAGS}
_WORDS_BY_SETTING: Final = {
    "log_level": LOG_LEVELS,
    "log_format": LOG_FORMATS,
    "admission": ADMISSION_MODES,
}

_LITERAL: Final = re.compile(r"[a-z-]+(\|[a-z-]+)*")
"""A metavar that lists the possible words, such as ``open|close|auto``."""

_BASH_EQUALS: Final = """
_parkingd_without_equals() {
  local program=${1##*/} words=() word
  for word in "${COMP_WORDS[@]:0:COMP_CWORD}"; do [[ $word == = ]] || words+=("$word"); done
  word=${COMP_WORDS[COMP_CWORD]}
  local COMP_WORDS=("${words[@]}" "${word#=}") COMP_CWORD=${#words[@]}
  "_shtab_${program//-/_}"
}
complete -o bashdefault -F _parkingd_without_equals parkingd parkingd-ctl"""
"""Bash splits ``--output=json`` into three words, and shtab expects two."""


def run_completion(session: Session, environ: Mapping[str, str]) -> int:
    """Run the command and return the exit status."""
    shell: str = session.args.shell
    if shell == NODES:
        running = find_daemons(places(session.args.runtime_dir, environ), session.args.cluster)
        session.write(sorted({daemon.name for daemon in running}))
        return EXIT_DONE
    script = script_for(shell)
    if session.output in ("json", "jsonl"):
        session.show(local_document("Completion", {"shell": shell, "script": script}))
    else:
        session.write([script])
    return EXIT_DONE


def script_for(shell: str) -> str:
    """The script for both commands."""
    parsers = (_ctl_tree(), daemon_parser())
    for parser in parsers:
        _add_values(parser)
    script = "\n".join(shtab.complete(parser, shell) for parser in parsers)
    return script + _BASH_EQUALS if shell == "bash" else script


def _ctl_tree() -> argparse.ArgumentParser:
    root = argparse.ArgumentParser(prog=PROGRAM, add_help=False)
    add_global_flags(root)
    root.add_argument("--version", action="store_true", help="print the version and exit")
    commands = root.add_subparsers()
    for name, described in COMMANDS.items():
        parser = commands.add_parser(name, help=described.summary, add_help=False)
        add_flags(parser, described)
        _add_values(parser)
    return root


def _add_values(parser: argparse.ArgumentParser) -> None:
    """Declare the completions of each value for which they are known."""
    for action in parser._actions:
        metavar = str(action.metavar or "")
        if action.choices is not None or action.nargs == 0:
            continue
        if metavar in _BY_METAVAR:
            action.complete = _BY_METAVAR[metavar]  # type: ignore[attr-defined]
        elif metavar in _WORDS_BY_METAVAR:
            action.choices = _WORDS_BY_METAVAR[metavar]
        elif action.dest in _WORDS_BY_SETTING:
            action.choices = _WORDS_BY_SETTING[action.dest]
        elif _LITERAL.fullmatch(metavar):
            action.choices = metavar.split("|")
