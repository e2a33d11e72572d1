"""A flood of denials is shared within a budget, and still counted exactly."""

from parkingd.carpark.api.commands import AskToEnter, Leave
from parkingd.carpark.api.outcomes import Decision
from parkingd.protocol.context.denial_budget import BURST, REFILL_MS, SUMMARY_MS, DenialBudget
from parkingd.protocol.values.lines import COUNT, DENIAL_SUMMARY, LOCAL
from tests.support.scripted import Box, Stage


def deny(box: Box, gate: int, count: int) -> None:
    for _ in range(count):
        assert box.ask(AskToEnter("?", gate, None), Decision).reason


def shared_gates(box: Box) -> list[int | None]:
    return [line.gate for line in box.lines("denied") if LOCAL not in dict(line.detail)]


def summaries(box: Box) -> list[tuple[int | None, object]]:
    return [(line.gate, dict(line.detail)[COUNT]) for line in box.lines(DENIAL_SUMMARY)]


def test_a_flood_at_one_gate_is_summarized_and_leaves_the_budget_of_another_gate() -> None:
    stage = Stage()
    (a,) = stage.found("a", gates=2)
    deny(a, 1, BURST + 7)
    deny(a, 2, 1)
    stage.pass_ms(3_000)
    assert shared_gates(a) == [1] * BURST + [2]
    assert summaries(a) == [(1, 7)]


def test_unknown_gates_share_one_budget_and_a_leaving_node_writes_its_summary() -> None:
    (a,) = Stage().found("a", gates=2)
    for gate in range(3, BURST + 8):
        deny(a, gate, 1)
    a.submit(Leave())
    assert len(shared_gates(a)) == BURST
    assert summaries(a) == [(None, 5)]


def test_an_hour_of_flood_gives_a_bounded_number_of_lines_that_count_every_denial() -> None:
    budget, hour_ms = DenialBudget(), 3_600_000
    shared, counts = 0, []
    for now_ms in range(0, hour_ms, 500):
        shared += budget.spend(1, now_ms)
        counts += [count for _, count in budget.take_summaries(now_ms, is_final=False)]
    assert len(counts) in range(55, hour_ms // SUMMARY_MS + 1)
    counts += [count for _, count in budget.take_summaries(hour_ms, is_final=True)]
    assert shared == BURST + hour_ms // REFILL_MS - 1
    assert shared + sum(counts) == hour_ms // 500
