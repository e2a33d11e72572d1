"""The character set that a Content-Type header declares."""

from __future__ import annotations

import re
from typing import Final

from parkingd.errors import UsageError

_DECLARED: Final = re.compile(r"""; *charset=["']?([^"';, ]{1,40})""")
_UTF_8: Final = ("utf-8", "utf8", "us-ascii", "ascii")
"""ASCII is a subset of UTF-8."""
_OTHERS: Final = re.compile(
    r"utf-16(le|be)?|iso-?8859-([1-9]|1[013-6])|latin-?1|(windows-|cp)125[0-8]"
    r"|gbk|gb2312|gb18030|big5|shift_jis|euc-jp|euc-kr"
)
"""No other name reaches Python's codecs: some of them are not character sets, such as ``idna``, and
their registry keeps every unknown name in memory."""


def charset(content_type: str) -> str:
    """The codec of a body; UTF-8 if the header declares none. Raises UsageError."""
    declared = _DECLARED.search(content_type.lower())
    if declared is None or declared[1] in _UTF_8:
        return "utf-8"
    if not _OTHERS.fullmatch(declared[1]):
        raise UsageError(f"unknown charset {declared[1]!r} in Content-Type", "send UTF-8")
    return declared[1]
