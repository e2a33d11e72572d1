"""Writes and reads the ticket of one plate at a scripted node. Days count from today."""

from parkingd.carpark.api.command_parsing import parse_command
from parkingd.carpark.api.commands import (
    ReadList,
)
from parkingd.carpark.api.outcomes import Change
from parkingd.core.cars.key_entries import ticket_of
from parkingd.formats.documents.documents import to_document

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


class Diary:
    """Writes and reads the same plate while time passes. Days count from the day of creation."""

    def __init__(self, box):
        self.box, self._first_ms = box, day(box, 0)

    def ms(self, number):
        return None if number is None else self._first_ms + number * DAY

    def number(self, at_ms):
        return (at_ms - self._first_ms) // DAY

    def go_to(self, number):
        self.box.stage.mono_ms += self.ms(number) - self.box.now.wall_ms
        self.box.stage.pass_ms(3_000)

    def add(self, first, end, answer=Change, **args):
        dates = {"valid_from_ms": self.ms(first), "until_ms": self.ms(end)}
        return add(self.box, answer=answer, **dates, **args)

    def remove(self, first=None, answer=Change, **args):
        args = {"plate": PLATE, "period_ms": self.ms(first), **args}
        return self.box.ask(parse_command("list_remove", args), answer)

    def book(self, first, end, group="hotel", **args):
        return self.add(first, end, only_group=group, **args)

    def cancel(self, first, group="hotel"):
        return self.remove(first, only_group=group)

    def period_on(self, number, plate=PLATE):
        """The period in effect at the end of this day, if any."""
        entry = self.box.node.state.rights_of(plate, self.ms(number + 1) - 1).in_effect
        return entry and ticket_of(entry)

    def days(self, first=1, field="group"):
        """A letter for each day up to day 9: the initial of the field, ``X`` for a block, and a
        dot if no entry applies."""
        periods = map(self.period_on, range(first, 10))
        return "".join(
            "." if it is None else "X" if it.is_denied else getattr(it, field)[:1] for it in periods
        )
