"""The work for a decision does not grow with the list, nor with the entries of its plate."""

import sys

import pytest

from tools.bench.decisions import LISTS, node_with, visit


def calls_of_a_visit(prepare):
    box = node_with(prepare)
    visit(box)
    calls = 0

    def note(*_):
        nonlocal calls
        calls += 1

    sys.setprofile(note)
    try:
        visit(box)
    finally:
        sys.setprofile(None)
    return calls


@pytest.mark.slow
@pytest.mark.parametrize("prepare", LISTS.values(), ids=LISTS)
def test_a_visit_makes_hardly_more_calls_than_with_one_ticket(prepare):
    assert calls_of_a_visit(prepare) < 1.1 * calls_of_a_visit(lambda _: None)
