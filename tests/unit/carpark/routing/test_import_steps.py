"""While the car park has a barrier, a large batch of an import is recorded in parts."""

import pytest

from parkingd.carpark.api.commands import AskToEnter, ImportRows, Leave, ListPlate, ListPlates
from parkingd.carpark.api.list_arguments import ImportRow, ListRow
from parkingd.carpark.api.outcomes import Change, Decision, ImportResult
from parkingd.carpark.operator import list_writes
from parkingd.carpark.routing.import_steps import HURRY_MS, PART_ROWS
from parkingd.core.events.terms import NO_TERMS
from parkingd.protocol.api.facts import LocalBarriers, StorageFailed
from parkingd.protocol.api.outcome import ErrorCode, Failure
from tests.support.scripted import Box, Stage

ROWS = 5 * PART_ROWS
DAY_MS = 86_400_000


def a_node(*, has_barrier: bool = True) -> Box:
    (box,) = Stage().found("a")
    if has_barrier:
        box.observe(LocalBarriers(frozenset({4})))
    return box


def tickets(**fields) -> ListPlates:
    return ListPlates(tuple(ListRow(it, f"KA{it}", **fields) for it in range(ROWS)))


def cars(box: Box) -> ImportRows:
    """Entries and exits of few plates, with rows that are skipped and rows that fail."""
    first_ms = box.now.wall_ms - DAY_MS
    rows = []
    for it in range(ROWS):
        at_ms = first_ms + it % 70 * 60_000
        times = (None, at_ms) if it % 3 == 0 else (at_ms, None)
        plate = "--" if it % 31 == 0 else f"KA{it % 25}"
        rows.append(ImportRow(it, plate, 1, times[0], it.to_bytes(16, "big"), times[1]))
    return ImportRows(tuple(rows))


def listed(box: Box) -> int:
    return box.node.state.plate_list.key_count


def completed(box: Box, command) -> ImportResult:
    handle = box.submit(command)
    box.stage.pass_ms(100)
    return box.answer(handle)


def test_a_car_is_admitted_between_the_parts_of_a_batch() -> None:
    box = a_node()
    handle = box.submit(tickets())
    box.tick()
    assert listed(box) == PART_ROWS
    assert box.ask(AskToEnter("CAR1", 1, None), Decision).decision == "admitted"
    assert (listed(box), box.answer(handle)) == (PART_ROWS, None)
    box.stage.pass_ms(100)
    assert box.answer(handle) == ImportResult(ROWS, 0, ())


def test_without_a_barrier_a_batch_is_recorded_at_once() -> None:
    assert a_node(has_barrier=False).ask(tickets(), ImportResult).accepted == ROWS


def test_parts_change_neither_the_result_nor_the_warnings_of_tickets() -> None:
    results = []
    for box in (a_node(), a_node(has_barrier=False)):
        completed(box, tickets(is_denied=True, terms=NO_TERMS._replace(holder="Hotel")))
        until_ms = box.now.wall_ms + DAY_MS
        results.append(
            completed(box, tickets(until_ms=until_ms, terms=NO_TERMS._replace(permit="P")))
        )
    assert results[0] == results[1]
    assert len(results[0].warnings) > 1


def test_parts_do_not_change_the_result_of_cars() -> None:
    boxes = a_node(), a_node(has_barrier=False)
    in_parts, at_once = (completed(box, cars(box)) for box in boxes)
    assert in_parts == at_once
    assert in_parts.accepted
    assert in_parts.skipped
    assert in_parts.failed
    assert len({box.node.state.inside for box in boxes}) == 1


def test_later_batches_wait_and_keep_their_order() -> None:
    box = a_node()
    box.submit(tickets(group="first"))
    box.submit(tickets(group="second"))
    last = box.submit(ListPlates((ListRow(1, f"KA{ROWS - 1}", group="last"),)))
    assert box.answer(last) is None
    box.stage.pass_ms(100)
    plates = box.node.state.plate_list
    groups = [plates.tickets(f"KA{it}", box.now.wall_ms)[0].group for it in (0, ROWS - 1)]
    assert groups == ["second", "last"]


def test_a_batch_rests_until_its_deadline_is_near() -> None:
    box = a_node()
    box.submit(tickets(), wait_ms=HURRY_MS + 50)
    box.tick()
    rest_ms = box.now.mono_ms + 10
    assert box.node.next_deadline(rest_ms) == rest_ms
    box.stage.mono_ms += 60
    box.tick()
    assert box.node.next_deadline(rest_ms + 1_000) == box.now.mono_ms


def test_a_begun_batch_is_completed_after_its_deadline_and_a_queued_one_is_refused() -> None:
    box = a_node()
    begun, queued = box.submit(tickets(), 10), box.submit(tickets(is_denied=True), 10)
    box.stage.mono_ms += 20
    box.stage.pass_ms(100)
    assert box.answer(begun).accepted == ROWS
    assert "earlier rows" in box.answer(queued).reason


@pytest.mark.parametrize("code", [ErrorCode.DRAINING, ErrorCode.STORAGE_FAILED])
def test_an_interrupted_batch_does_not_claim_that_nothing_was_recorded(code: str) -> None:
    box = a_node()
    handle = box.submit(tickets())
    box.tick()
    if code == ErrorCode.DRAINING:
        box.submit(Leave())
    else:
        box.observe(StorageFailed("full"))
    box.stage.pass_ms(100)
    failure = box.answer(handle)
    assert isinstance(failure, Failure)
    assert failure.code == code
    assert failure.reason.endswith("some rows may have been recorded")


def test_a_full_list_keeps_a_ticket_that_was_renewed_between_two_parts(monkeypatch) -> None:
    monkeypatch.setattr(list_writes, "LISTED_MAX", ROWS)
    box = a_node()
    now_ms = box.now.wall_ms
    old = (ListRow(it, f"OLD{it}", until_ms=now_ms + 1_000 + it) for it in range(ROWS))
    completed(box, ListPlates(tuple(old)))
    box.stage.pass_ms(2_000)
    handle = box.submit(tickets())
    box.tick()
    renewed = f"OLD{ROWS - 1}"
    box.ask(ListPlate(ListRow(1, renewed)), Change)
    box.stage.pass_ms(100)
    assert box.answer(handle).accepted == ROWS - 1
    assert box.node.state.plate_list.of_text(renewed)
