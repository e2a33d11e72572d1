"""Users who know what their file means, but use only what the product proposes.

A question's only proposal is pasted blindly. Among several, the user takes a true one. In the
summary of the columns, the user notices only a column of the list that is not used, and plates
that are taken for tags or the reverse. Any other misreading stays, and is a fault.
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
from tests.sim.lists.advice import Flag, Question, add_new, questions_in

GROUP = "residents"
ROUNDS_MAX = 12

_CARS = ("plate", "tag")
_EXIT_USAGE = 2


class Ending(NamedTuple):
    """What one run has said."""

    refusal: str = ""
    """The message, if the file was refused as a whole."""
    failed: frozenset[int] = frozenset()
    """The lines that were left out as errors."""
    questions: tuple[Question, ...] = ()
    fields: tuple[tuple[str, str], ...] = ()
    """Each column, and what it is read as."""


class User:
    """A subclass has ``run(node, is_dry)``, which imports with the flags so far."""

    def __init__(self, kept, file, replaces):
        self.kept, self.file, self.replaces = kept, file, replaces
        self.flags: list[Flag] = []
        self.transcript: list[str] = []

    def rounds(self, node):
        """Repeats a dry run while it leads to new flags. Yields before each one."""
        for _ in range(ROUNDS_MAX):
            yield
            count, ending = len(self.flags), self.run(node, is_dry=True)
            self._answer(ending.questions)
            if len(self.flags) == count:
                self._correct(ending.fields)
            if len(self.flags) == count:
                return

    def _answer(self, questions):
        for it in questions:
            only = it.proposals[0] if len(it.proposals) == 1 else []
            add_new(self.flags, it.true_answer(self.kept.facts) or only)

    def _correct(self, fields):
        for column, read_as in fields:
            facts = filter(Flag("column", f"FIELD={column}").fits, self.kept.facts)
            field = next((it.value.partition("=")[0] for it in facts), read_as)
            if field != read_as and (read_as == "ignore" or {read_as, field} == set(_CARS)):
                columns = [*(name for name, it in fields if it == field), column]
                add_new(self.flags, (Flag("column", f"{field}={it}") for it in columns))


class ShellUser(User):
    def run(self, node, is_dry):
        words = [*map(str, self.flags), *["--replace"] * self.replaces, *["--dry-run"] * is_dry]
        with (
            patch.object(Session, "call", node.call),
            redirect_stdout(io.StringIO()),
            redirect_stderr(io.StringIO()) as err,
        ):
            status = main(["list", "import", str(self.file), "--group", GROUP, *words])
        said = err.getvalue()
        self.transcript += [f"$ {shlex.join(words)}", f"{said}status {status}"] * is_dry
        if status == _EXIT_USAGE:
            return Ending(said, questions=tuple(questions_in(said)))
        lines = re.findall(rf"{self.file.name}:(\d+): (?!skipped)", said) if status else ()
        read = re.findall(r"(\w+) from '(.*?)'", said.splitlines()[1])
        read += [("ignore", it) for it in re.findall(r"(?m)^  not used: (.*)", said)]
        fields = tuple((it, field) for field, names in read for it in names.split(", "))
        return Ending("", frozenset(map(int, lines)), tuple(questions_in(said)), fields)


class OfficeUser(User):
    """Answers one question at a time."""

    def run(self, node, is_dry):
        self.transcript += [f"> {[it.value for it in self.flags]}"] * is_dry
        try:
            preview = self._preview(node)
        except UsageError as error:
            self.transcript.append(f"{error}; {error.hint}")
            return Ending(str(error))
        shown = ("questions", "header", "warnings", "left_out")
        self.transcript += [f"{it}: {preview[it]}" for it in shown if preview[it] and is_dry]
        questions = tuple(
            Question(it["reason"], [_flags_of(**one) for one in it["answers"]])
            for it in preview["questions"]
        )
        if preview["question"]:
            return Ending("; ".join(it.text for it in questions), questions=questions)
        if not is_dry and (rows := list(preview["items"])):
            assert node.http("list_rows", rows=rows)["failed"] == []
        failed = (it["line"] for it in preview["left_out"] if it["reason"] != "the row has no car")
        fields = tuple((it["column"], it["meaning"]) for it in preview["header"] if it["example"])
        return Ending("", frozenset(failed), questions, fields)

    def _answer(self, questions):
        count = len(self.flags)
        for question in questions:
            if len(self.flags) == count:
                super()._answer([question])

    def _preview(self, node):
        dates, columns, words = (
            "\n".join(it.value for it in self.flags if it.name == name) or None
            for name in ("dates", "column", "word")
        )
        content, name = b64encode(self.file.read_bytes()).decode(), self.file.name
        return list_preview(
            node.call, content, name, GROUP, dates, columns, words, False, self.replaces
        )


def _flags_of(option, column, word, meaning, others):
    if option == "column":
        return [Flag(option, f"{meaning}={it}") for it in (*others, column)]
    return [Flag(option, f"{word}={meaning}" if option == "word" else meaning)]
