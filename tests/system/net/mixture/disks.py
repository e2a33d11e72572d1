"""A file-backed file system for each machine, which can fill up, hang, and be rolled back.

A rollback is like restoring the snapshot of a virtual machine: every file is as it was, including
its inode number, and nothing on the disk reveals it.
"""

import shutil
from contextlib import suppress
from pathlib import Path
from typing import Final

from tests.system.net.network import run

SIZE: Final = 24 << 20


class Disk:
    """One file system. Raises RuntimeError when it cannot be created."""

    def __init__(self, folder: Path, size: int = SIZE) -> None:
        folder.mkdir(parents=True)
        self._image, self._copy, self._at = (folder / name for name in ("image", "copy", "disk"))
        self._at.mkdir()
        with self._image.open("wb") as file:
            file.truncate(size)
        run("mkfs.ext4", "-q", "-m", "0", str(self._image))
        self._is_hanging = False
        self._mount()

    @property
    def data(self) -> Path:
        """The data directory of the daemon."""
        return self._at / "data"

    @property
    def has_copy(self) -> bool:
        """Whether `keep_copy` was called."""
        return self._copy.exists()

    def _mount(self) -> None:
        run("mount", "-o", "loop", str(self._image), str(self._at))

    def fill(self) -> None:
        """Fill the disk completely."""
        with (self._at / "ballast").open("ab", buffering=0) as file, suppress(OSError):
            for size in (1 << 20, 4_096, 1):
                with suppress(OSError):
                    while file.write(bytes(size)) == size:
                        pass

    def free(self) -> None:
        """Free the space again."""
        (self._at / "ballast").unlink(missing_ok=True)

    def hang(self) -> None:
        """Block all writes until `resume`."""
        run("fsfreeze", "--freeze", str(self._at))
        self._is_hanging = True

    def resume(self) -> None:
        """Unblock writes."""
        if self._is_hanging:
            run("fsfreeze", "--unfreeze", str(self._at))
            self._is_hanging = False

    def keep_copy(self) -> None:
        """Take a snapshot of the disk; a daemon may be running."""
        self.hang()
        try:
            shutil.copyfile(self._image, self._copy)
        finally:
            self.resume()

    def set_back(self) -> None:
        """Restore the snapshot. No daemon may be running."""
        run("umount", str(self._at))
        shutil.copyfile(self._copy, self._image)
        self._mount()

    def close(self) -> None:
        """Remove the disk. Unblock it first, because a blocked writer cannot be killed."""
        self.resume()
        run("umount", "-l", str(self._at))
        self._image.unlink()
        self._copy.unlink(missing_ok=True)
