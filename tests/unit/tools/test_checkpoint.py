"""A scripted cluster that is copied from a checkpoint behaves like one that was founded."""

import pytest

from tests.support.scripted import Stage
from tests.support.watching import ask_in, status


def history(admission):
    stage = Stage()
    a, b, c = boxes = stage.found("a", "b", "c", admission=admission)
    a.track("KA1")
    c.kill()
    for gate in range(1, 5):
        ask_in(b, f"CAR{gate}" * 2, gate)
    stage.pass_ms(4_000)
    c.start(knows=["a"])
    stage.pass_ms(2_000)
    return [(status(it), it.sent, it.replies, it.journal, it.notices) for it in boxes]


@pytest.mark.parametrize("admission", ["local", "strong"])
def test_each_copy_has_the_history_of_a_founded_cluster(admission, monkeypatch):
    assert not Stage.uses_checkpoints, "a test that patches code founds its own cluster"
    founded = history(admission)
    monkeypatch.setattr(Stage, "uses_checkpoints", True)
    assert history(admission) == founded
    monkeypatch.delattr(Stage, "_found")
    assert history(admission) == founded
