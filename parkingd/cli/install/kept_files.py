"""Keeps the files in /etc/parkingd that an installation replaces, as ``NAME.replaced-N``.

A kept file is a hard link, so it has the owner and the mode of the original. `PathState.write`
replaces the original by renaming, which leaves the link unchanged.
"""

import os
from collections.abc import Iterable, Iterator

from parkingd.cli.install.machine import PathState, Step
from parkingd.storage.disk.files import next_aside
from parkingd.system.directories import fsync_directory


class KeptFiles:
    """The earlier versions of those ``files`` that exist and will get another content."""

    def __init__(self, files: Iterable[PathState]) -> None:
        self.paths = {
            file.path: next_aside(file.path, "replaced")
            for file in files
            if PathState.read(file.path).content not in (None, file.content)
        }
        """Maps each replaced file to the path at which it is kept."""

    def steps(self) -> Iterator[Step]:
        """The step that keeps the files, if there are any. It must run before they are written."""
        if self.paths:
            pairs = (f"{path} as {kept}" for path, kept in self.paths.items())
            yield Step(f"keep {', and '.join(pairs)}", self._link)

    def _link(self) -> None:
        for path, kept in self.paths.items():
            os.link(path, kept, follow_symlinks=False)
            fsync_directory(kept.parent)

    def remove(self) -> None:
        """Remove the kept files. The originals must have their earlier content again."""
        for kept in self.paths.values():
            kept.unlink(missing_ok=True)

    def notes(self) -> list[str]:
        """A note for the operator about each kept file."""
        return [
            f"the earlier {path.name} is kept as {kept}; delete it when you no longer need it"
            for path, kept in self.paths.items()
        ]
