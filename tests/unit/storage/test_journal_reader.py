"""Journal reads: from memory, from disk, and by long polling."""

import asyncio
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import pytest

from parkingd.core.time.ids import REPLICA_MAX
from parkingd.formats.documents.document_values import rfc3339
from parkingd.formats.documents.time_corrections import corrected_events
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.api.outcome import ErrorCode, Failure
from parkingd.protocol.values.lines import MovedLines, Occurrence
from parkingd.storage.ephemeral_store import EphemeralStore
from parkingd.storage.history import journal
from parkingd.storage.history.journal import line_document
from tests.unit.storage.journal_harness import (
    RING,
    WALL_MS,
    Harness,
    line,
    on_disk,
    small_ring,  # noqa: F401 - a fixture
)


def in_memory(act: Callable[[Harness], Coroutine[None, None, None]]) -> None:
    async def whole() -> None:
        await act(Harness(EphemeralStore(lambda fact: None)))

    asyncio.run(whole())


FILTERS: list[dict[str, Any]] = [
    {},
    {"limit": 1},
    {"limit": 9},
    {"types": ("exited",)},
    {"plate": "CAR2", "limit": 3},
    {"since_ms": WALL_MS + 11, "until_ms": WALL_MS + 37},
    {"types": ("denied",)},
]


def test_reads_from_disk_and_memory_match_a_full_scan(tmp_path: Path) -> None:
    lines = [line(seq) for seq in range(1, 41)]

    def expected(after: int, limit: int = 1_000, **asked: Any) -> list[int]:
        types, plate = asked.get("types", ()), asked.get("plate")
        low, high = asked.get("since_ms", 0), asked.get("until_ms", 2**60)
        return [
            each.seq
            for each in lines
            if each.seq > after and low <= each.at_ms < high
            if not types or each.type in types
            if plate in (None, each.plate)
        ][:limit]

    async def act(harness: Harness) -> None:
        for start in range(0, 40, 4):
            harness.append(*lines[start : start + 4])
        for after in (0, 6, 23, 24, 25, 39, 40):
            for asked in FILTERS:
                found, next_, missed = await harness.read(after, **asked)
                assert found == expected(after, **asked), (after, asked)
                is_cut = len(found) == asked.get("limit")
                assert next_ == (found[-1] if is_cut else 40)
                assert missed == 0

    on_disk(tmp_path / "n", act)


def test_a_long_poll_returns_at_the_first_matching_line(
    tmp_path: Path,
) -> None:
    async def act(harness: Harness) -> None:
        harness.append(line(1))
        new = harness.ask(None, wait_s=30)
        exits = harness.ask(1, wait_s=30, types=("exited",))
        assert (harness.reader.waiting, harness.answers) == (2, {})
        harness.append(line(2))
        assert harness.answers.keys() == {new}
        harness.append(line(3), line(4))
        assert harness.answers.keys() == {new, exits}
        found = await harness.answer(exits)
        assert [item["seq"] for item in found["items"]] == [3]
        assert (found["next"], found["last"]) == (4, 4)
        assert harness.reader.waiting == 0

    on_disk(tmp_path / "n", act)


def test_a_long_poll_that_times_out_reports_how_far_it_scanned() -> None:
    async def act(harness: Harness) -> None:
        harness.append(line(1))
        handle = harness.ask(0, wait_s=1, types=("denied",))
        harness.append(line(2))
        assert not harness.answers
        answer = {"items": [], "next": 2, "missed": 0, "last": 2, "journal": "0a"}
        assert await harness.answer(handle) == answer | {"cursor": f"0a-{WALL_MS}-2"}

    in_memory(act)


def test_a_reader_that_fell_behind_learns_how_many_lines_it_missed(tmp_path: Path) -> None:
    async def act(harness: Harness) -> None:
        harness.append(*(line(seq) for seq in range(1, 31)))
        harness.reader.expire(WALL_MS + 11)
        harness.store.submit(Persist(journal_before=WALL_MS + 11, token=2))
        assert await harness.read(4, limit=2) == ([11, 12], 12, 6)
        assert await harness.read(10, limit=2) == ([11, 12], 12, 0)
        harness.reader.expire(WALL_MS + 99)
        harness.store.submit(Persist(journal_before=WALL_MS + 99, token=3))
        assert await harness.read(4) == ([], 30, 26)
        assert await harness.read(30) == ([], 30, 0)

    on_disk(tmp_path / "n", act)


def test_a_line_keeps_its_published_time_and_carries_the_corrected_time() -> None:
    async def act(harness: Harness) -> None:
        harness.append(line(1), line(2))
        harness.reader.correct_times((MovedLines(1, 1, 0, 3_600_000),))
        answer = await harness.answer(harness.ask(0))
        reported = [line_document(line(1)), line_document(line(2))]
        assert (answer["items"], answer["moved"]) == (reported, [[1, 3_600_000]])
        times = [item["time"] for item in corrected_events(answer)]
        assert times == [rfc3339(line(1).at_ms + 3_600_000), rfc3339(line(2).at_ms)]
        answer = await harness.answer(harness.ask(0, since_ms=line(1).at_ms + 3_600_000))
        assert [item["seq"] for item in answer["items"]] == [1]

    in_memory(act)


def test_an_ephemeral_node_misses_the_lines_evicted_from_memory() -> None:
    async def act(harness: Harness) -> None:
        harness.append(*(line(seq) for seq in range(1, 31)))
        found, next_, missed = await harness.read(4)
        assert (found, next_, missed) == (list(range(15, 31)), 30, 10)

    in_memory(act)


def test_an_expired_line_is_not_returned_wherever_it_is_in_memory() -> None:
    async def act(harness: Harness) -> None:
        harness.append(line(1), line(2), Occurrence(3, 5, "entered"), line(4))
        harness.reader.expire(WALL_MS + 2)
        assert (await harness.read(0))[0] == [2, 4]

    in_memory(act)


def test_after_a_restart_reading_continues_from_disk(tmp_path: Path) -> None:
    async def before(harness: Harness) -> None:
        harness.append(*(line(seq) for seq in range(1, 6)))

    async def after(harness: Harness) -> None:
        assert await harness.read(None) == ([], 5, 0)
        harness.append(line(6))
        assert await harness.read(3) == ([4, 5, 6], 6, 0)

    on_disk(tmp_path / "n", before)
    on_disk(tmp_path / "n", after)


def test_reading_restarts_from_the_first_line_after_the_numbers_were_reset() -> None:
    async def act(harness: Harness) -> None:
        harness.append(line(1))
        found = await harness.answer(harness.ask(900, wait_s=30))
        assert found.pop("holes") == [{"seq": 1, "reason": "other_node"}]
        assert found.pop("cursor") == f"0a-{WALL_MS}-1"
        assert found == {"items": [], "next": 0, "missed": 0, "last": 1, "journal": "0a"}

    in_memory(act)


def test_waiting_readers_are_bounded_and_all_get_a_reply_on_close(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(journal, "WAITING_MAX", 3)

    async def act(harness: Harness) -> None:
        handles = [harness.ask(None, wait_s=30) for _ in range(4)]
        refused = harness.answers[handles[3]]
        assert isinstance(refused, Failure)
        assert refused.code == ErrorCode.OVERLOADED
        harness.reader.close()
        assert harness.answers.keys() == set(handles)
        assert harness.reader.waiting == 0

    in_memory(act)


def test_an_event_document_contains_only_the_fields_that_are_set() -> None:
    assert line_document(Occurrence(1, 0, "overbooking_ended")) == {
        "seq": 1,
        "time": "1970-01-01T00:00:00.000Z",
        "type": "overbooking_ended",
    }
    whole = Occurrence(
        *(7, 86_399_999, "exited", "KA1", 2, "gary", REPLICA_MAX, 9, "why", bytes(16)),
        (("matched", "exact"), ("stay_s", None), ("claims", ("a", "b"))),
    )
    assert line_document(whole) == {
        "seq": 7,
        "time": "1970-01-01T23:59:59.999Z",
        "type": "exited",
        "plate": "KA1",
        "gate": 2,
        "member": "gary",
        "replica": "f" * 16,
        "dot": ["f" * 16, 9],
        "reason": "why",
        "request": "0" * 32,
        "matched": "exact",
        "claims": ("a", "b"),
    }


def test_without_a_disk_the_journal_begins_with_the_oldest_line_in_memory() -> None:
    async def act() -> None:
        harness = Harness(EphemeralStore(on_fact=lambda _: None))
        harness.reader.publish([line(seq) for seq in range(1, RING + 5)])
        found = await harness.answer(harness.ask(0, since_ms=line(4).at_ms))
        assert found["known_since"] == line_document(line(5))["time"]
        assert "known_since" not in await harness.answer(harness.ask(0, since_ms=line(5).at_ms))

    asyncio.run(act())
