"""The flag parser of both programs: argparse with friendlier errors and help.

argparse splits the flags. Its error messages are replaced by ones that name the mistake, suggest a
correction and give a working example. Its help is replaced too: examples first, then the usage,
then every flag. The terminal help, the man pages and the reference are all generated from the same
`HelpPage`, so they cannot differ.

Invariants: every misuse raises a UsageError with a hint; flags cannot be abbreviated.
"""

import argparse
import difflib
import sys
import textwrap
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final, NamedTuple, NoReturn

from parkingd.errors import UsageError

WIDTH: Final = 80
"""The width of the help in characters, that of a standard terminal."""

TEXT_COLUMN_MAX: Final = 28
"""The last column in which a flag's description may start. A longer flag gets its own line."""

PREFIX_LETTERS: Final = 3
"""The minimum length of a word that is matched as a prefix of a known word."""

SIMILARITY_MIN: Final = 0.75
"""The minimum similarity for a suggestion, from 0 to 1. At 0.75 two letters of a four-letter word
may be swapped; at 0.6 --force would match --port.
"""

DASHES: Final = "--"
"""No word after this one is a flag."""

_LITERAL: Final = "\0"
"""The prefix that stops argparse from taking a word with a leading dash for a flag. No command-line
argument can contain NUL.
"""

_MISSING: Final = "the following arguments are required: "
_NUMBERS: Final = {int: "a whole number", float: "a number"}

type Table = tuple[tuple[str, ...], ...]
"""Rows of cells. The first row has the headings."""


class Example(NamedTuple):
    """One command line that works as written."""

    command: str
    text: str = ""
    """What the command does; empty if that is obvious."""


class HelpEntry(NamedTuple):
    """One flag or argument, and what it does."""

    flags: str
    text: str


class Section(NamedTuple):
    """Flags that belong together."""

    title: str
    entries: tuple[HelpEntry, ...]
    text: str = ""
    """An introduction that applies to all flags of the section; usually empty."""


class HelpPage(NamedTuple):
    """The whole help of one command."""

    program: str
    summary: str
    examples: tuple[Example, ...]
    usage: str
    notes: str
    """Paragraphs between the usage and the flags; usually empty."""
    sections: tuple[Section, ...]
    table: Table = ()


class _Formatter(argparse.HelpFormatter):
    """argparse uses this only to check the declarations of flags; `as_text` formats the help."""

    if sys.version_info < (3, 15):

        def _set_color(self, color: bool) -> None:
            """Python 3.14 would load its colours here, which delays every command by 15 ms."""


class FlagParser(argparse.ArgumentParser):
    """An argparse parser that raises UsageError, suggests corrections and shows examples first."""

    def __init__(
        self,
        program: str,
        arguments: str,
        summary: str,
        examples: Iterable[Example],
        notes: str,
        *,
        table: Table = (),
    ) -> None:
        super().__init__(
            prog=program,
            usage=f"{program} {arguments}",
            allow_abbrev=False,
            add_help=False,
            formatter_class=_Formatter,
        )
        self._summary = summary
        self._examples = tuple(examples)
        self._notes = notes
        self._table = table

    def error(self, message: str) -> NoReturn:
        """Raise argparse's error as a UsageError with a clearer message."""
        if message.startswith(_MISSING):
            what = f"{message.removeprefix(_MISSING)} is missing"
        else:
            name, _, reason = message.removeprefix("argument ").partition(": ")
            name = name.replace("/", ", ")
            if reason.startswith("expected "):
                raise UsageError(f"{name} needs a value", f"see {self.prog} --help")
            if reason.startswith("ignored explicit argument"):
                raise UsageError(f"{name} takes no value", "leave the value out")
            what = f"{name}: {reason}" if reason else name
        raise UsageError(what, self._usage_hint())

    def with_values_joined(self, words: Sequence[str]) -> list[str]:
        """Join each value that begins with a dash to its flag with ``=``. Otherwise argparse would
        take the value of ``--reason -1+1`` for a flag.
        """
        joined: list[str] = []
        waiting = False
        for word in words:
            if waiting and word.startswith("-") and not self._is_flag(word):
                joined[-1] += f"={word}"
                waiting = False
                continue
            action = self._option_string_actions.get(word)
            waiting = word.startswith("--") and action is not None and action.nargs != 0
            joined.append(word)
        return joined

    def _is_flag(self, word: str) -> bool:
        return word.partition("=")[0] in self._option_string_actions

    def reject_unknown(self, unknown: str, hint: str = "") -> NoReturn:
        """Raise UsageError for a word that no argument consumed. ``hint`` replaces the general
        hint."""
        if not unknown.startswith("-"):
            what = f"{_unescaped(unknown)!r} is not expected here"
            raise UsageError(what, hint or self._usage_hint())
        flag = unknown.partition("=")[0]
        known = [name for action in self._actions for name in action.option_strings]
        raise UsageError(
            f"unknown flag {flag}",
            hint or did_you_mean(flag, known) or f"see {self.prog} --help",
        )

    def format_help(self, formatter: argparse.HelpFormatter | None = None) -> str:
        """The help as text, in our own layout."""
        return as_text(self.page())

    def page(self) -> HelpPage:
        """The help as data."""
        sections = []
        for group in self._action_groups:
            entries = tuple(
                HelpEntry(_invocation(action), action.help or "")
                for action in group._group_actions
                if action.help is not argparse.SUPPRESS
            )
            if entries:
                title = _TITLES.get(group.title or "", group.title or "")
                sections.append(Section(title, entries, group.description or ""))
        usage = self.usage or self.prog
        return HelpPage(
            self.prog,
            self._summary,
            self._examples,
            usage,
            self._notes,
            tuple(sections),
            self._table,
        )

    def _check_value(self, action: argparse.Action, value: Any) -> None:
        if action.choices is None or value in action.choices:
            return
        known = [str(choice) for choice in action.choices]
        raise UsageError(
            f"{_name(action)} must be {_listed(known)}, not {value!r}",
            did_you_mean(str(value), known) or self._usage_hint(),
        )

    def _get_value(self, action: argparse.Action, arg_string: str) -> Any:
        arg_string = _unescaped(arg_string)
        try:
            return super()._get_value(action, arg_string)
        except argparse.ArgumentError as error:
            wanted = _NUMBERS.get(action.type) if isinstance(action.type, type) else None
            if wanted is None:
                raise
            raise UsageError(
                f"{_name(action)} must be {wanted}, not {arg_string!r}", self._usage_hint()
            ) from error

    def _usage_hint(self) -> str:
        see = f"see {self.prog} --help"
        return f"example: {self._examples[0].command}; {see}" if self._examples else see


_TITLES: Final = {"positional arguments": "Arguments", "options": "Flags"}
"""Maps argparse's section titles to the titles in the help."""


def cut_at_dashes(arguments: Sequence[str]) -> tuple[list[str], list[str] | None]:
    """The words before the first ``--`` and those after it (None if there is no ``--``)."""
    words = list(arguments)
    if DASHES not in words:
        return words, None
    place = words.index(DASHES)
    return words[:place], words[place + 1 :]


def literal(word: str) -> str:
    """Escape a word so that argparse does not take its leading dash for a flag."""
    return _LITERAL + word if word.startswith("-") else word


def _unescaped(word: str) -> str:
    return word.removeprefix(_LITERAL)


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """A hint with the known word that was probably meant: an anagram of ``word``, a word that
    begins with it, or a close spelling. Empty if there is none. Leading dashes are ignored.
    """
    typed = word.lstrip("-")
    names = {name.lstrip("-"): name for name in known}
    close = [name for name in names if sorted(name) == sorted(typed)]
    if len(typed) >= PREFIX_LETTERS:
        close += sorted((name for name in names if name.startswith(typed)), key=len)
    close += difflib.get_close_matches(typed, names, n=1, cutoff=SIMILARITY_MIN)
    return f"did you mean {names[close[0]]}?" if close else ""


def as_text(page: HelpPage) -> str:
    """The help for a terminal."""
    lines = [page.summary, "", "Examples:"]
    for example in page.examples:
        lines.append(f"  {example.command}")
        if example.text:
            lines.append(f"      {example.text}")
    lines += ["", *textwrap.wrap(f"Usage: {page.usage}", WIDTH, subsequent_indent="         ")]
    if page.table:
        lines += ["", *_table_lines(page.table)]
    if page.notes:
        lines += ["", page.notes.rstrip("\n")]
    for section in page.sections:
        lines += ["", f"{section.title[0].upper()}{section.title[1:]}:"]
        lines += textwrap.wrap(section.text, WIDTH, initial_indent="  ", subsequent_indent="  ")
        widths = (len(entry.flags) + 4 for entry in section.entries)
        column = max((width for width in widths if width <= TEXT_COLUMN_MAX), default=6)
        for entry in section.entries:
            flags = f"  {entry.flags}"
            beside = len(flags) <= column - 2
            text = textwrap.wrap(
                entry.text, WIDTH - column, break_on_hyphens=False, break_long_words=False
            )
            lines.append(f"{flags:<{column}}{text.pop(0)}" if beside and text else flags)
            lines += [" " * column + line for line in text]
    return "\n".join(lines) + "\n"


def _table_lines(table: Table) -> Iterator[str]:
    """Align the columns, and wrap the last one."""
    widths = [max(map(len, column)) + 2 for column in zip(*table, strict=True)]
    for *cells, text in table:
        left = "  " + "".join(map(str.ljust, cells, widths))
        yield textwrap.fill(text, WIDTH, initial_indent=left, subsequent_indent=" " * len(left))


def _invocation(action: argparse.Action) -> str:
    """``-o, --output FORMAT``, or the name of an argument."""
    if not action.option_strings:
        return _name(action)
    value = "" if action.nargs == 0 else f" {_metavar(action)}"
    return ", ".join(action.option_strings) + value


def _name(action: argparse.Action) -> str:
    return action.option_strings[-1] if action.option_strings else _metavar(action)


def _metavar(action: argparse.Action) -> str:
    return str(action.metavar or action.dest.upper())


def _listed(words: list[str]) -> str:
    return ", ".join(words[:-1]) + f" or {words[-1]}" if len(words) > 1 else words[0]
