"""Watches the machine of a running daemon, and reports each change to the node as a fact.

It checks the addresses and network adapters, the supply of descriptors and disk space, and whether
the cameras can work. It also starts the daily backups and the care of old copies, and restores a
lock file that was removed.
"""

import asyncio
import contextlib
import logging
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Final

from parkingd.carpark.api.document_shapes import Machine
from parkingd.config import Config
from parkingd.config.camera_checks import brokerless_faults, camera_faults
from parkingd.core.lot.registers import ADDRESS, NO_ADDRESS
from parkingd.core.time.ids import Now
from parkingd.daemon.assembly import advertised_at
from parkingd.errors import ConfigError
from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.node.node import Node
from parkingd.peers.discovery.addresses import advertised_addresses, has_link_to, holds, own_network
from parkingd.protocol.api.facts import (
    ClockSet,
    Fact,
    MachineChecked,
    MachineWarnings,
    OwnAddressChanged,
)
from parkingd.protocol.api.node_warnings import BACKUP_WARNINGS, NodeWarning, WarningKind
from parkingd.protocol.members import GONE
from parkingd.protocol.replica.known_erasures import KnownErasures
from parkingd.protocol.values.addresses import Address
from parkingd.protocol.wire.reports import ApiPort
from parkingd.storage.backup.daily_backups import DailyBackups, Turn
from parkingd.storage.backup.old_copies import OldCopies, Retention
from parkingd.storage.disk.files import SPARE_BYTES
from parkingd.system.clock import is_synchronized, read_now
from parkingd.system.descriptors import are_descriptors_scarce
from parkingd.system.rundir import ControlLock
from parkingd.system.service import replaced_python
from parkingd.web.api.tokens import Tokens
from parkingd.web.ops.scrape import DaemonView, clock_offsets_s

CHECK_S: Final = 2.0
"""The interval of the checks. They take a millisecond."""

_log = logging.getLogger("parkingd")


class MachineMonitor:
    """The periodic checks of this machine. ``port`` is the node's first TCP port."""

    def __init__(
        self,
        config: Config,
        port: int,
        lock: ControlLock,
        cameras: CameraRegistry,
        observe: Callable[[Fact], None],
        copy_database: Callable[[Path], None],
    ) -> None:
        self._config = config
        self._port = port
        self._lock = lock
        self._cameras = cameras
        self._observe = observe
        self.network = own_network(config.host)
        """The addresses and network adapters at the last check."""
        self._reported: dict[tuple[WarningKind, ...], tuple[NodeWarning, ...]] = {}
        self.backups = _daily_backups(config, copy_database)
        folder = config.data_dir
        self._copies = OldCopies(folder, config.backup_dir, _label(config)) if folder else None
        self._erasure_stamp: object = None

    @property
    def advertised(self) -> str:
        """This node's address, for display."""
        return str(advertised_at(self._config, self.network, self._port)[0])

    async def watch(self, node: Node, tokens: Tokens | None, api: Address | None) -> None:
        """Run the checks until the task is cancelled."""
        awaits_clock = not node.settings.is_clock_set
        while True:
            if awaits_clock and is_synchronized():
                awaits_clock = False
                self._observe(ClockSet())
            self._check_cameras(node, tokens)
            self._check_address(node, tokens, api)
            self._check_disk()
            self._check_backups(node)
            self._check_copies(node)
            await asyncio.sleep(CHECK_S)
            with contextlib.suppress(ConfigError, OSError):  # Retried at the next check.
                self._lock.refresh()
            self._check_descriptors()
            self._check_python()
            self._check_network()

    def describe(self, view: DaemonView, api: Address | None) -> Machine:
        """The answer of the verb ``machine``."""
        config = self._config
        times_s = self.backups.times_s if self.backups else ()
        expiries_s = view.certificate_expiries_s
        return Machine(
            data_dir=str(config.data_dir) if config.data_dir else None,
            free_bytes=self._free_bytes(),
            certificates=tuple((key, at_s * 1_000) for key, at_s in expiries_s.items()),
            clock_offsets_s=clock_offsets_s(view),
            api_port=None if api is None else api.port,
            backup_dir=str(config.backup_dir) if config.backup_dir else None,
            backups=tuple(at_s * 1_000 for at_s in times_s),
            devices_changed=view.node.state.metadata.devices_changed_ms,
        )

    def _check_cameras(self, node: Node, tokens: Tokens | None) -> None:
        """Warn of the cameras that cannot work with the present gates, tokens and broker."""
        faults = []
        if node.size is not None:
            _, gates = node.size
            faults = camera_faults(self._config, self._cameras.cameras, tokens, gates)
        if node.state.metadata.devices.mqtt is None:
            faults += brokerless_faults(self._config)
        kind = WarningKind.CAMERA_MISCONFIGURED
        self._report((kind,), tuple(kind.of(reason=str(it), hint=it.hint) for it in faults))

    def _check_address(self, node: Node, tokens: Tokens | None, api: Address | None) -> None:
        port = ApiPort(api.port, has_tls=self._config.api_cert is not None) if api else None
        lacks_token = tokens is not None and not tokens.may_cameras_post
        address = str(node.state.metadata.rule(ADDRESS))
        with contextlib.suppress(OSError):  # No descriptor is left.
            holds_address = address != NO_ADDRESS and holds(address)
            has_link = address != NO_ADDRESS and has_link_to(address)
            hosts = advertised_addresses(None)
            self._observe(
                MachineChecked(hosts, node.is_ready(), holds_address, has_link, port, lacks_token)
            )

    def _check_descriptors(self) -> None:
        kind = WarningKind.FEW_DESCRIPTORS
        self._report((kind,), (kind.of(),) if are_descriptors_scarce() else ())

    def _check_python(self) -> None:
        kind = WarningKind.PYTHON_REPLACED
        python = replaced_python()
        self._report((kind,), (kind.of(python=str(python)),) if python else ())

    def _check_disk(self) -> None:
        kind = WarningKind.DISK_ALMOST_FULL
        free = self._free_bytes()
        warning = kind.of(folder=str(self._config.data_dir), size_mb=SPARE_BYTES // 1_000_000)
        self._report((kind,), (warning,) if free is not None and free < SPARE_BYTES else ())
        lost = WarningKind.DATA_DIR_LOST
        folder = self._config.data_dir
        self._report((lost,), (lost.of(folder=str(folder)),) if folder and free is None else ())

    def _free_bytes(self) -> int | None:
        """The free space of the data directory; None without one that can be read."""
        with contextlib.suppress(OSError):
            if self._config.data_dir is not None:
                return shutil.disk_usage(self._config.data_dir).free
        return None

    def _check_copies(self, node: Node) -> None:
        if self._copies is None:
            return
        now, state = read_now(), node.state
        if self._erasure_stamp is not state.stays.erasure_stamp:
            self._erasure_stamp = state.stays.erasure_stamp
            self._copies.on_erasure(now, KnownErasures.of(state))
        if not (self.backups and self.backups.is_busy):  # Only one of them changes the folder.
            verified_s = max(self.backups.times_s if self.backups else (), default=0)
            founders = frozenset(state.metadata.names)
            self._copies.poll(
                now, Retention(node.expiry_time_ms(now) // 1_000, verified_s, founders)
            )
        self._report((WarningKind.BACKUP_NOT_ERASED,), self._copies.warnings)

    def _check_backups(self, node: Node) -> None:
        if self.backups is not None and not (self._copies and self._copies.is_busy):
            lot = None if node.lot is None else node.lot.hex()
            now = read_now()
            warnings = self.backups.poll(
                now, lot, _backup_turn(node, now), is_whole=node.has_whole_record
            )
            self._report(BACKUP_WARNINGS, warnings)

    def _report(self, kinds: tuple[WarningKind, ...], warnings: tuple[NodeWarning, ...]) -> None:
        if warnings != self._reported.get(kinds, ()):
            self._reported[kinds] = warnings
            self._observe(MachineWarnings(kinds, warnings))

    def _check_network(self) -> None:
        before = self.network
        self.network = own_network(self._config.host, before)
        if self.network.addresses != before.addresses:
            values = {"addresses": self.network.addresses, "before": before.addresses}
            _log.warning("addresses_changed", extra={"values": values})
            self._observe(OwnAddressChanged(self.advertised))


def _backup_turn(node: Node, now: Now) -> Turn:
    others = [it.name for it in node.members if it.state not in GONE]
    place = sum(name < node.settings.name for name in others)
    return Turn(place, len(others) + 1, node.cluster_time_ms(now))


def _daily_backups(config: Config, copy_database: Callable[[Path], None]) -> DailyBackups | None:
    if config.backup_dir is None or config.data_dir is None:
        return None
    return DailyBackups(config.backup_dir, config.data_dir, _label(config), copy_database)


def _label(config: Config) -> str:
    """The node's name in the names of its backups."""
    return f"{config.cluster}-{config.name}"
