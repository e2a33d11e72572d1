"""An import that is repeated after an upgrade from version 0.1.0 brings no car back."""

from __future__ import annotations

import pytest

from parkingd.carpark.readings.car_events.row_ids import row_request
from parkingd.core.events.kinds import FLAG_IMPORTED, Enter, Removal
from parkingd.protocol.api.commands import ImportRows
from parkingd.protocol.api.list_arguments import ImportRow
from parkingd.protocol.api.outcomes import ImportResult
from tests.support.scripted import Box, Stage

LINE = 2


def row(since_ms: int, *, line: int = LINE, is_timed: bool = True) -> ImportRow:
    when = since_ms if is_timed else "2026-09-21"
    request = row_request("A1", 1, since_ms if is_timed else None, when, has_left=False)
    return ImportRow(line, "A1", 1, since_ms, request)


def accepted(box: Box, one: ImportRow) -> int:
    return box.ask(ImportRows((one,)), ImportResult).accepted


@pytest.fixture
def upgraded() -> Box:
    """A node that imported a car as 0.1.0 does. The car has left, and its tombstone is dropped."""
    stage = Stage()
    (box,) = stage.found("a")
    replica = box.node._shared.replica
    request = b"file digest!" + LINE.to_bytes(4)
    replica.mint(Enter("A1", 1, request, flags=FLAG_IMPORTED), box.now.wall_ms)
    stage.pass_ms(1_000)
    tombstone = box.exit("A1", b"x" * 16)
    replica.mint(Removal("A1", None, (tombstone,)), box.now.wall_ms)
    assert not replica.state.stays.tombstones_of("A1")
    stage.pass_ms(1_000)
    return box


def test_an_entry_from_before_the_exit_is_skipped_in_any_line(upgraded: Box) -> None:
    assert accepted(upgraded, row(upgraded.now.wall_ms - 1_500, line=9)) == 0


def test_the_same_line_without_a_time_is_skipped_although_the_file_is_newer(upgraded: Box) -> None:
    assert accepted(upgraded, row(upgraded.now.wall_ms, is_timed=False)) == 0


def test_a_later_entry_in_the_same_line_is_recorded(upgraded: Box) -> None:
    assert accepted(upgraded, row(upgraded.now.wall_ms - 500)) == 1


def test_another_file_from_a_client_of_0_1_0_is_recorded(upgraded: Box) -> None:
    other = ImportRow(LINE, "A1", 1, upgraded.now.wall_ms, b"other digest" + LINE.to_bytes(4))
    assert accepted(upgraded, other) == 1
