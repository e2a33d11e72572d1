"""Checks the metrics, the alerting rules and their tests with promtool."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from parkingd.carpark.api.commands import AskToEnter
from parkingd.web.ops.metrics import exposition, families
from tests import ROOT
from tests.support.ops_stage import OpsOnStage
from tests.support.polling import TIMEOUT_S
from tests.support.scripted import Stage

MONITORING = ROOT / "docs/monitoring"

pytestmark = pytest.mark.skipif(
    shutil.which("promtool") is None, reason="promtool is missing: Debian package prometheus"
)


def promtool(*words: str | Path, stdin: bytes = b"") -> str:
    """Run promtool, assert success, and return its output."""
    done = subprocess.run(
        ["promtool", *map(str, words)],
        input=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        timeout=TIMEOUT_S,
        check=False,
    )
    said = done.stdout.decode()
    assert done.returncode == 0, said
    return said


def test_promtool_accepts_every_metric_of_a_node() -> None:
    gary, diane = Stage().found("gary", "diane", gates=2)
    with OpsOnStage(gary) as ops:
        gary.track("A1")
        gary.submit(AskToEnter("B2", 1, None))
        gary.submit(AskToEnter("B2", 9, None))
        diane.track("C3")
        gary.exit("A1")
        gary.exit("D4")
        ops.network.dropped["full"] += 1
        gary.node.counters["refused_auth"] += 1
        gary.stage.pass_ms(3_000)
        text = exposition(ops.scrape())
    assert promtool("check", "metrics", stdin=text) == ""


def test_promtool_rejects_an_invalid_metric_name() -> None:
    with pytest.raises(AssertionError, match="_total"):
        promtool(
            "check", "metrics", stdin=b"# HELP x_count Bad.\n# TYPE x_count counter\nx_count 1\n"
        )


def test_promtool_accepts_the_rules() -> None:
    assert "SUCCESS" in promtool("check", "rules", MONITORING / "alerts.yaml")


def test_the_alerts_fire_when_they_should_and_only_then() -> None:
    assert "SUCCESS" in promtool("test", "rules", MONITORING / "alerts_test.yaml")


def test_a_partition_of_real_nodes_is_one_alert_on_the_recommended_route(tmp_path: Path) -> None:
    stage, series = Stage(), []
    boxes = stage.found(*"abcde")
    stage.partition("a", "b")
    stage.pass_ms(15_000)
    for box in boxes:
        with OpsOnStage(box) as ops:
            samples = [it for family in families(ops.scrape()) for it in family.samples]
        for it in samples:
            labels = it.labels | {"job": "lot", "instance": f"{box.address.host}:9744"}
            pairs = ",".join(f'{key}="{value}"' for key, value in labels.items())
            series.append({"series": f"{it.name}{{{pairs}}}", "values": f"{it.value:f}x5"})
    page = (ROOT / "docs/operate/monitoring.md").read_text()
    (matcher,) = re.findall(r"matchers: \['(.*)'\]", page)
    check = {
        "expr": f'count by (code) (ALERTS{{alertstate="firing", {matcher}}})',
        "eval_time": "5m",
        "exp_samples": [{"labels": '{code="partition"}', "value": 1}],
    }
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [check]}
    file = tmp_path / "test.yaml"
    file.write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yaml")], "tests": [test]}))
    assert "SUCCESS" in promtool("test", "rules", file)


@pytest.mark.parametrize(
    ("right", "wrong", "alert"),
    [
        ("(parkingd_gate_owned) > 1", "(parkingd_gate_owned) > 2", "GateDoubleOwned"),
        ('(parkingd_degraded{reason="gates"}) == 1', "(parkingd_ready) == 1", "GateUnowned"),
        ("unless on (namespace, job) (parkingd_ready", "unless on (namespace, job) (up", "Gone"),
    ],
)
def test_the_tests_of_the_alerts_can_fail(
    right: str, wrong: str, alert: str, tmp_path: Path
) -> None:
    """Mutations: a threshold that is off by one, or a failed scrape taken for a lost gate."""
    for file in MONITORING.glob("*.yaml"):
        (tmp_path / file.name).write_text(file.read_text().replace(right, wrong))
    with pytest.raises(AssertionError, match=alert):
        promtool("test", "rules", tmp_path / "alerts_test.yaml")
