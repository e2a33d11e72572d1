"""The cars in one cell of a list of known plates: one plate, several plates, or radio tags.

A key has no separators, so two plates in a cell would silently become one that no car has. A cell
is split only where that is certain. If it may have one plate or several, its row is reported.
"""

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Final

from parkingd.core.plates.normalization import TAG, is_resting, is_tag, normalise_plate, tag_key
from parkingd.core.remarks import Coded
from parkingd.formats.lists.moments import is_month
from parkingd.formats.lists.plate_cells import (
    SINGLE_LENGTH_MAX,
    BadPlate,
    converted_reason,
    looks_like_plate,
    lost_value,
    read_plate,
    tidy,
)
from parkingd.formats.lists.words import WORDS, is_empty, limit_in, plain
from parkingd.protocol.values.limits import PLATE_LENGTH_MAX

WHOLE_LENGTH_MIN: Final = 5
"""The minimum length of a plate in a cell that has several. A shorter text beside another may be
part of one plate, as in ``MH12 AB1234``."""
PIECES_MAX: Final = 18
"""The maximum number of pieces between spaces or dashes: six plates of three pieces each. This
bounds the search for the gaps between plates."""

_SEPARATOR: Final = re.compile(
    "[\n,;|&+/\\\\\N{IDEOGRAPHIC COMMA}\N{FULLWIDTH COMMA}\N{FULLWIDTH SEMICOLON}]"
    r"|\s(?:and|or|und|oder|et|ou)\s|(?<=.{6})\s(?:AND|OR)\s(?=.{6})"
)
"""What people write between plates. A space or a dash may also stand within one."""
_LONE_LETTER: Final = re.compile(r"(?<=\w) ([^\W\d_])\.? (?=\w)")
_DATE: Final = re.compile(
    r"(?:19|20)\d\d-[01]\d-[0-3]\d(?: [\d:]+)?|[0-3]?\d/[0-3]?\d/(?:19|20)\d\d"
)
_MONTH_AND_NUMBER: Final = re.compile(r"\d\d?(?:-|\. )([^\W\d]{3})|([^\W\d]{3})-\d\d")
"""Matches what a spreadsheet makes of a plate such as MAR 12."""
_GROUPED_NUMBER: Final = re.compile(r"\b\d{1,3}(?:,\d{3}| ?[,/] ?\d{5}\b)")
"""Matches a number with thousands, or with a facility code before it, as printed on cards."""
_WORD: Final = re.compile(r"[A-Z][a-z]{2}")
_PIECE: Final = re.compile(r"[^\W_]+")
_NOT_ONE_PLATE: Final = re.compile(r"[*?%]|\w\w[,;|]|\s(?:[/&+]|or|and)\s")
_PLATE_AND_NAME: Final = re.compile(r"(?:\S*\d.*|[A-Z][a-z]+) [A-Z][a-z]{2}")
_PLATE_AND_REMARK: Final = re.compile(r"\w\W*[(\[]\W*\w|\w[)\]]\W*\w|[A-Z].*\d.*\s[a-z]{3}")
_PLATE_AND_WORD: Final = re.compile(r"(?=\S*\d)[A-Z\d]{6,} [A-Z]{3,}|[A-Z]{4,} [A-Z\d]{6,}")
"""Matches a plate with a word before or after it. The word may be a vanity plate, a make or a
placeholder."""


def plates_in(cell: str) -> list[str]:
    """The text of each plate in this cell, which may have line breaks. Raises ValueError."""
    _require_intact(cell)
    parts = _separated(_without_conjunctions(cell))
    if len(parts) < 2:
        return _split_at_gaps(tidy(cell), cell)
    plates = [plate for part in parts for plate in _split_at_gaps(part, cell)]
    if all(map(is_whole_plate, plates)):
        return plates
    are_all_long = all(len(plain(it)) >= WHOLE_LENGTH_MIN for it in plates)
    if "\n" in cell or are_all_long or any(map(is_whole_plate, plates)):
        raise not_one_plate(cell)
    return [cell]  # A plate such as AB/123, or a value that the caller refuses.


def tags_in(cell: str) -> list[str]:
    """The key of each radio tag in this cell. Raises ValueError."""
    _require_intact(cell)
    shown = tidy(cell)[:80]
    if _GROUPED_NUMBER.search(cell):
        text = f"{shown!r} may be one tag or several: write each as its reader sends it"
        raise ValueError(Coded(f"{text}, with ; between tags", "not_one_tag", cell=shown))
    keys = list(map(_tag_of, _separated(cell)))
    if not keys or None in keys:
        raise ValueError(Coded(f"{shown!r} is not the number of a tag", "not_a_tag", cell=shown))
    return list(filter(None, keys))


def looks_like_tag(cell: str) -> bool:
    """Whether this cell begins with the number of a tag."""
    return not _DATE.fullmatch(cell) and any(map(_tag_of, _separated(cell)[:1]))


def has_more_than_a_plate(text: str) -> bool:
    """Whether this text has a pattern, a remark, or words beside its plate."""
    has_words = " " in text and (limit_in(text) or _PLATE_AND_NAME.match(text))
    return bool(has_words or _NOT_ONE_PLATE.search(text) or _PLATE_AND_REMARK.search(text))


def stands_for_no_plate(text: str) -> bool:
    """Whether this text is a placeholder that people write for an unknown plate."""
    return plain(text) in WORDS["placeholder"] or is_empty(text)


def could_be_several(plate: str) -> bool:
    """Whether a text that `plates_in` takes for one plate could also be divided into two."""
    return bool(_divisions(plate))


def not_one_plate(cell: str) -> ValueError:
    """The error for a cell that is not certainly one plate or several."""
    shown = tidy(cell)[:80]
    text = f"{shown!r} is not one plate: give each plate in full, in its own cell"
    text += "; if it is one, write it without spaces or signs"
    return ValueError(Coded(text, "not_one_plate", cell=shown))


def _require_intact(cell: str) -> None:
    """Raises ValueError if a spreadsheet has destroyed the plate or the tag in this cell."""
    if reason := lost_value(cell):
        raise ValueError(reason)
    named = _MONTH_AND_NUMBER.fullmatch(cell)
    if _DATE.fullmatch(cell) or (named and cell.istitle() and is_month(named[1] or named[2])):
        raise ValueError(converted_reason(cell))


def _without_conjunctions(cell: str) -> str:
    """Put a comma for each small letter that stands alone between plates in capitals. It means
    "and" or "or" in many languages. A longer word may also mean "formerly" or "not"."""
    text = _LONE_LETTER.sub(lambda it: "," if it[1].islower() else it[0], cell)
    return text if text == text.upper() else cell


def _separated(cell: str) -> list[str]:
    return [tidy(it).strip() for it in _SEPARATOR.split(cell) if it.strip()]


def _tag_of(text: str) -> str | None:
    if text.upper().startswith(TAG):
        return normalise_plate(text)
    number, pieces = text.removesuffix(".0"), text.split()
    may_be_several = len(pieces) > 1 and all(len(it) > WHOLE_LENGTH_MIN for it in pieces)
    return None if may_be_several or is_resting(number) else tag_key(number)


def _split_at_gaps(text: str, cell: str) -> list[str]:
    """Split at spaces or dashes, if that can be done in only one way. Raises ValueError."""
    if _PLATE_AND_WORD.fullmatch(text) and not text.startswith(TAG):
        raise not_one_plate(cell)
    ways = _divisions(text)
    alike = [way for way in ways if _are_alike(way) and not _has_extra_word(way, text)]
    if len(alike) == 1:
        return alike[0]
    letters = plain(text)
    if not alike and len(letters) <= SINGLE_LENGTH_MAX:
        return [text]
    has_latin_words = letters.isascii() and " " in text
    if has_latin_words and ways == [text.split()]:
        return ways[0]
    if ways or (has_latin_words and _may_hide_a_plate(text)):
        raise not_one_plate(cell)
    return [text]


def _may_hide_a_plate(text: str) -> bool:
    """Whether a long text would pass for one plate, although it may be something else. A word with
    a short number cannot be two plates, but with a capital initial it may be a heading."""
    if is_tag(normalise_plate(text) or "") or isinstance(read_plate(text), BadPlate):
        return False
    word, _, number = text.partition(" ")
    is_series = word.isalpha() and not word.istitle() and number.isdecimal()
    return not (is_series and len(number) < WHOLE_LENGTH_MIN)


def _divisions(text: str) -> list[list[str]]:
    """Each way to divide this text at spaces or dashes into several whole plates."""
    if not 2 * WHOLE_LENGTH_MIN < len(text) <= PIECES_MAX * PLATE_LENGTH_MAX:
        return []
    pieces = _PIECE.findall(text)
    if (
        len(pieces) > PIECES_MAX
        or is_tag(normalise_plate(text) or "")
        or has_more_than_a_plate(text)
    ):
        return []
    return [it for it in _groupings(pieces) if len(it) > 1]


def _are_alike(plates: list[str]) -> bool:
    return len(set(map(_shape, plates))) == 1


def _has_extra_word(plates: list[str], text: str) -> bool:
    """Whether a word of this text may stand between these plates, and belong to neither: it is in
    small letters among capitals, or its plate has more pieces than another."""
    words = {it for it in text.split()[1:-1] if it.isalpha()}
    if not text.islower() and any(map(str.islower, words)):
        return True
    pieces = [it.split() for it in plates]
    fewest = min(map(len, pieces))
    return any(
        (len(left) > fewest and left[-1] in words) or (len(right) > fewest and right[0] in words)
        for left, right in pairwise(pieces)
    )


def _groupings(pieces: Sequence[str]) -> Iterator[list[str]]:
    """Each way to join neighbouring pieces into whole plates."""
    if not pieces:
        yield []
    for count in range(1, len(pieces) + 1):
        if is_whole_plate(first := " ".join(pieces[:count])):
            yield from ([first, *rest] for rest in _groupings(pieces[count:]))


@lru_cache(maxsize=256)
def is_whole_plate(text: str) -> bool:
    """Whether this text is a complete plate, and not a part of one. Text that is not ASCII must be
    longer, because half of a Japanese plate already has five characters."""
    if _WORD.search(text):  # Such as Flat 12.
        return False
    key = normalise_plate(text) or ""
    length_min = WHOLE_LENGTH_MIN if key.isascii() else WHOLE_LENGTH_MIN + 1
    return len(key) >= length_min and (is_tag(key) or looks_like_plate(text))


def _shape(plate: str) -> str:
    """The order of letters and digits: ``AB 12 CDE`` has the shape ``a0a``."""
    return re.sub(r"\d+", "0", re.sub(r"\D+", "a", plain(plate)))
