"""Runs a command with a new file in place of its standard output.

A redirection by the shell empties the earlier file even if the command then fails.
"""

import codecs
from collections.abc import Callable
from pathlib import Path
from typing import TextIO, cast

from parkingd.cli.session.ctl_session import EXIT_DONE, Session
from parkingd.client.errors import Error
from parkingd.client.operations.new_file import new_file
from parkingd.system.exit_signals import exit_on_termination


def run_into_file(run: Callable[[Session], int], session: Session, path: Path) -> int:
    """Run the command and return its exit status. The file exists only after a success."""
    out = session.out
    try:
        with exit_on_termination(unless_ignored=True), new_file(path) as draft:
            session.out = cast("TextIO", codecs.getwriter("utf-8")(draft.file))
            if (status := run(session)) == EXIT_DONE:
                draft.publish()
            return status
    except OSError as error:
        reason = f"cannot write {path}: {error.strerror}"
        raise Error("storage_failed", reason, "give the name of a new file") from None
    finally:
        session.out = out
