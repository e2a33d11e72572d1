"""The questions about what a reader does not understand, and the flags that answer them.

A question about a column refuses the file. A question about a cell fails only its rows.

Invariant: an answer contradicts no flag that is given. People paste what a message proposes, so
the text has ``--column ignore=`` as a complete flag only if the column shows no sign of a limit.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from parkingd.core.remarks import Coded
from parkingd.errors import UsageError
from parkingd.formats.documents.document_values import Document
from parkingd.formats.lists.choices import (
    CODE_PAGES,
    DATE_ORDERS,
    IGNORE,
    Vocabulary,
    column_flag,
    word_flag,
)
from parkingd.formats.lists.column_names import CAR_FIELDS, HARMLESS
from parkingd.formats.lists.header import has_car
from parkingd.formats.lists.known_cells import looks_like_tag
from parkingd.formats.lists.plate_cells import shown_cell, tidy
from parkingd.formats.lists.records import ITEMS_SHOWN_MAX, BadRow, shortened
from parkingd.formats.lists.table import Column, Table
from parkingd.formats.lists.words import YES_AND_NO, limit_in, plain

WORDS_ASKED_MAX: Final = 50
"""The maximum number of questions about the cells of one column."""

_VALUES_SHOWN_MAX: Final = 6
_SAMPLE_MAX: Final = 200
_FEW_VALUES_MAX: Final = 12
"""A column with more different texts than this is not a column of statuses."""
_DATE_OR_TIME: Final = re.compile(r"(?:19|20)\d\d(?:[01]\d[0-3]\d)?\b|\d:\d\d|\d[./-]\d+[./-]\d")


class AnswerFlag(NamedTuple):
    """A flag that answers a question."""

    option: str
    """``column``, ``word``, ``dates``, ``encoding`` or ``deny``."""
    subject: str = ""
    """The column or the word."""
    meaning: str = ""
    """The field of the column, the meaning of the word, or the value of the option."""
    others: tuple[str, ...] = ()
    """The columns that have this field already. They would lose it unless they are chosen too."""

    @property
    def flags(self) -> str:
        """The answer as a shell reads it."""
        if self.option == "column":
            return " ".join(column_flag(self.meaning, it) for it in (*self.others, self.subject))
        if self.option == "word":
            return word_flag(self.subject, self.meaning)
        return f"--{self.option} {self.meaning}".strip()

    def document(self) -> Document:
        """The answer as `ListAnswer`."""
        subjects = {it: self.subject if it == self.option else None for it in ("column", "word")}
        return {
            "option": self.option,
            **subjects,
            "meaning": self.meaning,
            "others": [*self.others],
        }


class Question(NamedTuple):
    """Something that the user must settle."""

    kind: str
    """``cars``, ``column``, ``blocks``, ``word``, ``mark``, ``dates``, ``encoding`` or ``gate``."""
    reason: str
    advice: str
    answers: tuple[AnswerFlag, ...] = ()
    column: str | None = None
    values: tuple[str, ...] = ()
    """The word, or the rarest cells of the column."""


class Unclear(ValueError):
    """A row that is not understood."""

    def __init__(self, *questions: Question) -> None:
        super().__init__("; ".join(it.reason for it in questions))
        self.questions = questions


class FileQuestions:
    """The open questions about one file."""

    def __init__(self) -> None:
        self.lines: dict[Question, list[int]] = {}
        """The first lines that each question concerns; none if it refuses the file."""
        self.row_counts: Counter[Question] = Counter()
        self._column_counts: Counter[str | None] = Counter()

    def add(self, question: Question, line: int | None = None) -> None:
        """Ask about the whole file, or about one more row."""
        if question not in self.lines:
            self._column_counts[question.column] += 1
            if line and self._column_counts[question.column] > WORDS_ASKED_MAX:
                return
        lines = self.lines.setdefault(question, [])
        if line:
            self.row_counts[question] += 1
            lines += [line] if len(lines) < ITEMS_SHOWN_MAX else []

    def failed_row(self, table: Table, line: int, plate: str, *errors: ValueError) -> BadRow:
        """The row with this plate and the first of these errors. All their questions are added."""
        for error in errors:
            for question in error.questions if isinstance(error, Unclear) else ():
                self.add(question, line)
        reason, plate = str(errors[0]), shown_cell(plate)
        if isinstance(errors[0], Unclear):
            reason = Coded(f"{plate}: {reason}", "row_unclear", plate=plate)
        return table.failure(line, reason)

    def forget_rows(self) -> None:
        """Keep only the questions about the whole file, before its rows are read again."""
        self.lines = {it: lines for it, lines in self.lines.items() if not lines}
        self.row_counts.clear()
        self._column_counts.clear()

    @property
    def refuse_file(self) -> bool:
        """Whether a question concerns the whole file."""
        return not all(self.lines.values())

    def documents(self) -> list[Document]:
        """The questions as `ListQuestion`."""
        return [
            it._asdict()
            | {"advice": it.advice or either(it.answers[-1:]), "values": list(it.values)}
            | {"answers": [one.document() for one in it.answers]}
            | {"lines": lines, "row_count": self.row_counts[it]}
            for it, lines in self.lines.items()
        ]

    def text(self) -> list[str]:
        """One line for each question, and one with all flags that are safe to paste."""
        lines, harmless = [], []
        for it, numbers in self.lines.items():
            where = f" (line {shortened(numbers, self.row_counts[it])})" if numbers else ""
            lines.append(f"{it.reason}{where}" + (f": {it.advice}" if it.advice else ""))
            harmless += [] if it.advice else [column_flag(IGNORE, it.column or "")]
        if harmless:
            lines.append(f"if these columns limit no car, add {' '.join(harmless)}")
        return lines


class RefusedList(UsageError):
    """The refusal of a file that is not understood."""

    def __init__(self, questions: FileQuestions, tables: Sequence[Table]) -> None:
        reason = "the file is not understood, so nothing was changed"
        super().__init__(reason, "\n".join(questions.text()))
        self.questions, self.tables = questions, tables


def about_cars(table: Table, flags: Vocabulary) -> Question:
    """The question which column has the cars. The likely ones come first."""
    columns = [it for it in table.having(None, HARMLESS) if it.filled and not it.is_chosen]
    likely = [it for it in columns if has_car(it.filled[:_SAMPLE_MAX])] or columns
    likely.sort(key=lambda it: (it.field is not None, may_be_tags(it)))
    answers = tuple(
        AnswerFlag("column", it.label, field)
        for it in likely[:ITEMS_SHOWN_MAX]
        for field in CAR_FIELDS
        if field in flags.fields and (field == "plate" or may_be_tags(it))
    )
    names = ", ".join(
        it.name or "".join(it.filled[:1]) for it in table.columns if it.field != IGNORE
    )
    where = f" of the sheet {table.sheet!r}" if table.sheet else ""
    answers += (AnswerFlag("word", table.sheet, IGNORE),) if table.sheet else ()
    advice = either(answers) if answers else f"add {column_flag('plate', 'COLUMN')}"
    return Question("cars", f"no plate column{where} among: {tidy(names)[:300]}", advice, answers)


def about_column(table: Table, column: Column, flags: Vocabulary) -> Question:
    """The question about a column with an unknown name. Only its advice depends on the values."""
    rare = column.values.most_common()[::-1][:_VALUES_SHOWN_MAX]
    values = tuple(shown_cell(it) for it, _ in rare)
    shown = ", ".join(f"{shown_cell(it)!r} ({count})" for it, count in rare)
    reason = f"the column {column.label!r} is not understood; it has {shown}"
    taken = {it.field for it in table.columns if it.is_chosen} - set(flags.repeatable)
    likely = [it for it in _likely_fields(column) if it in flags.fields and it not in taken]
    answers = [
        AnswerFlag(
            "column", column.label, it, _labels(table.having(it)) if it in CAR_FIELDS else ()
        )
        for it in likely
    ]
    advice = ""
    if _may_limit(column):
        yes = {"access": " if yes lets a car in", "blocked": " if yes blocks it"}
        notes = yes if YES_AND_NO & set(map(plain, column.values)) else {}
        choices = ", or ".join(it.flags + notes.get(it.meaning, "") for it in answers)
        advice = f"add {choices or column_flag('FIELD', column.label)}"
        advice += f"; if it limits no car, give it the field {IGNORE}"
    answers.append(AnswerFlag("column", column.label, IGNORE))
    return Question("column", reason, advice, tuple(answers), column.label, values)


def about_word(column: Column, cell: str, meanings: Sequence[str], *fields: str) -> Question:
    """The question about a cell. ``fields``: those with which its column takes any text."""
    word = tidy(cell)
    answers = [AnswerFlag("column", column.label, it) for it in fields if not column.is_chosen]
    words = [AnswerFlag("word", word, it) for it in (*meanings, IGNORE) if meanings]
    answers = words + answers if limit_in(word) else answers + words
    advice = either(answers)
    if not column.is_chosen:
        advice += f"; if the column limits no car, give it the field {IGNORE}"
        answers.append(AnswerFlag("column", column.label, IGNORE))
    what = repr(shown_cell(word)) if word else "an empty cell"
    reason = f"{what} in the column {column.label!r} is not understood"
    return Question("word", reason, advice, tuple(answers), column.label, (word,))


def about_surplus(table: Table, cells: Sequence[str]) -> Iterator[Question]:
    """The questions about these cells beyond the last column. A separator in a text may have
    moved the other cells too."""
    for number, cell in enumerate(cells, len(table.columns) + 1):
        if cell:
            reason = f"the header has no name for the cell in column {number}"
            advice = "correct the row, or give that column a field with --column"
            answers = (AnswerFlag("column", str(number), IGNORE),)
            yield Question("column", reason, advice, answers, str(number))


def about_dates(example: str) -> Question:
    """The question about the order of day and month."""
    answers = tuple(AnswerFlag("dates", "", it) for it in DATE_ORDERS)
    reason = f"no date shows whether the day or the month comes first, as in {shown_cell(example)}"
    return Question("dates", reason, either(answers), answers, None, (shown_cell(example),))


def about_encoding(guess: str) -> Question:
    """The question about letters from a guessed code page."""
    answers = tuple(AnswerFlag("encoding", "", it) for it in sorted(CODE_PAGES, key=guess.__ne__))
    advice = f"add --encoding with the file's code page, which may be {answers[0].meaning}"
    return Question("encoding", "the encoding of some letters is uncertain", advice, answers)


def may_be_tags(column: Column) -> bool:
    """Whether the column may hold radio tags: at least half of its first values are valid as
    tags."""
    sample = column.filled[:_SAMPLE_MAX]
    return 2 * sum(map(looks_like_tag, sample)) >= len(sample)


def _likely_fields(column: Column) -> list[str]:
    """The fields, of either kind of list, that this column's values would fit."""
    sample = column.filled[:_SAMPLE_MAX]
    fields = [] if sample else ["until", "from", "access", "blocked"]
    if any(map(_DATE_OR_TIME.search, sample)):
        fields += ["until", "from", "time", "exit-time"]
        fields += ["hours"] if any(re.search(r":\d\d ?- ?\d", it) for it in sample) else []
    if has_car(sample):
        fields += ["plate", "tag"] if may_be_tags(column) else ["plate"]
    if any(plain(it) in YES_AND_NO or not plain(it) for it in sample):
        fields += ["access", "blocked", "direction", "gate"]
    texts = ["access", "blocked", "group", "reason", "holder", "direction", "gate"]
    return fields or texts + ["region"] * all(len(it) <= 3 and it.isalpha() for it in sample)


def _may_limit(column: Column) -> bool:
    sample = column.filled[:_SAMPLE_MAX]
    # Without rows that repeat them, the values of a short list may still be statuses.
    is_status = len(sample) <= _FEW_VALUES_MAX or not all(map(plain, sample))
    is_status |= any(plain(it) in YES_AND_NO - {"1"} or limit_in(it) for it in sample)
    return is_status or has_car(sample) or any(map(_DATE_OR_TIME.search, sample))


def either(answers: Iterable[AnswerFlag]) -> str:
    """The advice to give one of these answers."""
    return "add " + " or ".join(it.flags for it in answers)


def _labels(columns: Iterable[Column]) -> tuple[str, ...]:
    return tuple(it.label for it in columns)
