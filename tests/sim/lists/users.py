"""Users who know what their file means, but use only what the product proposes.

A refusal's only proposal is followed blindly. Among several, the user takes a true one. In the
table of columns, the user notices only a column that is not used although it shows a value, and
plates that are taken for tags or the reverse. Any other misreading stays, and is a fault.
"""

import io
import re
import shlex
from base64 import b64encode
from contextlib import redirect_stderr, redirect_stdout
from typing import NamedTuple
from unittest.mock import patch

from parkingd.cli.ctl import main
from parkingd.cli.session.ctl_session import Session
from parkingd.errors import UsageError
from parkingd.web.api.list_preview import list_preview

GROUP = "residents"
ROUNDS_MAX = 12

_FLAG = r"""--(?:column|word|dates)[ =](?:"[^"]*"|'[^']*'|[^\s,;:)"'])+|--deny"""
_PROPOSAL = re.compile(rf"(?:{_FLAG})(?: (?:{_FLAG}))*")
_TABLE_LINE = re.compile(r"^    (?:column (\d+).*?|(.+?)), (?:not used|as (\w+))(?:: (.*))?$", re.M)
_CARS = ("plate", "tag")
_EXIT_USAGE = 2


class Flag(NamedTuple):
    name: str
    value: str = ""


class Ending(NamedTuple):
    refusal: str = ""
    """The last message, if the file was refused as a whole."""
    reported: frozenset[int] = frozenset()
    """The lines that were left out."""
    has_failed: bool = False
    """Whether they count as errors."""


class User:
    def __init__(self, kept, node, replaces):
        self.kept, self.node, self.replaces = kept, node, replaces
        self.flags: list[Flag] = []
        self.transcript: list[str] = []

    def is_true(self, flag):
        left, _, right = flag.value.partition("=")
        match flag.name:
            case "column":
                meaning = self.kept.meaning_of(right)
                if meaning == "holder":  # It may be left out, but gets only one answer.
                    others = (it.value for it in self.flags if it != flag)
                    is_open = not any(it.endswith(f"={right}") for it in others)
                    return is_open and left in ("holder", "ignore")
                return left == self._field_of(right)
            case "word":
                return self.kept.words.get(left) == right
        return flag == ("dates", self.kept.date_order)

    def _field_of(self, column):
        meaning = self.kept.meaning_of(column)
        yes_blocks = "deny" in map(self.kept.words.get, ("yes", "ja", "x"))
        return "blocked" if meaning == "access" and yes_blocks else meaning

    def correct(self, table):
        """Corrects one line of the table: a column, its meaning, and whether it shows a value.
        Returns whether there was one to correct."""
        for column, meaning, has_value in table:
            field = self._field_of(column)
            is_noticed = meaning == "ignore" or {meaning, field} == set(_CARS)
            if has_value and is_noticed and field != meaning:
                others = [name for name, it, _ in table if it == field]
                if self.follow([[Flag("column", f"{field}={it}") for it in (*others, column)]]):
                    return True
        return False

    def follow(self, proposals, *, is_refused=False):
        """Takes one of these lists of flags. Returns whether there was one to take."""
        is_blind = is_refused and len(proposals) == 1
        for flags in proposals:
            new = [it for it in flags if it not in self.flags]
            if new and (is_blind or all(map(self.is_true, flags))):
                self.flags += new
                return True
        return False


class ShellUser(User):
    """Repeats a dry run until its table is right, and then imports."""

    def imports(self, file):
        for _ in range(ROUNDS_MAX):
            status, said = self._run(file, "--dry-run")
            questions = said.partition("  the columns")[0] if status == _EXIT_USAGE else ""
            is_answered = self.follow(self._proposals(questions), is_refused=True)
            if not (is_answered or (not questions and self.correct(self._table(said)))):
                break
        status, said = self._run(file)
        if status == _EXIT_USAGE:
            return Ending(said)
        lines = re.findall(rf"{file.name}:(\d+): (?!skipped)", said)
        return Ending(reported=frozenset(map(int, lines if status else ())), has_failed=status != 0)

    def _run(self, file, *more):
        words = [f"--{name}={value}" if value else f"--{name}" for name, value in self.flags]
        words += ["--replace", *more] if self.replaces else more
        with (
            patch.object(Session, "call", self.node.call),
            redirect_stdout(io.StringIO()),
            redirect_stderr(io.StringIO()) as err,
        ):
            status = main(["list", "import", str(file), "--group", GROUP, *words])
        self.transcript += [f"$ {shlex.join(words)}", f"{err.getvalue()}status {status}"]
        return status, err.getvalue()

    def _table(self, said):
        return [
            (number or name, meaning or "ignore", not re.fullmatch(r"(\(empty\) \d+)?", values))
            for number, name, meaning, values in _TABLE_LINE.findall(said)
        ]

    def _proposals(self, said):
        return [
            [flag for it in re.findall(_FLAG, text) for flag in self._typed(it)]
            for text in dict.fromkeys(_PROPOSAL.findall(said))
        ]

    def _typed(self, printed):
        """The flag as a shell reads it. For the placeholder, one for each column that it fits."""
        name, _, value = "=".join(shlex.split(printed)).removeprefix("--").partition("=")
        fitting = [
            Flag(name, f"{it.meaning}={it.name or number}")
            for number, it in enumerate(self.kept.columns, 1)
            if value == f"{it.meaning}=COLUMN"
        ]
        return fitting or [Flag(name, value)]


class OfficeUser(User):
    """Answers the questions, corrects the columns in the table, and confirms."""

    def imports(self, file):
        for _ in range(ROUNDS_MAX):
            try:
                preview = self._preview(file)
            except UsageError as error:
                self.transcript.append(f"{error}; {error.hint}")
                orders = [[Flag("dates", it)] for it in re.findall(r"\w+-first", error.hint)]
                if not self.follow(orders, is_refused=True):
                    return Ending(str(error))
                continue
            if question := preview["question"]:
                if not self.follow([[_flag_of(it)] for it in question["answers"]], is_refused=True):
                    return Ending(question["reason"])
            elif not self.correct(self._table(preview)):
                return self._confirm(preview)
        return Ending("the questions do not end")

    def _preview(self, file):
        self.transcript.append(f"> {[it.value for it in self.flags]}")
        dates, columns, words = (
            "\n".join(it.value for it in self.flags if it.name == name) or None
            for name in ("dates", "column", "word")
        )
        content = b64encode(file.read_bytes()).decode()
        preview = list_preview(
            self.node.call, content, file.name, GROUP, dates, columns, words, False, self.replaces
        )
        shown = ("question", "table", "warnings", "left_out")
        self.transcript += [f"{it}: {preview[it]}" for it in shown if preview[it]]
        return preview

    def _table(self, preview):
        return [
            (it["column"], it["meaning"], any(cell["value"] for cell in it["values"]))
            for it in preview["table"]["columns"]
        ]

    def _confirm(self, preview):
        if rows := list(preview["items"]):
            assert self.node.http("list_rows", rows=rows)["failed"] == []
        return Ending(reported=frozenset(it["line"] for it in preview["left_out"]))


def _flag_of(answer):
    if answer["column"]:
        return Flag("column", f"{answer['meaning']}={answer['column']}")
    return Flag("word", f"{answer['word']}={answer['meaning']}")
