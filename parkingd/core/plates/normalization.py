"""Plate normalisation: the many ways to write one plate become one key.

A key has 1 to 16 upper-case letters and digits. Spaces, punctuation and symbols are dropped.
Homoglyphs in Latin, Cyrillic and Greek become the Latin letter, and the digits of all scripts
become 0 to 9. A dependent vowel sign becomes the letter of that vowel. Other combining marks that
compose with no letter are dropped. Normalisation is idempotent and never raises. The original text
is stored beside the key.

A key may end with `REGION_MARK` and a *region* (a country or a state), which distinguishes equal
plates of different regions.

The key of a radio tag is `TAG` and its number. A number that does not fit becomes a hash and its
last digits, so every version accepts the key.

Version 0.1.0 used an older rule: `legacy_key`. Its records keep their keys for as long as they
exist, and `without_region` finds the keys that may be the same plate.
"""

import re
import unicodedata
from base64 import b32encode
from functools import lru_cache
from hashlib import blake2b
from itertools import filterfalse
from typing import Final

PLATE_LENGTH_MAX: Final = 16
TYPED_LENGTH_MAX: Final = 64
"""Longer input is rejected before normalisation, which bounds the work."""

REGION_MARK: Final = "\N{MODIFIER LETTER TRIANGULAR COLON}"
"""Separates a plate from its region. Every version accepts it as a letter."""

UNREADABLE: Final = "NOPLATE"
"""The prefix of the key of a car whose plate could not be read."""

TAG: Final = "RFID"
_TAG_NUMBER: Final = re.compile(r"(?:0x)?([0-9a-f][0-9a-f :-]*)h?", re.ASCII | re.IGNORECASE)
_ZEROS: Final = re.compile(r"(?:0x)?0[0 :.-]*h?", re.IGNORECASE)
_LONG_TAG: Final = re.compile(f"{TAG}[0-9A-F]+|[0-9A-F]{{24}}")
"""Matches the text of a radio tag that may be too long for a key. The 96 bits of a UHF tag need no
prefix, because no plate is as long."""

NO_READING: Final = "no-plate"
"""The text with which a push button or a person counts a car. Unlike the placeholder of a camera,
it is never a second reading of the car before. Every version takes it as an unreadable plate."""

UNREAD_WORDS: Final = frozenset(
    {"NOPLATE", "NOTREAD", "UNREAD", "UNREADABLE", "UNKNOWN", "NULL", "NONE", "NA"}
    | {"NOPLATES", "UNLICENSED", "NOTDEFINED", "UNRECOGNIZED", "无", "无车牌", "无牌车", "未识别"}
)
"""Words that cameras send instead of a plate that they could not read. A car that really has such a
plate is still counted."""

_ASCII_SEPARATORS: Final = bytes(
    code for code in range(128) if not chr(code).isalnum() and chr(code) not in "?*"
)
_UNREAD: Final = frozenset("?*\N{REPLACEMENT CHARACTER}")
"""Cameras send these for a character that they could not read. Such a text is not a plate."""
UNKNOWN_CHARACTER: Final = "?"
PARTIAL_LENGTH_MIN: Final = 4
"""A shorter text with an unknown character says too little, or is a camera's placeholder."""
_BETWEEN_PLATES: Final = re.compile(r"[,;|&+]|\s(?:/|and|or|und|oder)\s")
PART_LENGTH_MIN: Final = 4
"""A shorter part beside a comma may be a region, or the facility code of a tag."""
_PASSES_MAX: Final = 8
"""The maximum number of passes over a text. Normalisation repeats because upper-casing can undo a
composition, and dropping a character can allow one. Two passes suffice for all known text."""


def _pairs(ours: str, others: str) -> dict[int, str]:
    return {ord(other): our for our, other in zip(ours, others, strict=True)}


_CYRILLIC: Final = "АВЕКМНОРСТУХІЈЅ"
_GREEK: Final = "ΑΒΕΖΗΙΚΜΝΟΡΤΥΧ"
_HOMOGLYPHS: Final = {
    **_pairs("ABEKMHOPCTYXIJS", _CYRILLIC),
    **_pairs("ABEZHIKMNOPTYX", _GREEK),
    **_pairs("كييااااIĐĐ", "کیىأإآٱİÐƉ"),
}
"""Homoglyphs in Cyrillic, Greek, Arabic (letters that Persian and Arabic keyboards encode
differently) and Latin. No two letters that one country uses on its plates are merged."""


def normalise_plate(text: str) -> str | None:
    """The key of a plate as it was typed or read; None if the text is not a valid plate."""
    if len(text) > TYPED_LENGTH_MAX:
        return None
    if text.isascii():
        plate = text.upper()
        if not plate.isalnum():
            plate = plate.encode().translate(None, _ASCII_SEPARATORS).decode()
        if len(plate) > PLATE_LENGTH_MAX:
            return _long_tag_key(plate)
        return plate if plate.isalnum() else None
    typed, mark, region = text.partition(REGION_MARK)
    letters = _letters(typed)
    if not mark or letters is None:
        return letters
    return f"{letters}{REGION_MARK}{_letters(region) or ''}"[:PLATE_LENGTH_MAX].rstrip(REGION_MARK)


def has_several_plates(text: str) -> bool:
    """Whether a person has typed two plates, which `normalise_plate` would join into one key."""
    parts = _BETWEEN_PLATES.split(text[:TYPED_LENGTH_MAX])
    return sum(len(normalise_plate(it) or "") >= PART_LENGTH_MIN for it in parts) > 1


def partial_key(text: str) -> str | None:
    """The normal form of a *partial reading*: a plate with exactly one character that the camera
    could not read. None for any other text. No car is recorded under the result, which has
    `UNKNOWN_CHARACTER` in that place."""
    if _UNREAD.isdisjoint(text):
        return None
    # Normalisation moves characters, so the place is found by filling it in two ways.
    one, other = (
        normalise_plate("".join(digit if it in _UNREAD else it for it in text)) for digit in "01"
    )
    if one is None or other is None or is_tag(one):
        return None
    key = "".join(a if a == b else UNKNOWN_CHARACTER for a, b in zip(one, other, strict=True))
    plate, _, region = key.partition(REGION_MARK)
    is_partial = key.count(UNKNOWN_CHARACTER) == 1 and UNKNOWN_CHARACTER not in region
    return key if is_partial and len(plate) >= PARTIAL_LENGTH_MIN else None


def without_region(key: str) -> str:
    """This key without its region. A key of version 0.1.0 is also normalised by the current
    rule."""
    return key if key.isascii() else _bare(key)


@lru_cache(maxsize=4_096)
def _bare(key: str) -> str:
    plate = key.partition(REGION_MARK)[0]
    return normalise_plate(plate) or partial_key(plate) or key


def region_of(key: str) -> str:
    """The region of this key; empty where it has none."""
    return key.partition(REGION_MARK)[2]


def may_be_same_car(key: str, other: str) -> bool:
    """Whether two keys may be the same car: they have the same text, and no conflicting regions."""
    if key == other or (key.isascii() and other.isascii()):
        return key == other
    region, other_region = region_of(key), region_of(other)
    if region and other_region and region != other_region:
        return False
    return without_region(key) == without_region(other)


def _letters(text: str) -> str | None:
    """The normalised letters and digits of a plate. More than 16 are shortened to both ends and a
    hash of the whole, or rejected if they are ASCII and no tag."""
    for _ in range(_PASSES_MAX):
        folded = unicodedata.normalize("NFKC", text).upper()
        if not _UNREAD.isdisjoint(folded):
            return None
        plate = "".join(filterfalse(_is_separator, folded))
        if plate == text:
            plate = "".join(map(_letter, plate))
        if plate == text:
            break
        text = plate
    else:
        return None
    if not plate or not all(map(_is_alphanumeric, plate)):
        return None
    if len(plate) <= PLATE_LENGTH_MAX:
        return plate
    if plate.isascii():
        return _long_tag_key(plate)
    return plate[:3] + _hash_letters(plate.encode(), 8) + plate[-5:]


@lru_cache(maxsize=4_096)
def _is_alphanumeric(letter: str) -> bool:
    return unicodedata.category(letter)[0] in "LN"


@lru_cache(maxsize=4_096)
def _is_separator(letter: str) -> bool:
    category = unicodedata.category(letter)
    return category[0] in "PSZ" or category in ("Cc", "Cf") or letter == REGION_MARK


@lru_cache(maxsize=4_096)
def _letter(letter: str) -> str:
    """The replacement in a key for this letter, digit or combining mark."""
    if letter.isascii():
        return letter
    digit = unicodedata.decimal(letter, None)
    if digit is not None:
        return str(digit)
    if unicodedata.category(letter)[0] == "M":
        try:
            name = unicodedata.name(letter, "").replace("VOWEL SIGN", "LETTER")
            vowel = unicodedata.lookup(name)
        except KeyError:
            return ""
        return vowel if unicodedata.category(vowel)[0] == "L" else ""
    return _HOMOGLYPHS.get(ord(letter), letter)


def _long_tag_key(text: str) -> str | None:
    if not _LONG_TAG.fullmatch(text):
        return None
    return TAG + _hash_letters(text.removeprefix(TAG).encode(), 8) + text[-4:]


def tag_key(number: str) -> str | None:
    """The key of the radio tag with this decimal or hexadecimal number; None for another text."""
    digits = _TAG_NUMBER.fullmatch(number)
    return None if digits is None else normalise_plate(TAG + digits[1])


def is_resting(number: str) -> bool:
    """Whether this number has only zeros, which some readers send while they see no tag."""
    return _ZEROS.fullmatch(number) is not None


def is_tag(key: str) -> bool:
    """Whether this is the key of a radio tag."""
    return key.startswith(TAG)


def unreadable_key(seed: bytes) -> str:
    """The key of a car whose plate could not be read. ``seed`` makes the key unique."""
    return UNREADABLE + _hash_letters(seed, 8)


def is_unreadable(key: str) -> bool:
    """Whether this is the key of a car whose plate could not be read."""
    return len(key) == len(UNREADABLE) + 8 and key.startswith(UNREADABLE)


def differs_from_key(text: str, plate: str) -> bool:
    """Whether the original text of a plate has letters that its key lacks."""
    if text.isascii():
        return plate.startswith(UNREADABLE)
    return any(letter.isalnum() and letter not in plate for letter in text.upper())


def misread_key(text: str, plate: str) -> str | None:
    """The key of the reading ``text``, if its car was recorded under a different ``plate``. None if
    the reading is that plate, or if one of the two is unreadable."""
    key = normalise_plate(text) or partial_key(text)
    return None if key is None or may_be_same_car(key, plate) or is_unreadable(plate) else key


def _hash_letters(seed: bytes, count: int) -> str:
    return b32encode(blake2b(seed, digest_size=5).digest()).decode()[:count]


# --- keys of version 0.1.0 -----------------------------------------------------------------------


def legacy_key(text: str) -> str | None:
    """The key as version 0.1.0 makes it; None if that version refuses the text."""
    if len(text) > TYPED_LENGTH_MAX:
        return None
    for _ in range(_PASSES_MAX):
        folded = unicodedata.normalize("NFKC", text).upper()
        plate = "".join(letter for letter in folded if not _was_separator(letter))
        if plate == text:
            break
        text = plate
    else:
        return None
    is_alphanumeric = all(map(_is_alphanumeric, plate))
    return plate if is_alphanumeric and 1 <= len(plate) <= PLATE_LENGTH_MAX else None


def _was_separator(letter: str) -> bool:
    return letter in "._/\N{MIDDLE DOT}" or unicodedata.category(letter) in ("Zs", "Pd", "Cf")


# --- keys of other nodes -------------------------------------------------------------------------


def is_key(plate: str) -> bool:
    """Whether a replica, perhaps with newer Unicode tables, may have created this key.

    An ASCII key must be in normal form. Any other key may contain letters, digits and code points
    that are unassigned here: refusing it would leave a permanent gap in the events of its origin.
    """
    if not 1 <= len(plate) <= PLATE_LENGTH_MAX:
        return False
    if plate.isascii():
        return plate.isalnum() and plate == plate.upper()
    categories = map(unicodedata.category, plate)
    return all(category[0] in "LN" or category == "Cn" for category in categories)


def mask_plate(plate: str) -> str:
    """The plate masked for logs: only its first character shows, and its length does not."""
    return plate[:1] + "***"
