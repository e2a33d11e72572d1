"""Which plates a search text finds, and in which order.

The searches of the replicated state and of the journal both use these rules.
"""

import re
import unicodedata
from collections.abc import Iterator, Mapping
from typing import Final

from parkingd.core.plates.normalization import REGION_MARK, without_region
from parkingd.core.plates.similarity import folded_text, plate_distance

EXACT: Final = "exact"
PART: Final = "part"
SIMILAR: Final = "similar"
MATCHES: Final = (EXACT, PART, SIMILAR)
"""How a plate can match, the best first."""
PERMIT: Final = "permit"
HOLDER: Final = "holder"
NOTE: Final = "note"
_RANKS: Final = (EXACT, PERMIT, HOLDER, PART, NOTE, SIMILAR)
_ACCENTS: Final = re.compile("[\u0300-\u036f]")

SIMILAR_LENGTH_MIN: Final = 4
"""The shortest text for which similar plates are searched. A shorter text is one edit away from too
many plates."""


class PlateSearch:
    """Finds ``text``, a key without a region, among plate keys that are given one to a line.

    Regular expressions select the candidates, so that no Python runs for the other keys.
    """

    def __init__(self, text: str) -> None:
        self._text = text
        form = folded_text(text)
        head, tail = form[: len(form) // 2], form[len(form) // 2 :]
        # An edit leaves one half unchanged. Each pattern begins with it, which `re` finds quickly.
        heads = "|".join(f"(?<=\n{it}{tail})" for it in _edits(head))
        similar = (f"\n{head}(?:{'|'.join(_edits(tail))})(?=\n)", f"{tail}(?=\n)(?:{heads})")
        self._patterns = {
            EXACT: [re.compile(f"\n{text}(?=[\n{REGION_MARK}])")],
            PART: [re.compile(text)],
            SIMILAR: list(map(re.compile, similar)) if len(text) >= SIMILAR_LENGTH_MIN else [],
        }

    def find(self, keys: str, match: str) -> Iterator[str]:
        """The distinct keys that match in this way. ``keys`` has one key in each line."""
        keys = f"\n{keys}\n"
        scanned = folded_text(keys).replace(REGION_MARK, "\n") if match == SIMILAR else keys
        seen = set()
        for pattern in self._patterns[match]:
            for hit in pattern.finditer(scanned):
                line_start = keys.rindex("\n", 0, hit.end()) + 1
                line_end = keys.index("\n", hit.end())
                key = keys[line_start:line_end]
                if key not in seen and self._match(without_region(key)) == match:
                    yield key
                seen.add(key)

    def _match(self, plate: str) -> str | None:
        if self._text in plate:
            return EXACT if plate == self._text else PART
        return None if plate_distance(self._text, plate) is None else SIMILAR


def _edits(form: str) -> list[str]:
    """A pattern for each substitution, deletion and insertion."""
    places = range(len(form))
    changed = [form[:at] + it + form[at + 1 :] for at in places for it in (".", "")]
    return [*changed, *(f"{form[:at]}.{form[at:]}" for at in places), f"{form}."]


class TextSearch:
    """Finds the words of ``text``, in any order, in the holder and the note of a list entry. A text
    of only one or two Latin letters or digits is part of too many names, so it must match a whole
    word. A permit matches only as a whole, so that ``P1`` does not find the cars of ``P17``."""

    def __init__(self, text: str) -> None:
        form = _searched_form(text).replace(",", " ").strip()
        self._words = set(form.split())
        self._permit = _permit_form(text)
        self._is_short = form.isascii() and len(form) <= 2

    def match(self, holder: str, note: str, permit: str) -> str | None:
        """How an entry of the list matches, if it does."""
        if permit and self._permit and _permit_form(permit) == self._permit:
            return PERMIT
        if not (self._words and self._is_in(f"{holder} {note}")):
            return None
        return HOLDER if self._is_in(holder) else NOTE

    def _is_in(self, text: str) -> bool:
        form = _searched_form(text)
        within = form.replace(",", " ").split() if self._is_short else form
        return all(map(within.__contains__, self._words))


def _searched_form(text: str) -> str:
    """A name or a note without case and accents."""
    if text.isascii():
        return text.lower()
    return _ACCENTS.sub("", unicodedata.normalize("NFKD", text)).upper().casefold()


def _permit_form(text: str) -> str:
    """The name of a permit without case, accents and separators."""
    return "".join(filter(str.isalnum, _searched_form(text)))


def ranked(found: Mapping[str, str], seen_ms: Mapping[str, int]) -> list[str]:
    """The keys, sorted by the quality of their match, and then with the most recently seen
    first."""
    return sorted(found, key=lambda key: (_RANKS.index(found[key]), -seen_ms.get(key, 0), key))
