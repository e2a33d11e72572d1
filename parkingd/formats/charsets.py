"""The character set that a Content-Type header declares."""

import re
from typing import Final

_DECLARED: Final = re.compile(r"""; *charset=["']?([^"';, ]{1,40})""")
_KNOWN: Final = re.compile(
    r"utf-16(le|be)?|iso-?8859-([1-9]|1[013-6])|latin-?1|(windows-|cp)125[0-8]"
    r"|gbk|gb2312|gb18030|big5|shift_jis|euc-jp|euc-kr"
)
"""No other name reaches Python's codecs: some of them are not character sets, such as ``idna``, and
their registry keeps every unknown name in memory."""


def charset(content_type: str) -> str:
    """The codec of a body: the declared one if it is known, and otherwise UTF-8. Most plates are
    ASCII, so a camera's unusual label must not keep its cars out."""
    declared = _DECLARED.search(content_type.lower())
    return declared[1] if declared and _KNOWN.fullmatch(declared[1]) else "utf-8"
