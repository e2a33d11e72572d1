"""The commands of the deployment pages parse, and the names that they use exist."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
import yaml

from parkingd.cli.grammar import commands, parsing
from parkingd.config.options import OPTIONS, OTHER_VARIABLES
from tests import ROOT
from tests.support.markdown import FENCE, blocks, shell_lines, text_of, words
from tests.system.deploy.engine import tool
from tests.system.deploy.rendering import CHART, OVERLAYS

README = ROOT / "k8s/README.md"
SYSTEMD = ROOT / "docs/operate/service.md"
PAGES = [README, SYSTEMD]


def typed() -> list[str]:
    return [line for page in PAGES for line in shell_lines(page)]


def inner_commands() -> list[list[str]]:
    """The parkingd-ctl commands that run in a pod or as root."""
    found = []
    for line in typed():
        parts = line.removeprefix("$ ").replace(" > ", " ").split()
        if "parkingd-ctl" in parts:
            command = re.split(r" [<>]|\)$", line[line.index("parkingd-ctl") :])[0]
            found.append(words(command)[1:])
    return found


@pytest.mark.parametrize("arguments", inner_commands(), ids=" ".join)
def test_a_documented_ctl_command_parses(arguments: list[str]) -> None:
    command, _ = parsing.parse(arguments)
    assert command in commands.COMMANDS


def test_commands_are_found_in_the_pages() -> None:
    assert len(inner_commands()) > 10


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_the_documented_shell_commands_parse(page: Path) -> None:
    script = "\n".join(blocks(page, "sh"))
    found = subprocess.run(
        [tool("shellcheck"), "--shell=sh", "-"],
        input=script,
        capture_output=True,
        text=True,
        check=False,
    )
    assert found.returncode == 0, found.stdout


def test_minikube_takes_six_commands() -> None:
    section = README.read_text().split("\n## minikube in six commands\n")[1]
    first = FENCE.findall(section)[0][1].splitlines()
    assert len(first) == 6
    assert first[0] == "minikube start"
    assert f"kubectl apply -k k8s/overlays/{OVERLAYS[0]}" in first
    assert first[-1] == "kubectl -n parking rollout status statefulset/parkingd"


def test_every_value_of_the_chart_is_in_the_table() -> None:
    values = yaml.safe_load((CHART / "values.yaml").read_text())
    rows = " ".join(re.findall(r"^\| (`.*?) \|", README.read_text(), re.MULTILINE))
    for key, value in values.items():
        if isinstance(value, dict) and key not in ("resources", "nodeSelector", "affinity"):
            whole = f"`{key}.*`" in rows
            assert whole or all(f"`{key}.{name}`" in rows for name in value) or not value, key
        else:
            assert f"`{key}`" in rows, key


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_every_variable_and_file_that_a_page_names_exists(page: Path) -> None:
    text = text_of(page)
    variables = {option.environment for option in OPTIONS} | set(OTHER_VARIABLES)
    assert set(re.findall(r"PARKINGD_[A-Z_]+", text)) <= variables
    linked = [link for link in re.findall(r"\]\(([^)#]+)", text) if "://" not in link]
    assert [link for link in linked if not (page.parent / link).exists()] == []
    folders = re.findall(r"`((?:base|overlays|components|chart)/[\w./-]+)`", text)
    assert [name for name in folders if not (ROOT / "k8s" / name).exists()] == []
    lines = text.splitlines()
    assert [line for line in lines if line != line.rstrip() or "\t" in line] == []
