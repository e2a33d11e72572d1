"""The flags ``--column``, ``--word`` and ``--dates``, which say what a file means."""

import re
import shlex
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from parkingd.errors import UsageError

DAY_FIRST: Final = "day-first"
MONTH_FIRST: Final = "month-first"
DATE_ORDERS: Final = (DAY_FIRST, MONTH_FIRST)
"""The values of --dates."""
CODE_PAGES: Final = (
    "cp1252", "cp1250", "cp1251", "cp1253", "cp1254", "cp1255", "cp1256", "cp932", "gb18030",
    "cp949", "cp950",
)  # fmt: skip
"""The Windows code pages for Western and Central Europe, Cyrillic, Greek, Turkish, Hebrew, Arabic,
Japanese, Chinese, Korean and traditional Chinese."""

IGNORE: Final = "ignore"
"""The value with which ``--column`` skips a column, and ``--word`` skips the rows that have a
word."""
JOINED: Final = {"holder": " ", "reason": ", "}
"""The fields whose cells in several columns become one text, and what joins them."""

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
        found = ((index_of(column, names), field) for field, column in self.columns)
        return {index: field for index, field in found if index is not None}

    def meaning(self, cell: str) -> str | None:
        """The chosen meaning of this word; None if there is none."""
        return dict(self.words).get(folded(cell))


NO_CHOICES: Final = Choices()


def folded(text: str) -> str:
    """The text without case and surplus white space."""
    return " ".join(text.casefold().split())


def index_of(column: str, names: Sequence[str]) -> int | None:
    """The index of the column with this name or number; None if there is none."""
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
