"""Cursors and `wait --for synced` follow the published lines, not the record."""

import pytest

from parkingd.carpark.api.commands import WaitFor
from parkingd.carpark.api.list_arguments import Condition
from parkingd.protocol.api.facts import StorageFailed
from tests.support.scripted import Stage

SYNCED = WaitFor((Condition("synced", 1, False),))


@pytest.fixture
def pair():
    """Two nodes. The disk of the second commits only when it is told to."""
    a, b = Stage().found("a", "b")
    b.commits = False
    return a, b


def test_a_checkpoint_has_an_event_only_once_its_line_is_published(pair):
    a, b = pair
    (origin, first), _ = a.track("KA1"), a.track("KA2")
    assert b.node.state.inside == 2
    assert b.node.published(b.now).vector[origin] == first - 1
    b.persist()
    published = b.node.published(b.now)
    assert (published.seq, published.vector[origin]) == (b.journal[-1].seq, first + 1)


def test_synced_waits_for_the_lines_that_were_due_and_for_no_later_ones(pair):
    a, b = pair
    a.track("KA1")
    waiting = b.submit(SYNCED)
    assert b.answer(waiting) is None
    facts = list(b.disk.commit_next())
    a.track("KA2")
    for fact in facts:
        b.observe(fact)
    assert b.answer(waiting).met
    assert [it.plate for it in b.lines("entered")] == ["KA1"]


def test_synced_does_not_wait_for_a_failing_disk(pair):
    a, b = pair
    a.track("KA1")
    waiting = b.submit(SYNCED)
    b.observe(StorageFailed("the disk is full"))
    b.stage.pass_ms(100)
    assert b.answer(waiting).met
