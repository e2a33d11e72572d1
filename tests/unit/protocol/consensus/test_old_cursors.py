"""In the mode `strong`, a node that reads events from etcd again publishes none of them twice."""

from random import Random

import pytest

from parkingd.protocol.api.event_types import SNAPSHOT_JOINED
from parkingd.protocol.values.lines import LineFilter
from parkingd.protocol.values.past import ReadPast
from tests.sim.engine.disk import FakeDisk
from tests.sim.engine.etcd import RUNS_MAX
from tests.support.scripted import Box, Stage


def started(stage: Stage, name: str, replica: int) -> Box:
    box = stage.box(name, replica, admission="strong", spaces=1_000)
    box.disk = FakeDisk(Random(replica), keeps_lines=True)
    box.start(knows=stage.boxes.keys() - {name})
    stage.pass_ms(4_000)
    return box


@pytest.mark.parametrize("names", ["a", "ab"])
@pytest.mark.parametrize("has_backup", [True, False])
def test_a_restored_or_new_disk_reports_a_snapshot_and_keeps_the_cars_in_the_shared_journal(
    names: str, has_backup: bool
) -> None:
    stage = Stage()
    a, *others = (started(stage, name, replica) for replica, name in enumerate(names, 1))
    backup = a.disk.snapshot()
    seen = [f"{number:03}" * 3 for number in range(RUNS_MAX + 2)]
    for plate in seen:
        a.track(plate)
    a.stop(keep=has_backup)
    if has_backup:
        a.disk.restore(backup, noticed=True)
    a.journal.clear()
    a.start(knows=[it.name for it in others])
    stage.pass_ms(6_000)
    for box in (a, *others):
        box.track(box.name.upper() * 6)
    stage.pass_ms(2_000)
    new = [name.upper() * 6 for name in names]
    assert [it.plate for it in a.lines("entered")] == new
    assert a.lines("entered", SNAPSHOT_JOINED)[0].type == SNAPSHOT_JOINED
    shared = a.disk.history.run(ReadPast(LineFilter(types=("entered",)), 1_000))
    assert sorted(it.plate for it in shared.lines) == seen + new
    assert sum(entries for _, _, entries, *_ in a.disk.history.run_counts(0).gates) == len(
        seen + new
    )


def test_a_restart_publishes_the_events_that_it_has_missed() -> None:
    stage = Stage()
    a, b = stage.found("a", "b", admission="strong")
    b.stop()
    a.track("AWAY11")
    b.journal.clear()
    b.start(knows=["a"])
    stage.pass_ms(2_000)
    assert [it.plate for it in b.lines("entered", SNAPSHOT_JOINED)] == ["AWAY11"]
