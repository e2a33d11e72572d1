"""The dashboard, the alerts and their page name metrics and labels that exist, and no others."""

import json
import re
from html import unescape

import pytest
from prometheus_client.core import Metric
from prometheus_client.samples import Sample

from parkingd.carpark.api.denials import Denial
from parkingd.peers.transport.counters import DROP_REASONS
from parkingd.protocol.api.node_warnings import KINDS
from parkingd.web.ops.health import DEGRADATIONS
from parkingd.web.ops.metrics import MESSAGE_REFUSALS, families
from tests import ROOT
from tests.support.ops import LABELS
from tests.support.ops_stage import OpsOnStage
from tests.support.scripted import Stage

DOCS = ROOT / "docs"
ALERTS = DOCS / "monitoring/alerts.yaml"
ALERT_TESTS = DOCS / "monitoring/alerts_test.yaml"
DASHBOARD = DOCS / "monitoring/grafana-dashboard.json"
PICTURE = DOCS / "monitoring/dashboard.svg"
REFERENCE = DOCS / "reference/metrics.md"

TARGET_LABELS = {"namespace", "job", "instance"}
"""Prometheus adds these to whatever it scrapes."""

REQUIRED = {
    *("GateUnowned", "GateDoubleOwned", "ReplicasDiverge", "LotOverbooked", "MemberFlapping"),
    *("NoMajority", "NodeWarning", "CarParkFault"),
}

SUFFIXES = {
    "gauge": ("",),
    "counter": ("_total",),
    "histogram": ("_bucket", "_sum", "_count"),
}


@pytest.fixture(scope="module")
def shown() -> dict[str, set[str]]:
    """Names of samples -> labels."""
    found: list[Metric] = []
    for admission in ("local", "strong"):
        (box,) = Stage().found("gary", gates=1, admission=admission)
        with OpsOnStage(box) as ops:
            found += families(ops.scrape())
    names: dict[str, set[str]] = {}
    for family in found:
        labels = LABELS.get(family.name.removeprefix("parkingd_"), set())
        for suffix in SUFFIXES[family.type]:
            names[family.name + suffix] = labels
    return names


def expressions() -> list[str]:
    """The expressions of every panel, variable and alert."""
    dashboard = json.loads(DASHBOARD.read_text())
    found = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    found += [each["query"] for each in dashboard["templating"]["list"]]
    rules = ALERTS.read_text()
    found += re.findall(r"^ +expr: ((?:>-\n)?.*(?:\n +> .*)*)", rules, re.MULTILINE)
    return found


def metrics_in(text: str) -> set[str]:
    return set(re.findall(r"\b(?:parkingd|process)_[a-z_]+", text))


def test_every_metric_of_an_expression_exists(shown: dict[str, set[str]]) -> None:
    named = {name for text in expressions() for name in metrics_in(text)}
    assert named <= shown.keys()
    assert len(named) > 30


def test_every_label_of_an_expression_belongs_to_one_of_its_metrics(
    shown: dict[str, set[str]],
) -> None:
    for text in expressions():
        known = set().union(*(shown[name] for name in metrics_in(text))) | TARGET_LABELS
        used = {
            label
            for inside in re.findall(r"\{([^{}]*)\}", text)
            for label in re.findall(r"(\w+) *(?:=~|!~|!=|=)", inside)
        }
        used |= {
            label.strip()
            for listed in re.findall(r"\bby \(([^)]*)\)", text)
            for label in listed.split(",")
        }
        assert used <= known, text


@pytest.fixture(scope="module")
def first_scrape() -> dict[str, list[Sample]]:
    """The counters and histograms of a node that has seen no car and no other node."""
    (box,) = Stage().found("gary", gates=2)
    found: dict[str, list[Sample]] = {}
    with OpsOnStage(box) as ops:
        for family in families(ops.scrape()):
            for suffix in SUFFIXES[family.type] if family.type != "gauge" else ():
                name = family.name + suffix
                found[name] = [it for it in family.samples if it.name == name]
    return found


def test_every_counter_of_an_expression_is_there_before_its_first_increase(
    first_scrape: dict[str, list[Sample]],
) -> None:
    texts = [ALERTS.read_text(), *expressions()]
    selectors = {it for text in texts for it in re.findall(r"(parkingd_\w+)(\{.*?\})?", text)}
    counters = {(name, matchers) for name, matchers in selectors if name in first_scrape}
    assert len(counters) > 20
    for name, matchers in counters:
        samples = first_scrape[name]
        assert samples, name
        for label, values in re.findall(r'(\w+)=~?"([\w|]+)"', matchers):
            assert set(values.split("|")) <= {it.labels[label] for it in samples}, name
        if "gate" in samples[0].labels:
            assert {it.labels["gate"] for it in samples} >= {"1", "2"}, name
            assert {it.value for it in samples} == {0}, name


def test_every_reason_of_a_denial_starts_at_zero(first_scrape: dict[str, list[Sample]]) -> None:
    reasons = {it.labels["reason"] for it in first_scrape["parkingd_admissions_total"]}
    assert reasons == {"ok", *Denial} - {Denial.NO_RIGHTS}


def test_every_reason_to_refuse_or_drop_a_message_starts_at_zero() -> None:
    folders = ("peers/transport", "protocol", "node", "daemon")
    paths = (it for folder in folders for it in (ROOT / "parkingd" / folder).rglob("*.py"))
    source = "".join(it.read_text() for it in paths)
    refusals = re.findall(r'(?:WireError\("|_refuse\("|counters\["refused_)(\w+)"', source)
    assert set(refusals) <= set(MESSAGE_REFUSALS)
    assert set(re.findall(r'dropped\["(\w+)"', source)) == set(DROP_REASONS)


def test_every_alert_has_an_expression_a_severity_and_annotations() -> None:
    text = ALERTS.read_text()
    names = re.findall(r"^ +- alert: (\w+)$", text, re.MULTILINE)
    assert len(set(names)) == len(names)
    assert set(names) >= REQUIRED
    for word in ("expr", "severity", "summary", "description"):
        assert len(re.findall(rf"^ +{word}: ", text, re.MULTILINE)) == len(names), word
    assert set(re.findall(r"severity: (\w+)", text)) == {"critical", "warning", "info", "none"}
    explained = re.findall(r"^\| ((?:[A-Z]\w+(?:, )?)+) \|", REFERENCE.read_text(), re.MULTILINE)
    assert {name for names in explained for name in names.split(", ")} == set(names)


def test_an_alert_that_stands_for_a_warning_pages_only_if_that_warning_notifies() -> None:
    pairs = re.findall(r"severity: (\w+)\n +code: (\w+)", ALERTS.read_text())
    assert pairs
    for severity, code in pairs:
        assert (severity != "info") == KINDS[code].notifies, code


def test_the_alerts_that_matter_most_are_tested() -> None:
    tested = set(re.findall(r"alertname: (\w+)", ALERT_TESTS.read_text()))
    assert tested >= REQUIRED


def test_the_page_lists_every_metric_and_no_other(shown: dict[str, set[str]]) -> None:
    rows = re.findall(r"^\| (`parkingd_.*?) \| (.*?) \|", REFERENCE.read_text(), re.MULTILINE)
    listed = {
        name: set(re.findall(r"`(\w+)`", labels))
        for names, labels in rows
        for name in re.findall(r"`(\w+)`", names)
    }
    histograms = ("_bucket", "_sum", "_count")
    own = {
        re.sub(f"({'|'.join(histograms)})$", "", name): labels - {"le"}
        for name, labels in shown.items()
        if name.startswith("parkingd_")
    }
    assert listed == own


def test_the_page_names_every_degradation() -> None:
    section = REFERENCE.read_text().split("| degraded |")[1].split("\n\n")[0]
    assert re.findall(r"^\| `(\w+)`", section, re.MULTILINE) == list(DEGRADATIONS)


def test_the_picture_shows_every_panel_and_no_other() -> None:
    """When the dashboard changes, redraw the picture with tests/system/deploy/picture.py."""
    bold = r'font-weight="bold">(.*?)</text>'
    shown = [unescape(title) for title in re.findall(bold, PICTURE.read_text())]
    assert shown == [panel["title"] for panel in json.loads(DASHBOARD.read_text())["panels"]]


def test_the_dashboard_is_independent_of_the_installation() -> None:
    dashboard = json.loads(DASHBOARD.read_text())
    assert "id" not in dashboard
    panels = [panel for panel in dashboard["panels"] if panel["type"] != "row"]
    assert all(panel["datasource"]["uid"] == "${datasource}" for panel in panels)
    assert len({panel["id"] for panel in dashboard["panels"]}) == len(dashboard["panels"])
    assert [panel["title"] for panel in dashboard["panels"] if panel["type"] == "row"] == [
        "Lot",
        "Gates",
        "Members",
        "Replication",
        "Network",
        "Processes",
        "Versions",
    ]
