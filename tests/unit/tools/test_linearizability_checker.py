"""The linearizability checker accepts valid histories and rejects others."""

import random

import pytest

from tests.system.strong.linear import Operation, after, first_wrong

A_IN = Operation("enter", "A", "admitted", 1, 4)


@pytest.mark.parametrize(
    "history",
    [
        [A_IN, Operation("enter", "B", "full", 2, 3)],
        [A_IN, Operation("where", "A", False, 2, 5), Operation("where", "A", True, 6, 7)],
        [A_IN, Operation("exit", "A", None, 5, 0), Operation("enter", "B", "admitted", 8, 9)],
        [A_IN, Operation("exit", "A", None, 5, 0), Operation("enter", "B", "full", 8, 9)],
    ],
)
def test_a_linearizable_history_is_accepted(history: list[Operation]) -> None:
    assert first_wrong(history, 1) is None


@pytest.mark.parametrize(
    "wrong_reply",
    [
        Operation("enter", "B", "admitted", 2, 9),  # Two cars in one space.
        Operation("where", "A", False, 5, 6),  # Stale.
        Operation("count", "", 2, 5, 6),
        Operation("exit", "A", "none", 5, 6),
        Operation("enter", "A", "full", 5, 6),
    ],
)
def test_a_history_that_is_not_linearizable_is_rejected(wrong_reply: Operation) -> None:
    assert first_wrong([A_IN, wrong_reply], 1) == wrong_reply


def test_reads_must_be_monotonic() -> None:
    first, second = Operation("where", "A", True, 2, 3), Operation("where", "A", False, 4, 5)
    history = [A_IN._replace(responded=9), first, second]
    assert first_wrong(history, 1) == second


@pytest.mark.parametrize("seed", range(5))
def test_a_generated_history_is_accepted_until_one_reply_is_changed(seed: int) -> None:
    """Eight clients at once."""
    rng = random.Random(seed)
    inside: frozenset[str] = frozenset()
    history = []
    for moment in range(0, 4_000, 10):
        plate = rng.choice("ABCDEFG")
        asked, responded = moment - rng.randrange(40), moment + rng.randrange(1, 40)
        wishes = [Operation(*each, asked, responded) for each in answers(plate)]
        rng.shuffle(wishes)
        right = next(wish for wish in wishes if after(inside, wish, 4) is not None)
        history.append(right)
        inside = after(inside, right, 4) or frozenset()
    assert first_wrong(history, 4) is None
    wrong_reply = Operation("count", "", 5, 4_100, 4_101)
    assert first_wrong([*history, wrong_reply], 4) == wrong_reply


def answers(plate: str) -> list[tuple[str, str, object]]:
    """Every possible reply about this plate."""
    return [
        *(("enter", plate, answer) for answer in ("admitted", "full", "already_inside")),
        *(("exit", plate, answer) for answer in ("exact", "none")),
        *(("where", plate, answer) for answer in (True, False)),
        *(("count", "", number) for number in range(5)),
    ]
