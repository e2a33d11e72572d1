"""The journal's part of the office: the search for plates, and the latest lines."""

from random import Random

import pytest

from parkingd.core.plates.normalization import REGION_MARK
from parkingd.core.plates.similarity import plate_distance
from parkingd.protocol.values.lines import Occurrence
from parkingd.protocol.values.past import FindPlates, Part, QuarterCounts, ReadLatest, TakePage
from parkingd.storage.history import office_lines
from parkingd.storage.history.journal_table import insert_lines
from tests.support.memory_history import MemoryHistory, instructions_of, run_steps
from tests.unit.storage.histories import MONDAY_MS, NOTHING_ERASED, all_counts, pull

HOUR_MS = 3_600_000


def car(seq: int, plate: str, gate: int = 1, type_: str = "denied", origin: int = 7) -> Occurrence:
    event = None if type_ == "denied" else seq
    at_ms, request = MONDAY_MS + seq * HOUR_MS, bytes([origin]) + seq.to_bytes(15)
    return Occurrence(seq, at_ms, type_, plate, gate, "a", origin, event, None, request)


def history_of(*lines: Occurrence) -> MemoryHistory:
    history = MemoryHistory.empty()
    for line in lines:
        insert_lines(history.connection, [line])
    return history


def found(
    history: MemoryHistory, text: str, limit: int = 100, since_ms: int = 0
) -> list[str | None]:
    return [it.plate for it in history.run(FindPlates(text, limit, since_ms)).lines]


def test_a_search_finds_exactly_the_plates_that_contain_the_text_or_are_similar() -> None:
    rng = Random(1)
    plates = sorted({"".join(rng.choices("A0O8B", k=rng.randint(3, 7))) for _ in range(300)})
    history = history_of(*(car(seq, plate) for seq, plate in enumerate(plates, 1)))
    for text in (it for it in plates[::4] if len(it) >= 4):
        expected = {it for it in plates if text in it or plate_distance(text, it) is not None}
        assert set(found(history, text, limit=300)) == expected


def test_newer_parts_do_not_displace_an_old_exact_match(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(office_lines, "BLOCK_LINES", 32)
    history = history_of(car(1, "LM48"), *(car(seq, f"LM48{seq}") for seq in range(2, 100)))
    assert found(history, "LM48", limit=2) == ["LM4899", "LM4898", "LM48"]
    assert "LM48" not in found(history, "LM48", since_ms=MONDAY_MS + 2 * HOUR_MS)


def test_a_quiet_gate_keeps_its_car_and_copies_count_like_own_lines() -> None:
    history = history_of(car(1, "QUIET", gate=2), *(car(seq, f"C{seq}") for seq in range(2, 40)))
    assert history.run(ReadLatest(0)).lines[-1].plate == "QUIET"
    pull(history, history_of(car(50, "COPY", origin=8)))
    assert history.run(ReadLatest(0)).lines[0].plate == "COPY"
    assert found(history, "COP") == ["COPY"]


def test_a_failed_barrier_is_known_by_the_request_of_its_car() -> None:
    admitted = car(1, "A1", type_="admitted")
    failure = admitted._replace(seq=2, type="barrier_failed", event=None)
    latest = history_of(admitted, failure).run(ReadLatest(0))
    assert [it.request.hex() for it in latest.lines] == [
        it.request.hex() for it in latest.barrier_lines
    ]


def test_a_gate_keeps_its_last_car_however_many_lines_follow(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(office_lines, "BLOCK_LINES", 8)
    busy = (car(seq, f"C{seq}") for seq in range(2, 100))
    lines = history_of(car(1, "QUIET", gate=2), *busy).run(ReadLatest(0)).lines
    expected = [f"C{seq}" for seq in range(99, 99 - office_lines.KEPT, -1)]
    assert [it.plate for it in lines] == [*expected, "QUIET"]


def test_a_plate_with_a_region_is_found_by_each_kind_of_match() -> None:
    key = f"KAPI314{REGION_MARK}DE"
    history = history_of(car(1, key))
    for text in ("KAPI314", "PI31", "XAPI314", "KAPI3I", "KAP314"):
        assert found(history, text) == [key]
    assert found(history, "DE") == []


def test_a_search_returns_the_most_recent_plates_whatever_the_order_of_the_lines(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(office_lines, "BLOCK_LINES", 4)
    rng = Random(2)
    hours = rng.sample(range(500), 60)
    lines = [
        car(seq, f"AB{rng.randrange(30)}")._replace(at_ms=MONDAY_MS + hour * HOUR_MS)
        for seq, hour in enumerate(hours, 1)
    ]
    newest_first = dict.fromkeys(it.plate for it in sorted(lines, key=lambda it: -it.at_ms))
    assert found(history_of(*lines), "AB", limit=9) == list(newest_first)[:10]


def test_the_latest_cars_do_not_wait_until_an_import_is_counted() -> None:
    rows = (car(seq, f"C{seq}", type_="entered") for seq in range(1, 601))
    history = history_of(*(it._replace(at_ms=MONDAY_MS + it.seq) for it in rows))
    first = history.run(ReadLatest(0))
    assert (first.lines[0].plate, first.counts) == ("C600", [])
    assert [it.entries for it in history.run(ReadLatest(0)).counts] == [600]


def first_read(history: MemoryHistory, hour: int) -> list[Occurrence]:
    """What the first read after a start finds, if the lines from this hour on are recent."""
    latest = office_lines.LatestLines(history.connection)
    lines, barrier_lines = run_steps(latest.read(MONDAY_MS + hour * HOUR_MS))
    return [*lines, *barrier_lines]


def test_the_first_page_does_not_read_old_lines() -> None:
    def cost(old_lines: int) -> int:
        old = (car(seq, f"C{seq}")._replace(at_ms=MONDAY_MS + seq) for seq in range(1, old_lines))
        history = history_of(*old, *(car(seq, f"C{seq}") for seq in range(900, 930)))
        all_counts(history)
        return instructions_of(history, lambda: history.run(ReadLatest(MONDAY_MS + 934 * HOUR_MS)))

    assert cost(900) == cost(9)


@pytest.mark.parametrize("state", ["counted", "uncounted", "copied", "pushed"])
def test_the_first_page_has_the_last_cars_of_a_gate_that_has_been_quiet_for_weeks(
    state: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(office_lines, "BLOCK_LINES", 4)
    quiet = [car(seq, f"Q{seq}", gate=2) for seq in range(1, 21)]
    lines = [*quiet, *(car(seq, f"C{seq}") for seq in range(500, 530))]
    history = history_of(*lines) if state.endswith("counted") else MemoryHistory.empty()
    if state == "counted":
        all_counts(history)
    elif state == "copied":
        pull(history, history_of(*lines))
    elif state == "pushed":  # These copies are stored without being counted.
        pushed = tuple(it._replace(event=-it.seq) for it in lines)
        history.run(TakePage((Part(0, QuarterCounts(), pushed, None),), 0, NOTHING_ERASED))
    expected = [it.plate for it in (*quiet[-office_lines.KEPT :], *lines[-office_lines.KEPT :])]
    assert [it.plate for it in first_read(history, 505)] == expected[::-1]


def test_the_last_car_of_a_quiet_gate_has_its_failed_opening_of_the_next_quarter() -> None:
    admitted = car(1, "A1", type_="admitted")._replace(at_ms=MONDAY_MS + HOUR_MS - 1)
    failure = admitted._replace(seq=2, at_ms=MONDAY_MS + HOUR_MS, type="barrier_failed", event=None)
    history = history_of(admitted, failure)
    all_counts(history)
    assert [it.type for it in first_read(history, 500)] == ["admitted", "barrier_failed"]


def test_the_first_page_has_yesterdays_changes_behind_many_cars() -> None:
    change = car(1, "A1", type_="listed")._replace(gate=None, detail=(("by", "ann"),))
    cars = (car(seq, f"C{seq}")._replace(at_ms=MONDAY_MS + 20 * HOUR_MS) for seq in range(2, 40))
    history = history_of(change, *cars)
    all_counts(history)
    assert history.run(ReadLatest(MONDAY_MS + 24 * HOUR_MS)).lines[-1].type == "listed"


def test_older_lines_that_are_not_counted_yet_do_not_displace_the_last_car_of_a_gate() -> None:
    history = history_of(car(90, "LAST"))
    all_counts(history)
    older = (car(seq, f"C{seq}", origin=8)._replace(event=-seq) for seq in range(1, 21))
    history.run(TakePage((Part(0, QuarterCounts(), tuple(older), None),), 0, NOTHING_ERASED))
    assert first_read(history, 500)[0].plate == "LAST"
