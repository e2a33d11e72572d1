"""Parses a parkingd-ctl command line into a command and its arguments.

Flags may come before or after the command, so the command word is located first and its parser
reads the rest. No word after `--` is a flag, so a plate or a reason may begin with a dash. In
`watch`, `--` introduces a program.

Invariants: every misuse raises a UsageError with a hint; a command line that records an entry or an
exit is never taken for a request for help, whatever text the camera read.
"""

import argparse
import shlex
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from parkingd.cli.grammar.commands import COMMANDS, overview_page, parser_of
from parkingd.cli.grammar.flags import FLAGS_WITH_VALUE, FLAGS_WITHOUT_VALUE, PROGRAM
from parkingd.cli.grammar.mistakes import command_hint, extra_word_hint, flag_hint, rewrites
from parkingd.cli.text.flag_parser import (
    FlagParser,
    as_text,
    cut_at_dashes,
    did_you_mean,
    literal,
)
from parkingd.errors import UsageError

_CAMERA_COMMANDS: Final = frozenset({"track", "enter", "exit", "back-out"})
"""Programs run these commands with unchecked text from a camera as the plate."""


def parse(arguments: Sequence[str]) -> tuple[str, argparse.Namespace]:
    """The command and its arguments; ``--help`` and ``--version`` are returned as commands.

    Raises UsageError. Its hint is a corrected command line, if a common slip explains the error.
    """
    try:
        return _parse(arguments)
    except UsageError as error:
        for words in rewrites(arguments):
            with suppress(UsageError):
                _parse(words)
                break
        else:
            raise
        raise UsageError(str(error), f"did you mean: {shlex.join([PROGRAM, *words])}") from error


def _parse(arguments: Sequence[str]) -> tuple[str, argparse.Namespace]:
    before, after = cut_at_dashes(arguments)
    command, rest = _split(before)
    if command is None and after:
        command, after = after[0], after[1:]
    if command is None:
        if "--version" in rest:
            return "--version", argparse.Namespace(output=None)
        if "-h" in rest or "--help" in rest:
            return "--help", argparse.Namespace(text=as_text(overview_page()))
        raise _no_command(rest)
    if command == "help":
        return parse([*rest, "--help"])
    if command not in COMMANDS:
        # The word may be the value of a misspelt flag.
        raise _unknown_flag(arguments[: list(arguments).index(command)]) or UsageError(
            f"unknown command {command!r}",
            command_hint(command)
            or did_you_mean(command.lower(), COMMANDS)
            or f"{PROGRAM} --help lists them",
        )
    parser = parser_of(command)
    if "-h" in rest or "--help" in rest:
        if command in _CAMERA_COMMANDS and (after or any(map(_names_a_gate, rest))):
            raise UsageError(
                "a help flag was given together with a gate: nothing was recorded",
                f"{PROGRAM} {command} --help; put -- before a plate that begins with a dash",
            )
        return "--help", argparse.Namespace(text=parser.format_help())
    program = after if command == "watch" else None
    literals = [] if command == "watch" else [literal(word) for word in after or ()]
    namespace = _parse_intermixed(command, parser, [*parser.with_values_joined(rest), *literals])
    namespace.program = program
    COMMANDS[command].check(command, namespace)
    return command, namespace


def _names_a_gate(word: str) -> bool:
    return word.isdecimal() or word.startswith("--gate")


def _split(arguments: Sequence[str]) -> tuple[str | None, list[str]]:
    """The first word that is neither a global flag nor the value of one, and the other words."""
    skip = False
    for place, word in enumerate(arguments):
        if skip:
            skip = False
        elif word in FLAGS_WITH_VALUE:
            skip = True
        elif not word.startswith("-"):
            return word, [*arguments[:place], *arguments[place + 1 :]]
    return None, list(arguments)


def _no_command(flags: list[str]) -> UsageError:
    """The error for a line with only flags: a misspelt flag, a missing value or no command."""
    unknown = _unknown_flag(flags)
    if unknown is not None:
        return unknown
    if flags and flags[-1] in FLAGS_WITH_VALUE:
        return UsageError(f"{flags[-1]} needs a value", f"see {PROGRAM} --help")
    return UsageError("a command is missing", f"{PROGRAM} --help lists them")


def _unknown_flag(words: Sequence[str]) -> UsageError | None:
    """The error for the first flag that is not a global flag. ``-ojson`` is accepted."""
    known = {*FLAGS_WITH_VALUE, *FLAGS_WITHOUT_VALUE}
    for word in words:
        flag = word.partition("=")[0]
        if word.startswith("-") and flag not in known and not word.startswith("-o"):
            hint = flag_hint(PROGRAM, flag) or did_you_mean(flag, known) or f"see {PROGRAM} --help"
            return UsageError(f"unknown flag {flag}", hint)
    return None


def _parse_intermixed(command: str, parser: FlagParser, rest: list[str]) -> argparse.Namespace:
    namespace, unknown = parser.parse_known_intermixed_args(rest)
    if unknown:
        parser.reject_unknown(unknown[0], extra_word_hint(command, unknown[0]))
    return namespace
