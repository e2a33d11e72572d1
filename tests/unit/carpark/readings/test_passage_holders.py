"""A passage names the holder that its plate had then, on every node, until the plate is erased."""

import pytest

from parkingd.carpark.api.commands import AskToEnter, ForgetPlate
from parkingd.carpark.api.outcomes import Change, Decision
from parkingd.carpark.readings.car_events import holders
from parkingd.client.answers import JournalEvent
from parkingd.client.records import answer_of
from parkingd.core.events.kinds import Event, Exit
from parkingd.core.events.terms import Terms
from parkingd.core.lot.agreed_log import AGREED, EMPTY
from parkingd.devices.mqtt.events import PendingEvents
from parkingd.protocol.api.event_types import AT_GATE
from parkingd.protocol.replica.agreed_head import head_after
from parkingd.protocol.values.lines import LineFilter
from parkingd.protocol.values.past import ReadPast
from tests.support.memory_history import MemoryHistory
from tests.support.ruled_lots import lot_with, put
from tests.support.scripted import Box


def nodes() -> list[Box]:
    boxes = lot_with("a", "b", policy="strict")
    for box in boxes:
        box.disk.keeps_lines, box.disk.history = True, MemoryHistory.empty()
    return boxes


def passages(box: Box) -> list[tuple[str, object]]:
    found = box.disk.history.run(ReadPast(LineFilter(types=AT_GATE), 99, is_newest_first=False))
    return [(it.type, dict(it.detail).get("holder")) for it in found.lines]


def test_a_node_that_learns_of_everything_later_names_the_same_holders() -> None:
    a, b = nodes()
    a.stage.partition("a")
    for holder in ("Ann", "Bob"):
        put(a, "AAA111", Terms(holder=holder))
        for passage in (a.track, a.exit):
            passage("AAA111")
            a.stage.pass_ms(1_000)
    a.stage.heal()
    a.stage.pass_ms(30_000)
    a.track("AAA111")
    a.stage.pass_ms(120_000)
    assert a.ask(AskToEnter("AAA111", 1, bytes(16)), Decision).reason == "already_inside"
    a.stage.pass_ms(1_000)
    a.exit("AAA111")
    a.stage.pass_ms(30_000)
    kinds = ["entered", "exited"] * 2 + ["entered", "denied", "exited"]
    assert passages(a) == passages(b) == list(zip(kinds, ["Ann"] * 2 + ["Bob"] * 5, strict=True))
    b.ask(ForgetPlate("AAA111"), Change)
    a.stage.pass_ms(30_000)
    assert passages(a) == passages(b) == [(it, None) for it in kinds]


def test_the_log_for_an_absent_member_loses_the_holder() -> None:
    a, _ = nodes()
    a.stage.partition("a")
    put(a, "AAA111", Terms(holder="Annabel"))
    a.track("AAA111")
    a.exit("AAA111")

    def mentions() -> int:
        return sum(b"Annabel" in packed for *_, packed in a.node._shared.replica.log.entries())

    assert mentions() == 3
    a.ask(ForgetPlate("AAA111"), Change)
    a.stage.pass_ms(3_000)
    assert mentions() == 0


def test_no_holder_is_recorded_beside_a_member_that_would_not_erase_it(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    a, _ = nodes()
    monkeypatch.setattr(holders, "lot_level", lambda _: 8)
    put(a, "AAA111", Terms(holder="Ann"))
    a.track("AAA111")
    assert passages(a) == [("entered", None)]


def test_a_holder_is_not_in_the_hash_chain() -> None:
    events = (Event(AGREED, 1, 5, Exit("AB12", 1, None, holder=it)) for it in ("", "Ann"))
    assert len({head_after(EMPTY, it) for it in events}) == 1


def test_the_broker_gets_plates_but_no_holder() -> None:
    events = PendingEvents(has_plates=True)
    line = {"seq": 1, "type": "admitted", "time": "2027-01-01T00:00:00.000Z", "dot": ["0a", 1]}
    events.add([answer_of(JournalEvent, line | {"plate": "AB12", "holder": "Ann"})])
    (message,) = events.take(is_publisher=True)
    assert (message["plate"], "holder" in message) == ("AB12", False)
