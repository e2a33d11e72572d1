"""Decides what each column of a list of known plates holds, by its name and by its values.

Any column may deny a plate, and one denial outweighs the rest of the row. A column that may hold
the access or the period of an entry is either understood or refused with the flag that settles it.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from parkingd.core.plates.normalization import TAG
from parkingd.core.remarks import Coded
from parkingd.formats.documents.spreadsheet import LIST_COLUMNS
from parkingd.formats.lists.access_words import NO, YES, Access, access_of, codes_of, denial_in
from parkingd.formats.lists.choices import (
    DAY_FIRST,
    IGNORE,
    JOINED,
    Choices,
    column_flag,
    unclear_column,
    unclear_header,
)
from parkingd.formats.lists.column_names import Name, name_of, names_of, plain
from parkingd.formats.lists.column_values import is_empty
from parkingd.formats.lists.known_cells import is_whole_plate, looks_like_tag
from parkingd.formats.lists.known_names import (
    field_of,
    likely_holder,
    may_name_person,
    names_tags,
    split_name,
    suggested_field,
)
from parkingd.formats.lists.moments import wall_ms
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
    """The index of the column, from 0."""
    name: str
    """The name in the header; empty if there is none."""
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

    @property
    def has_plates(self) -> bool:
        """Whether most of its first words look like plates."""
        words = [it for it in self.words[:_SAMPLE_WORDS_MAX] if not is_empty(it)]
        return 2 * sum(map(is_whole_plate, words)) > len(words)

    @property
    def has_tags(self) -> bool:
        """Whether its name and most of its first words suggest radio tags."""
        words = self.words[:_SAMPLE_WORDS_MAX]
        is_named = names_tags(self.name) and not _are_row_numbers(words)
        return is_named and 2 * sum(map(looks_like_tag, words)) > len(words)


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
        self.tags = self._chosen_as("tag", columns)
        self.plates = self._plate_columns(columns, free)
        """The columns with plates. A row applies to the cars in all of them, and in all of
        `tags`."""
        if not (self.plates or self.tags):
            self.tags = [it for it in free if it.has_tags][:1]
        if not (self.plates or self.tags):
            self.plates = [_only_column(columns, free)]
        free = [column for column in free if column not in (*self.plates, *self.tags)]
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
            field: self._chosen_as(field, columns)
            or [column for it, column in self.fields.items() if it == field]
            for field in JOINED
        }
        """The columns of each field whose text may be joined from several columns."""
        self._take_holder([it for it in others if plain(it.name) == "holder"][:1])

    def guess_holder(self) -> None:
        """If no column is read as the holder yet, choose the columns whose names suggest one."""
        named = {it.name: it for it in (*self.unused, *self.access) if it.words}
        self._take_holder([named[it] for it in likely_holder(list(named))])

    def doubts(self) -> Iterator[str]:
        """The warnings about columns that may have plates or tags."""
        for name in (it.label for it in self.tags if it.position not in self._chosen):
            remedy = f"if it has plates, add {column_flag('plate', name)}"
            yield Coded(f"{name!r} is read as radio tags; {remedy}", "read_as_tags", name=name)
        for it in self.plates:
            if it.has_tags and not it.words[0].upper().startswith(TAG):
                flag = column_flag("tag", it.label)
                text = f"{it.label!r} is read as plates; radio tags need {flag}"
                yield Coded(text, "tags_as_plates", name=it.label)

    def advice(self) -> Iterator[str]:
        """How to use the unused columns whose name or values suggest a meaning."""
        spare = [it for it in self.unused if it.words]
        names = [it.name for it in spare]
        holder = likely_holder(names) or list(filter(may_name_person, names))[:1]
        if holder and not self.joined["holder"]:
            flags = " ".join(column_flag("holder", it) for it in holder)
            yield f"the header {holder[-1]!r} suggests a name: to keep it, add {flags}"
        for it in spare:
            if it.has_tags:
                flag = column_flag("tag", it.label)
                yield f"{it.label!r} seems to have radio tags: to list them, add {flag}"
            elif it.has_plates:
                flags = " ".join(column_flag("plate", each.label) for each in (*self.plates, it))
                flags += "".join(f" {column_flag('tag', each.label)}" for each in self.tags)
                yield f"the cells of {it.label!r} look like plates: to list them, add {flags}"

    def _chosen_as(self, field: str, columns: Sequence[Column]) -> list[Column]:
        return [columns[index] for index, it in self._chosen.items() if it == field]

    def _take_holder(self, columns: list[Column]) -> None:
        self.joined["holder"] = self.joined["holder"] or columns
        self.unused = [it for it in self.unused if it not in self.joined["holder"]]

    def _plate_columns(self, columns: Sequence[Column], free: list[Column]) -> list[Column]:
        """The columns that are chosen or named as plates."""
        likely = max(free, key=lambda column: column.plate_count, default=None)
        named = _named(free, Name.PLATE) or _named(free, Name.PLATE_VARIANT)
        chosen = self._chosen_as("plate", columns)
        if not (chosen or named):
            return []
        first, *others = chosen or [max(named, key=lambda it: it.plate_count)]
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
        return [first, *others, *further]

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
        free_text = []
        if not self.is_export:
            free_text.append("group")
            if "reason" not in self._chosen.values():
                free_text.append("reason")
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


def plate_example(columns: Sequence[Column]) -> str:
    """The column that a hint proposes for the plates; a placeholder if none has any."""
    likely = max(columns, key=lambda column: column.plate_count, default=None)
    if likely is None:
        return "1"
    return likely.label if likely.plate_count or not likely.name else "COLUMN"


def _only_column(columns: Sequence[Column], free: list[Column]) -> Column:
    """The plates of a list without a header. Raises UsageError for any other list."""
    if len(free) != 1 or any(it.name for it in columns):
        cells = [it.name or "".join(it.words[:1]) for it in free]
        raise unclear_header(cells, plate_example(free))
    return free[0]


def _named(columns: list[Column], name: Name) -> list[Column]:
    return [it for it in columns if name_of(split_name(it.name)[0]) is name]


def _names_further_plate(name: str) -> bool:
    first = _SECOND.sub("", plain(name))
    return first != plain(name) and name_of(first) is Name.PLATE


def _are_row_numbers(words: Sequence[str]) -> bool:
    return bool(words) and all(word.rstrip(".") == str(n) for n, word in enumerate(words, 1))


def _is_state_code(word: str) -> bool:
    return len(word) == 2 and word.isalpha() and word.isupper() and word != "NO"
