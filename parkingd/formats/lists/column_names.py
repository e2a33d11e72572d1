"""Gives a column its field, by the names in ``words.toml``.

Besides the fields of ``--column``, a name can have one of these. Their cells are checked, and are
not stored:
  - `HARMLESS`: the column limits no car, such as ``Phone``.
  - ``note`` and ``kind``: a further column like ``reason`` or ``group``.
  - ``allowed``: a column of access whose name asks a question, such as ``Active``.
  - ``device``: the camera or terminal of a passage.
"""

import re
from collections.abc import Mapping
from itertools import product
from typing import Final, NamedTuple

from parkingd.formats.lists.choices import CARS, IGNORE, KNOWN_PLATES, Vocabulary
from parkingd.formats.lists.words import SECTIONS, WORDS, limit_in, plain, words_of

HARMLESS: Final = "harmless"
CAR_FIELDS: Final = ("plate", "tag")
NAMES: Final = SECTIONS["names"]

_REMARK: Final = re.compile(r"[(\[\N{FULLWIDTH LEFT PARENTHESIS}].*", re.DOTALL)
_ORDINAL: Final = re.compile(
    r"\A(?:second|third|other|alternate|additional|zweite[rs]?|\d(?:st|nd|rd)?)|\d\Z"
)
_LAST_FILLER: Final = re.compile(r"(?:no|nr|nbr|num|number|nummer)?s?\Z")
_QUESTION_WORDS: Final = ("is", "ist", "on", "in")
_IDENTIFIERS: Final = ("id", "no", "nr", "num", "number", "serial", "code")


class Name(NamedTuple):
    """What the name of a column means."""

    field: str
    rank: int = 0
    """Of two columns for one field, the one with the lower rank is read."""
    is_numbered: bool = False
    """Whether it names one of several columns, as ``Plate 2`` and ``Second car`` do."""


_CAR_WORDS: Final = dict.fromkeys(NAMES["car"], Name("plate"))


class Dialect(NamedTuple):
    """The names of one kind of list."""

    flags: Vocabulary
    names: Mapping[str, Name]
    last_words: Mapping[str, str]
    """The field of any name that ends with one of these words, such as ``Account status``."""

    def name_of(self, text: str) -> Name | None:
        """The meaning of this name; None if it is unknown."""
        bare = _REMARK.sub("", text).replace("#", " No ")
        whole, words = plain(bare), words_of(bare)
        if whole in self.names or not words:
            return self.names.get(whole) or (Name(HARMLESS) if is_harmless(text) else None)
        if whole in NAMES["unrelated"]:
            return Name(IGNORE)
        stem = _ORDINAL.sub("", whole, count=1)
        if stem != whole and (found := self._spelt(stem) or _CAR_WORDS.get(stem)):
            return found._replace(is_numbered=True)
        has_number = re.search(r"\d\d", bare)  # Then it may be a plate, such as REG 123.
        if not has_number and (found := self._spelt(whole)):
            return found._replace(rank=len(self.names))
        if is_harmless(text) or self._is_identifier(text, words):
            return Name(HARMLESS)
        cores = (
            "".join(words[1:]) if words[0] in _QUESTION_WORDS else whole.removesuffix("flag"),
            "".join(it for it in words if it not in NAMES["filler"]),
            plain(bare.rpartition(".")[2]),
        )
        found = None if has_number else next(filter(None, map(self.names.get, cores)), None)
        field = found.field if found else self.last_words.get(words[-1])
        # Only its exact name makes a column a text that is stored.
        field = {"group": "kind", "reason": "note"}.get(field or "", field)
        return Name(field, len(self.names)) if field and field != "permit" else None

    def _is_identifier(self, text: str, words: list[str]) -> bool:
        """Whether this is a name such as ``Roll No``, of neither a car nor another field."""
        *subject, last = words or [""]
        fields = {self.names[it].field for it in subject if it in self.names} - {"tag", "zone"}
        is_other = NAMES["car"].keys().isdisjoint(subject) and not (fields or limit_in(text))
        return is_other and last in _IDENTIFIERS and last != "code" and bool(subject)

    def _spelt(self, key: str) -> Name | None:
        """The name, also as a plural or with a word such as ``No.`` or ``Vehicle``."""
        stem = _LAST_FILLER.sub("", key, count=1)
        keys = [key, stem, re.sub(r"\A(?:vehicle|car)", "", stem)]
        keys += [f"{stem}number"] if key not in (stem, f"{stem}s") else []
        found = next(filter(None, map(self.names.get, keys)), None)
        # A number after another name changes its meaning, as in Group No.
        return found if found and (key in self.names or found.field in CAR_FIELDS) else None


def is_harmless(name: str) -> bool:
    """Whether a column with this name limits no car, and has no plates."""
    bare = _REMARK.sub("", name).replace("#", " No ")
    if limit_in(name):
        return False
    if plain(bare) in NAMES["harmless"]:
        return True
    words = words_of(bare)
    if words[-1:] == ["type"] and len(words) > 1:
        return words[-2] in ("body", "fuel", "engine", "vehicle", "room", "unit")
    subject = [it for it in words if it not in _IDENTIFIERS]
    if not words or (subject and subject[-1] in NAMES["car"]):
        return False
    others = {*NAMES["qualifier"], *NAMES["car"]}
    if not NAMES["stamp"].keys().isdisjoint(words):
        others |= NAMES["calendar"].keys()
    rest = [it for it in words if it not in others]
    return bool(rest) and all(it in NAMES["harmless"] or it in NAMES["stamp"] for it in rest)


def _ranked(*sections: Mapping[str, Mapping[str, None]]) -> dict[str, Name]:
    names: dict[str, Name] = {}
    for field, texts in (it for section in sections for it in section.items()):
        for text in texts:
            names.setdefault(text, Name(field, len(names)))
    return names


def _passages(nouns: str, field: str) -> dict[str, dict[str, None]]:
    """The names that consist of a direction and a noun, such as ``Time Out``."""
    return {
        prefix + field: {
            name: None
            for word, noun in product(SECTIONS["words"][way], nouns.split() or [""])
            for name in (word + noun, noun + word)
        }
        for way, prefix in (("in", ""), ("out", "exit-"))
    }


_TICKETS: Final = SECTIONS["tickets"]
_NOTES: Final = dict.fromkeys(("note", "notes", "remark", "remarks", "comment", "reason"), "note")
_KINDS: Final = ("type", "kind", "category", "class")

TICKETS: Final = Dialect(
    KNOWN_PLATES,
    dict.fromkeys(WORDS["deny"], Name("blocked"))
    | dict.fromkeys(WORDS["allow"] | WORDS["in_force"], Name("allowed"))
    | dict.fromkeys(NAMES["reason"], Name("note"))
    | {text: Name(field) for field, texts in _TICKETS.items() for text in texts}
    | _ranked(SECTIONS["cars"]),
    _NOTES | dict.fromkeys(_KINDS, "kind") | {"status": "access"},
)
LOG: Final = Dialect(
    CARS,
    _ranked(
        SECTIONS["cars"],
        SECTIONS["log"],
        _passages("time datetime timestamp ts", "time"),
        _passages("date", "date"),
        _passages("gate lane", "gate"),
        _passages("", "time"),
        SECTIONS["log-general"],
        {HARMLESS: _TICKETS["tag"] | _TICKETS["permit"] | _TICKETS["zone"]},
        {"note": _TICKETS["reason"] | _TICKETS["note"] | _TICKETS["group"] | _TICKETS["kind"]},
    ),
    _NOTES | dict.fromkeys(_KINDS, "note") | dict.fromkeys(("status", "direction"), "direction"),
)
