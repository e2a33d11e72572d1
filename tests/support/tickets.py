"""Writes and reads the ticket of one plate at a scripted node. Days count from today."""

from __future__ import annotations

from parkingd.formats.documents.documents import to_document
from parkingd.protocol.api.command_parsing import parse_command
from parkingd.protocol.api.commands import (
    ReadList,
)
from parkingd.protocol.api.outcomes import Change

DAY = 86_400_000
PLATE = "KA314"


def day(box, number):
    return None if number is None else (box.now.wall_ms // DAY + number) * DAY


def span(box, first, end):
    return {"valid_from_ms": day(box, first), "until_ms": day(box, end)}


def add(box, first=None, end=None, answer=Change, **args):
    command = parse_command("list_add", {"plate": PLATE, **span(box, first, end), **args})
    return box.ask(command, answer)


def codes(change):
    return [it.code for it in change.warnings]


def items(box):
    handle = box.submit(ReadList(""))
    box.stage.pass_ms(50)
    return [it for page in box.replies[handle] for it in to_document(page)[1]["items"]]


def groups_on(box, *days):
    """The group of the entry in effect on each day; None if there is none."""
    found = (box.node.state.rights_of(PLATE, day(box, it)).in_effect for it in days)
    return [it and it[6] for it in found]
