"""Reloads token, certificate and password files when they change, and warns before an expiry.

A file that cannot be used never replaces credentials that work: the daemon keeps those, and warns
until the file is corrected.
"""

import asyncio
import contextlib
import logging
import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NamedTuple

from parkingd.errors import ConfigError
from parkingd.peers.secrets.certificates import expiry_s
from parkingd.protocol.api.facts import MachineWarnings
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind

CHECK_S: Final = 2.0
"""The interval at which the files are checked for changes."""
STABLE_S: Final = 0.2
"""A changed file is read when it has not changed again for this long. So a file that is being
written, or a certificate whose key follows, is not read too early."""
EXPIRY_WARNING_S: Final = 30 * 24 * 3600

KINDS: Final = (
    WarningKind.RELOAD_FAILED,
    WarningKind.CERTIFICATE_EXPIRING,
    WarningKind.CERTIFICATE_EXPIRED,
)

type Versions = list[tuple[int, ...] | None]

_log = logging.getLogger("parkingd")


class CertificateFile(NamedTuple):
    """A certificate file, and the configuration key that names it."""

    key: str
    path: Path
    is_bundle: bool = False


@dataclass(slots=True)
class _Group:
    """Files that are loaded together."""

    paths: list[Path]
    reload: Callable[[], None]
    certificates: tuple[CertificateFile, ...]
    versions: Versions = field(default_factory=list)
    """The versions of the files when they were read last."""
    error: str | None = None

    def current_versions(self) -> Versions:
        return [_version(path) for path in self.paths]


class CredentialFiles:
    """The credential files of one daemon."""

    def __init__(self) -> None:
        self._groups: list[_Group] = []
        self._expiries_s: dict[CertificateFile, int] = {}
        self._is_requested = asyncio.Event()

    def add(
        self,
        paths: Iterable[Path | None],
        reload: Callable[[], None],
        *certificates: CertificateFile,
    ) -> None:
        """Watch files that were just loaded. ``reload`` loads them again, or raises ConfigError."""
        group = _Group([path for path in paths if path is not None], reload, certificates)
        if group.paths:
            group.versions = group.current_versions()
            self._groups.append(group)
            self._read_expiries(group)

    def request_reload(self) -> None:
        """Read all files again, whether they have changed or not."""
        _log.info("reload_requested")
        self._is_requested.set()

    @property
    def expiries_s(self) -> dict[str, int]:
        """Configuration key -> the Unix time at which its loaded certificate expires."""
        return {certificate.key: at_s for certificate, at_s in self._expiries_s.items()}

    def warnings(self) -> list[NodeWarning]:
        """The files that could not be reloaded, and the certificates that need a renewal."""
        errors = (group.error for group in self._groups if group.error is not None)
        warnings = [WarningKind.RELOAD_FAILED.of(reason=error) for error in errors]
        for certificate, at_s in self._expiries_s.items():
            path, left_s = str(certificate.path), at_s - time.time()
            date = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(at_s))
            if left_s <= 0:
                warnings.append(WarningKind.CERTIFICATE_EXPIRED.of(path=path, date=date))
            elif left_s < EXPIRY_WARNING_S:
                warnings.append(WarningKind.CERTIFICATE_EXPIRING.of(path=path, date=date))
        return warnings

    async def watch(self, observe: Callable[[MachineWarnings], None]) -> None:
        """Reload changed files and report each change of the warnings, until cancelled."""
        reported: list[NodeWarning] = []
        while self._groups:
            if (warnings := self.warnings()) != reported:
                reported = warnings
                observe(MachineWarnings(KINDS, tuple(warnings)))
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(CHECK_S):
                    await self._is_requested.wait()
            is_forced = self._is_requested.is_set()
            self._is_requested.clear()
            for group in self._groups:
                if is_forced or await _has_stable_change(group):
                    self._reload(group)

    def _reload(self, group: _Group) -> None:
        group.versions, group.error = group.current_versions(), None
        try:
            group.reload()
        except ConfigError as error:
            group.error = str(error)
            return
        self._read_expiries(group)
        _log.info("reloaded", extra={"values": {"files": list(map(str, group.paths))}})

    def _read_expiries(self, group: _Group) -> None:
        for certificate in group.certificates:
            self._expiries_s.pop(certificate, None)
            if (at_s := expiry_s(certificate.path, is_bundle=certificate.is_bundle)) is not None:
                self._expiries_s[certificate] = at_s


async def _has_stable_change(group: _Group) -> bool:
    versions = group.current_versions()
    if versions == group.versions:
        return False
    await asyncio.sleep(STABLE_S)
    return group.current_versions() == versions


def _version(path: Path) -> tuple[int, ...] | None:
    """A value that changes when the file is written, replaced or given other permissions. It
    follows symbolic links, which certbot and Kubernetes replace."""
    try:
        found = path.stat()
    except OSError:
        return None
    return found.st_ino, found.st_size, found.st_mtime_ns, found.st_ctime_ns
