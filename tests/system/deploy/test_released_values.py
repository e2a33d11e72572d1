"""The chart renders with the previous release's values, as with `--reuse-values`."""

import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

from tests import ROOT
from tests.support.programs import program_or_skip
from tests.system.deploy.rendering import CHART, SECRET, named
from tests.system.upgrade.release import COMMITS, PREVIOUS

OPTIONAL = (
    "networkPolicy.enabled=true,monitoring.serviceMonitor=true,monitoring.prometheusRule=true,"
    "monitoring.dashboard=true"
)
LANE = (
    "services.api.type=NodePort,env.TZ=UTC,networkPolicy.enabled=true,"
    "networkPolicy.devices={10.0.0.0/24}"
)


def render(folder: Path, values: str) -> subprocess.CompletedProcess[str]:
    chart = shutil.copytree(CHART, folder / "parkingd")
    released = f"{COMMITS[PREVIOUS]}:k8s/chart/parkingd/values.yaml"
    (chart / "values.yaml").write_bytes(
        subprocess.check_output(["git", "show", released], cwd=ROOT)
    )
    words = [program_or_skip("helm"), "template", "parkingd", str(chart), "--set"]
    words.append(f"cookie.existingSecret={SECRET},{values}")
    return subprocess.run(words, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("values", ["replicaCount=3", OPTIONAL, LANE])
def test_the_chart_renders_with_the_values_of_the_release(values: str, tmp_path: Path) -> None:
    ended = render(tmp_path, values)
    assert ended.returncode == 0, ended.stderr
    assert "<no value>" not in ended.stdout
    manifests = [found for found in yaml.safe_load_all(ended.stdout) if found]
    assert named(manifests, "StatefulSet")["spec"]["replicas"] == 3


def test_etcd_without_its_default_values_is_refused_with_the_remedy(tmp_path: Path) -> None:
    ended = render(tmp_path, "etcd.enabled=true,etcd.image=null")
    assert ended.returncode != 0
    assert "--reset-then-reuse-values" in ended.stderr
