"""Reads TOML, within limits that keep a small file from exhausting the node.

tomllib needs time and memory quadratic in the parts of a dotted key, as in ``a.b.c = 1``, so such a
key is refused before the parser sees it. tomllib also returns values on which `repr` and `json`
fail: very deep tables and very long integers. The caller limits the size of the text.
"""

import re
import tomllib
from typing import Any, Final

from parkingd.errors import UsageError

DEPTH_MAX: Final = 16
"""The maximum number of keys and array indices that lead to a value."""
DIGITS_MAX: Final = 100
REASON_LENGTH_MAX: Final = 200
"""The parser's message may quote a key of any length. Its end has the line number."""

_TOO_DEEP: Final = f"it is nested more than {DEPTH_MAX} levels deep"
_TOO_LONG: Final = f"it has a number of more than {DIGITS_MAX} digits"

_STRING_OR_COMMENT: Final = re.compile(
    r'''
      """ (?: [^"\\] | \\. | "(?!"") )*+ "{0,5}
    | \'\'\' (?: [^'] | '(?!'') )*+ '{0,5}
    | " (?: [^"\\\n] | \\. )*+ "?
    | ' [^'\n]*+ '?
    | \# [^\n]*+
    ''',
    re.VERBOSE | re.DOTALL,
)
"""The closing quotes are optional, so that a string without an end is scanned only once."""
_LONG_KEY: Final = re.compile(rf"(?:\.[\w \t-]++){{{DEPTH_MAX}}}")


def read_toml(text: str) -> dict[str, Any]:
    """The document in this text. Raises UsageError, whose message says why the text is invalid."""
    if _LONG_KEY.search(_STRING_OR_COMMENT.sub("_", text)):
        raise UsageError(_TOO_DEEP)
    try:
        document = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise UsageError(str(error)[-REASON_LENGTH_MAX:]) from None
    except ValueError:  # `int` refuses thousands of digits.
        raise UsageError(_TOO_LONG) from None
    except RecursionError:
        raise UsageError(_TOO_DEEP) from None
    _check_limits(document, depth=0)
    return document


def _check_limits(value: object, depth: int) -> None:
    if depth > DEPTH_MAX:
        raise UsageError(_TOO_DEEP)
    if isinstance(value, int) and abs(value) >= 10**DIGITS_MAX:
        raise UsageError(_TOO_LONG)
    if isinstance(value, dict | list):
        for inner in value.values() if isinstance(value, dict) else value:
            _check_limits(inner, depth + 1)
