"""Which seeds the simulator's command plays."""

from dataclasses import replace

import pytest

from tests.sim import __main__ as command
from tests.sim.corpus import CAUGHT_BY, ONCE_FAILED
from tests.sim.faults.plants import PLANTS
from tests.sim.options import Tier
from tests.sim.run import CRASHED, PASSED, UNSAFE, Result
from tests.sim.tiers import names_in


def test_the_command_accepts_a_seed_range_and_rejects_an_invalid_one(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert command.seeds_of("17:20") == range(17, 20)
    assert command.seeds_of("1000") == range(1000)
    for text in ("", "5:", "a:b", "5:5", "7:3", "0"):
        monkeypatch.setattr("sys.argv", ["tests.sim", "--seeds", text])
        with pytest.raises(SystemExit, match="2"):
            command.main()
        assert "is not FIRST:END" in capsys.readouterr().err


class Player:
    """Replaces the simulator: records each task, and fails the seeds in `failing`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._monkeypatch = monkeypatch
        self.tasks: list[command.Task] = []
        self.failing: set[int] = set()
        monkeypatch.setattr(command.Task, "play", lambda task, *_, **__: self._play(task))

    def _play(self, task: command.Task) -> Result:
        self.tasks.append(task)
        passed = Result(task.seed, PASSED, "passed", (), {}, 1, 1, 1, 1, ())
        is_failing = task.seed in self.failing
        return replace(passed, code=UNSAFE, text='P5: "two" owners') if is_failing else passed

    def main(self, *words: str) -> int:
        self._monkeypatch.setattr("sys.argv", ["tests.sim", *words])
        return command.main()


@pytest.fixture
def player(monkeypatch: pytest.MonkeyPatch) -> Player:
    return Player(monkeypatch)


def test_the_command_plays_every_seed_of_the_corpus(player: Player) -> None:
    assert player.main("--corpus") == 0
    assert player.tasks == [command.Task(*it) for it in ONCE_FAILED]


def test_the_gate_plays_every_world_and_every_kind_of_fault_in_each_tier(player: Player) -> None:
    assert player.main("--gate") == 0
    assert {task.tier for task in player.tasks} == {*Tier, command.STRONG}
    for tier in Tier:
        drawn = [task.options for task in player.tasks if task.tier == tier]
        assert {name for it in drawn for name in it.worlds + it.kinds} == set(names_in(tier))


def test_the_search_names_each_failure_and_continues(player: Player, capsys) -> None:
    player.failing = {1}
    assert player.main("--seeds", "4", "--world", "lots", "--keep-going") == UNSAFE
    assert [task.seed for task in player.tasks] == [0, 1, 2, 3]
    assert "--tier site --seed 1 --world lots: 129 P5" in capsys.readouterr().out


def test_a_fault_outside_the_tier_is_refused(player: Player, capsys) -> None:
    with pytest.raises(SystemExit, match="2"):
        player.main("--tier", "exact", "--world", "past,crashes")
    assert "the tier exact has no 'crashes'" in capsys.readouterr().err


def test_every_planted_fault_has_a_seed_whose_worlds_exist() -> None:
    assert CAUGHT_BY.keys() == PLANTS.keys()
    for tier, _, *worlds in (*CAUGHT_BY.values(), *ONCE_FAILED):
        assert {name for it in worlds for name in it.split(",")} <= set(names_in(Tier(tier)))


def test_a_seed_that_fails_anyway_does_not_catch_a_planted_fault(player: Player) -> None:
    player.failing = {1}
    assert player.main("--plant", "late-failover", "--seeds", "3") == 1


def test_a_failure_in_strong_mode_is_reported_with_its_own_replay_command(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def fail(seed: int, _digest: object) -> None:
        raise AssertionError(f"seed {seed} is not linearizable")

    monkeypatch.setattr(command.strong_mode, "play", fail)
    assert command.explain(command.Task(command.STRONG, 7)).code == CRASHED
    printed = capsys.readouterr().out
    assert "seed 7 is not linearizable" in printed
    assert "replay with: python -m tests.sim --tier strong --seed 7" in printed
