"""The cameras that one node serves: those of its own file, and the replicated ones."""

from collections.abc import Iterable

from parkingd.core.lot.devices import NO_DEVICES, Devices
from parkingd.errors import ConfigError
from parkingd.formats.cameras.camera import Camera
from parkingd.formats.cameras.reader import CameraReader
from parkingd.formats.cameras.tables import read_replicated_camera


class CameraRegistry:
    """Holds a reader for each camera of the node. A table in the node's own file replaces a
    replicated one of the same name."""

    def __init__(self, own: Iterable[Camera] = (), attached: Iterable[int] = ()) -> None:
        """``attached``: the gates whose relay is on this machine."""
        self._attached = frozenset(attached)
        self._devices = NO_DEVICES
        self.readers = {camera.name: self._reader(camera) for camera in own}
        """The reader of each camera, by name. Callers must not change this dictionary. Only the
        event loop may iterate over it."""
        self._own = frozenset(self.readers)

    @property
    def cameras(self) -> list[Camera]:
        """The configuration of each camera."""
        return [reader.camera for reader in self.readers.values()]

    def update(self, devices: Devices) -> list[ConfigError]:
        """Serve the replicated cameras, and return why some cannot be served. An unchanged camera
        keeps its reader, which knows its clock and its latest cars."""
        self._devices, tables = devices, devices.cameras
        for name in self.readers.keys() - self._own:
            if self.readers[name].camera.given != tables.get(name):
                del self.readers[name]
        faults = []
        for name in sorted(tables.keys() - self.readers.keys()):
            try:
                self.readers[name] = self._reader(read_replicated_camera(name, tables[name]))
            except ConfigError as error:
                faults.append(error)
        return faults

    def _reader(self, camera: Camera) -> CameraReader:
        return CameraReader(camera, self._has_barrier)

    def _has_barrier(self, gate: int) -> bool:
        return gate in self._attached or self._devices.barrier(gate) is not None
