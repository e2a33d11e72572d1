"""Which plates a search text finds, and in which order.

The searches of the replicated state and of the journal both use these rules.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, pairwise
from typing import Final

from parkingd.core.events.records import Listed
from parkingd.core.plates.normalization import REGION_MARK, without_region
from parkingd.core.plates.similarity import folded_bytes, plate_distance

EXACT: Final = "exact"
PART: Final = "part"
SIMILAR: Final = "similar"
MATCHES: Final = (EXACT, PART, SIMILAR)
"""How a plate can match, the best first."""
PERMIT: Final = "permit"
HOLDER: Final = "holder"
NOTE: Final = "note"
_RANKS: Final = (EXACT, PERMIT, HOLDER, PART, NOTE, SIMILAR)
_REGIONS: Final = re.compile(f"{REGION_MARK}.*".encode())
_NOT_IN_PERMIT: Final = re.compile(r"[^\w\n]|_")
"""Matches the separators, which the name of a permit is compared without."""
_ACCENTS: Final = re.compile("[\u0300-\u036f]")

SIMILAR_LENGTH_MIN: Final = 4
"""The shortest text for which similar plates are searched. A shorter text is one edit away from too
many plates."""


_BEFORE_LAST_BYTE: Final = re.compile(rb"[\xc0-\xff][\x80-\xbf]*(?=[\x80-\xbf])")


def searched_lines(keys: bytes) -> bytes:
    """Convert keys in UTF-8, one to a line, to the form that `PlateSearch` scans."""
    return (keys if keys.isascii() else _narrowed(_REGIONS.sub(b"", keys))) + b"\n"


def _narrowed(text: bytes) -> bytes:
    """This UTF-8 with one byte for each character: the last of its encoding."""
    return _BEFORE_LAST_BYTE.sub(b"", text)


class PlateSearch:
    """Finds ``text``, a key without a region, among many plate keys.

    Regular expressions select the candidates, so that no Python runs for the other keys. Each
    begins with a literal, which `re` finds quickly, and `bytes.find` twice as quickly.
    """

    def __init__(self, text: str) -> None:
        self._text = text
        self._part = part = _narrowed(text.encode())
        form = folded_bytes(part)
        head, tail = form[: len(form) // 2], form[len(form) // 2 :]
        # An edit leaves one half unchanged.
        heads = b"|".join(b"(?<=\n%b%b)" % (it, tail) for it in _edits(head))
        similar = [
            (head, b"(?<=\n%b)(?:%b)(?=\n)" % (head, b"|".join(_edits(tail)))),
            (tail, b"(?=\n)(?:%b)" % heads),
        ]
        self._patterns = {
            EXACT: [(part, b"(?<=\n%b)(?=\n)" % part)],
            PART: [(part, b"")],
            SIMILAR: similar if len(text) >= SIMILAR_LENGTH_MIN else [],
        }

    def find(self, keys: Iterable[str], count: int) -> dict[str, str]:
        """Those of these keys that match, each with the kind of its match. At most ``count``
        candidates are examined for each kind."""
        lines = list(keys)
        plates = searched_lines("\n".join(lines).encode())
        places = (it for match in MATCHES for it in self.places(plates, match)[:count])
        return {lines[it]: match for it in places if (match := self.match(lines[it]))}

    def may_be_in(self, plates: bytes) -> bool:
        """Whether these `searched_lines` may have an `EXACT` or a `PART` match."""
        return self._part in plates

    def places(self, plates: bytes, match: str) -> list[int]:
        """The numbers of those of these `searched_lines` that may match in this way, from 0."""
        if not self._patterns[match]:
            return []
        scanned = b"\n" + (folded_bytes(plates) if match == SIMILAR else plates)
        hits: list[int] = []
        for literal, rest in self._patterns[match]:
            if (first := scanned.find(literal)) >= 0:
                hits += (it.start() for it in re.compile(literal + rest).finditer(scanned, first))
        if not hits:
            return []
        spans = pairwise([1, *sorted(hits)])
        return list(accumulate(scanned.count(b"\n", *span) for span in spans))

    def match(self, key: str) -> str | None:
        """How this key matches, if it does."""
        plate = without_region(key)
        if self._text in plate:
            return EXACT if plate == self._text else PART
        is_long = len(self._text) >= SIMILAR_LENGTH_MIN
        return SIMILAR if is_long and plate_distance(self._text, plate) is not None else None


def _edits(form: bytes) -> list[bytes]:
    """A pattern for each substitution, deletion and insertion."""
    places = range(len(form))
    changed = [form[:at] + it + form[at + 1 :] for at in places for it in (b".", b"")]
    return [*changed, *(form[:at] + b"." + form[at:] for at in places), form + b"."]


class TextSearch:
    """Finds the words of ``text``, in any order, in the holder and the note of a list entry. A text
    of only one or two Latin letters or digits is part of too many names, so it must match a whole
    word. A permit matches only as a whole, so that ``P1`` does not find the cars of ``P17``."""

    def __init__(self, text: str) -> None:
        form = _searched_form(text).replace(",", " ").strip()
        self._words = set(form.split())
        self._longest = max(sorted(self._words), key=len, default=None)
        self._permit = _NOT_IN_PERMIT.sub("", form.replace("\n", ""))
        self._is_short = form.isascii() and len(form) <= 2

    def matches(self, entries: Sequence[Listed]) -> Iterator[tuple[str, str]]:
        """The plates of those of these entries that match, each with the kind of its match."""
        holders = _searched_lines([it.terms.holder for it in entries]).split("\n")
        notes = _searched_lines([it.reason for it in entries]).split("\n")
        permits = _searched_lines([it.terms.permit for it in entries])
        forms = zip(holders, notes, _NOT_IN_PERMIT.sub("", permits).split("\n"), strict=True)
        word = self._longest
        for entry, (holder, note, permit) in zip(entries, forms, strict=False):
            if permit and permit == self._permit:
                yield entry.plate, PERMIT
            elif word and (word in holder or word in note) and self._is_in(f"{holder} {note}"):
                yield entry.plate, HOLDER if self._is_in(holder) else NOTE

    def _is_in(self, form: str) -> bool:
        within = form.replace(",", " ").split() if self._is_short else form
        return all(map(within.__contains__, self._words))


def _searched_form(text: str) -> str:
    """A name or a note without case and accents."""
    if text.isascii():
        return text.lower()
    return _ACCENTS.sub("", unicodedata.normalize("NFKD", text)).upper().casefold()


def _searched_lines(texts: list[str]) -> str:
    """The `_searched_form` of these texts, one to a line. One conversion is faster than many."""
    return _searched_form("\n".join([it.replace("\n", " ") for it in texts]))


def ranked(found: Mapping[str, str], seen_ms: Mapping[str, int]) -> list[str]:
    """The keys, sorted by the quality of their match, and then with the most recently seen
    first."""
    return sorted(found, key=lambda key: (_RANKS.index(found[key]), -seen_ms.get(key, 0), key))
