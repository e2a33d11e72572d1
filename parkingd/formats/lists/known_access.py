"""What the cells of a list of known plates say about access.

Any column may deny a plate, and one denial outweighs the rest of the row. ``--word`` answers the
question about the columns in which that word is unclear, and does not reverse it in the others.
"""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from parkingd.formats.lists.access_words import (
    DENIALS,
    NO,
    YES,
    Access,
    access_of,
    codes_of,
    denial_in,
)
from parkingd.formats.lists.choices import JOINED, Choices, folded
from parkingd.formats.lists.column_names import names_of, plain
from parkingd.formats.lists.known_names import field_of, split_name, suggested_field
from parkingd.formats.lists.plate_cells import is_error
from parkingd.formats.lists.table_column import Column, is_blank

ACCESS_FIELDS: Final = ("access", "blocked")

_COLOURS: Final = names_of("color colour Farbe couleur colore kleur kolor barva färg цвет 色")
_YES_BLOCKS: Final = dict.fromkeys(YES, Access.TAUGHT_DENY) | dict.fromkeys(NO, Access.TAUGHT_ALLOW)
_TAUGHT: Final = {"allow": Access.TAUGHT_ALLOW, "deny": Access.TAUGHT_DENY, "ignore": Access.IGNORE}


class ColumnAccess(NamedTuple):
    """What one column says about access."""

    meanings: dict[str, Access]
    """The meaning of each cell."""
    is_decisive: bool
    """Whether the column is about access, so that each of its words must be understood."""
    takes_codes: bool
    """Whether ``--word`` applies to its numbers, and to its yes and no."""
    is_explained: bool
    """Whether the header says which cells block."""


def detect_access(column: Column, field: str | None, *, is_chosen: bool) -> ColumnAccess:
    """What a column says without ``--word``. ``field``: what it is read as; ``is_chosen``: that is
    the user's choice."""
    is_text = is_chosen and field in JOINED
    name = "" if is_text else column.name
    codes = codes_of(*split_name(name))
    if field == "blocked":
        codes = _YES_BLOCKS
    is_colour = any(colour in plain(column.name) for colour in _COLOURS)
    is_access = field in ACCESS_FIELDS or (
        field_of(name) == "access" and not column.has_state_codes
    )
    is_group = "group" in (field, field_of(name))
    words = set(map(plain, column.words))
    has_only_codes = bool(words) and words <= {*YES, *NO} - {"x"}
    is_decisive = bool(
        is_access
        or codes
        or suggested_field(name) == "access"
        or (denial_in(name, is_about_access=True) and not is_colour and words)
        or (has_only_codes and (is_group or not (name or is_text)))
    )
    values = [it for it in column.words if not is_error(it)]
    has_only_access_words = not (is_colour or is_text) and all(
        access_of(word, is_about_access=True) is not Access.UNCLEAR for word in values
    )
    ticks_allowed = field == "access" and not field_of(name) and not codes and column.has_yes_or_no
    ticks_allowed = ticks_allowed and words.isdisjoint(NO)

    def meaning_of(word: str) -> Access:
        letters = "" if is_blank(word) else plain(word) or word
        if letters in codes:
            return codes[letters]
        if ticks_allowed and not letters:
            return Access.UNCLEAR
        if is_access and (letters in YES or letters in NO) and not letters.isdecimal():
            return Access.DENY if letters in NO else Access.NOTHING
        meaning = access_of(letters, is_about_access=is_decisive or is_group)
        if is_text and meaning is Access.ALLOW:
            return Access.NOTHING
        if is_text and field == "holder" and meaning is Access.DENY:
            return Access.DOUBTFUL  # Some words of denial are also names.
        if meaning is not Access.UNCLEAR or is_decisive:
            return meaning
        if is_error(word) and has_only_access_words and values:
            return Access.UNCLEAR
        if not denial_in(word, is_about_access=has_only_access_words):
            return Access.NOTHING
        return Access.DOUBTFUL if is_text else Access.UNCLEAR

    meanings = {word: meaning_of(word) for word in ("", *column.words)}
    return ColumnAccess(
        meanings, is_decisive, is_decisive or is_group, bool(codes) and not is_chosen
    )


def apply_words(
    detected: Mapping[Column, ColumnAccess], choices: Choices, title_words: Collection[str]
) -> dict[Column, dict[str, Access]]:
    """The meaning of each cell after ``--word``. ``title_words``: the words of denial in the titles
    of the file, for which such a flag may be meant too."""
    open_meanings = (Access.UNCLEAR, Access.DOUBTFUL)
    asked = set(title_words) | {
        folded(word)
        for column in detected.values()
        for word, meaning in column.meanings.items()
        if meaning in open_meanings
    }

    def meaning_of(word: str, column: ColumnAccess) -> Access:
        found, chosen = column.meanings[word], choices.meaning(word)
        if chosen is None or (chosen == "allow" and found is Access.ALLOW):
            return found
        if found in open_meanings:
            return _TAUGHT[chosen]
        is_for_other_column = folded(word) in asked
        if plain(word) in (*YES, *NO, "") or word.isdecimal():
            applies = column.takes_codes if word else column.is_decisive
            if is_for_other_column or not applies:
                return found
        unblocks = chosen == "allow" and found in DENIALS
        if unblocks and (is_for_other_column or column.is_explained):
            return found
        return _TAUGHT[chosen]

    return {
        column: {word: meaning_of(word, access) for word in access.meanings}
        for column, access in detected.items()
    }
