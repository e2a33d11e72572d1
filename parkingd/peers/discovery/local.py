"""File-based discovery of daemons on the same machine. It needs no multicast and no port.

Each daemon atomically writes a small JSON object to ``<runtime-dir>/<cluster>/<name>.addr`` and
scans the files of the others: four times a second after its start, and every two seconds later. A
file is reread only when its inode, size or modification time has changed. A file whose process is
gone is ignored and removed. A daemon rewrites its own file if another program, such as a cleaner of
temporary files, has removed it.

Invariants: files are untrusted (bounded in size and number, regular files only, every field
validated). An unusable folder raises no exception: ``problem`` describes the error, and the next
round retries. Only an address that was proposed is withdrawn.

Source: docs/internals/membership.md#discovery.
"""

import asyncio
import contextlib
import json
import logging
import os
import stat
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from parkingd.peers.discovery.addresses import dialable, valid_name
from parkingd.protocol.api.facts import Candidate, LinkFailure
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.values.limits import CANDIDATES_MAX

_log = logging.getLogger(__name__)

STARTUP_S: Final = 10.0
"""The period after the start in which other local daemons are likely to be starting too."""
STARTUP_INTERVAL_S: Final = 0.25
INTERVAL_S: Final = 2.0
"""The interval between scans after the start. A slow scan suffices: a daemon that starts later
reads this daemon's file and sends a hello."""

SUFFIX: Final = ".addr"
FILE_BYTES_MAX: Final = 4_096
FINGERPRINT_LENGTH_MAX: Final = 128

_Stamp = tuple[int, int, int]
"""Inode, size and modification time. A change in any of them means that the file has changed."""


@dataclass(frozen=True, slots=True)
class AddressFile:
    """The identity and ports that one daemon publishes."""

    name: str
    host: str
    port: int
    pub_port: int
    pid: int
    fingerprint: str
    """The fingerprint of the cluster's cookie. Nodes with different fingerprints cannot talk to
    each other."""

    def encode(self) -> bytes:
        """The content of the file: one JSON object."""
        fields = {key: getattr(self, key) for key in self.__slots__}
        return json.dumps(fields).encode() + b"\n"

    @classmethod
    def decode_untrusted(cls, data: bytes) -> AddressFile | None:
        """Parse an address file. Return None if it is invalid."""
        try:
            fields: object = json.loads(data)
        except ValueError, RecursionError:
            return None
        match fields:
            case {
                "name": str(name),
                "host": str(host),
                "port": int(port),
                "pub_port": int(pub_port),
                "pid": int(pid),
                "fingerprint": str(fingerprint),
            } if (
                valid_name(name)
                and dialable(host)
                and 0 < port < 65_536
                and 0 < pub_port < 65_536
                and 0 < pid < 2**31
                and len(fingerprint) <= FINGERPRINT_LENGTH_MAX
            ):
                return cls(name, host, port, pub_port, pid, fingerprint)
        return None


@dataclass(frozen=True, slots=True)
class _CachedFile:
    stamp: _Stamp
    content: AddressFile | None
    """The parsed file. None if the file is invalid. This result is cached, so the file is not
    reread each round."""
    candidate: Candidate | None


class LocalSource:
    """Publishes this daemon's address file and proposes the addresses in the other files."""

    name: Final = "local"

    def __init__(self, folder: Path, own: AddressFile) -> None:
        """``folder`` is ``<runtime-dir>/<cluster>``; it is made when missing, mode 0700. A daemon
        without a port publishes nothing."""
        self.problem: str | None = None
        self._folder = folder
        self._own = own
        self._own_path = folder / f"{own.name}{SUFFIX}"
        self._own_stamp: _Stamp | None = None
        self._known: dict[str, _CachedFile] = {}
        self._found: Callable[[Candidate], None] = _discard
        self._task: asyncio.Task[None] | None = None

    async def start(self, found: Callable[[Candidate], None]) -> None:
        """Publish the address file, scan once, and keep scanning in the background."""
        self._found = found
        self._round()
        self._task = asyncio.get_running_loop().create_task(self._keep_scanning(), name="local")

    async def stop(self) -> None:
        """Stop scanning and remove this daemon's address file."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait({self._task}, timeout=1.0)
            self._task = None
        with contextlib.suppress(OSError):
            if self._own_stamp is not None and _stamp(self._own_path.lstat()) == self._own_stamp:
                self._own_path.unlink()
        self._own_stamp = None

    async def _keep_scanning(self) -> None:
        loop = asyncio.get_running_loop()
        fast_until_s = loop.time() + STARTUP_S
        while True:
            await asyncio.sleep(STARTUP_INTERVAL_S if loop.time() < fast_until_s else INTERVAL_S)
            self._round()

    def _round(self) -> None:
        try:
            if self._own.port:
                self._publish()
            elif not self._folder.exists():
                return
            self._scan()
        except OSError as error:
            reason = error.strerror or str(error)
            if self.problem is None:
                values = {"folder": str(self._folder), "reason": reason}
                _log.warning("local_failed", extra={"values": values})
            self.problem = f"cannot use {self._folder}: {reason}"
        else:
            if self.problem is not None:
                _log.info("local_works", extra={"values": {"folder": str(self._folder)}})
            self.problem = None

    def _publish(self) -> None:
        """Write this daemon's address file, unless it is present and unchanged."""
        with contextlib.suppress(FileNotFoundError):
            if self._own_stamp == _stamp(self._own_path.lstat()):
                return
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        draft = self._own_path.with_name(f"{self._own_path.name}.{self._own.pid}.new")
        draft.unlink(missing_ok=True)
        descriptor = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with open(descriptor, "wb") as file:
            file.write(self._own.encode())
            file.flush()
            stamp = _stamp(os.fstat(descriptor))
        draft.rename(self._own_path)
        self._own_stamp = stamp

    def _scan(self) -> None:
        present: set[str] = set()
        with os.scandir(self._folder) as entries:
            for entry in entries:
                if not entry.name.endswith(SUFFIX) or entry.name == self._own_path.name:
                    continue
                if len(present) >= CANDIDATES_MAX:
                    break
                with contextlib.suppress(
                    FileNotFoundError
                ):  # The file was removed after the listing.
                    self._check_file(entry)
                    present.add(entry.name)
        for file_name in self._known.keys() - present:
            self._forget(file_name)

    def _check_file(self, entry: os.DirEntry[str]) -> None:
        status = entry.stat(follow_symlinks=False)
        if not stat.S_ISREG(status.st_mode):
            return
        known = self._known.get(entry.name)
        if known is None or known.stamp != _stamp(status):
            known = self._read(entry, _stamp(status))
        if known.content is not None and not _process_exists(known.content.pid):
            with contextlib.suppress(OSError):  # A file that cannot be removed is ignored.
                os.unlink(entry.path)
            self._forget(entry.name)

    def _read(self, entry: os.DirEntry[str], stamp: _Stamp) -> _CachedFile:
        """Read a new or changed file, and report the resulting change of candidates."""
        try:
            descriptor = os.open(entry.path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
            with open(descriptor, "rb") as file:
                content = AddressFile.decode_untrusted(file.read(FILE_BYTES_MAX))
        except PermissionError:
            content = None
        if content is not None and content.name + SUFFIX != entry.name:
            content = None
        candidate: Candidate | None = None
        if content is not None and _process_exists(content.pid):
            candidate = Candidate(
                address=Address(content.host, content.port),
                source=self.name,
                name=content.name,
                mismatch=None
                if content.fingerprint == self._own.fingerprint
                else LinkFailure.OTHER_COOKIE,
            )
        before = self._known.get(entry.name)
        known = _CachedFile(stamp, content, candidate)
        self._known[entry.name] = known
        if (
            before is not None
            and before.candidate is not None
            and (candidate is None or candidate.address != before.candidate.address)
        ):
            self._withdraw(before.candidate)
        if candidate is not None:
            self._found(candidate)
        return known

    def _forget(self, file_name: str) -> None:
        known = self._known.pop(file_name, None)
        if known is not None and known.candidate is not None:
            self._withdraw(known.candidate)

    def _withdraw(self, candidate: Candidate) -> None:
        self._found(
            Candidate(candidate.address, self.name, candidate.name, candidate.mismatch, gone=True)
        )


def _stamp(status: os.stat_result) -> _Stamp:
    return (status.st_ino, status.st_size, status.st_mtime_ns)


def _process_exists(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except PermissionError:
        return True  # The process exists and belongs to another user.
    return True


def _discard(_: Candidate) -> None:
    """The callback before the start: it discards the result."""
