"""Reads the questions that `list import` prints, and picks the answers that are true."""

import re
import shlex
from typing import NamedTuple

_FLAG = r"""--(?:column|word|dates)[ =](?:"[^"]*"|'[^']*'|[^\s,;:)"'])+|--deny|--encoding"""
_PROPOSAL = re.compile(rf"(?:{_FLAG})(?: (?:{_FLAG}))*")
_QUESTIONS = re.compile(r"^parkingd-ctl: (?!warning).*\n((?:  .*\n)+)", re.M)
_PLACEHOLDERS = ("FIELD", "COLUMN", "")


class Flag(NamedTuple):
    name: str
    value: str = ""

    def __str__(self):
        return f"--{self.name}={self.value}" if self.value else f"--{self.name}"

    @property
    def column(self):
        return self.value.partition("=")[2].casefold() if self.name == "column" else None

    def fits(self, fact):
        """Whether this flag is that one, apart from case and placeholders."""
        if self.name == "word":
            return str(self).casefold() == str(fact).casefold()
        parts = zip(self.value.partition("="), fact.value.partition("="), strict=True)
        is_same = all(a in _PLACEHOLDERS or a.casefold() == b.casefold() for a, b in parts)
        return self.name == fact.name and is_same


class Question(NamedTuple):
    text: str
    proposals: list[list[Flag]]
    column: str | None = None

    def true_answer(self, facts):
        """The first proposal that consists of these true flags, with its placeholders filled."""
        for flags in self.proposals:
            found = [next(filter(it.fits, facts), None) for it in flags]
            if all(found):
                return found
        return []


def questions_in(messages):
    return [_question(it.strip()) for it in "".join(_QUESTIONS.findall(messages)).splitlines()]


def add_new(given, flags):
    """Adds those of these flags that are new. A column gets only one answer."""
    for flag in flags:
        if not any(it == flag or (it.column and it.column == flag.column) for it in given):
            given.append(flag)


def _question(line):
    proposals = [list(map(_typed, re.findall(_FLAG, it))) for it in _PROPOSAL.findall(line)]
    column = next(iter(re.findall(r"the column '(.*?)'", line)), None)
    if line.endswith("give it the field ignore"):
        proposals.append([Flag("column", f"ignore={column}")])
    return Question(line, proposals, column)


def _typed(printed):
    """The flag as a shell reads it."""
    name, _, value = "=".join(shlex.split(printed)).removeprefix("--").partition("=")
    return Flag(name, value)
