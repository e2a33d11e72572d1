"""The migration of a journal that a released version has stored keeps the occupancy of the past.

A report computes peaks backwards from the cars inside, so the changes must add up to these cars.
"""

import json
from pathlib import Path

import pytest

from parkingd.storage.state.database_format import create_or_migrate
from tests.support.memory_history import MemoryDatabase, MemoryHistory
from tests.support.samples import GOLDEN, Sample
from tests.unit.storage.histories import all_counts, pull

LOCAL = "0.2.0/local"
Row = tuple[str, str | None, dict[str, object]]
TWICE: list[Row] = [("entered", "TWICE2", {})] * 2
CONFLICT: Row = ("conflict", "TWICE2", {"stays": 2})
BOTH_LEAVE: Row = ("exited", "TWICE2", {"more": -2, "matched": "conflict", "stay_s": 2})


def migrated(sample: str, rows: list[Row]) -> MemoryHistory:
    """The history of a sample whose journal has these further lines, one each second."""
    connection = MemoryDatabase()
    connection.executescript((GOLDEN / sample / "gary/database.sql").read_text())
    (last_ms,) = connection.execute("SELECT max(at_ms) FROM journal").fetchone()
    for n, (type_, plate, detail) in enumerate(rows, 1):
        event = None if type_ == "conflict" else n
        connection.execute(
            "INSERT INTO journal VALUES (NULL, ?, ?, ?, 1, 'joe', 7, ?, NULL, ?, ?)",
            (last_ms + 1_000 * n, type_, plate, event, bytes([n]) * 16, json.dumps(detail)),
        )
    create_or_migrate(connection, Path("parkingd.db"))
    return MemoryHistory(connection)


def inside(history: MemoryHistory) -> int:
    """The sum of all changes in occupancy, after all lines are judged."""
    return sum(more for _, more, _ in all_counts(history).lot)


@pytest.mark.parametrize("sample", ["0.1.0", LOCAL])
def test_the_changes_add_up_to_the_cars_inside(sample: str) -> None:
    cars = Sample(sample).answers["vehicles"]
    assert inside(migrated(sample, [])) == len(cars["items"] if isinstance(cars, dict) else cars)


@pytest.mark.parametrize(
    ("rows", "more", "rise"),
    [
        ([*TWICE, CONFLICT], 2, 2),
        ([*TWICE, CONFLICT, BOTH_LEAVE], 0, 2),
        ([*TWICE, BOTH_LEAVE], 0, 2),
        ([*TWICE, CONFLICT, ("removed", "TWICE2", {"closed": 2})], 0, 2),
        ([*TWICE, CONFLICT, ("entered", "TWICE2", {"more": -1})], 1, 2),
        ([("entered", None, {}), ("entered", None, {"more": 0})], 1, 1),
        ([("entered", "AGAIN2", {}), ("entered", "AGAIN2", {"more": 0})], 1, 1),
    ],
)
def test_double_stays_and_forgotten_plates_keep_their_counts(
    rows: list[Row], more: int, rise: int
) -> None:
    cars = inside(migrated(LOCAL, []))
    assert all_counts(migrated(LOCAL, rows)).lot[-1][1:] == [cars + more, cars + rise]


def test_nodes_agree_on_a_double_stay_that_only_one_has_noted() -> None:
    noted, other, new = (
        migrated(LOCAL, [*TWICE, CONFLICT]),
        migrated(LOCAL, TWICE),
        MemoryHistory.empty(),
    )
    cars = inside(noted)
    pull(noted, other)
    pull(other, noted)
    pull(new, other)
    assert inside(noted) == inside(other) == inside(new) == cars
    assert pull(noted, other) == pull(other, noted) == 0
