"""Which seeds the simulator's command plays."""

from __future__ import annotations

import ast
from dataclasses import replace
from pathlib import Path

import pytest

from tests.sim import __main__ as command
from tests.sim import corpus, options
from tests.sim.corpus import GATE_SEEDS, ONCE_FAILED, ONCE_FAILED_IN
from tests.sim.open_seeds import OPEN_SEEDS, OpenSeed
from tests.sim.run import CRASHED, PASSED, UNSAFE, Result
from tests.sim.worlds import WORLDS

EVERY_WORLD = {(), command.STRONG, *((name,) for name in WORLDS)}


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
        monkeypatch.setattr(command.Task, "play", lambda task, trace=None: self._play(task))

    def _play(self, task: command.Task) -> Result:
        self.tasks.append(task)
        passed = Result(task.seed, PASSED, "passed", (), {}, 1, 1, 1, 1, ())
        is_failing = task.seed in self.failing
        return replace(passed, code=UNSAFE, text='P5: "two" owners') if is_failing else passed

    def main(self, *words: str, open_seeds: tuple[OpenSeed, ...] = ()) -> int:
        self._monkeypatch.setattr(command, "OPEN_SEEDS", open_seeds)
        self._monkeypatch.setattr("sys.argv", ["tests.sim", *words])
        return command.main()


@pytest.fixture
def player(monkeypatch: pytest.MonkeyPatch) -> Player:
    return Player(monkeypatch)


def test_the_command_plays_every_seed_of_the_corpus_in_its_worlds(player: Player) -> None:
    assert player.main("--corpus") == 0
    played = {(task.seed, ",".join(task.worlds)) for task in player.tasks}
    assert played == {(seed, "") for seed in ONCE_FAILED} | ONCE_FAILED_IN.keys()


def test_the_gate_plays_every_world_with_seeds_that_are_not_calm(player: Player) -> None:
    """A calm seed ignores its worlds."""
    assert player.main("--gate") == 0
    assert len(player.tasks) == sum(map(len, GATE_SEEDS.values()))
    assert {task.worlds for task in player.tasks} >= EVERY_WORLD
    named = [task for task in player.tasks if task.worlds not in ((), command.STRONG)]
    assert [task for task in named if options.draw(task.seed).calm] == []


def test_the_seeds_of_the_gate_are_constants() -> None:
    statements = ast.parse(Path(corpus.__file__).read_text()).body
    (table,) = (
        each.value
        for each in statements
        if isinstance(each, ast.AnnAssign) and ast.unparse(each.target) == "GATE_SEEDS"
    )
    assert eval(ast.unparse(table), {"__builtins__": {"range": range}}) == GATE_SEEDS


def test_an_open_seed_does_not_excuse_a_failure_of_the_gate(player: Player) -> None:
    player.failing = {3}
    assert player.main("--gate", open_seeds=(OpenSeed(3, (), "abc1234", "P5"),)) == UNSAFE


def test_consecutive_seeds_of_the_search_play_every_world(player: Player) -> None:
    assert player.main("--seeds", f"123456:{123456 + 2 * len(EVERY_WORLD)}", "--every-world") == 0
    played = {task.worlds for task in player.tasks}
    assert played >= EVERY_WORLD
    assert any(len(worlds) > 1 for worlds in played)


def test_the_search_reports_an_open_seed_as_known_and_continues(
    player: Player, capsys: pytest.CaptureFixture[str]
) -> None:
    player.failing = {1}
    listed = (OpenSeed(1, (), "abc1234", "P5"), OpenSeed(2, (), "abc1234", "P3"))
    assert player.main("--seeds", "4", "--keep-going", open_seeds=listed) == 0
    assert [task.seed for task in player.tasks] == [0, 1, 2, 3]
    printed = capsys.readouterr().out
    assert "seed 1 (known): 129 P5" in printed
    assert "seed 2 is listed as open, but passes" in printed


def test_the_search_prints_the_entry_that_makes_a_new_failure_known(
    player: Player, capsys: pytest.CaptureFixture[str]
) -> None:
    player.failing = {1}
    search = ("--seeds", "3", "--world", "lots,disks", "--keep-going")
    in_another_world = OpenSeed(1, ("lots",), "abc1234", "P5")
    assert player.main(*search, open_seeds=(in_another_world,)) == UNSAFE
    entries = eval(capsys.readouterr().out.splitlines()[-1].strip())
    assert [entry.failure for entry in entries] == ['P5: "two" owners']
    assert player.main(*search, open_seeds=entries) == 0
    player.tasks.clear()
    assert player.main("--open", "--keep-going", open_seeds=entries) == 0
    assert player.tasks == [command.Task(1, None, ("lots", "disks"))]


def test_an_empty_list_of_open_seeds_passes(player: Player) -> None:
    assert player.main("--open", "--keep-going") == 0


def test_every_open_seed_names_worlds_that_exist() -> None:
    assert {name for entry in OPEN_SEEDS for name in entry.worlds} <= {*WORLDS, *command.STRONG}


def test_a_failure_in_strong_mode_is_reported_with_its_own_replay_command(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def fail(seed: int) -> None:
        raise AssertionError(f"seed {seed} is not linearizable")

    monkeypatch.setattr(command.strong_mode, "play", fail)
    result = command.Task(7, None, command.STRONG).play()
    assert result.code == CRASHED
    command.explain(result, None, command.STRONG)
    printed = capsys.readouterr().out
    assert "seed 7 is not linearizable" in printed
    assert "replay with: python -m tests.sim.strong_mode 7" in printed
