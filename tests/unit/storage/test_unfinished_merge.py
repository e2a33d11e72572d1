"""Which cars of an unfinished merge are recorded again. `test_stored_by_010` has a real one."""

import pytest

from parkingd.carpark.api.commands import Remove, Track
from parkingd.carpark.api.outcomes import Change, Entry
from parkingd.core.events.records import Stay, stay_cause
from parkingd.core.time.hybrid import from_ms
from parkingd.protocol.replication import tombstone_collector
from parkingd.storage.migrations.unfinished_merge import missing_entries
from tests.sim.properties.strategies import pack_record
from tests.support.scripted import Stage


def missing(box, *stays):
    return missing_entries([*map(pack_record, stays)], box.node.state, box.now.wall_ms)


def foreign_stay(at_ms, gate=1):
    return Stay(1, 9, from_ms(at_ms), "KA1", gate, None)


def test_a_stay_of_the_abandoned_lot_is_recorded_once_with_its_time():
    (a,) = Stage().found("a", gates=2)
    stay = foreign_stay(at_ms := a.now.wall_ms - 60_000)
    (track,) = missing(a, stay)
    assert track == Track("KA1", 1, stay_cause(stay), at_ms)
    a.ask(track, Entry)
    assert missing(a, stay) == []


def test_a_stay_is_recorded_although_its_gate_or_time_would_be_refused():
    (a,) = Stage().found("a", gates=2)
    (track,) = missing(a, foreign_stay(a.now.wall_ms + 3_600_000, gate=7))
    assert a.ask(track, Entry).gate == 2


def test_a_car_that_has_left_since_stays_out():
    (a,) = Stage().found("a", gates=1)
    a.exit("KA1")
    assert missing(a, foreign_stay(a.now.wall_ms - 60_000)) == []


@pytest.mark.parametrize("end", [None, "exit", "removal"])
def test_a_stay_of_this_very_lot_is_not_recorded_again(end, monkeypatch):
    """Once its tombstone and its request id have expired, only its dot shows that it is known."""
    monkeypatch.setattr(tombstone_collector, "TOMBSTONE_RETENTION_MS", 1_000)
    a, _ = Stage().found("a", "b", gates=1)
    a.ask(Track("KA1", 1, None), Entry)
    (stay,) = a.node.state.stays.visible("KA1")
    if end == "exit":
        a.exit("KA1")
    elif end == "removal":
        a.ask(Remove("KA1", None, None), Change)
    a.stage.pass_ms(8_000)
    assert a.node.state.stays.tombstone_count == 0
    assert missing(a, stay, stay._replace(cause=b"a forgotten id .")) == []


def test_a_row_that_is_no_stay_is_skipped():
    (a,) = Stage().found("a", gates=1)
    a.exit("KB2")
    (tombstone,) = a.node.state.stays.tombstones_of("KB2")
    rows = [b"\xc1", pack_record(tombstone), pack_record(foreign_stay(a.now.wall_ms))]
    assert [it.plate for it in missing_entries(rows, a.node.state, a.now.wall_ms)] == ["KA1"]
