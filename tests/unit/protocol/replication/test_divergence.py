"""Replicas that differ in what an older version has dropped, or in what no repair can change."""

import pytest

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import ReadDigest, SetSpaces
from parkingd.carpark.api.outcomes import Change
from parkingd.core.cars.plate_list import without_holder
from parkingd.core.events.kinds import Join, Setting
from parkingd.core.state.lot_state import LotState
from parkingd.protocol.api.node_warnings import WarningKind
from parkingd.protocol.wire.messages import SnapshotRequest
from tests.support.ruled_lots import lot_with
from tests.support.watching import warns

HOLDERS = {"KA1": "Example Ltd", "KB2": "Sample & Co"}
REPAIRED_MS = 60_000


def lot_with_holders(names):
    boxes = lot_with(*names)
    for plate, holder in HOLDERS.items():
        boxes[0].ask(parse_command("list_add", {"plate": plate, "holder": holder}), Change)
    boxes[0].stage.pass_ms(3_000)
    return boxes


def drop_holder(box, plate):
    """Leave the entry as version 0.3.0 has stored it."""
    plates = box.node.state.plate_list
    plates.add(without_holder(*plates.of_text(plate)))


def holders(box):
    return {it.plate: it.terms.holder for it in box.node.state.plate_list.entries.values()}


def digest_rows(box):
    handle = box.submit(ReadDigest())
    box.stage.pass_ms(100)
    return sorted("".join(group.nodes) for group in box.answer(handle).items)


def is_any_alarmed(boxes):
    return any(warns(box, WarningKind.REPLICAS_DIFFER) for box in boxes)


def test_digest_shows_a_node_without_a_holder_in_a_row_of_its_own():
    a, b, _ = lot_with_holders("abc")
    assert digest_rows(a) == ["abc"]
    drop_holder(b, "KA1")
    assert digest_rows(a) == ["ac", "b"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("names", "dropped"),
    [
        ("ab", {"a": "KA1"}),
        ("ab", {"b": "KA1"}),
        ("ab", {"a": "KA1", "b": "KB2"}),
        ("abc", {"c": "KA1"}),
        ("abc", {"b": "KA1", "c": "KA1"}),
    ],
    ids=["first", "second", "each-another", "minority", "majority"],
)
def test_every_node_gets_the_holders_that_any_node_has_whoever_wins_the_vote(names, dropped):
    boxes = lot_with_holders(names)
    stage, context = boxes[0].stage, boxes[0].node.state.context.copy()
    for name, plate in dropped.items():
        drop_holder(stage.boxes[name], plate)
    stage.pass_ms(REPAIRED_MS)
    assert digest_rows(boxes[0]) == [names]
    assert not is_any_alarmed(boxes)
    assert boxes[0].node.state.context == context, "no event was needed"
    for box in boxes:
        assert holders(box.start()) == HOLDERS


@pytest.mark.slow
@pytest.mark.parametrize("older", ["c", "bc"], ids=["minority", "majority"])
def test_every_node_gets_the_fields_of_settings_and_joins_that_any_node_has(older):
    a, *others = lot_with("a", "b", "c")
    a.ask(SetSpaces(120, None, reason="painted"), Change)
    a.stage.pass_ms(3_000)
    whole = dict(a.node.state.metadata.events)
    for name in older:
        metadata = a.stage.boxes[name].node.state.metadata
        setting = metadata.events.pop(("setting", "spaces", 0))
        metadata.absorb(setting._replace(body=Setting(*setting.body[:3])))
        join = metadata.events.pop(("join", a.replica, 0))
        metadata.absorb(join._replace(body=Join(*join.body[:2])))
    a.stage.pass_ms(REPAIRED_MS)
    assert not is_any_alarmed([a, *others])
    assert [box.node.state.metadata.events for box in (a, *others)] == [whole] * 3


@pytest.mark.slow
def test_a_difference_that_no_repair_ends_causes_few_snapshots_and_one_warning(monkeypatch):
    """Each node hashes the same data in its own way."""
    a, b = boxes = lot_with_holders("ab")
    with monkeypatch.context() as patch:
        patch.setattr(LotState, "list_checksum", lambda self: int(self is a.node.state))
        a.stage.pass_ms(15_000)
        for _ in range(60):
            a.stage.pass_ms(5_000)
            assert all(warns(box, WarningKind.REPLICAS_DIFFER) for box in boxes)
        assert all(1 <= len(box.has_sent(SnapshotRequest)) <= 7 for box in boxes)
    a.stage.pass_ms(5_000)
    assert not is_any_alarmed(boxes)
    assert holders(a) == holders(b) == HOLDERS


@pytest.mark.slow
def test_a_new_difference_does_not_wait_for_the_backoff_of_an_earlier_one(monkeypatch):
    a, b, c = lot_with_holders("abc")
    with monkeypatch.context() as patch:
        patch.setattr(LotState, "list_checksum", lambda self: int(self is c.node.state))
        a.stage.pass_ms(180_000)
    a.stage.pass_ms(20_000)
    drop_holder(c, "KA1")
    a.stage.pass_ms(25_000)
    assert holders(b) == holders(c) == HOLDERS
