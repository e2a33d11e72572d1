"""The data directory of one node: which node it belongs to, its replica id, and its lock.

    lock          locked with flock while a daemon runs; holds the process id of that daemon
    identity      JSON: format, replica, name, cluster, created, checksum. Never edited in place
    incarnation   the number of the latest start, in decimal; it stays when the database is lost
    parkingd.db   the database (see `database`); beside it, names that begin with ``parkingd.db.``

Only one disk may create events under a replica id: two events with the same number destroy data.
So the database stores the *fingerprint* of the ``identity`` file beside which it was last opened:
the id of the file system, the inode, and the generation of the inode where the file system has one.

- A copy of the directory has another inode.
- After ``rm -r`` and a restore, ext4 nearly always gives the same inode number again, but with
  another generation.
- Some file systems (XFS, F2FS) have no id of their own and report the device number, which changes
  when a disk is attached in another order. There the inode and its generation decide.
- Host names and machine ids are not used: containers change them and cloned machines share them.

``incarnation`` finds one more case: a person copied an old database over the present one and left
``identity`` in place. The latest start in that database is older than the one in the file.

The daemon cannot see that a whole disk was rolled back, as with the snapshot of a virtual machine.
So a restarted node asks its members whether they hold later events of its replica id
(`ReplicaIdCheck`).

Nothing here follows a symbolic link that lies in the directory, and a new database is not created
in a directory of another user: the owner could put links and files there.
"""

import errno
import fcntl
import json
import os
import secrets
import shlex
import struct
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from random import SystemRandom
from typing import Final
from zlib import crc32

from parkingd.core.time.ids import REPLICA_MAX, ReplicaId, make_replica_id, replica_hex
from parkingd.errors import ConfigError, StorageError
from parkingd.system.directories import fsync_directory, make_directory
from parkingd.system.permissions import require_writable_directory, require_writable_file

IDENTITY_FORMAT: Final = 1

CRASH_FILE: Final = "crash-report.txt"
DATABASE_FILE: Final = "parkingd.db"

IDENTITY_BYTES_MAX: Final = 4_096
"""The number of bytes that are read of an identity file. A valid one has about 150."""

FS_IOC_GETVERSION: Final = (2 << 30) | (struct.calcsize("l") << 16) | (ord("v") << 8) | 1
"""Linux: read the generation of an inode, which tells two uses of one inode number apart."""


@dataclass(frozen=True, slots=True)
class Identity:
    """The content of the ``identity`` file."""

    replica: ReplicaId
    name: str
    cluster: str
    created_ms: int
    """When the file was made, in wall milliseconds. Informational only."""


def new_replica_id(wall_ms: int) -> ReplicaId:
    """A replica id from the random generator of the machine, so that no two machines get the
    same."""
    return make_replica_id(wall_ms, SystemRandom())


def new_journal_name() -> str:
    """16 random hex digits."""
    return secrets.token_hex(8)


def replace_file(path: Path, content: bytes) -> None:
    """Replace a file atomically and durably. The new file has mode 0600."""
    temporary = path.with_name(path.name + ".tmp")
    temporary.unlink(missing_ok=True)
    descriptor = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    with open(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    os.replace(temporary, path)
    fsync_directory(path.parent)


def _read_file(path: Path) -> bytes:
    """The beginning of a small file that is not a symbolic link. Raises OSError."""
    with open(os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_CLOEXEC), "rb") as file:
        return file.read(IDENTITY_BYTES_MAX)


def state_home(environ: Mapping[str, str], home: Path | None) -> Path | None:
    """The folder of the default data directories, which are ``CLUSTER/NAME`` below it."""
    state = environ.get("XDG_STATE_HOME", "")
    if state.startswith("/"):
        return Path(state) / "parkingd"
    return None if home is None else home / ".local/state/parkingd"


def stored_identity(path: Path) -> Identity | None:
    """The node to which a data directory belongs; None if that cannot be read."""
    try:
        return _parse_identity(_read_file(path / "identity"))
    except OSError, ConfigError:
        return None


def stored_name(path: Path) -> str | None:
    """The name of the node to which a data directory belongs; None if it cannot be read."""
    identity = stored_identity(path)
    return None if identity is None else identity.name


def sibling_names(path: Path) -> list[str]:
    """The names of the nodes that have their data directories beside this one, sorted."""
    try:
        names = [stored_name(other) for other in path.parent.iterdir() if other != path]
    except OSError:
        return []
    return sorted(name for name in names if name is not None)


def _checksum(fields: object) -> int:
    """The checksum of an identity file. A stored file may have none."""
    return crc32(json.dumps(fields, sort_keys=True).encode())


def _parse_identity(content: bytes) -> Identity | None:
    """Parse an identity file; None if it is invalid. A corrupt file therefore costs only the
    replica id."""
    try:
        value: object = json.loads(content)
    except ValueError, RecursionError:
        return None
    match value:
        case {"checksum": checksum, **rest} if checksum != _checksum(rest):
            return None
        case {"format": int(version)} if version > IDENTITY_FORMAT:
            raise ConfigError(
                f"the data directory was written by a newer parkingd (identity format {version})",
                hint="install that version, or give --data-dir another directory",
            )
        case {
            "format": int(),
            "replica": str(replica),
            "name": str(name),
            "cluster": str(cluster),
            "created": int(created_ms),
        }:
            try:
                number = int(replica, 16)
            except ValueError:
                return None
            if not 0 < number <= REPLICA_MAX:
                return None
            return Identity(number, name, cluster, created_ms)
        case _:
            return None


class DataDir:
    """A data directory that this process holds until `close`."""

    def __init__(self, path: Path, *, cluster: str, name: str, lock: int) -> None:
        self.path = path
        self.cluster = cluster
        self.name = name
        self.identity: Identity | None = None
        """The content of the ``identity`` file; None if the file is missing or damaged."""
        self._lock: int | None = lock

    @classmethod
    def open(cls, path: Path, *, cluster: str, name: str) -> DataDir:
        """Create, lock and check a directory for the node ``name`` of ``cluster``.

        Raises ConfigError when it cannot be created or written, another process holds it, or it
        belongs to another node.
        """
        try:
            make_directory(path)
            _refuse_foreign_directory(path)
            lock = os.open(path / "lock", os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        except OSError as error:
            raise _unusable(path, error) from error
        data_dir = cls(path, cluster=cluster, name=name, lock=lock)
        try:
            data_dir._take_lock(lock)
            data_dir._read_identity()
        except OSError as error:
            data_dir.close()
            raise _unusable(path, error) from error
        except ConfigError:
            data_dir.close()
            raise
        return data_dir

    def _take_lock(self, lock: int) -> None:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError as error:
            holder = os.pread(lock, 32, 0).decode("ascii", "replace").strip()
            process = f"process {holder}" if holder.isdigit() else "another process"
            raise ConfigError(
                f"the data directory {self.path} is in use by {process}",
                hint="stop that daemon first, or give this one another --name or --data-dir",
            ) from error
        os.ftruncate(lock, 0)
        os.pwrite(lock, b"%d\n" % os.getpid(), 0)

    def _read_identity(self) -> None:
        try:
            identity = _parse_identity(_read_file(self._identity_path))
        except FileNotFoundError:
            return
        if identity is not None:
            self.check_identity(cluster=identity.cluster, name=identity.name)
        self.identity = identity

    def check_identity(self, *, cluster: str, name: str) -> None:
        """Raise ConfigError unless the stored cluster and name are those of this node."""
        check_owner(self.path, (cluster, name), (self.cluster, self.name))

    @property
    def _identity_path(self) -> Path:
        return self.path / "identity"

    @property
    def database(self) -> Path:
        """Where the database is or will be."""
        return self.path / DATABASE_FILE

    def renew_identity(self, wall_ms: int, replica: ReplicaId | None = None) -> Identity:
        """Durably write a new identity with this replica id (default: a random one). Raises
        StorageError."""
        replica = new_replica_id(wall_ms) if replica is None else replica
        identity = Identity(replica, self.name, self.cluster, wall_ms)
        fields = {
            "format": IDENTITY_FORMAT,
            "replica": replica_hex(identity.replica),
            "name": identity.name,
            "cluster": identity.cluster,
            "created": identity.created_ms,
        }
        self._write("identity", json.dumps({**fields, "checksum": _checksum(fields)}) + "\n")
        self.identity = identity
        return identity

    def fingerprint(self) -> str:
        """A value that distinguishes this ``identity`` file from any copy of it. Raises
        StorageError."""
        try:
            with self._identity_path.open("rb") as file:
                file_system = os.fstatvfs(file.fileno()).f_fsid
                inode = os.fstat(file.fileno()).st_ino
                generation = bytearray(struct.calcsize("l"))
                try:
                    fcntl.ioctl(file.fileno(), FS_IOC_GETVERSION, generation)
                except OSError:
                    # This file system has no generations: the inode alone has to be enough.
                    generation = bytearray()
        except OSError as error:
            raise self._failed(error) from error
        return f"{file_system:x}:{inode:x}:{generation.hex()}"

    def is_original(self, noted: str) -> bool:
        """Whether this fingerprint was taken of this ``identity`` file. Raises StorageError.

        An earlier version, or this disk under another device number, may have noted the device
        number as the id of the file system.
        """
        present = self.fingerprint()
        if noted == present:
            return True
        try:
            is_device_number = os.statvfs(self.path).f_fsid == self.path.stat().st_dev
        except OSError as error:
            raise self._failed(error) from error
        inode = present.partition(":")[2]  # With its generation, if there is one.
        return is_device_number and not inode.endswith(":") and noted.partition(":")[2] == inode

    @property
    def incarnation(self) -> int:
        """The latest incarnation that started here; 0 if that is not known."""
        try:
            content = _read_file(self.path / "incarnation")[:32].strip()
        except OSError:
            return 0
        return int(content) if content.isdigit() else 0

    def record_incarnation(self, incarnation: int) -> None:
        """Record a start, after the database has recorded it. Raises StorageError."""
        self._write("incarnation", f"{incarnation}\n")

    def _write(self, name: str, text: str) -> None:
        try:
            replace_file(self.path / name, text.encode())
        except OSError as error:
            raise self._failed(error) from error

    def _failed(self, error: OSError) -> StorageError:
        return StorageError(
            f"the data directory {self.path} cannot be written: {error.strerror}",
            hint="free some space or repair the disk, or give --data-dir another directory",
        )

    def close(self) -> None:
        """Unlock the directory. Calling it again does nothing."""
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None


def check_data_dir(path: Path, *, cluster: str, name: str) -> None:
    """Check a data directory without changing it: raise the ConfigError that `DataDir.open` would
    raise. The lock is not tried, so a directory that a running daemon holds passes the check."""
    try:
        require_writable_directory(path)
        if not path.exists():
            return
        _refuse_foreign_directory(path)
        for file in ("lock", DATABASE_FILE):
            require_writable_file(path / file)
        identity = _parse_identity(_read_file(path / "identity"))
    except OSError as error:
        if isinstance(error, FileNotFoundError) and path.is_dir():
            return
        raise _unusable(path, error) from error
    if identity is not None:
        check_owner(path, (identity.cluster, identity.name), (cluster, name))


def check_owner(path: Path, stored: tuple[str, str], own: tuple[str, str]) -> None:
    """Raise ConfigError unless the stored (cluster, name) of a data directory is this node's."""
    if stored != own:
        raise ConfigError(
            f"the data directory {path} belongs to node {stored[1]} of cluster {stored[0]}, "
            f"not to {own[1]} of {own[0]}",
            hint="give --data-dir another directory, or correct --name and --cluster",
        )


def _refuse_foreign_directory(path: Path) -> None:
    """Raise ConfigError for a directory of another user, unless its identity file belongs to this
    user or to root."""
    own = (0, os.geteuid())
    owner = path.stat().st_uid
    if owner in own:
        return
    try:
        has_record = (path / "identity").lstat().st_uid in own
    except FileNotFoundError:
        has_record = False
    if not has_record:
        raise ConfigError(
            f"the data directory {path} belongs to another user (uid {owner})",
            hint="give --data-dir a directory of the user who runs the daemon",
        )


def _unusable(path: Path, error: OSError) -> ConfigError:
    file = Path(error.filename or path)
    user = os.geteuid()
    is_denied = error.errno == errno.EACCES and file.parent == path and os.path.exists(file)
    if is_denied and file.stat().st_uid != user == path.stat().st_uid:
        hint = f"give it to the daemon's user: sudo chown {user} {shlex.quote(str(file))}"
        return ConfigError(f"{file} belongs to another user", hint)
    if error.errno == errno.ENOLCK:
        needed = "on a local disk: this file system does not support locks"
    else:
        needed = "that can be written"
    return ConfigError(
        f"the data directory {path} cannot be used: {error.strerror}",
        hint=f"give --data-dir a directory {needed}, or use --ephemeral",
    )
