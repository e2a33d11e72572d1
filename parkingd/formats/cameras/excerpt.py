"""The part of a camera's message or URL that is shown to people: no pictures and no secrets."""

import re
from collections.abc import Callable
from typing import Final

from parkingd.formats.cameras.bodies import Text
from parkingd.formats.documents.printable import printable
from parkingd.protocol.values.limits import DEVICE_MESSAGE_BYTES_MAX, TEXT_LENGTH_MAX

HIDDEN: Final = "***"

READ_BYTES: Final = 4 * DEVICE_MESSAGE_BYTES_MAX
"""How much of a message is read. It is more than the excerpt holds, because indentation and
thumbnails are removed."""

_WORD: Final = re.compile(r"[\w.~+/\\-]{16,}=*", re.ASCII)
"""Matches a long word, which may be a token, or a picture if it has `_PICTURE_LENGTH_MIN`
characters."""
_PICTURE_LENGTH_MIN: Final = 200

_SECRET_FIELD: Final = re.compile(
    r"""((?:passw|pass\b|pwd|token|secret|authori|credential|api.?key)[\w-]{0,24}
          (?:["']?\ ?[:=]\ ?|(?:\ [^<>]{0,80})?>(?:<!\[CDATA\[)?))
        (?:"(?:\\.|[^"\\])*"?|'[^']*'?|(?<=[>\[])[^<]+|[^\s"<>&,{}\[]+)""",
    re.IGNORECASE | re.VERBOSE,
)
"""The name of a field of JSON, XML or a form that holds a secret, and then its value."""
_SECRET_HINT: Final = re.compile("pass|pwd|token|secret|authori|credential|key")
_USER_IN_URL: Final = re.compile(r"(:\\?/\\?/)[^\s\"<>/]{1,200}@")

_QUERY_START: Final = re.compile(r"(?<=[?&;=:#@\s]).+", re.DOTALL)
_RANDOM_RUN: Final = re.compile(r"[A-Za-z0-9]{16,}|[0-9a-fA-F-]{32,}")

IsToken = Callable[[str], bool]


def message_excerpt(text: Text, is_token: IsToken) -> str:
    """The beginning of a message, on one line."""
    if isinstance(text, dict):
        text = b"&".join(name + b"=" + value for name, value in text.items())
    line = _without_words(" ".join(text[:READ_BYTES].decode(errors="replace").split()), is_token)
    if _SECRET_HINT.search(line.lower()):  # Ten times faster than the search for the fields.
        line = _SECRET_FIELD.sub(_hidden_field, line)
    line = _USER_IN_URL.sub(rf"\1{HIDDEN}@", line)
    return line.encode()[:DEVICE_MESSAGE_BYTES_MAX].decode(errors="ignore")


def path_excerpt(path: str, is_token: IsToken) -> str:
    """The path of a request, safe to show. Anything that looks like a token is hidden, even an
    invalid one."""
    path = _QUERY_START.sub(HIDDEN, _without_words(path[:READ_BYTES], is_token))
    return printable(_RANDOM_RUN.sub(HIDDEN, path))[:TEXT_LENGTH_MAX]


def _hidden_field(match: re.Match[str]) -> str:
    return match[1] + (f'"{HIDDEN}"' if match[0][len(match[1])] == '"' else HIDDEN)


def _without_words(text: str, is_token: IsToken) -> str:
    """The text without pictures and valid tokens. A token may follow a slash, and contain one."""

    def replaced(match: re.Match[str]) -> str:
        if len(word := match[0]) >= _PICTURE_LENGTH_MIN:
            return "..."
        parts = word.split("/")
        for place, part in enumerate(parts):
            if is_token(part) or (place + 1 < len(parts) and is_token("/".join(parts[place:]))):
                return "/".join((*parts[:place], HIDDEN))
        return word

    return _WORD.sub(replaced, text)
