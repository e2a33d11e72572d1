"""Runs lines of the manual as the shell of a reader does, which goes on after a failure."""

from typing import Final

CLOSED: Final = 99
"""The exit status for lines that would close the reader's shell."""


def as_typed(lines: str) -> str:
    """A script for ``bash -c`` that runs all lines, and exits with the status of the first one that
    failed. As under ``-e``, the early failure of an ``&&`` list counts only in the last line."""
    return f"""trap '[ "$_is_open" ] || exit {CLOSED}' EXIT
trap '_failure=${{_failure:-$?}}' ERR
{lines}
_failure=${{_failure:-$?}} _is_open=yes
exit "$_failure"
"""
