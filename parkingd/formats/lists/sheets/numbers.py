"""The text of a number in a cell.

A format can be part of a plate or a tag: ``0000000000`` adds zeros, and ``"AB "000`` letters. The
format of a quantity, with decimals, thousands or a currency, says nothing that a list needs.
"""

import re
from functools import cache
from typing import Final

DIGITS_MAX: Final = 15
"""Spreadsheets round a number to this many digits."""
SCIENTIFIC: Final = "0.00E+00"
"""The format that a cell gets when a plate such as 12E4 is taken for a number."""

_TOKEN: Final = re.compile(r'"[^"]*"|\[[^\]]*\]|[\\_*].|General|E[+-]|.', re.IGNORECASE)
_PLACES: Final = ("0", "#", "?")
_IDENTIFIER: Final = re.compile(r"0\d.*|(?=(?:\D*\d){3})[\w /:-]+|[\d.,]+E\+\d+")
"""Matches a number with leading zeros, a code of at least three digits, or scientific notation."""


def number_text(number: float) -> str:
    """The number without a format. One that may have lost digits stays a float."""
    if abs(number) >= 10**DIGITS_MAX:
        return repr(number).upper()
    return str(int(number) if number % 1 == 0 else number)


def replaces_number(shown: str, number: float) -> bool:
    """Whether the text that a spreadsheet shows for this number says more than `number_text`."""
    is_exact = 0 <= number < 10**DIGITS_MAX and number % 1 == 0
    return is_exact and shown != number_text(number) and bool(_IDENTIFIER.fullmatch(shown))


def is_significant(code: str) -> bool:
    """Whether `formatted` may return a text for this format of Excel."""
    return bool(_mask(code))


def formatted(number: float, code: str) -> str | None:
    """The number in this format of Excel; None if `number_text` says the same."""
    if not (mask := _mask(code)):
        return None
    shown = f"{number:.2E}" if "E+" in mask else _filled(mask, f"{number:.0f}")
    return shown if replaces_number(shown, number) else None


@cache
def _mask(code: str) -> tuple[str, ...]:
    """The places and literals for a positive number; empty for a quantity or a date."""
    tokens = _TOKEN.findall(f"{code};;")
    tokens = ["#" if it.lower() == "general" else it for it in tokens[: tokens.index(";")]]
    mask = tuple(it for it in tokens if it[0] not in "[_*")  # Colours, locales and spacing.
    if "E+" in mask:
        return mask
    is_other = any(it in ".,%/@dmyhsDMYHS" for it in mask) or "[<" in code or "[>" in code
    return () if is_other or len(mask) < 2 or not set(mask) & set(_PLACES) else mask


def _filled(mask: tuple[str, ...], digits: str) -> str:
    """Fill the places from the right. The first place takes all remaining digits."""
    first = next(index for index, it in enumerate(mask) if it in _PLACES)
    shown = ""
    for index, token in reversed(list(enumerate(mask))):
        if token in _PLACES:
            taken = digits if index == first else digits[-1:]
            shown = (taken or token.strip("#?")) + shown
            digits = digits[:-1]
        else:
            shown = token.removeprefix("\\").strip('"') + shown
    return shown.strip()
