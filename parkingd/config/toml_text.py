"""Writes the values of settings as TOML."""

from __future__ import annotations

from pathlib import Path

from parkingd.peers.etcd.access import EtcdAddress
from parkingd.protocol.wire.messages import Address


def toml_value(value: object) -> str:
    """The value of a setting, on one line."""
    match value:
        case bool():
            return "true" if value else "false"
        case int() | float():
            return str(value)
        case dict():
            inner = (f"{_text(str(key))} = {toml_value(each)}" for key, each in value.items())
            return f"{{ {', '.join(inner)} }}"
        case tuple() | list():
            return f"[{', '.join(toml_value(item) for item in value)}]"
        case str() | Path() | Address() | EtcdAddress():
            return _text(str(value))
        case _:
            raise AssertionError(f"unexpected type of setting: {type(value).__name__}")


def _text(text: str) -> str:
    """A TOML basic string, with quotes, backslashes and control characters escaped."""
    escaped = "".join(
        f"\\{char}" if char in '"\\' else char if char.isprintable() else f"\\U{ord(char):08X}"
        for char in text
    )
    return f'"{escaped}"'
