"""The gate and the search: together they run every test, and the gate is deterministic."""

from __future__ import annotations

import configparser
import importlib
import re
import subprocess
import tomllib
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests import ROOT
from tests.support.programs import program_or_skip

GATE, SEARCH, SETUP = (ROOT / ".ci" / name for name in ("run", "search", "setup.sh"))
TEST_FILES = {path.relative_to(ROOT) for path in (ROOT / "tests").rglob("test_*.py")}


def code_of(script: Path) -> str:
    """The script without comments, and with continued lines joined."""
    return re.sub(r"(?m)^\s*#.*\n", "", script.read_text()).replace("\\\n", "")


def named_paths(text: str) -> list[str]:
    """The paths under tests/ in a piece of a script, with ``{a,b}`` expanded."""
    paths = []
    for before, choices, after in re.findall(r"(tests/[\w/.]+)(?:\{([\w,]+)\}([\w.]*))?", text):
        paths += [before + choice + after for choice in choices.split(",")]
    return paths


def files_in(paths: list[str]) -> set[Path]:
    return {file for file in TEST_FILES if any(map(file.is_relative_to, paths))}


def files_run(script: Path, *, by_marker: bool) -> set[Path]:
    """The files that a script runs whole, or those from which it takes the marked tests."""
    files: set[Path] = set()
    for call in re.findall(r"run_tests (.*)", code_of(script)):
        assert not re.search(r"--deselect|-m (?!gate|slow$)", call), f"cannot analyse: {call}"
        selected, _, ignored = call.partition("--ignore")
        if ("-m gate" in call) == by_marker and " -k " not in call:
            files |= files_in(named_paths(selected)) - files_in(named_paths(ignored))
    return files


def test_every_test_file_is_run_whole_by_the_gate_or_by_the_search() -> None:
    options = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["pytest"]["ini_options"]
    by_default = files_in(options["testpaths"])
    by_name = files_run(GATE, by_marker=False) | files_run(SEARCH, by_marker=False)
    assert TEST_FILES - by_default - by_name == set()


def test_the_gate_runs_every_test_that_is_marked_for_it() -> None:
    marked = {file for file in TEST_FILES if re.search(r"mark\.gate\b", (ROOT / file).read_text())}
    assert {file.parent.name for file in marked} == {"net", "strong"}
    assert marked <= files_run(GATE, by_marker=True)


def test_the_gate_runs_the_tests_that_the_readme_leaves_out() -> None:
    (command,) = re.findall(r"pip install.*pytest (.*)", (ROOT / "README.md").read_text())
    assert re.fullmatch(r"-n \d+ -m 'not slow'", command)
    assert re.search(r"^run_tests -n \d+ -m slow$", code_of(GATE), re.MULTILINE)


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


def test_the_search_lists_exactly_its_parts_and_refuses_others() -> None:
    program_or_skip("bash")
    listed = subprocess.run([SEARCH], capture_output=True, text=True, check=True).stdout
    parts = re.findall(r"^  (\w+) ", listed, re.MULTILINE)
    assert parts == re.findall(r"^part_(\w+)\(\)", code_of(SEARCH), re.MULTILINE)
    manual = (ROOT / "docs/internals/testing.md").read_text()
    named = " ".join(re.findall(r"\.ci/search ([a-z ]+)", manual)).split()
    assert named
    assert set(named) <= set(parts)
    refused = subprocess.run([SEARCH, "seeds", "sedes"], capture_output=True, text=True)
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
    wanted = declared["options"]["install_requires"] + extras["test"] + extras["dev"]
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
