"""A cluster whose gate 1 has a barrier, and the relay of that barrier."""

from typing import NamedTuple

from parkingd.carpark.api.commands import ApplyDevices, AskToEnter, DeviceTables
from parkingd.carpark.api.outcomes import Decision, Exit
from parkingd.core.lot.device_tables import text_of
from parkingd.protocol.api.device_refusals import BarrierFault
from parkingd.protocol.api.effects import BarrierOrder, Pulse
from parkingd.protocol.api.facts import BarrierAnswered
from tests.support.scripted import Box, Stage

ID, OTHER_ID = b"1" * 16, b"2" * 16
CAR = AskToEnter("KAPI314", 1, ID)
_TABLE = {"direction": "both", "barrier": {"kind": "shelly", "host": "relay", "input": "open-only"}}
ADD_BARRIER = ApplyDevices(DeviceTables({"gates.1": text_of(_TABLE)}))


class Command(NamedTuple):
    node: str
    after_ms: int
    """Since the relay was last reset."""
    length_ms: int = 1_000


class Relay:
    """Confirms at once, except to the nodes in ``faults``, ``stalled`` and ``deaf``."""

    def __init__(self, stage: Stage) -> None:
        self.stage = stage
        self.faults: dict[str, BarrierFault] = {}
        self.stalled: dict[str, list[Pulse]] = {}
        """The nodes whose adapter does not get to write, and its orders."""
        self.deaf: set[str] = set()
        """The nodes whose commands arrive, and are not confirmed."""
        self.checks: list[str] = []
        for box in stage.boxes.values():
            box.on_order = self.execute
        self.reset()

    def reset(self) -> None:
        self.commands: list[Command] = []
        self._began_ms = self.stage.mono_ms

    def execute(self, box: Box, order: BarrierOrder) -> None:
        fault = self.faults.get(box.name)
        if not isinstance(order, Pulse):
            self.checks.append(box.name)
        elif box.name in self.stalled:
            self.stalled[box.name].append(order)
            return
        elif self.stage.mono_ms > order.not_after_ms:
            fault = BarrierFault.TOO_LATE
        elif fault is None:
            self.write(box, order)
            if box.name in self.deaf:
                return
        box.observe(BarrierAnswered(order.number, fault))

    def write(self, box: Box, pulse: Pulse) -> None:
        after_ms = self.stage.mono_ms - self._began_ms
        self.commands.append(Command(box.name, after_ms, pulse.length_ms))

    def fail(self, fault: BarrierFault = BarrierFault.UNREACHABLE) -> None:
        self.faults = dict.fromkeys(self.stage.boxes, fault)


def lane(*names: str, **settings: object) -> tuple[Relay, list[Box]]:
    """The first node owns the gate."""
    boxes = Stage().found(*names, **{"gates": 1, **settings})
    relay = Relay(boxes[0].stage)
    boxes[0].submit(ADD_BARRIER)
    relay.stage.pass_ms(3_000)
    relay.reset()
    return relay, boxes


def barrier_of(box: Box, handle: int) -> str | None:
    answer = box.answer(handle)
    assert isinstance(answer, Decision | Exit), answer
    return answer.barrier
