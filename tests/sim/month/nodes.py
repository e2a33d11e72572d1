"""A small car park on scripted nodes, for traffic of days or weeks."""

from parkingd.carpark.api.commands import (
    ApplyDevices,
    AskToEnter,
    CameraView,
    ReadLot,
    RecordExit,
    SetRule,
)
from parkingd.carpark.api.outcomes import Change, DeviceChangeList, Exit, Lot
from parkingd.devices.file import read_file
from tests.sim.month.drivers import device_file
from tests.support.scripted import Stage

SPACES = 60


class Nodes:
    """Each gate reports to one node. The clock leaps between cars."""

    def __init__(self, names, *settings, apart=(0, 0)):
        self.stage, self.apart = Stage(), apart
        self.boxes = self.stage.found(*names, spaces=SPACES)
        for key, value in settings:
            self.boxes[0].ask(SetRule(key, value, None), Change)
        self.boxes[0].ask(ApplyDevices(read_file(device_file(SPACES), None)), DeviceChangeList)
        self.zero_ms = self.stage.mono_ms
        self.disagreements = []

    def advance(self, time):
        stage, self.time = self.stage, time
        if (self.apart[0] <= time < self.apart[1]) != bool(stage.partitions):
            if stage.partitions:
                stage.heal()
            else:
                for box in self.boxes:
                    stage.partition(box.name)
            stage.pass_ms(40_000)
        stage.mono_ms = max(stage.mono_ms, self.zero_ms + int(time * 1_000))
        stage.pass_ms(1)

    def read(self, plate, gate):
        box = self.boxes[gate % len(self.boxes)]
        reading = AskToEnter if gate % 2 else RecordExit
        handle = box.submit(reading(plate, gate, None, view=CameraView(f"gate-{gate}")))
        while (answer := box.answer(handle)) is None:
            self.stage.pass_ms(250)
        return "ok" if isinstance(answer, Exit) else answer.reason

    def inside(self):
        self.stage.pass_ms(1_200)
        counts = [box.ask(ReadLot(), Lot).inside for box in self.boxes]
        self.disagreements += [self.time] * (len(set(counts)) > 1)
        return counts[0]
