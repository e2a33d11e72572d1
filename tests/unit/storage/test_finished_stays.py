"""The finished stays change no report, and spare it the replay of their lines."""

from itertools import count
from random import Random

import pytest

from parkingd.core.events.erased import erased_key
from parkingd.protocol.api.effects import Persist
from parkingd.protocol.history.past.stay_times import WINDOW_MS, StayTimes
from parkingd.protocol.values.lines import ErasedLines, MovedLines, Occurrence
from parkingd.protocol.values.past import CarInside, GroupUsages, ReadGroupUsage
from parkingd.storage.history import finished_stays, group_lines
from parkingd.storage.history.journal_table import greatest_seq
from tests.support.memory_history import MemoryHistory, instructions_of, run_steps
from tests.unit.storage.histories import DAY_MS, MONDAY_MS, history_of, line, pull, write

HOUR_MS = 3_600_000
PLATES = ("AAA111", "AAA117", "CCC333", "KKK444", "MMM777", "XXX999", "YYY222", "WWW555")


@pytest.fixture(autouse=True)
def short_pages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(finished_stays, "PAGE_LINES", 2)
    monkeypatch.setattr(finished_stays, "LINES_LEFT", 0)
    monkeypatch.setattr(finished_stays, "SEQS_READ_MAX", 5)
    monkeypatch.setattr(finished_stays, "WINDOWS_READ_MAX", 3)


def stay(plate: str, came_ms: int, left_ms: int, group: str = "acme") -> list[Occurrence]:
    stay_s = (left_ms - came_ms) // 1_000
    entry = line(came_ms, "entered", plate, group=group)
    return [entry, line(left_ms, "exited", plate, group=group, stay_s=stay_s)]


def report(
    history: MemoryHistory, since_ms: int, until_ms: int, **inside: CarInside
) -> GroupUsages:
    return history.run(ReadGroupUsage(MONDAY_MS + since_ms, MONDAY_MS + until_ms, inside))


def replayed(
    history: MemoryHistory, since_ms: int, until_ms: int, **inside: CarInside
) -> GroupUsages:
    """The report of a copy of this history that replays every line."""
    copy = MemoryHistory.empty()
    history.connection.backup(copy.connection)
    finished_stays.discard(copy.connection)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(finished_stays, "LINES_LEFT", 10**9)
        return report(copy, since_ms, until_ms, **inside)


def replayed_lines(history: MemoryHistory) -> int:
    return history.connection.execute("SELECT count(*) FROM replayed_line").fetchone()[0]


def random_visit(rng: Random, now_ms: int) -> list[Occurrence]:
    """The lines of a visit that has ended by this time. Some are late, or unusual."""
    plate, group = rng.choice(PLATES), rng.choice(("", "acme", "Acme", "staff"))
    left_ms = now_ms - rng.choice((0, 0, 0, 0, rng.randrange(4 * DAY_MS)))
    came_ms = left_ms - rng.choice((1, rng.randrange(9 * HOUR_MS), rng.randrange(3 * DAY_MS)))
    entry, exit_ = stay(plate, came_ms, left_ms, group)
    correction = {"was": plate, "after_ms": 7, "group": "staff"}
    restored = line(left_ms, "redated", plate, what="entry")
    unusual = [
        [entry],
        [exit_],
        [exit_, entry],
        [entry, line(left_ms, "unmatched_exit", plate[:-1])],
        [entry, line(left_ms, "removed", plate)],
        [entry, line(came_ms, "entry_withdrawn", plate, group=group)],
        [entry, exit_, line(left_ms, "exit_withdrawn", plate, group=group), restored],
        [entry, exit_, line(came_ms + 7, "corrected", rng.choice(PLATES), **correction)],
        [entry, exit_, exit_],
        [entry._replace(detail=()), exit_],
    ]
    return rng.choice(unusual) if rng.random() < 0.3 else [entry, exit_]


@pytest.mark.parametrize("seed", range(6))
def test_a_report_is_that_of_a_replay_of_all_lines(seed: int) -> None:
    rng, history, member = Random(seed), MemoryHistory.empty(), MemoryHistory.empty()
    numbers, days, has_finished = count(1), rng.choice((3, 9, 99)), False
    for now_ms in range(8 * DAY_MS, 24 * DAY_MS, 4 * HOUR_MS):
        for it in random_visit(rng, now_ms + rng.choice((0, rng.randrange(HOUR_MS)))):
            target = member if rng.random() < 0.1 else history
            write(target, it._replace(event=next(numbers), replica=1 + (target is member)))
        before_ms, last = MONDAY_MS + now_ms - days * DAY_MS, greatest_seq(history.connection)
        if rng.random() < 0.3:
            pull(history, member, before_ms)
        if rng.random() < 0.05:
            history.apply(Persist(journal_moved=(MovedLines(last - 4, last, 1, -HOUR_MS),)))
        history.apply(Persist(journal_before=before_ms))
        if rng.random() < 0.4:
            since_ms = rng.randrange(0, now_ms, rng.choice((1, HOUR_MS)))
            period = since_ms, rng.choice((now_ms, rng.randrange(since_ms, now_ms) + 1))
            inside = {rng.choice(PLATES) + "0": CarInside(MONDAY_MS + now_ms - DAY_MS, "acme")}
            assert report(history, *period, **inside) == replayed(history, *period, **inside)
            has_finished |= bool(
                history.connection.execute("SELECT 1 FROM finished_times").fetchone()
            )
    assert has_finished


@pytest.mark.parametrize("seed", range(20))
def test_the_times_give_the_hours_and_the_peak_of_any_period(seed: int) -> None:
    rng, times, unit_ms = Random(seed), StayTimes(), WINDOW_MS // 4
    stays = [sorted(rng.sample(range(30), 2)) for _ in range(rng.choice((2, 40)))]
    for came, left in stays:
        times.add_stay(came * unit_ms, left * unit_ms)
    since, until = sorted(rng.sample(range(30), 2))
    cars = [sum(came <= at < left for came, left in stays) for at in range(since, until)]
    usage = run_steps(times.usage(since * unit_ms, until * unit_ms))
    assert usage == (sum(cars) * unit_ms, max(cars))


def test_a_report_does_not_read_the_lines_of_finished_stays() -> None:
    def cost(cars: int) -> int:
        history = history_of(*(it for at in range(cars) for it in stay(f"P{at}", at, HOUR_MS + at)))
        assert report(history, 0, DAY_MS).groups == [("acme", cars, cars * HOUR_MS, cars, 0, 0, 0)]
        return instructions_of(history, lambda: report(history, 0, DAY_MS))

    assert cost(100) == cost(10)


def test_the_upkeep_finishes_stays_and_only_a_line_within_one_discards_it() -> None:
    history = history_of(*stay("AAA111", HOUR_MS, 3 * HOUR_MS))
    history.apply(Persist(journal_before=0))
    history.connection.execute("UPDATE finished_times SET name = 'kept'")
    write(history, *stay("AAA111", 0, 1_000), *stay("AAA111", 4 * HOUR_MS, 5 * HOUR_MS))
    assert [it.group for it in report(history, 0, DAY_MS).groups] == ["acme", "kept"]
    write(history, line(2 * HOUR_MS, "entered", "AAA111", group="acme"))
    assert report(history, 0, DAY_MS).groups == [("acme", 4, 2 * HOUR_MS + 1_000, 1, 0, 0, 1)]


def test_an_erased_stay_stays_finished() -> None:
    history = history_of(*stay("AAA111", 0, HOUR_MS))
    before = report(history, 0, DAY_MS)
    history.apply(Persist(journal_erased=(ErasedLines(9, ((erased_key("AAA111"), 2**50),)),)))
    assert (report(history, 0, DAY_MS), replayed_lines(history)) == (before, 0)


def test_a_stay_that_another_version_finds_to_be_a_repeat_no_longer_counts() -> None:
    history = history_of(*stay("AAA111", 0, HOUR_MS))
    assert report(history, 0, DAY_MS).groups
    history.connection.execute(
        "UPDATE journal SET detail = json_set(detail, '$.verdict', '0 0 -1 0')"
    )
    assert report(history, 0, DAY_MS).groups == []


def test_a_stay_that_finishes_while_its_time_is_added_to_the_totals_is_not_lost() -> None:
    history = history_of(*stay("AAA111", 0, HOUR_MS), *stay("XXX999", 9 * DAY_MS, 10 * DAY_MS))
    report(history, 0, DAY_MS)
    adding = group_lines.add_to_totals(history.connection, MONDAY_MS)
    next(adding)
    write(history, *stay("CCC333", 2 * HOUR_MS, 3 * HOUR_MS))
    before = report(history, 0, DAY_MS)
    run_steps(adding)
    assert report(history, 0, DAY_MS) == before


def test_a_report_that_another_one_overtakes_counts_each_stay_once() -> None:
    entry, exit_ = stay("AAA111", 1, HOUR_MS + 1)
    history = history_of(line(0, "denied", "B1"), entry)
    report(history, 0, DAY_MS)
    slow = history.answer(ReadGroupUsage(MONDAY_MS, MONDAY_MS + DAY_MS, {}))
    next(slow)
    write(history, exit_, line(HOUR_MS + 2, "denied", "B1"))
    expected = report(history, 0, DAY_MS)
    assert run_steps(slow) == expected


def test_a_closed_quarter_that_has_all_its_lines_lacks_nothing() -> None:
    history = history_of(*stay("AAA111", 0, 1_000))
    whole = report(history, 0, DAY_MS)
    history.connection.execute("UPDATE quarter SET is_closed = 1")
    assert report(history, 0, DAY_MS) == whole
    history.connection.execute("DELETE FROM journal WHERE seq = 1")  # As version 0.8.0 expires it.
    assert report(history, 0, DAY_MS).missing_ms


@pytest.mark.parametrize(("ahead_ms", "hours"), [(HOUR_MS - 2, 0), (0, 1)])
def test_a_withdrawal_takes_back_only_the_exit_of_its_own_time(ahead_ms: int, hours: int) -> None:
    entry = line(0, "entered", "AAA111")
    exit_ = line(HOUR_MS, "exited", "AAA111", stay_s=3_600, ahead_ms=HOUR_MS)
    withdrawal = line(HOUR_MS + 2, "exit_withdrawn", "AAA111", ahead_ms=ahead_ms)
    (usage,) = report(history_of(entry, exit_, withdrawal), 0, DAY_MS).groups
    assert usage.parked_ms == hours * HOUR_MS


def test_the_newest_stays_are_not_finished(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(finished_stays, "LINES_LEFT", 2)
    history = history_of(*stay("AAA111", 0, 1_000), *stay("CCC333", 2_000, 3_000, "staff"))
    report(history, 0, DAY_MS)
    assert history.connection.execute("SELECT name FROM finished_times").fetchall() == [("acme",)]


def test_a_stay_whose_times_are_shared_with_other_lines_is_not_finished() -> None:
    lines = [
        *stay("AAA111", 0, 1_000),
        *stay("AAA111", 1_000, 2_000),
        *stay("AAA111", 2_000, 3_000),
    ]
    history = history_of(*(it._replace(event=number) for number, it in enumerate(lines, 1)))
    report(history, 0, DAY_MS)
    assert replayed_lines(history) == 6


def test_an_entry_that_arrives_after_its_exit_was_added_to_the_totals_counts() -> None:
    entry, exit_ = stay("AAA111", 0, HOUR_MS)
    history = history_of(exit_, line(9 * DAY_MS, "denied", "B1"))
    history.run_counts(0)
    run_steps(group_lines.add_to_totals(history.connection, MONDAY_MS))
    pull(history, history_of(entry, line(1, "denied", "B2")))
    assert report(history, 0, DAY_MS) == replayed(history, 0, DAY_MS)
