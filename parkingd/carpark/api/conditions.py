"""The conditions of `wait`. Clients import this module at every start, so it has only names."""

from typing import Final

COUNTED: Final = ("members", "gates", "inside")
"""The conditions that are compared with a number."""
FLAGS: Final = ("synced", "ready", "past", "balanced")
"""The conditions that are either true or false."""
