"""Finds the line of each top-level key in a TOML file. tomllib reports line numbers only for syntax
errors, not for values.

The scanner makes one pass over a file that tomllib has accepted. A statement begins at the start of
a line, outside brackets and multi-line strings. Its first word is a top-level key if it precedes
all tables; so is the first word of a table header. A key with the same name inside a table, a
string or a comment is therefore ignored.

Source: TOML 1.0.0, sections "Keys", "String" and "Table".
"""

from __future__ import annotations

import re
import tomllib
from typing import Final

_TOKEN: Final = re.compile(
    r'''
    (?P<long>  """(?:[^\\]|\\.)*?"""(?:"{0,2}) | \'\'\'.*?\'\'\'(?:\'{0,2}) )
  | (?P<text>  "(?:[^"\\\n]|\\.)*" | '[^'\n]*' )
  | (?P<word>  [A-Za-z0-9_-]+ )
  | (?P<comment> \#[^\n]* )
  | (?P<open>  [\[{] )
  | (?P<close> [\]}] )
  | (?P<end>   \n )
    ''',
    re.VERBOSE | re.DOTALL,
)
"""A multi-line string may end with up to two quotes before its closing delimiter."""


def key_lines(text: str) -> dict[str, int]:
    """The 1-based line number of the first occurrence of each top-level key."""
    lines: dict[str, int] = {}
    number, depth, counted = 1, 0, 0
    is_first, is_header, is_root = True, False, True
    for token in _TOKEN.finditer(text):
        number += text.count("\n", counted, token.start())
        counted = token.start()
        kind = token.lastgroup
        if kind in ("text", "word") and is_first:
            if is_root or is_header:
                lines.setdefault(_key(token[0]), number)
            is_first = is_header = False
        elif kind == "open":
            if is_first:
                is_header, is_root = True, False
            depth += 1
        elif kind == "close":
            depth -= 1
        elif kind == "end" and depth == 0:
            is_first = True
    return lines


def _key(token: str) -> str:
    """The key without its quotes and escapes."""
    if token[0] == '"':
        written: str = tomllib.loads(f"key = {token}")["key"]
        return written
    return token.strip("'") if token[0] == "'" else token
