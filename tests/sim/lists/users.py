"""Users who know what their file means, but use only what the product proposes.

A refusal's only proposal is followed blindly. Among several, the user takes a true one. A warning
leaves the choice of doing nothing, so its proposal is followed only if it is true.
"""

from __future__ import annotations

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
                if meaning == "access":
                    yes_blocks = "deny" in map(self.kept.words.get, ("yes", "ja", "x"))
                    return left == ("blocked" if yes_blocks else "access")
                return left == meaning
            case "word":
                return self.kept.words.get(left) == right
        return flag == ("dates", self.kept.date_order)

    def follow(self, proposals, *, is_refused):
        """Takes one of these lists of flags. Returns whether there was one to take."""
        is_blind = is_refused and len(proposals) == 1
        for flags in proposals:
            new = [it for it in flags if it not in self.flags]
            if new and (is_blind or all(map(self.is_true, flags))):
                self.flags += new
                return True
        return False


class ShellUser(User):
    """Repeats a dry run until it has no more advice, and then imports."""

    def imports(self, file):
        for _ in range(ROUNDS_MAX):
            status, said = self._run(file, "--dry-run")
            if not self.follow(self._proposals(said), is_refused=status == _EXIT_USAGE):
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
    """Answers the questions, corrects the columns that the preview offers, and confirms."""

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
            if question := preview["question"] or next(iter(preview.get("doubts", ())), None):
                proposals = [[_flag_of(it)] for it in question["answers"]]
                # The lists of meanings are below a doubt too.
                offers = [] if preview["question"] else self._offers(preview)
                is_settled = offers and self.follow([*proposals, *offers], is_refused=False)
                if not (is_settled or self.follow(proposals, is_refused=True)):
                    return Ending(question["reason"])
            elif not self.follow(self._offers(preview), is_refused=False):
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
        shown = ("question", "columns", "warnings", "left_out")
        self.transcript += [f"{it}: {preview[it]}" for it in shown if preview[it]]
        return preview

    def _offers(self, preview):
        if "header" in preview:  # Version 0.5.0 offers only the unused columns.
            meanings = {it["column"]: it["meaning"] for it in preview["header"]}
            cars = {name: use for name, use in meanings.items() if use in ("plate", "tag")}
            return [
                [Flag("column", f"{field}={it}") for it, field in (cars | {name: use}).items()]
                for name, meaning in meanings.items()
                for use in ("plate", "tag", "access")
                if use != meaning
            ]
        cars = [Flag("column", f"{use}={name}") for name, use in preview["car_columns"].items()]
        return [
            [*cars, Flag("column", f"{use}={name}")]
            for name in preview["offered"]
            for use in ("plate", "tag")
        ]

    def _confirm(self, preview):
        for removal in preview["removals"]:
            self.node.http("list_remove", **removal)
        if rows := list(preview["items"]):
            assert self.node.http("list_rows", rows=rows)["failed"] == []
        return Ending(reported=frozenset(it["line"] for it in preview["left_out"]))


def _flag_of(answer):
    if answer["column"]:
        return Flag("column", f"{answer['meaning']}={answer['column']}")
    return Flag("word", f"{answer['word']}={answer['meaning']}")
