"""Writes values as TOML, which the standard library can only read."""

import json
import re
from typing import Final

_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")


def toml_pair(key: object, value: object) -> str:
    """``key = value``, on one line."""
    name = str(key)
    return f"{name if _BARE_KEY.fullmatch(name) else toml_value(name)} = {toml_value(value)}"


def toml_value(value: object) -> str:
    """A value on one line, without control characters. An object such as a path or an address
    becomes a string."""
    match value:
        case bool():
            return "true" if value else "false"
        case int() | float():
            return str(value)
        case dict():
            return f"{{ {', '.join(toml_pair(*it) for it in value.items())} }}"
        case tuple() | list():
            return f"[{', '.join(map(toml_value, value))}]"
        case _:
            text = json.dumps(str(value), ensure_ascii=False)
            return "".join(it if it.isprintable() else f"\\U{ord(it):08x}" for it in text)
