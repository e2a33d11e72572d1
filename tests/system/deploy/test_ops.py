"""The operations port as Kubernetes, Prometheus and `helm test` use it, on nodes in containers."""

import itertools
import json
import re
import time
from typing import Any

import pytest

from parkingd.web.office.service import static_files
from tests import ROOT
from tests.support.polling import until
from tests.system.deploy.engine import Engine
from tests.system.deploy.pods import Pod, Pods
from tests.system.deploy.rendering import CHART
from tests.system.deploy.zone import ZONE

pytestmark = pytest.mark.needs_containers

TRIO = ("parkingd-0", "parkingd-1", "parkingd-2")
PORT = 9744
OPS = ("--env", f"PARKINGD_OPS=0.0.0.0:{PORT}")
PYTHON = "/opt/parkingd/bin/python3"
FETCH = """
import sys, urllib.error, urllib.request
try:
    answer = urllib.request.urlopen(sys.argv[1], timeout=5)
except urllib.error.HTTPError as error:
    answer = error
print(answer.status, answer.read().decode(), sep="\\n", end="")
"""
SUFFIXES = {"counter": ("",), "gauge": ("",), "histogram": ("_bucket", "_sum", "_count")}


@pytest.fixture
def trio(pods: Pods) -> list[Pod]:
    return pods.start_all(*TRIO, flags=OPS)


def url(pod: Pod) -> str:
    """The URL of a pod, by its DNS name."""
    return f"http://{pod.name}.{ZONE.removesuffix('.')}:{PORT}"


def fetch(engine: Engine, asker: Pod, asked: Pod, path: str) -> tuple[int, str]:
    """Request a path of one pod from another, and return status and body."""
    said = engine.run("exec", asker.container, PYTHON, "-c", FETCH, url(asked) + path)
    status, _, body = said.partition("\n")
    return int(status), body


def document(engine: Engine, asker: Pod, asked: Pod, path: str) -> dict[str, Any]:
    status, body = fetch(engine, asker, asked, path)
    assert status == 200, body
    return dict(json.loads(body))


def named_by_alerts_and_dashboard() -> set[str]:
    """The sample names that the expressions use."""
    docs = ROOT / "docs/monitoring"
    texts = [(docs / name).read_text() for name in ("alerts.yaml", "grafana-dashboard.json")]
    return {name for text in texts for name in re.findall(r"\bparkingd_[a-z_]+", text)}


def promised(metrics: str) -> set[str]:
    """The sample names that the TYPE lines declare, which may have no samples yet."""
    typed = re.findall(r"^# TYPE (\S+) (\w+)$", metrics, re.MULTILINE)
    return {name + suffix for name, kind in typed for suffix in SUFFIXES[kind]}


def test_the_ops_port_serves_probes_readers_prometheus_and_helm_test(
    trio: list[Pod], engine: Engine
) -> None:
    first, second, third = trio
    for path in ("/livez", "/readyz"):
        assert fetch(engine, first, second, path)[0] == 200
    first.ctl("track", "ABC123", 1)
    second.wait_for("inside=1")
    lot = document(engine, first, second, "/v1/lot")
    assert (lot["inside"], lot["node"]) == (1, second.name)
    named = named_by_alerts_and_dashboard()
    assert len(named) > 30
    missing = named - promised(fetch(engine, first, second, "/metrics")[1])
    assert missing == {"parkingd_majority_heard"}, "only a node of the mode strong has that one"

    script = (CHART / "files/ask_every_pod.py").read_text()
    nodes = [url(pod) for pod in trio]
    words = ("exec", second.container, PYTHON, "-c")
    said = engine.run(*words, script, *nodes, timeout_s=90)
    assert said.endswith("all 3 nodes see each other and hold the same record")
    first.kill()
    third.kill()
    second.wait_for("members=1")
    hasty = script.replace("TIMEOUT_S = 60.0", "TIMEOUT_S = 0.0")
    assert engine.attempt(*words, hasty, *nodes, timeout_s=90).returncode == 1
    # The last node keeps serving, and stays ready although the others died.
    for path in ("/livez", "/readyz"):
        assert fetch(engine, second, second, path)[0] == 200


def test_a_read_only_pod_serves_every_file_of_the_office(pods: Pods, engine: Engine) -> None:
    (pod,) = pods.start_all(TRIO[0], flags=("--env", "PARKINGD_OFFICE=127.0.0.1:9746"))
    address, _, link = pod.ctl("user", "add", "anna", "attendant")["link"].partition("/#link=")
    assert (address, bool(link)) == ("http://127.0.0.1:9746", True)
    for path, file in static_files().items():
        said = engine.run("exec", pod.container, PYTHON, "-c", FETCH, address + path)
        assert said == f"200\n{file.body.decode().rstrip()}", path


def test_a_fourth_joins_and_the_gates_of_a_killed_one_are_served_by_the_others(
    trio: list[Pod], pods: Pods, engine: Engine
) -> None:
    """Observed only through /v1/status and DNS names, as an operator would."""
    fourth = pods.start("parkingd-3", *OPS)
    fourth.wait_for("members=4", "synced", "ready")
    everybody = [*trio, fourth]

    def all_served(*askers: Pod) -> dict[str, list[int]]:
        """The gates of each node; empty unless each sees all nodes alive, all gates served once."""
        seen = {pod.name: document(engine, pod, pod, "/v1/status") for pod in askers}
        for status in seen.values():
            gates = status["gates"]
            if status["members"]["alive"] != len(askers) or gates["unowned"] or gates["contested"]:
                return {}
        served = {name: list(status["gates"]["owned"]) for name, status in seen.items()}
        return served if sorted(itertools.chain(*served.values())) == [1, 2, 3, 4] else {}

    served = until(lambda: all_served(*everybody), "four serve four gates")
    victim = next(pod for pod in trio if served[pod.name])
    others = [pod for pod in everybody if pod is not victim]
    victim.kill()
    killed_s = time.monotonic()
    until(lambda: all_served(*others), "the others serve its gates")
    print(f"its gates were seen served after {time.monotonic() - killed_s:.2f} s")
    for pod in others:
        assert document(engine, pod, pod, "/v1/status")["members"]["dead"] == 1
