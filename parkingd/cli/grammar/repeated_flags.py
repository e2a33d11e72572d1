"""Notices a repeated --days or --hours. The last value wins, so the earlier ones need a warning."""

import argparse
import shlex
from typing import Final

from parkingd.core.lot.weekly_hours import EXAMPLE_ROWS

_DROPPED: Final = "dropped_values"


class LastValue(argparse.Action):
    """Stores the last value of a flag, and remembers the other ones."""

    def __call__(
        self,
        parser: argparse.ArgumentParser,
        namespace: argparse.Namespace,
        values: object,
        option_string: str | None = None,
    ) -> None:
        """Store one value."""
        if (old := getattr(namespace, self.dest)) not in (None, "", values):
            vars(namespace).setdefault(_DROPPED, []).append(f"--{self.dest} {shlex.quote(old)}")
        setattr(namespace, self.dest, values)


def repeated_flag_warning(command: str, given: argparse.Namespace) -> tuple[str, str] | None:
    """The text and the hint of the warning, if a repeated flag has dropped a value."""
    if not (dropped := getattr(given, _DROPPED, None)):
        return None
    text = f"only the last value of a repeated flag counts, so this is ignored: {' '.join(dropped)}"
    if command == "list":
        return (
            text,
            "a ticket has one pair of days and hours, as in --days mon,sat --hours 7-9,16-19",
        )
    return text, f"give each day its own hours in one flag: --hours '{EXAMPLE_ROWS}'"
