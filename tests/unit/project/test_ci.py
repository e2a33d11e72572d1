"""The gate and the search: together they run every test, and the gate is deterministic."""

import configparser
import importlib
import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests import ROOT
from tests.support.programs import program_or_skip
from tests.support.suites import REASONS

GATE, SEARCH, SETUP = (ROOT / ".ci" / name for name in ("run", "search", "setup.sh"))
README, MANUAL = ROOT / "README.md", ROOT / "docs/internals/testing.md"
PROMISES = ROOT / "docs/internals/promises.md"
PRINT_MARKERS = """
import json, sys, pytest

class Printer:
    def pytest_collection_finish(self, session):
        markers = {it.nodeid: [mark.name for mark in it.iter_markers()] for it in session.items}
        print(json.dumps(markers))

sys.exit(pytest.main(["--collect-only", "-qqq", *sys.argv[1:]], [Printer()]))
"""


def code_of(script: Path) -> str:
    """The script without comments, and with continued lines joined."""
    return re.sub(r"(?m)^\s*#.*\n", "", script.read_text()).replace("\\\n", "")


def parts_of(script: Path) -> list[str]:
    return re.findall(r"^part_(\w+)\(\)", code_of(script), re.MULTILINE)


def function_of_the_gate(name: str) -> str:
    return code_of(GATE).split(f"\n{name}() {{")[1].split("\n}")[0]


def named_paths(text: str) -> list[str]:
    """The paths under tests/ in a piece of a script, with ``{a,b}`` expanded."""
    paths = []
    for before, choices, after in re.findall(r"(tests/[\w/.]*)(?:\{([\w,]+)\}([\w.]*))?", text):
        paths += [before + choice + after for choice in choices.split(",")]
    return paths


def collect(*arguments: str) -> dict[str, list[str]]:
    """The markers of each test that pytest would run with these arguments."""
    words = [sys.executable, "-c", PRINT_MARKERS, *arguments]
    ended = subprocess.run(words, cwd=ROOT, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout[-5_000:] + ended.stderr
    (line,) = (line for line in ended.stdout.splitlines() if line.startswith("{"))
    return json.loads(line)


def run_by(script: Path, tests: dict[str, list[str]]) -> list[str]:
    """The tests that the script chooses by marker, once for each call that chooses them."""
    chosen = []
    calls = re.findall(r"run_tests (?:-n \d+ )?-m (\w+|'.*') (tests.*)", code_of(script))
    for expression, folders in calls:
        condition = compile(expression.strip("'"), script, "eval")
        prefixes = tuple(f"{folder}/" for folder in named_paths(folders) or ["tests"])
        for test, markers in tests.items():
            values = {name: name in markers for name in condition.co_names}
            if test.startswith(prefixes) and eval(condition, values):
                chosen.append(test)
    return chosen


def check_every_test_is_in_the_gate_once_unless_it_has_a_reason(tests, gate) -> None:
    with_reason = {test for test, markers in tests.items() if {*markers} & {*REASONS}}
    assert sorted(gate) == sorted(tests.keys() - with_reason)
    assert with_reason <= set(run_by(SEARCH, tests))


def check_the_tests_that_the_manual_names_are_in_the_gate(gate) -> None:
    section = MANUAL.read_text().split("\n## Tests of the promises\n")[1].split("\n## The sim")[0]
    names = re.findall(r"`(tests/\S+)`", section)
    assert names
    assert [name for name in names if not any(test.startswith(name) for test in gate)] == []


@pytest.mark.slow
def test_the_gate_and_the_search_together_run_every_test() -> None:
    """One test for both checks, because collecting takes some seconds."""
    tests = collect("tests")
    gate = [*collect(), *run_by(GATE, tests)]
    check_every_test_is_in_the_gate_once_unless_it_has_a_reason(tests, gate)
    check_the_tests_that_the_manual_names_are_in_the_gate(gate)


@pytest.mark.slow
def test_a_named_file_is_run_whatever_its_markers() -> None:
    (markers,) = collect("tests/system/net/test_thousand_cars.py").values()
    assert {"takes_minutes", "search", "slow"} <= set(markers)


def test_the_manual_names_a_test_for_each_promise() -> None:
    promises = re.findall(r"(?m)^### (P\d+):", PROMISES.read_text())
    items = re.findall(r"(?m)^- (P[P\d, ]+): `tests/", MANUAL.read_text())
    assert promises
    assert sorted(", ".join(items).split(", ")) == sorted(promises)


def test_the_manual_names_a_test_for_each_command_of_the_readme() -> None:
    commands = re.findall(r"parkingd-ctl (?:--name \w+ )?([a-z]+)\b", README.read_text())
    rows = re.findall(r"(?m)^\| the command `([a-z]+)` \| `tests/", MANUAL.read_text())
    assert {"track", "top"} <= set(commands) <= set(rows)


def test_the_gate_chooses_tests_only_by_marker_and_folder() -> None:
    calls = re.findall(r"run_tests (.*)", code_of(GATE))
    assert calls
    for call in calls:
        assert re.fullmatch(r"-n \d+ -m '[a-z_ ]+' tests/[a-z{},/]+", call)


def test_the_readme_runs_bare_pytest_and_the_gate_begins_with_that() -> None:
    assert re.findall(r"pip install.*pytest(.*)", README.read_text()) == [""]
    assert "README.md" in function_of_the_gate("part_quick")
    assert re.findall(r"part_\w+", function_of_the_gate("run_all_parts"))[0] == "part_quick"


def test_the_whole_gate_runs_each_part_once() -> None:
    called = re.findall(r"part_(\w+)", function_of_the_gate("run_all_parts"))
    assert sorted(called) == sorted(parts_of(GATE))


def test_every_program_among_the_tests_is_run_by_a_script() -> None:
    """`tools.docs` checks nothing: it writes pages."""
    programs = {
        ".".join(path.parent.relative_to(ROOT).parts)
        for path in (*ROOT.glob("tests/**/__main__.py"), *ROOT.glob("tools/**/__main__.py"))
    }
    called = set(re.findall(r"-m ((?:tests|tools)[\w.]+)", code_of(GATE) + code_of(SEARCH)))
    modules = {name for name in called if (ROOT / f"{name.replace('.', '/')}.py").exists()}
    assert called - modules == programs - {"tools.docs"}


@pytest.mark.parametrize("script", [GATE, SEARCH], ids=lambda script: script.name)
def test_every_path_that_a_script_names_exists(script: Path) -> None:
    assert [path for path in named_paths(code_of(script)) if not (ROOT / path).exists()] == []


@pytest.mark.parametrize(
    ("script", "for_usage", "wrong"),
    [(GATE, ["--help"], ["sedes"]), (SEARCH, [], ["seeds", "sedes"])],
    ids=["run", "search"],
)
def test_a_script_lists_exactly_its_parts_and_refuses_others(script, for_usage, wrong) -> None:
    program_or_skip("bash")
    listed = subprocess.run([script, *for_usage], capture_output=True, text=True, check=True).stdout
    parts = re.findall(r"^  (\w+) ", listed, re.MULTILINE)
    assert parts == parts_of(script)
    named = " ".join(re.findall(rf"\.ci/{script.name} ([a-z ]+)", MANUAL.read_text())).split()
    assert named
    assert set(named) <= set(parts)
    refused = subprocess.run([script, *wrong], capture_output=True, text=True)
    assert (refused.returncode, refused.stdout) == (2, "")
    assert "unknown part 'sedes'" in refused.stderr


def test_the_gate_reads_no_hash_no_date_and_no_random_number() -> None:
    varying = r"RANDOM|urandom|rev-parse|\bdate\b|\btimeout\b|--seeds?\b|--if-changed"
    assert re.findall(varying, code_of(GATE) + code_of(SETUP)) == []
    assert "SECONDS" not in code_of(GATE)


def test_the_gate_pins_every_library_and_tool_that_it_installs() -> None:
    declared = configparser.ConfigParser()
    declared.read(ROOT / "setup.cfg", encoding="utf-8")
    extras = declared["options.extras_require"]
    wanted = declared["options"]["install_requires"] + "".join(extras.values())
    pins = (ROOT / ".ci/constraints.txt").read_text()

    def names(pattern: str, text: str) -> set[str]:
        return {name.lower().replace("_", "-") for name in re.findall(pattern, text)}

    assert names(r"([\w-]+) >=", wanted) <= names(r"([\w-]+)==", pins)


@pytest.mark.slow
@pytest.mark.skipif(not settings.default.derandomize, reason="the profile draws at random")
def test_the_examples_of_the_gate_do_not_depend_on_imported_modules(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def examples() -> list[int]:
        drawn: list[int] = []

        @settings(settings.get_profile("gate"), max_examples=300)
        @given(st.integers())
        def draw(number: int) -> None:
            drawn.append(number)

        draw()
        return drawn

    before = examples()
    (tmp_path / "unrelated_numbers.py").write_text(f"NUMBERS = {list(range(70_001, 70_500))}\n")
    monkeypatch.syspath_prepend(tmp_path)
    importlib.import_module("unrelated_numbers")
    assert examples() == before
