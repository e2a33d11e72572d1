"""The benchmark counts calls, starts the right version, and compares two of them fairly."""

import subprocess
import sys

import pytest

from tests import ROOT
from tests.system.upgrade.release import PREVIOUS
from tools.bench import call_counter, comparison, versions
from tools.bench.figures import Figure
from tools.bench.processes import Lot, ctl_command

pytestmark = pytest.mark.slow

PROGRAM = """
import sys, threading

def one():
    len("")

def work():
    for _ in range(int(sys.argv[1])):
        one()

work()
threading.Thread(target=work).start()
"""


def test_python_and_built_in_calls_count_in_every_thread(tmp_path):
    (tmp_path / "program.py").write_text(PROGRAM)

    def calls(times):
        words = [sys.executable, "-BP", call_counter.__file__, tmp_path, "-m", "program", times]
        with subprocess.Popen(words, env={"PYTHONPATH": str(tmp_path)}) as process:
            assert process.wait() == 0
        return call_counter.calls_of(tmp_path, process.pid)

    assert calls("10000") - calls("0") == pytest.approx(40_000, abs=100)


def test_runs_alternate_and_each_version_keeps_its_values(monkeypatch):
    used, values = [], iter((10, 30, 50, 20, 90, 10))
    monkeypatch.setattr(comparison, "use", used.append)

    def run():
        return [Figure("row", "time", "ms", (next(values),)), Figure("row", "lost", "cars", (0,))]

    pairs = comparison.compare(run, ("a", "b"), 3)
    assert "".join(used) == "abbaab"
    assert [pair.document()["ratio"] for pair in pairs] == [1.5, None]
    assert comparison.table(pairs, ("a", "b")).splitlines()[2:] == [
        "time  ms    20 (10 - 90)  30 (10 - 50)  1.500",
        "lost  cars  0 (0 - 0)     0 (0 - 0)     -",
    ]


def test_a_release_runs_its_own_daemon_and_client():
    own = Lot.python, ctl_command()
    try:
        versions.use(PREVIOUS)
        for words in ([*Lot.python, "-m", "parkingd"], [ctl_command()]):
            assert PREVIOUS in subprocess.check_output([*words, "--version"], cwd=ROOT, text=True)
    finally:
        versions.use(versions.TREE)
    assert (Lot.python, ctl_command()) == own
