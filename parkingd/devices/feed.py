"""Keeps the adapters of one daemon up to date with the replicated device settings, and decrypts
(unseals) the passwords for them."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Final

from parkingd.carpark.api.commands import ApplyDevices, DeviceTables
from parkingd.core.lot.devices import NO_DEVICES, CameraPlace, Devices, Endpoint, Recipient
from parkingd.core.lot.metadata import LotMetadata
from parkingd.devices.file import read_file
from parkingd.errors import ConfigError, UsageError
from parkingd.formats.cameras.registry import CameraRegistry
from parkingd.peers.secrets.sealing import Sealer
from parkingd.protocol.api.device_refusals import CAMERA
from parkingd.protocol.api.facts import DevicesConfigured, Fact, MachineWarnings
from parkingd.protocol.api.node_warnings import WarningKind

RESEAL_MS: Final = 10_000
"""How long to wait for the node to record passwords that were sealed anew, before trying again."""


class DeviceFeed:
    """Follows the lot's device settings, and passes each change to its subscribers. Runs on the
    event loop."""

    def __init__(
        self,
        cameras: CameraRegistry,
        *,
        has_api: bool,
        cluster_secret: bytes,
        data_dir: Path | None,
        observe: Callable[[Fact], None],
        submit: Callable[[ApplyDevices, int], None],
    ) -> None:
        """``submit`` passes a command to the node, with its timeout in milliseconds."""
        self._cameras = cameras
        self._has_api = has_api
        self._cluster_secret = cluster_secret
        self._data_dir = data_dir
        self._observe = observe
        self._submit = submit
        self._subscribers: list[Callable[[Devices], None]] = []
        self._replicated = NO_DEVICES
        self._resealed: dict[str, str] = {}
        self._reseal_timer: asyncio.Handle | None = None
        self.devices = NO_DEVICES
        """The devices that the subscribers were last given."""

    def subscribe(self, update: Callable[[Devices], None]) -> None:
        """Have this called at each change, after the cameras have their readers."""
        self._subscribers.append(update)

    def poll(self, metadata: LotMetadata) -> None:
        """Pass on the devices if they have changed. Call this before the node's effects are
        executed, because they may need a new device."""
        if metadata.devices is self._replicated:
            return
        self._replicated = metadata.devices
        self._resealed = {}
        faults = self._cameras.update(self._replicated)
        texts = metadata.texts.whole()
        self.devices = self._replicated.with_passwords(lambda it: self._unseal(it, texts, faults))
        kind = WarningKind.DEVICE_UNUSABLE
        hints = {str(it): it.hint for it in faults}
        warnings = tuple(kind.of(reason=reason, hint=hint) for reason, hint in hints.items())
        self._observe(MachineWarnings((kind,), warnings))
        self.report_cameras()
        for update in self._subscribers:
            update(self.devices)
        if self._reseal_timer is None:
            self._reseal_timer = asyncio.get_running_loop().call_soon(self._reseal)

    def report_cameras(self) -> None:
        """Tell the node which cameras can reach it."""
        readers = self._cameras.readers.items()
        names = (name for name, it in readers if self._has_api or it.camera.topic)
        own = (it for it in self._cameras.cameras if not it.is_replicated)
        places = {it.name: CameraPlace.of(it.given) for it in own}
        self._observe(DevicesConfigured(CAMERA, tuple(names), places))

    def prepare(self, command: ApplyDevices) -> ApplyDevices:
        """The command with its file checked, and its passwords sealed. Raises UsageError."""
        try:
            return replace(command, file="", content=read_file(command.file, self._seal))
        except ConfigError as error:
            raise UsageError(str(error), error.hint) from None

    @cached_property
    def sealer(self) -> Sealer:
        """Seals and unseals passwords. It is created at its first use, because that writes a
        file."""
        return Sealer(self._cluster_secret, self._data_dir)

    def _seal(self, password: str, device: Endpoint) -> tuple[str, str]:
        """Seal a password: see `file.Seal`. If the same login already has this password, the stored
        one is kept, so that the table does not change."""
        known = (it for it in self.devices.endpoints() if it.login == device.login)
        for it in sorted(known, key=lambda it: it.name != device.name):
            if it.password == password:
                return it.secret, ""
        return device.secret, self.sealer.seal(password, device)

    def _unseal(
        self, device: Endpoint, texts: Mapping[str, str], faults: list[ConfigError]
    ) -> str | None:
        unsealed = self.sealer.unseal(texts.get(device.secret, ""), device)
        if unsealed is None:
            what = f"the password of {device.name} is not sealed under this node's cookie"
            command = "notify add" if isinstance(device, Recipient) else "devices apply"
            faults.append(ConfigError(what, f"give it again with `parkingd-ctl {command}`"))
            return None
        if not unsealed.is_current:
            self._resealed[device.secret] = self.sealer.seal(unsealed.password, device)
        return unsealed.password

    def _reseal(self) -> None:
        self._reseal_timer = None
        if self._resealed:
            self._submit(ApplyDevices(DeviceTables(passwords=self._resealed)), RESEAL_MS)
            loop = asyncio.get_running_loop()
            self._reseal_timer = loop.call_later(RESEAL_MS / 1_000, self._reseal)
