"""Scripted lots with rules for known plates."""

from parkingd.carpark.api.commands import (
    ListPlate,
    SetRule,
)
from parkingd.carpark.api.list_arguments import ListRow
from parkingd.carpark.api.outcomes import Change, Decision, Entry, Exit
from parkingd.core.events.terms import NO_TERMS, Terms
from parkingd.formats.documents.disclosure import without_other_plates
from parkingd.formats.documents.documents import to_document
from tests.support.scripted import Box, Stage
from tests.support.watching import ask_in, decision, serves, wait_until


def lot_with(*names: str, **rules: str | int) -> list[Box]:
    boxes = Stage().found(*names)
    for key, value in {"reread": 0, **rules}.items():
        boxes[0].ask(SetRule(key, value, None), Change)
    return boxes


def put(box: Box, plate: str, terms: Terms = NO_TERMS, **fields: object) -> Change:
    """Give the plate this ticket, or this block, in the place of its others."""
    row = ListRow(1, plate, terms=terms)._replace(**fields)
    return box.ask(ListPlate(row, replaces_all=True), Change)


def enter(box: Box, plate: str, gate: int | None = None, request: bytes | None = None) -> Decision:
    handle = ask_in(box, plate, gate or min(serves(box)), request)
    wait_until(box.stage, lambda: box.answer(handle) is not None)
    return decision(box, handle)


def seen_by_a_lane(outcome: Decision | Entry | Exit) -> str:
    return str(without_other_plates(to_document(outcome)[1]))
