"""Decides what each column of a list of known plates holds, by its name and by its values.

Any column may deny a plate, and one denial outweighs the rest of the row. A column that may hold
the access or the period of an entry is either understood or refused with the flag that settles it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from parkingd.formats.documents.spreadsheet import LIST_COLUMNS
from parkingd.formats.lists.access_words import NO, YES, Access, access_of, codes_of, denial_in
from parkingd.formats.lists.choices import IGNORE, JOINED, Choices, unclear_column, unclear_header
from parkingd.formats.lists.column_names import Name, name_of, names_of, plain
from parkingd.formats.lists.column_values import is_empty
from parkingd.formats.lists.known_names import field_of, likely_holder, split_name, suggested_field
from parkingd.formats.lists.moments import DAY_FIRST, wall_ms
from parkingd.formats.lists.plate_cells import looks_like_plate

_COLOURS: Final = names_of("color colour Farbe couleur colore kleur kolor barva färg цвет 色")
_SECOND: Final = re.compile(r"\A(?:second|2nd|third|3rd|other|alternate|additional)|\d+\Z")
"""What the name of a further plate column adds to that of the first."""
_TIME_ZONE: Final = re.compile(r"[A-Za-z]{2}/[A-Z][a-z]|UTC|GMT|[A-Z>]{3}[-+]?\d")
_BLANKS: Final = ("", "-", "--", "\N{EN DASH}", "\N{EM DASH}")
_EXPORTED: Final = frozenset({"plate", "access", "group", "until", "reason"})
_SAMPLE_WORDS_MAX: Final = 200


@dataclass(frozen=True, slots=True, eq=False)
class Column:
    """One column of a table."""

    position: int
    """From 0."""
    name: str
    """Empty if the column has no header."""
    words: tuple[str, ...]
    """Its distinct cells, without the empty one."""

    @property
    def label(self) -> str:
        """The column as ``--column`` names it."""
        return self.name or str(self.position + 1)

    @property
    def plate_count(self) -> int:
        """How many of its first words look like plates."""
        return sum(map(looks_like_plate, self.words[:_SAMPLE_WORDS_MAX]))


class Layout:
    """The meaning of the columns of one table."""

    def __init__(self, columns: Sequence[Column], choices: Choices, now_ms: int) -> None:
        """Raises UsageError if the plate column or a decisive column is unclear."""
        self._choices = choices
        words = {column.name: set(column.words) for column in columns}
        self.is_export = words.keys() >= _EXPORTED and words["access"] <= {"allow", "deny"}
        """Whether ``list export`` wrote the table, so that no cell needs a guess."""
        self._chosen = choices.fields([column.name for column in columns])
        self.fields = {
            field: columns[index] for index, field in self._chosen.items() if field != IGNORE
        }
        free = [it for it in columns if it.position not in self._chosen and (it.name or it.words)]
        self.plates = self._plate_columns(free, has_header=any(it.name for it in columns))
        """A row lists one plate for each of these columns."""
        self.fields["plate"] = self.plates[0]
        free = [column for column in free if column not in self.plates]
        for column in free:
            field = self._field_of(column, columns)
            if field is not None and self.fields.setdefault(field, column) is column:
                continue
            if field in ("until", "from", "days", "hours") and column.words:
                why = f"has the same meaning as {self.fields[field].label!r}"
                raise unclear_column(column.label, why, field)
        others = [column for column in free if column not in self.fields.values()]
        self.access = self._access_columns(others)
        """The meaning of each word, for each column that says something about access."""
        self.unused = [column for column in others if column not in self.access]
        for column in self.unused:
            self._refuse_if_decisive(column, now_ms)
        self.joined = {
            field: [columns[index] for index, it in self._chosen.items() if it == field]
            or [column for it, column in self.fields.items() if it == field]
            for field in JOINED
        }
        """The columns of the fields that may have several."""
        self._take_holder([it for it in others if plain(it.name) == "holder"][:1])

    def guess_holder(self) -> None:
        """Read the holder from columns with a likely name, unless it has a column."""
        named = {it.name: it for it in (*self.unused, *self.access) if it.words}
        self._take_holder([named[it] for it in likely_holder(list(named))])

    def _take_holder(self, columns: list[Column]) -> None:
        self.joined["holder"] = self.joined["holder"] or columns
        self.unused = [it for it in self.unused if it not in self.joined["holder"]]

    def _plate_columns(self, free: list[Column], *, has_header: bool) -> list[Column]:
        likely = max(free, key=lambda column: column.plate_count, default=None)
        named = [column for column in free if name_of(split_name(column.name)[0]) is Name.PLATE]
        first = self.fields.get("plate") or max(named, key=lambda it: it.plate_count, default=None)
        if first is None:
            if likely is None or has_header or len(free) > 1:
                cells = [it.name or "".join(it.words[:1]) for it in free]
                raise unclear_header(cells, likely.label if likely else "1")
            return [likely]
        if first in named and likely and likely.plate_count and _are_row_numbers(first.words):
            raise unclear_column(
                likely.label, f"looks more like plates than {first.name!r}", "plate"
            )
        further = (
            column
            for column in free
            if column is not first and column.plate_count
            if plain(column.name) == plain(first.name) != "" or _names_further_plate(column.name)
        )
        return [first, *further]

    def _field_of(self, column: Column, columns: Sequence[Column]) -> str | None:
        field, words = field_of(column.name), column.words
        if self.is_export and column.name in LIST_COLUMNS:
            return "holder" if column.name == "holder" else field
        if name_of(column.name) is Name.REGION:
            return "region"
        if plain(column.name) == "state" and words and all(map(_is_state_code, words)):
            return None
        if plain(column.name) == "zone" and words and not any(map(_TIME_ZONE.search, words)):
            return None  # A part of the car park.
        if plain(column.name) == "permit" and all(field_of(it.name) != "group" for it in columns):
            return "permit" if all(re.search(r"\d", word) for word in words) else "group"
        return "access" if codes_of(*split_name(column.name)) else field

    def _access_columns(self, others: list[Column]) -> dict[Column, dict[str, Access]]:
        access = self.fields.get("access")
        free_text = ["group"] * (not self.is_export)
        free_text += ["reason"] * (not self.is_export and "reason" not in self._chosen.values())
        read = [self.fields[field] for field in ("access", *free_text) if field in self.fields]
        found = {column: self._meanings(column) for column in (*read, *others)}
        return {
            column: meanings
            for column, meanings in found.items()
            if column is access or set(meanings.values()) != {Access.NOTHING}
        }

    def _meanings(self, column: Column) -> dict[str, Access]:
        """The meaning of each cell of this column."""
        name, words = column.name, {plain(word) for word in column.words}
        codes, field = codes_of(*split_name(name)), field_of(name)
        is_colour = any(colour in plain(name) for colour in _COLOURS)
        is_access = field == "access" and not all(map(_is_state_code, column.words))
        is_access |= column is self.fields.get("access")
        is_group = field == "group" or column is self.fields.get("group")
        is_decisive = bool(
            is_access
            or codes
            or suggested_field(name) == "access"
            or (denial_in(name, is_about_access=True) and not is_colour and words)
            or ((is_group or not name) and words and words <= {*YES, *NO} - {"x"})
        )
        has_only_access_words = not is_colour and all(
            access_of(word, is_about_access=True) is not Access.UNCLEAR for word in column.words
        )

        def detected(word: str) -> Access:
            # A symbol, such as a tick, is an unknown word and not an empty cell.
            letters = (
                "" if is_empty(word) and (plain(word) or word in _BLANKS) else plain(word) or word
            )
            if letters in codes:
                return codes[letters]
            if is_access and (letters in YES or letters in NO) and not letters.isdecimal():
                return Access.DENY if letters in NO else Access.NOTHING
            meaning = access_of(letters, is_about_access=is_decisive or is_group)
            if meaning is not Access.UNCLEAR or is_decisive:
                return meaning
            is_suspect = denial_in(word, is_about_access=has_only_access_words)
            return Access.UNCLEAR if is_suspect else Access.NOTHING

        def meaning_of(word: str) -> Access:
            found, chosen = detected(word), self._choices.meaning(word)
            is_code = plain(word) in (*YES, *NO, "") or word.isdecimal()
            if chosen is None or (is_code and not is_decisive and not (is_group and word)):
                return found
            # A word that is meant for another column must not invert `blocked`.
            is_kept = codes and found is Access.DENY and column.position not in self._chosen
            return found if is_kept and chosen != IGNORE else Access(chosen)

        return {word: meaning_of(word) for word in ("", *column.words)}

    def _refuse_if_decisive(self, column: Column, now_ms: int) -> None:
        """Raises UsageError if this unused column may limit the time of an entry."""
        field = suggested_field(column.name)
        if field is not None and field != "access" and column.words:
            raise unclear_column(column.label, "may limit an entry, but its name is unknown", field)
        times = (wall_ms(word, DAY_FIRST) for word in column.words if not word.isdecimal())
        if "until" not in self.fields and any(
            isinstance(at_ms, int) and (at_ms > now_ms + 86_400_000 or not column.name)
            for at_ms in times
        ):
            raise unclear_column(column.label, "has dates that may be expiries", "until", "from")


def _names_further_plate(name: str) -> bool:
    first = _SECOND.sub("", plain(name))
    return first != plain(name) and name_of(first) is Name.PLATE


def _are_row_numbers(words: Sequence[str]) -> bool:
    return bool(words) and all(word.rstrip(".") == str(n) for n, word in enumerate(words, 1))


def _is_state_code(word: str) -> bool:
    return len(word) == 2 and word.isalpha() and word.isupper() and word != "NO"
