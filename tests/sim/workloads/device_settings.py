"""Workload and checker for `devices apply`, made at any node.

Every table that an operator applies is different from all others in each of its registers. So a
mixture of two tables is one that nobody has applied.
"""

import json
from typing import TYPE_CHECKING, Final

from parkingd.carpark.api.commands import ApplyDevices, DeviceTables
from parkingd.core.events.kinds import Setting
from parkingd.core.lot.chunked_registers import ChunkedRegisters, head_of, is_text_key
from parkingd.core.lot.device_tables import text_of
from tests.sim.safety.history import Violation

if TYPE_CHECKING:
    from parkingd.node.node import Node
    from tests.sim.workloads.workload import Workload

NAMES: Final = ("cameras.north", "cameras.south", "cameras.east")
"""These cameras name no gate: similar plates of other worlds follow too closely to be two cars."""


class DeviceSettings:
    """Applies files that add, change and remove tables of one to four registers."""

    def __init__(self, workload: Workload) -> None:
        self._workload = workload
        self._rng = workload.cluster.streams.stream("device-settings")
        self._applied: set[tuple[str, str]] = set()
        self._tables: dict[str, str] = {}

    def begin(self, every_ms: int) -> None:
        """Schedule changes at this mean interval."""
        if every_ms:
            self._workload.cluster.at(3_000, self._apply, every_ms)

    def _apply(self, every_ms: int) -> None:
        workload, cluster, rng = self._workload, self._workload.cluster, self._rng
        for machine in cluster.running():
            assert machine.node is not None
            self._check_whole(machine.name, machine.node)
        if workload.is_over:
            return
        name = rng.choice(NAMES)
        camera = {"plate": f"p{len(self._applied):04}" * rng.choice((1, 40, 120))}
        self._tables[name] = text_of(camera)
        if rng.random() < 0.2:
            del self._tables[name]
        for _ in range(rng.choice((1, 1, 2))):
            self.apply(self._tables)
        pause_ms = rng.choice((1, 1 + int(rng.expovariate(0.5 / every_ms))))
        cluster.at(cluster.time_ms + pause_ms, self._apply, every_ms)

    def apply(self, tables: dict[str, str]) -> None:
        """Replace the tables of the lot, at any node."""
        self._applied.update(tables.items())
        self._workload.ask(ApplyDevices(DeviceTables(dict(tables)), remove=True), lambda _: None)

    def _check_whole(self, name: str, node: Node) -> None:
        for table in node.state.metadata.texts.whole().items():
            if table not in self._applied:
                raise Violation("devices", f"{name} has a table {table[0]} that nobody has applied")

    def check_final(self, name: str, node: Node) -> None:
        """Check that the node has each table that was written last, and would have it after a
        restart too."""
        self._check_whole(name, node)
        metadata, restarted, wanted = node.state.metadata, ChunkedRegisters(), set()
        for body in (event.body for event in metadata.events.values()):
            if isinstance(body, Setting) and is_text_key(body.key):
                restarted.absorb(body.key, body.value)
                if (head := head_of(body.key, body.value)) and head.pieces:
                    wanted.add(head.name)
        whole = metadata.texts.whole()
        if whole != restarted.whole() or whole.keys() != wanted:
            raise Violation("devices", f"{name} lacks the last version of one of {sorted(wanted)}")
        plates = sorted(str(it["plate"]) for it in metadata.devices.cameras.values())
        cameras = map(json.loads, whole.values())
        if plates != sorted(it["plate"] for it in cameras if "plate" in it):
            raise Violation("devices", f"{name} uses other cameras than its tables have")
