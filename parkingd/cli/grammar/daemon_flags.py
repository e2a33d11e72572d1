"""The command line of `parkingd`. `config.options` declares the settings."""

import argparse
import os
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NoReturn

from parkingd.cli.grammar.flags import PROGRAM
from parkingd.cli.grammar.mistakes import command_hint, flag_hint
from parkingd.cli.text.flag_parser import Example, FlagParser
from parkingd.config.options import FILE_FLAG, FILE_VARIABLE, OPTIONS
from parkingd.errors import UsageError
from parkingd.peers.secrets.invitation import MARK, is_complete

SUMMARY: Final = "Run one node of a car park that no single machine can take down."
EXAMPLES: Final = (
    Example(
        "parkingd --name larry",
        "Start a node; more on this machine or network find it. Ctrl-C stops it.",
    ),
    Example(
        "parkingd --name gary --api 0.0.0.0:9745 --office 0.0.0.0:9746",
        "Also open the port for cameras and the port of the office.",
    ),
    Example(
        "parkingd --name larry --peer 10.0.0.1:7744",
        "Find another node by its address, where multicast is not available.",
    ),
    Example(
        "parkingd install --name lane-1 --spaces 100 --gates 2",
        "Install the node as a systemd service, with its ports open.",
    ),
    Example(
        "parkingd install --join",
        "Add this machine to a car park: paste the invitation at the prompt.",
    ),
)
NOTES: Final = """\
Control a running node with parkingd-ctl. `parkingd install`,
`parkingd uninstall` and `parkingd restore` each have their own --help.

Every setting is optional. A flag overrides its environment variable, and the
variable overrides the TOML file of --config.
"""
_ACTION_FLAGS: Final = (
    ("--check-config", "Run the checks of a start without changing anything, and exit."),
    (
        "--print-config",
        "Print the configuration as TOML, with the origin of each value, and exit.",
    ),
    ("--version", "Print the versions of parkingd and its dependencies, and exit."),
    ("--help", "Print this help and exit."),
)

_START_WORDS: Final = ("start", "run", "serve", "up", "daemon")
_ACTION_WORDS: Final = {"help": "--help", "version": "--version", "check": "--check-config"}


def daemon_parser() -> FlagParser:
    """The parser of `parkingd`; `config` interprets the values."""
    parser = FlagParser("parkingd", "[flags]", SUMMARY, EXAMPLES, NOTES)
    add_settings(parser)
    other = parser.add_argument_group("Other")
    other.add_argument(
        FILE_FLAG,
        metavar="FILE",
        help=f"TOML file to read. Default: none. Variable: {FILE_VARIABLE}.",
    )
    for flag, text in _ACTION_FLAGS:
        names = ("-h", flag) if flag == "--help" else (flag,)
        other.add_argument(*names, action="store_true", help=text)
    return parser


def add_settings(
    parser: FlagParser, *, is_listed: bool = True, without: Sequence[str] = ()
) -> None:
    """Add the flags of `OPTIONS`, except those with the keys ``without``."""
    groups: dict[str, argparse._ArgumentGroup] = {}
    for option in (it for it in OPTIONS if it.key not in without):
        if option.group not in groups:
            groups[option.group] = parser.add_argument_group(option.group)
        description = f"{option.help} Default: {option.default}. Variable: {option.environment}."
        given: dict[str, Any] = {"metavar": option.metavar}
        if option.key in ("peers", "etcd"):
            given["action"] = "append"
        elif not option.metavar:
            const = not option.flag.startswith("--no-")
            given = {"action": "store_const", "const": const}
        given["help"] = description if is_listed else argparse.SUPPRESS
        groups[option.group].add_argument(option.flag, dest=option.key, **given)


def parse_flags(arguments: Sequence[str]) -> argparse.Namespace:
    """Parse the command line. Raises UsageError, with a hint for a word that is not a flag."""
    parser = daemon_parser()
    given, unknown = parser.parse_known_args(arguments)
    if unknown:
        _reject(parser, arguments, unknown[0])
    return given


def start_flags(arguments: Sequence[str]) -> dict[str, str] | None:
    """Extract the flags that have a value, by key, even if `parse_flags` rejects the command line.
    None if the command line does not ask for a start."""
    if not {"-h", *dict(_ACTION_FLAGS)}.isdisjoint(arguments):
        return None
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument(FILE_FLAG, nargs="?")
    for option in (it for it in OPTIONS if it.metavar):
        parser.add_argument(option.flag, dest=option.key, nargs="?")
    given, _ = parser.parse_known_args(arguments)
    return {key: value for key, value in vars(given).items() if value is not None}


def _reject(parser: FlagParser, arguments: Sequence[str], word: str) -> NoReturn:
    from parkingd.cli.grammar.commands import COMMANDS  # noqa: PLC0415 - slow to load

    flags = (FILE_FLAG, *(option.flag for option in OPTIONS), *dict(_ACTION_FLAGS))
    if error := _stray_word_error(arguments, word, flags, COMMANDS):
        raise error
    parser.reject_unknown(word, flag_hint(parser.prog, word))


def given_flags(given: argparse.Namespace) -> dict[str, str | bool | list[str]]:
    """The settings that were given on the command line."""
    values: Mapping[str, str | bool | list[str] | None] = vars(given)
    flags: dict[str, str | bool | list[str]] = {}
    for option in OPTIONS:
        value = values[option.key]
        if value is not None:
            flags[option.key] = value
    return flags


def _stray_word_error(
    arguments: Sequence[str], word: str, flags: Iterable[str], commands: Iterable[str]
) -> UsageError | None:
    """The error for a word that `parkingd` does not expect, if its meaning is clear. ``flags``: the
    daemon's flags. ``commands``: those of parkingd-ctl. Never repeats a part of a secret."""
    if MARK in word:
        return UsageError("an invitation needs --join before it", "parkingd --join - asks for it")
    if any(MARK in each and not is_complete(each) for each in arguments):
        what = "the invitation is broken in two"
        return UsageError(what, "remove the space or the line break in it")
    if word.startswith("-"):
        return None
    before = arguments[: arguments.index(word)] if word in arguments else ()
    if "--cookie" in before[-2:] or (before and before[-1].startswith("--cookie=")):
        return UsageError("--cookie takes one word", "put it in quotes, or use --cookie-file")
    hint = _stray_word_hint(word, before, set(flags), set(commands))
    return UsageError(f"{word!r} is not expected here", hint) if hint else None


def _stray_word_hint(word: str, before: Sequence[str], flags: set[str], commands: set[str]) -> str:
    if word[:1] in ("\u2013", "\u2014"):
        return "a word processor has changed the dashes: write -- instead"
    if word in _ACTION_WORDS:
        return f"did you mean {_ACTION_WORDS[word]}?"
    if word in _START_WORDS:
        return "parkingd starts without a command: leave that word out"
    if word == "join":
        return f"give --join INVITATION, or run `{PROGRAM} join HOST` beside a running daemon"
    if word == "ctl":
        return f"the client is one word: {PROGRAM}"
    if word in commands:
        return f"that is a command of the client: run `{PROGRAM} {word}`"
    flag = "--" + word.partition("=")[0].replace("_", "-")
    if flag in flags:
        return f"did you mean {flag}?"
    if word.endswith((".toml", ".conf", ".cfg")) or os.path.isfile(word):
        return f"give a configuration file with --config {word}"
    if len(before) > 1 and before[-2] in ("--peer", "--etcd"):
        return f"repeat {before[-2]} for each address"
    if before and before[-1] in (it.flag for it in OPTIONS if not it.metavar):
        return f"{before[-1]} takes no value"
    if (hint := command_hint(word)) or len(before) < 2 or before[-2] not in flags:
        return hint
    return f"{before[-2]} takes one word: put a value with spaces in quotes"
