"""Steps that the scripted tests of several parts of the node share."""

from parkingd.carpark.api.outcomes import Decision
from parkingd.protocol.api.facts import ConsultFailed
from tests.support.scripted import Box, Stage
from tests.support.twins import twin_hello
from tests.support.watching import ask_in, decision, serves, wait_until


def gate_of(box: Box) -> int:
    """A gate that this box serves."""
    return min(serves(box))


def fill(box: Box, cars: int) -> None:
    """Record this number of cars as inside."""
    for number in range(cars):
        box.track(f"F{number}")


def enter_soon(stage: Stage, box: Box, plate: str, gate: int) -> Decision:
    """Request entry and wait for the decision, for which the owner may query other owners."""
    handle = ask_in(box, plate, gate)
    wait_until(stage, lambda: box.answer(handle) is not None, 100)
    return decision(box, handle)


def silence(stage: Stage, *boxes: Box, ms: int = 5_500) -> None:
    """Partition these nodes from etcd, and let ``ms`` pass."""
    for box in boxes:
        box.reaches_etcd = False
    for _ in range(ms // 100):
        stage.pass_ms(100)
        for box in boxes:
            while box.consults:
                box.observe(ConsultFailed(box.consults.pop(0).number, "no answer in time"))


def repair_disk(box: Box) -> None:
    """Repair the disk, and commit the pending writes."""
    box.disk.recover()
    box.persist()


def renew(box: Box) -> None:
    """Make this running node take a new replica id."""
    before = box.replica
    box.receive(*twin_hello(before, box.now.wall_ms))
    box.stage.pass_ms(100)
    assert box.replica != before
