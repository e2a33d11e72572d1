"""Looks up the words of cells in ``words.toml``.

A word is compared without case, accents, spaces and punctuation: ``Entry time``, ``entry_time`` and
``EntryTime`` are one word.
"""

import re
import tomllib
import unicodedata
from collections.abc import Collection
from functools import lru_cache
from itertools import pairwise
from pathlib import Path
from typing import Final

_WORD: Final = re.compile(r"[^\W\d_]+")
_BEFORE_CAPITAL: Final = re.compile("(?<=[a-z])(?=[A-Z])")
_STEM_LETTERS_MIN: Final = 8


def plain(text: str) -> str:
    """The letters and digits of a text, without case and accents."""
    if text.isascii():
        return "".join(filter(str.isalnum, text.lower()))
    split = unicodedata.normalize("NFKD", text.replace("\N{LATIN SMALL LETTER DOTLESS I}", "i"))
    return "".join(filter(str.isalnum, split.casefold()))


def words_of(text: str) -> list[str]:
    """The `plain` words of a text such as ``TimeExit_2``, without its digits."""
    return list(map(plain, _WORD.findall(_BEFORE_CAPITAL.sub(" ", text))))


def _load() -> dict[str, dict[str, dict[str, None]]]:
    sections = tomllib.loads(Path(__file__).with_name("words.toml").read_text(encoding="utf-8"))
    return {
        name: {key: dict.fromkeys(map(plain, text.split())) for key, text in section.items()}
        for name, section in sections.items()
    }


SECTIONS: Final = _load()
"""The `plain` words of each key of each section, as an ordered set."""
WORDS: Final = {kind: frozenset(words) for kind, words in SECTIONS["words"].items()}
LIMITS: Final = WORDS["deny"] | WORDS["ended"]
YES_AND_NO: Final = WORDS["yes"] | WORDS["no"]

_STEMS: Final = re.compile(
    "|".join(
        word
        for word in sorted(LIMITS, key=lambda it: (-len(it), it))
        if len(word) >= _STEM_LETTERS_MIN or word[0] >= "\N{HIRAGANA LETTER A}"
    )
)
"""Matches the words that count even inside another word, or in a script without spaces."""
_USUAL: Final = WORDS["group"].union(
    WORDS["allow"],
    WORDS["in_force"],
    *(SECTIONS["names"][it] for it in ("harmless", "qualifier", "car")),
)


@lru_cache(maxsize=1_024)
def limit_in(text: str) -> str | None:
    """The first word of this text that blocks or ends a ticket."""
    words = words_of(text)
    for word in (*map(" ".join, pairwise(words)), *words):
        if word.replace(" ", "") in LIMITS:
            return word
    stem = _STEMS.search(plain(text))
    return stem and stem[0]


def is_group(text: str, groups: Collection[str] = ()) -> bool:
    """Whether this text only says whose cars these are. ``groups``: the `plain` names of the car
    park's groups. An earlier import may have made a group of a word such as ``Suspended``."""
    words = words_of(text)
    is_usual = bool(words) and all(
        len(it) == 1 or it in _USUAL or it.removesuffix("s") in _USUAL for it in words
    )
    is_usual = is_usual and WORDS["no"].isdisjoint(words) and max(map(len, words)) > 1
    return (is_usual or plain(text) in groups) and not limit_in(text)


def is_empty(cell: str) -> bool:
    """Whether this cell has nothing, or a sign for nothing such as ``-`` or ``N/A``. A tick, a
    question mark and a spreadsheet's error are values."""
    if cell[-1:].isdecimal() or cell.startswith("#"):
        return False
    return cell.strip("-\N{EN DASH}\N{EM DASH}") in ("", r"\N") or plain(cell) in WORDS["empty"]
