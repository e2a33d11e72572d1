"""Worlds: the options that each one sets, and that seeds without worlds are unaffected."""

from __future__ import annotations

import pytest

from tests.sim import __main__ as command
from tests.sim import faults, options, worlds
from tests.sim.run import UNSAFE


def test_a_seed_without_worlds_keeps_its_base_options(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(worlds, "PASSED", frozenset())
    for seed in range(30):
        assert worlds.draw(seed) == options.draw(seed)


def test_a_passed_world_is_drawn_in_a_third_of_the_seeds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(worlds, "PASSED", frozenset({"lots"}))
    drawn = [worlds.draw(seed) for seed in range(600)]
    assert 140 < sum(1 for one in drawn if one.lots) < 260


def test_the_command_accepts_every_world_and_rejects_an_unknown_one(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert command.worlds_of(",".join(worlds.WORLDS)) == tuple(worlds.WORLDS)
    monkeypatch.setattr("sys.argv", ["tests.sim", "--world", "lots,atlantis"])
    with pytest.raises(SystemExit, match="2"):
        command.main()
    assert "unknown world 'atlantis'; choose from rush, " in capsys.readouterr().err


def test_planted_faults_name_only_worlds_that_exist() -> None:
    assert {name for names in faults.SHOWN_IN.values() for name in names} <= worlds.WORLDS.keys()


def test_the_world_lots_assigns_every_node_to_one_of_two_or_three_groups() -> None:
    drawn = [worlds.draw(seed, ("lots",)) for seed in range(50)]
    apart = [one for one in drawn if one.lots]
    assert len(apart) > 40
    for one in apart:
        assert len(one.lots) == one.nodes
        assert set(one.lots) in ({0, 1}, {0, 1, 2})
        assert one.apart_ms >= 20_000


def test_the_world_batches_submits_several_tracks_together() -> None:
    result = command.Task(5, None, ("batches",)).play()
    assert result.code == 0, result.text
    assert dict(result.figures)["batched"] > 0


@pytest.mark.parametrize(
    "plant",
    [
        "no-timeout-for-a-hung-disk",
        "exit-marks-lost-in-a-merge",
        "imports-stamped-with-the-current-time",
        "clone-taken-for-a-restart",
        "occupancy-summed-by-type",
    ],
)
def test_a_fault_that_needs_a_world_is_caught(plant: str) -> None:
    """Nearly every seed catches each of these; `.ci/search` plants all faults, in more seeds."""
    tasks = [command.Task(seed, plant, faults.SHOWN_IN[plant]) for seed in range(10)]
    assert any(task.play().code == UNSAFE for task in tasks)
