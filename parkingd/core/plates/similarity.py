"""Fuzzy matching of plates: which plates a camera or a typist may have confused.

Characters that look alike form classes. A plate is *folded* by replacing each such character with
the digit of its class. Two plates are *alike* if their folded forms have an edit distance of at
most one (a substitution, deletion or insertion). This module only finds candidates; its callers
decide what a match means. A radio tag is never misread, so it is like no other key.

Invariants: likeness is symmetric, every plate is like itself, and `search` finds exactly the pairs
for which `plate_distance` returns a number.

A search scans every plate inside. Two forms at distance one become equal when at most one character
is deleted from each. So a few lookups in an index of the wanted plates find all pairs that are
alike (symmetric deletion: W. Garbe, SymSpell, 2012).
"""

import re
from collections.abc import Iterable, Sequence
from operator import ne
from typing import Final, Protocol

from parkingd.core.plates.normalization import PLATE_LENGTH_MAX, TAG, is_tag, without_region

CLASSES: Final = ("0ODQ", "1I", "2Z", "5S", "8B", "6G")
"""The classes of characters that look alike. Each begins with its digit."""

EDIT_COST: Final = 2 * PLATE_LENGTH_MAX
"""The cost of one edit, which exceeds that of any number of look-alikes."""

_DIGITS: Final = "".join(each[0] * (len(each) - 1) for each in CLASSES)
_LETTERS: Final = "".join(each[1:] for each in CLASSES)
_FOLDED_BYTES: Final = bytes.maketrans(_LETTERS.encode(), _DIGITS.encode())
_DIGIT: Final = re.compile(r"\d")
_LETTER: Final = re.compile(r"[^\W\d]")


class _HasPlate(Protocol):
    @property
    def plate(self) -> str: ...


type Index = dict[str, dict[str, None]]
"""Folded form, whole or with one character missing -> the plates that have this form."""


def fold(plates: Sequence[str]) -> list[str]:
    """The folded form of each plate, in order. All are translated as one text in UTF-8, which takes
    0.1 microseconds a plate."""
    text = "\n".join(plates)
    if not text or TAG in text:
        return list(map(folded, plates))
    return folded_text(text).split("\n")


def folded(plate: str) -> str:
    """The folded form of one plate."""
    return plate if is_tag(plate) else folded_text(plate)


def folded_text(text: str) -> str:
    """The text with each look-alike letter replaced by the digit of its class."""
    return text.encode().translate(_FOLDED_BYTES).decode()


def folded_bytes(text: bytes) -> bytes:
    """`folded_text` for UTF-8."""
    return text.translate(_FOLDED_BYTES)


def pattern_of(plate: str) -> str:
    """The plate with ``A`` for each letter and ``9`` for each digit."""
    return _DIGIT.sub("9", _LETTER.sub("A", plate))


def share_half(form: str, other: str) -> bool:
    """Whether two folded forms have the same first or last half. This holds for all that are alike,
    because one edit leaves one half unchanged."""
    shorter = min(len(form), len(other))
    half = shorter // 2
    return form[:half] == other[:half] or form[half - shorter :] == other[half - shorter :]


def near(form: str, known: Iterable[tuple[str, str]]) -> list[str]:
    """A quick filter: the plates that may be like this folded form. ``known`` holds (plate, folded
    form) pairs."""
    head, tail = (form[:2], form[-2:]) if len(form) >= 4 else ("", "")  # Parts of its halves.
    return [
        plate
        for plate, other in known
        if (head in other or tail in other or len(other) < 4) and share_half(form, other)
    ]


def alike_among(key: str, keys: Sequence[str]) -> list[str]:
    """Those of these keys that are like ``key``, whatever their regions."""
    text = without_region(key)
    forms = folded_text("\n".join(map(without_region, keys))).split("\n")
    found = near(folded(text), zip(keys, forms, strict=False))
    return [it for it in found if plate_distance(text, without_region(it)) is not None]


def plate_distance(one: str, other: str) -> int | None:
    """The distance between two plates: 0 if they are equal, None if they are not alike.

    Each pair of look-alikes adds 1, and an edit adds `EDIT_COST`.
    """
    if is_tag(one) or is_tag(other):
        return 0 if one == other else None
    forms = fold((one, other))
    if not share_half(*forms):
        return None
    if len(one) == len(other):
        differing = _differences(*forms)
        if differing > 1:
            return None
        # A character that differs in the folded forms too is no look-alike.
        return _differences(one, other) + differing * (EDIT_COST - 1)
    longer, shorter = (one, other) if len(one) > len(other) else (other, one)
    if len(longer) - len(shorter) > 1:
        return None
    wanted = folded(shorter)
    rests = _without_one(longer)
    costs = [
        EDIT_COST + _differences(rest, shorter)
        for rest, form in zip(rests, fold(rests), strict=True)
        if form == wanted
    ]
    return min(costs, default=None)


def may_be_misreadings(one: str, other: str) -> bool:
    """Whether two plates may be readings of one car: the Levenshtein distance of their folded forms
    is at most a third of the longer one. This test is loose, so use it only where no other car can
    be."""
    if is_tag(one) or is_tag(other):
        return one == other
    one, other = fold((one, other))
    edits_max = max(len(one), len(other)) // 3
    if len(set(one) - set(other)) > edits_max:  # Each of these characters needs an edit.
        return False
    row = list(range(len(other) + 1))
    for letter in one:
        above, row = row, [row[0] + 1]
        for place, other_letter in enumerate(other):
            substituted = above[place] if letter == other_letter else above[place] + 1
            row.append(min(row[-1] + 1, above[place + 1] + 1, substituted))
    return row[-1] <= edits_max


def index_of(wanted: Iterable[str]) -> Index:
    """The index in which `search` looks for these plates."""
    index: Index = {}
    for plate in wanted:
        for key in _index_keys(plate):
            index.setdefault(key, {})[plate] = None
    return index


def search(index: Index, plates: Sequence[str]) -> list[tuple[str, int, str]]:
    """(wanted, plate_distance, plate) for all pairs that are alike; 2 microseconds per plate."""
    found: list[tuple[str, int, str]] = []
    for plate, form in zip(plates, fold(plates), strict=True):
        wanted = dict(index.get(form, ()))
        for position in range(len(form)):
            key = form[:position] + form[position + 1 :]
            if key in index:
                wanted |= index[key]
        for each in wanted:
            cost = plate_distance(each, plate)
            if cost is not None:
                found.append((each, cost, plate))
    return found


class SimilarPlates:
    """A changing set of plates, in which a lookup does not scan the plates."""

    def __init__(self) -> None:
        self._plates: dict[str, tuple[str, ...]] = {}

    def put(self, plate: str, *, is_member: bool) -> None:
        """Add or remove a plate. Both are idempotent."""
        if is_member == (plate in self._plates.get(folded(plate), ())):
            return
        for key in set(_index_keys(plate)):
            plates = self._plates.pop(key, ())
            plates = (*plates, plate) if is_member else tuple([it for it in plates if it != plate])
            if plates:
                self._plates[key] = plates

    def like(self, plate: str, *, only_look_alikes: bool = False) -> dict[str, int]:
        """The other plates that are like this one, with their distance, the most similar first."""
        if not self._plates:
            return {}
        if only_look_alikes:
            candidates = {it for it in self._plates.get(folded(plate), ()) if len(it) == len(plate)}
        else:
            candidates = {it for key in _index_keys(plate) for it in self._plates.get(key, ())}
        costs = [(cost, other) for other in candidates if (cost := plate_distance(plate, other))]
        return {other: cost for cost, other in sorted(costs)}


class CompactIndex[T: _HasPlate]:
    """An index that finds items by a similar plate, and needs little memory. Unlike `SimilarPlates`
    it stores one key for each plate, and a lookup tries every edit. That suits many plates that
    change often and are rarely searched."""

    def __init__(self) -> None:
        self._items: dict[str, tuple[T, ...]] = {}
        self._characters = {""}

    def add(self, item: T) -> None:
        """Add an item."""
        form = folded(item.plate)
        self._items[form] = (*self._items.get(form, ()), item)
        self._characters.update(form)

    def discard(self, item: _HasPlate) -> None:
        """Remove an item, if it is there."""
        form = folded(item.plate)
        if rest := tuple([it for it in self._items.pop(form, ()) if it != item]):
            self._items[form] = rest

    def like(self, plate: str) -> list[tuple[T, int]]:
        """The items of the other plates that are like this one, with their distance."""
        form = folded(plate)
        # Each gap replaces no character or one. Filling it with "" gives the deletions.
        gaps = [(form[:at], form[at + cut :]) for at in range(len(form) + 1) for cut in (0, 1)]
        edits = [head + character + tail for head, tail in gaps for character in self._characters]
        candidates = (item for edit in self._items.keys() & edits for item in self._items[edit])
        return [(item, cost) for item in candidates if (cost := plate_distance(plate, item.plate))]


def _index_keys(plate: str) -> tuple[str, ...]:
    form = folded(plate)
    return (form, *_without_one(form))


def _without_one(text: str) -> list[str]:
    return [text[:position] + text[position + 1 :] for position in range(len(text))]


def _differences(one: str, other: str) -> int:
    return sum(map(ne, one, other))
