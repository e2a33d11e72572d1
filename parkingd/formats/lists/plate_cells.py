"""Reads the plate in a cell, and detects damage by spreadsheets and other programs."""

import re
import unicodedata
from collections.abc import Sequence
from typing import Final, NamedTuple

from parkingd.core.plates.normalization import REGION_MARK, normalise_plate
from parkingd.core.remarks import Coded
from parkingd.formats.lists.text_source import UNDECODED
from parkingd.formats.lists.words import is_empty, plain
from parkingd.protocol.values.limits import PLATE_LENGTH_MAX, RAW_LENGTH_MAX

SINGLE_LENGTH_MAX: Final = 11
"""The maximum length of one plate in Latin letters. The longest usual plates are Indian ones."""

_ROUNDED: Final = re.compile(r"\d(?:[.,]\d+)?E\+\d+|\d{16}\.0", re.IGNORECASE)
"""Matches what remains of a plate such as 12E4567, or of a tag of over 15 digits, after a
spreadsheet has read it as a number."""
_ERROR: Final = re.compile(
    r"#[¡¿]?[^\W\d][\w/ ]{1,20}[!?]|#\w/[^\W\d]|#NV|#{3,}|Err:\d{3}|=\w+\(.*"
)
"""Matches what a spreadsheet shows instead of a value. The names of errors are translated."""
_POINT_ZERO: Final = re.compile(r"(\d{3,})\.0")
"""Matches a plate of digits that a program has written as a decimal number."""
_USUAL: Final = re.compile(r"(?!\d+-\d+-\d)[A-Za-z0-9ÄÖÜ]++(?:[ -][A-Za-z0-9ÄÖÜ]++)*+")
"""The form of nearly all plates, and of no date. A match is valid unless it is too long."""
_ALL_USUAL: Final = re.compile(f"{_USUAL.pattern}(?:\n{_USUAL.pattern})*+")
_CONTROL: Final = re.compile(r"[\x00-\x1f\x7f-\x9f]")
"""Control characters, as in ANSI colour codes, whose letters and digits would become part of the
plate."""
_MARKUP: Final = re.compile(r"</?[A-Za-z][^<>]*>|&(?:[A-Za-z]+|#x?[0-9A-Fa-f]+);")
"""A tag or an entity of HTML: its letters would become part of the plate, too."""
_OTHER_VALUES: Final = {
    "a date": r"(?:\d{4}([-/.])\d\d?\1\d\d?|\d\d?([-/.])\d\d?\2(?:19|20|99)\d\d)(?:[ T].*)?",
    "a time of day": r"[012]?\d:[0-5]\d(?::[0-5]\d)?(?: ?[ap]m)?",
    "an e-mail address": r"\S+@\S+\.\w+",
    "a telephone number": r"\+\d[\d ()/-]{7,}",
    "a link or a file name": r"\w+://.*|.+\.(?:jpe?g|png|mp4|csv|pdf)",
    "an amount": r"0[.,]\d+|[$€£] ?[\d.,]+|[\d.,]+ ?[$€£%]",
    "a list or an object": r"\{.*:.*\}|\[(?:.*[,:].*|[\d.]+)\]",
}
"""Values of other columns whose letters and digits would pass for a plate."""
_OTHER_VALUE: Final = {
    what: re.compile(form, re.IGNORECASE) for what, form in _OTHER_VALUES.items()
}
_REGION_CODE: Final = re.compile(r"""\{.*?["']code["']: *["']([^"']*)["'].*\}""")
"""Plate Recognizer writes a region as ``{'code': 'gb', 'score': 0.4}``."""


class BadPlate(NamedTuple):
    """Why a cell has no plate that can be used."""

    reason: str


def tidy(text: str) -> str:
    """The text with normalised white space, in Unicode NFC, so that equal texts compare equal."""
    if text.isascii() and text.isprintable():
        return text
    return " ".join(unicodedata.normalize("NFC", text.replace("\0", "")).split())


def are_usual(cells: Sequence[str]) -> bool:
    """Whether each of these cells is a valid plate that needs no cleaning."""
    text = "\n".join(cells)
    is_short = max(map(len, cells)) <= PLATE_LENGTH_MAX and text.count("\n") < len(cells)
    return is_short and _ALL_USUAL.fullmatch(text) is not None


def shown_cell(cell: str) -> str:
    """The beginning of a cell, for a message."""
    return tidy(cell[:RAW_LENGTH_MAX])


def is_error(cell: str) -> bool:
    """Whether this cell has a spreadsheet's error or formula, so that its value is unknown."""
    return _ERROR.fullmatch(cell) is not None and (cell[0] != "#" or cell == cell.upper())


def error_reason(cell: str) -> str:
    """Why a row with this error is left out."""
    shown = cell[:RAW_LENGTH_MAX]
    text = f"{shown!r} is a spreadsheet's error or formula: put the value in its place"
    return Coded(text, "cell_error", cell=shown)


def converted_reason(cell: str) -> str:
    """Why a row is left out whose plate or tag has become this number or date."""
    shown = cell[:RAW_LENGTH_MAX]
    text = f"{shown!r} is a value that a spreadsheet has converted to a number or a date"
    return Coded(
        f"{text}: format the column as text, and enter it again", "cell_converted", cell=shown
    )


def lost_value(cell: str) -> str | None:
    """The reason, if an error or a rounded number stands in the place of a plate or a tag."""
    if is_error(cell):
        return error_reason(cell)
    return converted_reason(cell) if _ROUNDED.fullmatch(cell) else None


def read_plate(cell: str, region: str = "") -> str | BadPlate:
    """The plate in this cell, with its region."""
    if not region and len(cell) <= PLATE_LENGTH_MAX and _USUAL.fullmatch(cell):
        return cell
    cell = tidy(cell)
    if region.startswith(("{", "[")):
        if (code := _REGION_CODE.fullmatch(region)) is None:
            return BadPlate(f"{region[:RAW_LENGTH_MAX]!r} is not a region such as D or CA")
        region = code[1]
    plate = _POINT_ZERO.sub(r"\1", cell) if cell.endswith(".0") else cell
    has_region = not is_empty(region) and plain(region) not in ("", "unknown")
    whole = f"{plate}{REGION_MARK}{region}" if has_region else plate
    if not plate:
        return BadPlate(Coded("the plate is missing", "plate_missing"))
    if len(whole) > RAW_LENGTH_MAX or UNDECODED in whole:
        return _no_plate(plate)
    if _CONTROL.search(plate):
        return BadPlate(f"{plate!r} contains control characters: type the plate again")
    if reason := lost_value(cell):
        return BadPlate(reason)
    if _MARKUP.search(whole):
        return BadPlate(f"{whole!r} contains HTML: save the list as plain text")
    if what := next((it for it, form in _OTHER_VALUE.items() if form.fullmatch(plate)), None):
        return BadPlate(Coded(f"{plate!r} is {what}, not a plate", "not_a_plate"))
    return whole if normalise_plate(whole) else _no_plate(plate)


def looks_like_plate(cell: str) -> bool:
    """Whether this cell has the letters and digits of a typical plate. It serves to compare
    columns: a plate may also have only letters or only digits."""
    key = normalise_plate(cell) or ""
    is_mixed = 4 <= len(key) <= SINGLE_LENGTH_MAX and not key.isalpha() and not key.isdecimal()
    return is_mixed and isinstance(read_plate(cell), str)


def _no_plate(text: str) -> BadPlate:
    shown = text if len(text) <= RAW_LENGTH_MAX else f"{text[:RAW_LENGTH_MAX]}..."
    return BadPlate(
        Coded(
            f"{shown!r} is not a valid plate: a plate has 1 to 16 letters or digits", "not_a_plate"
        )
    )
