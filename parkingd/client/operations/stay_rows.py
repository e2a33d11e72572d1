"""Scans the cars inside as plain rows. An object for each car would double the time of a search."""

from collections.abc import Callable
from typing import TypedDict, cast

from parkingd.client.lane_answers import VehicleList
from parkingd.client.operations.asking import Ask, TakeItems
from parkingd.client.records import answer_of


class StayRow(TypedDict):
    """The fields of a stay's document that procedures read."""

    plate: str
    since: str
    """RFC 3339 in UTC, so that texts compare as their times do."""
    dot: tuple[str, int]


def scan_stays(ask: Ask, take: Callable[[list[StayRow]], None]) -> VehicleList:
    """Pass every stay to ``take``, page by page. Returns the answer without its items."""
    return answer_of(VehicleList, ask("vehicles", {}, cast("TakeItems", take)))
