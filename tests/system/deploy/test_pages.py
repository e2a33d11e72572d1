"""The commands of the deployment pages parse, and the names that they use exist."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from parkingd.cli.grammar import commands, parsing
from parkingd.config.options import OPTIONS, OTHER_VARIABLES
from tests import ROOT
from tests.support.markdown import blocks, shell_lines, text_of, words
from tests.system.deploy.engine import tool
from tests.system.deploy.kubernetes import manual
from tests.system.deploy.kubernetes.__main__ import RUNS
from tests.system.deploy.rendering import CHART, K8S, kustomize, named

README = K8S / "README.md"
SYSTEMD = ROOT / "docs/operate/service.md"
PAGES = [*manual.PAGES, SYSTEMD]


def typed() -> list[str]:
    return [line.strip() for page in PAGES for line in shell_lines(page)]


def inner_commands() -> list[list[str]]:
    """The parkingd-ctl commands that run in a pod or as root."""
    found = []
    for line in typed():
        parts = line.removeprefix("$ ").replace(" > ", " ").split()
        if "parkingd-ctl" in parts:
            command = re.split(r" [<>]|\)$|;", line[line.index("parkingd-ctl") :])[0]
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


def test_the_trial_needs_no_helm_and_ends_with_the_reset() -> None:
    lines = list(shell_lines(README))
    assert (lines[0], lines[-3].strip()) == ("minikube start", "minikube delete")
    assert [line for line in lines if "helm" in line] == []


def test_every_build_in_minikube_is_checked() -> None:
    lines = typed()
    builds = [at for at, line in enumerate(lines) if line.startswith("minikube image build")]
    assert builds
    for at in builds:
        assert lines[at + 1] == f"minikube image ls | grep {lines[at].split()[4]}"


def test_a_run_on_kubernetes_follows_every_section() -> None:
    followed = {section for run, _ in RUNS.values() for section in run.SECTIONS}
    assert set(manual.sections()) ^ followed == {("operations.md", "The image")}


def test_the_edits_of_all_pages_add_up_and_may_be_repeated(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shutil.copytree(K8S, tmp_path / "k8s")
    edits = [line for line in typed() if line.endswith("minikube/kustomization.yaml")]
    subprocess.run(["sh", "-ec", "\n".join(edits * 2)], cwd=tmp_path, check=True)
    monkeypatch.setattr("tests.system.deploy.rendering.K8S", tmp_path / "k8s")
    manifests = kustomize("overlays/minikube")
    (node,) = named(manifests, "StatefulSet", "parkingd")["spec"]["template"]["spec"]["containers"]
    (relay,) = named(manifests, "Deployment", "relay")["spec"]["template"]["spec"]["containers"]
    variables = {it["name"] for it in node["env"]}
    assert {"PARKINGD_API", "PARKINGD_OFFICE", "PARKINGD_ETCD"} <= variables
    assert node["image"] == relay["image"] == "parkingd:dev2"


def test_every_value_of_the_chart_is_in_the_table() -> None:
    values = yaml.safe_load((CHART / "values.yaml").read_text())
    rows = " ".join(re.findall(r"^\| (`.*?) \|", (K8S / "helm.md").read_text(), re.MULTILINE))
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
    for target, anchor in re.findall(r"\]\(([^):#]*)#([^)]+)\)", text):
        headings = re.findall(
            r"^#+ (.*)", text_of(page.parent / (target or page.name)), re.MULTILINE
        )
        assert anchor in [re.sub(r"[^\w -]", "", it).lower().replace(" ", "-") for it in headings]
    folders = re.findall(r"`((?:base|overlays|components|chart)/[\w./-]+)`", text)
    assert [name for name in folders if not (ROOT / "k8s" / name).exists()] == []
    lines = text.splitlines()
    assert [line for line in lines if line != line.rstrip() or "\t" in line] == []
