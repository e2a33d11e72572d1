"""A new file that only its owner can read, and that gets its name when it is complete."""

import errno
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, NamedTuple

from parkingd.system.directories import fsync_directory


class UnfinishedFile(NamedTuple):
    """The unfinished file."""

    file: BinaryIO
    path: Path
    target: Path
    may_replace: bool

    def publish(self) -> None:
        """Put the file on the disk under its name. Under sudo it then belongs to the caller."""
        with suppress(KeyError, ValueError, OSError):  # Not sudo, or a disk without owners.
            os.fchown(self.file.fileno(), int(os.environ["SUDO_UID"]), int(os.environ["SUDO_GID"]))
        self.file.flush()
        os.fsync(self.file.fileno())
        if not self.may_replace:
            _refuse_existing(self.target)
        os.rename(self.path, self.target)
        fsync_directory(self.target.parent)


@contextmanager
def new_file(target: Path, *, may_replace: bool = False) -> Iterator[UnfinishedFile]:
    """Yield a draft of mode 0600, which is deleted unless the block publishes it. Raises OSError,
    which is FileExistsError if the name is taken."""
    if not may_replace:
        _refuse_existing(target)
    try:
        descriptor, name = tempfile.mkstemp(".partial", f"{target.name}.", target.parent)
    except OSError as error:
        raise OSError(error.errno, error.strerror, str(target)) from error
    try:
        with open(descriptor, "wb") as file:
            yield UnfinishedFile(file, Path(name), target, may_replace)
    finally:
        Path(name).unlink(missing_ok=True)


def _refuse_existing(path: Path) -> None:
    if os.path.lexists(path):
        raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(path))
