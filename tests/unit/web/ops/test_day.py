"""The last 24 hours, counted incrementally from the lines of a journal."""

import asyncio
from collections.abc import Iterable
from types import SimpleNamespace
from typing import Any

from parkingd.carpark.api.commands import ReadCounts, ReadJournal
from parkingd.carpark.api.document_shapes import Counts
from parkingd.formats.documents.document_values import Document, rfc3339
from parkingd.web.ops import day as day_module
from parkingd.web.ops.day import QUARTER_MS, Day

NOW_MS = 20_000 * 24 * 3_600_000 + 50 * QUARTER_MS + 60_000
"""A minute after a full quarter."""

QUARTERS = 24 * 4


class Lines:
    """A journal in memory."""

    def __init__(self, *lines: tuple[int, str, dict[str, Any]], begun_quarters_ago: int = 500):
        self.lines: list[Document] = []
        self.query = 0
        self.counts: Counts | None = None
        self.add((begun_quarters_ago, "lot_founded", {}), *lines)

    def add(self, *lines: tuple[int, str, dict[str, Any]]) -> None:
        """Append lines, each given as (quarters ago, type, fields)."""
        for quarters, kind, more in lines:
            time = rfc3339(NOW_MS - quarters * QUARTER_MS)
            self.lines.append({"seq": len(self.lines) + 1, "time": time, "type": kind} | more)

    async def read_counts(self, _: ReadCounts) -> Counts | None:
        return self.counts

    async def read(self, query: ReadJournal) -> Document:
        self.query += 1
        assert query.after is not None
        types = query.filter.types
        since = rfc3339(query.filter.since_ms or 0)
        found = [
            line
            for line in self.lines[query.after :]
            if (not types or line["type"] in types) and line["time"] >= since
        ][: query.limit]
        is_full = len(found) == query.limit
        next_ = found[-1]["seq"] if is_full else len(self.lines)
        return {"items": found, "next": next_, "last": len(self.lines)}


def scan(lines: Lines, inside: int, now_ms: int = NOW_MS) -> tuple[bool, Document]:
    day = Day(lines.read, lines.read_counts)
    is_complete = asyncio.run(day.follow(now_ms))
    return is_complete, day.document(inside, now_ms)


def column(document: Document, key: str, last: int) -> list[Any]:
    return [item[key] for item in document["items"]][-last:]


def test_traffic_is_counted_by_quarter_and_gate_and_occupancy_is_computed_backwards() -> None:
    lines = Lines(
        (3, "entered", {"gate": 1, "plate": "AAA1"}),
        (3, "admitted", {"gate": 2, "plate": "AAA2"}),
        (2, "unmatched_exit", {"gate": 2, "plate": "AAA3"}),
        (1, "exited", {"gate": 2, "plate": "AAA1"}),
        (0, "removed", {"plate": "AAA2", "closed": 2}),
    )
    is_complete, document = scan(lines, inside=5)
    assert is_complete
    assert len(document["items"]) == QUARTERS
    assert column(document, "inside", 5) == [6, 8, 8, 7, 5]
    assert column(document, "entries", 5) == [0, 2, 0, 0, 0]
    assert column(document, "exits", 5) == [0, 0, 1, 1, 0]
    assert document["items"][-4]["gates"] == [
        {"gate": 1, "entries": 1, "exits": 0},
        {"gate": 2, "entries": 1, "exits": 0},
    ]
    assert "AAA" not in str(document)


def test_a_late_event_is_counted_in_the_quarter_of_its_timestamp() -> None:
    lines = Lines((0, "entered", {"gate": 1}))
    day = Day(lines.read, lines.read_counts)

    async def both() -> None:
        await day.follow(NOW_MS)
        lines.add((2, "entered", {"gate": 1}), (QUARTERS, "entered", {"gate": 1}))
        await day.follow(NOW_MS)

    asyncio.run(both())
    document = day.document(2, NOW_MS)
    assert column(document, "entries", 4) == [0, 1, 0, 1]
    assert column(document, "inside", 4) == [0, 1, 1, 2]
    assert sum(column(document, "entries", QUARTERS)) == 2


def test_events_older_than_a_day_expire() -> None:
    lines = Lines((0, "entered", {"gate": 1}))
    day = Day(lines.read, lines.read_counts)
    later_ms = NOW_MS + QUARTERS * QUARTER_MS

    async def both() -> None:
        await day.follow(NOW_MS)
        await day.follow(later_ms)

    asyncio.run(both())
    assert set(column(day.document(1, later_ms), "inside", QUARTERS)) == {1}
    assert sum(column(day.document(1, later_ms), "entries", QUARTERS)) == 0


def test_occupancy_is_unknown_before_the_journal_starts_and_before_a_snapshot_transfer() -> None:
    _, young = scan(Lines(begun_quarters_ago=2), inside=4)
    assert column(young, "inside", 4) == [None, 4, 4, 4]
    _, imported = scan(Lines((3, "entered", {"gate": 1}), begun_quarters_ago=1), inside=4)
    assert column(imported, "inside", 5) == [None, 4, 4, 4, 4]
    _, joined = scan(Lines((5, "entered", {"gate": 1}), (1, "snapshot_joined", {})), inside=4)
    assert column(joined, "inside", 4) == [None, None, 4, 4]
    assert sum(column(joined, "entries", QUARTERS)) == 1


def test_a_long_journal_is_scanned_over_several_requests_and_each_line_counts_once(
    monkeypatch: Any,
) -> None:
    monkeypatch.setattr(day_module, "PAGE_LINES", 2)
    monkeypatch.setattr(day_module, "READ_S", 0.0)
    lines = Lines(*((1, "entered", {"gate": 1}) for _ in range(7)))
    day = Day(lines.read, lines.read_counts)

    async def together() -> Iterable[bool]:
        return await asyncio.gather(*(day.follow(NOW_MS) for _ in range(5)))

    assert list(asyncio.run(together())) == [False, False, False, True, True]
    assert column(day.document(7, NOW_MS), "entries", 2) == [7, 0]


def test_the_shared_counts_replace_the_journal_also_before_a_snapshot_transfer() -> None:
    lines = Lines((1, "snapshot_joined", {}), (0, "entered", {"gate": 1}), begun_quarters_ago=1)
    now = NOW_MS // QUARTER_MS
    lines.counts = Counts(
        known_ms=NOW_MS - QUARTER_MS,
        next_ms=None,
        gates=[[now - 3, 2, 3, 1, 0, 0, 0], [now, 1, 1, 0, 0, 0, 0], [now, 2, 0, 0, 5, 0, 0]],
        lot=[[now - 3, 2, 3], [now, 1, 1]],
    )
    _, document = scan(lines, inside=3)
    assert column(document, "inside", 5) == [None, 2, 2, 2, 3]
    assert column(document, "entries", 4) == [3, 0, 0, 1]
    assert column(document, "gates", 1) == [[{"gate": 1, "entries": 1, "exits": 0}]]


def test_the_wait_for_other_requests_counts_against_the_time_of_a_request(monkeypatch: Any) -> None:
    """Each query of the journal takes one second."""
    lines = Lines(*((1, "entered", {"gate": 1}) for _ in range(50)))
    monkeypatch.setattr(day_module, "PAGE_LINES", 1)
    monkeypatch.setattr(day_module, "READ_S", 5)
    monkeypatch.setattr(day_module, "time", SimpleNamespace(monotonic=lambda: lines.query))
    day = Day(lines.read, lines.read_counts)

    async def together() -> Iterable[bool]:
        return await asyncio.gather(*(day.follow(NOW_MS) for _ in range(4)))

    assert not any(asyncio.run(together()))
    assert lines.query < 2 * day_module.READ_S


def test_requests_that_wait_together_share_one_later_query_of_the_counts() -> None:
    queries = []

    async def read_counts(query: ReadCounts) -> Counts:
        queries.append(query)
        await asyncio.sleep(0)
        return Counts(NOW_MS, None, [], [])

    async def requests() -> None:
        day = Day(Lines().read, read_counts)
        assert all(await asyncio.gather(*(day.follow(NOW_MS) for _ in range(20))))
        assert len(queries) == 2, "the first query began before the other requests arrived"
        await day.follow(NOW_MS)
        assert len(queries) == 3

    asyncio.run(requests())


def test_a_timeout_of_the_counts_ends_all_waiting_requests_with_the_last_figures() -> None:
    counts = Counts(NOW_MS, None, [[NOW_MS // QUARTER_MS, 1, 3, 0, 0, 0, 0]], [])
    answers = [counts, None, counts]

    async def read_counts(_: ReadCounts) -> Counts:
        await asyncio.sleep(0)
        if (answer := answers.pop(0)) is None:
            raise TimeoutError
        return answer

    async def requests() -> None:
        day = Day(Lines().read, read_counts)
        assert await day.follow(NOW_MS)
        assert not any(await asyncio.gather(*(day.follow(NOW_MS) for _ in range(20))))
        assert column(day.document(3, NOW_MS), "entries", 1) == [3]
        assert await day.follow(NOW_MS)

    asyncio.run(requests())
