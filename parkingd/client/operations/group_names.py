"""Lists the groups that a car park already has. An imported file may name those without a
question."""

from collections.abc import Iterable

from parkingd.client.answers import LaterPeriod, ListedPlate, Lot
from parkingd.client.errors import Error
from parkingd.client.operations.asking import Ask
from parkingd.client.records import answer_to


def groups_with_spaces(ask: Ask) -> set[str]:
    """The groups that have reserved spaces or a limit; none if the node does not answer."""
    try:
        lot = answer_to(Lot, ask, "lot")
    except Error:
        return set()
    return {it.group for it in lot.groups} | {it.group for it in lot.limits}


def entries_in(plate: ListedPlate) -> tuple[ListedPlate | LaterPeriod, ...]:
    """All tickets and blocks of a plate."""
    return (plate, *plate.later)


def groups_in(plates: Iterable[ListedPlate]) -> set[str]:
    """The groups of the tickets in these items of `list`. Blocks are left out, because the group of
    a block may state its cause."""
    entries = (entry for it in plates for entry in entries_in(it))
    return {it.group for it in entries if it.group and it.access != "deny"}
