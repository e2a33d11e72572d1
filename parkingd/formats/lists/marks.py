"""What the titles, headings and other marks of a row mean. Only ``--word`` explains them.

The flag names the whole text of a mark. A word such as ``blacklist`` is enough where it cannot be
meant for something else.
"""

from typing import Final

from parkingd.formats.lists.choices import IGNORE, Choices, Vocabulary
from parkingd.formats.lists.plate_cells import shown_cell
from parkingd.formats.lists.questions import AnswerFlag, Question, either
from parkingd.formats.lists.table import Table
from parkingd.formats.lists.words import is_group, limit_in, words_of

_STATUS_FIELDS: Final = ("access", "allowed", "blocked", "direction")


def word_for(mark: str, table: Table, choices: Choices) -> str:
    """The word of ``--word`` that explains this mark, or would explain it."""
    word = limit_in(mark)
    if word is None or choices.meaning(mark):
        return mark
    if mark in table.titles:
        # The flag may be meant for the cells, as with "active and suspended.csv".
        is_clear = choices.meaning(word) in (None, "allow", "in") or not table.having(
            *_STATUS_FIELDS
        )
    else:  # Another word may reverse it, as in "Not blocked".
        others = [it for it in words_of(mark) if it not in word.split()]
        is_clear = not others or is_group(" ".join(others))
    return word if is_clear else mark


def about_mark(mark: str, table: Table, choices: Choices, flags: Vocabulary) -> Question:
    """The question about a mark that no flag explains."""
    word = word_for(mark, table, choices)
    answers = [AnswerFlag("word", word, it) for it in (*reversed(flags.meanings), IGNORE)]
    if mark in table.titles and not table.sheet:  # It applies to every row.
        answers = [AnswerFlag("deny") if it.meaning == "deny" else it for it in answers[:-1]]
    reason = f"{shown_cell(mark)!r} applies to the row, and is not understood"
    return Question("mark", reason, either(answers), tuple(answers), None, (shown_cell(mark),))
