"""A cell knows whether the disk has its value, and every stored cell survives a rewrite."""

import pytest

from parkingd.protocol.api.facts import StorageDamaged
from parkingd.protocol.replica.saved_cells import SavedCells, Urgency
from tests.support.scripted import Stage

STORED_KEYS = [
    "abandoned_id",
    "absences",
    "address_book",
    "awaits_share",
    "clean_stop",
    "clock_evidence",
    "count_corrections",
    "dating",
    "incomplete",
    "kept_spaces",
    "late_exits",
    "modes_reported",
    "must_join",
    "postponed",
    "power_cuts",
    "running",
    "trusted_time",
    "unconfirmed",
    "carried_removals",
    "lot",
    "join_known",
]
"""The cells of bytes that released versions have written."""


def test_a_cell_begins_with_its_stored_row_and_needs_no_write() -> None:
    cells = SavedCells({"a": b"1"})
    stored, missing = cells.register("a"), cells.register("b")
    assert (stored.value, missing.value) == (b"1", b"")
    assert stored.is_durable
    assert cells.take(1) == []


def test_a_value_that_returns_to_the_saved_one_causes_no_write() -> None:
    cells = SavedCells({"a": b"1"})
    cell = cells.register("a", Urgency.STARTS_BATCH)
    cell.set(b"2")
    assert cells.urgency is Urgency.STARTS_BATCH
    cell.set(b"1")
    assert cells.urgency is Urgency.DEFERRED
    assert cells.take(1) == []


def test_the_most_urgent_unsaved_cell_counts() -> None:
    cells = SavedCells({})
    deferred, starting, delaying = (cells.register(it.name, it) for it in Urgency)
    for cell in (delaying, starting, deferred):
        cell.set(b"1")
    assert cells.urgency is Urgency.DELAYS_REPLIES
    delaying.set(b"")
    assert cells.urgency is Urgency.STARTS_BATCH
    assert dict(cells.take(1)) == {starting.key: b"1", deferred.key: b"1"}
    assert cells.urgency is Urgency.DEFERRED


def test_a_value_is_durable_only_when_the_last_batch_that_carries_it_is_committed() -> None:
    cells = SavedCells({})
    cell = cells.register("a")
    for token in (1, 2):
        cell.set(b"%d" % token)
        assert not cell.is_durable
        cells.take(token)
    cells.on_committed(1)
    assert not cell.is_durable
    cells.on_committed(2)
    assert cell.is_durable


def test_an_emptied_cell_overwrites_its_row_but_is_left_out_of_a_new_database() -> None:
    cells = SavedCells({"a": b"1", "b": b"2"})
    emptied, _ = cells.register("a"), cells.register("b")
    emptied.set(b"")
    assert cells.take(1) == [("a", b"")]
    cells.mark_all_unsaved()
    assert cells.take(2) == [("b", b"2")]


def test_a_packed_cell_is_packed_once_for_each_batch() -> None:
    cells, packed = SavedCells({}), []
    cell = cells.register_packed("a", lambda it: packed.append(it) or b"%d" % it, 0)
    cell.set(1)
    cell.set(2)
    assert cells.take(1) == [("a", b"2")]
    assert packed == [2]


def test_a_key_has_one_owner() -> None:
    cells = SavedCells({})
    assert cells.register("a") is cells["a"]
    with pytest.raises(AssertionError):
        cells.register("a")


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_a_new_node_has_registered_every_stored_key_for_a_rewrite(admission: str) -> None:
    box = Stage().box("a", 1, admission=admission).start()
    box.commits = False
    for key in STORED_KEYS:
        box.node._shared.replica.cells[key].assume_saved(b"kept")
    box.observe(StorageDamaged("a test"))
    (batch,) = (it for it in box.batches if it.is_whole_state)
    assert {key for key, value in batch.meta if value == b"kept"} == set(STORED_KEYS)
