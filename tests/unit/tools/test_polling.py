"""The polling helper with which all other tests wait."""

import asyncio

import pytest

from tests.support.polling import until, until_async


def test_the_first_true_value_is_returned() -> None:
    assert until(iter([None, 0, "there", "later"]).__next__) == "there"
    assert asyncio.run(until_async(iter([None, 0, "there", "later"]).__next__)) == "there"


def test_the_failure_at_the_deadline_describes_the_last_state() -> None:
    polls: list[None] = []
    with pytest.raises(AssertionError) as failure:
        until(lambda: polls.append(None), lambda: f"{len(polls)} polls", 0.01)
    assert str(failure.value) == f"not within 0.01 s: {len(polls)} polls"
    with pytest.raises(AssertionError, match=r"not within 0\.01 s: a reply"):
        asyncio.run(until_async(lambda: False, "a reply", 0.01))
