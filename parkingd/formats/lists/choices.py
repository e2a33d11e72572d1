"""The flags ``--column``, ``--word`` and ``--dates``, and the refusals that ask for them.

A reader that cannot tell what a decisive column or word means does not guess. It refuses the whole
list, and its hint has the flags that settle the question, quoted for a shell.
"""

import re
import shlex
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from parkingd.errors import UsageError

if TYPE_CHECKING:  # Every command loads this module, and dataclasses are slow to load.
    from parkingd.protocol.api.list_table import ListTable

DAY_FIRST: Final = "day-first"
MONTH_FIRST: Final = "month-first"
DATE_ORDERS: Final = (DAY_FIRST, MONTH_FIRST)
"""The values of --dates."""

IGNORE: Final = "ignore"
"""The value with which ``--column`` skips a column, and ``--word`` skips the rows that have a
word."""
JOINED: Final = {"holder": " ", "reason": ", "}
"""The fields whose cells in several columns become one text, and what joins them."""
FEW_WORDS_MAX: Final = 12
"""A column with more distinct words is free text. A question shows this many."""

_NEEDS_NO_ESCAPE: Final = re.compile(r'[^"$`\\!]*')


class Vocabulary(NamedTuple):
    """The fields that ``--column`` and the meanings that ``--word`` accept in one command, besides
    `IGNORE`."""

    fields: tuple[str, ...]
    meanings: tuple[str, ...]
    repeatable: tuple[str, ...] = ()
    """The fields that may have several columns."""


CARS: Final = Vocabulary(
    ("plate", "region", "gate", "date", "time", "exit-gate", "exit-date", "exit-time", "direction"),
    ("in", "out"),
)
KNOWN_PLATES: Final = Vocabulary(
    (
        *("plate", "tag", "region", "access", "blocked", "group", "reason"),
        *("from", "until", "days", "hours", "zone", "permit", "holder"),
    ),
    ("allow", "deny"),
    ("plate", "tag", "region", "access", "blocked", "from", "until", *JOINED),
)


class Choices(NamedTuple):
    """The user's choices. They override what a reader would detect."""

    columns: tuple[tuple[str, str], ...] = ()
    """The field and the column of each ``--column``. A column is given by its name, or by its
    number from 1."""
    words: tuple[tuple[str, str], ...] = ()
    """The word and the meaning of each ``--word``."""

    @classmethod
    def parse(cls, columns: Iterable[str], words: Iterable[str], known: Vocabulary) -> Choices:
        """The values of all ``--column`` and ``--word`` flags. Raises UsageError."""
        chosen: list[tuple[str, str]] = []
        for text in columns:
            field, _, column = text.partition("=")
            field, column = re.sub("[_ ]", "-", folded(field)), column.strip()
            field = {"note": "reason", "name": "holder"}.get(field, field)
            if field not in (*known.fields, IGNORE) or not column:
                raise UsageError(
                    f"--column takes FIELD=COLUMN, not {text!r}",
                    f"the fields are {', '.join(known.fields)} and {IGNORE},"
                    f" as in {column_flag('plate', 'Plate No.')}",
                )
            for other, name in chosen:
                is_repeatable = other == field and field in known.repeatable
                if not is_repeatable and (other == field != IGNORE) != (
                    folded(name) == folded(column)
                ):
                    raise UsageError(
                        f"{column_flag(field, column)} contradicts {column_flag(other, name)}",
                        "give each field one column, and each column one field",
                    )
            chosen += [] if (field, column) in chosen else [(field, column)]
        meanings: dict[str, str] = {}
        for text in words:
            word, mark, meaning = map(folded, text.rpartition("="))
            if meaning not in (*known.meanings, IGNORE) or not mark:
                raise UsageError(
                    f"--word takes WORD=MEANING, not {text!r}",
                    f"the meanings are {', '.join(known.meanings)} and {IGNORE},"
                    f" as in {word_flag('01', known.meanings[0])}",
                )
            if meanings.setdefault(word, meaning) != meaning:
                raise UsageError(f"--word gives {word!r} two meanings", "give each word one")
        return cls(tuple(chosen), tuple(meanings.items()))

    @property
    def column_names(self) -> set[str]:
        """The `folded` names of the columns that are not chosen by number."""
        return {folded(column) for _, column in self.columns if not column.isdecimal()}

    def fields(self, names: Sequence[str]) -> dict[int, str]:
        """The chosen field, or `IGNORE`, by column index. Omits columns that ``names`` lacks."""
        found = ((_index_of(column, names), field) for field, column in self.columns)
        return {index: field for index, field in found if index is not None}

    def require_columns(self, names: Sequence[str]) -> None:
        """Raises UsageError if a chosen column is not among these."""
        for field, column in self.columns:
            if _index_of(column, names) is None:
                raise UsageError(
                    f"{column_flag(field, column)}: the file has no such column",
                    f"give a number from 1 to {len(names)}, or one of: "
                    + ", ".join(filter(None, names)),
                )

    def meaning(self, cell: str) -> str | None:
        """The chosen meaning of this word; None if there is none."""
        return dict(self.words).get(folded(cell))


NO_CHOICES: Final = Choices()


def folded(text: str) -> str:
    """The text without case and surplus white space."""
    return " ".join(text.casefold().split())


def _index_of(column: str, names: Sequence[str]) -> int | None:
    known = list(map(folded, names))
    if column.isdecimal() and len(column) < 6 and 1 <= int(column) <= len(names):
        return int(column) - 1
    return known.index(folded(column)) if folded(column) in known else None


def references(names: Sequence[str]) -> list[str]:
    """How ``--column`` names each column: by its number, if its name would mean another or none."""
    first_places = {folded(name): place for place, name in reversed(list(enumerate(names)))}
    return [
        name
        if name and first_places[folded(name)] == place and not name.isdecimal()
        else str(place + 1)
        for place, name in enumerate(names)
    ]


def column_flag(field: str, column: str) -> str:
    """The flag that reads this column as this field."""
    return f"--column {field}={_quoted(column)}"


def word_flag(word: str, meaning: str) -> str:
    """The flag that gives this word this meaning."""
    return f"--word{'=' if word.startswith('-') else ' '}{_quoted(word)}={meaning}"


def _quoted(text: str) -> str:
    quoted = shlex.quote(text)
    return f'"{text}"' if quoted != text and _NEEDS_NO_ESCAPE.fullmatch(text) else quoted


class Answer(NamedTuple):
    """One possible answer to the question of what an unclear column or word means."""

    column: str | None
    word: str | None
    """The unclear word; None if the answer is about a column."""
    meaning: str
    """The field of the column, or the meaning of the word."""
    example: str = ""
    """A sample cell, to identify a column that has no name."""


class ShownColumn(NamedTuple):
    """A column of a file, for a user who may give it another meaning."""

    column: str
    """The column as ``--column`` names it."""
    name: str
    meaning: str
    example: str
    has_statuses: bool
    """Whether its cells are about access, and not free text."""


class RefusedList(UsageError):
    """The refusal of a list, with its columns as far as they are understood."""

    header: Sequence[ShownColumn] = ()
    table: ListTable | None = None


class UnclearList(RefusedList):
    """A refusal with the possible answers, for a caller that can ask its user."""

    def __init__(
        self, message: str, hint: str, answers: Iterable[Answer], column: str | None = None
    ) -> None:
        super().__init__(message, hint)
        self.answers = tuple(answers)
        self.column = column
        """The column of the unclear word, if the question is about one."""


def unclear_column(column: str, why: str, *fields: str) -> UnclearList:
    """The refusal of a list with a column that may be one of these fields. ``why`` continues a
    sentence about the column."""
    flags = " or ".join(column_flag(field, column) for field in fields)
    reading = f"{flags} to read it, or " if fields else ""
    return UnclearList(
        f"the column {column!r} {why}",
        f"add {reading}{column_flag(IGNORE, column)} to leave it out",
        (Answer(column, None, field) for field in (*fields, IGNORE)),
    )


def unclear_words(
    column: str, lines: dict[str, int], known: Vocabulary, *, is_chosen: bool = False
) -> UnclearList:
    """The refusal of a list with unknown words in a decisive column. ``lines``: the first line of
    each word. ``is_chosen``: the column has a flag, so it cannot get another."""
    words = list(lines)[:FEW_WORDS_MAX]
    shown = ", ".join(f"{word[:60]!r} (line {lines[word]})" for word in words)
    shown += f" and {len(lines) - len(words)} more" if len(lines) > len(words) else ""
    flags = " or ".join(word_flag(words[0], meaning) for meaning in known.meanings)
    answers = [Answer(None, words[0], meaning) for meaning in (*known.meanings, IGNORE)]
    hint = f"say what each word means, as in {flags} (={IGNORE} skips its rows)"
    if not is_chosen:
        hint += f", or leave the column out with {column_flag(IGNORE, column)}"
        answers.append(Answer(column, None, IGNORE))
    meanings = " nor ".join(known.meanings)
    reason = f"the column {column!r} has words that are neither {meanings}: {shown}"
    return UnclearList(reason, hint, answers, column)


def no_plate_column(cells: Sequence[str]) -> str:
    """The reason for refusing a list whose cars are not found. ``cells``: its first line."""
    return f"no plate column among: {', '.join(filter(None, cells))[:300]}"
