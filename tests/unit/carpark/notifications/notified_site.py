"""Scripted nodes with one recipient of notifications."""

from dataclasses import replace

from parkingd.carpark.api.commands import Leave
from parkingd.carpark.api.outcomes import Change
from parkingd.carpark.device_status.exchange import GRACE_MS
from parkingd.carpark.notifications.timing import QUIET_MS
from parkingd.protocol.api.effects import DeviceOrder, Notify
from parkingd.protocol.api.facts import BarrierAnswered, MachineWarnings, Notified
from parkingd.protocol.api.node_warnings import NodeWarning, WarningKind
from tests.support.scripted import Box, Stage
from tests.unit.carpark.notifications.requests import adding

FULL_DISK = WarningKind.DISK_ALMOST_FULL.of(folder="/data", size_mb=200)
LANE = """
[mqtt]
broker = "10.0.0.5"
[gates.1]
direction = "in"
plates = { format = "tag", topic = "tags" }
barrier = { kind = "shelly", host = "relay", input = "open-only" }
"""


class Site:
    """Nodes with one recipient. The first node sends, until it restarts."""

    def __init__(self, names: str = "a", **options: object) -> None:
        self.stage = Stage()
        self.boxes = self.stage.found(*names, gates=1, pause_stop_ms=QUIET_MS)
        self.sent: list[Notify] = []
        self.senders: list[str] = []
        for box in self.boxes:
            box.on_order = self._execute
        self.boxes[0].ask(adding("phone", **options), Change)
        self.stage.pass_ms(1_000)

    def _execute(self, box: Box, order: DeviceOrder) -> None:
        if not isinstance(order, Notify):
            box.observe(BarrierAnswered(order.number))
        else:
            self.sent.append(order)
            self.senders.append(box.name)
            box.observe(Notified(order.number))

    def start(self, box: Box) -> None:
        """Start the daemon, on a machine that has kept running."""
        box.start(knows=self.stage.boxes.keys() - {box.name})

    def shut_down(self, box: Box) -> None:
        box.submit(Leave())
        while box.runs:
            self.stage.pass_ms(100)
        box.persist()

    def boot(self, box: Box) -> None:
        """Start the machine. If it runs, it first loses power."""
        box.settings = replace(box.settings, boot=f"{box.name} {box.process}")
        self.start(box)

    def within(self, seconds: int) -> list[str]:
        """The titles of the messages in this time. To save processor time, the clock leaps through
        its middle, in steps too short to end a warning."""
        before, stage = len(self.sent), self.stage
        end_ms = stage.mono_ms + seconds * 1_000
        stage.pass_ms(min(seconds, 4) * 1_000)
        while (leap_ms := min(QUIET_MS // 2, end_ms - stage.mono_ms - GRACE_MS - 3_000)) > 0:
            stage.mono_ms += leap_ms
            stage.pass_ms(1_100)
        stage.pass_ms(end_ms - stage.mono_ms)
        return [it.title for it in self.sent[before:]]


def warn(box: Box, warning: NodeWarning, *, is_on: bool = True) -> None:
    box.observe(MachineWarnings((warning.kind,), (warning,) * is_on))
